//! A hold gets through: before other requests, past a running batch, and in a freeze.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::OperationId;
use model::request::Request;
use model::state::Trigger;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::{asking, person};
use muster_tests::*;
use pipeline::settlement::Progress;
use serde_json::json;
use shared::transactions::admit::Member;
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::values::release_hold::ReleaseHold;

use super::incidents::{assert_ends, prepare, sent, shop, text};
use crate::places::{file, order, push};
use crate::values::{SHOP, hold, job, merged};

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

    // A newer hold of the same key also goes before a batch of holds, and that batch does not stop it in return.
    journey.world.sql("UPDATE merge_partition SET max_requests = 1", ()).await;
    let newer = sent(&journey, hold(&[("tag", "v38")])).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    assert_eq!(journey.round().await["members"], json!([newer]));
    assert_ends(&journey, &rollback, "REJECTED late_sequence").await;
    assert_eq!((file(&journey, SHOP), withdrawn_batches(&journey).await), (text("v38", "two"), 2));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_hold_that_a_round_has_already_taken_stops_the_batch_of_another_partition() {
    for prepared in ["default", "prod"] {
        let journey = shop().await;
        let own = "access/prod/shop.yaml";
        let layout = format!("environments: [prod]\nservices:\n- {{name: shop, files: ['{SHOP}', 'access/{{environment}}/shop.yaml']}}\n");
        push(&journey, &[(model::paths::SERVICES_FILE, &layout), (own, "replicas: one\n")]).await;
        order(&journey, "adopt", json!({ "partition": "default", "only_values": true })).await;
        order(&journey, "split_partition", json!({ "partition": "prod", "from": "default", "folders": ["access/prod/"] })).await;

        let change = json!({ "edits": [{ "path": own, "at": ["tag"], "set": "v41", "create": true }] });
        let overriding = request(&json!({ "subject_id": "shop", "action": "change", "change": change }));
        for (partition, asked) in [("prod", overriding), ("default", hold(&[("tag", "v39")]))] {
            journey.world.admitted(asked).await;
            assert!(matches!(journey.world.run(&claim_of(partition, partition)).await, ClaimOutcome::Claimed { .. }), "{partition}");
        }

        journey.relay.prepare_round(&partition_key(prepared), stop_at()).await.expect("the database answers");
        assert_eq!(withdrawn_batches(&journey).await, 1, "{prepared}");
    }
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
    sent(&journey, hold(&[("color", "blue")])).await;
    assert_eq!(withdrawn_batches(&journey).await, 0, "a newer hold of another key waits");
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

/// The requester and the operator read the same warning, and only a request without one has an estimate.
async fn assert_told(journey: &Journey, operation: &OperationId, position: u64, warning: Option<&str>) {
    let store = journey.world.store();
    let view = shared::read::admit::requests::request(&store, operation).await.expect("an answer").expect("a request");
    let waits = shared::read::operate::waits::waits_for(&store, &view).await.expect("an answer").expect("it waits");
    assert_eq!(
        (waits.position, waits.about_s.is_some(), waits.warning.is_some()),
        (Some(position), warning.is_none(), warning.is_some()),
        "{waits:?}"
    );
    assert!(waits.warning.as_deref().unwrap_or_default().contains(warning.unwrap_or_default()), "{waits:?}");
    let asked = json!({ "action": "why", "operation_id": operation });
    let why = ops::handle(&journey.relay, asked, stop_at()).await.expect("the database answers");
    assert_eq!(why["why"]["facts"]["warning"], json!(waits.warning), "{why}");
    assert_eq!(why["why"]["reason"].to_string().contains("will reject"), warning.is_some(), "{why}");
    let claimed = shared::read::admit::requests::RequestView { status: model::state::OperationStatus::InBatch, ..view };
    let waits = shared::read::operate::waits::waits_for(&store, &claimed).await.expect("an answer").expect("it waits");
    assert_eq!(waits.warning, None);
    if warning.is_none_or(|warning| warning.contains("held")) {
        assert_eq!(waits.about_s.is_some(), warning.is_none(), "in a batch: {waits:?}");
    }
}

/// One batch has merged, so there are estimates.
async fn frozen_shop() -> Journey {
    let journey = shop().await;
    let first = sent(&journey, job(1, &[("tag", "v41")])).await;
    assert_ends(&journey, &first, "MERGED").await;
    freeze(&journey.world).await;
    journey
}

/// A hold that passes a freeze.
async fn hotfix(journey: &Journey) -> OperationId {
    let request = Request { reason: Some("INCIDENT-7".to_owned()), ..hold(&[("tag", "hot")]) };
    let member = asking(&muster_tests::rules::operator("ann"), request);
    let operation = member.operation.clone();
    let _ = journey.world.ask_as(member).await;
    prepare(journey).await;
    operation
}

#[tokio::test]
async fn a_change_that_the_round_will_reject_is_promised_no_merge() {
    let journey = frozen_shop().await;
    let build = sent(&journey, job(2, &[("tag", "v42")])).await;
    let of_free_key = sent(&journey, job(3, &[("replicas", "two")])).await;
    let rollback = sent(&journey, hold(&[("tag", "v39")])).await;
    let hot = hotfix(&journey).await;
    assert_told(&journey, &hot, 1, None).await;
    assert_told(&journey, &rollback, 2, Some("goes first")).await;
    assert_told(&journey, &build, 3, Some("if the held value is merged")).await;
    assert_told(&journey, &of_free_key, 4, None).await;

    let batch = journey.claimed().await;
    assert_told(&journey, &rollback, 1, Some("goes first")).await;
    journey.settle_until(batch, Progress::Succeeded).await;
    let late = Some("a later change of the same key is merged");
    assert_told(&journey, &rollback, 1, late).await;
    assert_told(&journey, &build, 2, late).await;
    for operation in [hot, rollback.clone()] {
        let _ = journey.world.run(&ReleaseHold { operation, actor: principal(OPERATOR), reason: None }).await;
    }
    assert_told(&journey, &build, 1, late).await;

    journey.world.sql("UPDATE merge_partition SET freeze_windows = DEFAULT, freeze_time_zone = DEFAULT", ()).await;
    assert_ends(&journey, &build, "REJECTED late_sequence").await;
    assert_ends(&journey, &rollback, "REJECTED late_sequence").await;
    assert_eq!(file(&journey, SHOP), text("hot", "two"));
}

#[tokio::test]
async fn the_queue_in_a_freeze_begins_with_the_hold_that_passes() {
    let journey = frozen_shop().await;
    let of_two_keys = sent(&journey, job(2, &[("tag", "v42"), ("replicas", "two")])).await;
    let hot = hotfix(&journey).await;
    let rollback = sent(&journey, hold(&[("tag", "v39")])).await;
    let last = sent(&journey, job(3, &[("replicas", "three")])).await;
    assert_told(&journey, &hot, 1, None).await;
    assert_told(&journey, &rollback, 2, None).await;
    assert_told(&journey, &of_two_keys, 3, Some("unless the hold ends first")).await;
    assert_told(&journey, &last, 4, None).await;
}

#[tokio::test]
async fn the_position_of_a_passing_revoke_counts_only_requests_that_pass() {
    let journey = shop().await;
    let world = &journey.world;
    for subject in ["ann", "ben"] {
        world.admitted(grant(subject, "db")).await;
    }
    merged(world).await;
    world.admitted(grant("cy", "db")).await;
    let first = world.admitted(revoke("ann", "db")).await;
    let second = world.admitted(revoke("ben", "db")).await;
    let last = world.admitted(grant("dan", "db")).await;
    assert_told(&journey, &second, 3, None).await;

    freeze(world).await;
    sent(&journey, hold(&[("replicas", "two")])).await;
    hotfix(&journey).await;
    assert_told(&journey, &first, 2, None).await;
    assert_told(&journey, &second, 3, None).await;
    assert_told(&journey, &last, 6, None).await;

    order(&journey, "pause", json!({ "partition": "default", "except": "revokes" })).await;
    assert_told(&journey, &first, 1, None).await;
    assert_told(&journey, &second, 2, None).await;
    assert_eq!(merged(world).await, [first, second]);
}

#[tokio::test]
async fn an_expired_change_gets_no_warning_about_a_hold() {
    let journey = frozen_shop().await;
    let build = sent(&journey, job(2, &[("tag", "v42"), ("replicas", "two")])).await;
    hotfix(&journey).await;
    journey.world.sql("UPDATE merge_batch_request SET expires_at = CURRENT_TIMESTAMP(6) WHERE operation_id = ?", (&build,)).await;
    let asked = json!({ "action": "why", "operation_id": build });
    let why = ops::handle(&journey.relay, asked, stop_at()).await.expect("the database answers");
    assert_eq!(why["why"]["reason"], format!("request {build} expired before a round took it"));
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
