//! A change of which only some places have a later value.

use muster_tests::rules::person;
use muster_tests::*;
use serde_json::json;
use shared::state::FailCause;
use shared::transactions::admit::AdmitOutcome;

use super::incidents::{assert_ends, by_hand, sent, shop, text};
use super::{SHOP, by_person, failed, job};
use crate::http::Api;
use crate::places::file;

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
async fn a_change_does_not_land_in_part_if_it_would_lose_a_condition_or_damage_a_later_value() {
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
        let refused =
            AdmitOutcome::PartlyLate { sequence: 12, operation: later, is_merged: true, without_value: vec![format!("{SHOP} {place}")] };
        assert_eq!(journey.world.run(&admit(build(10, edits))).await, refused);
    }
}
