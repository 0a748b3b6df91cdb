//! The real handlers process the sample events of rounds, sweeps and settlements as their names say.

use muster_tests::grant;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::logged::Lines;
use pipeline::settlement::Progress;
use serde_json::{Value, json};

fn sample(name: &str) -> Value {
    let path = local::places::checkout().join("events").join(name);
    let text = std::fs::read_to_string(&path).unwrap_or_else(|why| panic!("{}: {why}", path.display()));
    serde_json::from_str(&text).unwrap_or_else(|why| panic!("{name}: {why}"))
}

async fn outcomes(journey: &Journey, name: &str) -> Vec<String> {
    let answer = claim_round::handle(&journey.relay, sample(name), stop_at()).await.expect("a round always answers");
    let answer = serde_json::to_value(answer).expect("JSON");
    assert!(answer.get("problems").is_none(), "{name}: {answer}");
    let rounds = answer["rounds"].as_array().expect("rounds");
    rounds.iter().map(|round| round["outcome"].as_str().unwrap_or_default().to_owned()).collect()
}

#[tokio::test]
async fn every_sample_event_of_a_round_starts_a_round() {
    let journey = Journey::new().await;
    for name in ["claim-round-empty.json", "claim-round-null.json", "schedule.json", "schedule-eventbridge-rule.json"] {
        assert_eq!(outcomes(&journey, name).await, ["nothing_to_claim"], "{name}");
    }
    journey.world.admitted(grant("alice", "db")).await;
    assert_eq!(outcomes(&journey, "claim-round-dry-run.json").await, ["would_claim"]);
    assert_eq!(outcomes(&journey, "claim-round-full.json").await, ["claimed"]);
    assert_eq!(outcomes(&journey, "schedule.json").await, ["slot_occupied"]);
}

#[tokio::test]
async fn the_event_of_a_schedule_takes_the_fields_of_a_round() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    let round = async |field: &str, value: Value| {
        let mut event = sample("schedule-eventbridge-rule.json");
        event[field] = value;
        json!(claim_round::handle(&journey.relay, event, stop_at()).await.expect("a round always answers"))
    };

    assert_eq!(round("dry_run", json!(true)).await["rounds"][0]["outcome"], "would_claim");
    assert_eq!(round("dryRun", json!(true)).await["mistakes"][0]["field"], "dryRun");
    assert_eq!(round("detail", json!({ "dry_run": true })).await["mistakes"][0]["field"], "detail");
    assert_eq!(round("partition", json!("other")).await["rounds"][0]["partition"], "other");
    assert_eq!(journey.world.count("merge_batch").await, 0);

    assert_eq!(round("note", json!("of a newer EventBridge")).await["rounds"][0]["outcome"], "claimed");
}

#[tokio::test]
async fn the_sample_event_of_a_sweep_starts_a_sweep() {
    let journey = Journey::new().await;
    let report = sweep::handle(&journey.relay, sample("schedule.json"), stop_at()).await.expect("a sweep always answers");
    assert_eq!((report.problems, report.cut_short), (Vec::new(), false));
}

#[tokio::test]
async fn a_sweep_refuses_a_dry_run() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    journey.claimed().await;
    for (event, batches, problems) in [
        (json!({ "dry_run": true }), 0, 1),
        (json!({ "dry_run": "true" }), 0, 1),
        (json!({ "dryRun": true }), 0, 1),
        (json!({ "detail-type": "Scheduled Event", "detail": { "dry_run": true } }), 0, 1),
        (json!({ "dry_run": false }), 1, 0),
    ] {
        let report = sweep::handle(&journey.relay, event.clone(), stop_at()).await.expect("a sweep always answers");
        assert_eq!((report.batches.looked_at, report.problems.len()), (batches, problems), "{event}: {report:?}");
    }
}

#[tokio::test]
async fn the_log_has_the_plain_id_of_an_invalid_message() {
    let journey = Journey::new().await;
    let (lines, _guard) = Lines::gathered();
    let event = json!({ "Records": [{ "messageId": "m-1", "eventSource": "aws:sqs", "body": "no hint" }] });
    settle::handle(&journey.relay, event, stop_at()).await.expect("an answer");
    assert_eq!(lines.alarms("unreadable_status_event")[0]["message_id"], "m-1");
}

#[tokio::test]
async fn an_invalid_message_does_not_affect_the_others() {
    let journey = Journey::new().await;
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    let branch = journey.forge.merge_requests()[0].source_branch.clone();
    let mut event = sample("sqs-mr-status-garbage.json");
    let hint = json!({ "v": 1, "project_id": 7, "mr_iid": 1, "source_branch": branch, "kind": "pipeline", "delivery_id": "d", "received_at": "2027-01-31T09:00:00Z" });
    let mut good = event["Records"][0].clone();
    good["messageId"] = json!("the-good-one");
    good["body"] = json!(hint.to_string());
    event["Records"].as_array_mut().expect("records").insert(1, good);
    muster_tests::deadline::until("the settlement", async || {
        let answer = settle::handle(&journey.relay, event.clone(), stop_at()).await.expect("an SQS event is answered");
        let failures: Vec<String> = answer.batch_item_failures.into_iter().map(|failure| failure.item_identifier).collect();
        assert_eq!(failures, Vec::<String>::new(), "a redelivery would help none of these records");
        (journey.status_of(&request).await == "MERGED").then_some(())
    })
    .await;
    assert_eq!(journey.settle(batch).await, Progress::Ended);
    let answer = settle::handle(&journey.relay, sample("sqs-mr-status.json"), stop_at()).await.expect("an SQS event is answered");
    assert_eq!(answer.batch_item_failures.len(), 0, "a token that no batch has is acknowledged");
    journey.world.assert_invariants().await;
}
