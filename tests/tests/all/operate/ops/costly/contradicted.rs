//! abort and requeue of a batch about which forge and Git disagree.

use std::time::Duration;

use local::gitlab::{MrState, PipelinePlan};
use model::ids::BatchId;
use model::state::FailCause;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use muster_tests::{begin_fail, grant};
use pipeline::settlement::Progress;
use serde_json::{Value, json};

use super::batches::silent;
use crate::operate::ops::{already, order, order_by, refused, rehearsed_then_done};

/// A failing batch. Its merge request has merged, but a person removed the commit from the target branch.
async fn merged_and_taken_off(journey: &Journey) -> BatchId {
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head").trim().to_owned();
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    until("the merge", async || (journey.forge.merge_requests()[0].state == MrState::Merged).then_some(())).await;
    journey.forge.git(&["update-ref", "refs/heads/main", &before]).expect("a branch set back");
    let _ = journey.world.run(&begin_fail(batch, FailCause::Content)).await;
    batch
}

fn confirmed(batch: BatchId) -> Value {
    json!({ "batch_id": batch, "confirm_not_merged": true })
}

async fn member_state(journey: &Journey) -> String {
    let code: i64 = journey.world.scalar("SELECT status FROM operation LIMIT 1", ()).await;
    model::state::OperationStatus::from_code(code).expect("a known state").name().to_owned()
}

#[tokio::test]
async fn an_operator_can_requeue_a_batch_whose_merge_is_not_in_git() {
    let journey = Journey::new().await;
    let batch = merged_and_taken_off(&journey).await;
    assert_eq!(journey.settle(batch).await, Progress::Waiting, "the batch does not fail by itself");
    refused(&journey, "requeue", json!({ "batch_id": batch }), "--confirm-not-merged").await;

    let done = rehearsed_then_done(&journey, "requeue", confirmed(batch)).await;

    assert_eq!((&done["before"]["status"], &done["after"]["status"]), (&json!("RUNNING"), &json!("FAILED")), "{done}");
    assert_eq!((&done["before"]["fail_code"], &done["after"]["code"]), (&json!("pipeline_failed"), &json!("requeued")), "{done}");
    assert_eq!(member_state(&journey).await, "WAITING", "requeue works for every cause of the failure");
    already(&journey, "requeue", confirmed(batch)).await;
    refused(&journey, "abort", confirmed(batch), "is FAILED").await;
    journey.world.assert_invariants().await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(member_state(&journey).await, "MERGED");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_failing_batch_whose_merge_is_not_in_git_is_blocked_after_its_time_limit() {
    let journey = Journey::new().await;
    let batch = merged_and_taken_off(&journey).await;
    journey.world.sql("UPDATE merge_batch SET progress_at = progress_at - INTERVAL 1 DAY", ()).await;

    assert_eq!(journey.settle(batch).await, Progress::Blocked);
    let why = order(&journey, "why", json!({ "batch_id": batch })).await.to_string();
    assert!(why.contains("is blocked") && why.contains("merged_not_on_target") && why.contains("--confirm-not-merged"), "{why}");

    assert_eq!(order(&journey, "requeue", confirmed(batch)).await["outcome"], "done");
    assert_eq!(member_state(&journey).await, "WAITING");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_operator_can_abort_a_batch_whose_merge_is_not_in_git() {
    let journey = Journey::new().await;
    let batch = merged_and_taken_off(&journey).await;
    let done = rehearsed_then_done(&journey, "abort", confirmed(batch)).await;
    assert_eq!(done["after"]["status"], "FAILED", "{done}");
    assert_eq!((member_state(&journey).await.as_str(), journey.binding_of("alice", "db").await.as_str()), ("REJECTED", "REJECTED"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_confirmation_is_refused_if_the_commit_is_on_the_target_branch() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    until("the merge", async || (journey.forge.merge_requests()[0].state == MrState::Merged).then_some(())).await;
    refused(&journey, "abort", confirmed(batch), "is on the target branch by commit").await;
    journey.settle_until(batch, Progress::Succeeded).await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_confirmation_is_refused_if_the_batch_can_be_withdrawn() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    refused(&journey, "abort", confirmed(batch), "can still be withdrawn").await;
    assert_eq!(order(&journey, "abort", json!({ "batch_id": batch, "confirm_not_merged": false })).await["outcome"], "done");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_aborted_batch_is_withdrawn_after_a_forge_outage() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    let done = order_by(&silent(&journey), "abort", confirmed(batch)).await;
    assert_eq!((&done["outcome"], &done["after"]["status"]), (&json!("done"), &json!("FAILED")), "{done}");
    assert_eq!(member_state(&journey).await, "REJECTED");
    assert_eq!(journey.forge.merge_requests()[0].state, MrState::Opened);
    let later = journey.runner_in(120).await;
    until("the withdrawal", async || {
        let _ = sweep::handle(&later, json!({}), muster_tests::journey::stop_at()).await.expect("a sweep always answers");
        (journey.forge.merge_requests()[0].state == MrState::Closed).then_some(())
    })
    .await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_late_merge_with_other_content_pauses_its_partition_once() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(1_500)));
    journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    let done = order_by(&silent(&journey), "abort", confirmed(batch)).await;
    assert_eq!(done["outcome"], "done", "{done}");
    until("the merge", async || (journey.forge.merge_requests()[0].state == MrState::Merged).then_some(())).await;
    let paused = async || journey.world.scalar::<Option<String>>("SELECT pause_reason FROM merge_partition", ()).await;
    let _ = journey.settle(batch).await;
    let reason = paused().await.expect("a reason");
    assert!(reason.contains(&format!("batch {batch} was merged with different content")), "{reason}");
    assert_eq!(member_state(&journey).await, "REJECTED");
    // An operator has resumed the rounds: neither another hint nor the deletion of the branch pauses them again.
    journey.world.sql("UPDATE merge_partition SET pause_reason = NULL, pause_by = NULL", ()).await;
    let _ = journey.settle(batch).await;
    journey.world.sql("UPDATE outbox SET due_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
    journey.sweep().await;
    assert_eq!(paused().await, None);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_merge_after_an_abort_is_recorded_as_a_late_merge() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(1_500)));
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    let done = order_by(&silent(&journey), "abort", confirmed(batch)).await;
    assert_eq!(done["outcome"], "done", "{done}");
    until("the merge", async || (journey.forge.merge_requests()[0].state == MrState::Merged).then_some(())).await;
    let _ = journey.settle(batch).await;
    assert_eq!((member_state(&journey).await.as_str(), journey.binding_of("alice", "db").await.as_str()), ("MERGED", "ACTIVE"));
    journey.world.assert_invariants().await;
}
