//! A revoke is carried out even if other requests wait or fail.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::{BatchId, ClaimToken, OperationId};
use model::state::{FailCause, OperationStatus};
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::person;
use muster_tests::{World, begin_fail, claim, fail, grant, revoke, succeed, withdraw};
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::transactions::admit::withdraw::WithdrawOutcome;
use shared::transactions::claim::{Claim, ClaimOutcome};

use crate::http::{ALICE, Api, BOB};

/// A grant for each subject has landed.
async fn with_accesses(world: &World, subjects: &[&str]) {
    for subject in subjects {
        world.admitted(grant(subject, "db")).await;
    }
    let _ = world.run(&succeed(world.claimed("accesses").await, "settler")).await;
}

/// A journey with one landed access, and with its file on the target branch.
async fn with_landed_access(subject: &str) -> Journey {
    let journey = Journey::new().await;
    journey.world.admitted(grant(subject, "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    journey
}

async fn next(world: &World) -> (BatchId, Vec<OperationId>) {
    match world.run(&Claim { token: ClaimToken::random(), ..claim("") }).await {
        ClaimOutcome::Claimed { batch, members } => (batch, members),
        other => panic!("{other:?}"),
    }
}

async fn revokes_in_status(world: &World) -> Value {
    let status = shared::read::operate::status::status(&world.store()).await.expect("a status");
    json!(status.partitions[0].revokes)
}

#[tokio::test]
async fn the_next_batch_after_a_failure_has_only_the_revokes() {
    // A single grant is tried alone next. Its limit must not separate the revokes.
    for (cause, grants) in [(FailCause::Content, 5), (FailCause::Content, 1), (FailCause::Infrastructure, 5)] {
        let world = World::new().await;
        with_accesses(&world, &["ann", "ben"]).await;
        for number in 0..grants {
            world.admitted(grant(&format!("subject-{number}"), "db")).await;
        }
        let mut revokes = vec![world.admitted(revoke("ann", "db")).await, world.admitted(revoke("ben", "db")).await];
        let (batch, members) = next(&world).await;
        assert_eq!(members.len(), grants + 2);
        let _ = world.run(&begin_fail(batch, cause)).await;
        let _ = world.run(&fail(batch, "settler")).await;
        let (batch, mut members) = next(&world).await;
        revokes.sort();
        members.sort();
        assert_eq!(members, revokes, "{cause}");
        let _ = world.run(&succeed(batch, "settler")).await;
        assert_eq!(world.count("binding WHERE status = 6").await, 2);
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_failed_revoke_is_retried_automatically() {
    let journey = with_landed_access("leaver").await;
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(50)));
    let leaver = journey.world.admitted(revoke("leaver", "db")).await;
    for (retries, patience_s) in [(0, 60), (1, 120)] {
        let batch = journey.claimed().await;
        journey.settle_until(batch, Progress::Failed).await;
        assert_eq!(journey.status_of(&leaver).await, "FAILED");
        let shown = revokes_in_status(&journey.world).await;
        assert_eq!((&shown["failed"], &shown["waiting"], shown["oldest_failed_age_s"].is_u64()), (&json!(1), &json!(0), true), "{shown}");
        for (seconds, retried) in [(patience_s - 30, 0), (patience_s + 1, 1)] {
            let later = journey.runner_in(seconds).await;
            let report = sweep::handle(&later, json!({}), stop_at()).await.expect("a report");
            assert_eq!(report.retried_revokes, retried, "after {seconds} s and {retries} retries: {report:?}");
        }
        // The sweep's clock was ahead; its writes get the current time.
        journey.world.sql("UPDATE operation SET updated_at = CURRENT_TIMESTAMP(6)", ()).await;
        assert_eq!(journey.status_of(&leaver).await, "WAITING");
    }
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(50)));
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.binding_of("leaver", "db").await, "CLOSED");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_pause_except_for_revokes_claims_only_revokes() {
    let journey = with_landed_access("leaver").await;
    journey.world.admitted(grant("ann", "db")).await;
    let order =
        |except: &str| json!({ "action": "pause", "partition": "default", "except": except, "actor": "ana", "reason": "change freeze" });
    let refused = ops::handle(&journey.relay, order("grants"), stop_at()).await.expect("an answer");
    assert!(refused["problems"].to_string().contains("except can only be"), "{refused}");
    let paused = ops::handle(&journey.relay, order("revokes"), stop_at()).await.expect("an answer");
    assert_eq!(paused["after"]["paused"]["except"], "revokes", "{paused}");
    assert_eq!(journey.round().await["outcome"], "paused");

    let leaver = journey.world.admitted(revoke("leaver", "db")).await;
    assert_eq!(revokes_in_status(&journey.world).await["waiting"], 1);
    journey.world.sql("UPDATE merge_partition SET pause_spares_revokes = 0", ()).await;
    let whole = journey.world.run(&claim("whole")).await;
    assert!(matches!(whole, ClaimOutcome::Paused { .. }), "{whole:?}");
    journey.world.sql("UPDATE merge_partition SET pause_spares_revokes = 1", ()).await;
    let round = journey.round().await;
    assert_eq!((&round["outcome"], &round["members"]), (&json!("claimed"), &json!([leaver])), "{round}");
}

#[tokio::test]
async fn a_grant_withdrawn_too_late_is_revoked_automatically() {
    let journey = Journey::new().await;
    let granted = journey.world.admitted(grant("ann", "db")).await;
    let batch = journey.claimed().await;
    let noted = journey.world.run(&withdraw(&granted)).await;
    assert_eq!(noted, WithdrawOutcome::Noted { status: OperationStatus::InBatch });
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!((journey.status_of(&granted).await.as_str(), journey.binding_of("ann", "db").await.as_str()), ("MERGED", "ACTIVE"));

    let shown = shared::read::admit::requests::request(&journey.relay.store, &granted).await.expect("an answer").expect("a request");
    assert!(shown.withdrawal().is_some_and(|shown| shown.contains("Muster revokes the access")));

    assert_eq!(journey.sweep().await["expiry_revokes"], 1);
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.binding_of("ann", "db").await, "CLOSED");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_second_revoke_returns_the_state_of_the_first() {
    let world = World::new().await;
    with_accesses(&world, &["leaver"]).await;
    let api = Api::of(&world);
    let body = json!({ "subject_id": "leaver", "target_key": "db", "action": "revoke" });
    let first = api.post(ALICE, "first", &body).await;
    assert_eq!(first.status, 201);
    let batch = world.claimed("round").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    let second = api.post(BOB, "second", &body).await;
    assert_eq!((second.status, second.text("operation_id")), (200, first.text("operation_id")));
    assert_eq!((second.text("status"), &second.body["duplicate"]), ("FAILED".to_owned(), &json!(true)));
}

#[tokio::test]
async fn only_a_caller_who_may_send_the_same_revoke_follows_the_first() {
    let world = World::new().await;
    with_accesses(&world, &["leaver"]).await;
    let api = Api::of(&world);
    let body = json!({ "subject_id": "leaver", "target_key": "db", "action": "revoke", "reason": "dismissed", "approval_ref": "HR-7" });
    let path = format!("/requests/{}", api.post(ALICE, "first", &body).await.text("operation_id"));

    assert_eq!(api.get(BOB, &path).await.status, 404, "without rules, only an operator may send it");
    assert_eq!(api.get(ALICE, &path).await.text("reason"), "dismissed");

    let rules = "rules:
  - {name: leavers, actions: revoke, targets: db, subjects: leaver, callers: 'person:hana'}
  - {name: guests, actions: revoke, targets: db, subjects: guest, callers: 'person:gus'}
  - {name: joiners, actions: grant, targets: db, subjects: '*', callers: 'person:jo'}
";
    world.set_rules(rules).await;
    for (name, status) in [("hana", 200), ("gus", 404), ("jo", 404)] {
        assert_eq!(api.call(&person(name), "GET", &path, None).await.status, status, "{name}");
    }
    let followed = api.call(&person("hana"), "GET", &path, None).await;
    assert_eq!(followed.body["status"], "WAITING");
    assert_eq!((&followed.body["reason"], &followed.body["approval_ref"]), (&Value::Null, &Value::Null));
    assert_eq!(api.call(&person("hana"), "DELETE", &path, None).await.status, 404);
}
