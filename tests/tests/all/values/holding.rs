//! Numbers and holds belong to the places of a file.

use model::ids::OperationId;
use model::request::{OrderOptions, Request};
use model::state::FailCause;
use muster_tests::probes::{At, Pause};
use muster_tests::rules::person;
use muster_tests::*;
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::command::{self, CommandOutcome};
use shared::transactions::values::note_head::NoteHead;
use shared::transactions::values::release_hold::ReleaseHold;
use shared::transactions::values::reset_sequence::ResetSequence;

use super::{SHOP, failed, hold, job, merged, state, tag};
use crate::http::Api;

fn late(sequence: u64, operation: &OperationId, is_merged: bool) -> AdmitOutcome {
    AdmitOutcome::StaleSequence { sequence, operation: operation.clone(), is_merged }
}

#[tokio::test]
async fn a_number_belongs_to_its_place_unless_the_job_has_its_own_subject() {
    let world = World::new().await;
    let newer = world.admitted(job(42, &[("tag", "v42"), ("schema", "s2")])).await;
    let older = job(41, &[("tag", "v41")]);
    let mut in_document = older.clone();
    in_document.change.as_mut().expect("a change").writes_mut().edits[0].edit.document = Some(0);
    for is_merged in [false, true] {
        for request in [older.clone(), in_document.clone(), Request { target: target("prodution"), ..older.clone() }] {
            assert_eq!(world.run(&admit(request)).await, late(42, &newer, is_merged));
        }
        merged(&world).await;
    }
    world.admitted(job(1, &[("replicas", "2")])).await;
    let own = |request| Request { subject: subject("own"), order: OrderOptions::default(), ..request };
    let first = world.admitted(own(job(7, &[("tag", "v7")]))).await;
    let without_value = vec![format!("{SHOP} other")];
    let refused = AdmitOutcome::PartlyLate { sequence: 7, operation: first, is_merged: false, without_value, doubt: None };
    assert_eq!(world.run(&admit(own(job(6, &[("other", "v6")])))).await, refused);
}

#[tokio::test]
async fn a_request_that_does_not_land_gives_its_number_and_its_hold_back() {
    for (cause, sequence_of_place) in [(Some(FailCause::Content), true), (Some(FailCause::Rejected), false), (None, true)] {
        let world = World::new().await;
        let build =
            |number| Request { order: OrderOptions { sequence_of_place, ..OrderOptions::default() }, ..job(number, &[("tag", "x")]) };
        let landed = world.admitted(build(40)).await;
        merged(&world).await;
        let mut lost = build(4_200);
        // A FAILED hold stays.
        lost.order.hold = cause != Some(FailCause::Content);
        match cause {
            Some(cause) => drop(failed(&world, lost, cause).await),
            None => drop(world.run(&withdraw(&world.admitted(lost).await)).await),
        }
        assert_eq!(
            world.run(&admit(build(39))).await,
            AdmitOutcome::StaleSequence { sequence: 40, operation: landed.clone(), is_merged: true },
            "{cause:?}"
        );
        world.admitted(build(41)).await;
    }
}

#[tokio::test]
async fn a_number_or_a_hold_that_arrives_after_the_read_refuses_the_job() {
    for (holds, more) in [(false, 0), (true, 0), (false, 2)] {
        let world = World::new().await.with_target("production", "default", None).await;
        let pause = Pause::new("admit", At::Named("admit.insert_next_marks"));
        let store = world.store_probed(pause.clone());
        // With its own subject, only the marks can refuse it.
        let late = Request { subject: subject("racing"), ..job(1, &[("tag", "v1")]) };
        let racing = tokio::spawn(async move { store.run(&admit(late)).await });
        pause.reached().await;
        let mut first = world.admitted(if holds { hold(&[("tag", "v0")]) } else { job(2, &[("tag", "v2")]) }).await;
        for number in 0..more {
            merged(&world).await;
            first = world.admitted(job(3 + number, &[("tag", "v3")])).await;
            merged(&world).await;
        }
        if more > 0 {
            // A later admission can delete the mark at the position that the racing job takes.
            world.sql("DELETE FROM place_mark ORDER BY position LIMIT 1", ()).await;
        }
        pause.release();
        let outcome = racing.await.expect("no panic").expect("an outcome");
        let by = match &outcome {
            AdmitOutcome::PlaceHeld { operation, .. } if holds => operation,
            AdmitOutcome::StaleSequence { operation, .. } if !holds => operation,
            other => panic!("{holds} {more}: {other:?}"),
        };
        assert_eq!(*by, first);
    }
}

#[tokio::test]
async fn a_file_keeps_few_marks_and_a_job_that_runs_again_replaces_no_rollback() {
    let world = World::new().await;
    for number in 1..6 {
        world.admitted(job(number, &[("tag", "x")])).await;
        merged(&world).await;
    }
    assert_eq!(world.count("place_mark").await, 2);
    let rollback = world.admitted(Request { sequence: None, ..job(0, &[("tag", "v4")]) }).await;
    world.admitted(job(5, &[("tag", "x")])).await;
    assert_eq!(state(&world, &rollback).await.0, "WAITING");
}

#[tokio::test]
async fn a_hold_stays_until_it_is_released_once() {
    let world = World::new().await;
    let operation = world.admitted(hold(&[("tag", "v1")])).await;
    for _ in 0..2 {
        merged(&world).await;
        world.admitted(set("shop", &[("replicas", "2")])).await;
        assert!(matches!(world.run(&admit(tag("v2"))).await, AdmitOutcome::PlaceHeld { .. }));
    }
    world.admitted(hold(&[("schema", "s1")])).await;
    for _ in 0..2 {
        world.run(&ReleaseHold { operation: operation.clone(), actor: principal(OPERATOR), reason: Some("repaired".into()) }).await;
    }
    world.admitted(tag("v2")).await;
    assert_eq!(world.count("place_mark WHERE holds = 1").await, 1);
    assert_eq!(world.count("audit_record WHERE action = 'release' AND reason = 'repaired'").await, 1);
    world.assert_invariants().await;
}

#[tokio::test]
async fn the_first_noted_head_stays() {
    let world = World::new().await;
    let operation = world.admitted(tag("v1")).await;
    for head_sha in ["first", "second"] {
        world.run(&NoteHead { operations: [operation.clone()].into(), head_sha: head_sha.to_owned(), proposed: Vec::new() }).await;
    }
    assert_eq!(world.count("place_mark WHERE head_sha = 'first'").await, 1);
}

#[tokio::test]
async fn rules_say_who_may_hold_and_release() {
    let world = World::new().await;
    let rule = |name: &str, hold: bool| {
        json!({ "name": name, "actions": ["change"], "targets": ["production"], "subjects": ["*"], "paths": ["access/apps/*"],
            "callers": [format!("person:{name}")], "hold": hold })
    };
    world.set_rules(&json!({ "rules": [rule("ann", true), rule("ben", false)] }).to_string()).await;
    let api = Api::of(&world);
    let [ann, ben, eve] = ["ann", "ben", "eve"].map(person);
    let body = |hold: bool| {
        json!({ "subject_id": "shop", "target_key": "production", "action": "change", "hold": hold, "reason": "checkout fails",
            "change": { "edits": [{ "path": "access/apps/shop.yaml", "at": ["image", "tag"], "set": "v1" }] } })
    };
    let refused = api.call(&ben, "POST", "/requests", Some(&body(true))).await;
    assert!(refused.status == 403 && refused.text("detail").contains("allows no hold"), "{refused:?}");
    let one = format!("/holds/{}", api.call(&ann, "POST", "/requests", Some(&body(true))).await.text("operation_id"));
    let stopped = api.call(&ben, "POST", "/requests", Some(&body(false))).await;
    assert!(stopped.status == 409 && stopped.text("detail").contains("image.tag is held by ann (checkout fails)"), "{stopped:?}");
    for (caller, listed, released) in [(&eve, 0, 404), (&ben, 1, 403), (&ann, 1, 200), (&ann, 0, 404)] {
        assert_eq!(api.call(caller, "GET", "/holds", None).await.each("holds", "holder"), vec!["ann"; listed]);
        assert_eq!(api.call(caller, "DELETE", &one, None).await.status, released);
    }
    assert_eq!(api.call(&ben, "POST", "/requests", Some(&body(false))).await.status, 201);
}

#[tokio::test]
async fn a_reset_waits_for_numbered_changes_and_lets_a_lower_number_in() {
    let world = World::new().await;
    let wrong = world.admitted(job(2026, &[("tag", "v1")])).await;
    let command = command::Command::new("reset_sequence", principal(OPERATOR), "a typo");
    let reset = ResetSequence {
        partition: partition_key("default"),
        path: SHOP.into(),
        moves: Vec::new(),
        document: None,
        keys: Vec::new(),
        command,
    };
    assert_eq!(world.run(&reset).await, CommandOutcome::Refused(wrong));
    merged(&world).await;
    assert!(matches!(world.run(&reset).await, CommandOutcome::Done { .. }));
    let next = world.admitted(job(2, &[("tag", "v2")])).await;
    assert_eq!(merged(&world).await, [next]);
}
