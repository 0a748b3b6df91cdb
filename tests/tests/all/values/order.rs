//! No priority, retry or recovery puts an older value over a newer one.

use model::request::{Change, Request};
use model::state::{Action, FailCause};
use muster_tests::probes::{At, Pause};
use muster_tests::*;
use serde_json::{Value, json};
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

/// A change of these places in the file of the shop. `null` stands for the whole file.
fn of_places(by: &str, places: &Value) -> Request {
    let edit = |at: &Value| json!({ "path": super::SHOP, "at": at, "set": by });
    let change = match places.as_array() {
        Some(places) => json!({ "edits": places.iter().map(edit).collect::<Value>() }),
        None => json!({ "files": [{ "path": super::SHOP, "content": "tag: v2", "base": "0".repeat(64) }] }),
    };
    request(&json!({ "subject_id": by, "target_key": "production", "action": "change", "change": change }))
}

#[tokio::test]
async fn a_recovery_meets_each_newer_change_that_may_have_its_place() {
    let pairs = [
        json!([[["shop", "tag"]], [["shop", "tag"]]]),
        json!([[["shop", "tag"]], [["shop"], ["kiosk", "size"]]]),
        json!([[["shop", "tag"]], null]),
        json!([[["images", "shop"]], [["images", { "name": "kiosk" }, "tag"]]]),
        json!([[["images", { "name": "shop" }, "tag"]], [["images", { "name": "shop" }, "tag"]]]),
        json!([[["images", { "name": "shop" }, "tag"]], [["images", { "id": 7 }, "tag"]]]),
        json!([[["a \"b\" é", { "x.y": "z" }, "tag"]], [["a \"b\" é", { "x.y": "z" }, "tag"]]]),
    ];
    for (first, second) in pairs.iter().flat_map(|pair| [(&pair[0], &pair[1]), (&pair[1], &pair[0])]) {
        let world = World::new().await;
        let older = failed(&world, of_places("older", first), FailCause::Rejected).await;
        let by = world.admitted(of_places("newer", second)).await;
        merged(&world).await;
        let outcome = world.run(&recovery(&world, &older, RecoverTo::Waiting).await).await;
        assert_eq!(outcome, RecoverOutcome::Outdated { by }, "{first} {second}");
    }
}

#[tokio::test]
async fn a_recovery_reads_no_mark_of_other_keys_or_items() {
    let pairs = [
        json!([[["apps", "shop", "tag"], ["apps", "shop", "size"]], [["apps", "kiosk", "tag"], ["apps", "ledger"]]]),
        json!([[["images", { "name": "shop" }, "tag"]], [["images", { "name": "kiosk" }, "tag"]]]),
    ];
    for pair in pairs {
        let world = World::new().await;
        let older = failed(&world, of_places("older", &pair[0]), FailCause::Rejected).await;
        let newer = world.admitted(of_places("newer", &pair[1])).await;
        merged(&world).await;
        world.sql("UPDATE place_mark SET terms = 'unreadable' WHERE operation_id = ?", (&newer,)).await;
        assert_eq!(world.run(&recovery(&world, &older, RecoverTo::Waiting).await).await, RecoverOutcome::Recovered, "{pair}");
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
