//! A grant that failed can be sent again at once, under a new key.

use local::gitlab::PipelinePlan;
use model::ids::{BatchId, OperationId};
use model::request::Request;
use model::state::{FailCause, OperationStatus};
use muster_tests::journey::Journey;
use muster_tests::*;
use pipeline::settlement::Progress;
use serde_json::json;
use shared::transactions::admit::{AdmitOutcome, Terms};
use shared::transactions::settle::reconcile_late_merge::{ReconcileLateMerge, ReconcileLateMergeOutcome};

/// Operation and access in one line.
async fn state(world: &World, operation: &OperationId) -> String {
    let sql = "SELECT CONCAT_WS(' ', ELT(o.status, 'WAITING', 'IN_BATCH', 'MERGED', 'REJECTED', 'FAILED', 'WITHDRAWN', 'CLOSED'), o.code, \
                   IF(b.operation_id = o.operation_id, 'holds', 'is replaced')) \
               FROM operation o JOIN binding b USING (subject_id, target_key) WHERE o.operation_id = ?";
    world.scalar(sql, (operation,)).await
}

async fn convicted(world: &World, batch: BatchId) {
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

async fn with_failed_grant() -> (World, OperationId, BatchId) {
    let world = World::new().await.with_target("db", "default", Some(1)).await;
    let failed = world.admitted(grant("alice", "db")).await;
    let batch = world.claimed("round-1").await;
    convicted(&world, batch).await;
    assert_eq!(state(&world, &failed).await, "FAILED pipeline_failed holds");
    (world, failed, batch)
}

#[tokio::test]
async fn a_new_grant_replaces_a_failed_one_and_keeps_its_seat() {
    let (world, failed, _) = with_failed_grant().await;
    let again = world.admitted(grant("alice", "db")).await;
    assert_eq!(state(&world, &failed).await, "CLOSED pipeline_failed is replaced");
    assert_eq!(state(&world, &again).await, "WAITING holds");
    assert_eq!(world.scalar::<u64>("SELECT used FROM target", ()).await, 1);
    assert_eq!(world.count("merge_batch_request").await, 1, "only the new one can land");
    assert_eq!(world.count(&format!("outbox WHERE dedup_key LIKE 'request.withdrawn:{failed}:%'")).await, 1);
    let reason: String = world.scalar("SELECT reason FROM audit_record WHERE action = 'close_failed'", ()).await;
    assert_eq!(reason, format!("sent again as {again}"));
    world.assert_invariants().await;
    let _ = world.run(&succeed(world.claimed("round-2").await, "settler")).await;
    assert_eq!(state(&world, &again).await, "MERGED holds");
    world.assert_invariants().await;
}

#[tokio::test]
async fn one_call_can_replace_several_failed_grants() {
    let world = World::new().await;
    let mut failed = Vec::new();
    for subject in ["ann", "ben"] {
        failed.push(world.admitted(grant(subject, "db")).await);
        convicted(&world, world.claimed(subject).await).await;
    }
    let members: Vec<_> = ["ben", "ann"].map(|subject| admit(grant(subject, "db")).member()).into();
    let answers = shared::transactions::admit::admit_all(&world.store(), &members, Terms::default()).await;
    assert!(answers.iter().all(|answer| matches!(answer, Ok(AdmitOutcome::Admitted(_)))), "{answers:?}");
    for one in &failed {
        assert_eq!(state(&world, one).await, "CLOSED pipeline_failed is replaced");
    }
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_late_merge_of_a_failed_grant_does_not_change_the_new_one() {
    let (world, failed, batch) = with_failed_grant().await;
    let again = world.admitted(grant("alice", "db")).await;
    let late = ReconcileLateMerge { batch, by: "sweep".to_owned(), merge_sha: "b".repeat(40), missing: Vec::new() };
    assert_eq!(world.run(&late).await, ReconcileLateMergeOutcome::Reconciled { members: 1 });
    assert_eq!(state(&world, &failed).await, "MERGED late_merge is replaced");
    assert_eq!(state(&world, &again).await, "WAITING holds");
    world.assert_invariants().await;
}

fn with_role(role: &str) -> Request {
    request(&json!({ "subject_id": "alice", "target_key": "db", "action": "grant", "attributes": { "role": role } }))
}

#[tokio::test]
async fn a_new_grant_replaces_the_file_of_a_failed_one() {
    let journey = Journey::new().await;
    let failed = with_role("owner");
    let late = failed.template_file();
    journey.forge.set_pipeline(PipelinePlan::fail(std::time::Duration::from_millis(50)));
    let failed = journey.world.admitted(failed).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!(journey.status_of(&failed).await, OperationStatus::Failed.name());
    journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::from_millis(50)));
    let file = "access/db/alice.json";
    journey.forge.push_as("mallory", "main", &[(file, Some(&late))], "merged by hand").await.expect("a push");
    let again = journey.world.admitted(with_role("reader")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&again).await, "MERGED");
    assert_eq!(journey.file_on_main(file).expect("a file").trim(), with_role("reader").template_file().trim());
    journey.world.admitted(revoke("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.file_on_main(file), None);
    journey.world.assert_invariants().await;
}
