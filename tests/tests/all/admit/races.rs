//! I4 and I5 under concurrency: simultaneous callers get consistent answers and no error.

use std::collections::BTreeMap;

use model::ids::OperationId;
use model::request::Request;
use model::state::{AccessStatus, OperationStatus};
use muster_tests::deadline::within;
use muster_tests::probes::{At, Pause};
use muster_tests::*;
use shared::transactions::admit::{Admission, AdmitOutcome};
use shared::transactions::settle::batch_row::SettleOutcome;

/// Runs all admissions at the same time on 16 connections; every one must have an outcome.
async fn at_once(world: &World, transactions: Vec<Admit>) -> Vec<AdmitOutcome> {
    let store = world.store_patient(16);
    let running: Vec<_> = transactions
        .into_iter()
        .map(|transaction| {
            let store = store.clone();
            tokio::spawn(async move { store.run(&transaction).await })
        })
        .collect();
    let mut outcomes = Vec::new();
    for one in running {
        outcomes.push(within("an admission", one).await.expect("no panic").expect("an outcome, not an error"));
    }
    outcomes
}

fn count_by_name(outcomes: &[AdmitOutcome]) -> BTreeMap<&'static str, usize> {
    let mut counts = BTreeMap::new();
    for outcome in outcomes {
        *counts.entry(outcome.name()).or_default() += 1;
    }
    counts
}

fn winner(outcomes: &[AdmitOutcome]) -> Admission {
    let admitted = outcomes.iter().find_map(|one| if let AdmitOutcome::Admitted(admission) = one { Some(admission.clone()) } else { None });
    // Only the request that made a target says that it is new.
    Admission { target_is_new: false, ..admitted.expect("one request was admitted") }
}

fn each(count: usize, request: impl Fn(usize) -> Request) -> Vec<Admit> {
    (0..count).map(|number| admit(request(number))).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_64_requests_with_the_same_key_is_admitted() {
    let world = World::new().await;
    let transactions = each(64, |_| grant("alice", "db")).into_iter().map(|transaction| Admit { key: key("k"), ..transaction }).collect();
    let outcomes = at_once(&world, transactions).await;
    let admission = winner(&outcomes);
    assert_eq!(admission.status, OperationStatus::Waiting);
    let replays = outcomes.iter().filter(|one| **one == AdmitOutcome::Replayed(admission.clone())).count();
    assert_eq!((count_by_name(&outcomes)["admitted"], replays), (1, 63), "{:?}", count_by_name(&outcomes));
    for table in ["operation", "merge_batch_request", "binding", "binding_history", "idempotency_record", "audit_record", "outbox"] {
        assert_eq!(world.count(table).await, 1, "{table}");
    }
    world.assert_invariants().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_32_bodies_with_the_same_key_is_admitted() {
    let world = World::new().await;
    let transactions = each(32, |number| grant(&format!("subject-{number}"), "db"))
        .into_iter()
        .map(|transaction| Admit { key: key("k"), ..transaction })
        .collect();
    let outcomes = at_once(&world, transactions).await;
    let reused = AdmitOutcome::KeyReused { operation: winner(&outcomes).operation };
    assert_eq!(outcomes.iter().filter(|one| **one == reused).count(), 31, "{outcomes:?}");
    assert_eq!(world.count("operation").await, 1);
    world.assert_invariants().await;
}

fn held(status: AccessStatus, by: &OperationId) -> AdmitOutcome {
    AdmitOutcome::BindingHeld { status: Some(status), operation: Some(by.clone()) }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_32_grants_of_the_same_access_is_admitted() {
    let world = World::new().await;
    let outcomes = at_once(&world, each(32, |_| grant("alice", "db"))).await;
    let held = held(AccessStatus::Applying, &winner(&outcomes).operation);
    assert_eq!(outcomes.iter().filter(|one| **one == held).count(), 31, "{outcomes:?}");
    assert_eq!((world.count("binding").await, world.count("operation").await), (1, 1));
    world.assert_invariants().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_32_grants_of_a_closed_access_is_admitted() {
    let world = World::new().await;
    let first = world.admitted(grant("alice", "db")).await;
    let _ = world.run(&withdraw(&first)).await;
    let outcomes = at_once(&world, each(32, |_| grant("alice", "db"))).await;
    let held = held(AccessStatus::Applying, &winner(&outcomes).operation);
    assert_eq!(outcomes.iter().filter(|one| **one == held).count(), 31, "{outcomes:?}");
    assert_eq!((world.count("binding").await, world.count("operation").await), (1, 2));
    world.assert_invariants().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_32_revokes_of_an_active_access_is_admitted() {
    let world = World::with_waiting(1).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&succeed(batch, "settler-1")).await, SettleOutcome::Settled);
    let outcomes = at_once(&world, each(32, |_| revoke("subject-1", "db"))).await;
    let held = held(AccessStatus::Revoking, &winner(&outcomes).operation);
    assert_eq!(outcomes.iter().filter(|one| **one == held).count(), 31, "{outcomes:?}");
    world.assert_invariants().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_32_grants_gets_the_last_seat() {
    let world = World::new().await.with_target("db", "default", Some(1)).await;
    let outcomes = at_once(&world, each(32, |number| grant(&format!("subject-{number}"), "db"))).await;
    assert_eq!(count_by_name(&outcomes), BTreeMap::from([("admitted", 1), ("seats_exhausted", 31)]));
    assert!(outcomes.contains(&AdmitOutcome::SeatsExhausted { capacity: 1, used: 1 }));
    assert_eq!(world.scalar::<u64>("SELECT used FROM target", ()).await, 1);
    world.assert_invariants().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ten_of_32_grants_get_the_ten_free_seats() {
    let world = World::new().await.with_target("db", "default", Some(10)).await;
    let outcomes = at_once(&world, each(32, |number| grant(&format!("subject-{number}"), "db"))).await;
    assert_eq!(count_by_name(&outcomes), BTreeMap::from([("admitted", 10), ("seats_exhausted", 22)]));
    world.assert_invariants().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn thirty_two_simultaneous_grants_create_a_target_once() {
    let world = World::new().await;
    let outcomes = at_once(&world, each(32, |number| grant(&format!("subject-{number}"), "db"))).await;
    assert_eq!(count_by_name(&outcomes), BTreeMap::from([("admitted", 32)]));
    assert_eq!(world.count("target").await, 1);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_request_sent_twice_simultaneously_is_replayed() {
    // Without a target, with a target that is not counted, and with one whose last seat the first request takes.
    for capacity in [None, Some(None), Some(Some(1))] {
        for n in 2.. {
            let mut world = World::new().await;
            if let Some(capacity) = capacity {
                world = world.with_target("db", "default", capacity).await;
            }
            let twice =
                [admit(grant("alice", "db")), admit(grant("alice", "db"))].map(|transaction| Admit { key: key("k"), ..transaction });
            let [first, second] = twice;
            let pause = Pause::new("admit", At::Statement(n));
            let stopped = world.store_with(|options| options.probe = Some(pause.clone()));
            let mut slow = tokio::spawn(async move { stopped.run(&first).await });
            let ended = tokio::select! {
                () = pause.reached() => false,
                _ = &mut slow => true,
            };
            if ended {
                assert!(n > 5, "an admission of {n} statements");
                break;
            }
            let patient = world.store_patient(1);
            let mut fast = tokio::spawn(async move { patient.run(&second).await });
            // The second request may wait for locks of the stopped first one, and then continues after it.
            let answered = tokio::select! {
                outcome = &mut fast => Some(outcome),
                () = world.until_a_lock_is_awaited() => None,
            };
            pause.release();
            let slow = slow.await.expect("no panic").expect("an outcome");
            let fast = match answered {
                Some(outcome) => outcome,
                None => fast.await,
            };
            let outcomes = [slow, fast.expect("no panic").expect("an outcome")];
            let replayed = AdmitOutcome::Replayed(winner(&outcomes));
            assert!(outcomes.contains(&replayed), "{capacity:?}, stopped before statement {n}: {outcomes:?}");
            world.assert_invariants().await;
        }
    }
}
