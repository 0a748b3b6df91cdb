//! A connection that breaks during COMMIT: the transaction still returns the true outcome, and emits its effects once.
//!
//! A real proxy cuts the connection, either before COMMIT arrives or after it was carried out.

use std::sync::Arc;

use model::ids::BatchId;
use model::state::FailCause;
use muster_tests::deadline::until;
use muster_tests::proxy::{Cut, Harm, Moment};
use muster_tests::*;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::withdraw::WithdrawOutcome;
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::deliveries::{DeliveryOutcome, LeaseDeliveries, LeaseToken, RecordDeliveries, Scope};
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::fail_as_ordered::FailAsOrdered;
use shared::transactions::settle::record_merge_request::RecordMergeRequestOutcome;
use shared::transactions::settle::record_render::RecordRenderOutcome;
use shared::{Guarded, StoreError, StoreOptions};

const CUTS: [Cut; 2] = [Cut::BeforeServer, Cut::AfterServer];

/// Runs a transaction whose first COMMIT is lost.
async fn cut_once<G: Guarded>(world: &World, cut: Cut, transaction: &G) -> G::Outcome {
    let (store, proxy) = world.store_behind(cut, 1).await;
    let outcome = store.run(transaction).await.unwrap_or_else(|error| panic!("{cut:?}: {} returned no outcome: {error:?}", G::NAME));
    assert_eq!(proxy.left(), 0, "{cut:?}: no COMMIT of {} was lost", G::NAME);
    outcome
}

async fn batch(world: &World) -> BatchId {
    world.claimed("round-1").await
}

/// The batch's effects are those of a run without a fault.
async fn assert_effects(world: &World, batch: BatchId, effects: &[&str]) {
    assert_eq!(world.effects_of(batch).await, effects);
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_admission_after_a_lost_commit_is_not_called_a_replay() {
    for cut in CUTS {
        let world = World::new().await.with_target("db", "default", Some(1)).await;
        let transaction = admit(grant("alice", "db"));
        let outcome = cut_once(&world, cut, &transaction).await;
        assert!(
            matches!(&outcome, AdmitOutcome::Admitted(admission) if admission.operation == transaction.operation),
            "{cut:?}: {outcome:?}"
        );
        for table in ["operation", "binding", "binding_history", "merge_batch_request", "idempotency_record", "audit_record", "outbox"] {
            assert_eq!(world.count(table).await, 1, "{cut:?}: {table}");
        }
        assert_eq!(world.scalar::<u64>("SELECT used FROM target", ()).await, 1, "{cut:?}");
        world.assert_invariants().await;
    }
}

/// The COMMIT may still be on its way to the server, so the caller must not get a refusal.
#[tokio::test]
async fn a_refusal_after_a_lost_commit_is_reported_as_unknown() {
    let world = World::new().await.with_target("db", "default", Some(2)).await;
    // A seat is taken before each read. Before the second read, the COMMIT was lost.
    let taking = "UPDATE target SET used = used + 1, version = version + 1";
    let meddler = probes::Meddle::new("admit", probes::At::Named("admit.read_target"), world.session().await, taking);
    let (store, _proxy) = world.store_behind_with(Cut::BeforeServer, 1, |options| options.probe = Some(meddler.clone())).await;
    assert_eq!(store.run(&admit(grant("alice", "db"))).await.expect("an outcome"), AdmitOutcome::Unknown);
    assert_eq!(meddler.met(), 2);
    assert_eq!(world.run(&admit(grant("alice", "db"))).await, AdmitOutcome::SeatsExhausted { capacity: 2, used: 2 });
}

#[tokio::test]
async fn an_admission_that_lost_every_commit_can_be_repeated() {
    let world = World::new().await;
    let before = world.snapshot().await;
    let transaction = admit(grant("alice", "db"));
    let (store, proxy) = world.store_behind(Cut::BeforeServer, 3).await;
    let error = store.run(&transaction).await.expect_err("three lost COMMITs");
    assert!(matches!(error, StoreError::CommitUnknown(_)) && error.is_fault(), "{error:?}");
    assert_eq!(proxy.left(), 0);
    assert_eq!(world.snapshot().await, before);
    let outcome = store.run(&transaction).await.expect("the network is whole again");
    assert!(matches!(&outcome, AdmitOutcome::Admitted(admission) if admission.operation == transaction.operation), "{outcome:?}");
    world.assert_invariants().await;
}

/// Error 1290: the server became read-only, for example in a failover. It has not committed.
#[tokio::test]
async fn a_commit_refused_by_a_read_only_server_is_not_unknown() {
    let world = World::new().await.with_target("db", "default", Some(1)).await;
    let before = world.snapshot().await;
    // The proxy refuses the first statement of the packet. If statements are sent one by one, that is COMMIT itself.
    for is_stepwise in [false, true] {
        let change = |options: &mut StoreOptions| {
            if is_stepwise {
                options.probe = Some(Arc::new(probes::Stepwise));
            }
        };
        let (store, _proxy) = world.store_harmed(Moment::Commit, Harm::Refused(1290), u32::MAX, change).await;
        let error = store.run(&admit(grant("alice", "db"))).await.expect_err("every COMMIT is refused");
        let is_clear = matches!(&error, StoreError::Unreachable(mysql_async::Error::Server(server)) if server.code == 1290);
        assert!(is_clear && error.is_fault(), "stepwise: {is_stepwise}: {error:?}");
        assert_eq!(world.snapshot().await, before, "stepwise: {is_stepwise}");
    }
}

#[tokio::test]
async fn a_claim_returns_its_own_batch_after_a_lost_commit() {
    for cut in CUTS {
        let world = World::with_waiting(3).await;
        let outcome = cut_once(&world, cut, &claim("round-1")).await;
        let batch = BatchId(world.scalar("SELECT id FROM merge_batch", ()).await);
        let members = world.waiting.clone();
        let expected = match cut {
            Cut::BeforeServer => ClaimOutcome::Claimed { batch, members },
            Cut::AfterServer => ClaimOutcome::AlreadyClaimed { batch, members },
        };
        assert_eq!(outcome, expected, "{cut:?}");
        assert_effects(&world, batch, &["batch.claimed 1", "open_merge_request 1"]).await;
    }
}

#[tokio::test]
async fn a_claim_returns_its_own_batch_even_in_a_paused_partition() {
    let world = World::with_waiting(1).await;
    let pausing = "UPDATE merge_partition SET pause_reason = 'freeze', pause_by = 'operator'";
    // Only the run after the lost COMMIT waits for the gate.
    let meddler = probes::Meddle::new("claim", probes::At::Named("claim.lock_gate"), world.session().await, pausing);
    let (store, _proxy) = world.store_behind_with(Cut::AfterServer, 1, |options| options.probe = Some(meddler.clone())).await;
    let outcome = store.run(&claim("round-1")).await.expect("an outcome");
    assert!(matches!(&outcome, ClaimOutcome::AlreadyClaimed { members, .. } if *members == world.waiting), "{outcome:?}");
    assert_eq!(meddler.met(), 1);
}

#[tokio::test]
async fn a_batch_succeeds_once_after_a_lost_commit() {
    for cut in CUTS {
        let world = World::with_waiting(2).await;
        let batch = batch(&world).await;
        assert_eq!(cut_once(&world, cut, &succeed(batch, "settler-1")).await, SettleOutcome::Settled, "{cut:?}");
        assert_effects(&world, batch, &["batch.claimed 1", "batch.succeeded 2", "delete_branch 2", "open_merge_request 1"]).await;
    }
}

#[tokio::test]
async fn a_batch_fails_once_after_a_lost_commit() {
    for cut in CUTS {
        let world = World::with_waiting(2).await;
        let batch = batch(&world).await;
        let transaction = begin_fail(batch, FailCause::Infrastructure);
        assert_eq!(cut_once(&world, cut, &transaction).await, SettleOutcome::Settled, "{cut:?}");
        assert_eq!(cut_once(&world, cut, &fail(batch, "settler-2")).await, SettleOutcome::Settled, "{cut:?}");
        let effects = ["batch.claimed 1", "batch.failed 3", "delete_branch 3", "open_merge_request 1", "withdraw_merge_request 2"];
        assert_effects(&world, batch, &effects).await;
        assert_eq!(world.count("merge_batch_request WHERE infra_attempts = 1").await, 2);
    }
}

#[tokio::test]
async fn a_batch_is_aborted_once_after_a_lost_commit() {
    for cut in CUTS {
        let world = World::with_waiting(2).await;
        let batch = batch(&world).await;
        let transaction = fail_as_ordered(batch, 1, FailCause::Rejected);
        assert_eq!(cut_once(&world, cut, &transaction).await, SettleOutcome::Settled, "{cut:?}");
        let effects = ["batch.claimed 1", "batch.failed 2", "delete_branch 2", "open_merge_request 1", "withdraw_merge_request 2"];
        assert_effects(&world, batch, &effects).await;
        assert_eq!(world.count("operation WHERE status = 4").await, 2);
        // A later order by another operator gets the answer that the batch has ended.
        let late = FailAsOrdered { by: "aborted:another".to_owned(), ..transaction };
        let preempted = SettleOutcome::Preempted { status: model::state::BatchStatus::Failed };
        assert_eq!(world.run(&late).await, preempted, "{cut:?}");
    }
}

#[tokio::test]
async fn a_settlement_reports_that_another_one_was_faster() {
    let world = World::with_waiting(1).await;
    let batch = batch(&world).await;
    let pause = probes::Pause::new("succeed", probes::At::BeforeCommit);
    let (store, _proxy) = world.store_behind_with(Cut::BeforeServer, 1, |options| options.probe = Some(pause.clone())).await;
    let running = tokio::spawn(async move { store.run(&succeed(batch, "loser")).await });
    pause.reached().await;
    // The other settlement waits for the gate until the first connection is cut.
    let winner = tokio::spawn({
        let store = world.store();
        async move { store.run(&succeed(batch, "winner")).await }
    });
    world.until_a_lock_is_awaited().await;
    pause.release();
    assert_eq!(winner.await.expect("no panic").expect("an outcome"), SettleOutcome::Settled);
    let outcome = running.await.expect("no panic").expect("an outcome");
    assert_eq!(outcome, SettleOutcome::Preempted { status: model::state::BatchStatus::Succeeded });
    assert_eq!(world.scalar::<String>("SELECT settled_by FROM merge_batch", ()).await, "winner");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_merge_request_is_recorded_once_after_a_lost_commit() {
    for cut in CUTS {
        let world = World::with_waiting(2).await;
        let batch = batch(&world).await;
        assert_eq!(cut_once(&world, cut, &record_render(batch)).await, RecordRenderOutcome::Recorded { left: 2 }, "{cut:?}");
        let expected = match cut {
            Cut::BeforeServer => RecordMergeRequestOutcome::Recorded,
            Cut::AfterServer => RecordMergeRequestOutcome::AlreadyRecorded,
        };
        assert_eq!(cut_once(&world, cut, &record_merge_request(batch, 7)).await, expected, "{cut:?}");
        assert_effects(&world, batch, &["arm_merge 3", "batch.claimed 1", "open_merge_request 1"]).await;
    }
}

#[tokio::test]
async fn a_batch_is_blocked_once_after_a_lost_commit() {
    for cut in CUTS {
        let world = World::with_waiting(2).await;
        let batch = batch(&world).await;
        let outcome = cut_once(&world, cut, &block(batch)).await;
        let expected = match cut {
            Cut::BeforeServer => SettleOutcome::Settled,
            // A batch does not store who blocked it, but it is true that it is blocked.
            Cut::AfterServer => SettleOutcome::Preempted { status: model::state::BatchStatus::Blocked },
        };
        assert_eq!(outcome, expected, "{cut:?}");
        assert_effects(&world, batch, &["batch.blocked 2", "batch.claimed 1", "disarm_merge 2", "open_merge_request 1"]).await;
    }
}

#[tokio::test]
async fn a_request_is_withdrawn_once_after_a_lost_commit() {
    for cut in CUTS {
        let world = World::new().await.with_target("db", "default", Some(5)).await;
        let operation = world.admitted(grant("alice", "db")).await;
        assert_eq!(cut_once(&world, cut, &withdraw(&operation)).await, WithdrawOutcome::Withdrawn, "{cut:?}");
        assert_eq!(world.scalar::<u64>("SELECT used FROM target", ()).await, 0, "{cut:?}");
        assert_eq!(world.count(&format!("outbox WHERE dedup_key LIKE 'request.withdrawn:{operation}:%'")).await, 1, "{cut:?}");
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn leased_effects_are_recorded_once_after_a_lost_commit() {
    for cut in CUTS {
        let world = World::with_waiting(1).await;
        batch(&world).await;
        world.sql("UPDATE outbox SET taken_by = 4 WHERE kind = 'publish'", ()).await;
        let token = LeaseToken::random();
        let lease = LeaseDeliveries { scope: Scope::Events, most: 100, token };
        let mut leased = cut_once(&world, cut, &lease).await;
        if cut == Cut::BeforeServer && leased.is_empty() {
            // The server had not yet rolled back the cut transaction, so the second attempt skipped its locked rows.
            leased = until("free rows", async || Some(world.run(&lease).await).filter(|rows| !rows.is_empty())).await;
        }
        assert_eq!(leased.len(), 2, "{cut:?}: leased for 90 seconds to one who does not know it");
        assert!(leased.iter().all(|event| event.taken_by == 4), "{cut:?}: a receiver would get an event twice");
        assert!(leased.iter().all(|event| event.passes == 1), "{cut:?}: {leased:?}");
        assert_eq!(world.count("outbox WHERE kind = 'publish' AND attempts <> 1").await, 0, "{cut:?}");
        // Two kinds of results, because a single kind is recorded without a COMMIT.
        let outcomes = leased
            .into_iter()
            .zip([DeliveryOutcome::Delivered, DeliveryOutcome::Postponed { delay_s: 60, error: "busy".to_owned(), taken_by: 0 }]);
        let _ =
            cut_once(&world, cut, &RecordDeliveries { token, outcomes: outcomes.map(|(one, outcome)| (one.key, outcome)).collect() }).await;
        for state in ["delivered_at IS NOT NULL", "delivered_at IS NULL AND last_error = 'busy' AND lease_token IS NULL"] {
            assert_eq!(world.count(&format!("outbox WHERE kind = 'publish' AND {state}")).await, 1, "{cut:?}: {state}");
        }
    }
}
