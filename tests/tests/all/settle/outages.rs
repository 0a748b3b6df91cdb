//! The guards of an outage of the pipeline.

use model::ids::BatchId;
use model::state::FailCause;
use muster_tests::*;
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::command::CommandOutcome;
use shared::transactions::operate::note_outage::{NoteOutage, PipelineResult};

const FAILED: PipelineResult = PipelineResult::Failed { url: None, since: None };

async fn is_noted(world: &World, batch: BatchId, pipeline: PipelineResult) -> bool {
    let note = NoteOutage { partition: partition_key("default"), batch, token: token(&batch.to_string()), pipeline };
    matches!(world.run(&note).await, CommandOutcome::Done { .. })
}

async fn fail_batch(world: &World, batch: BatchId) {
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

#[tokio::test]
async fn the_failure_of_a_batch_counts_once() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("first").await;

    assert_eq!([is_noted(&world, batch, FAILED).await, is_noted(&world, batch, FAILED).await], [true, false]);
    assert_eq!(world.count("merge_partition WHERE outage_failures = 1").await, 1);
}

#[tokio::test]
async fn a_late_runner_of_an_ended_batch_ends_no_outage() {
    let world = World::with_waiting(1).await;
    let old = world.claimed("old").await;
    let _ = world.run(&succeed(old, "settler")).await;
    world.admitted(grant("ben", "db")).await;
    assert!(is_noted(&world, world.claimed("new").await, FAILED).await);

    assert!(!is_noted(&world, old, PipelineResult::Passed).await);
}

#[tokio::test]
async fn no_round_claims_before_the_next_trial() {
    let world = World::with_waiting(4).await;
    let batch = world.claimed("first").await;
    assert!(is_noted(&world, batch, FAILED).await);
    fail_batch(&world, batch).await;
    world.sql("UPDATE merge_partition SET outage_trial_at = outage_trial_at + INTERVAL 1 DAY", ()).await;

    assert!(matches!(world.run(&claim("early")).await, ClaimOutcome::Paused { .. }));

    world.sql("UPDATE merge_partition SET outage_trial_at = outage_since", ()).await;
    let trial = world.claimed("trial").await;
    assert!(is_noted(&world, trial, PipelineResult::Passed).await);
    assert_eq!(world.count("merge_batch_request WHERE batch_id IS NULL AND suspect_of IS NULL AND content_attempts = 0").await, 3);
    assert_eq!(world.count("merge_batch_request WHERE batch_id IS NOT NULL").await, 1);
}
