//! The queue `mr-status` as a file, so that messages survive the process that sent them.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use adapters::config::Secret;
use adapters::queue::{Queue, SdkConfig};
use aws_sdk_sqs::config::{BehaviorVersion, Credentials, Region, SharedCredentialsProvider};
use axum::Router;
use axum::body::Bytes;
use axum::response::IntoResponse;
use axum::routing::post;
use serde_json::{Value, json};
use webhook::{Secrets, WebhookState};

use super::stop_points::StopPoints;

pub const SECRET: &str = "a-shared-token";

/// The file next to the events of the same cell.
fn path(spool: &Path) -> PathBuf {
    spool.with_extension("hints")
}

fn keep(path: &Path, message: &Value) {
    let mut file = OpenOptions::new().create(true).append(true).open(path).expect("the queue can be opened");
    writeln!(file, "{}", message["MessageBody"].as_str().expect("a message has a body")).expect("the queue can be written");
}

/// The function `webhook` with a small HTTP server as its SQS queue.
///
/// # Panics
/// If no port is free.
pub async fn webhook(spool: &Path, stop_points: Arc<StopPoints>) -> WebhookState {
    let path = path(spool);
    let take = async move |body: Bytes| {
        stop_points.pass("queue: send a hint: before");
        keep(&path, &serde_json::from_slice(&body).expect("the client speaks JSON"));
        stop_points.pass("queue: send a hint: after");
        ([("content-type", "application/x-amz-json-1.0")], json!({ "MessageId": "one" }).to_string()).into_response()
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    tokio::spawn(async move { axum::serve(listener, Router::new().fallback(post(take))).await });
    let config = SdkConfig::builder()
        .behavior_version(BehaviorVersion::v2026_01_12())
        .credentials_provider(SharedCredentialsProvider::new(Credentials::new("test", "test", None, None, "test")))
        .region(Region::new("eu-west-1"))
        .endpoint_url(&url)
        .build();
    let secrets = Secrets::new(vec![Secret::new(SECRET)]).expect("a right secret");
    WebhookState { secrets, queue: Queue::with_config(format!("{url}/000000000000/mr-status"), &config) }
}

/// The event with all sent messages for `settle`; `None` if there are none.
pub fn event(spool: &Path) -> Option<Value> {
    let sent = std::fs::read_to_string(path(spool)).ok()?;
    let record = |(at, body): (usize, &str)| {
        json!({ "messageId": at.to_string(), "receiptHandle": "r", "body": body, "attributes": {}, "messageAttributes": {},
            "eventSource": "aws:sqs" })
    };
    Some(json!({ "Records": sent.lines().enumerate().map(record).collect::<Vec<_>>() }))
}
