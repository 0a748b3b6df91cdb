//! No priority, retry or recovery puts an older value over a newer one.

use model::request::{Change, Request};
use model::state::{Action, FailCause};
use muster_tests::probes::{At, Pause};
use muster_tests::*;
use serde_json::json;
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::settle::recover::{RecoverOutcome, RecoverTo};

use super::{failed, merged, outdated, recovery, round, state, tag};

/// Sets the tag of the shop, with a subject of its own.
fn build(value: &str, action: Action) -> Request {
    let request = tag(value);
    let change = request.change.as_ref().map(|change| Change::of(action, change.writes().clone()));
    Request { subject: subject(value), action, change, ..request }
}

#[tokio::test]
async fn a_priority_does_not_overtake_an_older_value_in_a_long_waiting_set() {
    let whole_file = json!({ "files": [{ "path": "access/apps/shop.yaml", "content": "tag: v2", "base": "0".repeat(64) }] });
    let whole_file = request(&json!({ "subject_id": "shop", "target_key": "production", "action": "change", "change": whole_file }));
    for (others, newer) in [(0, tag("v2")), (20, build("v2", Action::Grant)), (20, whole_file)] {
        let world = World::new().await;
        world.sql("UPDATE merge_partition SET max_requests = 1", ()).await;
        let _ = world.run(&admit_group((0..others).map(|number| grant(&format!("person-{number}"), "db")))).await;
        let older = world.admitted(set("shop", &[("tag", "v1"), ("replicas", "2")])).await;
        let newer = world.admitted(Request { priority: 9, ..newer }).await;
        let first = merged(&world).await;
        assert!(first != [newer] && (others > 0 || first == [older]), "{others} others");
    }
}

#[tokio::test]
async fn a_failed_or_rejected_request_does_not_wait_again_after_a_newer_value() {
    for (action, cause) in
        [Action::Change, Action::Grant].into_iter().flat_map(|one| [(one, FailCause::Content), (one, FailCause::Rejected)])
    {
        let world = World::new().await;
        let older = failed(&world, build("v2", action), cause).await;
        let newer = world.admitted(build("v3", action)).await;
        let (batch, _) = round(&world).await.expect("a batch");
        let refused = RecoverOutcome::Outdated { by: newer.clone() };
        assert_eq!(world.run(&recovery(&world, &older, RecoverTo::Waiting).await).await, refused, "{action} in a batch");
        let _ = world.run(&succeed(batch, "settler")).await;
        assert_eq!(world.run(&recovery(&world, &older, RecoverTo::Waiting).await).await, refused, "{action} merged");
        if cause == FailCause::Content {
            let _ = world.run(&recovery(&world, &older, RecoverTo::Retried).await).await;
            assert_eq!(state(&world, &older).await, outdated());
        }
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_request_waits_again_after_older_values_and_newer_ones_of_other_places() {
    for (cause, first) in [(FailCause::Content, tag("v0")), (FailCause::Rejected, build("v0", Action::Grant))] {
        let world = World::new().await;
        world.admitted(first).await;
        merged(&world).await;
        let older = failed(&world, tag("v1"), cause).await;
        world.admitted(set("shop", &[("replicas", "2")])).await;
        merged(&world).await;
        let waiting = world.admitted(build("v2", Action::Change)).await;
        assert_eq!(world.run(&recovery(&world, &older, RecoverTo::Waiting).await).await, RecoverOutcome::Recovered);
        assert_eq!([merged(&world).await, merged(&world).await], [[older], [waiting]]);
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn no_round_claims_the_newer_request_while_the_older_one_is_recovered() {
    let world = World::new().await;
    let older = failed(&world, build("v1", Action::Change), FailCause::Content).await;
    world.admitted(build("v2", Action::Change)).await;
    let pause = Pause::new("recover", At::Named("recover.reset_kept_row"));
    let store = world.store_probed(pause.clone());
    let transaction = recovery(&world, &older, RecoverTo::Waiting).await;
    let recovering = tokio::spawn(async move { store.run(&transaction).await });
    pause.reached().await;
    assert_eq!(world.run(&claim("meanwhile")).await, ClaimOutcome::Contended);
    pause.release();
    assert_eq!(recovering.await.expect("no panic").expect("an outcome"), RecoverOutcome::Recovered);
    assert_eq!(merged(&world).await, [older]);
}

#[tokio::test]
async fn a_change_does_not_wait_again_when_newer_changes_may_be_purged() {
    for action in [Action::Change, Action::Grant] {
        let world = World::new().await;
        let older = failed(&world, build("v1", action), FailCause::Content).await;
        world.sql("UPDATE operation SET updated_at = updated_at - INTERVAL 30 DAY", ()).await;
        assert_eq!(world.run(&recovery(&world, &older, RecoverTo::Waiting).await).await, RecoverOutcome::TooLate, "{action}");
    }
}
