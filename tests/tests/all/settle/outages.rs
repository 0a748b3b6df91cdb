//! The guards of an outage of the pipeline.

use model::decide::settle::settlement::FAILS_EVERYBODY;
use model::ids::BatchId;
use model::state::{FailCause, Trigger};
use muster_tests::*;
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::command::CommandOutcome;
use shared::transactions::operate::note_outage::{NoteOutage, PipelineResult};
use shared::transactions::settle::begin_fail::BeginFail;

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

fn scheduled(token: &str) -> Claim {
    Claim { trigger: Trigger::Scheduled, ..claim(token) }
}

/// Fails the batch as a trial, and prolongs the pause by a day.
async fn fail_trial(world: &World, batch: BatchId) {
    assert!(is_noted(world, batch, FAILED).await);
    let _ = world.run(&BeginFail { code: FAILS_EVERYBODY.to_owned(), ..begin_fail(batch, FailCause::Infrastructure) }).await;
    let _ = world.run(&fail(batch, "settler")).await;
    world.sql("UPDATE merge_partition SET outage_trial_at = outage_trial_at + INTERVAL 1 DAY", ()).await;
}

#[tokio::test]
async fn no_scheduled_round_repeats_a_request_before_the_pause_ends() {
    let world = World::with_waiting(1).await;
    fail_trial(&world, world.claimed("first").await).await;

    assert!(matches!(world.run(&scheduled("early")).await, ClaimOutcome::Paused { .. }));

    world.sql("UPDATE merge_partition SET outage_trial_at = outage_since", ()).await;
    assert!(matches!(world.run(&scheduled("due")).await, ClaimOutcome::Claimed { .. }));
}

#[tokio::test]
async fn only_a_repetition_doubles_the_pause_and_no_other_trial_shortens_it() {
    let world = World::with_waiting(1).await;
    fail_trial(&world, world.claimed("first").await).await;
    world.admitted(grant("ben", "db")).await;

    let own_run = world.claimed("own run").await;
    assert!(is_noted(&world, own_run, FAILED).await);
    let is_unchanged = "merge_partition WHERE outage_failures = 1 AND outage_trial_at > CURRENT_TIMESTAMP(6) + INTERVAL 1 HOUR";
    assert_eq!(world.count(is_unchanged).await, 1);

    fail_batch(&world, own_run).await;
    fail_trial(&world, world.claimed("repetition").await).await;
    assert_eq!(world.count("merge_partition WHERE outage_failures = 2").await, 1);
}

#[tokio::test]
async fn a_passed_trial_clears_all_suspects_and_failures() {
    let world = World::with_waiting(4).await;
    let batch = world.claimed("first").await;
    assert!(is_noted(&world, batch, FAILED).await);
    fail_batch(&world, batch).await;
    world.admitted(grant("ben", "db")).await;
    fail_trial(&world, world.claimed("own run").await).await;

    let trial = world.claimed("trial").await;
    assert!(is_noted(&world, trial, PipelineResult::Passed).await);

    let cleared = "merge_batch_request WHERE batch_id IS NULL AND suspect_of IS NULL AND content_attempts + lone_failures = 0";
    assert_eq!((world.count(cleared).await, world.count("merge_batch_request WHERE batch_id IS NOT NULL").await), (4, 1));
}
