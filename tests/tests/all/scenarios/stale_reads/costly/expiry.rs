//! The end of a grant takes away only what that grant gave.

use muster_tests::rules::person;
use muster_tests::with_role;
use shared::read::sweep::expiry::{AtEnd, Page, at_end, expired_accesses};

use crate::scenarios::stale_reads::*;

/// The sweep has read the earlier state of Ann, and has only listed Ben.
#[tokio::test]
async fn a_role_that_returns_during_a_sweep_is_not_revoked() {
    let journey = team("ann, ben").await;
    journey.world.admitted(temporary_admin("ann")).await;
    land(&journey, temporary_admin("ben")).await;
    pass_the_end(&journey).await;
    journey.sweep().await;
    let listed = expired_accesses(&journey.relay.store, Page { limit: 1, skip: 0 }).await.expect("a page");

    let report = interrupted(&journey, before("admit"), sweep, finish(&journey)).await;

    assert_eq!((&report["expiry_revokes"], &report["problems"]), (&json!(0), &json!([])));
    assert_eq!(at_end(&journey.relay.store, &listed[0]).await.expect("an answer"), AtEnd::Changed);
    assert_only_readers(&journey, "ann, ben").await;
}

#[tokio::test]
async fn an_access_that_is_extended_during_a_sweep_is_not_revoked() {
    let journey = team("").await;
    land(&journey, until_2098("ann", "reader")).await;
    pass_the_end(&journey).await;

    let report = interrupted(&journey, before("admit"), sweep, land(&journey, endless("ann", "reader"))).await;

    assert_eq!(report["problems"], json!([]));
    assert_only_readers(&journey, "ann").await;
}

/// The sweep runs in the last microsecond of the role that it wants to restore.
#[tokio::test]
async fn an_earlier_role_that_ends_during_a_sweep_does_not_end_the_access() {
    let journey = team("ann").await;
    let world = &journey.world;
    let end_s = world.scalar::<u64>("SELECT UNIX_TIMESTAMP() + 3600", ()).await;
    let end: String = world.scalar("SELECT DATE_FORMAT('1970-01-01' + INTERVAL ? SECOND, '%Y-%m-%dT%T')", (end_s,)).await;
    let writer = json!({ "attributes": { "role": "writer" }, "expires_at": format!("{end}.500001Z"), "temporary": true });
    land(&journey, grant_with("ann", "core", writer)).await;
    land(&journey, temporary_admin("ann")).await;
    world.sql("UPDATE binding SET expires_at = ?", (&end,)).await;

    sweep(&journey.runner(|options| options.session.push(format!("timestamp = {end_s}.5")))).await;

    assert_eq!(journey.binding_of("ann", "core").await, "ACTIVE");
}

#[tokio::test]
async fn the_permanent_role_returns_although_a_new_role_is_in_a_batch_at_the_end() {
    let journey = team("ann").await;
    land(&journey, temporary_admin("ann")).await;
    journey.world.set_rules("rules: [{name: any, actions: [grant], targets: [core], callers: [everyone], roles: ['*']}]").await;
    let asked = journey.world.ask(&person("ann"), with_role("ann", "core", "writer")).await;
    assert!(matches!(asked, shared::transactions::admit::AdmitOutcome::Admitted(_)), "{asked:?}");
    journey.claimed().await;
    pass_the_end(&journey).await;

    journey.sweep().await;
    finish(&journey).await;
    journey.sweep().await;

    assert_only_readers(&journey, "ann").await;
}
