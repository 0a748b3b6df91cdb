//! A commit that takes the forge too long makes the next batches smaller. One that a push overtakes is made again.

use model::state::{FailCause, TARGET_MOVED};
use muster_tests::*;
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::fail::COMMIT_TOO_SLOW;

#[tokio::test]
async fn batches_are_halved_for_half_an_hour_and_no_request_is_a_suspect() {
    let world = World::with_waiting(9).await;
    for (round, members) in [("first", 9), ("second", 5), ("third", 3)] {
        let batch = world.claimed(round).await;
        assert_eq!(world.count("merge_batch_request WHERE batch_id IS NOT NULL").await, members);
        let too_slow = BeginFail { code: COMMIT_TOO_SLOW.to_owned(), ..begin_fail(batch, FailCause::Infrastructure) };
        assert_eq!([world.run(&too_slow).await, world.run(&fail(batch, round)).await], [SettleOutcome::Settled, SettleOutcome::Settled]);
        assert_eq!(world.count(&format!("outbox WHERE kind = 'start_round' AND batch_id = {batch}")).await, 1);
    }
    assert_eq!(world.count("merge_batch_request WHERE suspect_of IS NULL AND content_attempts + infra_attempts = 0").await, 9);
    let later = world.store_in(31 * 60).await.run(&claim("later")).await.expect("an answer");
    assert!(matches!(&later, ClaimOutcome::Claimed { members, .. } if members.len() == 9), "{later:?}");
}

#[tokio::test]
async fn a_moved_target_starts_a_round_at_once_and_uses_up_no_attempt() {
    let world = World::with_waiting(2).await;
    let batch = world.claimed("first").await;
    let moved = BeginFail { code: TARGET_MOVED.to_owned(), ..begin_fail(batch, FailCause::Infrastructure) };
    assert_eq!([world.run(&moved).await, world.run(&fail(batch, "first")).await], [SettleOutcome::Settled, SettleOutcome::Settled]);
    assert_eq!(world.count(&format!("outbox WHERE kind = 'start_round' AND batch_id = {batch}")).await, 1);
    assert_eq!(world.count("merge_batch_request WHERE batch_id IS NULL AND infra_attempts = 0").await, 2);
}
