//! While a part is down, nothing is lost, callers get an answer, and everything continues by itself afterwards.

use std::time::{Duration, Instant};

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::{Journey, Published, stop_at};
use muster_tests::port::ClosedPort;
use pipeline::relay::Relay;
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::{Store, StoreOptions};

fn hint(branch: &str) -> Value {
    let body = json!({ "v": 1, "project_id": 7, "mr_iid": 1, "source_branch": branch, "kind": "merge_request", "delivery_id": "d", "received_at": "2027-01-31T09:00:00Z" });
    json!({ "Records": [
        { "messageId": "one", "receiptHandle": "r", "body": body.to_string(), "attributes": {}, "messageAttributes": {}, "eventSource": "aws:sqs" },
        { "messageId": "", "receiptHandle": "r", "body": body.to_string(), "attributes": {}, "messageAttributes": {}, "eventSource": "aws:sqs" },
    ] })
}

async fn failed_records(relay: &Relay, event: Value) -> Vec<String> {
    let answer = settle::handle(relay, event, stop_at()).await.expect("an SQS event is answered");
    answer.batch_item_failures.into_iter().map(|failure| failure.item_identifier).collect()
}

#[tokio::test]
async fn without_the_database_sqs_redelivers_the_hints() {
    let journey = Journey::new().await;
    let closed = ClosedPort::reserve();
    let store = Store::new(StoreOptions::new(format!("mysql://root@{}/muster", closed.address()))).expect("a well-formed address");
    let down = Relay { store, ..journey.runner(|_| {}) };
    let answer = claim_round::handle(&down, json!({"partition": "default"}), stop_at()).await.expect("a round always answers");
    let answer = serde_json::to_value(answer).expect("JSON");
    assert_eq!(answer["rounds"][0]["outcome"], "unavailable", "{answer}");
    assert!(answer["rounds"][0]["error"].as_str().is_some_and(|error| error.contains("could not be reached")), "{answer}");
    let branch = format!("muster/default/{}", "ab".repeat(16));
    assert_eq!(failed_records(&down, hint(&branch)).await, ["one"], "an empty identifier is never returned");
    let report = sweep::handle(&down, json!({}), stop_at()).await.expect("a sweep always answers");
    let is_reported = |problem: &String| problem.contains("could not be reached");
    assert!(!report.problems.is_empty() && report.problems.iter().all(is_reported), "{report:?}");
}

#[tokio::test]
async fn a_batch_continues_after_a_forge_outage() {
    let journey = Journey::new().await;
    let request = journey.world.admitted(grant("alice", "db")).await;
    journey.forge.inject(Fault {
        method: None,
        path: "/api/".into(),
        times: 1_000_000,
        skip: 0,
        effect: FaultEffect::Cut { after_effect: false },
    });
    let batch = journey.claimed().await;
    assert_eq!(journey.status_of(&request).await, "IN_BATCH");
    assert_eq!(journey.settle(batch).await, Progress::Unreachable);
    let token: String = journey.world.scalar("SELECT LOWER(HEX(claim_token)) FROM merge_batch", ()).await;
    assert_eq!(failed_records(&journey.relay, hint(&format!("muster/default/{token}"))).await, ["one"]);
    journey.forge.clear_faults();
    until("the merge after the outage", async || {
        let later = journey.runner_in(120).await; // After every back-off.
        let _ = sweep::handle(&later, json!({}), stop_at()).await.expect("a sweep always answers");
        (journey.status_of(&request).await == "MERGED").then_some(())
    })
    .await;
    assert_eq!(journey.forge.merge_requests().len(), 1);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn events_wait_in_the_outbox_while_the_queue_is_down() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(grant("alice", "db")).await;
    journey.published.refuse(true);
    journey.claimed().await;
    assert_eq!(journey.published.types(), ["reminder"]);
    let waiting = journey
        .world
        .count("outbox WHERE kind = 'publish' AND delivered_at IS NULL AND given_up_at IS NULL AND last_error IS NOT NULL")
        .await;
    assert_eq!(waiting, 2);
    journey.published.refuse(false);
    let published = std::sync::Arc::new(Published::default());
    let later = Relay { outbound: published.clone(), ..journey.runner_in(120).await };
    let _ = sweep::handle(&later, json!({}), stop_at()).await.expect("a sweep always answers");
    assert_eq!(published.types(), ["batch.claimed", "request.admitted"]);
    let bodies = published.bodies();
    for body in &bodies {
        assert!(body["v"] == 1 && body["id"].is_string() && body["at"].is_string() && body["partition"] == "default", "{body}");
    }
}

#[tokio::test]
async fn every_function_ends_in_time_while_the_forge_hangs() {
    // Less than the limit of a single call to the forge.
    const LONGEST: Duration = Duration::from_secs(12);
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    let _ = journey.world.claimed("token-1").await;
    let token: String = journey.world.scalar("SELECT LOWER(HEX(claim_token)) FROM merge_batch", ()).await;
    let silence = FaultEffect::Delay { ms: 60_000 };
    journey.forge.inject(Fault { method: None, path: "/api/".into(), times: 1_000_000, skip: 0, effect: silence });
    let relay = || journey.runner(|_| {});
    let relays = [relay(), relay(), relay(), relay()];
    let begun = Instant::now();
    let soon = begun + Duration::from_millis(200);
    let took = |name: &'static str| (name, begun.elapsed());
    let took = tokio::join!(
        async { claim_round::handle(&relays[0], json!({}), soon).await.map(|_| took("claim-round")) },
        async { settle::handle(&relays[1], hint(&format!("muster/default/{token}")), soon).await.map(|_| took("settle")) },
        async { sweep::handle(&relays[2], json!({}), soon).await.map(|_| took("sweep")) },
        async { ops::handle(&relays[3], json!({"action": "doctor"}), soon).await.map(|_| took("ops")) },
    );
    for took in [took.0, took.1, took.2, took.3] {
        let (name, took) = took.expect("an answer");
        assert!(took < LONGEST, "{name} took {took:?}");
    }
}
