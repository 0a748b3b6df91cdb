//! During a freeze window only revokes are claimed, and everybody can see when it ends.

use model::moment::Moment;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::logged::Lines;
use muster_tests::{World, admit, claim, grant, revoke, succeed};
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::read::claim::waiting::{Prospect, prospect};
use shared::transactions::claim::ClaimOutcome;

use crate::http::{ALICE, Api};

/// The weekend in 2036 on which the clocks in Berlin go forward.
const BEGIN: &str = "2036-03-28T15:00:00.000000Z";
const END: &str = "2036-03-31T06:00:00.000000Z";
const END_LOCAL: &str = "Mon 2036-03-31 08:00 Europe/Berlin";

/// A runner whose clock stands this many seconds after the moment.
fn at(journey: &Journey, moment: &str, seconds: i64) -> Relay {
    let now = Moment::parse(moment).expect("a moment").unix_s() + seconds;
    journey.runner(|options| options.session.push(format!("timestamp = {now}")))
}

async fn order(relay: &Relay, event: Value) -> Value {
    ops::handle(relay, event, stop_at()).await.expect("the database answers")
}

async fn set(journey: &Journey, mut settings: Value) -> Value {
    for (name, value) in [("action", "set_partition"), ("partition", "default"), ("actor", "olga"), ("reason", "no changes at weekends")] {
        settings[name] = json!(value);
    }
    order(&journey.relay, settings).await
}

/// A partition with a freeze at weekends, and an access of `leaver`.
async fn with_weekends() -> Journey {
    let world = World::new().await;
    world.admitted(grant("leaver", "db")).await;
    let _ = world.run(&succeed(world.claimed("accesses").await, "settler")).await;
    let journey = Journey::with_world(world).await;
    let answer = set(&journey, json!({ "freeze_windows": "friday 4pm - mon 8:00", "freeze_time_zone": "europe/berlin" })).await;
    assert_eq!(answer["after"]["freeze_windows"], json!(["Fri 16:00-Mon 08:00"]), "{answer}");
    journey
}

#[tokio::test]
async fn a_claim_takes_only_revokes_from_the_first_to_the_last_second_of_a_window() {
    let journey = with_weekends().await;
    let world = &journey.world;
    let ann = world.admitted(grant("ann", "db")).await;
    let claimed = async |moment, seconds, token| at(&journey, moment, seconds).store.run(&claim(token)).await.expect("an outcome");
    for (moment, seconds) in [(BEGIN, 0), (END, -1)] {
        let ClaimOutcome::Paused { reason } = claimed(moment, seconds, "early").await else { panic!("claimed at {moment} {seconds}") };
        assert!(reason.contains(END_LOCAL), "{reason}");
        let seen = prospect(&at(&journey, moment, seconds).store, &claim("").partition, None, model::state::Trigger::Scheduled)
            .await
            .expect("a database");
        assert_eq!(seen, Prospect::Paused { reason });
    }
    let leaver = world.admitted(revoke("leaver", "db")).await;
    for (moment, seconds, token, expected) in [(END, -1, "revoke", leaver), (END, 0, "grant", ann)] {
        let seen = prospect(&at(&journey, moment, seconds).store, &claim("").partition, None, model::state::Trigger::Scheduled)
            .await
            .expect("a database");
        let ClaimOutcome::Claimed { batch, members } = claimed(moment, seconds, token).await else {
            panic!("not claimed at {moment} {seconds}")
        };
        assert_eq!((&members, seen), (&vec![expected.clone()], Prospect::Claimable { members: vec![expected] }));
        let _ = world.run(&succeed(batch, "settler")).await;
    }
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_temporary_role_ends_in_a_window_and_a_change_waits() {
    let journey = with_weekends().await;
    let world = &journey.world;
    let mut temporary = muster_tests::with_role("leaver", "db", "admin");
    temporary.expires_at = Moment::parse(BEGIN).ok();
    temporary.is_temporary = true;
    let before = at(&journey, BEGIN, -60).store;
    let _ = before.run(&admit(temporary)).await.expect("an outcome");
    let _ = before.run(&admit(muster_tests::set("shop", &[("tag", "v0")]))).await.expect("an outcome");
    let ClaimOutcome::Claimed { batch, .. } = at(&journey, BEGIN, -1).store.run(&claim("before")).await.expect("an outcome") else {
        panic!("not claimed before the window")
    };
    let _ = world.run(&succeed(batch, "settler")).await;
    world.admitted(muster_tests::set("shop", &[("tag", "v1")])).await;
    world.sql("UPDATE outbox SET delivered_at = due_at", ()).await;
    sweep::handle(&at(&journey, BEGIN, 1), json!({}), stop_at()).await.expect("a sweep");
    let _ = at(&journey, BEGIN, 2).store.run(&claim("within")).await.expect("an outcome");
    let open = "SELECT CONCAT(requested_by = 'muster:expiry', action, status) FROM operation WHERE status < 3 ORDER BY action";
    assert_eq!(world.rows::<String>(open, ()).await, ["112", "031"], "Muster's grant is in a batch, and the change waits");
}

#[tokio::test]
async fn a_batch_that_runs_when_a_window_begins_is_finished() {
    let journey = with_weekends().await;
    let ann = journey.world.admitted(grant("ann", "db")).await;
    let ClaimOutcome::Claimed { batch, .. } = at(&journey, BEGIN, -1).store.run(&claim("last")).await.expect("an outcome") else {
        panic!("not claimed before the window")
    };
    let frozen = at(&journey, BEGIN, 60);
    assert_eq!(order(&frozen, json!({ "action": "why", "operation_id": ann })).await["why"]["code"], "not_started");
    let _ = frozen.store.run(&succeed(batch, "settler")).await.expect("an outcome");
    assert_eq!(journey.status_of(&ann).await, "MERGED");
}

#[tokio::test]
async fn requester_and_operator_see_when_the_window_ends() {
    let journey = with_weekends().await;
    let api = Api::on(at(&journey, BEGIN, 60).store);
    let ann = api.grant(ALICE, "ann").await;
    let waits = api.get(ALICE, &format!("/requests/{ann}")).await.body["waits"].clone();
    assert!(waits["for"] == "frozen" && waits["reason"].as_str().is_some_and(|reason| reason.contains(END_LOCAL)), "{waits}");
    assert!(waits["about_s"].as_u64().is_some_and(|seconds| seconds >= 63 * 3600 - 60), "{waits}");
    let status = api.get(ALICE, "/status").await.body;
    assert_eq!(status["partitions"][0]["frozen"], json!({ "since": BEGIN, "until": END, "until_local": END_LOCAL }));

    let frozen = at(&journey, BEGIN, 120);
    let why = async |id: &str| order(&frozen, json!({ "action": "why", "operation_id": id })).await["why"].clone();
    let plan = async || order(&frozen, json!({ "action": "plan", "partition": "default" })).await["plan"].clone();
    let of_grant = why(&ann).await;
    assert!(of_grant["code"] == "frozen" && of_grant["since"] == BEGIN && of_grant.to_string().contains(END_LOCAL), "{of_grant}");
    assert_eq!(plan().await["outcome"], "paused");
    let round = json!(claim_round::handle(&frozen, json!({ "dry_run": true }), stop_at()).await.expect("an answer"));
    assert_eq!(round["rounds"][0]["outcome"], "paused", "{round}");

    let leaver = journey.world.admitted(revoke("leaver", "db")).await;
    assert_eq!(why(leaver.as_str()).await["code"], "next_round");
    let planned = plan().await;
    assert_eq!((&planned["outcome"], planned["members"].as_array().map(Vec::len)), (&json!("would_claim"), Some(1)), "{planned}");

    let removed = set(&journey, json!({ "freeze_windows": null })).await;
    assert_eq!((&removed["after"]["freeze_windows"], &why(&ann).await["code"]), (&json!([]), &json!("next_round")), "{removed}");
    assert_eq!(api.get(ALICE, "/status").await.body["partitions"][0].get("frozen"), None);
}

#[tokio::test]
async fn the_time_in_a_window_does_not_count_for_the_alarm_about_old_requests() {
    let journey = with_weekends().await;
    let admitted =
        async |moment, seconds, request| drop(at(&journey, moment, seconds).store.run(&admit(request)).await.expect("an outcome"));
    let oldest_s = async |moment, seconds| {
        let (lines, _guard) = Lines::gathered();
        sweep::handle(&at(&journey, moment, seconds), json!({}), stop_at()).await.expect("a report");
        let text = lines.text();
        let seen = text.lines().find(|line| line.contains("partition_seen")).expect("a line for the partition");
        serde_json::from_str::<Value>(seen).expect("JSON")["oldest_waiting_s"].clone()
    };
    admitted(BEGIN, -100, grant("ann", "db")).await;
    assert_eq!((oldest_s(BEGIN, -1).await, oldest_s(END, -1).await, oldest_s(END, 20).await), (json!(99), json!(0), json!(120)));
    admitted(END, -5_000, revoke("leaver", "db")).await;
    assert_eq!(oldest_s(END, -1).await, 4_999, "a revoke does not wait for the freeze");
}

#[tokio::test]
async fn wrong_freeze_settings_are_refused_and_omitted_ones_stay() {
    let journey = Journey::new().await;
    for (settings, said) in [
        (json!({ "freeze_windows": ["Sat-Sun"] }), "need a time zone"),
        (json!({ "freeze_windows": ["Sat-Sun", "Mon-Fri"], "freeze_time_zone": "UTC" }), "is a pause"),
        (json!({ "freeze_windows": [6] }), "list of texts"),
    ] {
        let answer = set(&journey, settings).await;
        assert!(answer["outcome"] == "refused" && answer["problems"].to_string().contains(said), "{answer}");
    }
    set(&journey, json!({ "freeze_windows": ["Sat", "Wed 9-17"], "freeze_time_zone": "utc" })).await;
    let after = set(&journey, json!({ "max_requests": 7 })).await["after"].clone();
    assert_eq!((&after["freeze_windows"], &after["freeze_time_zone"]), (&json!(["Sat", "Wed 09:00-17:00"]), &json!("UTC")));
    assert_eq!(set(&journey, json!({ "freeze_windows": "saturday; wed 9am-5pm" })).await["outcome"], "already");
}
