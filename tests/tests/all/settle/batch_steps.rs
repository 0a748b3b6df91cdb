//! The released names of a batch's steps, and what each step means for the time limits.

use model::batch_step::BatchStep;
use model::ids::BatchId;
use muster_tests::*;
use serde_json::json;
use shared::read::settle::batch::{self, Batch};
use shared::transactions::settle::accept_head::{AcceptHead, AcceptHeadOutcome};
use shared::transactions::settle::note_progress::{NoteProgress, NoteProgressOutcome};

#[derive(PartialEq)]
enum Awaited {
    Nobody,
    People,
    Target,
    Forge,
}

/// Databases and clients have these names, so none may change.
fn released_and_unknown_steps() -> Vec<(&'static str, BatchStep, Awaited)> {
    vec![
        ("claimed", BatchStep::Claimed, Awaited::Nobody),
        ("rendered", BatchStep::Rendered, Awaited::Nobody),
        ("merge_request_opened", BatchStep::MergeRequestOpened, Awaited::Nobody),
        ("armed", BatchStep::Armed, Awaited::Nobody),
        ("pipeline_absent", BatchStep::PipelineAbsent, Awaited::Nobody),
        ("pipeline_underway", BatchStep::PipelineUnderway, Awaited::Nobody),
        ("pipeline_manual", BatchStep::PipelineManual, Awaited::Nobody),
        ("pipeline_passed", BatchStep::PipelinePassed, Awaited::Nobody),
        ("pipeline_failed", BatchStep::PipelineFailed, Awaited::Nobody),
        ("pipeline_failed_on_train", BatchStep::PipelineFailedOnTrain, Awaited::Nobody),
        ("pipeline_canceled", BatchStep::PipelineCanceled, Awaited::Nobody),
        ("pipeline_skipped", BatchStep::PipelineSkipped, Awaited::Nobody),
        ("pipeline_run_again", BatchStep::PipelineRunAgain, Awaited::Nobody),
        ("conflict_suspected", BatchStep::ConflictSuspected, Awaited::Nobody),
        ("held_by_forge", BatchStep::HeldByForge, Awaited::Nobody),
        ("branch_outdated", BatchStep::BranchOutdated, Awaited::Nobody),
        ("updating_branch", BatchStep::UpdatingBranch, Awaited::Nobody),
        ("head_accepted", BatchStep::HeadAccepted, Awaited::Nobody),
        ("merging", BatchStep::Merging, Awaited::Nobody),
        ("merged", BatchStep::Merged, Awaited::Nobody),
        ("closed", BatchStep::Closed, Awaited::Nobody),
        ("blocked", BatchStep::Blocked, Awaited::Nobody),
        ("unblocked", BatchStep::Unblocked, Awaited::Nobody),
        ("failing", BatchStep::Failing, Awaited::Nobody),
        ("failed", BatchStep::Failed, Awaited::Nobody),
        ("succeeded", BatchStep::Succeeded, Awaited::Nobody),
        ("waits_for_approval", BatchStep::WaitsForApproval, Awaited::People),
        ("waits_for_approval_after_1", BatchStep::WaitsForApprovalAfter1, Awaited::People),
        ("waits_for_approval_after_2", BatchStep::WaitsForApprovalAfter2, Awaited::People),
        ("waits_for_approval_after_3_or_more", BatchStep::WaitsForApprovalAfter3OrMore, Awaited::People),
        ("waits_for_people", BatchStep::WaitsForPeople, Awaited::People),
        ("waits_for_target", BatchStep::WaitsForTarget, Awaited::Target),
        ("merge_refused", BatchStep::MergeRefused, Awaited::Forge),
        ("waits_for_something_new", BatchStep::Other("waits_for_something_new".to_owned()), Awaited::Nobody),
    ]
}

async fn read(world: &World, id: BatchId) -> Batch {
    batch::find(&world.store(), id).await.expect("the database answers").expect("the batch exists")
}

async fn is_overdue(world: &World, id: BatchId) -> bool {
    read(world, id).await.state().overdue.is_some()
}

async fn make_old_in_step(world: &World, name: &str) {
    let sql = "UPDATE merge_batch SET step = ?, head_sha = ?, runs_since = CURRENT_TIMESTAMP(6) - INTERVAL 1 YEAR";
    world.sql(sql, (name, "a".repeat(40))).await;
}

#[test]
fn each_step_keeps_its_name_in_answers() {
    for (name, step, _) in released_and_unknown_steps() {
        assert_eq!(json!(step), json!(name));
        assert_eq!(step.to_string(), name);
        assert_eq!(serde_json::from_value::<BatchStep>(json!(name)).expect("a step"), step);
    }
}

#[test]
fn only_the_steps_of_a_code_review_wait_for_people() {
    for (name, step, awaited) in released_and_unknown_steps() {
        assert_eq!(step.waits_for_people(), awaited == Awaited::People, "{name}");
    }
}

#[tokio::test]
async fn each_step_keeps_its_name_in_the_database() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round").await;

    for (name, step, _) in released_and_unknown_steps() {
        let _ = world.run(&NoteProgress { batch, step: step.clone() }).await;
        assert_eq!(world.scalar::<String>("SELECT step FROM merge_batch", ()).await, name);
        assert_eq!(read(&world, batch).await.step, step);
    }
}

#[tokio::test]
async fn only_a_wait_stops_the_time_limits_and_restarts_them() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round").await;
    let next_step = NoteProgress { batch, step: BatchStep::Other("next".to_owned()) };
    let new_head = AcceptHead { batch, old_head_sha: "a".repeat(40), head_sha: "b".repeat(40), start_sha: "c".repeat(40) };

    for (name, _, awaited) in released_and_unknown_steps() {
        let has_limits = awaited == Awaited::Nobody;

        make_old_in_step(&world, name).await;
        assert_eq!(is_overdue(&world, batch).await, has_limits, "during {name}");

        assert_eq!(world.run(&next_step).await, NoteProgressOutcome::Moved);
        assert_eq!(is_overdue(&world, batch).await, has_limits, "a new step after {name}");

        make_old_in_step(&world, name).await;
        assert_eq!(world.run(&new_head).await, AcceptHeadOutcome::Accepted);
        assert_eq!(is_overdue(&world, batch).await, has_limits, "a new head after {name}");
    }
}
