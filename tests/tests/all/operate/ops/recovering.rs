//! recover: a FAILED request waits again, is closed, or counts as merged.

use local::gitlab::MrState;
use model::ids::{BatchId, OperationId};
use model::state::FailCause;
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use muster_tests::proxy::Cut;
use muster_tests::{World, begin_fail, claim, fail, grant, principal, revoke, succeed, withdraw};
use serde_json::{Value, json};
use shared::transactions::admit::withdraw::WithdrawOutcome;
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::settle::recover::{Recover, RecoverOutcome, RecoverTo};

use super::{already, order_by, refused, rehearsed_then_done};

async fn convict(world: &World, batch: BatchId) {
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

/// A grant that its own pipeline convicted, in a batch that was never rendered.
async fn failed_grant(world: &World) -> OperationId {
    let operation = world.admitted(grant("alice", "db")).await;
    convict(world, world.claimed("token-f").await).await;
    operation
}

/// A failed revoke; its access is still in force.
async fn failed_revoke(world: &World) -> OperationId {
    world.admitted(grant("alice", "db")).await;
    let _ = world.run(&succeed(world.claimed("token-g").await, "settler")).await;
    let operation = world.admitted(revoke("alice", "db")).await;
    convict(world, world.claimed("token-r").await).await;
    operation
}

fn to(operation: &OperationId, to: &str) -> Value {
    json!({ "operation_id": operation, "to": to })
}

async fn counted() -> Journey {
    Journey::with_world(World::new().await.with_target("db", "default", Some(1)).await).await
}

async fn used(journey: &Journey) -> u64 {
    journey.world.scalar("SELECT used FROM target WHERE target_key = 'db'", ()).await
}

#[tokio::test]
async fn a_recovered_grant_returns_to_its_old_place_in_the_queue() {
    let journey = counted().await;
    let operation = failed_grant(&journey.world).await;
    journey.world.sql("UPDATE merge_batch_request SET content_attempts = 3, infra_attempts = 2, suspect_of = 1, peer_limit = 1", ()).await;
    let place = "SELECT CONCAT(id, ' ', created_at, ' ', rank_at) FROM merge_batch_request";
    let before: String = journey.world.scalar(place, ()).await;
    let done = rehearsed_then_done(&journey, "recover", to(&operation, "waiting")).await;
    assert_eq!((&done["before"]["status"], &done["after"]["status"]), (&json!("FAILED"), &json!("WAITING")), "{done}");
    assert_eq!(done["after"]["code"], Value::Null, "{done}");
    assert_eq!(journey.world.scalar::<String>(place, ()).await, before);
    let clean = "merge_batch_request WHERE batch_id IS NULL AND content_attempts = 0 AND infra_attempts = 0 AND suspect_of IS NULL AND peer_limit IS NULL";
    assert_eq!(journey.world.count(clean).await, 1);
    assert_eq!((journey.binding_of("alice", "db").await.as_str(), used(&journey).await), ("APPLYING", 1));
    already(&journey, "recover", to(&operation, "waiting")).await;
    journey.world.assert_invariants().await;
    assert!(matches!(journey.world.run(&claim("again")).await, ClaimOutcome::Claimed { members, .. } if members == [operation.clone()]));
    refused(&journey, "recover", to(&operation, "waiting"), "is IN_BATCH").await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn recover_cannot_close_or_merge_a_rejected_request() {
    let journey = counted().await;
    let operation = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.world.claimed("token-j").await;
    let _ = journey.world.run(&begin_fail(batch, FailCause::Rejected)).await;
    let _ = journey.world.run(&fail(batch, "settler")).await;
    for wish in ["closed", "merged"] {
        refused(&journey, "recover", to(&operation, wish), "is REJECTED; recover accepts FAILED requests").await;
    }
}

#[tokio::test]
async fn a_failed_revoke_can_be_retried_or_closed() {
    for (wish, status, binding) in [("waiting", "WAITING", "REVOKING"), ("closed", "CLOSED", "ACTIVE")] {
        let journey = counted().await;
        let operation = failed_revoke(&journey.world).await;
        journey.world.sql("UPDATE binding SET expiry_rejections = 3", ()).await;
        rehearsed_then_done(&journey, "recover", to(&operation, wish)).await;
        assert_eq!((journey.status_of(&operation).await.as_str(), journey.binding_of("alice", "db").await.as_str()), (status, binding));
        assert_eq!((used(&journey).await, journey.world.count("binding WHERE expiry_rejections = 0").await), (1, 1));
        already(&journey, "recover", to(&operation, wish)).await;
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn closing_a_failed_grant_frees_its_seat() {
    let journey = counted().await;
    let operation = failed_grant(&journey.world).await;
    refused(&journey, "recover", to(&operation, "merged"), "no commit of request").await;
    let done = rehearsed_then_done(&journey, "recover", to(&operation, "closed")).await;
    assert_eq!(done["after"]["status"], "CLOSED", "{done}");
    assert_eq!((journey.binding_of("alice", "db").await.as_str(), used(&journey).await), ("CLOSED", 0));
    assert_eq!(journey.world.count("merge_batch_request").await, 0);
    assert_eq!(journey.world.count("outbox WHERE dedup_key LIKE 'request.withdrawn:%'").await, 1);
    already(&journey, "recover", to(&operation, "closed")).await;
    refused(&journey, "recover", to(&operation, "waiting"), "is CLOSED").await;
    journey.world.admitted(grant("alice", "db")).await;
    journey.world.assert_invariants().await;
}

/// A request that was convicted although the forge has merged it.
async fn convicted_yet_merged(journey: &Journey) {
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    until("the merge", async || {
        let last = journey.forge.merge_requests().last().map(|one| one.state == MrState::Merged);
        (last == Some(true)).then_some(())
    })
    .await;
    convict(&journey.world, batch).await;
}

#[tokio::test]
async fn a_failed_request_on_the_target_branch_can_only_be_merged() {
    let journey = counted().await;
    let granted = journey.world.admitted(grant("alice", "db")).await;
    convicted_yet_merged(&journey).await;
    refused(&journey, "recover", to(&granted, "closed"), "is on the target branch by commit").await;
    let done = rehearsed_then_done(&journey, "recover", to(&granted, "merged")).await;
    assert_eq!((&done["after"]["status"], &done["after"]["code"]), (&json!("MERGED"), &json!("recovered")), "{done}");
    assert_eq!((journey.binding_of("alice", "db").await.as_str(), used(&journey).await), ("ACTIVE", 1));
    already(&journey, "recover", to(&granted, "merged")).await;
    journey.world.assert_invariants().await;
    let taken_back = journey.world.admitted(revoke("alice", "db")).await;
    convicted_yet_merged(&journey).await;
    refused(&journey, "recover", to(&taken_back, "closed"), "is on the target branch by commit").await;
    rehearsed_then_done(&journey, "recover", to(&taken_back, "merged")).await;
    assert_eq!((journey.binding_of("alice", "db").await.as_str(), used(&journey).await), ("CLOSED", 0));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn no_request_is_recovered_while_the_forge_is_unavailable() {
    let journey = Journey::new().await;
    let operation = journey.world.admitted(grant("alice", "db")).await;
    convicted_yet_merged(&journey).await;
    let before = journey.world.snapshot().await;
    for wish in ["closed", "merged"] {
        let answer = order_by(&super::costly::batches::silent(&journey), "recover", to(&operation, wish)).await;
        assert_eq!(answer["outcome"], "refused", "{answer}");
        assert!(answer["reason"].as_str().expect("a reason").contains("it is unknown whether"), "{answer}");
    }
    assert_eq!(journey.world.snapshot().await, before);
}

#[tokio::test]
async fn a_withdrawn_failed_request_cannot_be_retried() {
    let journey = Journey::new().await;
    let operation = failed_grant(&journey.world).await;
    journey.world.sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    refused(&journey, "recover", to(&operation, "waiting"), "is closed; open it").await;
    journey.world.sql("UPDATE merge_partition SET closed_at = NULL", ()).await;
    assert!(matches!(journey.world.run(&withdraw(&operation)).await, WithdrawOutcome::Noted { .. }));
    refused(&journey, "recover", to(&operation, "waiting"), "was withdrawn by its requester").await;
    rehearsed_then_done(&journey, "recover", to(&operation, "closed")).await;
    let unknown = OperationId::new();
    refused(&journey, "recover", to(&unknown, "closed"), "there is no request").await;
    refused(&journey, "recover", to(&unknown, "elsewhere"), "waiting, closed or merged").await;
    refused(&journey, "recover", json!({ "operation_id": unknown }), "to is missing").await;
    journey.world.assert_invariants().await;
}

fn recover(operation: &OperationId, version: u64) -> Recover {
    Recover { operation: operation.clone(), version, to: RecoverTo::Closed, actor: principal("operator") }
}

#[tokio::test]
async fn a_request_is_recovered_once_and_only_if_unchanged() {
    let world = World::new().await;
    let operation = failed_grant(&world).await;
    let version: u64 = world.scalar("SELECT version FROM operation", ()).await;
    let before = world.snapshot().await;
    assert_eq!(world.run(&recover(&operation, version - 1)).await, RecoverOutcome::Preempted);
    assert_eq!(world.snapshot().await, before);
    let store = world.store_patient(4);
    let mut closing = Vec::new();
    for _ in 0..8 {
        let store = store.clone();
        let transaction = recover(&operation, version);
        closing.push(tokio::spawn(async move { store.run(&transaction).await.expect("an outcome") }));
    }
    let mut recovered = 0;
    for one in closing {
        recovered += u32::from(one.await.expect("no panic") == RecoverOutcome::Recovered);
    }
    assert_eq!(recovered, 1);
}

#[tokio::test]
async fn a_request_is_recovered_once_after_a_lost_commit() {
    for cut in [Cut::BeforeServer, Cut::AfterServer] {
        let journey = Journey::new().await;
        let operation = failed_grant(&journey.world).await;
        let (store, proxy) = journey.world.store_behind(cut, 1).await;
        let relay = pipeline::relay::Relay { store, ..journey.runner(|_| {}) };
        let answer = order_by(&relay, "recover", to(&operation, "waiting")).await;
        assert_eq!((&answer["outcome"], &answer["after"]["status"]), (&json!("done"), &json!("WAITING")), "{cut:?}: {answer}");
        assert_eq!((proxy.left(), journey.world.count("audit_record WHERE action = 'recover'").await), (0, 1));
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_recovered_merge_starts_the_time_until_a_review() {
    let world = World::new().await;
    let operation = failed_grant(&world).await;
    world.age(2).await;

    let version = world.scalar("SELECT version FROM operation", ()).await;
    let merged = Recover { to: RecoverTo::Merged { commit: "b".repeat(40) }, ..recover(&operation, version) };
    assert_eq!(world.run(&merged).await, RecoverOutcome::Recovered);
    assert_eq!(world.count("binding WHERE unreviewed_since > CURRENT_TIMESTAMP(6) - INTERVAL 1 DAY").await, 1);
}
