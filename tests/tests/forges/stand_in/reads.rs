//! Reading the repository and the project.

use local::gitlab::PipelineStatus;
use serde_json::{Value, json};

use crate::stand_in::forge::{Forge, message};

#[tokio::test]
async fn a_commit_shows_its_trailers_and_parents() {
    let forge = Forge::passing().await;
    let sha = forge.commit("muster/default/0a", "a.json", "one\ntwo\n").await;
    let found = forge.get(&format!("/projects/:id/repository/commits/{sha}")).await.body;
    assert_eq!(found["trailers"], json!({ "Muster-Batch": "muster/default/0a" }));
    assert_eq!(found["parent_ids"], json!([forge.head("main")]));
    assert_eq!(found["message"], json!("Add a.json\n\nMuster-Batch: muster/default/0a"));
    assert_eq!(found["stats"], json!({ "additions": 2, "deletions": 0, "total": 2 }));
    let missing = forge.get("/projects/:id/repository/commits/0123456789").await;
    assert_eq!(message(&missing), (404, json!("404 Commit Not Found")));
    let list = forge.get("/projects/:id/repository/commits?ref_name=muster%2Fdefault%2F0a&per_page=1").await.body;
    assert_eq!((list.as_array().unwrap().len(), &list[0]["id"]), (1, &json!(sha)));
    let range = forge.get("/projects/:id/repository/commits?ref_name=main..muster%2Fdefault%2F0a").await.body;
    assert_eq!((range.as_array().unwrap().len(), &range[0]["id"]), (1, &json!(sha)));
    let unknown = forge.get("/projects/:id/repository/commits?ref_name=nope..main").await;
    assert_eq!((unknown.status, unknown.body), (200, json!([])), "what is unknown is an empty list");
}

#[tokio::test]
async fn a_merge_base_equals_the_one_of_git() {
    let forge = Forge::passing().await;
    let base = forge.head("main");
    forge.commit("work", "a.json", "a\n").await;
    forge.standin.push_as("alice", "main", &[("b", Some("b\n"))], "B").await.unwrap();
    let found = forge.get("/projects/:id/repository/merge_base?refs[]=main&refs[]=work").await.body;
    assert_eq!(found["id"], json!(base));
    let unknown = forge.get("/projects/:id/repository/merge_base?refs[]=main&refs[]=nope").await;
    assert_eq!(message(&unknown), (400, json!("Could not find ref: nope")));
}

#[tokio::test]
async fn a_file_is_read_at_a_ref() {
    let forge = Forge::passing().await;
    forge.commit("work", "grants/a b.json", "hello\n").await;
    let raw = forge.get("/projects/:id/repository/files/grants%2Fa%20b.json/raw?ref=work").await;
    assert_eq!((raw.status, raw.body), (200, json!("hello\n")));
    let missing = forge.get("/projects/:id/repository/files/grants/raw?ref=work").await;
    assert_eq!(message(&missing), (404, json!("404 File Not Found")));
}

#[tokio::test]
async fn lists_have_pages_with_links() {
    let forge = Forge::passing().await;
    for name in ["a", "b", "c"] {
        forge.commit(name, name, name).await;
        forge.post("/projects/:id/merge_requests", json!({ "source_branch": name, "target_branch": "main", "title": name })).await;
    }
    let mut url = format!("{}/api/v4/projects/7/merge_requests?state=opened&sort=asc&per_page=2", forge.standin.url());
    let mut found = Vec::new();
    let mut pages = 0;
    loop {
        let answer = reqwest::Client::new().get(&url).header("PRIVATE-TOKEN", muster_tests::forge::TOKEN).send().await.unwrap();
        assert_eq!(answer.headers()["x-total"], "3");
        let link = answer.headers()["link"].to_str().unwrap().to_owned();
        let body: Vec<Value> = answer.json().await.unwrap();
        found.extend(body.iter().map(|found| found["iid"].as_u64().unwrap()));
        pages += 1;
        match link.split(", ").find(|link| link.ends_with("rel=\"next\"")) {
            Some(next) => url = next[1..next.find('>').unwrap()].to_owned(),
            None => break,
        }
    }
    assert_eq!((found, pages), (vec![1, 2, 3], 2));
    let only = forge.get("/projects/:id/merge_requests?source_branch=b&state=all&author_username=muster-bot").await.body;
    assert_eq!((only.as_array().unwrap().len(), &only[0]["iid"]), (1, &json!(2)));
    assert_eq!(forge.get("/projects/:id/merge_requests?author_username=alice").await.body, json!([]));
}

#[tokio::test]
async fn the_api_has_the_data_that_a_preflight_reads() {
    let forge = Forge::passing().await;
    let project = forge.get("/projects/:id").await.body;
    let seen = ["id", "path_with_namespace", "default_branch", "merge_method", "only_allow_merge_if_pipeline_succeeds"]
        .map(|name| project[name].clone());
    assert_eq!(seen, [json!(7), json!("acme/access"), json!("main"), json!("merge"), json!(true)]);
    assert_eq!(project["permissions"]["project_access"]["access_level"], json!(40));
    assert_eq!(forge.get("/personal_access_tokens/self").await.body["scopes"], json!(["api"]));
    assert_eq!(forge.get("/user").await.body["username"], json!("muster-bot"));
    assert_eq!(forge.get("/projects/:id/hooks").await.body, json!([]));
    assert_eq!(forge.get("/nowhere").await.body, json!({ "error": "404 Not Found" }));
}

#[tokio::test]
async fn pipelines_are_listed_by_commit() {
    let forge = Forge::passing().await;
    let (iid, sha) = forge.ready("round", "mergeable").await;
    let list = forge.get(&format!("/projects/:id/pipelines?sha={sha}")).await.body;
    assert_eq!((list.as_array().unwrap().len(), &list[0]["status"]), (1, &json!("success")));
    assert_eq!(list[0]["ref"], json!(format!("refs/merge-requests/{iid}/head")));
    assert_eq!(forge.get(&format!("/projects/:id/merge_requests/{iid}/pipelines")).await.body, list);
}

#[tokio::test]
async fn branch_pipelines_are_listed_without_those_of_merge_requests() {
    let forge = Forge::passing().await;
    forge.ready("round", "mergeable").await;
    let added = forge.post("/_standin/pipelines", json!({ "branch": "main", "status": "failed" })).await;
    assert_eq!(added.status, 201);
    forge.standin.add_branch_pipeline("main", PipelineStatus::Success).await.unwrap();
    let list = forge.get("/projects/:id/pipelines?ref=main&order_by=id&sort=desc").await.body;
    let seen: Vec<(&Value, &Value)> = list.as_array().unwrap().iter().map(|found| (&found["status"], &found["source"])).collect();
    assert_eq!(seen, [(&json!("success"), &json!("push")), (&json!("failed"), &json!("push"))]);
    assert_eq!(list[0]["sha"], json!(forge.head("main")));
    assert_eq!(forge.get("/projects/:id/pipelines?status=success").await.body.as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn a_restart_keeps_the_repository_and_the_numbering() {
    let forge = Forge::passing().await;
    let (iid, _) = forge.ready("round", "mergeable").await;
    let options = muster_tests::forge::GitLabServer::options(forge.standin.repository(), local::gitlab::PipelinePlan::None);
    let second = local::gitlab::StandIn::start(options).await.unwrap();
    let client = reqwest::Client::new();
    let body = json!({ "source_branch": "round", "target_branch": "main", "title": "again" });
    let url = format!("{}/api/v4/projects/7/merge_requests", second.url());
    let opened: Value =
        client.post(url).header("PRIVATE-TOKEN", muster_tests::forge::TOKEN).json(&body).send().await.unwrap().json().await.unwrap();
    assert_eq!(opened["iid"], json!(iid + 1));
    let url = second.url();
    second.stop().await;
    assert!(client.get(url).send().await.is_err(), "nothing listens after the stop");
}
