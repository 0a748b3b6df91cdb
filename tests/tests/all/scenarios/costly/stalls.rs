//! A batch does not hold its slot without an end: it ends by a limit, or operators get an alarm.

use std::time::Duration;

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use model::ids::BatchId;
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::logged::Lines;
use pipeline::settlement::{Progress, settle};

/// A batch of one request whose pipeline has failed once.
async fn failed_once(journey: &Journey) -> BatchId {
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(20)));
    journey.world.admitted(grant("ann", "db")).await;
    let batch = journey.claimed().await;
    until("the failure", async || journey.forge.merge_requests()[0].pipeline.clone().filter(|pipeline| pipeline.status == "failed")).await;
    batch
}

#[tokio::test]
async fn a_failed_job_of_a_child_pipeline_runs_again_once() {
    for (flaky_pipelines, end, status) in [(1, Progress::Succeeded, "MERGED"), (0, Progress::Failed, "FAILED")] {
        let journey = Journey::new().await;
        journey.forge.set_knobs(|knobs| {
            knobs.child_pipelines = true;
            knobs.flaky_pipelines = flaky_pipelines;
        });
        let batch = failed_once(&journey).await;
        journey.settle_until(batch, end).await;
        let request = journey.world.scalar("SELECT operation_id FROM operation", ()).await;
        assert_eq!((journey.status_of(&request).await.as_str(), journey.forge.count_calls("POST", "/retry")), (status, 1));
    }
}

#[tokio::test]
async fn a_batch_whose_jobs_never_run_again_ends_by_its_limit() {
    let journey = Journey::new().await;
    let batch = failed_once(&journey).await;
    journey.forge.inject(Fault { times: u32::MAX, ..Fault::new("POST", "/retry", FaultEffect::json(201, "{}")) });
    assert_eq!(journey.settle(batch).await, Progress::Waiting);
    let progress = settle(&journey.runner_in(100_000).await, batch, Duration::ZERO, stop_at()).await.expect("an answer");
    assert_eq!((progress, journey.binding_of("ann", "db").await.as_str()), (Progress::Failed, "APPLYING"));
}

#[tokio::test]
async fn a_late_batch_raises_an_alarm_if_the_forge_does_not_answer_a_question() {
    let journey = Journey::new().await;
    let batch = failed_once(&journey).await;
    journey.forge.inject(Fault { times: u32::MAX, ..Fault::new("GET", "/jobs", FaultEffect::json(500, "{}")) });
    let (lines, _guard) = Lines::gathered();
    for (seconds, alarms) in [(0, 0), (100_000, 1)] {
        let progress = settle(&journey.runner_in(seconds).await, batch, Duration::ZERO, stop_at()).await.expect("an answer");
        assert_eq!((progress, lines.alarms("batch_overdue").len()), (Progress::Waiting, alarms));
    }
}
