//! Records of a runner while its batch runs: the start and the expelled members, the merge request, its progress.

use model::batch_step::BatchStep;
use model::ids::BatchId;
use model::state::{BatchStatus, FailCause};
use muster_tests::*;
use serde_json::json;
use shared::transactions::deliveries::{LeaseDeliveries, LeaseToken, Scope};
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::note_progress::{NoteProgress, NoteProgressOutcome};
use shared::transactions::settle::record_merge_request::{RecordMergeRequest, RecordMergeRequestOutcome};
use shared::transactions::settle::record_render::{Expelled, RecordRender, RecordRenderOutcome};

async fn batch_of(world: &World, batch: BatchId) -> String {
    let sql = "SELECT CONCAT_WS(' ', status, IFNULL(LEFT(start_sha, 4), '-'), IFNULL(mr_iid, '-'), IFNULL(LEFT(head_sha, 4), '-'), \
               IFNULL(code, '-'), step, version) FROM merge_batch WHERE id = ?";
    world.scalar(sql, (batch.0,)).await
}

fn expelled(operation: &model::ids::OperationId) -> Expelled {
    Expelled { operation: operation.clone(), code: "base_mismatch", reason: "access/x is not what its base says".to_owned() }
}

#[tokio::test]
async fn the_start_commit_is_stored_once() {
    let world = World::with_waiting(2).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&record_render(batch)).await, RecordRenderOutcome::Recorded { left: 2 });
    assert_eq!(batch_of(&world, batch).await, "1 5555 - - - rendered 2");
    let before = world.snapshot().await;
    let later = RecordRender { start_sha: "6".repeat(40), by: "runner-2".to_owned(), ..record_render(batch) };
    assert_eq!(world.run(&later).await, RecordRenderOutcome::Preempted);
    assert_eq!(world.run(&record_render(batch)).await, RecordRenderOutcome::Preempted);
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn a_request_that_cannot_be_rendered_is_rejected_alone() {
    let world = World::new().await.with_target("db", "default", Some(10)).await;
    let stays = world.admitted(grant("alice", "db")).await;
    let goes = world.admitted(grant("bob", "db")).await;
    let batch = world.claimed("round-1").await;
    let transaction = RecordRender { expelled: vec![expelled(&goes)], ..record_render(batch) };
    assert_eq!(world.run(&transaction).await, RecordRenderOutcome::Recorded { left: 1 });
    let operations =
        "SELECT CONCAT_WS(' ', operation_id, status, IFNULL(code, '-'), IFNULL(message, '-')) FROM operation ORDER BY operation_id";
    let expected = [format!("{stays} 2 - -"), format!("{goes} 4 base_mismatch access/x is not what its base says")];
    assert_eq!(world.rows::<String>(operations, ()).await, expected);
    let bindings = "SELECT CONCAT_WS(' ', subject_id, status) FROM binding ORDER BY subject_id";
    assert_eq!(world.rows::<String>(bindings, ()).await, ["alice 1", "bob 4"]);
    assert_eq!(world.scalar::<u64>("SELECT used FROM target", ()).await, 1);
    assert_eq!(world.count("merge_batch_request").await, 1);
    assert_eq!(world.count("merge_batch_member WHERE outcome = 6").await, 1);
    assert_eq!(world.count(&format!("outbox WHERE dedup_key LIKE 'request.rejected:{goes}:%'")).await, 1);
    world.assert_invariants().await;
    // The remaining member continues and lands.
    assert_eq!(world.run(&succeed(batch, "settler-1")).await, SettleOutcome::Settled);
    assert_eq!(world.rows::<String>(bindings, ()).await, ["alice 2", "bob 4"]);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_batch_without_requests_ends_and_frees_the_slot() {
    let world = World::with_waiting(2).await;
    let batch = world.claimed("round-1").await;
    let transaction = RecordRender { expelled: world.waiting.iter().map(expelled).collect(), ..record_render(batch) };
    assert_eq!(world.run(&transaction).await, RecordRenderOutcome::Emptied);
    assert_eq!(batch_of(&world, batch).await, "3 5555 - - empty failed 3");
    assert_eq!(world.count("operation WHERE status = 4").await, 2);
    assert_eq!(world.effects_of(batch).await, ["batch.claimed 1", "batch.failed 3", "open_merge_request 1"]);
    world.assert_invariants().await;
    world.admitted(grant("next", "db")).await;
    world.claimed("round-2").await;
}

#[tokio::test]
async fn a_new_merge_request_is_stored_and_then_armed() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    let lease = LeaseToken::random();
    let leased = world.run(&LeaseDeliveries { scope: Scope::Batch(batch), most: 10, token: lease }).await;
    let open = leased.into_iter().find(|one| one.kind == "open_merge_request").expect("the wish for a merge request").key;
    let transaction = RecordMergeRequest { delivery: (open.clone(), lease), ..record_merge_request(batch, 7) };
    assert_eq!(world.run(&transaction).await, RecordMergeRequestOutcome::Recorded);
    assert_eq!(batch_of(&world, batch).await, "1 - 7 eeee - merge_request_opened 2");
    assert_eq!(world.effects_of(batch).await, ["arm_merge 2", "batch.claimed 1", "open_merge_request 1"]);
    let delivered = "SELECT CONCAT_WS(' ', dedup_key, attempts) FROM outbox WHERE delivered_at IS NOT NULL AND lease_token IS NULL";
    assert_eq!(world.rows::<String>(delivered, ()).await, [format!("{open} 1")]);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_merge_request_recorded_twice_is_stored_once() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&record_merge_request(batch, 7)).await, RecordMergeRequestOutcome::Recorded);
    let before = world.snapshot().await;
    assert_eq!(world.run(&record_merge_request(batch, 7)).await, RecordMergeRequestOutcome::AlreadyRecorded);
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn a_number_that_the_forge_gives_again_goes_to_the_new_batch() {
    let world = World::with_waiting(1).await;
    for round in ["round-1", "round-2"] {
        let batch = world.claimed(round).await;

        assert_eq!(world.run(&record_merge_request(batch, 7)).await, RecordMergeRequestOutcome::Recorded);

        assert_eq!(world.rows::<BatchId>("SELECT id FROM merge_batch WHERE mr_iid = 7", ()).await, [batch]);
        assert_eq!(world.run(&begin_fail(batch, FailCause::Infrastructure)).await, SettleOutcome::Settled);
        assert_eq!(world.run(&fail(batch, round)).await, SettleOutcome::Settled);
    }
    assert_eq!(world.count("merge_batch WHERE mr_url IS NOT NULL").await, 2);
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_expired_lease_cannot_mark_an_effect_as_delivered() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    let _ = world.run(&LeaseDeliveries { scope: Scope::Batch(batch), most: 10, token: LeaseToken::random() }).await;
    let key: String = world.scalar("SELECT dedup_key FROM outbox WHERE kind = 'open_merge_request'", ()).await;
    let transaction = RecordMergeRequest { delivery: (key, LeaseToken::random()), ..record_merge_request(batch, 7) };
    assert_eq!(world.run(&transaction).await, RecordMergeRequestOutcome::Recorded);
    assert_eq!(world.count("outbox WHERE delivered_at IS NOT NULL").await, 0);
}

#[tokio::test]
async fn the_merge_request_of_a_failing_batch_is_stored_and_withdrawn() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Infrastructure)).await, SettleOutcome::Settled);
    assert_eq!(world.run(&record_merge_request(batch, 7)).await, RecordMergeRequestOutcome::Preempted);
    assert_eq!(batch_of(&world, batch).await, "1 - 7 eeee - failing 3");
    let withdrawals = "SELECT CAST(payload AS CHAR) FROM outbox WHERE kind = 'withdraw_merge_request' ORDER BY dedup_key";
    let payloads: Vec<serde_json::Value> =
        world.rows::<String>(withdrawals, ()).await.iter().map(|text| serde_json::from_str(text).expect("JSON")).collect();
    assert_eq!(payloads, [json!({ "mr_iid": null }), json!({ "mr_iid": 7 })]);
    assert_eq!(world.count("outbox WHERE kind = 'arm_merge'").await, 0);
    world.assert_invariants().await;
}

#[tokio::test]
async fn the_merge_request_of_a_failed_batch_is_stored_and_withdrawn_once() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Infrastructure)).await, SettleOutcome::Settled);
    assert_eq!(world.run(&fail(batch, "settler-2")).await, SettleOutcome::Settled);
    assert_eq!(world.run(&record_merge_request(batch, 7)).await, RecordMergeRequestOutcome::Preempted);
    assert_eq!(batch_of(&world, batch).await, "3 - 7 eeee forge_down failed 4");
    assert_eq!(world.count("outbox WHERE kind = 'withdraw_merge_request' AND JSON_EXTRACT(payload, '$.mr_iid') = 7").await, 1);
    // A second record adds no second withdrawal.
    let before = world.snapshot().await;
    assert_eq!(world.run(&record_merge_request(batch, 7)).await, RecordMergeRequestOutcome::Preempted);
    assert_eq!(world.snapshot().await, before);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_late_merge_request_of_a_blocked_or_succeeded_batch_is_withdrawn() {
    for status in [BatchStatus::Blocked, BatchStatus::Succeeded] {
        let world = World::with_waiting(1).await;
        let batch = world.claimed("round-1").await;
        let settled = match status {
            BatchStatus::Blocked => world.run(&block(batch)).await,
            _ => world.run(&succeed(batch, "settler-1")).await,
        };
        assert_eq!(settled, SettleOutcome::Settled);
        assert_eq!(world.run(&record_merge_request(batch, 7)).await, RecordMergeRequestOutcome::Preempted, "{status}");
        assert_eq!(world.scalar::<u64>("SELECT mr_iid FROM merge_batch", ()).await, 7, "{status}");
        assert_eq!(world.count("outbox WHERE kind = 'arm_merge'").await, 0, "{status}");
        let withdrawn = "outbox WHERE kind = 'withdraw_merge_request' AND JSON_EXTRACT(payload, '$.mr_iid') = 7";
        assert_eq!(world.count(withdrawn).await, 1, "{status}");
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn only_a_new_step_counts_as_progress() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    let moved = "SELECT CAST(progress_at AS CHAR) FROM merge_batch";
    let claimed_at: String = world.scalar(moved, ()).await;
    assert_eq!(world.run(&NoteProgress { batch, step: BatchStep::PipelineUnderway }).await, NoteProgressOutcome::Moved);
    let first: String = world.scalar(moved, ()).await;
    assert!(first > claimed_at);
    let before = world.snapshot().await;
    assert_eq!(world.run(&NoteProgress { batch, step: BatchStep::PipelineUnderway }).await, NoteProgressOutcome::Unchanged);
    assert_eq!(world.snapshot().await, before);
    assert_eq!(world.run(&NoteProgress { batch, step: BatchStep::PipelinePassed }).await, NoteProgressOutcome::Moved);
    assert!(world.scalar::<String>(moved, ()).await > first);
    assert_eq!(BatchStatus::Running.code(), world.scalar::<i64>("SELECT status FROM merge_batch", ()).await);
}

#[tokio::test]
async fn only_a_running_batch_with_the_compared_head_accepts_a_new_one() {
    use shared::transactions::settle::accept_head::{AcceptHead, AcceptHeadOutcome};
    let world = World::new().await;
    world.admitted(grant("alice", "db")).await;
    let batch = world.claimed("round").await;
    world.sql("UPDATE merge_batch SET head_sha = ?", ("a".repeat(40),)).await;
    let accept =
        |old: &str, new: &str| AcceptHead { batch, old_head_sha: old.repeat(40), head_sha: new.repeat(40), start_sha: "f".repeat(40) };
    assert_eq!(world.run(&accept("a", "b")).await, AcceptHeadOutcome::Accepted);
    assert_eq!(world.run(&accept("a", "c")).await, AcceptHeadOutcome::Preempted);
    let _ = world.run(&begin_fail(batch, model::state::FailCause::Infrastructure)).await;
    assert_eq!(world.run(&accept("b", "c")).await, AcceptHeadOutcome::Preempted);
}
