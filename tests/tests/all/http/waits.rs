//! A requester reads why a request waits and about how long, and what to do after it failed.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::Principal;
use model::state::FailCause;
use muster_tests::journey::Journey;
use muster_tests::{World, begin_fail, fail, record_merge_request, succeed};
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::read::admit::requests::request;
use shared::read::operate::waits::waits_for;

use crate::http::{ALICE, Api, BOB};

async fn shown(api: &Api, who: &str, id: &str) -> Value {
    api.get(who, &format!("/requests/{id}")).await.body
}

#[tokio::test]
async fn a_waiting_request_shows_what_it_waits_for() {
    let world = World::new().await;
    let api = Api::of(&world);
    let landed = api.grant(ALICE, "first").await;
    let _ = world.run(&succeed(world.claimed("round-0").await, "settler")).await;
    assert_eq!(shown(&api, ALICE, &landed).await.get("waits"), None);
    world.sql("UPDATE merge_batch SET created_at = settled_at - INTERVAL 300 SECOND", ()).await;
    let id = api.grant(ALICE, "ann").await;
    let waits = async || shown(&api, ALICE, &id).await["waits"].clone();
    assert_eq!(waits().await, json!({ "for": "next_round", "reason": "the next round takes the request", "about_s": 300, "position": 1 }));
    world.sql("UPDATE merge_partition SET pause_reason = 'a release', pause_by = 'olga'", ()).await;
    let paused = waits().await;
    assert!(paused["for"] == "paused" && paused["about_s"].is_null(), "{paused}");
    assert_eq!([&paused["paused_by"], &paused["pause_reason"]], ["olga", "a release"]);
    for (by, reason) in [(Principal::muster().as_str(), "batch 3 was merged: http://forge/3"), ("olga", "the audit found broken: I1")] {
        world.sql("UPDATE merge_partition SET pause_by = ?, pause_reason = ?, pause_cause = 'fault'", (by, reason)).await;
        let paused = waits().await;
        assert_eq!([&paused["paused_by"], &paused["pause_reason"]], ["Muster", "it has found a fault, which an operator must check"]);
    }
    world.sql("UPDATE merge_partition SET pause_reason = NULL, pause_by = NULL", ()).await;
    let batch = world.claimed("round-1").await;
    assert_eq!(waits().await["for"], "pipeline");
    let later = api.grant(BOB, "ben").await;
    let behind = shown(&api, BOB, &later).await["waits"].clone();
    assert!(
        behind["for"] == "batch_before" && behind["about_s"].as_u64().is_some_and(|seconds| (300..=600).contains(&seconds)),
        "{behind}"
    );
    let _ = world.run(&record_merge_request(batch, 5)).await;
    world.sql("UPDATE merge_batch SET step = 'waits_for_approval' WHERE status = 1", ()).await;
    assert_eq!((waits().await["for"].clone(), waits().await["about_s"].clone()), (json!("people"), Value::Null));
    world.sql("UPDATE merge_batch SET step = 'waits_for_target' WHERE status = 1", ()).await;
    assert_eq!(shown(&api, BOB, &later).await["waits"]["for"], "target_red");
}

#[tokio::test]
async fn the_position_follows_age_and_priority_and_ends_with_the_claim() {
    let world = World::new().await;
    let api = Api::of(&world);
    let position = async |who: &str, id: &str| shown(&api, who, id).await["waits"].get("position").and_then(Value::as_u64);
    let first = api.grant(ALICE, "ann").await;
    let second = api.grant(BOB, "ben").await;
    assert_eq!((position(ALICE, &first).await, position(BOB, &second).await), (Some(1), Some(2)));
    let urgent = json!({ "subject_id": "cy", "target_key": "db", "action": "grant", "priority": 9 });
    let urgent = api.post(BOB, "urgent", &urgent).await.text("operation_id");
    assert_eq!((position(BOB, &urgent).await, position(ALICE, &first).await), (Some(1), Some(2)));
    world.claimed("round-1").await;
    assert_eq!(position(ALICE, &first).await, None);

    let expired = api.grant(ALICE, "dan").await;
    world.sql("UPDATE merge_batch_request SET expires_at = CURRENT_TIMESTAMP(6) WHERE batch_id IS NULL", ()).await;
    assert_eq!(shown(&api, ALICE, &expired).await["waits"]["warning"], "the request has expired, so Muster will reject it");
}

#[tokio::test]
async fn a_part_of_an_id_finds_only_requests_that_the_caller_may_see() {
    let world = World::new().await;
    let api = Api::of(&world);
    let own = api.grant(ALICE, "ann").await;
    for part in [&own[..30], &own[28..]] {
        assert_eq!(api.get(ALICE, &format!("/requests?id={part}")).await.each("requests", "operation_id"), [own.as_str()]);
        assert_eq!(api.get(BOB, &format!("/requests?id={part}")).await.body, json!({ "requests": [], "next_cursor": null }));
    }
    for wrong in ["id=abc", "id=%25%25%25%25", "id=abcd&status=WAITING"] {
        assert_eq!(api.get(ALICE, &format!("/requests?{wrong}")).await.status, 400, "{wrong}");
    }
    world.add_history(1_000).await;
    assert_eq!(api.get(ALICE, "/requests?id=0188").await.status, 400, "too many ids begin so");
}

#[tokio::test]
async fn a_claimed_request_does_not_wait_for_the_end_of_its_own_batch() {
    let world = World::with_waiting(1).await;
    let store = world.store();
    let read = request(&store, &world.waiting[0]).await.expect("a database").expect("a request");
    world.claimed("round-1").await;
    let waits = waits_for(&store, &read).await.expect("a database").expect("a reason");
    assert_eq!(waits.code, "pipeline", "{waits:?}");
}

#[tokio::test]
async fn a_batch_failure_is_not_shown_as_the_failure_of_each_request() {
    let world = World::new().await;
    let api = Api::of(&world);
    let own = api.grant(ALICE, "ann").await;
    let _ = api.grant(BOB, "ben").await;
    let batch = world.claimed("round-1").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    let waiting = shown(&api, ALICE, &own).await;
    assert_eq!((&waiting["status"], &waiting["waits"]["for"]), (&json!("WAITING"), &json!("division")), "{waiting}");
    assert!(waiting["message"].as_str().is_some_and(|message| message.contains("maybe because of another request")), "{waiting}");
    world.claimed("round-2").await;
    let again = shown(&api, ALICE, &own).await;
    assert_eq!((&again["status"], &again["code"], &again["message"]), (&json!("IN_BATCH"), &Value::Null, &Value::Null), "{again}");
}

#[tokio::test]
async fn a_failed_request_tells_the_requester_what_to_do() {
    let journey = Journey::new().await;
    let api = Api::of(&journey.world);
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(50)));
    let id = api.grant(ALICE, "ann").await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Failed).await;
    let failed = shown(&api, ALICE, &id).await;
    assert!(failed["next"].as_str().is_some_and(|next| next.contains("send the grant again with a new Idempotency-Key")), "{failed}");
    let again = api.post(ALICE, "another-key", &crate::http::grant_body("ann")).await;
    assert_eq!(again.status, 201, "{again:?}");
    assert_eq!(shown(&api, ALICE, &id).await["status"], "CLOSED");
    journey.world.assert_invariants().await;
}
