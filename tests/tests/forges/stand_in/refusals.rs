//! GitLab's refusals, with its texts.

use serde_json::{Value, json};

use crate::stand_in::forge::{Forge, Reply, message};

async fn commit(forge: &Forge, body: Value) -> Reply {
    forge.post("/projects/:id/repository/commits", body).await
}

fn one(start: &str, branch: &str, action: &str, path: &str) -> Value {
    json!({ "branch": branch, "start_sha": start, "commit_message": "m", "actions": [{ "action": action, "file_path": path, "content": "x" }] })
}

#[tokio::test]
async fn refused_commits_get_gitlabs_error_messages() {
    let forge = Forge::passing().await;
    let main = forge.head("main");
    forge.commit("taken", "a", "a").await;
    let nowhere = "0123456789012345678901234567890123456789";
    let cases = [
        (one(&main, "taken", "create", "b"), "A branch called 'taken' already exists. Switch to that branch in order to make changes"),
        (one("", "missing", "create", "b"), "You can only create or edit files when you are on a branch"),
        (one("abc", "new", "create", "b"), "Invalid start_sha 'abc'"),
        (one(nowhere, "new", "create", "b"), &format!("Cannot find start_sha '{nowhere}'")),
        (one(&main, "new", "create", "README.md"), "A file with this name already exists"),
        (one(&main, "new", "create", "README.md/b"), "A file with this name already exists"),
        (one(&main, "new", "update", "nope"), "A file with this name doesn't exist"),
        (one(&main, "new", "delete", "nope"), "A file with this name doesn't exist"),
        (one(&main, "new", "create", "../x"), "Path cannot include directory traversal"),
        (one(&main, "no..dots", "create", "b"), "Something went wrong when we tried to create 'no..dots' for you: Branch name is invalid"),
    ];
    for (body, text) in cases {
        assert_eq!(message(&commit(&forge, body).await), (400, json!(text)));
    }
    assert_eq!(forge.standin.git(&["for-each-ref", "--format=%(refname)", "refs/heads"]).unwrap(), "refs/heads/main\nrefs/heads/taken");
}

#[tokio::test]
async fn a_commit_applies_all_actions_or_none() {
    let forge = Forge::passing().await;
    let main = forge.head("main");
    let body = |actions: Value| json!({ "branch": "work", "start_sha": main, "commit_message": "m", "actions": actions });
    let halves = json!([{ "action": "create", "file_path": "a", "content": "a" }, { "action": "delete", "file_path": "nope" }]);
    assert_eq!(commit(&forge, body(halves)).await.status, 400);
    let whole = json!([
        { "action": "create", "file_path": "d/a", "content": "aGk=", "encoding": "base64" },
        { "action": "create", "file_path": "d/b", "content": "b" },
        { "action": "update", "file_path": "d/b", "content": "bb" },
        { "action": "delete", "file_path": "README.md" },
    ]);
    let done = commit(&forge, body(whole)).await;
    assert_eq!(done.status, 201, "{}", done.body);
    assert_eq!(forge.standin.git(&["ls-tree", "-r", "--format=%(objectmode) %(path)", "work"]).unwrap(), "100644 d/a\n100644 d/b");
    let contents = forge.standin.git(&["show", "work:d/a"]).unwrap() + &forge.standin.git(&["show", "work:d/b"]).unwrap();
    assert_eq!(contents, "hibb");
    assert_eq!(forge.standin.git(&["rev-list", "--count", "main..work"]).unwrap(), "1");
}

#[tokio::test]
async fn one_error_names_all_missing_parameters() {
    let forge = Forge::passing().await;
    let answer = commit(&forge, json!({ "actions": [] })).await;
    assert_eq!((answer.status, &answer.body["error"]), (400, &json!("branch is missing, commit_message is missing")));
    let answer = forge.post("/projects/:id/merge_requests", json!({ "title": "t" })).await;
    assert_eq!((answer.status, &answer.body["error"]), (400, &json!("source_branch is missing, target_branch is missing")));
}

#[tokio::test]
async fn refused_merge_requests_get_gitlabs_error_messages() {
    let forge = Forge::passing().await;
    let open = |source: &'static str, target: &'static str| {
        forge.post("/projects/:id/merge_requests", json!({ "source_branch": source, "target_branch": target, "title": "t" }))
    };
    assert_eq!(message(&open("nope", "main").await), (400, json!({ "source_branch": ["does not exist"] })));
    let same = json!(["You can't use same project/branch for source and target"]);
    assert_eq!(message(&open("main", "main").await), (422, same));
    forge.commit("round", "a", "a").await;
    assert_eq!(open("round", "main").await.status, 201);
    let twice = json!(["Another open merge request already exists for this source branch: !1"]);
    assert_eq!(message(&open("round", "main").await), (409, twice));
    assert_eq!(message(&forge.get("/projects/:id/merge_requests/99").await), (404, json!("404 Not found")));
}

#[tokio::test]
async fn merge_conditions_are_checked_in_gitlabs_order() {
    let forge = Forge::passing().await;
    let (iid, sha) = forge.ready("round", "mergeable").await;
    let stale = forge.merge(iid, json!({ "sha": "0000" })).await;
    assert_eq!(message(&stale), (409, json!(format!("SHA does not match HEAD of source branch: {sha}"))));

    forge.standin.set_knobs(|knobs| knobs.project.may_merge = false);
    assert_eq!(message(&forge.merge(iid, json!({ "sha": "0000" })).await), (401, json!("401 Unauthorized")));
    forge.standin.set_knobs(|knobs| knobs.project.sha_required = true);
    assert_eq!(message(&forge.merge(iid, json!({})).await), (400, json!("SHA must be provided when merging")));
    forge.standin.set_knobs(|knobs| knobs.project.may_merge = true);

    assert_eq!(forge.merge(iid, json!({ "sha": sha })).await.status, 200);
    let again = forge.merge(iid, json!({ "sha": sha, "auto_merge": true })).await;
    assert_eq!(message(&again), (405, json!("405 Method Not Allowed")), "already merged");
}

#[tokio::test]
async fn a_wrong_token_or_project_is_refused() {
    let forge = Forge::passing().await;
    assert_eq!(message(&forge.get("/projects/8").await), (404, json!("404 Project Not Found")));
    let url = format!("{}/api/v4/user", forge.standin.url());
    let client = reqwest::Client::new();
    for (name, value, status) in
        [("PRIVATE-TOKEN", "wrong", 401), ("Authorization", "Bearer glpat-never-shown-anywhere", 200), ("x-none", "1", 401)]
    {
        assert_eq!(client.get(&url).header(name, value).send().await.unwrap().status().as_u16(), status, "{name}: {value}");
    }
}

#[tokio::test]
async fn the_target_branch_cannot_be_deleted() {
    let forge = Forge::passing().await;
    forge.commit("a/b", "a", "a").await;
    assert_eq!(forge.get("/projects/:id/repository/branches/a%2Fb").await.body["commit"]["id"], json!(forge.head("a/b")));
    assert_eq!(forge.delete("/projects/:id/repository/branches/a%2Fb").await.status, 204);
    assert_eq!(message(&forge.delete("/projects/:id/repository/branches/a%2Fb").await), (404, json!("404 Branch Not Found")));
    assert_eq!(forge.delete("/projects/:id/repository/branches/main").await.status, 403);
}
