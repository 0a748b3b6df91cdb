//! Every way in which a change can end. Its access changes only if the change lands.

use model::ids::{BatchId, OperationId, Principal};
use model::state::FailCause;
use muster_tests::{World, begin_fail, expire, fail, principal, succeed, withdraw};
use shared::transactions::admit::withdraw::WithdrawOutcome;
use shared::transactions::settle::reconcile_late_merge::{ReconcileLateMerge, ReconcileLateMergeOutcome};
use shared::transactions::settle::recover::{Recover, RecoverOutcome, RecoverTo};

use super::*;

const LATER: &str = "2099-01-01T00:00:00Z";

/// Ann has the access until 2098, and a change of it waits.
pub(super) async fn changing() -> (World, OperationId) {
    let world = World::new().await.with_target("db", "default", Some(1)).await;
    world.admitted(access("reader", Some("2098-01-01T00:00:00Z"))).await;
    let _ = world.run(&succeed(world.claimed("grant").await, "settler")).await;
    let change = world.admitted(access("admin", Some(LATER))).await;
    (world, change)
}

/// State of the access, year of its end, whether this change made it, whether a request is under way, and the used seats.
pub(super) async fn stands(world: &World, change: &OperationId) -> String {
    let sql = "SELECT CONCAT_WS(' ', b.status, IF(b.expires_at <= b.updated_at, 'expired', COALESCE(YEAR(b.expires_at), '-')), IF(b.granted_by_operation_id = ?, 'changed', 'as it was'), \
                   IF(b.operation_id = b.granted_by_operation_id, 'at rest', 'under way'), t.used) FROM binding b JOIN target t USING (target_key)";
    world.assert_invariants().await;
    world.scalar(sql, (change,)).await
}

pub(super) async fn failed(world: &World, batch: BatchId, cause: FailCause) {
    let _ = world.run(&begin_fail(batch, cause)).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

pub(super) async fn late_merge(world: &World, batch: BatchId) {
    let transaction = ReconcileLateMerge { batch, by: "sweep".to_owned(), merge_sha: "b".repeat(40), missing: Vec::new() };
    assert_eq!(world.run(&transaction).await, ReconcileLateMergeOutcome::Reconciled { members: 1 });
}

const AS_IT_WAS: &str = "2 2098 as it was at rest 1";

#[tokio::test]
async fn a_withdrawn_or_expired_change_does_not_alter_the_access() {
    let (world, change) = changing().await;
    assert_eq!(stands(&world, &change).await, "2 2098 as it was under way 1");
    assert_eq!(world.run(&withdraw(&change)).await, WithdrawOutcome::Withdrawn);
    assert_eq!(stands(&world, &change).await, AS_IT_WAS);
    let change = world.admitted(access("admin", Some(LATER))).await;
    world.sql("UPDATE operation SET expires_at = CURRENT_TIMESTAMP(6) WHERE operation_id = ?", (&change,)).await;
    assert_eq!(world.run(&expire(&change)).await, WithdrawOutcome::Withdrawn);
    assert_eq!(stands(&world, &change).await, AS_IT_WAS);
}

#[tokio::test]
async fn a_change_in_a_failed_batch_does_not_alter_the_access() {
    for (cause, status) in [(FailCause::Rejected, 4), (FailCause::Content, 4), (FailCause::Infrastructure, 1)] {
        let (world, change) = changing().await;
        failed(&world, world.claimed("change").await, cause).await;
        assert_eq!(world.scalar::<i64>("SELECT status FROM operation WHERE operation_id = ?", (&change,)).await, status, "{cause}");
        let stood = if status == 1 { "2 2098 as it was under way 1" } else { AS_IT_WAS };
        assert_eq!(stands(&world, &change).await, stood, "{cause}");
    }
}

#[tokio::test]
async fn a_change_that_is_withdrawn_too_late_expires_at_once() {
    let (world, change) = changing().await;
    let batch = world.claimed("change").await;
    let _ = world.run(&withdraw(&change)).await;
    let _ = world.run(&succeed(batch, "settler")).await;
    assert_eq!(stands(&world, &change).await, "2 expired changed at rest 1");
    let view = shared::read::admit::requests::request(&world.store(), &change).await.expect("an answer").expect("a request");
    assert!(view.withdrawal().expect("words").contains("restores the earlier state"));
}

#[tokio::test]
async fn a_change_that_merges_after_its_batch_failed_is_applied() {
    for cause in [FailCause::Infrastructure, FailCause::Rejected, FailCause::Content] {
        let (world, change) = changing().await;
        let batch = world.claimed("change").await;
        failed(&world, batch, cause).await;
        late_merge(&world, batch).await;
        let stood = stands(&world, &change).await;
        assert!(stood.starts_with("2 2099 changed"), "{cause}: {stood}");
        assert_eq!(binding(&world, &change).await.0, "ACTIVE");
    }
}

#[tokio::test]
async fn a_late_merge_of_an_older_change_does_not_undo_a_newer_one() {
    let (world, older) = changing().await;
    let batch = world.claimed("change").await;
    failed(&world, batch, FailCause::Rejected).await;
    let newer = world.admitted(access("owner", None)).await;
    let _ = world.run(&succeed(world.claimed("newer").await, "settler")).await;
    late_merge(&world, batch).await;
    assert_eq!(stands(&world, &newer).await, "2 2098 changed at rest 1");
    assert_eq!(stands(&world, &older).await, "2 2098 as it was at rest 1");
}

async fn reopened(world: &World, change: &OperationId) -> RecoverOutcome {
    let version = world.scalar("SELECT version FROM operation WHERE operation_id = ?", (change,)).await;
    let actor = principal(muster_tests::OPERATOR);
    world.run(&Recover { operation: change.clone(), version, to: RecoverTo::Waiting, actor }).await
}

#[tokio::test]
async fn a_rejected_change_can_be_reopened_if_the_access_is_unchanged() {
    let (world, change) = changing().await;
    failed(&world, world.claimed("change").await, FailCause::Content).await;
    world.sql("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    assert_eq!(reopened(&world, &change).await, RecoverOutcome::NoSeat);
    world.sql("UPDATE target SET closed_at = NULL", ()).await;
    assert_eq!(reopened(&world, &change).await, RecoverOutcome::Recovered);
    assert_eq!(stands(&world, &change).await, "2 2098 as it was under way 1");
    failed(&world, world.claimed("again").await, FailCause::Rejected).await;
    let newer = world.admitted(access("owner", None)).await;
    assert_eq!(reopened(&world, &change).await, RecoverOutcome::RelationshipTaken);
    let _ = world.run(&succeed(world.claimed("newer").await, "settler")).await;
    assert_eq!(reopened(&world, &change).await, RecoverOutcome::RelationshipTaken);
    assert_eq!(stands(&world, &newer).await, "2 2098 changed at rest 1");
}

#[tokio::test]
async fn a_waiting_extension_delays_the_expiry_by_a_day() {
    let (world, change) = changing().await;
    let expiry = || muster_tests::Admit {
        principal: Principal::expiry(),
        ..admit(Request::expiry_revoke(muster_tests::subject("ann"), muster_tests::target("db")))
    };
    world.sql("UPDATE binding SET expires_at = CURRENT_TIMESTAMP(6) - INTERVAL 23 HOUR", ()).await;
    assert_eq!(world.run(&expiry()).await.name(), "binding_held");
    assert_eq!(binding(&world, &change).await.0, "CHANGING");
    world.sql("UPDATE binding SET expires_at = CURRENT_TIMESTAMP(6) - INTERVAL 25 HOUR", ()).await;
    assert_eq!(world.run(&expiry()).await.name(), "admitted");
    assert_eq!(binding(&world, &change).await.0, "REVOKING");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_change_without_an_extension_does_not_delay_the_expiry() {
    let (world, change) = changing().await;
    world.sql("UPDATE binding SET expires_at = CURRENT_TIMESTAMP(6)", ()).await;
    world.sql("UPDATE operation SET expires_at = CURRENT_TIMESTAMP(6) WHERE operation_id = ?", (&change,)).await;
    let revoke = Request::expiry_revoke(muster_tests::subject("ann"), muster_tests::target("db"));
    let transaction = muster_tests::Admit { principal: Principal::expiry(), ..admit(revoke) };
    assert_eq!(world.run(&transaction).await.name(), "admitted");
    world.assert_invariants().await;
}
