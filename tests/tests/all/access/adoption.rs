//! Changes during an adoption that the database refuses.

use model::ids::OperationId;
use model::request::{FileChange, GrantChange, Request, Writes};
use model::state::AccessStatus;
use muster_tests::probes::{At, Meddle};
use muster_tests::{OPERATOR, World, grant, partition_key, principal, withdraw};
use shared::transactions::access::adopt::{AccessState, Adopt, AdoptOutcome, Present};

fn adoption(from: Option<AccessState>) -> Adopt {
    let Request { subject, target, .. } = grant("alice", "db");
    let file = FileChange { path: "access/db/alice.json".into(), content: Some("{}\n".into()), base: None };
    let access = Present {
        subject,
        target,
        operation: OperationId::new(),
        change: GrantChange::of(Writes::of_files(vec![file])),
        expires_at: None,
        from,
        by_hand: None,
    };
    Adopt {
        partition: partition_key("default"),
        partition_version: None,
        accesses: vec![access],
        actor: principal(OPERATOR),
        person: None,
        reason: "it was there".into(),
        compared: None,
        landed_at: None,
    }
}

/// Adopts while another session makes this change just before the named statement.
async fn meddled(capacity: Option<u64>, statement: &'static str, change: &'static str) {
    let world = World::new().await.with_partition("other").await.with_target("db", "default", capacity).await;
    let meddler = Meddle::new("adopt", At::Named(statement), world.session().await, change);
    let outcome = world.store_probed(meddler).run(&adoption(None)).await.expect("an outcome");
    assert_eq!((outcome, world.count("operation").await), (AdoptOutcome::Preempted, 0), "{change}");
}

#[tokio::test]
async fn a_changed_target_stops_an_adoption() {
    let moving = "UPDATE target SET partition_key = 'other', version = version + 1";
    meddled(Some(5), "adopt.take_seats", moving).await;
    meddled(None, "adopt.pin_uncounted_target", moving).await;
    meddled(None, "adopt.pin_uncounted_target", "UPDATE target SET capacity = 5, version = version + 1").await;
    meddled(Some(5), "adopt.take_seats", "UPDATE target SET capacity = NULL, version = version + 1").await;
}

#[tokio::test]
async fn only_an_ended_and_unchanged_access_is_adopted() {
    let world = World::new().await.with_target("db", "default", Some(5)).await;
    let ended = world.admitted(grant("alice", "db")).await;
    let version = || async { world.scalar::<u64>("SELECT version FROM binding", ()).await };
    let adopted = async |status, version| world.run(&adoption(Some(AccessState { status, version }))).await;
    let known = version().await;
    let before = world.snapshot().await;
    assert_eq!(world.run(&adoption(None)).await, AdoptOutcome::Preempted, "a request waits for it");
    assert_eq!(adopted(AccessStatus::Closed, known).await, AdoptOutcome::Preempted, "it has not ended");
    assert_eq!(world.snapshot().await, before);
    let _ = world.run(&withdraw(&ended)).await;
    assert_eq!(adopted(AccessStatus::Closed, known).await, AdoptOutcome::Preempted, "it changed since it was read");
    assert_eq!(adopted(AccessStatus::Closed, version().await).await, AdoptOutcome::Adopted);
    assert_eq!(adopted(AccessStatus::Active, known).await, AdoptOutcome::Preempted, "the access in force has another version");
    assert_eq!(adopted(AccessStatus::Active, version().await).await, AdoptOutcome::Adopted);
    world.assert_invariants().await;
}
