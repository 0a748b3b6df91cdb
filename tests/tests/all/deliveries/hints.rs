//! Hints of the webhook: how many looks they cause, and which are followed.

mod gitea;
mod pushes;

use adapters::outbound::{Cloud, Outbound, reminder};
use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::logged::Lines;
use muster_tests::sqs::Sqs;
use pipeline::settlement::Progress;
use serde_json::{Value, json};

/// Delivers hints to `settle` in one event of the queue; all must be acknowledged.
pub async fn deliver(journey: &Journey, hints: &[Value]) {
    assert!(is_acknowledged(journey, hints).await, "{hints:?}");
}

pub async fn is_acknowledged(journey: &Journey, hints: &[Value]) -> bool {
    let record = |(at, hint): (usize, &Value)| {
        json!({ "messageId": at.to_string(), "receiptHandle": "r", "body": hint.to_string(), "attributes": {}, "messageAttributes": {},
            "eventSource": "aws:sqs" })
    };
    let event = json!({ "Records": hints.iter().enumerate().map(record).collect::<Vec<_>>() });
    let answer = settle::handle(&journey.relay, event, stop_at()).await.expect("an SQS event is answered");
    answer.batch_item_failures.is_empty()
}

/// A batch whose merge request waits for its pipeline, without other work.
async fn armed() -> (Journey, String) {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    until("an armed merge request", async || {
        assert_eq!(journey.settle(batch).await, Progress::Waiting);
        (journey.world.count("outbox WHERE kind = 'arm_merge' AND delivered_at IS NOT NULL").await == 1).then_some(())
    })
    .await;
    let branch = journey.forge.merge_requests()[0].source_branch.clone();
    journey.forge.clear_calls();
    (journey, branch)
}

fn hint(project_id: u64, branch: &str, delivery: usize) -> Value {
    json!({ "v": 1, "project_id": project_id, "mr_iid": 1, "source_branch": branch, "kind": "pipeline", "delivery_id": delivery.to_string() })
}

#[tokio::test]
async fn several_hints_for_a_batch_cause_one_settlement_check() {
    let (journey, branch) = armed().await;
    deliver(&journey, &[hint(7, &branch, 0)]).await;
    let one = journey.forge.calls();
    assert!(!one.is_empty());
    journey.forge.clear_calls();
    let ten: Vec<Value> = (0..10).map(|delivery| hint(7, &branch, delivery / 2)).collect();
    deliver(&journey, &ten).await;
    assert_eq!(journey.forge.calls(), one);
}

#[tokio::test]
async fn a_hint_from_another_project_is_ignored() {
    let (journey, branch) = armed().await;
    deliver(&journey, &[hint(8, &branch, 0)]).await;
    assert_eq!(journey.forge.calls(), []);
    journey.world.sql("UPDATE merge_partition SET project_id = NULL", ()).await;
    deliver(&journey, &[hint(8, &branch, 0)]).await;
    assert_ne!(journey.forge.calls(), [], "where the number is not known, the token decides");
}

#[tokio::test]
async fn reminders_are_sent_with_delays_from_10_to_600_seconds() {
    let sqs = Sqs::answering_after(1).await;
    let cloud = Cloud::new(sqs.queue("events"), "never-invoked").reminding(Some(sqs.queue("mr-status")));
    cloud.remind(Some(7), "a-branch").await;
    let sent = sqs.entries("mr-status");
    let delays_s: Vec<Option<u64>> = sent.iter().map(|entry| entry["DelaySeconds"].as_u64()).collect();
    assert_eq!(delays_s, [10_u64, 25, 90, 240, 600].map(Some));
    let body = reminder(Some(7), "a-branch");
    assert!(sent.iter().all(|entry| entry["MessageBody"] == body), "{sent:?}");
}

/// Lambda stops a function that invokes itself through a queue after 16 times.
#[tokio::test]
async fn a_reminder_for_a_running_batch_sends_no_further_reminder() {
    let (journey, branch) = armed().await;
    let reminders = || journey.published.types().iter().filter(|name| name.as_str() == "reminder").count();
    assert_eq!(reminders(), 1, "only the opening of the merge request sends reminders");
    let body: Value = serde_json::from_str(&reminder(Some(7), &branch)).expect("a reminder is JSON");
    deliver(&journey, &[body]).await;
    assert!(!journey.forge.calls().is_empty(), "the reminder causes a check of the merge request");
    assert_eq!(reminders(), 1);
}

/// The hint for the status of a commit with the trailer of this branch's batch.
fn status(project_id: u64, branch: &str) -> Value {
    json!({ "v": 1, "project_id": project_id, "token": branch.rsplit('/').next(), "kind": "status" })
}

#[tokio::test]
async fn a_status_finds_its_batch_by_the_token() {
    let (journey, branch) = armed().await;
    let (lines, _guard) = Lines::gathered();
    deliver(&journey, &[status(8, &branch), status(7, &"0".repeat(32)), status(7, "no token")]).await;
    assert_eq!(journey.forge.calls(), [], "these name another project, or no batch");
    assert!(!lines.text().contains("alarm"), "{}", lines.text());
    deliver(&journey, &[status(7, &branch)]).await;
    assert_ne!(journey.forge.calls(), []);
}

#[tokio::test]
async fn a_status_of_an_ended_batch_starts_no_settlement() {
    let journey = Journey::new().await;
    let request = journey.world.admitted(grant("alice", "db")).await;
    journey.claimed().await;
    let hints = [status(7, &journey.forge.merge_requests()[0].source_branch)];
    until("the merge", async || {
        deliver(&journey, &hints).await;
        (journey.status_of(&request).await == "MERGED").then_some(())
    })
    .await;
    let (lines, _guard) = Lines::gathered();
    deliver(&journey, &hints).await;
    assert!(!lines.text().contains("settlement") && !lines.text().contains("alarm"), "{}", lines.text());
}
