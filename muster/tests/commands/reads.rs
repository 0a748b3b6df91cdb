//! The reads of jobs and the orders of operators take different routes, which have separate sandboxes on a stack.

use std::sync::{Arc, Mutex, MutexGuard};

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use axum::{Json, Router};
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use orders::{ORDERS_PATH, READS_PATH};
use serde_json::{Value, json};

use crate::running::{Done, Server, muster, run};

const GET: [&str; 3] = ["get", "access/shop.yaml", "tag"];

/// Stands in front of a real server, and can refuse the route for reads as API Gateway does.
struct Gateway {
    url: String,
    server_url: String,
    reads: Mutex<Reads>,
}

#[derive(Default)]
struct Reads {
    refusal: Option<StatusCode>,
    /// The path of each call with the action `get`.
    paths: Vec<String>,
}

impl Gateway {
    async fn start(server: &Server, refusal: StatusCode) -> Arc<Self> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("its address"));
        let reads = Mutex::new(Reads { refusal: Some(refusal), ..Reads::default() });
        let gateway = Arc::new(Self { url, server_url: server.url.clone(), reads });
        let router = Router::new().fallback(answer).with_state(Arc::clone(&gateway));
        tokio::spawn(async move { axum::serve(listener, router).await });
        gateway
    }

    fn reads(&self) -> MutexGuard<'_, Reads> {
        self.reads.lock().expect("no holder panics")
    }

    async fn run(&self, words: &[&str]) -> Done {
        let outside_a_checkout = tempfile::tempdir().expect("a folder");
        let mut command = muster(&[&["--url", &self.url], words].concat());
        command.current_dir(outside_a_checkout.path());
        run(command).await
    }
}

async fn answer(State(gateway): State<Arc<Gateway>>, uri: Uri, body: Bytes) -> Response {
    let mut reads = gateway.reads();
    if serde_json::from_slice::<Value>(&body).is_ok_and(|order| order["action"] == "get") {
        reads.paths.push(uri.path().to_owned());
    }
    match reads.refusal {
        Some(status) if uri.path() == READS_PATH => (status, Json(json!({ "message": status.canonical_reason() }))).into_response(),
        _ => Redirect::temporary(&format!("{}{uri}", gateway.server_url)).into_response(),
    }
}

/// Only the server knows that the file is missing.
fn assert_answered(read: &Done) {
    assert!(read.code == Some(4) && read.err.contains("access/shop.yaml"), "{read:?}");
}

#[tokio::test]
async fn a_pause_gets_through_while_all_sandboxes_for_reads_are_busy() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let gateway = Gateway::start(&server, StatusCode::SERVICE_UNAVAILABLE).await;
    let operator = async {
        until("a second try of the job", async || (gateway.reads().paths.len() >= 2).then_some(())).await;
        let paused = gateway.run(&["pause", "default", "--reason", "incident"]).await;
        gateway.reads().refusal = None;
        paused
    };
    let (read, paused) = tokio::join!(gateway.run(&GET), operator);
    assert_eq!(paused.code, Some(0), "{paused:?}");
    assert_answered(&read);
    assert!(gateway.reads().paths.iter().all(|path| path == READS_PATH));
}

#[tokio::test]
async fn a_read_takes_the_route_of_orders_if_the_policy_lacks_its_own() {
    let journey = Journey::new().await;
    let server = Server::start(&journey, &[]).await;
    let gateway = Gateway::start(&server, StatusCode::FORBIDDEN).await;
    assert_answered(&gateway.run(&GET).await);
    assert_eq!(gateway.reads().paths, [READS_PATH, ORDERS_PATH]);
}
