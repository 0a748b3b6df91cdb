//! Processes share the state of the forge, and operators can read it.

use local::gitlab::{Fault, RateLimits};
use model::state::{ForgeState, Trigger};
use muster_tests::deadline::{until, within};
use muster_tests::forge::PROJECT;
use muster_tests::grant;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::probes::{At, Pause};
use pipeline::forge::ProjectRef;
use serde_json::{Value, json};
use shared::read::admit::requests::request;
use shared::read::operate::waits::waits_for;
use shared::transactions::sweep::note_forge::{Budget, ForgeCondition, NoteForge, NoteForgeOutcome};

/// Every route of the stand-in.
const ANY: &str = "/api/";
const LIMITED_S: u64 = 45;

async fn status(journey: &Journey) -> Value {
    let answer = ops::handle(&journey.relay, json!({ "action": "status" }), stop_at()).await.expect("the database answers");
    answer["status"]["forges"].clone()
}

fn note(state: ForgeState, hold_s: u64) -> NoteForge {
    NoteForge { forge: "https://gitlab.example/".to_owned(), condition: ForgeCondition { state, hold_s, ..ForgeCondition::default() } }
}

#[tokio::test]
async fn a_rate_limit_stops_all_functions_and_is_in_the_status() {
    let journey = Journey::new().await;
    assert_eq!(status(&journey).await, json!([]));
    let request = journey.world.admitted(grant("alice", "db")).await;
    for method in ["GET", "POST"] {
        journey.forge.inject(Fault::rate_limited(method, ANY, Some(LIMITED_S)).times(1_000_000));
    }
    journey.claimed().await;
    assert!(journey.relay.forge.calls() > 0, "the round asked the forge");
    let shown = status(&journey).await;
    assert_eq!((shown[0]["state"].as_str(), &shown[0]["budget"]), (Some("LIMITED"), &json!({ "left": 0, "limit": 2000 })), "{shown}");
    assert!(shown[0]["until"].is_string() && shown[0]["detail"].as_str().is_some_and(|detail| detail.contains("45 s")), "{shown}");
    // Another process makes no call, although GitLab would answer now.
    journey.forge.clear_faults();
    let other = journey.runner(|_| {});
    let _ = sweep::handle(&other, json!({}), stop_at()).await.expect("a sweep always answers");
    assert_eq!(other.forge.calls(), 0);
    assert_eq!(journey.status_of(&request).await, "IN_BATCH");
    // The hold is over for later processes.
    until("the merge after the limit", async || {
        let later = journey.runner_in(120).await;
        let _ = sweep::handle(&later, json!({}), stop_at()).await.expect("a sweep always answers");
        (journey.status_of(&request).await == "MERGED").then_some(())
    })
    .await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_process_does_not_store_the_hold_of_another_again() {
    let journey = Journey::new().await;
    let relay = &journey.relay;
    let of_another = ForgeCondition { state: ForgeState::Limited, hold_s: LIMITED_S, ..ForgeCondition::default() };

    // Work beside this one has read the hold. In the database, it is over now.
    relay.under_one_circuit(async { relay.forge.heed(&of_another) }).await;

    assert_eq!(status(&journey).await, json!([]));
}

#[tokio::test]
async fn only_the_hourly_limit_of_gitlab_holds_rounds_back() {
    let journey = Journey::new().await;
    let project = ProjectRef::new(PROJECT, None, "main");
    let reason_after = async |calls| {
        journey.forge.end_minute();
        journey.forge.use_calls(calls);
        journey.relay.forge.target_head(&project).await.expect("the limit allows this call");
        journey.relay.budget_forbids(Trigger::FollowUp).await.expect("the database answers")
    };
    journey.forge.set_rate_limits(Some(RateLimits::FREE_PLAN));
    assert_eq!(reason_after(98).await, None);

    journey.forge.use_calls(4_850);
    let reason = reason_after(0).await;
    assert_eq!(reason.as_deref(), Some("GitLab's rate limit allows 50 more of 5000 calls, so a later round claims"));
}

#[tokio::test]
async fn a_waiting_request_names_a_low_budget_and_promises_no_time() {
    let journey = Journey::new().await;
    let world = &journey.world;
    world.admitted(grant("ann", "db")).await;
    crate::places::finish(&journey).await;
    let id = world.admitted(grant("ben", "db")).await;
    let waiting = request(&journey.relay.store, &id).await.expect("the database answers").expect("a request");

    let names_limit_in = async |seconds| {
        let waits = waits_for(&world.store_in(seconds).await, &waiting).await.expect("the database answers").expect("it waits");
        assert_eq!(waits.reason.contains("rate limit"), waits.about_s.is_none(), "{waits:?}");
        waits.about_s.is_none()
    };
    let project = ProjectRef::new(PROJECT, None, "main");
    let leave_nine_calls_of = async |limits| {
        journey.forge.set_rate_limits(Some(limits));
        journey.forge.use_calls(990);
        let relay = journey.runner(|_| {});
        relay.under_one_circuit(relay.forge.target_head(&project)).await.expect("the limit allows this call");
    };

    leave_nine_calls_of(RateLimits { calls_a_minute: 1_000, calls_an_hour: 100_000, minute_s: 3_600 }).await;
    assert_eq!(status(&journey).await[0]["budget"]["limit"], 1_000);
    assert!(!names_limit_in(0).await, "the limit of a minute holds no round back");

    leave_nine_calls_of(RateLimits { calls_a_minute: 100_000, calls_an_hour: 1_000, minute_s: 3_600 }).await;
    assert_eq!((names_limit_in(0).await, names_limit_in(600).await), (true, false));
    let why = ops::handle(&journey.relay, json!({ "action": "why", "operation_id": id }), stop_at()).await.expect("the database answers");
    assert!(why.to_string().contains("rate limit"), "{why}");

    world.sql("UPDATE forge_circuit SET state = 3, until_at = noted_at - INTERVAL 1 HOUR, detail = 'no answer'", ()).await;
    assert!(!names_limit_in(0).await, "an outage that has ended is no limit");
}

#[tokio::test]
async fn a_pause_of_forge_calls_can_be_extended_but_not_shortened() {
    let journey = Journey::new().await;
    let world = &journey.world;
    assert_eq!(world.run(&note(ForgeState::Limited, 40)).await, NoteForgeOutcome::Noted);
    for lesser in [note(ForgeState::Down, 10), note(ForgeState::Closed, 0)] {
        let before = world.snapshot().await;
        assert_eq!(world.run(&lesser).await, NoteForgeOutcome::Unchanged, "{lesser:?}");
        assert_eq!(world.snapshot().await, before, "{lesser:?}");
    }
    assert_eq!(world.run(&note(ForgeState::Down, 50)).await, NoteForgeOutcome::Noted);
    let shown = status(&journey).await;
    assert_eq!((shown[0]["state"].as_str(), shown[0]["budget"].is_null()), (Some("DOWN"), true), "{shown}");
    // After its end, an answer ends the hold and shows the rest of the limit.
    let later = world.store_in(60).await;
    let mut answered = note(ForgeState::Closed, 0);
    answered.condition.budget = Some(Budget { left: 7, limit: 600 });
    assert_eq!(later.run(&answered).await.expect("an outcome"), NoteForgeOutcome::Noted);
    let shown = status(&journey).await;
    assert_eq!((shown[0]["state"].as_str(), &shown[0]["budget"]), (Some("CLOSED"), &json!({ "left": 7, "limit": 600 })), "{shown}");
    assert!(shown[0]["until"].is_null() && shown[0]["detail"].is_null(), "{shown}");
}

#[tokio::test]
async fn the_longer_of_two_simultaneous_pauses_is_kept() {
    let journey = Journey::new().await;
    let pause = Pause::new("note_forge", At::Named("note_forge.insert_unknown_forge"));
    let store = journey.world.store_probed(pause.clone());
    let late = tokio::spawn(async move { store.run(&note(ForgeState::Down, 3_000)).await });
    pause.reached().await;
    assert_eq!(journey.world.run(&note(ForgeState::Limited, 30)).await, NoteForgeOutcome::Noted);
    pause.release();
    assert_eq!(within("the late one", late).await.expect("no panic").expect("no raw error"), NoteForgeOutcome::Noted);
    assert_eq!(journey.world.count("forge_circuit WHERE state = 3 AND until_at > CURRENT_TIMESTAMP(6) + INTERVAL 1000 SECOND").await, 1);
}
