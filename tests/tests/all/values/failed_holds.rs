//! A FAILED hold stays in force until a person releases, withdraws or replaces it.

use model::ids::OperationId;
use model::request::Request;
use model::state::FailCause;
use muster_tests::*;
use serde_json::json;
use shared::read::admit::requests;
use shared::read::marks;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::settle::recover::{RecoverOutcome, RecoverTo};
use shared::transactions::values::release_hold::ReleaseHold;

use super::costly::incidents::{assert_ends, prepare, sent, shop, text};
use super::{SHOP, by_person, end_by, failed, hold, job, merged, recovery, round, state, superseded_by};
use crate::places::{file, order};

fn build(number: u64) -> Request {
    job(number, &[("tag", &format!("v{number}"))])
}

async fn failed_hold(world: &World, values: &[(&str, &str)]) -> OperationId {
    failed(world, hold(values), FailCause::Content).await
}

async fn release(world: &World, operation: &OperationId) {
    world.run(&ReleaseHold { operation: operation.clone(), actor: principal(OPERATOR), reason: None }).await;
}

async fn holds(world: &World) -> Vec<OperationId> {
    let store = world.store();
    let all: Vec<OperationId> = marks::holds(&store).await.expect("an answer").into_iter().map(|hold| hold.operation_id).collect();

    // A release reads the holds of only one request.
    for request in world.rows::<OperationId>("SELECT operation_id FROM operation", ()).await {
        let own = marks::holds_of(&store, &request).await.expect("an answer");
        assert_eq!(own.len(), all.iter().filter(|id| **id == request).count(), "{request}");
    }
    all
}

async fn view(world: &World, operation: &OperationId) -> requests::RequestView {
    requests::request(&world.store(), operation).await.expect("an answer").expect("a request")
}

async fn assert_held_by(world: &World, hold: &OperationId) {
    let outcome = world.run(&admit(build(99))).await;
    assert!(matches!(&outcome, AdmitOutcome::PlaceHeld { operation, .. } if operation == hold), "{outcome:?}");
    assert_eq!(holds(world).await, std::slice::from_ref(hold));
}

async fn lands(world: &World, request: Request) -> OperationId {
    let operation = world.admitted(request).await;
    assert_eq!(merged(world).await, std::slice::from_ref(&operation));
    operation
}

/// Lets a change land as release 0.6.0 does, for which a FAILED hold stops nothing, and then upgrades.
async fn lands_past(world: &World, hold: &OperationId, request: Request) {
    world.sql("UPDATE place_mark SET holds = 0 WHERE operation_id = ?", (hold,)).await;
    lands(world, Request { subject: subject("own"), ..request }).await;
    world.sql("UPDATE place_mark SET holds = 1 WHERE operation_id = ?", (hold,)).await;
    upgrade(world).await;
}

async fn upgrade(world: &World) {
    local::migrations::old_forms::rewrite(&mut world.session().await).await.expect("the old forms are rewritten");
}

#[tokio::test]
async fn a_failed_hold_stops_jobs_until_a_person_ends_it() {
    for end in ["release", "withdraw", "close"] {
        let world = World::new().await;
        let hold = failed_hold(&world, &[("tag", "v1")]).await;
        assert_held_by(&world, &hold).await;
        let told = view(&world, &hold).await;
        assert!(
            told.keeps_hold
                && told
                    .clone()
                    .into_answer(api::requests::Details::default(), true)
                    .next
                    .is_some_and(|next| next.contains("DELETE /holds/")),
            "{told:?}"
        );

        match end {
            "release" => release(&world, &hold).await,
            "withdraw" => drop(world.run(&withdraw(&hold)).await),
            _ => drop(world.run(&recovery(&world, &hold, RecoverTo::Closed).await).await),
        }
        assert_eq!((holds(&world).await, view(&world, &hold).await.keeps_hold), (Vec::new(), false), "{end}");
        lands(&world, build(3)).await;
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_rejected_hold_and_a_failed_job_stop_nothing() {
    for (request, cause) in [(hold(&[("tag", "v1")]), FailCause::Rejected), (build(2), FailCause::Content)] {
        let world = World::new().await;
        let ended = failed(&world, request, cause).await;
        assert_eq!((holds(&world).await, view(&world, &ended).await.keeps_hold), (Vec::new(), false));
        lands(&world, build(3)).await;
    }
}

#[tokio::test]
async fn a_failed_hold_has_no_time_limit() {
    let world = World::new().await;
    let hold = failed_hold(&world, &[("tag", "v1")]).await;
    world.sql("UPDATE operation SET updated_at = updated_at - INTERVAL 40 DAY", ()).await;
    lands(&world, job(1, &[("replicas", "2")])).await;
    upgrade(&world).await;
    assert_held_by(&world, &hold).await;
}

#[tokio::test]
async fn a_failed_hold_rejects_a_waiting_job_and_a_value_that_returns() {
    let journey = shop().await;
    let replaced = sent(&journey, build(41)).await;
    let waiting = sent(&journey, build(42)).await;
    failed_hold(&journey.world, &[("tag", "v39")]).await;

    assert_ends(&journey, &waiting, "REJECTED held").await;
    prepare(&journey).await;
    let again = state(&journey.world, &replaced).await.2.expect("a successor");
    assert_ne!(again, waiting);
    assert_ends(&journey, &again, "REJECTED held").await;
    assert_eq!(file(&journey, SHOP), text("v40", "one"));
}

#[tokio::test]
async fn a_recovered_hold_lands_and_stays() {
    let world = World::new().await;
    let hold = failed_hold(&world, &[("tag", "v1")]).await;
    assert_eq!(world.run(&recovery(&world, &hold, RecoverTo::Waiting).await).await, RecoverOutcome::Recovered);
    assert_eq!(merged(&world).await, std::slice::from_ref(&hold));
    assert_held_by(&world, &hold).await;
}

#[tokio::test]
async fn an_equal_hold_closes_a_failed_one_at_once() {
    let world = World::new().await;
    let first = failed_hold(&world, &[("tag", "v1")]).await;
    let second = world.admitted(hold(&[("tag", "v1")])).await;
    assert_eq!(state(&world, &first).await, superseded_by(&second));
    assert_held_by(&world, &second).await;
    world.assert_invariants().await;
}

#[tokio::test]
async fn another_hold_replaces_a_failed_one_only_when_it_has_landed() {
    let world = World::new().await;
    let first = failed_hold(&world, &[("tag", "v1")]).await;
    failed(&world, hold(&[("tag", "typo")]), FailCause::Rejected).await;
    assert_held_by(&world, &first).await;

    let fix = lands(&world, hold(&[("tag", "fix")])).await;
    assert_held_by(&world, &fix).await;
    release(&world, &fix).await;
    let next = lands(&world, build(3)).await;
    assert_eq!(state(&world, &first).await, superseded_by(&next));
}

#[tokio::test]
async fn an_older_hold_or_that_of_one_key_does_not_replace_a_failed_hold() {
    let world = World::new().await;
    let older = world.admitted(hold(&[("tag", "v2"), ("replicas", "2")])).await;
    let newer = failed_hold(&world, &[("tag", "v1"), ("replicas", "1")]).await;
    assert_eq!(merged(&world).await, std::slice::from_ref(&older));
    let partial = lands(&world, hold(&[("replicas", "3")])).await;

    release(&world, &older).await;
    release(&world, &partial).await;
    assert_held_by(&world, &newer).await;
}

#[tokio::test]
async fn a_job_that_landed_before_or_on_another_key_does_not_end_a_failed_hold() {
    let world = World::new().await;
    world.admitted(build(2)).await;
    let (batch, _) = round(&world).await.expect("a batch");
    let hold = world.admitted(hold(&[("tag", "v1")])).await;
    let _ = world.run(&succeed(batch, "settler")).await;
    end_by(&world, round(&world).await.expect("a batch").0, FailCause::Content).await;

    lands(&world, job(1, &[("replicas", "2")])).await;
    upgrade(&world).await;
    assert_held_by(&world, &hold).await;
}

#[tokio::test]
async fn a_failed_hold_that_a_job_has_passed_does_not_begin_again() {
    for passing in [build(3), by_person(&[("tag", "v3")])] {
        let world = World::new().await;
        let failed = failed_hold(&world, &[("tag", "v1"), ("schema", "s1")]).await;
        lands_past(&world, &failed, passing).await;
        assert_eq!((holds(&world).await, view(&world, &failed).await.keeps_hold), (Vec::new(), false));
        lands(&world, job(1, &[("schema", "s2")])).await;
    }
}

#[tokio::test]
async fn a_failed_hold_goes_with_its_folder() {
    let journey = shop().await;
    let hold = failed_hold(&journey.world, &[("tag", "v39")]).await;
    let split = order(&journey, "split_partition", json!({ "partition": "apps", "from": "default", "folders": ["access/apps/"] })).await;
    assert_eq!(split["outcome"], "done", "{split}");
    assert_held_by(&journey.world, &hold).await;
}

#[tokio::test]
async fn only_a_failed_hold_in_force_goes_with_its_partition() {
    let journey = shop().await;
    let world = &journey.world;
    journey.forge.git(&["branch", "next", "main"]).expect("a branch");
    failed_hold(world, &[("replicas", "two")]).await;
    lands(world, hold(&[("replicas", "three")])).await;
    let in_force = failed_hold(world, &[("tag", "v39")]).await;

    let moved = order(&journey, "set_partition", json!({ "partition": "default", "target_branch": "next" })).await;
    assert_eq!(moved["outcome"], "done", "{moved}");
    assert_held_by(world, &in_force).await;
}
