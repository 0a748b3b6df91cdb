//! What the database refuses while a merge by Muster is uncertain.

use model::decide::settle::settlement::MERGE_UNCERTAIN_S;
use model::ids::{BatchId, LeaseToken};
use model::state::{BatchStatus, FailCause};
use muster_tests::*;
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::note_merge_attempt::NoteMergeAttemptOutcome::{NotAllowed, Noted};
use shared::transactions::settle::note_merge_attempt::{Attempt, NoteMergeAttempt};

fn note(batch: BatchId, number: u8, attempt: Attempt) -> NoteMergeAttempt {
    NoteMergeAttempt { batch, token: LeaseToken([number; 16]), attempt }
}

async fn merging() -> (World, BatchId) {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&note(batch, 1, Attempt::Begins)).await, Noted);
    (world, batch)
}

#[tokio::test]
async fn a_batch_keeps_its_slot_until_its_merge_is_certain() {
    let (world, batch) = merging().await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Rejected)).await, SettleOutcome::Settled);
    let refused = SettleOutcome::Preempted { status: BatchStatus::Running };
    let version = world.scalar("SELECT version FROM merge_batch", ()).await;
    assert_eq!(world.run(&fail(batch, "early")).await, refused);
    assert_eq!(world.run(&fail_as_ordered(batch, version, FailCause::Rejected)).await, refused);
    let later = world.store_in(MERGE_UNCERTAIN_S + 1).await;
    assert_eq!(later.run(&fail(batch, "later")).await.expect("an answer"), SettleOutcome::Settled);
}

#[tokio::test]
async fn a_second_attempt_needs_the_result_of_the_first() {
    let (world, batch) = merging().await;
    assert_eq!(world.run(&note(batch, 2, Attempt::Begins)).await, NotAllowed);
    assert_eq!(world.run(&note(batch, 2, Attempt::Refused)).await, NotAllowed);
    assert_eq!(world.run(&note(batch, 1, Attempt::Refused)).await, Noted);
    assert_eq!(world.run(&note(batch, 2, Attempt::Begins)).await, Noted);
    let later = world.store_in(MERGE_UNCERTAIN_S + 1).await;
    assert_eq!(later.run(&note(batch, 3, Attempt::Begins)).await.expect("an answer"), Noted);
}

#[tokio::test]
async fn a_blocked_or_failing_batch_is_not_merged() {
    for is_blocked in [true, false] {
        let world = World::with_waiting(1).await;
        let batch = world.claimed("round-1").await;
        let stopped = if is_blocked { world.run(&block(batch)).await } else { world.run(&begin_fail(batch, FailCause::Rejected)).await };
        assert_eq!((stopped, world.run(&note(batch, 1, Attempt::Begins)).await), (SettleOutcome::Settled, NotAllowed));
    }
}

#[tokio::test]
async fn a_late_refusal_does_not_change_an_ended_batch() {
    let (world, batch) = merging().await;
    assert_eq!(world.run(&succeed(batch, "settlement")).await, SettleOutcome::Settled);
    assert_eq!(world.run(&note(batch, 1, Attempt::Refused)).await, NotAllowed);
}
