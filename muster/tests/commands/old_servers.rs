//! A server before 0.7.0 gets one message, whichever call has shown its age. One stand-in is both the API and Lambda.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::{Json, Router};
use serde_json::{Value, json};

use crate::cloud::KEYS;
use crate::running::{Done, muster, run};

struct StandIn {
    url: String,
    version: &'static str,
    health_calls: AtomicU32,
}

/// Below `/aws`, the caller is an operator only by AWS rights.
async fn answer(State(server): State<Arc<StandIn>>, uri: Uri) -> (StatusCode, Json<Value>) {
    let (status, body) = match uri.path() {
        "/health" | "/aws/health" => {
            server.health_calls.fetch_add(1, Ordering::Relaxed);
            (StatusCode::SERVICE_UNAVAILABLE, json!({ "healthy": false, "version": server.version }))
        }
        "/aws/ops" => (StatusCode::FORBIDDEN, json!({ "message": "Forbidden" })),
        "/aws/stack" => (StatusCode::OK, json!({ "name": "old", "api_id": "a1", "callers_sign_in_with": "iam" })),
        "/2015-03-31/functions/old-ops/invocations" => (StatusCode::OK, json!({ "problems": ["an unknown field"] })),
        "/ops" => (StatusCode::OK, json!({ "outcome": "done" })),
        "/repositories" => (StatusCode::OK, json!({ "partitions": [] })),
        "/batches" => (StatusCode::OK, json!({ "batches": [], "next_cursor": null })),
        "/status" => (StatusCode::OK, json!({ "partitions": "another form" })),
        "/requests" => (StatusCode::BAD_REQUEST, json!({ "type": "/problems/invalid-request", "detail": "an unknown member" })),
        _ => (StatusCode::NOT_FOUND, json!({ "type": "/problems/not-found", "detail": "an unknown path" })),
    };
    (status, Json(body))
}

impl StandIn {
    async fn start(version: &'static str) -> Arc<Self> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("its address"));
        let server = Arc::new(Self { url, version, health_calls: AtomicU32::new(0) });
        let router = Router::new().fallback(answer).with_state(Arc::clone(&server));
        tokio::spawn(async move { axum::serve(listener, router).await });
        server
    }

    async fn run(&self, line: &str) -> Done {
        let url = &self.url;
        let folder = tempfile::tempdir().expect("a folder");
        let profiles = folder.path().join("profiles.toml");
        let text = format!("default = 'api'\n[profile.api]\nurl = '{url}'\n[profile.aws]\nurl = '{url}/aws'\naws = true\n");
        std::fs::write(&profiles, text).expect("it can be written");

        let mut command = muster(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(folder.path()).env("MUSTER_PROFILES", profiles).env("AWS_ENDPOINT_URL", url).envs(KEYS);
        run(command).await
    }
}

fn assert_too_old(done: &Done) {
    assert!(done.code == Some(2) && done.err.contains("has version 0.6.0, but this command needs 0.7.0 or later"), "{done:?}");
}

#[tokio::test]
async fn a_failure_names_the_version_only_if_the_server_is_too_old() {
    let old = StandIn::start("0.6.0").await;
    let supported = StandIn::start("0.7.0").await;
    for (line, code, cause) in [
        ("set shop.yaml replicas=3", 2, "an unknown member"),
        ("holds", 4, "an unknown path"),
        ("status", 2, "cannot read the answer"),
        ("offboard ann -m left", 2, "lacks the member obstacles"),
        ("--profile aws partition list", 2, "an unknown field"),
    ] {
        assert_too_old(&old.run(line).await);
        assert_eq!(old.health_calls.swap(0, Ordering::Relaxed), 1, "{line}");

        let done = supported.run(line).await;
        assert!(done.code == Some(code) && done.err.contains(cause), "{line}: {done:?}");
    }
}

#[tokio::test]
async fn a_command_that_is_understood_does_not_ask_for_the_version() {
    let server = StandIn::start("0.7.0").await;
    let done = server.run("batches").await;
    assert_eq!((done.code, server.health_calls.load(Ordering::Relaxed)), (Some(0), 0), "{done:?}");
}
