//! A hold gets through: before other requests, past a running batch, and in a freeze.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::OperationId;
use model::request::Request;
use model::state::Trigger;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::{asking, person};
use muster_tests::*;
use serde_json::json;
use shared::transactions::admit::Member;
use shared::transactions::claim::{Claim, ClaimOutcome};

use super::incidents::{assert_ends, prepare, sent, shop, text};
use super::{SHOP, hold, job, merged};
use crate::places::{file, order};

async fn freeze(world: &World) {
    world.sql("UPDATE merge_partition SET freeze_windows = 'Mon 00:00-Thu 00:00, Thu 00:00-Mon 00:00', freeze_time_zone = 'UTC'", ()).await;
}

/// A batch of another place, whose pipeline does not end.
async fn with_hanging_batch() -> (Journey, OperationId) {
    let journey = shop().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let member = sent(&journey, job(1, &[("replicas", "two")])).await;
    journey.armed(journey.claimed().await).await;
    (journey, member)
}

async fn withdrawn_batches(journey: &Journey) -> u64 {
    journey.world.count("merge_batch WHERE fail_code = 'held'").await
}

#[tokio::test]
async fn a_hold_does_not_wait_for_a_running_batch_whose_members_wait_again_without_blame() {
    let (journey, member) = with_hanging_batch().await;
    let rollback = sent(&journey, hold(&[("tag", "v39")])).await;
    assert_eq!(journey.round().await["members"], json!([rollback]));
    let blamed = "merge_batch_request WHERE infra_attempts + content_attempts > 0 OR suspect_of IS NOT NULL";
    assert_eq!((journey.status_of(&member).await.as_str(), journey.world.count(blamed).await), ("WAITING", 0));

    // A newer hold also goes before a batch of holds, and that batch does not stop it in return.
    journey.world.sql("UPDATE merge_partition SET max_requests = 1", ()).await;
    let newer = sent(&journey, hold(&[("tag", "v38")])).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    assert_eq!(journey.round().await["members"], json!([newer]));
    assert_ends(&journey, &rollback, "REJECTED late_sequence").await;
    assert_eq!((file(&journey, SHOP), withdrawn_batches(&journey).await), (text("v38", "two"), 2));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn two_holds_do_not_stop_each_other() {
    let journey = shop().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.sql("UPDATE merge_partition SET max_requests = 1", ()).await;
    sent(&journey, hold(&[("tag", "v39")])).await;
    sent(&journey, hold(&[("replicas", "two")])).await;
    journey.claimed().await;
    prepare(&journey).await;
    assert_eq!(withdrawn_batches(&journey).await, 0);
}

#[tokio::test]
async fn a_hold_that_no_round_would_take_stops_no_batch() {
    for obstacle in ["pause", "freeze", "blocked"] {
        let (journey, _) = with_hanging_batch().await;
        match obstacle {
            "pause" => drop(order(&journey, "pause", json!({ "partition": "default", "except": "revokes" })).await),
            "freeze" => freeze(&journey.world).await,
            _ => drop(journey.world.run(&block(journey.world.scalar("SELECT id FROM merge_batch", ()).await)).await),
        }
        sent(&journey, hold(&[("tag", "v39")])).await;
        assert_eq!(withdrawn_batches(&journey).await, 0, "{obstacle}");
    }
}

#[tokio::test]
async fn a_hold_passes_a_freeze_only_with_a_reason_and_from_an_operator_or_by_a_rule() {
    let rules = "rules: [{name: on-call, actions: change, targets: production, subjects: '*', paths: 'access/apps/*', callers: everyone, hold: true}]";
    for (has_reason, is_operator, has_rules, passes) in
        [(true, true, false, true), (true, false, true, true), (true, false, false, false), (false, true, true, false)]
    {
        let world = World::new().await;
        if has_rules {
            world.set_rules(rules).await;
        }
        freeze(&world).await;
        world.admitted(job(1, &[("tag", "v1")])).await;
        let request = Request { reason: has_reason.then(|| "INCIDENT-7".to_owned()), ..hold(&[("tag", "v0")]) };
        let member = Member { is_operator, ..asking(&person("ann"), request) };
        let operation = member.operation.clone();
        let _ = world.ask_as(member).await;
        let view = shared::read::admit::requests::request(&world.store(), &operation).await.expect("an answer").expect("a request");
        let waits = shared::read::operate::waits::waits_for(&world.store(), &view).await.expect("an answer").expect("it waits");
        assert_eq!(waits.reason.contains("a hold passes a freeze only with a reason"), !passes, "{waits:?}");
        assert_eq!(merged(&world).await, Vec::from_iter(passes.then_some(operation)), "{has_reason} {is_operator} {has_rules}");
    }
}

#[tokio::test]
async fn a_waiting_change_of_a_held_key_is_promised_no_merge() {
    let journey = shop().await;
    let first = sent(&journey, job(1, &[("tag", "v41")])).await;
    assert_ends(&journey, &first, "MERGED").await;
    freeze(&journey.world).await;
    let of_held_key = sent(&journey, job(2, &[("tag", "v42")])).await;
    let of_free_key = sent(&journey, job(3, &[("replicas", "two")])).await;
    let rollback = sent(&journey, hold(&[("tag", "v39")])).await;
    let store = journey.world.store();
    for (operation, is_held) in [(of_held_key, true), (of_free_key, false), (rollback, false)] {
        let view = shared::read::admit::requests::request(&store, &operation).await.expect("an answer").expect("a request");
        let waits = shared::read::operate::waits::waits_for(&store, &view).await.expect("an answer").expect("it waits");
        assert_eq!((waits.about_s.is_none(), waits.reason.contains("will reject")), (is_held, is_held), "{waits:?}");
        assert!(waits.reason.contains("returns to an earlier role"), "{waits:?}");
        let asked = json!({ "action": "why", "operation_id": operation });
        let why = ops::handle(&journey.relay, asked, stop_at()).await.expect("the database answers");
        assert_eq!(why.to_string().contains("will reject"), is_held, "{why}");
        let claimed = shared::read::admit::requests::RequestView { status: model::state::OperationStatus::InBatch, ..view };
        let waits = shared::read::operate::waits::waits_for(&store, &claimed).await.expect("an answer").expect("it waits");
        assert_eq!((waits.about_s.is_none(), waits.reason.contains("will reject")), (is_held, false), "{waits:?}");
    }
}

#[tokio::test]
async fn a_pause_stops_a_hold_but_a_minimum_of_requests_does_not() {
    let world = World::new().await;
    let rollback = world.admitted(hold(&[("tag", "v0")])).await;
    world
        .sql("UPDATE merge_partition SET min_requests = 5, pause_reason = 'a test', pause_by = 'olga', pause_spares_revokes = 1", ())
        .await;
    assert_eq!(merged(&world).await, []);
    world.sql("UPDATE merge_partition SET pause_reason = NULL, pause_by = NULL, pause_spares_revokes = 0", ()).await;
    let claimed = world.run(&Claim { trigger: Trigger::Scheduled, ..claim("scheduled") }).await;
    assert!(matches!(&claimed, ClaimOutcome::Claimed { members, .. } if *members == [rollback]), "{claimed:?}");
}
