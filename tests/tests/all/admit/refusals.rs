//! I10: after every refusal of an admission, all rows of the database are as before.

use model::ids::OperationId;
use model::request::Request;
use model::state::{AccessStatus, FailCause};
use muster_tests::probes::{At, Meddle, Pause};
use muster_tests::*;
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::withdraw::WithdrawOutcome;
use shared::transactions::settle::batch_row::SettleOutcome;

/// Runs the admission, which must return this outcome and change nothing.
async fn refused(world: &World, transaction: Admit, outcome: AdmitOutcome) {
    let before = world.snapshot().await;
    assert_eq!(world.run(&transaction).await, outcome);
    assert_eq!(world.snapshot().await, before);
    world.assert_invariants().await;
}

fn grant_until(expires_at: &str) -> Request {
    request(&json!({ "subject_id": "alice", "target_key": "db", "action": "grant", "expires_at": expires_at }))
}

#[tokio::test]
async fn a_key_with_another_body_is_refused() {
    let world = World::new().await;
    let first = Admit { key: key("k"), ..admit(grant("alice", "db")) };
    assert!(matches!(world.run(&first).await, AdmitOutcome::Admitted(_)));
    for other in [grant("bob", "db"), grant("alice", "db2"), revoke("alice", "db"), grant_until("2999-01-01T00:00:00Z")] {
        refused(&world, Admit { key: key("k"), ..admit(other) }, AdmitOutcome::KeyReused { operation: first.operation.clone() }).await;
    }
}

#[tokio::test]
async fn a_grant_of_an_existing_access_is_refused() {
    let world = World::new().await;
    let granted = world.admitted(grant("alice", "db")).await;
    let held = |status, operation: &OperationId| AdmitOutcome::BindingHeld { status: Some(status), operation: Some(operation.clone()) };
    refused(&world, admit(grant("alice", "db")), held(AccessStatus::Applying, &granted)).await;
    let batch = world.claimed("round-1").await;
    refused(&world, admit(grant("alice", "db")), held(AccessStatus::Applying, &granted)).await;
    assert_eq!(world.run(&succeed(batch, "settler-1")).await, SettleOutcome::Settled);
    refused(&world, admit(grant("alice", "db")), held(AccessStatus::Active, &granted)).await;
    let revoked = world.admitted(revoke("alice", "db")).await;
    refused(&world, admit(grant("alice", "db")), held(AccessStatus::Revoking, &revoked)).await;
    let batch = world.claimed("round-2").await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Content)).await, SettleOutcome::Settled);
    assert_eq!(world.run(&fail(batch, "settler-2")).await, SettleOutcome::Settled);
    refused(&world, admit(grant("alice", "db")), held(AccessStatus::Failed, &revoked)).await;
}

#[tokio::test]
async fn a_revoke_of_an_inactive_access_is_refused() {
    let world = World::new().await.with_target("db", "default", None).await;
    refused(&world, admit(revoke("alice", "db")), AdmitOutcome::BindingHeld { status: None, operation: None }).await;
    let held = |status, operation: &OperationId| AdmitOutcome::BindingHeld { status: Some(status), operation: Some(operation.clone()) };
    world.admitted(grant("alice", "db")).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&succeed(batch, "settler-1")).await, SettleOutcome::Settled);
    let revoked = world.admitted(revoke("alice", "db")).await;
    refused(&world, admit(revoke("alice", "db")), held(AccessStatus::Revoking, &revoked)).await;
    let batch = world.claimed("round-2").await;
    assert_eq!(world.run(&succeed(batch, "settler-2")).await, SettleOutcome::Settled);
    refused(&world, admit(revoke("alice", "db")), held(AccessStatus::Closed, &revoked)).await;
}

#[tokio::test]
async fn a_revoke_for_an_unknown_target_creates_no_target() {
    let world = World::new().await;
    refused(&world, admit(revoke("alice", "db")), AdmitOutcome::BindingHeld { status: None, operation: None }).await;
}

#[tokio::test]
async fn a_grant_without_a_free_seat_is_refused() {
    let world = World::new().await.with_target("db", "default", Some(1)).await;
    world.admitted(grant("alice", "db")).await;
    refused(&world, admit(grant("bob", "db")), AdmitOutcome::SeatsExhausted { capacity: 1, used: 1 }).await;
    world.sql("UPDATE target SET capacity = 0", ()).await;
    refused(&world, admit(grant("bob", "db")), AdmitOutcome::SeatsExhausted { capacity: 0, used: 1 }).await;
}

#[tokio::test]
async fn a_refused_grant_takes_no_seat() {
    let world = World::new().await.with_target("db", "default", Some(5)).await;
    let granted = world.admitted(grant("alice", "db")).await;
    let held = AdmitOutcome::BindingHeld { status: Some(AccessStatus::Applying), operation: Some(granted) };
    refused(&world, admit(grant("alice", "db")), held).await;
    refused(&world, admit(grant_until("2001-01-01T00:00:00Z")), AdmitOutcome::ExpiresInThePast).await;
}

#[tokio::test]
async fn a_grant_for_a_closed_target_is_refused() {
    for capacity in [None, Some(5)] {
        let world = World::new().await.with_target("db", "default", capacity).await;
        world.sql("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
        refused(&world, admit(grant("alice", "db")), AdmitOutcome::TargetClosed).await;
    }
}

#[tokio::test]
async fn an_access_to_a_closed_target_can_still_be_revoked() {
    let world = World::new().await;
    world.admitted(grant("alice", "db")).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(world.run(&succeed(batch, "settler-1")).await, SettleOutcome::Settled);
    world.sql("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    world.admitted(revoke("alice", "db")).await;
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_unknown_target_is_refused_if_targets_are_strict() {
    let world = World::new().await;
    refused(&world, Admit { strict_targets: true, ..admit(grant("alice", "db")) }, AdmitOutcome::UnknownTarget).await;
}

#[tokio::test]
async fn requests_without_a_default_partition_are_refused() {
    let world = World::empty().await;
    refused(&world, admit(grant("alice", "db")), AdmitOutcome::PartitionNotConfigured).await;
    let world = world.with_partition("team-a").await;
    refused(&world, admit(grant("alice", "db")), AdmitOutcome::PartitionNotConfigured).await;
}

#[tokio::test]
async fn a_closed_partition_refuses_requests() {
    let world = World::new().await;
    world.sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    refused(&world, admit(grant("alice", "db")), AdmitOutcome::PartitionClosed { partition: partition_key("default") }).await;
}

#[tokio::test]
async fn an_expiry_in_the_past_is_refused() {
    let world = World::new().await;
    let now: String = world.scalar("SELECT DATE_FORMAT(CURRENT_TIMESTAMP(6), '%Y-%m-%dT%H:%i:%s.%fZ')", ()).await;
    refused(&world, admit(grant_until(&now)), AdmitOutcome::ExpiresInThePast).await;
    refused(&world, admit(grant_until("1970-01-01T00:00:00Z")), AdmitOutcome::ExpiresInThePast).await;
    // The time T itself has passed: an access that expires at T is not granted at T.
    let frozen = world.store_with(|options| options.session = vec!["timestamp = 2000000000".to_owned()]);
    let at = frozen.run(&admit(grant_until("2033-05-18T03:33:20Z"))).await.expect("an outcome");
    assert_eq!(at, AdmitOutcome::ExpiresInThePast);
    let after = frozen.run(&admit(grant_until("2033-05-18T03:33:20.000001Z"))).await.expect("an outcome");
    assert!(matches!(after, AdmitOutcome::Admitted(_)), "{after:?}");
}

#[tokio::test]
async fn an_error_names_all_paths_outside_the_allowed_prefixes() {
    let world = World::new().await;
    let files =
        json!([{ "path": "access/ok", "content": "" }, { "path": "deploy/prod", "content": "" }, { "path": "accessory/x", "content": "" }]);
    let transaction =
        admit(request(&json!({ "subject_id": "alice", "target_key": "db", "action": "grant", "change": { "files": files } })));
    let problems =
        ["accessory/x", "deploy/prod"].map(|path| format!("path {path:?} lies outside the partition's allowed prefixes [\"access/\"]"));
    refused(&world, transaction, AdmitOutcome::PathRefused { problems: problems.to_vec() }).await;
}

#[tokio::test]
async fn a_new_file_that_windows_cannot_store_is_refused() {
    let world = World::new().await;
    for path in ["access/a:b.yaml", "access/what?", "access/CON", "access/nul.txt"] {
        let AdmitOutcome::PathRefused { problems } = world.run(&admit(grant_of_file("alice", "db", path, "x"))).await else {
            panic!("{path}")
        };
        assert!(problems.len() == 1 && problems[0].contains("Windows"), "{problems:?}");
    }
    let edit = json!({ "edits": [{ "path": "access/a:b.yaml", "at": ["members"], "add": "alice" }] });
    let existing = json!({ "subject_id": "alice", "target_key": "db", "action": "grant", "change": edit });
    assert!(matches!(world.run(&admit(request(&existing))).await, AdmitOutcome::Admitted(_)), "a file that is there already");
}

#[tokio::test]
async fn a_template_that_gives_a_forbidden_path_is_refused() {
    let world = World::new().await;
    world.sql("UPDATE merge_partition SET path_template = '.gitlab/{target_key}/{subject_id}'", ()).await;
    let problems = vec!["path \".gitlab/db/alice\" has a component that begins with .git".to_owned()];
    refused(&world, admit(grant("alice", "db")), AdmitOutcome::PathRefused { problems }).await;
}

#[tokio::test]
async fn a_grant_is_refused_if_another_one_comes_after_its_read() {
    let world = World::new().await;
    let first = world.admitted(grant("alice", "db")).await;
    assert_eq!(world.run(&withdraw(&first)).await, WithdrawOutcome::Withdrawn);
    let pause = Pause::new("admit", At::Named("admit.insert_waiting_rows"));
    let store = world.store_probed(pause.clone());
    let running = tokio::spawn(async move { store.run(&admit(grant("alice", "db"))).await });
    pause.reached().await;
    let winner = world.admitted(grant("alice", "db")).await;
    let before = world.snapshot().await;
    pause.release();
    // The reset requires the operation that was read, so it changed nothing. The rerun found the other request.
    let held = AdmitOutcome::BindingHeld { status: Some(AccessStatus::Applying), operation: Some(winner) };
    assert_eq!(running.await.expect("no panic").expect("an outcome"), held);
    assert_eq!(world.snapshot().await, before);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_grant_is_refused_if_the_last_seat_is_taken_after_its_read() {
    let world = World::new().await.with_target("db", "default", Some(1)).await;
    let pause = Pause::new("admit", At::Named("admit.insert_waiting_rows"));
    let store = world.store_probed(pause.clone());
    let running = tokio::spawn(async move { store.run(&admit(grant("alice", "db"))).await });
    pause.reached().await;
    world.admitted(grant("bob", "db")).await;
    let before = world.snapshot().await;
    pause.release();
    let refused = AdmitOutcome::SeatsExhausted { capacity: 1, used: 1 };
    assert_eq!(running.await.expect("no panic").expect("an outcome"), refused);
    assert_eq!(world.snapshot().await, before);
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_admission_stops_if_the_access_changes_in_every_rerun() {
    let world = World::new().await.with_target("db", "default", Some(1)).await;
    let first = world.admitted(grant("alice", "db")).await;
    assert_eq!(world.run(&withdraw(&first)).await, WithdrawOutcome::Withdrawn);
    let before = world.snapshot().await;
    let meddling = "UPDATE binding SET version = version + 1";
    let meddler = Meddle::new("admit", At::Named("admit.reset_read_bindings"), world.session().await, meddling);
    let store = world.store_probed(meddler.clone());
    assert_eq!(store.run(&admit(grant("alice", "db"))).await.expect("an outcome"), AdmitOutcome::Preempted);
    assert_eq!(meddler.met(), 4, "the first run and three reruns");
    world.sql("UPDATE binding SET version = version - 4", ()).await;
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn a_key_without_its_request_gives_no_replay() {
    let world = World::new().await;
    let ghost = OperationId::new();
    world
        .sql(
            "INSERT INTO idempotency_record (principal, request_key, payload_hash, operation_id, expires_at) \
             VALUES (?, 'k', REPEAT('h', 32), ?, CURRENT_TIMESTAMP(6) + INTERVAL 7 DAY)",
            (REQUESTER, &ghost),
        )
        .await;
    let before = world.snapshot().await;
    assert_eq!(world.run(&Admit { key: key("k"), ..admit(grant("alice", "db")) }).await, AdmitOutcome::Preempted);
    assert_eq!(world.snapshot().await, before);
}
