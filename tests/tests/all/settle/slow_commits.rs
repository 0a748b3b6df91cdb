//! A commit that takes the forge too long makes the next batches smaller. One that a push overtakes is made again.

use model::state::{FailCause, TARGET_MOVED};
use muster_tests::journey::Journey;
use muster_tests::*;
use serde_json::json;
use shared::read::admit::requests::request;
use shared::read::operate::status::status;
use shared::read::operate::waits::waits_for;
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::fail::{COMMIT_TOO_SLOW, COMMIT_UNFINISHED};

use crate::places::order;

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

async fn fail_as(world: &World, code: &str) {
    let batch = world.claimed("first").await;
    let failing = BeginFail { code: code.to_owned(), ..begin_fail(batch, FailCause::Infrastructure) };
    assert_eq!([world.run(&failing).await, world.run(&fail(batch, "first")).await], [SettleOutcome::Settled, SettleOutcome::Settled]);
}

#[tokio::test]
async fn a_commit_that_was_cut_off_changes_no_limit_and_uses_up_no_attempt() {
    let world = World::with_waiting(4).await;
    fail_as(&world, COMMIT_UNFINISHED).await;

    world.claimed("second").await;

    assert_eq!(world.count("merge_batch_request WHERE batch_id IS NOT NULL AND infra_attempts = 0").await, 4);
}

#[tokio::test]
async fn status_and_why_name_the_smaller_batches_and_resume_ends_them() {
    let journey = Journey::new().await;
    let store = &journey.relay.store;
    for subject in ["ann", "ben", "cy"] {
        journey.world.admitted(grant(subject, "db")).await;
    }
    let last = journey.world.admitted(grant("dan", "db")).await;
    fail_as(&journey.world, COMMIT_TOO_SLOW).await;
    let limit = async || status(store).await.expect("an answer").partitions.remove(0).smaller_batches.map(|smaller| smaller.max_requests);

    assert_eq!(limit().await, Some(2));
    let why = order(&journey, "why", json!({ "operation_id": last })).await;
    let waits = waits_for(store, &request(store, &last).await.expect("an answer").expect("a request")).await.expect("an answer");
    for said in [why["why"]["reason"].to_string(), json!(waits).to_string()] {
        assert!(said.contains("a large commit was too slow, so a batch takes at most 2 "), "{said}");
    }

    order(&journey, "resume", json!({ "partition": "default" })).await;

    assert_eq!(limit().await, None);
    journey.world.claimed("second").await;
    assert_eq!(journey.world.count("merge_batch_request WHERE batch_id IS NOT NULL").await, 4);
}
