//! The newest good value lands: a replaced value returns if its replacement does not land. A failed change does not.

mod quick;

use model::decide::values::order::retention::UNLANDED_MAX;
use model::ids::OperationId;
use model::request::Request;
use model::state::{FailCause, OperationStatus};
use muster_tests::journey::Journey;
use muster_tests::probes::{At, Pause};
use muster_tests::*;
use shared::read::marks;
use shared::transactions::admit::withdraw::WithdrawOutcome;
use shared::transactions::admit::{ReplaceWaiting, ReplaceWaitingOutcome, SendAgain, SendAgainOutcome};

use super::incidents::{assert_ends, by_hand, prepare, sent, shop, text};
use crate::places::{file, finish};
use crate::values::{SHOP, by_person, end_by, failed, hold, job, merged, round, state, superseded_by};

fn build(number: u64) -> Request {
    job(number, &[("tag", &format!("v{number}"))])
}

async fn sending_again(world: &World) -> SendAgain {
    let replaced = marks::replaced(&world.store(), &partition_key("default")).await.expect("an answer");
    SendAgain { replaced, operation: OperationId::new() }
}

/// The replaced request whose value is sent again, and the new request.
async fn sent_again(world: &World) -> Option<(OperationId, OperationId)> {
    let transaction = sending_again(world).await;
    match world.run(&transaction).await {
        SendAgainOutcome::Sent { replaced } => Some((replaced, transaction.operation)),
        _ => None,
    }
}

async fn successor(journey: &Journey, operation: &OperationId) -> OperationId {
    state(&journey.world, operation).await.2.expect("a successor")
}

#[tokio::test]
async fn replaced_values_return_one_at_a_time_and_the_newest_first() {
    let world = World::new().await;
    let first = world.admitted(build(1)).await;
    let second = world.admitted(build(2)).await;
    let third = world.admitted(build(3)).await;
    assert_eq!(sent_again(&world).await, None, "the replacement waits");
    let (batch, _) = round(&world).await.expect("a batch");
    assert_eq!(sent_again(&world).await, None, "the replacement is in a batch");
    end_by(&world, batch, FailCause::Content).await;
    let (replaced, again) = sent_again(&world).await.expect("a value");
    assert_eq!((replaced, sent_again(&world).await, state(&world, &third).await.0), (second, None, "FAILED"));
    assert_eq!(merged(&world).await, std::slice::from_ref(&again));
    assert_eq!(world.run(&sending_again(&world).await).await, SendAgainOutcome::Ended);
    assert_eq!((state(&world, &first).await, world.count("place_mark WHERE may_return = 1").await), (superseded_by(&again), 0));
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_value_does_not_return_if_it_was_withdrawn_has_failed_or_equals_its_replacement() {
    let world = World::new().await;
    let withdrawn = world.admitted(build(1)).await;
    world.admitted(build(2)).await;
    assert_eq!(world.run(&withdraw(&withdrawn)).await, WithdrawOutcome::Noted { status: OperationStatus::Closed });
    failed(&world, build(2), FailCause::Content).await;
    let _ = world.run(&withdraw(&world.admitted(build(3)).await)).await;
    assert_eq!((sent_again(&world).await, merged(&world).await), (None, Vec::new()));
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_value_that_is_withdrawn_after_the_read_does_not_return() {
    let world = World::new().await;
    let replaced = world.admitted(build(1)).await;
    let _ = world.run(&withdraw(&world.admitted(build(2)).await)).await;
    let pause = Pause::new("send_again", At::Named("admit.insert_next_marks"));
    let store = world.store_probed(pause.clone());
    let transaction = sending_again(&world).await;
    let sending = tokio::spawn(async move { store.run(&transaction).await });
    pause.reached().await;
    let _ = world.run(&withdraw(&replaced)).await;
    pause.release();
    assert_eq!((sending.await.expect("no panic").expect("an outcome"), merged(&world).await), (SendAgainOutcome::Ended, Vec::new()));
}

#[tokio::test]
async fn a_value_that_returns_keeps_its_age() {
    let journey = shop().await;
    let old = sent(&journey, build(2)).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    let _ = journey.world.run(&withdraw(&sent(&journey, build(3)).await)).await;
    prepare(&journey).await;
    assert_ends(&journey, &successor(&journey, &old).await, "REJECTED changed_by_others").await;

    let old = sent(&journey, by_person(&[("tag", "v4")])).await;
    let bad = sent(&journey, by_person(&[("tag", "v5")])).await;
    sent(&journey, Request { subject: subject("other"), ..by_person(&[("tag", "v6")]) }).await;
    let _ = journey.world.run(&withdraw(&bad)).await;
    prepare(&journey).await;
    assert_ends(&journey, &successor(&journey, &old).await, "REJECTED late_sequence").await;
    assert_eq!(file(&journey, SHOP), text("v6", "one"));
}

#[tokio::test]
async fn the_job_of_a_replaced_value_does_not_follow_a_hold() {
    let journey = shop().await;
    let old = sent(&journey, build(2)).await;
    sent(&journey, build(3)).await;
    sent(&journey, hold(&[("tag", "v1")])).await;
    finish(&journey).await;
    prepare(&journey).await;
    assert_ends(&journey, &successor(&journey, &old).await, "REJECTED held").await;
}

#[tokio::test]
async fn a_late_job_that_waits_in_turn_lands_only_if_the_later_one_does_not() {
    for (lands, end, tag) in [(true, "REJECTED late_sequence", "v12"), (false, "MERGED", "v11")] {
        let journey = shop().await;
        let later = sent(&journey, build(12)).await;
        let mut late = build(11);
        late.order.wait_in_turn = true;
        let late = sent(&journey, late).await;
        if !lands {
            let _ = journey.world.run(&withdraw(&later)).await;
        }
        assert_ends(&journey, &late, end).await;
        assert_eq!(file(&journey, SHOP), text(tag, "one"));
    }
}

#[tokio::test]
async fn a_file_keeps_a_limited_number_of_replaced_values() {
    let world = World::new().await;
    for number in 0..UNLANDED_MAX as u64 + 10 {
        world.admitted(build(number)).await;
    }
    assert_eq!(world.count("place_mark").await, UNLANDED_MAX as u64 + 1);
}

#[tokio::test]
async fn no_sweep_tries_a_failed_change_or_hold_again() {
    for request in [build(2), hold(&[("tag", "v2")])] {
        let journey = shop().await;
        let convicted = failed(&journey.world, request, FailCause::Content).await;
        journey.world.sql("UPDATE merge_batch SET code = 'pipeline_failed'", ()).await;
        assert_ends(&journey, &sent(&journey, job(1, &[("replicas", "two")])).await, "MERGED").await;
        journey.sweep().await;
        assert_ends(&journey, &convicted, "FAILED").await;
        assert_eq!(file(&journey, SHOP), text("v40", "two"));
    }
}

#[tokio::test]
async fn a_broken_pipeline_pauses_once_and_leaves_the_failed_changes_failed() {
    let journey = shop().await;
    journey.world.sql("UPDATE merge_partition SET convictions = 2, job_retries = 0", ()).await;
    let mut sent_jobs = Vec::new();
    journey.forge.set_pipeline(local::gitlab::PipelinePlan::fail(std::time::Duration::ZERO));
    while journey.world.count("merge_partition WHERE outage_since IS NOT NULL").await == 0 {
        assert!(sent_jobs.len() < 4, "the partition is not paused");
        sent_jobs.push(sent(&journey, job(1, &[(&format!("key-{}", sent_jobs.len()), "x")])).await);
        journey.settle_until(journey.claimed().await, pipeline::settlement::Progress::Failed).await;
    }
    assert_eq!(journey.status_of(&sent_jobs[0]).await, "FAILED");
    let resumed = crate::places::order(&journey, "resume", serde_json::json!({ "partition": "default" })).await;
    assert_eq!(resumed["failed_changes"][0]["operation_id"], sent_jobs[0].as_str(), "{resumed}");
    journey.settle_until(journey.claimed().await, pipeline::settlement::Progress::Failed).await;
    assert_eq!(journey.world.count("merge_partition WHERE outage_since IS NOT NULL").await, 0);
}

#[tokio::test]
async fn a_large_setting_of_convictions_counts_a_failure_before_200_other_batches() {
    const CONVICTIONS: u64 = 8;
    let journey = shop().await;
    let world = &journey.world;
    world.sql("UPDATE merge_partition SET convictions = ?, job_retries = 0", (CONVICTIONS,)).await;
    journey.forge.set_pipeline(local::gitlab::PipelinePlan::fail(std::time::Duration::ZERO));
    let fail_job = async |number: u64| {
        sent(&journey, job(1, &[(&format!("key-{number}"), "x")])).await;
        journey.settle_until(journey.claimed().await, pipeline::settlement::Progress::Failed).await;
    };
    fail_job(1).await;

    // These stand for the batches of searches, which fail and convict no request.
    let row =
        |number: u32| format!("('default', 3, 'pipeline_failed', 'token-{number:010}', 1, 'scheduled', CURRENT_TIMESTAMP(6), 'muster')");
    let rows: Vec<String> = (0..200).map(row).collect();
    let columns = "partition_key, status, code, claim_token, trigger_kind, requested_by, settled_at, settled_by";
    world.sql(&format!("INSERT INTO merge_batch ({columns}) VALUES {}", rows.join(", ")), ()).await;

    for number in 2..=CONVICTIONS {
        assert_eq!(world.count("merge_partition WHERE outage_since IS NOT NULL").await, 0, "before job {number}");
        fail_job(number).await;
    }
    assert_eq!(world.count("merge_partition WHERE outage_since IS NOT NULL").await, 1);
}

#[tokio::test]
async fn a_split_does_not_divide_a_value_that_may_return() {
    let journey = shop().await;
    let both = |tag: &str| {
        let edit = |path: &str| serde_json::json!({ "path": path, "at": ["tag"], "set": tag, "create": true });
        let change = serde_json::json!({ "edits": [edit(SHOP), edit("access/eu/shop.yaml")] });
        request(&serde_json::json!({ "subject_id": "shop", "action": "change", "change": change }))
    };
    let replaced = journey.world.admitted(both("v1")).await;
    let _ = journey.world.run(&withdraw(&journey.world.admitted(both("v2")).await)).await;
    let split = serde_json::json!({ "partition": "eu", "from": "default", "folders": ["access/eu/"] });
    let refused = crate::places::order(&journey, "split_partition", split).await.to_string();
    assert!(refused.contains(&format!("the replaced request {replaced} may return")), "{refused}");
}

#[tokio::test]
async fn a_value_that_is_replaced_while_a_round_is_prepared_can_still_return() {
    let world = World::new().await;
    world.admitted(build(1)).await;
    world.admitted(build(2)).await;
    let prepared = sending_again(&world).await;
    let in_two_files = |number| {
        let mut request = job(number, &[("replicas", &number.to_string()), ("replicas2", "x")]);
        request.change.as_mut().expect("a change").writes_mut().edits[1].path = "access/apps/cart.yaml".to_owned();
        request
    };
    let good = world.admitted(in_two_files(1)).await;
    let bad = world.admitted(in_two_files(2)).await;
    assert_eq!(world.run(&prepared).await, SendAgainOutcome::NotDue);
    let _ = world.run(&withdraw(&bad)).await;
    assert_eq!(sent_again(&world).await.expect("a value").0, good);
}

#[tokio::test]
async fn a_member_that_waits_again_is_replaced_and_leaves_its_number() {
    let world = World::new().await;
    let older = world.admitted(build(7)).await;
    let (batch, _) = round(&world).await.expect("a batch");
    let fix = world.admitted(by_person(&[("tag", "fix")])).await;
    let replace = ReplaceWaiting { operations: vec![older.clone()] };
    assert_eq!(world.run(&replace).await, ReplaceWaitingOutcome::Nothing, "it is in a batch");
    end_by(&world, batch, FailCause::Infrastructure).await;
    assert_eq!(world.run(&replace).await, ReplaceWaitingOutcome::Replaced);
    assert_eq!((state(&world, &older).await, merged(&world).await), (superseded_by(&fix), vec![fix]));
    assert_eq!(world.run(&sending_again(&world).await).await, SendAgainOutcome::Ended);
    assert_eq!(world.run(&admit(build(6))).await.name(), "stale_sequence");
    world.assert_invariants().await;
}
