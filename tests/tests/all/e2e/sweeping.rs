//! The sweep's own passes: a row that cannot be handled does not delay other rows.

use std::time::{Duration, Instant};

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use model::ids::OperationId;
use model::state::FailCause;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::logged::Lines;
use muster_tests::probes::{At, Pause};
use muster_tests::{World, begin_fail, claim_of, fail, grant, request, succeed, withdraw};
use pipeline::relay::Relay;
use serde_json::json;
use shared::transactions::admit::withdraw::WithdrawOutcome;
use shared::transactions::claim::ClaimOutcome;

/// Runs one sweep whose clock is this many seconds ahead; returns the batch's reason to fail, and the state of its request.
async fn swept_in(journey: &Journey, seconds: i64, request: &OperationId) -> (String, String) {
    let later = journey.runner_in(seconds).await;
    let report = sweep::handle(&later, json!({}), stop_at()).await.expect("a sweep always answers");
    let code: Option<String> = journey.world.scalar("SELECT fail_code FROM merge_batch", ()).await;
    assert_eq!(report.batches.failed, u32::from(code.is_some()), "{report:?}");
    (code.unwrap_or_default(), journey.status_of(request).await)
}

#[tokio::test]
async fn requests_wait_again_after_their_batch_exceeds_a_time_limit() {
    // Without a merge request, the first limit applies. With a merge request, the other two apply.
    for (opens, limits, seconds, code) in [
        (false, "not_started_s = 100", 200, "not_started_in_time"),
        (true, "not_started_s = 100, no_progress_s = 150", 200, "no_progress_in_time"),
        (true, "not_started_s = 100, total_s = 150", 200, "not_finished_in_time"),
    ] {
        let journey = Journey::new().await;
        journey.forge.set_pipeline(PipelinePlan::Hang);
        if !opens {
            journey.forge.inject(Fault::broken("POST", "/merge_requests").times(1_000_000));
        }
        let request = journey.world.admitted(grant("alice", "db")).await;
        journey.claimed().await;
        journey.world.sql(&format!("UPDATE merge_partition SET {limits}"), ()).await;
        assert_eq!(swept_in(&journey, 50, &request).await, (String::new(), "IN_BATCH".to_owned()), "{code}: too early");
        assert_eq!(swept_in(&journey, seconds, &request).await, (code.to_owned(), "WAITING".to_owned()));
        journey.world.assert_invariants().await;
    }
}

/// More partitions than are handled at once.
const PARTITIONS: usize = 18;

#[tokio::test]
async fn the_next_sweep_continues_after_a_time_out() {
    let mut world = World::empty().await;
    for number in 0..PARTITIONS {
        let key = format!("p{number}");
        world = world.with_partition(&key).await.with_target(&key, &key, None).await;
    }
    let journey = Journey::with_world(world).await;
    for number in 0..PARTITIONS {
        let key = format!("p{number}");
        journey.world.admitted(grant("alice", &key)).await;
        let claimed = journey.world.run(&claim_of(&key, &key)).await;
        assert!(matches!(claimed, ClaimOutcome::Claimed { .. }), "{claimed:?}");
    }
    journey.forge.inject(Fault::new("GET", "/api/", FaultEffect::Delay { ms: 60_000 }).times(1_000));
    let soon = Instant::now() + Duration::from_secs(1);
    let report = sweep::handle(&journey.relay, json!({}), soon).await.expect("a sweep always answers");
    assert!(report.cut_short && report.batches.looked_at < PARTITIONS as u32, "{report:?}");
    assert!(report.problems.iter().any(|problem| problem.contains("the next sweep begins with other batches")), "{report:?}");
    journey.forge.clear_faults();
    let report = sweep::handle(&journey.relay, json!({}), stop_at()).await.expect("a sweep always answers");
    assert!(!report.cut_short && report.batches.looked_at == PARTITIONS as u32, "{report:?}");
}

#[tokio::test]
async fn a_sweep_that_leaves_expired_requests_reports_that_it_was_cut_short() {
    let journey = Journey::new().await;
    for subject in ["alice", "bob"] {
        journey.world.admitted(grant(subject, "db")).await;
    }
    for table in ["operation", "merge_batch_request"] {
        journey.world.sql(&format!("UPDATE {table} SET expires_at = CURRENT_TIMESTAMP(6)"), ()).await;
    }
    let pause = Pause::new("withdraw", At::BeforeCommit);
    let slow = Relay { store: journey.world.store_probed(pause.clone()), ..journey.runner(|_| {}) };
    // The first request takes longer than the part for expired requests, but leaves time for all other passes.
    let delay = tokio::spawn(async move {
        pause.reached().await;
        tokio::time::sleep(Duration::from_secs(3)).await;
        pause.release();
    });
    let first = sweep::handle(&slow, json!({}), Instant::now() + Duration::from_secs(12)).await.expect("a sweep always answers");
    delay.abort();
    assert!(first.cut_short && first.expired_requests < 2, "{first:?}");
    let next = sweep::handle(&journey.relay, json!({}), stop_at()).await.expect("a sweep always answers");
    assert_eq!((first.expired_requests + next.expired_requests, next.cut_short), (2, false), "{next:?}");
}

#[tokio::test]
async fn a_batch_that_is_failing_for_half_an_hour_raises_an_alarm() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    // GitLab answers 200 to a close for which our user lacks the right.
    journey.forge.inject(Fault::new("PUT", "/merge_requests/1", FaultEffect::json(200, "{}")).times(1_000_000));
    let _ = journey.world.run(&begin_fail(batch, FailCause::Infrastructure)).await;
    let (lines, _guard) = Lines::gathered();
    for (seconds, alarms) in [(60, 0), (1_900, 1)] {
        let later = journey.runner_in(seconds).await;
        let report = sweep::handle(&later, json!({}), stop_at()).await.expect("a sweep always answers");
        assert_eq!((report.batches.failed, lines.alarms("failing_too_long").len()), (0, alarms), "after {seconds} s");
    }
    assert_eq!(lines.alarms("failing_too_long")[0]["batch"], batch.to_string());
}

/// More than the sweep reads at once.
const MANY: usize = 201;

#[tokio::test]
async fn accesses_that_cannot_be_revoked_do_not_delay_others() {
    let journey = Journey::new().await;
    journey.world.sql("UPDATE merge_partition SET max_requests = 500, content_attempts = 12", ()).await;
    let expires_at: String =
        journey.world.scalar("SELECT DATE_FORMAT(CURRENT_TIMESTAMP + INTERVAL 3600 SECOND, '%Y-%m-%dT%H:%i:%sZ')", ()).await;
    for number in 0..MANY {
        let subject = format!("s{number:03}");
        let body = json!({ "subject_id": subject, "target_key": "db", "action": "grant", "expires_at": expires_at });
        journey.world.admitted(request(&body)).await;
    }
    let batch = journey.world.claimed("round-1").await;
    let _ = journey.world.run(&succeed(batch, "settler")).await;
    // Another command uses their keys; they are the first in the list.
    journey
        .world
        .sql(
            "INSERT INTO idempotency_record (principal, request_key, payload_hash, operation_id, expires_at) \
             SELECT 'muster:expiry', CONCAT('expire:', granted_by_operation_id, ':', version), REPEAT('x', 32), operation_id, \
                    CURRENT_TIMESTAMP(6) + INTERVAL 7 DAY FROM binding WHERE subject_id <> 's200'",
            (),
        )
        .await;
    let later = journey.runner_in(7200).await;
    let report = sweep::handle(&later, json!({}), stop_at()).await.expect("a sweep always answers");
    let report = serde_json::to_value(report).expect("a report is JSON");
    assert_eq!(report["expiry_revokes"], 1, "{report}");
    assert_eq!(journey.binding_of("s200", "db").await, "REVOKING");
}

#[tokio::test]
async fn failed_requests_that_cannot_be_closed_do_not_delay_others() {
    let journey = Journey::new().await;
    let mut operations = Vec::new();
    for subject in ["alice", "bob"] {
        operations.push(journey.world.admitted(grant(subject, "db")).await);
        let batch = journey.world.claimed(subject).await;
        let _ = journey.world.run(&begin_fail(batch, FailCause::Content)).await;
        let _ = journey.world.run(&fail(batch, "settler")).await;
    }
    for operation in &operations {
        let noted = journey.world.run(&withdraw(operation)).await;
        assert!(matches!(noted, WithdrawOutcome::Noted { .. }), "{noted:?}");
    }
    journey.world.sql("UPDATE operation SET batch_id = NULL WHERE operation_id = ?", (&operations[0],)).await;
    let report = journey.sweep().await;
    assert_eq!(report["closed_requests"], 1, "{report}");
    assert!(report["problems"].to_string().contains("was never in a batch"), "{report}");
    assert_eq!(journey.binding_of("bob", "db").await, "CLOSED");
}
