//! The clients against fixed answers, as the sources of Forgejo and GitLab describe them.

use std::sync::Arc;

use adapters::forge::CheckResult::{Failed, NotRun, Passed, Underway};
use adapters::forge::{Forge, ForgeKind, MergeAnswer, ProjectRef};
use axum::Json;
use axum::extract::Request;
use axum::http::StatusCode;
use model::decide::values::apply::deciding;
use muster_tests::forge::client;
use serde_json::{Value, json};

/// A GET has the first answer whose text is part of its address; null means 404. Each other call gets 500.
async fn answering(kind: ForgeKind, answers: Vec<(&'static str, Value)>) -> Arc<dyn Forge> {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let app = axum::Router::new().fallback(move |request: Request| async move {
        match answers.iter().find(|(part, _)| request.method() == "GET" && request.uri().to_string().contains(part)) {
            Some((_, Value::Null)) => (StatusCode::NOT_FOUND, Json(json!({ "message": "404 Not Found" }))),
            Some((_, answer)) => (StatusCode::OK, Json(answer.clone())),
            None => (StatusCode::INTERNAL_SERVER_ERROR, Json(json!({ "message": "" }))),
        }
    });
    tokio::spawn(axum::serve(listener, app).into_future());
    client(kind, &url, "token")
}

fn settings() -> Value {
    json!({
        "id": 7, "full_name": "acme/access", "archived": false, "mirror": false, "has_pull_requests": true,
        "permissions": { "push": true, "admin": true }, "default_merge_style": "merge", "allow_merge_commits": true,
        "allow_squash_merge": false, "allow_rebase": false, "allow_rebase_explicit": false,
    })
}

fn project() -> ProjectRef {
    ProjectRef::new("acme/access", Some(7), "main")
}

#[tokio::test]
async fn an_unreadable_pull_request_and_a_missing_branch_stop_nothing_on_forgejo() {
    let side = json!({ "label": "muster/a", "sha": "a", "repo_id": 7 });
    let pull = json!({
        "number": 3, "html_url": "", "state": "open", "merged": false, "mergeable": true, "merge_base": "", "head": side, "base": side,
    });
    let branch = json!({ "commit": { "id": "a" }, "required_approvals": 0, "enable_status_check": false, "user_can_merge": true });
    let answers = vec![
        ("settings/api", json!({ "max_response_items": 2 })),
        ("page=1", json!([null, null])),
        ("page=2", json!([pull])),
        ("branches/gone", Value::Null),
        ("branches/kept", branch),
        ("repos/acme/access", settings()),
    ];
    let forge = answering(ForgeKind::Gitea, answers).await;
    assert_eq!(forge.open_with_prefix(&project(), "muster/").await.map(|open| open.len()), Ok(1));
    assert_eq!(forge.delete_branch(&project(), "gone").await, Ok(()));
    assert!(forge.delete_branch(&project(), "kept").await.is_err());
}

#[tokio::test]
async fn a_trigger_of_gitlab_counts_by_the_pipelines_below_it() {
    let job = |id: u64, name: &str, status: &str| json!({ "id": id, "name": name, "status": status, "pipeline_id": 1 });
    let trigger = |id: u64, name: &str, of_child: &str| {
        let child = json!({ "id": id, "status": of_child });
        json!({ "id": id, "name": name, "status": "success", "downstream_pipeline": child })
    };
    let flux = json!({ "id": 9, "name": "flux", "status": "success", "description": "dependency not ready", "pipeline_id": 1 });
    let answers = vec![
        ("/statuses", json!([job(2, "shop", "success"), job(3, "mail", "success"), job(4, "hidden", "success"), flux])),
        ("source=schedule", json!([])),
        ("/1/bridges", json!([trigger(2, "shop", "success"), trigger(3, "mail", "success"), trigger(4, "hidden", "running")])),
        ("/2/jobs", json!([job(20, "apply", "success")])),
        ("/3/bridges", json!([trigger(5, "region", "failed")])),
        ("/4/jobs", Value::Null),
        ("/5/jobs", json!([job(50, "apply", "failed")])),
        ("/pipelines/", json!([])),
    ];
    let checks = answering(ForgeKind::GitLab, answers).await.branch_checks(&project(), "a").await.expect("an answer");
    for (name, result) in
        [("shop", Passed), ("mail", Failed), ("hidden", Underway), ("apply", Failed), ("shop / apply", Passed), ("flux", NotRun)]
    {
        assert_eq!(deciding(&checks, name).map(|check| check.result), Some(result), "{name}");
    }
}

#[tokio::test]
async fn only_a_reviewer_who_counts_stops_the_call_to_merge() {
    let branch = json!({
        "commit": { "id": "a" }, "required_approvals": 0, "enable_status_check": false, "user_can_merge": true, "protected": true,
        "effective_branch_protection_name": "main",
    });
    for (login, state, official, stops) in [
        ("writer", "REQUEST_CHANGES", true, true),
        ("owner", "REQUEST_REVIEW", true, true),
        ("owner", "REQUEST_CHANGES", false, true),
        ("stranger", "REQUEST_CHANGES", false, false),
    ] {
        let answers = vec![
            ("settings/api", json!({ "max_response_items": 2 })),
            ("page=2", json!([])),
            ("/reviews", json!([{ "user": { "login": login }, "state": state, "official": official, "dismissed": false }])),
            ("/timeline", json!([{ "type": "review_request", "assignee": { "login": "owner" } }])),
            ("branches/main", branch.clone()),
            ("branch_protections/main", json!({ "block_on_official_review_requests": true })),
            ("repos/acme/access", settings()),
        ];
        let answer = answering(ForgeKind::Gitea, answers).await.merge(&project(), 1, "a", "Merge").await;
        assert_eq!(matches!(answer, Ok(MergeAnswer::NeedsPeople { .. })), stops, "{login}, {state}: {answer:?}");
    }
}

#[tokio::test]
async fn only_the_run_of_the_target_branch_counts_on_gitea() {
    let url = |run: u64| format!("/acme/access/actions/runs/{run}");
    let status =
        |run: u64, word: &str| json!({ "id": run, "context": "CD / apply (push)", "status": word, "target_url": url(run) + "/jobs/0" });
    for (branches, expected) in
        [(&["main", "new"][..], Some(Failed)), (&["old", "main"], Some(Passed)), (&["old", "new"], None), (&[], Some(Failed))]
    {
        let tasks: Vec<Value> = (1..).zip(branches).map(|(run, branch)| json!({ "url": url(run), "head_branch": branch })).collect();
        let answers = vec![
            ("settings/api", json!({ "max_response_items": 50 })),
            ("/statuses", json!([status(1, "failure"), status(2, "success")])),
            ("/status", json!({ "statuses": [status(2, "success")] })),
            ("/tasks", json!({ "workflow_runs": tasks })),
            ("acme/access", settings()),
        ];
        let checks = answering(ForgeKind::Gitea, answers).await.branch_checks(&project(), "a").await.expect("an answer");
        assert_eq!(deciding(&checks, "CD / *").map(|check| check.result), expected, "{branches:?}");
    }
}
