//! A restored database reads the holds, build numbers and versions of its lost commits.

use local::gitlab::Fault;
use model::ids::OperationId;
use model::moment::Moment;
use model::request::Request;
use shared::read::{marks, values};
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::values::release_hold::ReleaseHold;

use super::*;
use crate::values::{by_person, hold};

async fn with_backup() -> (Journey, World) {
    let journey = shop().await;
    deploy(&journey, 41).await;
    journey.sweep().await;
    let copy = backup(&journey.world).await;
    (journey, copy)
}

async fn holds(journey: &Journey) -> Vec<OperationId> {
    marks::holds(&journey.relay.store).await.expect("an answer").into_iter().map(|hold| hold.operation_id).collect()
}

async fn release(journey: &Journey, operation: OperationId) {
    journey.world.run(&ReleaseHold { operation, actor: principal(OPERATOR), reason: None }).await;
}

async fn answer(journey: &Journey, request: Request) -> AdmitOutcome {
    journey.world.run(&admit(request)).await
}

#[tokio::test]
async fn a_lost_rollback_holds_its_key_and_the_history_has_the_version_between() {
    let (journey, copy) = with_backup().await;
    deploy(&journey, 60).await;
    let rollback = land(&journey, hold(&[("tag", "v41")])).await;
    let restored_at: Moment = journey.world.scalar("SELECT CURRENT_TIMESTAMP(6)", ()).await;
    let journey = restore(journey, copy).await;
    journey.sweep().await;

    let store = &journey.relay.store;
    let mut keys = values::keys_of_files(store, &[SHOP].into()).await.expect("an answer");
    keys.retain(|key| key.key_name == "tag");
    let history = values::history(store, &keys, 3).await.expect("an answer");
    let versions: Vec<_> = history.iter().map(|change| (change.new.in_words().unwrap_or_default(), change.is_hold)).collect();
    assert_eq!(versions, [("v41".to_owned(), true), ("v60".to_owned(), false), ("v41".to_owned(), false)]);
    assert!(history[1].merged_at < history[0].merged_at && history[0].merged_at < restored_at, "{history:?}");

    assert_eq!((resume(&journey).await, holds(&journey).await), (Vec::new(), vec![rollback.clone()]));
    assert!(matches!(answer(&journey, job(61, &[("tag", "v61")])).await, AdmitOutcome::PlaceHeld { .. }));
    land(&journey, job(1, &[("replicas", "two")])).await;

    release(&journey, rollback).await;
    assert!(matches!(answer(&journey, job(50, &[("tag", "v50")])).await, AdmitOutcome::StaleSequence { sequence: 60, .. }));
    let retry = journey.world.admitted(job(60, &[("tag", "v60")])).await;
    finish(&journey).await;
    let end = end_of(&journey, &retry).await;
    assert!(end.starts_with("REJECTED landed_before"), "{end}");
    assert_eq!(file(&journey, SHOP), text("v41", "two"), "a retry of the job does not undo the rollback");
    deploy(&journey, 61).await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_lost_hold_behind_more_commits_than_a_list_has_is_in_force() {
    let (journey, copy) = with_backup().await;
    let rollback = land(&journey, hold(&[("tag", "v40")])).await;
    forge::add_empty_commits(journey.forge.repository(), "main^0", 1_150);

    let journey = with_database(journey, copy).0;
    assert_eq!(lost(&journey).await.len(), 1, "the doctor names it before the first read");
    journey.sweep().await;
    assert_eq!((pauses(&journey).await, lost(&journey).await.len()), (1, 1));
    assert_eq!((resume(&journey).await, holds(&journey).await), (Vec::new(), vec![rollback]));
    assert!(matches!(answer(&journey, job(61, &[("tag", "v61")])).await, AdmitOutcome::PlaceHeld { .. }));
    assert_eq!(journey.world.count("audit_record WHERE action = 'commits_skipped'").await, 0);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn during_a_second_restore_the_doctor_lists_only_its_batches() {
    let (journey, copy) = with_backup().await;
    deploy(&journey, 42).await;
    let journey = restore(journey, copy).await;
    resume(&journey).await;
    let copy = backup(&journey.world).await;
    deploy(&journey, 43).await;

    let journey = with_database(journey, copy).0;
    journey.forge.inject(Fault::broken("GET", "repository/compare").times(1_000));
    journey.sweep().await;
    let named = lost(&journey).await;
    assert!(pauses(&journey).await == 2 && named.len() == 1 && named[0].contains("v43"), "{named:?}");
}

#[tokio::test]
async fn each_hold_stays_and_is_named_if_a_later_commit_of_muster_has_its_key() {
    let journey = shop().await;
    let passed = land(&journey, hold(&[("tag", "v39")])).await;
    let replaced = land(&journey, hold(&[("replicas", "two")])).await;
    let copy = backup(&journey.world).await;
    release(&journey, passed.clone()).await;
    deploy(&journey, 42).await;
    land(&journey, by_person(&[("tag", "v43")])).await;
    release(&journey, replaced.clone()).await;
    let new = land(&journey, hold(&[("replicas", "three")])).await;
    push(&journey, &[(SHOP, &text("v43", "four"))]).await;

    let journey = restore(journey, copy).await;
    assert_eq!(holds(&journey).await.len(), 3);
    let named: Vec<String> = lost(&journey).await.into_iter().filter(|gap| gap.contains("muster release")).collect();
    assert!(named.len() == 2 && named[0].contains(passed.as_str()) && named[1].contains(replaced.as_str()), "{named:?}");

    release(&journey, passed).await;
    release(&journey, replaced).await;
    assert_eq!((resume(&journey).await, holds(&journey).await), (Vec::new(), vec![new]));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_hold_that_waits_in_the_backup_is_in_force_once() {
    let journey = shop().await;
    deploy(&journey, 41).await;
    let waiting = journey.world.admitted(hold(&[("tag", "v40")])).await;
    let copy = backup(&journey.world).await;
    finish(&journey).await;

    let journey = restore(journey, copy).await;
    assert_eq!(resume(&journey).await, [""; 0]);
    finish(&journey).await;
    assert_eq!((journey.status_of(&waiting).await.as_str(), holds(&journey).await.len()), ("WITHDRAWN", 1));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_trailers_of_a_person_do_not_count() {
    let (journey, copy) = with_backup().await;
    deploy(&journey, 60).await;
    let own = last_message(&journey);
    let request = own.lines().find_map(|line| line.strip_prefix("Request ")).expect("a request");
    let token = pipeline::forge::trailer::token_of(&own).expect("a token");
    let forged = || own.replace("Muster-Build", "Muster-Hold").replace(request, OperationId::new().as_str());
    let invented = forged().replace(token, &format!("00000000{}", &token[8..]));
    for (replicas, message) in [("two", forged()), ("three", invented), ("four", own.clone())] {
        journey.forge.push_as("dora", "main", &[(SHOP, Some(&text("v60", replicas)))], &message).await.expect("a push");
    }

    let journey = restore(journey, copy).await;
    assert_eq!((holds(&journey).await, journey.world.count("operation WHERE sequence = 60").await), (Vec::new(), 1));
    let named = resume(&journey).await;
    assert!(named.len() == 3 && named.iter().all(|gap| gap.starts_with("the forge does not confirm")), "{named:?}");
    deploy(&journey, 61).await;
}

#[tokio::test]
async fn resume_is_refused_until_the_lost_commits_are_recorded() {
    let (journey, copy) = with_backup().await;
    deploy(&journey, 60).await;
    land(&journey, hold(&[("tag", "v41")])).await;
    journey.forge.inject(Fault::broken("GET", "/merge_requests/3").times(1_000));
    let journey = restore(journey, copy).await;

    for _ in 0..4 {
        let refused = order(&journey, "resume", json!({ "partition": "default" })).await;
        assert!(refused["outcome"] == "refused" && refused.to_string().contains("is not recorded yet"), "{refused}");
    }
    assert_eq!((journey.world.count("operation WHERE sequence = 60").await, holds(&journey).await.len()), (1, 0));

    journey.forge.clear_faults();
    assert_eq!((resume(&journey).await, holds(&journey).await.len()), (Vec::new(), 1));
    assert_eq!(journey.world.count("operation WHERE sequence = 60").await, 1);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_trailers_have_no_secret() {
    let (journey, _copy) = with_backup().await;
    push(&journey, &[(SHOP, "password: old\npasswords: [first]\n")]).await;
    land(&journey, hold(&[("password", "hunter2")])).await;
    let message = last_message(&journey).replace("\\\n  ", "");
    assert!(message.contains("Muster-Hold: ") && !message.contains("hunter2"), "{message}");

    let edit = json!({ "path": SHOP, "at": ["passwords"], "add": "hunter3" });
    let mut listed = request(&json!({ "subject_id": "shop", "target_key": "db", "action": "change", "change": { "edits": [edit] } }));
    listed.order.hold = true;
    land(&journey, listed).await;
    let message = last_message(&journey).replace("\\\n  ", "");
    assert!(message.contains(r#"("passwords"),"unset":true"#) && !message.contains("hunter3"), "{message}");
}
