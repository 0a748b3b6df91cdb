//! A change of which only some places have a later value.

use model::request::{OrderOptions, Request};
use model::state::FailCause;
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;

use super::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::http::Api;
use crate::places::{file, finish};
use crate::values::{SHOP, by_person, failed, job, merged};

#[tokio::test]
async fn a_late_job_lands_on_the_places_that_have_no_later_value() {
    let journey = shop().await;
    sent(&journey, job(12, &[("tag", "v12")])).await;
    let ann = person("ann");
    let AdmitOutcome::Admitted(late) = journey.world.ask(&ann, job(11, &[("tag", "v11"), ("replicas", "two")])).await else {
        panic!("refused")
    };
    assert_ends(&journey, &late.operation, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("v12", "two"));
    let shown = Api::of(&journey.world).call(&ann, "GET", &format!("/requests/{}", late.operation), None).await;
    assert_eq!(shown.body["skipped"], json!([format!("{SHOP} tag")]), "{shown:?}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn no_run_of_a_job_lands_on_a_place_that_it_has_skipped() {
    let journey = shop().await;
    let build = || job(5, &[("tag", "v5"), ("replicas", "two")]);
    failed(&journey.world, build(), FailCause::Content).await;
    assert_ends(&journey, &sent(&journey, by_person(&[("tag", "fix")])).await, "MERGED").await;
    assert_ends(&journey, &sent(&journey, build()).await, "MERGED").await;
    assert_ends(&journey, &sent(&journey, build()).await, "REJECTED landed_before").await;
    assert_eq!(file(&journey, SHOP), text("fix", "two"));
}

#[tokio::test]
async fn a_job_that_has_landed_on_one_place_still_lands_on_another() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(5, &[("tag", "v5")])).await, "MERGED").await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    assert_ends(&journey, &sent(&journey, job(5, &[("tag", "v5"), ("replicas", "two")])).await, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("hotfix", "two"));
}

#[tokio::test]
async fn no_part_lands_that_would_lose_a_condition_or_damage_a_later_value() {
    let key = |at: &[&str]| json!({ "path": SHOP, "at": at, "set": "x", "create": true });
    let with_condition = json!([{ "path": SHOP, "at": ["image", "tag"], "set": "y", "was": "x" }, key(&["replicas"])]);
    for (edits, place) in [(with_condition, "replicas"), (json!([key(&["image"])]), "image")] {
        let journey = shop().await;
        let build = |number: u64, edits| {
            let change = json!({ "edits": edits });
            request(
                &json!({ "subject_id": format!("s{number}"), "action": "change", "sequence": number, "sequence_of_place": true, "change": change }),
            )
        };
        let later = sent(&journey, build(12, json!([key(&["image", "tag"])]))).await;
        assert_ends(&journey, &sent(&journey, build(11, edits.clone())).await, "REJECTED partly_late").await;
        let refused = AdmitOutcome::PartlyLate {
            sequence: 12,
            operation: later,
            is_merged: true,
            without_value: vec![format!("{SHOP} {place}")],
            doubt: None,
        };
        assert_eq!(journey.world.run(&admit(build(10, edits))).await, refused);
    }
}

#[tokio::test]
async fn a_job_replaces_nothing_on_a_place_that_it_skips() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(9, &[("tag", "v9")])).await, "MERGED").await;
    sent(&journey, by_person(&[("tag", "fix"), ("replicas", "two")])).await;
    sent(&journey, job(7, &[("tag", "v7"), ("replicas", "three")])).await;
    finish(&journey).await;
    assert_eq!(file(&journey, SHOP), text("fix", "three"));
}

#[tokio::test]
async fn a_late_job_keeps_its_number_and_its_hold_on_a_place_that_has_its_value() {
    for holds in [false, true] {
        let journey = shop().await;
        assert_ends(&journey, &sent(&journey, job(7, &[("tag", "v7")])).await, "MERGED").await;
        let mut late = job(6, &[("tag", "v6"), ("replicas", "one")]);
        late.order.hold = holds;
        assert_ends(&journey, &sent(&journey, late).await, "MERGED").await;
        let older = journey.world.run(&admit(job(5, &[("replicas", "five")]))).await;
        assert_eq!(older.name(), if holds { "place_held" } else { "stale_sequence" });
    }
}

#[tokio::test]
async fn a_skipped_place_does_not_hide_a_fix_from_an_older_job() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(9, &[("tag", "v9")])).await, "MERGED").await;
    failed(&journey.world, job(10, &[("tag", "v10")]), FailCause::Content).await;
    let fix = Request { subject: subject("fix"), ..by_person(&[("tag", "fix")]) };
    assert_ends(&journey, &sent(&journey, fix).await, "MERGED").await;
    assert_ends(&journey, &sent(&journey, job(7, &[("tag", "v7"), ("replicas", "two")])).await, "MERGED").await;
    assert_ends(&journey, &sent(&journey, by_person(&[("replicas", "three")])).await, "MERGED").await;
    assert_eq!(journey.world.run(&admit(job(10, &[("tag", "v10")]))).await.name(), "stale_sequence");
}

fn step(number: u64, key: &str) -> Request {
    Request { subject: subject("shop"), order: OrderOptions::default(), ..job(number, &[(key, &format!("v{number}"))]) }
}

#[tokio::test]
async fn a_waiting_step_of_a_build_lands_beside_another_step_of_the_next_build() {
    let journey = shop().await;
    sent(&journey, step(6, "replicas")).await;
    let mut older = step(5, "tag");
    older.order.wait_in_turn = true;
    sent(&journey, older).await;
    finish(&journey).await;
    assert_eq!(file(&journey, SHOP), text("v5", "v6"));
    assert_ends(&journey, &sent(&journey, step(5, "tag")).await, "MERGED").await;
}

#[tokio::test]
async fn an_older_step_learns_of_its_unset_place_after_a_person_replaced_a_build() {
    let world = World::new().await;
    world.admitted(step(7, "tag")).await;
    merged(&world).await;
    world.admitted(step(8, "tag")).await;
    world.admitted(Request { sequence: None, ..step(0, "tag") }).await;
    merged(&world).await;
    world.admitted(by_person(&[("other", "x")])).await;
    assert_eq!(world.run(&admit(step(6, "replicas"))).await.name(), "partly_late");
}
