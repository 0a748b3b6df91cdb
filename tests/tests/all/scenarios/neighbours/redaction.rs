//! Callers read only texts about their own requests, because a text of the forge or of an operator may name other persons.

use std::collections::BTreeSet;

use local::gitlab::{Fault, FaultEffect};
use model::state::FailCause;
use muster_tests::journey::Journey;
use muster_tests::{World, begin_fail, fail, succeed};
use pipeline::settlement::Progress;
use serde_json::json;

use crate::http::{ALICE, Api, BOB, OLGA, event, grant_body};

#[tokio::test]
async fn only_operators_see_gitlabs_message_about_a_file() {
    let journey = Journey::new().await;
    let api = Api::of(&journey.world);
    let own = api.grant(ALICE, "ann").await;
    let _ = api.grant(BOB, "ben").await;
    let said = json!({ "message": "File name access/db/ben.json was blacklisted by the pattern ben." }).to_string();
    journey.forge.inject(Fault::new("POST", "repository/commits", FaultEffect::json(400, &said)));
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Failed).await;
    for path in [format!("/requests/{own}"), format!("/batches/{batch}"), "/batches".to_owned()] {
        let text = api.get(ALICE, &path).await.body.to_string();
        assert!(text.contains("commit_refused") && !text.contains("ben"), "{path}: {text}");
    }
    assert!(api.get(OLGA, &format!("/batches/{batch}")).await.body["message"].to_string().contains("ben.json"));
}

#[tokio::test]
async fn only_operators_see_the_pause_reason_and_other_requesters() {
    let world = World::new().await;
    let api = Api::of(&world).with_plain_callers(&world).await;
    let first = api.grant(ALICE, "ann").await;
    let held = async |who: &str| api.post(who, "another-key", &grant_body("ann")).await.body["binding"]["operation_id"].clone();
    assert_eq!((held(ALICE).await, held(BOB).await, held(OLGA).await), (json!(first), json!(null), json!(first)));
    world.sql("UPDATE merge_partition SET pause_reason = 'eve sent nonsense', pause_by = 'olga@example.com'", ()).await;
    let paused = async |who: &str| api.get(who, "/status").await.body["partitions"][0]["paused"].clone();
    assert_eq!(paused(OLGA).await["reason"], "eve sent nonsense");
    let answer = paused(ALICE).await.to_string();
    assert!(answer.contains("operators can read why") && !answer.contains("eve") && !answer.contains("olga"), "{answer}");
}

#[tokio::test]
async fn a_second_revoke_in_one_call_returns_the_first() {
    let world = World::new().await;
    let api = Api::of(&world);
    api.grant(ALICE, "ann").await;
    let _ = world.run(&succeed(world.claimed("round-1").await, "settler")).await;
    let revokes = |keys: &[&str]| {
        let item = |key: &&str| json!({ "idempotency_key": key, "subject_id": "ann", "target_key": "db", "action": "revoke" });
        json!({ "requests": keys.iter().map(item).collect::<Vec<_>>() }).to_string()
    };
    let answer = api.send(&event(ALICE, "POST", "/requests/batch", "", Some(&revokes(&["r1", "r2"])))).await;
    let results = answer.body["results"].as_array().expect("results").clone();
    let statuses: Vec<_> = results.iter().map(|one| one["http_status"].clone()).collect();
    let ids: BTreeSet<String> = results.iter().map(|one| one["request"]["operation_id"].to_string()).collect();
    assert_eq!((statuses, ids.len()), (vec![json!(201), json!(200)], 1), "{answer:?}");
}

#[tokio::test]
async fn a_withdrawn_failed_revoke_keeps_the_access_active() {
    let journey = Journey::new().await;
    let api = Api::of(&journey.world);
    api.grant(ALICE, "ann").await;
    super::landed(&journey).await;
    let body = json!({ "subject_id": "ann", "target_key": "db", "action": "revoke" });
    let revoke = api.post(ALICE, "r1", &body).await.text("operation_id");
    let batch = journey.world.claimed("round-2").await;
    let _ = journey.world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = journey.world.run(&fail(batch, "settler")).await;
    assert_eq!(api.delete(ALICE, &format!("/requests/{revoke}")).await.status, 202);
    let report = journey.sweep().await;
    assert_eq!((&report["closed_requests"], &report["retried_revokes"]), (&json!(1), &json!(0)), "{report}");
    assert_eq!(api.get(ALICE, &format!("/requests/{revoke}")).await.body["status"], "CLOSED");
    assert_eq!(journey.binding_of("ann", "db").await, "ACTIVE");
    assert!(journey.file_on_main("access/db/ann.json").is_some());
    journey.world.assert_invariants().await;
}
