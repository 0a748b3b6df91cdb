//! Events for other programs and for people.

mod outages;
mod program;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use adapters::config::NotifyConfig;
use adapters::standard_webhooks::SigningKey;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::{block, grant};
use notify::Notifier;
use pipeline::settlement::Progress;
use serde_json::{Value, json};

use crate::running::Server;

/// A webhook address that first answers with the given statuses, then with 200, and records what it accepted.
#[derive(Clone, Default)]
pub struct Receiver {
    answers: Arc<Mutex<VecDeque<u16>>>,
    taken: Arc<Mutex<Vec<(HeaderMap, String)>>>,
}

impl Receiver {
    pub async fn start(answers: &[u16]) -> (Self, String) {
        let receiver = Self { answers: Arc::new(Mutex::new(answers.iter().copied().collect())), ..Self::default() };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}/hook", listener.local_addr().expect("its address"));
        let router = axum::Router::new().route("/hook", post(Self::take)).with_state(receiver.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });
        (receiver, url)
    }

    async fn take(State(receiver): State<Self>, headers: HeaderMap, body: String) -> StatusCode {
        assert_eq!(headers["content-type"], "application/json");
        assert_eq!(headers["user-agent"], concat!("muster/", env!("CARGO_PKG_VERSION")));
        let answer = receiver.answers.lock().expect("no test panics while it holds this").pop_front().unwrap_or(200);
        if answer == 200 {
            receiver.taken.lock().expect("no test panics while it holds this").push((headers, body));
        }
        StatusCode::from_u16(answer).expect("a status")
    }

    pub fn taken(&self) -> Vec<Value> {
        self.calls().iter().map(|(_, body)| serde_json::from_str(body).expect("JSON")).collect()
    }

    fn calls(&self) -> Vec<(HeaderMap, String)> {
        self.taken.lock().expect("no test panics while it holds this").clone()
    }
}

fn document(name: &str) -> String {
    std::fs::read_to_string(local::places::checkout().join("docs").join(name)).expect("the document is there")
}

/// The events match their schema, which describes each of their members.
pub fn assert_described<'e>(events: impl IntoIterator<Item = &'e Value>) {
    let schema: Value = serde_json::from_str(&document("events.schema.json")).expect("JSON");
    let validator = jsonschema::draft202012::new(&schema).expect("a schema");
    for event in events {
        let differences: Vec<String> = validator.iter_errors(event).map(|one| format!("{}: {one}", one.instance_path())).collect();
        assert!(differences.is_empty(), "{differences:#?}\n{event:#}");
        let unknown: Vec<&String> =
            event.as_object().expect("an object").keys().filter(|name| schema["properties"][name].is_null()).collect();
        assert!(unknown.is_empty(), "docs/events.schema.json does not describe {unknown:?}");
    }
}

#[tokio::test]
async fn every_event_matches_its_schema_with_requester_and_reason() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    let merged = journey.claimed().await;
    journey.settle_until(merged, Progress::Succeeded).await;
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(50)));
    journey.world.admitted(grant("bob", "db")).await;
    let failed = journey.claimed().await;
    journey.settle_until(failed, Progress::Failed).await;
    journey.world.admitted(grant("carol", "db")).await;
    let blocked = journey.claimed().await;
    let _ = journey.world.run(&block(blocked)).await;
    let _ = journey.relay.publish_events(stop_at()).await.expect("the database answers");

    let published: Vec<Value> = journey.published.bodies().into_iter().filter(|body| body["v"] == 1).collect();
    let page = document("reference/EVENTS.md");
    let example = page.split("```json\n").nth(1).and_then(|rest| rest.split("```").next()).expect("the page shows an event");
    let example: Value = serde_json::from_str(example).expect("JSON");
    assert_described(published.iter().chain([&example]));
    let of = |kind: &str| published.iter().find(|event| event["type"] == kind).unwrap_or_else(|| panic!("no {kind} in {published:#?}"));
    for kind in ["request.merged", "request.failed", "batch.succeeded", "batch.failed"] {
        assert!(of(kind)["requested_by"].is_string() && of(kind)["merge_request"]["url"].is_string(), "{:#}", of(kind));
    }
    assert_eq!(of("request.merged")["reason"], Value::Null);
    for kind in ["request.failed", "batch.failed", "batch.blocked"] {
        assert!(of(kind)["reason"].is_string(), "{:#}", of(kind));
    }
}

#[tokio::test]
async fn a_receiver_gets_each_event_once_after_an_outage() {
    let journey = Journey::new().await;
    let (receiver, url) = Receiver::start(&[502]).await;
    let server = Server::start(&journey, &[("NOTIFY_URL", &url)]).await;
    assert_eq!(server.run(&["grant", "ann@example.com", "billing-db", "--wait"]).await.code, Some(0));
    until("the event", async || (!receiver.taken().is_empty()).then_some(())).await;
    assert_eq!(server.end().await, Some(0));
    let taken = receiver.taken();
    let event = &taken[0];
    assert_eq!((taken.len(), &event["type"], &event["requested_by"]), (1, &json!("request.merged"), &json!("developer@localhost")));
    assert!(event["merge_request"]["url"].is_string(), "{event}");
}

const OLD_KEY: &str = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
const NEW_KEY: &str = "YWJjZGVmZ2hpamtsbW5vcHFyc3R1dnd4eXphYmNkZWY=";

#[tokio::test]
async fn a_program_gets_all_events_with_signatures_and_the_other_address_only_its_own() {
    let journey = Journey::new().await;
    let (program, program_url) = Receiver::start(&[503, 503]).await;
    let (other, other_url) = Receiver::start(&[502, 502]).await;
    let keys = format!("whsec_{OLD_KEY},whsec_{NEW_KEY}");
    let server = Server::start(&journey, &[("EVENTS_URL", &program_url), ("EVENTS_SIGNING_KEY", &keys), ("NOTIFY_URL", &other_url)]).await;

    assert_eq!(server.run(&["grant", "ann@example.com", "billing-db", "--wait"]).await.code, Some(0));
    let waiting = "outbox WHERE kind = 'publish' AND delivered_at IS NULL";
    until("all events", async || (journey.world.count(waiting).await == 0).then_some(())).await;
    assert_eq!(server.end().await, Some(0));

    let types = |receiver: &Receiver| {
        let mut types: Vec<String> = receiver.taken().iter().map(|event| event["type"].as_str().expect("a type").to_owned()).collect();
        types.sort();
        types
    };
    assert_eq!(types(&program), ["batch.claimed", "batch.succeeded", "request.admitted", "request.merged"]);
    assert_eq!(types(&other), ["request.merged"]);
    assert!(!other.calls()[0].0.contains_key("webhook-signature"));
    assert_described(&program.taken());

    for (headers, body) in program.calls() {
        let header = |name: &str| headers[name].to_str().expect("a text");
        let sign =
            |key| SigningKey::parse(key).expect("a key").signature(header("webhook-id"), header("webhook-timestamp"), body.as_bytes());
        assert_eq!(header("webhook-signature"), [OLD_KEY, NEW_KEY].map(sign).join(" "));
    }
}

#[tokio::test]
async fn the_notify_function_returns_the_messages_that_failed() {
    let posted = async |answers: &[u16]| {
        let (receiver, url) = Receiver::start(answers).await;
        let config = NotifyConfig::from(&|name| (name == "NOTIFY_URL").then(|| url.clone())).expect("valid");
        let notifier = Notifier::new(config).expect("a client");
        let event = |(at, kind): (usize, &str)| json!({ "messageId": at.to_string(), "body": json!({ "id": at.to_string(), "type": kind }).to_string() });
        let kinds = ["request.merged", "batch.claimed", "request.failed", "request.rejected"];
        let mut records: Vec<Value> = kinds.into_iter().enumerate().map(event).collect();
        records.push(json!({ "messageId": "garbage", "body": "no event" }));
        let answer = notify::handle(&notifier, None, json!({ "Records": records }), Instant::now() + Duration::from_secs(60))
            .await
            .expect("an answer");
        let failed: Vec<String> = answer.batch_item_failures.into_iter().map(|one| one.item_identifier).collect();
        (failed, receiver.taken().iter().map(|event| event["id"].as_str().unwrap_or_default().to_owned()).collect::<Vec<_>>())
    };
    assert_eq!(posted(&[]).await, (vec![], vec!["0".to_owned(), "2".to_owned(), "3".to_owned()]), "unwanted events count as sent");
    assert_eq!(
        posted(&[400]).await,
        (vec!["0".to_owned()], vec!["2".to_owned(), "3".to_owned()]),
        "one message that is refused holds up no other"
    );
    assert_eq!(posted(&[200, 503]).await, (vec!["2".to_owned()], vec!["0".to_owned(), "3".to_owned()]));
    assert_eq!(posted(&[307]).await.0, ["0"], "an address that has moved has taken nothing");
}
