//! A hold that has not landed protects its moved file, in each order of its failure and the move.

use local::gitlab::PipelinePlan;
use model::ids::BatchId;
use model::state::MoveState;
use pipeline::branch::follow_all;
use pipeline::settlement::Progress;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::values::move_files::{Carrying, MoveFiles};
use shared::transactions::values::release_hold::ReleaseHold;

use super::moved_files::{STORE, build, commit, held, hold_in, move_file};
use crate::values::recording::*;

const THIRD: &str = "access/third.yaml";

/// A hold of the shop's tag, in a batch whose pipeline runs.
async fn hold_in_batch(journey: &Journey, number: u64) -> (OperationId, BatchId) {
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let operation = sent(journey, hold_in(SHOP, number)).await;
    (operation, journey.claimed().await)
}

async fn move_and_read(journey: &Journey, from: &str, to: &str) {
    move_file(journey, from, to, "v40").await;
    follow_all(&journey.relay).await;
}

/// The settler stops after its last transaction.
async fn fail_and_stop(journey: &Journey, batch: BatchId) {
    end_by(&journey.world, batch, FailCause::Content).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
}

async fn split(journey: &Journey) {
    let folders = json!({ "partition": "new", "from": "default", "folders": ["access/new/"] });
    assert_eq!(crate::places::order(journey, "split_partition", folders).await["outcome"], "done");
}

async fn path_of(journey: &Journey, operation: &OperationId) -> String {
    journey.world.scalar("SELECT path FROM place_mark WHERE operation_id = ?", (operation,)).await
}

async fn is_held(journey: &Journey, path: &str) -> bool {
    matches!(journey.world.run(&admit(build(50, path))).await, AdmitOutcome::PlaceHeld { .. })
}

#[tokio::test]
async fn the_settlement_carries_a_hold_that_fails_after_its_move() {
    let journey = shop().await;
    split(&journey).await;
    let (operation, batch) = hold_in_batch(&journey, 39).await;
    let _ = journey.world.run(&begin_fail(batch, FailCause::Content)).await;
    move_and_read(&journey, SHOP, STORE).await;

    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!(journey.status_of(&operation).await, "FAILED");
    assert!(is_held(&journey, STORE).await);
    assert_eq!(held(&journey).await, format!("new {STORE}"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_round_carries_a_failed_hold_before_it_judges_a_job() {
    let journey = shop().await;
    let (_, batch) = hold_in_batch(&journey, 39).await;
    move_and_read(&journey, SHOP, STORE).await;
    let job = sent(&journey, build(41, STORE)).await;
    fail_and_stop(&journey, batch).await;

    assert_ends(&journey, &job, "REJECTED held").await;
    assert!(is_held(&journey, STORE).await);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_hold_that_is_underway_stops_a_job_in_the_new_partition_of_its_file() {
    for is_claimed in [true, false] {
        let journey = shop().await;
        split(&journey).await;
        if is_claimed {
            hold_in_batch(&journey, 39).await;
        } else {
            sent(&journey, hold_in(SHOP, 39)).await;
        }
        move_and_read(&journey, SHOP, STORE).await;

        let job = journey.world.admitted(build(41, STORE)).await;
        let edits = json!([{ "path": STORE, "at": ["replicas"], "set": "two" }]);
        let other_key = request(&json!({ "subject_id": "other", "action": "change", "change": { "edits": edits } }));
        let other_key = journey.world.admitted(other_key).await;
        claim_round::handle(&journey.relay, json!({ "partition": "new" }), stop_at()).await.expect("a round always answers");

        let end = end_of(&journey, &job).await;
        assert!(end.starts_with(&format!("REJECTED held: {SHOP} has moved to {STORE}")), "{is_claimed}: {end}");
        assert_eq!(journey.status_of(&other_key).await, "IN_BATCH");
    }
}

#[tokio::test]
async fn the_sweep_carries_a_failed_hold_that_an_older_release_has_left() {
    let journey = shop().await;
    let (operation, batch) = hold_in_batch(&journey, 39).await;
    fail_and_stop(&journey, batch).await;

    // Release 0.6.0 treats a FAILED hold like a released one.
    journey.world.sql("UPDATE place_mark SET holds = 0", ()).await;
    push(&journey, &[("notes.txt", "between")]).await;
    move_and_read(&journey, SHOP, STORE).await;
    move_and_read(&journey, STORE, THIRD).await;
    journey.world.sql("UPDATE place_mark SET holds = 1", ()).await;
    assert_eq!(path_of(&journey, &operation).await, SHOP);

    journey.sweep().await;
    assert_eq!(path_of(&journey, &operation).await, THIRD);
    assert!(is_held(&journey, THIRD).await);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_failed_hold_stays_after_a_doubtful_move_or_a_move_back() {
    for has_returned in [false, true] {
        let journey = shop().await;
        let (_, batch) = hold_in_batch(&journey, 39).await;
        if has_returned {
            move_and_read(&journey, SHOP, STORE).await;
            move_and_read(&journey, STORE, SHOP).await;
        } else {
            move_file(&journey, SHOP, STORE, "other").await;
            follow_all(&journey.relay).await;
            assert_eq!(
                journey.world.rows::<MoveState>("SELECT state FROM file_move WHERE '' NOT IN (old_path, new_path)", ()).await,
                [MoveState::Doubtful]
            );
        }
        fail_and_stop(&journey, batch).await;

        assert_eq!(held(&journey).await, format!("default {SHOP}"));
        assert!(!is_held(&journey, STORE).await);
    }
}

#[tokio::test]
async fn a_released_hold_does_not_come_back_at_the_new_path() {
    let journey = shop().await;
    let (operation, batch) = hold_in_batch(&journey, 39).await;
    move_and_read(&journey, SHOP, STORE).await;
    fail_and_stop(&journey, batch).await;
    journey.world.run(&ReleaseHold { operation, actor: principal(OPERATOR), reason: None }).await;

    assert_eq!(held(&journey).await, "");
    assert_ends(&journey, &sent(&journey, build(41, STORE)).await, "MERGED").await;
}

#[tokio::test]
async fn the_failed_hold_of_a_new_file_at_the_old_path_stays_there() {
    let journey = shop().await;
    follow_all(&journey.relay).await;
    move_file(&journey, SHOP, STORE, "v40").await;
    push(&journey, &[(SHOP, "tag: v1\n")]).await;

    // Muster finds the move only after this admission.
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let operation = journey.world.admitted(hold_in(SHOP, 2)).await;
    journey.world.sql("UPDATE place_mark SET head_sha = ?", (journey.forge.git(&["rev-parse", "main"]).expect("a head"),)).await;
    fail_and_stop(&journey, journey.claimed().await).await;

    assert_eq!(journey.status_of(&operation).await, "FAILED");
    assert_eq!(held(&journey).await, format!("default {SHOP}"));
    assert_eq!(journey.world.rows::<MoveState>("SELECT state FROM file_move WHERE new_path = ?", (STORE,)).await, [MoveState::Carried]);
}

#[tokio::test]
async fn a_failed_hold_does_not_follow_the_file_that_had_its_new_path_before() {
    let journey = shop().await;
    push(&journey, &[(STORE, "imageTag: v1\n")]).await;
    let (_, batch) = hold_in_batch(&journey, 39).await;
    commit(&journey, &[(STORE, None), (THIRD, Some("imageTag: v1\n"))]).await;
    follow_all(&journey.relay).await;
    move_and_read(&journey, SHOP, STORE).await;
    fail_and_stop(&journey, batch).await;

    assert_eq!(journey.world.rows::<MoveState>("SELECT state FROM file_move", ()).await, [MoveState::Carried; 2]);
    assert_eq!(held(&journey).await, format!("default {STORE}"));
    assert_eq!(held(&journey).await, format!("default {STORE}"), "a second read");
}

#[tokio::test]
async fn a_late_carry_moves_only_its_own_hold_and_only_if_that_is_failed() {
    let journey = shop().await;
    let (other, batch) = hold_in_batch(&journey, 38).await;
    fail_and_stop(&journey, batch).await;
    let (recovered, batch) = hold_in_batch(&journey, 39).await;
    fail_and_stop(&journey, batch).await;
    journey.world.sql("UPDATE place_mark SET holds = 0", ()).await;
    move_and_read(&journey, SHOP, STORE).await;
    journey.world.sql("UPDATE place_mark SET holds = 1", ()).await;

    let late = MoveFiles {
        project: "acme/access".into(),
        branch: "main".into(),
        partition: partition_key("default"),
        target: target("default"),
        moves: shared::read::moves::from_paths(&journey.relay.store, "acme/access", "main", &[SHOP].into()).await.expect("an answer"),
        carrying: Carrying::FailedHold { operation: recovered.clone() },
    };
    let recovery = crate::values::recovery(&journey.world, &recovered, RecoverTo::Waiting).await;
    assert_eq!(journey.world.run(&recovery).await, RecoverOutcome::Recovered);
    let _ = journey.world.run(&late).await;

    assert_eq!([path_of(&journey, &other).await, path_of(&journey, &recovered).await], [SHOP, SHOP]);
}
