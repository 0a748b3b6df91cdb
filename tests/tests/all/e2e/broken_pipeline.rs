//! The pipeline fails for everybody. Muster names that soon, and continues by itself after the repair.

mod hangs;
mod own_runs;
mod told;

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::{BatchId, OperationId};
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use muster_tests::{grant, grant_of_file, request, revoke};
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::read::admit::requests;
use shared::read::operate::status::status;
use shared::read::operate::waits::waits_for;

use crate::places::order;

fn break_pipeline(journey: &Journey) {
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
}

fn repair(journey: &Journey) {
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
}

async fn deploy(journey: &Journey, service: &str) -> OperationId {
    deploy_tag(journey, service, "v2").await
}

async fn deploy_tag(journey: &Journey, service: &str, tag: &str) -> OperationId {
    let edit = json!({ "path": format!("access/apps/{service}.yaml"), "at": ["tag"], "set": tag, "create": true });
    journey.world.admitted(request(&json!({ "subject_id": service, "action": "change", "change": { "edits": [edit] } }))).await
}

async fn deploys(journey: &Journey, count: usize) -> Vec<OperationId> {
    let mut all = Vec::new();
    for number in 0..count {
        all.push(deploy(journey, &format!("service-{number}")).await);
    }
    all
}

async fn end(journey: &Journey, batch: BatchId) {
    until("the end of a batch", async || (journey.settle(batch).await != Progress::Waiting).then_some(())).await;
}

/// Runs one scheduled round to its end, and returns its members. `None`: it has claimed nothing.
async fn round(journey: &Journey) -> Option<Vec<OperationId>> {
    let round = journey.scheduled_round().await;
    if round["outcome"] != "claimed" {
        return None;
    }
    end(journey, serde_json::from_value(round["batch_id"].clone()).expect("a batch id")).await;
    Some(serde_json::from_value(round["members"].clone()).expect("the members"))
}

/// The sizes of the batches, until a round claims nothing.
async fn rounds(journey: &Journey) -> Vec<usize> {
    let mut sizes = Vec::new();
    while let Some(members) = round(journey).await {
        sizes.push(members.len());
    }
    sizes
}

/// Returns the length of the pause that it has skipped, in minutes.
async fn skip_to_trial(journey: &Journey) -> i64 {
    let minutes = journey.world.scalar("SELECT TIMESTAMPDIFF(MINUTE, updated_at, outage_trial_at) FROM merge_partition", ()).await;
    journey.world.sql("UPDATE merge_partition SET outage_trial_at = outage_since", ()).await;
    minutes
}

/// The pause does not end during the test, however slow the machine is.
async fn stay_in_pause(journey: &Journey) {
    journey.world.sql("UPDATE merge_partition SET outage_trial_at = outage_trial_at + INTERVAL 1 DAY", ()).await;
}

/// Two deploys have failed alone. The second one waits, and is returned.
async fn in_outage(journey: &Journey) -> OperationId {
    journey.world.sql("UPDATE merge_partition SET convictions = 2, job_retries = 0", ()).await;
    break_pipeline(journey);
    let waiting = deploys(journey, 2).await.remove(1);
    for size in [2, 1, 1] {
        assert_eq!(round(journey).await.map(|members| members.len()), Some(size));
    }
    waiting
}

async fn pause_in_status(journey: &Journey) -> Value {
    json!(status(&journey.relay.store).await.expect("the database answers").partitions[0].paused)
}

fn events(journey: &Journey, kind: &str) -> Vec<Value> {
    journey.published.bodies().into_iter().filter(|event| event["type"] == kind).collect()
}

#[tokio::test]
async fn thirty_requests_need_11_failed_runs_and_then_two_pipelines() {
    let journey = Journey::new().await;
    break_pipeline(&journey);
    let sent = deploys(&journey, 30).await;

    let mut sizes = Vec::new();
    while pause_in_status(&journey).await.is_null() {
        sizes.push(round(&journey).await.expect("a batch").len());
    }
    let reruns = journey.forge.calls().iter().filter(|(method, path, _)| method == "POST" && path.ends_with("/retry")).count();
    assert_eq!((sizes.as_slice(), reruns), (&[30, 15, 8, 4, 2, 1, 29, 1, 1][..], 2));
    stay_in_pause(&journey).await;
    assert_eq!(rounds(&journey).await, [1; 27], "each other request gets its own run");

    for number in 0..3 {
        deploy(&journey, &format!("late-{number}")).await;
        assert_eq!(rounds(&journey).await, [1]);
    }
    repair(&journey);
    skip_to_trial(&journey).await;
    assert_eq!(rounds(&journey).await, [1, 30]);

    journey.sweep().await;
    let resumed = events(&journey, "partition.resumed");
    let failed: Vec<&Value> =
        resumed[0]["failed_changes"].as_array().expect("a list").iter().map(|change| &change["operation_id"]).collect();
    assert_eq!(json!(failed), json!(sent[..2]));
    assert_eq!((resumed.len(), events(&journey, "partition.paused").len()), (1, 1));
    assert_eq!([journey.world.count("operation WHERE status = 3").await, journey.world.count("operation WHERE status = 5").await], [31, 2]);
    journey.world.assert_invariants().await;
}

mod quick {
    use super::*;

    #[tokio::test]
    async fn a_broken_pipeline_is_named_and_its_repair_needs_no_operator() {
        let journey = Journey::new().await;
        let waiting = in_outage(&journey).await;
        stay_in_pause(&journey).await;

        let store = &journey.relay.store;
        let request = requests::request(store, &waiting).await.expect("the database answers").expect("a request");
        let told = [
            pause_in_status(&journey).await,
            journey.scheduled_round().await,
            json!(waits_for(store, &request).await.expect("the database answers")),
            order(&journey, "why", json!({ "operation_id": waiting })).await,
            order(&journey, "doctor", json!({})).await,
        ];
        for answer in told {
            assert!(answer.to_string().contains("the pipeline fails for everybody"), "{answer}");
        }

        repair(&journey);
        skip_to_trial(&journey).await;
        assert_eq!(rounds(&journey).await, [1]);
        assert_eq!((journey.status_of(&waiting).await.as_str(), pause_in_status(&journey).await), ("MERGED", Value::Null));
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn trials_follow_after_growing_pauses_and_blame_nobody() {
    let journey = Journey::new().await;
    let waiting = in_outage(&journey).await;
    journey.world.sql("UPDATE merge_partition SET job_retries = 1, min_requests = 5, infra_attempts = 2", ()).await;

    let mut pauses = Vec::new();
    for _ in 0..6 {
        pauses.push(skip_to_trial(&journey).await);
        assert_eq!(round(&journey).await, Some(vec![waiting.clone()]));
    }

    assert_eq!(pauses, [1, 2, 4, 8, 15, 15]);
    assert_eq!(journey.status_of(&waiting).await, "WAITING");
    assert_eq!(journey.world.count("merge_batch_request WHERE infra_attempts > 0").await, 0);
}

#[tokio::test]
async fn a_revoke_gets_the_first_trial_but_a_bad_one_does_not_keep_the_partition_closed() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("mallory", "db")).await;
    rounds(&journey).await;
    let waiting = in_outage(&journey).await;
    let bad = journey.world.admitted(revoke("mallory", "db")).await;
    journey.forge.set_pipeline(PipelinePlan::FailIfPath { substring: "mallory".into(), after: Duration::ZERO });

    for member in [&bad, &bad, &waiting] {
        skip_to_trial(&journey).await;
        assert_eq!(round(&journey).await, Some(vec![member.clone()]));
    }

    assert_eq!(rounds(&journey).await, [1]);
    assert_eq!((journey.status_of(&bad).await.as_str(), pause_in_status(&journey).await), ("FAILED", Value::Null));
}

#[tokio::test]
async fn a_trial_does_not_pass_an_older_request_for_the_same_file() {
    let journey = Journey::new().await;
    let older = in_outage(&journey).await;
    journey.world.admitted(grant_of_file("ann", "db", "access/apps/service-1.yaml", "{}")).await;

    for _ in 0..2 {
        skip_to_trial(&journey).await;
        assert_eq!(round(&journey).await, Some(vec![older.clone()]));
    }
}

#[tokio::test]
async fn a_newer_build_replaces_a_bad_one_that_has_failed_its_trial() {
    let journey = Journey::new().await;
    in_outage(&journey).await;
    skip_to_trial(&journey).await;
    let trial = journey.claimed().await;
    let newer = deploy_tag(&journey, "service-1", "v3").await;
    end(&journey, trial).await;

    repair(&journey);
    skip_to_trial(&journey).await;
    assert_eq!(round(&journey).await, Some(vec![newer]));
}

#[tokio::test]
async fn a_passed_trial_does_not_end_the_pause_of_an_operator() {
    let journey = Journey::new().await;
    in_outage(&journey).await;
    order(&journey, "pause", json!({ "partition": "default" })).await;
    skip_to_trial(&journey).await;
    assert_eq!(round(&journey).await, None, "a pause also stops trials");

    journey.world.sql("UPDATE merge_partition SET pause_reason = NULL, pause_by = NULL", ()).await;
    repair(&journey);
    let trial = journey.claimed().await;
    order(&journey, "pause", json!({ "partition": "default" })).await;
    end(&journey, trial).await;

    assert_eq!(pause_in_status(&journey).await["cause"], "operator");
    assert_eq!(journey.world.count("merge_partition WHERE outage_since IS NULL").await, 1);
}

#[tokio::test]
async fn a_trial_that_a_person_merges_against_its_pipeline_ends_no_outage() {
    let journey = Journey::new().await;
    let waiting = in_outage(&journey).await;
    skip_to_trial(&journey).await;
    let trial = journey.claimed().await;
    let newest = || journey.forge.merge_requests().pop().expect("a merge request");
    until("the failure of its pipeline", async || (newest().pipeline?.status == "failed").then_some(())).await;

    assert!(journey.forge.merge_as(newest().iid, "dave").await.expect("a merge"));
    end(&journey, trial).await;

    assert_eq!(journey.status_of(&waiting).await, "MERGED");
    assert_eq!(pause_in_status(&journey).await["cause"], "pipeline_fails");
    assert_eq!(journey.world.count("merge_batch WHERE has_passed = 1").await, 0);
}
