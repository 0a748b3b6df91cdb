//! A target changes while its seats are taken and freed: its capacity, its partition, its closing.

use model::state::FailCause;
use muster_tests::probes::{At, Meddle, Pause};
use muster_tests::*;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_target::SetTarget;
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::{Guarded, Store};

/// Starts counting seats.
fn count_seats(capacity: u64) -> SetTarget {
    let command = Command::new("set_target", principal(OPERATOR), "licences are short");
    SetTarget { target: target("db"), partition: None, capacity: Some(Some(capacity)), closed: None, only_if_absent: false, command }
}

async fn seats(world: &World) -> String {
    world.scalar("SELECT CONCAT_WS(' ', IFNULL(capacity, '-'), used) FROM target WHERE target_key = 'db'", ()).await
}

/// Stops the transaction before its COMMIT while a capacity is set, which must wait for it.
async fn capacity_set_meanwhile<G: Guarded + Send + 'static>(world: &World, transaction: G) -> G::Outcome
where
    G::Outcome: 'static,
{
    let pause = Pause::new(G::NAME, At::BeforeCommit);
    let stopped: Store = world.store_probed(pause.clone());
    let running = tokio::spawn(async move { stopped.run(&transaction).await });
    pause.reached().await;
    let patient = world.store_patient(1);
    let setting = tokio::spawn(async move { patient.run(&count_seats(5)).await });
    world.until_a_lock_is_awaited().await;
    pause.release();
    let outcome = running.await.expect("no panic").expect("an outcome");
    let set = setting.await.expect("no panic").expect("an outcome");
    assert!(matches!(set, CommandOutcome::Done { .. }), "{set:?}");
    world.assert_invariants().await;
    outcome
}

#[tokio::test]
async fn a_capacity_set_during_an_admission_counts_the_new_seat() {
    let world = World::new().await.with_target("db", "default", None).await;
    let outcome = capacity_set_meanwhile(&world, admit(grant("alice", "db"))).await;
    assert!(matches!(outcome, AdmitOutcome::Admitted(_)), "{outcome:?}");
    assert_eq!(seats(&world).await, "5 1");
}

#[tokio::test]
async fn a_capacity_set_during_a_settlement_does_not_count_freed_seats() {
    let world = World::with_waiting(2).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Rejected)).await, SettleOutcome::Settled);
    assert_eq!(capacity_set_meanwhile(&world, fail(batch, "settler-1")).await, SettleOutcome::Settled);
    assert_eq!(seats(&world).await, "5 0");
}

#[tokio::test]
async fn a_capacity_set_during_a_withdrawal_does_not_count_the_freed_seat() {
    let world = World::with_waiting(2).await;
    let outcome = capacity_set_meanwhile(&world, withdraw(&world.waiting[0])).await;
    assert_eq!(outcome, shared::transactions::admit::withdraw::WithdrawOutcome::Withdrawn);
    assert_eq!(seats(&world).await, "5 1");
}

#[tokio::test]
async fn a_capacity_removed_during_a_settlement_leaves_the_count_unchanged() {
    let world = World::new().await.with_target("db", "default", Some(5)).await;
    world.admitted(grant("alice", "db")).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Rejected)).await, SettleOutcome::Settled);
    let uncounting = "UPDATE target SET capacity = NULL, version = version + 1 WHERE capacity IS NOT NULL";
    let meddler = Meddle::new("fail", At::Named("seats.move_seats_of_counted_target"), world.session().await, uncounting);
    let outcome = world.store_probed(meddler.clone()).run(&fail(batch, "settler-1")).await.expect("an outcome");
    assert_eq!((outcome, meddler.met()), (SettleOutcome::Settled, 1));
    assert_eq!(seats(&world).await, "- 1");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_request_goes_to_the_new_partition_of_a_moved_target() {
    for (capacity, statement) in [(Some(5), "admit.take_free_seats"), (None, "admit.pin_read_target")] {
        let world = World::new().await.with_partition("team-a").await.with_target("db", "default", capacity).await;
        let moving = "UPDATE target SET partition_key = 'team-a', version = version + 1";
        let meddler = Meddle::new("admit", At::Named(statement), world.session().await, moving);
        let transaction = admit(grant("alice", "db"));
        let outcome = world.store_probed(meddler).run(&transaction).await.expect("an outcome");
        assert!(matches!(outcome, AdmitOutcome::Admitted(_)), "{outcome:?}");
        assert_eq!(world.scalar::<String>("SELECT partition_key FROM operation", ()).await, "team-a", "{statement}");
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_target_closed_during_an_admission_refuses_the_grant() {
    for (capacity, statement) in [(Some(5), "admit.take_free_seats"), (None, "admit.pin_read_target")] {
        let world = World::new().await.with_target("db", "default", capacity).await;
        let closing = "UPDATE target SET closed_at = CURRENT_TIMESTAMP(6), version = version + 1";
        let meddler = Meddle::new("admit", At::Named(statement), world.session().await, closing);
        let outcome = world.store_probed(meddler).run(&admit(grant("alice", "db"))).await.expect("an outcome");
        assert_eq!(outcome, AdmitOutcome::TargetClosed);
        assert_eq!(world.count("operation").await, 0);
    }
}

#[tokio::test]
async fn a_capacity_set_before_the_target_is_locked_counts_the_grant() {
    let world = World::new().await.with_target("db", "default", None).await;
    let counting = "UPDATE target SET capacity = 5, used = 0, version = version + 1";
    let meddler = Meddle::new("admit", At::Named("admit.pin_read_target"), world.session().await, counting);
    let outcome = world.store_probed(meddler).run(&admit(grant("alice", "db"))).await.expect("an outcome");
    assert!(matches!(outcome, AdmitOutcome::Admitted(_)), "{outcome:?}");
    assert_eq!(seats(&world).await, "5 1");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_partition_changed_during_an_admission_is_read_again() {
    let closing = "UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6), version = version + 1";
    let changing = "UPDATE merge_partition SET path_template = 'access/new/{target_key}/{subject_id}', version = version + 1";
    for (capacity, change) in [(Some(5), closing), (None, closing), (Some(5), changing), (None, changing)] {
        let world = World::new().await.with_target("db", "default", capacity).await;
        let meddler = Meddle::new("admit", At::Named("admit.insert_waiting_rows"), world.session().await, change);
        let store = world.store_probed(meddler.clone());
        let outcome = store.run(&admit(grant("alice", "db"))).await.expect("an outcome");
        if change == closing {
            assert_eq!(outcome, AdmitOutcome::PartitionClosed { partition: partition_key("default") });
            assert_eq!((meddler.met(), world.count("operation").await), (1, 0));
        } else {
            // The settings change in every rerun, and no request may be admitted with old ones.
            assert_eq!((outcome, meddler.met()), (AdmitOutcome::Preempted, 4));
            assert!(matches!(world.run(&admit(grant("alice", "db"))).await, AdmitOutcome::Admitted(_)));
            assert_eq!(world.rows::<String>("SELECT path FROM request_path", ()).await, ["access/new/db/alice"]);
        }
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn two_simultaneous_revokes_revoke_an_access_once() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&succeed(batch, "settler-1")).await, SettleOutcome::Settled);
    let pause = Pause::new("admit", At::Named("admit.revoke_active_bindings"));
    let store = world.store_probed(pause.clone());
    let running = tokio::spawn(async move { store.run(&admit(revoke("subject-1", "db"))).await });
    pause.reached().await;
    let winner = world.admitted(revoke("subject-1", "db")).await;
    let before = world.snapshot().await;
    pause.release();
    let held = AdmitOutcome::BindingHeld { status: Some(model::state::AccessStatus::Revoking), operation: Some(winner) };
    assert_eq!(running.await.expect("no panic").expect("an outcome"), held);
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn a_target_that_is_deleted_during_an_admission_is_created_again() {
    let world = World::new().await.with_target("db", "default", None).await;
    let meddler = Meddle::new("admit", At::Named("admit.pin_read_target"), world.session().await, "DELETE FROM target");
    let outcome = world.store_probed(meddler).run(&admit(grant("alice", "db"))).await.expect("an outcome");
    assert!(matches!(&outcome, AdmitOutcome::Admitted(admission) if admission.target_is_new), "{outcome:?}");
    world.assert_invariants().await;
}
