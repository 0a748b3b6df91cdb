//! Pipelines that hang, are cancelled or lose their runner need no operator.

use local::gitlab::PipelineStatus;

use super::*;

#[derive(Debug, Clone, Copy)]
enum End {
    Passes,
    Hangs,
    IsCancelled,
    LosesRunner,
}

async fn with_two_attempts() -> Journey {
    let journey = with_open_pipelines().await;
    journey.world.sql("UPDATE merge_partition SET infra_attempts = 2", ()).await;
    journey
}

async fn with_open_pipelines() -> Journey {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.forge.set_knobs(|knobs| knobs.job_failure_reason = "runner_system_failure".to_owned());
    journey
}

/// Runs scheduled rounds until one claims nothing, and returns the code of each batch.
async fn play(journey: &Journey, end_of: impl Fn(&[OperationId]) -> End) -> Vec<String> {
    let mut codes = Vec::new();
    loop {
        let round = journey.scheduled_round().await;
        if round["outcome"] != "claimed" {
            return codes;
        }
        let batch: BatchId = serde_json::from_value(round["batch_id"].clone()).expect("a batch id");
        let members: Vec<OperationId> = serde_json::from_value(round["members"].clone()).expect("the members");
        journey.armed(batch).await;
        let pipeline = until("a pipeline", async || journey.forge.merge_requests().pop()?.pipeline).await.id;

        match end_of(&members) {
            End::Passes => journey.forge.end_pipeline(pipeline, PipelineStatus::Success),
            End::IsCancelled => journey.forge.end_pipeline(pipeline, PipelineStatus::Canceled),
            End::LosesRunner => journey.forge.end_pipeline(pipeline, PipelineStatus::Failed),
            End::Hangs => {
                journey.world.sql("UPDATE merge_batch SET runs_since = runs_since - INTERVAL 1 DAY WHERE id = ?", (batch,)).await;
            }
        }
        end(journey, batch).await;
        codes.push(journey.world.scalar("SELECT COALESCE(code, 'passed') FROM merge_batch WHERE id = ?", (batch,)).await);
        if !pause_in_status(journey).await.is_null() {
            stay_in_pause(journey).await;
        }
    }
}

#[tokio::test]
async fn runners_that_are_down_for_a_night_need_no_operator() {
    for (trouble, code) in
        [(End::Hangs, "not_finished_in_time"), (End::IsCancelled, "pipeline_canceled"), (End::LosesRunner, "jobs_not_run")]
    {
        let journey = with_two_attempts().await;
        journey.world.sql("UPDATE merge_partition SET job_retries = 0", ()).await;
        for subject in ["ann", "ben", "cy"] {
            journey.world.admitted(grant(subject, "db")).await;
        }

        let night = play(&journey, |_| trouble).await;
        let failed = "pipeline_failed";
        assert_eq!(night, [code, failed, failed, failed, failed, "pipeline_fails_everybody"], "{trouble:?}");

        skip_to_trial(&journey).await;
        assert_eq!(play(&journey, |_| End::Passes).await, ["passed", "passed"], "{trouble:?}");
        assert_eq!(journey.world.count("operation WHERE status = 3").await, 3, "{trouble:?}");
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_request_that_hangs_each_pipeline_fails_alone_and_the_others_land() {
    for position in 0..4 {
        let journey = with_open_pipelines().await;
        let bad = deploys(&journey, 4).await.remove(position);

        let codes = play(&journey, |members| if members.contains(&bad) { End::Hangs } else { End::Passes }).await;

        let last_pass = codes.iter().rposition(|code| code == "passed").expect("a pass");
        let (before, after) = codes.split_at(last_pass + 1);
        assert!(before.iter().filter(|code| *code != "passed").count() <= 4, "{codes:?}");
        assert_eq!(after[after.len() - 2..], ["failed_alone", "pipeline_failed"], "{codes:?}");
        assert_eq!(journey.world.count("operation WHERE status = 3").await, 3);
        let request = requests::request(&journey.relay.store, &bad).await.expect("the database answers").expect("a request");
        assert_eq!(request.status.name(), "FAILED");
        assert!(request.message.as_deref().is_some_and(|message| message.contains("it did not finish again")), "{request:?}");
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn four_lost_runs_blame_no_request_and_wait_for_the_schedule() {
    for count in [1, 4] {
        let journey = with_open_pipelines().await;
        deploys(&journey, count).await;
        let runs = std::cell::Cell::new(0);

        play(&journey, |_| if runs.replace(runs.get() + 1) < 4 { End::LosesRunner } else { End::Passes }).await;

        assert_eq!(journey.world.count("operation WHERE status <> 3").await, 0);
        let started = "outbox JOIN merge_batch batch ON batch.id = outbox.batch_id WHERE kind = 'start_round' AND is_unfinished = 1";
        assert_eq!(journey.world.count(started).await, 0);
    }
}

#[tokio::test]
async fn one_conflict_after_four_cancelled_runs_blocks_no_batch() {
    let journey = with_open_pipelines().await;
    deploys(&journey, 1).await;
    for _ in 0..4 {
        let batch = journey.claimed().await;
        journey.armed(batch).await;
        let pipeline = until("a pipeline", async || journey.forge.merge_requests().pop()?.pipeline).await.id;
        journey.forge.end_pipeline(pipeline, PipelineStatus::Canceled);
        end(&journey, batch).await;
    }

    let batch = journey.claimed().await;
    crate::places::push(&journey, &[("access/apps/service-0.yaml", "tag: by-hand\n")]).await;

    journey.settle_until(batch, Progress::Failed).await;
}

#[tokio::test]
async fn a_pipeline_that_is_always_skipped_still_blocks_its_batch() {
    let journey = with_two_attempts().await;
    journey.forge.set_pipeline(PipelinePlan::Skip);
    deploys(&journey, 1).await;

    journey.settle_until(journey.claimed().await, Progress::Failed).await;
    journey.settle_until(journey.claimed().await, Progress::Blocked).await;
}
