//! Guards of batches, their members, seats and effects.

use model::batch_step::BatchStep;
use model::ids::OperationId;
use model::state::FailCause;
use muster_tests::*;
use shared::Store;
use shared::transactions::deliveries::{LeaseDeliveries, LeaseToken, Scope};
use shared::transactions::settle::note_progress::NoteProgress;
use shared::transactions::settle::reconcile_late_merge::ReconcileLateMerge;

use super::{Before, meddled, outcome_of, prepared};

#[tokio::test]
async fn a_row_that_left_the_batch_is_not_changed() {
    let fails = |store: Store, _: &OperationId, batch| outcome_of(store, fail(batch, "settler"));
    for (cause, statement) in [
        (FailCause::Infrastructure, "members.requeue_claimed_rows"),
        (FailCause::Rejected, "members.delete_claimed_rows"),
        (FailCause::Content, "members.requeue_suspect_claimed_rows"),
    ] {
        let by_hand = "UPDATE merge_batch_request SET batch_id = 4000000000 ORDER BY id LIMIT 1";
        let at = ("fail", statement);
        meddled(Before::Failing(cause), fails, at, by_hand, "settled", ("merge_batch_request WHERE batch_id = 4000000000", 1)).await;
        // Its request, which is in that other batch, is also left alone.
        meddled(Before::Failing(cause), fails, at, by_hand, "settled", ("operation WHERE status = 2", 1)).await;
    }
}

#[tokio::test]
async fn a_changed_batch_stops_an_abort_by_an_operator() {
    // The version of a batch of `prepared` that has begun to fail.
    let gives_up = |store: Store, _: &OperationId, batch| outcome_of(store, fail_as_ordered(batch, 2, FailCause::Rejected));
    // The last moment at which the batch can change: this statement locks it.
    let at = ("fail_as_ordered", "batch.lock");
    let failing = Before::Failing(FailCause::Infrastructure);
    for by_hand in [
        "UPDATE merge_batch SET status = 2, settled_at = CURRENT_TIMESTAMP(6), settled_by = 'another'",
        "UPDATE merge_batch SET version = version + 1",
    ] {
        meddled(failing, gives_up, at, by_hand, "preempted", ("operation WHERE status = 2", 2)).await;
    }
    // A blocked batch is ended as well.
    meddled(failing, gives_up, at, "UPDATE merge_batch SET status = 4", "settled", ("operation WHERE status = 4", 2)).await;
}

#[tokio::test]
async fn a_failing_batch_does_not_overwrite_a_changed_request() {
    let fails = |store: Store, _: &OperationId, batch| outcome_of(store, fail(batch, "settler"));
    let at = ("fail", "members.move_batched_operations");
    let failing = Before::Failing(FailCause::Infrastructure);
    let ended = "UPDATE operation SET status = 5 ORDER BY operation_id LIMIT 1";
    meddled(failing, fails, at, ended, "settled", ("operation WHERE status = 5", 1)).await;
    meddled(failing, fails, at, ended, "settled", ("merge_batch_request WHERE batch_id IS NULL", 1)).await;
    let elsewhere = "UPDATE operation SET batch_id = 4000000000 ORDER BY operation_id LIMIT 1";
    meddled(failing, fails, at, elsewhere, "preempted", ("operation WHERE status = 2", 2)).await;
    let again = "UPDATE operation SET version = version + 1 ORDER BY operation_id LIMIT 1";
    meddled(failing, fails, at, again, "preempted", ("operation WHERE status = 2", 2)).await;
    let recorded_already = "UPDATE merge_batch_member SET outcome = 3 ORDER BY operation_id LIMIT 1";
    let outcomes = ("fail", "members.record_open_outcomes");
    meddled(failing, fails, outcomes, recorded_already, "members.record_open_outcomes", ("operation WHERE status = 2", 2)).await;
}

#[tokio::test]
async fn an_error_reports_a_target_with_too_few_used_seats() {
    let fails = |store: Store, _: &OperationId, batch| outcome_of(store, fail(batch, "settler"));
    let at = ("fail", "seats.move_seats_of_counted_target");
    let rejecting = Before::Failing(FailCause::Rejected);
    meddled(
        rejecting,
        fails,
        at,
        "UPDATE target SET used = 1",
        "seats.move_seats_of_counted_target of fail found other rows",
        ("merge_partition", 1),
    )
    .await;
}

#[tokio::test]
async fn a_failed_batch_frees_all_its_seats_of_a_target() {
    let (world, _, batch) = prepared(Before::Failing(FailCause::Rejected)).await;
    assert_eq!(outcome_of(world.store(), fail(batch, "settler")).await, "settled");
    assert_eq!(world.scalar::<u64>("SELECT used FROM target", ()).await, 0);
}

#[tokio::test]
async fn a_changed_request_or_access_stops_a_late_merge() {
    let merges = |store: Store, _: &OperationId, batch| {
        outcome_of(store, ReconcileLateMerge { batch, by: "settler".to_owned(), merge_sha: "b".repeat(40), missing: Vec::new() })
    };
    let at = ("reconcile_late_merge", "reconcile_late_merge.merge_read_operations");
    let unmerged = ("operation WHERE status = 3", 0);
    let one = "UPDATE operation SET version = version + 1 ORDER BY operation_id LIMIT 1";
    meddled(Before::Late, merges, at, one, "preempted", unmerged).await;
    let rows = ("reconcile_late_merge", "reconcile_late_merge.delete_waiting_rows");
    let claimed = "UPDATE merge_batch_request SET batch_id = 4000000000 ORDER BY id LIMIT 1";
    meddled(Before::Late, merges, rows, claimed, "reconciled", ("merge_batch_request WHERE batch_id = 4000000000", 1)).await;
    let bindings = ("reconcile_late_merge", "reconcile_late_merge.move_read_bindings");
    meddled(Before::Late, merges, bindings, "UPDATE binding SET version = version + 1", "preempted", unmerged).await;
}

#[tokio::test]
async fn a_changed_effect_is_not_leased() {
    let leases = |store: Store, _: &OperationId, _| {
        outcome_of(store, LeaseDeliveries { scope: Scope::Events, most: 10, token: LeaseToken::random() })
    };
    let at = ("lease_deliveries", "deliveries.lock_free_due_rows");
    for by_hand in [
        "UPDATE outbox SET due_at = CURRENT_TIMESTAMP(6) + INTERVAL 1 HOUR",
        "UPDATE outbox SET lease_token = REPEAT('x', 16), leased_until = CURRENT_TIMESTAMP(6) + INTERVAL 1 HOUR",
        "UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6)",
    ] {
        meddled(Before::Waiting, leases, at, by_hand, "nothing_due", ("outbox WHERE attempts > 0", 0)).await;
    }
}

#[tokio::test]
async fn a_second_merge_request_does_not_replace_the_first() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(outcome_of(world.store(), record_merge_request(batch, 7)).await, "recorded");
    assert_eq!(outcome_of(world.store(), record_merge_request(batch, 8)).await, "preempted");
    assert_eq!(world.scalar::<u64>("SELECT mr_iid FROM merge_batch", ()).await, 7);
}

#[tokio::test]
async fn a_blocked_or_failing_batch_records_no_progress() {
    for is_blocked in [true, false] {
        let world = World::with_waiting(1).await;
        let batch = world.claimed("round-1").await;
        match is_blocked {
            true => assert_eq!(outcome_of(world.store(), block(batch)).await, "settled"),
            false => assert_eq!(outcome_of(world.store(), begin_fail(batch, FailCause::Infrastructure)).await, "begun"),
        }
        let before = world.snapshot().await;
        let progress = NoteProgress { batch, step: BatchStep::PipelineUnderway };
        assert_eq!(outcome_of(world.store(), progress).await, "unchanged");
        assert_eq!(world.snapshot().await, before);
    }
}

/// For example, an expiry that was rejected for the third time while the other members were rendered.
#[tokio::test]
async fn a_request_that_ended_before_its_batch_is_not_changed() {
    let (world, one, batch) = prepared(Before::Failing(FailCause::Infrastructure)).await;
    world.sql("UPDATE operation SET status = 5 WHERE operation_id = ?", (&one,)).await;
    assert_eq!(outcome_of(world.store(), fail(batch, "settler")).await, "settled");
    assert_eq!(world.count("operation WHERE status = 5").await, 1);
    assert_eq!(world.count("merge_batch_request WHERE batch_id IS NULL").await, 1);
}
