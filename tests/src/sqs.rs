//! A stand-in for SQS on this machine that records calls of SendMessageBatch and ChangeMessageVisibilityBatch.

use adapters::queue::{Queue, SdkConfig};
use aws_sdk_sqs::config::{BehaviorVersion, Credentials, Region, SharedCredentialsProvider};
use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::response::IntoResponse;
use serde_json::{Value, json};
use tokio::sync::watch;

#[derive(Clone)]
pub struct Sqs {
    url: String,
    calls: watch::Sender<Vec<Value>>,
    calls_min: usize,
}

impl Sqs {
    /// Starts a stand-in that answers no call until this many different calls have arrived.
    pub async fn answering_after(calls_min: usize) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        let sqs = Self { url, calls: watch::Sender::new(Vec::new()), calls_min };
        let router = Router::new().fallback(Self::answer).with_state(sqs.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });
        sqs
    }

    pub fn queue(&self, name: &str) -> Queue {
        let config = SdkConfig::builder()
            .behavior_version(BehaviorVersion::v2026_01_12())
            .credentials_provider(SharedCredentialsProvider::new(Credentials::new("test", "test", None, None, "test")))
            .region(Region::new("eu-west-1"))
            .endpoint_url(&self.url)
            .build();
        Queue::with_config(format!("{}/000000000000/{name}", self.url), &config)
    }

    /// The entries that were sent to this queue. A call that the client repeated counts once.
    pub fn entries(&self, name: &str) -> Vec<Value> {
        let calls = self.calls.borrow();
        calls.iter().filter(|call| call["QueueUrl"].as_str().is_some_and(|url| url.ends_with(name))).flat_map(entries_of).collect()
    }

    async fn answer(State(sqs): State<Self>, body: Bytes) -> impl IntoResponse {
        let call: Value = serde_json::from_slice(&body).expect("the client sends JSON");
        let sent: Vec<Value> =
            entries_of(&call).iter().map(|entry| json!({ "Id": entry["Id"], "MessageId": "one", "MD5OfMessageBody": "" })).collect();
        sqs.calls.send_modify(|calls| {
            if !calls.contains(&call) {
                calls.push(call);
            }
        });
        sqs.calls.subscribe().wait_for(|calls| calls.len() >= sqs.calls_min).await.map(drop).expect("this call holds a sender");
        ([("content-type", "application/x-amz-json-1.0")], json!({ "Successful": sent, "Failed": [] }).to_string())
    }
}

fn entries_of(call: &Value) -> Vec<Value> {
    call["Entries"].as_array().cloned().unwrap_or_default()
}
