//! The meaning of a failed pipeline: no innocent request is convicted, and the rounds continue.

use std::time::Duration;

use local::gitlab::{Fault, MrState, PipelinePlan, PipelineStatus};
use model::ids::{BatchId, OperationId};
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::Journey;
use pipeline::settlement::Progress;
use serde_json::json;

const SOON: Duration = Duration::from_millis(20);

async fn admitted(journey: &Journey, subjects: &[&str]) -> Vec<OperationId> {
    let mut requests = Vec::new();
    for subject in subjects {
        requests.push(journey.world.admitted(grant(subject, "db")).await);
    }
    requests
}

async fn ended(journey: &Journey, batch: BatchId) {
    until("the end of a batch", async || (journey.settle(batch).await != Progress::Waiting).then_some(())).await;
}

/// Runs rounds until one claims nothing; returns its answer.
async fn rounds(journey: &Journey) -> serde_json::Value {
    loop {
        let round = journey.scheduled_round().await;
        if round["outcome"] != "claimed" {
            return round;
        }
        ended(journey, serde_json::from_value(round["batch_id"].clone()).expect("a batch id")).await;
    }
}

async fn step_of(journey: &Journey, batch: BatchId) -> String {
    journey.world.scalar("SELECT step FROM merge_batch WHERE id = ?", (batch,)).await
}

async fn waits_in(journey: &Journey, batch: BatchId, step: &str) {
    until(step, async || {
        assert_eq!(journey.settle(batch).await, Progress::Waiting);
        (step_of(journey, batch).await == step).then_some(())
    })
    .await;
}

async fn asked(journey: &Journey, order: serde_json::Value) -> serde_json::Value {
    ops::handle(&journey.relay, order, muster_tests::journey::stop_at()).await.expect("ops always answers")
}

#[tokio::test]
async fn a_pipeline_that_fails_every_request_convicts_none() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::fail(SOON));
    let requests = admitted(&journey, &["ann", "ben", "cid", "dan", "eva", "fay"]).await;
    let round = rounds(&journey).await;
    assert_eq!(round["outcome"], "paused", "{round}");
    for request in &requests {
        assert_eq!(journey.status_of(request).await, "WAITING");
    }
    journey.forge.set_pipeline(PipelinePlan::pass(SOON));
    let resumed = json!({ "action": "resume", "partition": "default", "actor": "ana@example.com", "reason": "the pipeline is mended" });
    assert_eq!(asked(&journey, resumed).await["outcome"], "done");
    assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
    for request in &requests {
        assert_eq!(journey.status_of(request).await, "MERGED");
    }
    journey.world.assert_invariants().await;
}

/// Sweeps with a clock that is this many seconds ahead, as often as necessary; returns how many grants wait again.
async fn retried_after(journey: &Journey, seconds: i64) -> u32 {
    let later = journey.runner_in(seconds).await;
    sweep::handle(&later, json!({}), muster_tests::journey::stop_at()).await.expect("a report").retried_grants
}

#[tokio::test]
async fn a_single_request_is_retried_after_a_broken_pipeline() {
    let journey = Journey::new().await;
    admitted(&journey, &["eva"]).await;
    assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
    journey.forge.set_pipeline(PipelinePlan::fail(SOON));
    let ann = admitted(&journey, &["ann"]).await.remove(0);
    for tries in 0..2 {
        assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
        assert_eq!(journey.status_of(&ann).await, "FAILED");
        assert_eq!((retried_after(&journey, 3_000).await, retried_after(&journey, 4_000).await), (0, u32::from(tries == 0)));
        // The sweep's clock was ahead; its writes get the current time.
        journey.world.sql("UPDATE operation SET updated_at = CURRENT_TIMESTAMP(6)", ()).await;
    }
    journey.forge.set_pipeline(PipelinePlan::pass(SOON));
    admitted(&journey, &["ben"]).await;
    assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
    assert_eq!(retried_after(&journey, 0).await, 1, "the pipeline has passed for another request");
    assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
    assert_eq!(journey.status_of(&ann).await, "MERGED");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_request_that_fails_while_others_pass_stays_convicted() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::FailIfPath { substring: "mallory".to_owned(), after: SOON });
    let mallory = admitted(&journey, &["mallory"]).await.remove(0);
    for retried in [1, 0, 0] {
        assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
        assert_eq!(journey.status_of(&mallory).await, "FAILED");
        admitted(&journey, &[&format!("ben-{retried}-{}", journey.world.count("operation").await)]).await;
        assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
        assert_eq!(retried_after(&journey, 10_000).await, retried);
    }
    assert_eq!(journey.status_of(&mallory).await, "FAILED");
}

#[tokio::test]
async fn a_job_that_fails_once_convicts_no_request() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.flaky_pipelines = 1);
    let requests = admitted(&journey, &["ann"]).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!((journey.status_of(&requests[0]).await.as_str(), journey.forge.merge_requests().len()), ("MERGED", 1));
}

#[tokio::test]
async fn an_exceeded_ci_quota_convicts_no_request() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::fail(SOON));
    journey.forge.set_knobs(|knobs| knobs.job_failure_reason = "ci_quota_exceeded".to_owned());
    let requests = admitted(&journey, &["ann"]).await;
    let batch = journey.claimed().await;
    ended(&journey, batch).await;
    assert_eq!(journey.status_of(&requests[0]).await, "WAITING");
    let message: String = journey.world.scalar("SELECT CONCAT_WS(' ', fail_code, code, message) FROM merge_batch", ()).await;
    assert!(message.contains("jobs_not_run") && message.contains("ci_quota_exceeded"), "{message}");
}

#[tokio::test]
async fn a_batch_waits_until_a_red_target_recovers() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::fail(SOON));
    journey.forge.add_branch_pipeline("main", PipelineStatus::Failed).await.expect("a pipeline");
    let requests = admitted(&journey, &["ann"]).await;
    let batch = journey.claimed().await;
    waits_in(&journey, batch, "waits_for_target").await;
    let why = asked(&journey, json!({ "action": "why", "batch_id": batch })).await;
    assert_eq!((&why["why"]["code"], &why["why"]["holder"]), (&json!("target_red"), &json!("the target branch")), "{why}");
    let later = journey.runner_in(100_000).await;
    let progress = pipeline::settlement::settle(&later, batch, Duration::ZERO, muster_tests::journey::stop_at()).await;
    assert_eq!(progress.expect("an answer"), Progress::Waiting, "no limit runs");
    assert_eq!(journey.world.count("merge_batch WHERE fail_code IS NOT NULL").await, 0, "nothing fails it");

    journey.forge.push_as("dave", "main", &[("fix", Some("x"))], "Mend it").await.expect("a push");
    journey.forge.add_branch_pipeline("main", PipelineStatus::Success).await.expect("a pipeline");
    ended(&journey, batch).await;
    journey.forge.set_pipeline(PipelinePlan::pass(SOON));
    assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
    assert_eq!(journey.status_of(&requests[0]).await, "MERGED");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_deleted_branch_rejects_no_request() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let requests = admitted(&journey, &["ann"]).await;
    let batch = journey.claimed().await;
    let branch = journey.forge.merge_requests()[0].source_branch.clone();
    journey.forge.delete_branch_as(&branch, "dave").await.expect("deleted");
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!(journey.status_of(&requests[0]).await, "WAITING");
}

#[tokio::test]
async fn a_batch_waits_for_approvals_without_a_time_limit() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.project.approvals_required = 2);
    let requests = admitted(&journey, &["ann"]).await;
    let batch = journey.claimed().await;
    waits_in(&journey, batch, "waits_for_approval").await;
    let later = journey.runner_in(100_000).await;
    let progress = pipeline::settlement::settle(&later, batch, Duration::ZERO, muster_tests::journey::stop_at()).await;
    assert_eq!(progress.expect("an answer"), Progress::Waiting);
    assert_eq!(journey.world.count("merge_batch WHERE fail_code IS NOT NULL").await, 0, "nothing fails it");
    journey.forge.approve_as(1, "alice");
    waits_in(&journey, batch, "waits_for_approval_after_1").await;
    let why = asked(&journey, json!({ "action": "why", "batch_id": batch })).await;
    assert!(why["why"]["reason"].as_str().is_some_and(|reason| reason.contains("1 of dave (rule Reviewers)")), "{why}");
    journey.forge.approve_as(1, "dave");
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&requests[0]).await, "MERGED");
}

#[tokio::test]
async fn the_event_of_a_waiting_review_has_its_link_also_after_a_server_error() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.project.approvals_required = 1);
    journey.forge.inject(Fault::broken_after_effect("POST", "/merge_requests"));
    admitted(&journey, &["ann"]).await;
    let batch = journey.world.claimed("first").await;
    // By the clock of this runner, the second attempt is due in ten minutes.
    journey.runner_in(600).await.drive_all(muster_tests::journey::stop_at()).await.expect("a report");
    until("a look at the merge request", async || {
        journey.sweep().await;
        (journey.world.count("merge_batch WHERE wait_note LIKE '%approve%'").await == 1).then_some(())
    })
    .await;
    journey.world.sql("UPDATE outbox SET due_at = created_at WHERE kind = 'open_merge_request'", ()).await;
    waits_in(&journey, batch, "waits_for_approval").await;
    journey.sweep().await;
    let event = journey.published.bodies().into_iter().find(|event| event["type"] == "batch.review_needed");
    assert_eq!(event.expect("the event")["merge_request"]["iid"], "1");
}

#[tokio::test]
async fn a_reviewer_is_asked_again_after_a_server_error_but_not_for_ever() {
    let journey = Journey::new().await;
    journey.forge.inject(Fault::broken("GET", "username=alice"));
    journey.forge.inject(Fault::broken("GET", "username=dave").times(1_000));
    asked(
        &journey,
        json!({ "action": "set_partition", "partition": "default", "reviewers": ["alice", "dave"], "actor": "olga", "reason": "reviews" }),
    )
    .await;
    admitted(&journey, &["ann"]).await;
    journey.world.claimed("first").await;
    for _ in 0..4 {
        journey.world.sql("UPDATE outbox SET due_at = created_at WHERE kind = 'open_merge_request'", ()).await;
        journey.relay.drive_all(muster_tests::journey::stop_at()).await.expect("a report");
    }
    assert_eq!(journey.forge.merge_requests()[0].reviewers, ["alice"]);
}

#[tokio::test]
async fn the_time_limits_restart_after_the_approval() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.forge.set_knobs(|knobs| knobs.project.approvals_required = 1);
    admitted(&journey, &["ann"]).await;
    let batch = journey.claimed().await;
    waits_in(&journey, batch, "waits_for_approval").await;
    journey.forge.approve_as(1, "alice");
    let failing = async |seconds| {
        let later = journey.runner_in(seconds).await;
        let settled = pipeline::settlement::settle(&later, batch, Duration::ZERO, muster_tests::journey::stop_at()).await;
        assert_ne!(settled.expect("an answer"), Progress::Unreachable);
        journey.world.count("merge_batch WHERE fail_code IS NOT NULL").await
    };
    assert_eq!(failing(100_000).await, 0, "the long wait counts against no limit");
    assert_eq!(failing(200_000).await, 1, "the pipeline has a limit from then on");
}

#[tokio::test]
async fn the_pipeline_of_an_unblocked_batch_runs_again() {
    let journey = Journey::new().await;
    journey.world.sql("UPDATE merge_partition SET job_retries = 0", ()).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let requests = admitted(&journey, &["ann"]).await;
    let batch = journey.claimed().await;
    let _ = journey.world.run(&muster_tests::block(batch)).await;
    let pipeline = until("a pipeline", async || journey.forge.merge_requests()[0].pipeline.clone()).await.id;
    journey.forge.end_pipeline(pipeline, PipelineStatus::Failed);
    let order = json!({ "action": "unblock", "batch_id": batch, "actor": "ana@example.com", "reason": "the pipeline is mended" });
    assert_eq!(asked(&journey, order).await["outcome"], "done");
    until("a new run", async || {
        assert_eq!(journey.settle(batch).await, Progress::Waiting);
        (journey.forge.merge_requests()[0].pipeline.as_ref()?.status == "running").then_some(())
    })
    .await;
    journey.forge.end_pipeline(pipeline, PipelineStatus::Success);
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!((journey.status_of(&requests[0]).await.as_str(), journey.forge.merge_requests()[0].state), ("MERGED", MrState::Merged));
}

#[tokio::test]
async fn one_action_reopens_all_requests_of_a_rejected_batch() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let requests = admitted(&journey, &["ann", "ben"]).await;
    let batch = journey.claimed().await;
    journey.forge.close_as(1, "dave").await.expect("closed");
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!(journey.status_of(&requests[0]).await, "REJECTED");
    let order = json!({ "action": "reopen", "batch_id": batch, "actor": "ana@example.com", "reason": "it was closed by mistake" });
    let done = asked(&journey, order.clone()).await;
    let one = json!({ "rejected": requests[0], "operation_id": requests[0], "outcome": "waits again" });
    assert_eq!((&done["outcome"], &done["requests"][0]), (&json!("done"), &one), "{done}");
    assert_eq!(asked(&journey, order).await["outcome"], "already");
    journey.forge.set_pipeline(PipelinePlan::pass(SOON));
    assert_eq!(rounds(&journey).await["outcome"], "nothing_to_claim");
    assert_eq!((journey.status_of(&requests[0]).await.as_str(), journey.status_of(&requests[1]).await.as_str()), ("MERGED", "MERGED"));
    assert_eq!((journey.binding_of("ann", "db").await.as_str(), journey.binding_of("ben", "db").await.as_str()), ("ACTIVE", "ACTIVE"));
    journey.world.assert_invariants().await;
}
