//! `doctor --trial` adds up the parts that a server answers.

use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::{Value, json};

use crate::running::{muster, run};

/// Two attempts find the same failure. Then a rate limit lasts longer than the command waits.
async fn answer(Json(order): Json<Value>) -> Json<Value> {
    let checks = json!([{ "name": "trial.repeat", "ok": false, "problem": "a second commit", "todo": "report it" }]);
    Json(match order["part"].as_str() {
        None => json!({ "outcome": "done", "checks": checks, "next": "close-1" }),
        Some("close-1") => json!({ "outcome": "done", "checks": checks, "next": "merge" }),
        Some(_) => json!({ "outcome": "refused", "reason": "a long limit", "retry_after_s": 86_400 }),
    })
}

#[tokio::test]
async fn a_trial_that_must_stop_reports_each_earlier_failure_once() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("its address"));
    let router = Router::new().route("/ops", post(answer)).route("/repositories", get(Json(json!({ "partitions": [] }))));
    tokio::spawn(async move { axum::serve(listener, router).await });

    for format in [None, Some("--json")] {
        let mut command = muster(&["--url", &url, "doctor", "--trial", "default", "--yes"]);
        command.args(format);
        let done = run(command).await;

        let printed = format!("{}{}", done.out, done.err);
        assert!(printed.contains("a long limit"), "{done:?}");
        assert_eq!((done.code, printed.matches("a second commit").count()), (Some(1), 1), "{done:?}");
    }
}
