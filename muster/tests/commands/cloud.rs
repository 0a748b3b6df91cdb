//! Commands and servers with AWS: a stand-in on this machine records each call and answers as AWS would.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::IntoResponse;
use hmac::{Hmac, KeyInit, Mac};
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::process::Command;

use crate::running::{Server, muster, run};

pub const KEYS: [(&str, &str); 3] =
    [("AWS_ACCESS_KEY_ID", "AKIDEXAMPLE"), ("AWS_SECRET_ACCESS_KEY", "a-secret-key"), ("AWS_REGION", "eu-west-1")];

/// One recorded call.
#[derive(Debug, Clone)]
struct Received {
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Vec<u8>,
}

impl Received {
    fn header(&self, name: &str) -> &str {
        self.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
    }

    fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }

    /// Signs the call again, as AWS describes it (Signature Version 4), and compares.
    fn assert_signed_for(&self, service: &str) {
        let given = self.header("authorization");
        let part = |name: &str| {
            given.split([' ', ',']).find_map(|part| part.strip_prefix(name)).unwrap_or_else(|| panic!("no {name} in {given:?}"))
        };
        let scope = part("Credential=").strip_prefix("AKIDEXAMPLE/").expect("the key's id");
        let signed = part("SignedHeaders=");
        let at = self.header("x-amz-date");
        assert_eq!(scope, format!("{}/eu-west-1/{service}/aws4_request", &at[..8]));
        let mut query: Vec<&str> = self.uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty()).collect();
        query.sort_unstable();
        let headers: String = signed.split(';').map(|name| format!("{name}:{}\n", self.header(name).trim())).collect();
        // A path is encoded twice.
        let path = self.uri.path().replace('%', "%25").replace('$', "%24");
        let canonical =
            [self.method.as_str(), &path, &query.join("&"), &headers, signed, &hex::encode(Sha256::digest(&self.body))].join("\n");
        let text = format!("AWS4-HMAC-SHA256\n{at}\n{scope}\n{}", hex::encode(Sha256::digest(&canonical)));
        let sign = |key: &[u8], text: &str| {
            let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("any key will do");
            mac.update(text.as_bytes());
            mac.finalize().into_bytes().to_vec()
        };
        let key = scope.split('/').fold(b"AWS4a-secret-key".to_vec(), |key, part| sign(&key, part));
        assert_eq!(part("Signature="), hex::encode(sign(&key, &text)), "{canonical}");
    }
}

#[derive(Clone, Default)]
struct Aws {
    calls: Arc<Mutex<Vec<Received>>>,
    /// Messages that wait on each queue, by its path.
    queues: Arc<Mutex<BTreeMap<String, VecDeque<String>>>>,
}

impl Aws {
    async fn start() -> (Self, String) {
        let aws = Self::default();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("its address"));
        let router = axum::Router::new().fallback(Self::answer).with_state(aws.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });
        (aws, url)
    }

    async fn answer(State(aws): State<Self>, method: Method, uri: Uri, headers: HeaderMap, body: Bytes) -> impl IntoResponse {
        let call = Received { method, uri, headers, body: body.to_vec() };
        let answer = match call.header("x-amz-target").strip_prefix("AmazonSQS.") {
            Some(action) => aws.queue(action, &call.json()),
            None if call.uri.path() == "/stage/stack" => json!({ "name": "muster-prod", "api_id": "a1", "callers_sign_in_with": "iam" }),
            None if call.uri.path().starts_with("/2015-03-31/") => {
                json!({ "action": "pause", "outcome": "done", "before": {}, "after": {} })
            }
            None => json!({ "batches": [], "next_cursor": null }),
        };
        // The operator has only the right to invoke the functions.
        let status = if call.uri.path() == "/stage/ops" { StatusCode::FORBIDDEN } else { StatusCode::OK };
        aws.calls.lock().expect("no test panics while it holds this").push(call);
        if answer == json!({ "Messages": [] }) {
            // A wait for messages takes time, so that no reader asks in a loop.
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        }
        (status, [("content-type", "application/x-amz-json-1.0")], answer.to_string())
    }

    fn queue(&self, action: &str, asked: &Value) -> Value {
        let mut queues = self.queues.lock().expect("no test panics while it holds this");
        let queue = queues.entry(asked["QueueUrl"].as_str().unwrap_or_default().to_owned()).or_default();
        match action {
            "SendMessage" => {
                queue.push_back(asked["MessageBody"].as_str().unwrap_or_default().to_owned());
                json!({ "MessageId": "one" })
            }
            "SendMessageBatch" => {
                let entries = asked["Entries"].as_array().cloned().unwrap_or_default();
                queue.extend(entries.iter().map(|entry| entry["MessageBody"].as_str().unwrap_or_default().to_owned()));
                let sent: Vec<Value> =
                    entries.iter().map(|entry| json!({ "Id": entry["Id"], "MessageId": "one", "MD5OfMessageBody": "" })).collect();
                json!({ "Successful": sent, "Failed": [] })
            }
            "ReceiveMessage" => {
                let message = |body: String| json!({ "MessageId": "one", "ReceiptHandle": format!("receipt of {body}"), "Body": body });
                json!({ "Messages": queue.pop_front().map(message).into_iter().collect::<Vec<_>>() })
            }
            "DeleteMessageBatch" => json!({ "Successful": [], "Failed": [] }),
            other => panic!("the stand-in for SQS does not know {other}"),
        }
    }

    fn calls(&self, is_wanted: impl Fn(&Received) -> bool) -> Vec<Received> {
        self.calls.lock().expect("no test panics while it holds this").iter().filter(|call| is_wanted(call)).cloned().collect()
    }
}

#[tokio::test]
async fn commands_sign_api_calls_and_function_invocations() {
    let (aws, url) = Aws::start().await;
    let folder = tempfile::tempdir().expect("a folder");
    let profiles = folder.path().join("profiles.toml");
    let profile = format!("[profile.prod]\nurl = '{url}/stage'\naws = true\nfunctions = 'muster-prod'\nactor = 'ana@example.com'\n");
    std::fs::write(&profiles, profile).expect("it can be written");
    let signed = async |words: &[&str]| {
        let mut command: Command = muster(&[&["--profile", "prod", "--json"], words].concat());
        command.env("MUSTER_PROFILES", &profiles).env("AWS_ENDPOINT_URL", &url).envs(KEYS);
        run(command).await
    };
    assert_eq!(signed(&["batches", "--partition", "a-b"]).await.code, Some(0));
    let asked = aws.calls(|call| call.uri.path() == "/stage/batches");
    assert_eq!(asked.len(), 1);
    asked[0].assert_signed_for("execute-api");

    let paused = signed(&["pause", "default", "--reason", "a change freeze"]).await;
    assert_eq!((paused.code, &paused.json()["outcome"]), (Some(0), &json!("done")), "{paused:?}");
    let invoked =
        aws.calls(|call| call.uri.path() == "/2015-03-31/functions/muster-prod-ops/invocations" && call.json()["action"] == "pause");
    assert_eq!(invoked.len(), 1);
    invoked[0].assert_signed_for("lambda");
    let event =
        json!({ "action": "pause", "partition": "default", "reason": "a change freeze", "actor": "ana@example.com", "api_id": "a1" });
    assert_eq!(invoked[0].json(), event);

    let mut signed_out = muster(&["--profile", "prod", "status"]);
    signed_out.env("MUSTER_PROFILES", &profiles).env("AWS_REGION", "eu-west-1").env("HOME", folder.path());
    let signed_out = run(signed_out).await;
    assert!(signed_out.code == Some(3) && signed_out.err.contains("sign in to AWS"), "{signed_out:?}");
}

#[tokio::test]
async fn a_server_with_queues_sends_events_and_settles_from_hints() {
    let journey = Journey::new().await;
    let (aws, url) = Aws::start().await;
    let queue = |name: &str| format!("{url}/000000000000/{name}");
    let hints = queue("mr-status");
    let events = queue("events");
    let mut settings =
        vec![("MR_STATUS_QUEUE_URL", hints.as_str()), ("EVENTS_QUEUE_URL", events.as_str()), ("AWS_ENDPOINT_URL", url.as_str())];
    settings.extend(KEYS);
    let server = Server::start(&journey, &settings).await;
    assert_eq!(server.run(&["grant", "ann@example.com", "billing-db", "--wait"]).await.code, Some(0));
    let of = |action: &'static str, queue: String| {
        move |call: &Received| call.header("x-amz-target") == format!("AmazonSQS.{action}") && call.json()["QueueUrl"] == queue
    };
    let deleted =
        until("a hint that was read and settled", async || aws.calls(of("DeleteMessageBatch", hints.clone())).into_iter().next()).await;
    let receipt = deleted.json()["Entries"][0]["ReceiptHandle"].to_string();
    assert!(receipt.contains("source_branch"), "{receipt}");
    let merged = async || {
        let sent = aws.calls(of("SendMessageBatch", events.clone()));
        let entries = sent.iter().flat_map(|call| call.json()["Entries"].as_array().cloned().unwrap_or_default());
        let bodies = entries.filter_map(|entry| serde_json::from_str::<Value>(entry["MessageBody"].as_str()?).ok());
        bodies.into_iter().find(|event| event["type"] == "request.merged")
    };
    let merged = until("the event", merged).await;
    assert_eq!(merged["requested_by"], "developer@localhost", "{merged}");
    assert_eq!(server.end().await, Some(0));
}

#[tokio::test]
async fn a_server_signs_events_with_the_key_and_region_of_its_profile() {
    let journey = Journey::new().await;
    let (aws, url) = Aws::start().await;
    let folder = tempfile::tempdir().expect("a folder");
    let file = |name: &str, text: &str| {
        let path = folder.path().join(name);
        std::fs::write(&path, text).expect("it can be written");
        path.display().to_string()
    };
    let config = file("config", "[default]\nregion = us-east-2\n[profile prod]\nregion = eu-west-1\n");
    let credentials = file(
        "credentials",
        "[default]\naws_access_key_id = AKIDOTHER\naws_secret_access_key = another-key\n\
         [prod]\naws_access_key_id = AKIDEXAMPLE\naws_secret_access_key = a-secret-key\n",
    );
    let events = format!("{url}/000000000000/events");
    let settings = [
        ("EVENTS_QUEUE_URL", events.as_str()),
        ("AWS_ENDPOINT_URL", url.as_str()),
        ("AWS_PROFILE", "prod"),
        ("AWS_CONFIG_FILE", config.as_str()),
        ("AWS_SHARED_CREDENTIALS_FILE", credentials.as_str()),
    ];
    let server = Server::start(&journey, &settings).await;
    assert_eq!(server.run(&["grant", "ann@example.com", "billing-db", "--wait"]).await.code, Some(0));
    let has_events = |call: &Received| call.header("x-amz-target") == "AmazonSQS.SendMessageBatch" && call.json()["QueueUrl"] == events;
    let sent = until("a call with events", async || aws.calls(has_events).into_iter().next()).await;
    sent.assert_signed_for("sqs");
    assert_eq!(server.end().await, Some(0));
}
