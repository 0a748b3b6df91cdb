use adapters::forge::{Forge, ForgeError, JobFailure, MrFacts, PipelineState, TargetHealth};
use local::gitlab::{Fault, FaultEffect, PipelinePlan, PipelineStatus};

use crate::gitlab::world::World;

async fn health(world: &World, commit: &str) -> TargetHealth {
    world.gitlab.target_health(&world.project, commit).await.unwrap()
}

#[tokio::test]
async fn the_last_finished_pipeline_determines_the_health_of_the_target() {
    let world = World::new().await;
    let first = world.head().await;
    assert_eq!(health(&world, &first).await, TargetHealth::Green, "no pipeline, nothing failed");
    world.standin.add_branch_pipeline("main", PipelineStatus::Failed).await.unwrap();
    assert_eq!(health(&world, &first).await, TargetHealth::Red);

    let second = world.push("main", &[("fix", Some("x"))], "Fix").await;
    let running = world.standin.add_branch_pipeline("main", PipelineStatus::Running).await.unwrap();
    assert_eq!(health(&world, &second).await, TargetHealth::Red, "one that still runs has not made it green");
    world.standin.end_pipeline(running, PipelineStatus::Success);
    assert_eq!(health(&world, &second).await, TargetHealth::Green);
    assert_eq!(health(&world, &first).await, TargetHealth::Recovered);
}

#[tokio::test]
async fn only_push_pipelines_of_the_target_determine_its_health() {
    let world = World::with(PipelinePlan::Hang).await;
    let (_, iid) = world.armed().await;
    let pipeline = world.facts_until(iid, |facts| facts.pipeline_id.is_some()).await.pipeline_id.unwrap();
    world.standin.end_pipeline(pipeline, PipelineStatus::Failed);
    world.push("feature", &[("x", Some("x"))], "Broken").await;
    world.standin.add_branch_pipeline("feature", PipelineStatus::Failed).await.unwrap();
    world.standin.add_scheduled_pipeline("main", PipelineStatus::Failed).await.unwrap();
    assert_eq!(health(&world, &world.head().await).await, TargetHealth::Green);
}

#[tokio::test]
async fn an_error_while_reading_pipelines_does_not_mean_green() {
    let world = World::new().await;
    world.standin.inject(Fault::new("GET", "/pipelines?", FaultEffect::json(403, r#"{"message":"403 Forbidden"}"#)));
    let answer = world.gitlab.target_health(&world.project, &world.head().await).await;
    assert!(matches!(answer, Err(ForgeError::Unauthorized { .. })), "{answer:?}");
}

/// The pipeline of a new merge request, after it has failed.
async fn failed(world: &World) -> (u64, MrFacts) {
    let (_, iid) = world.proposed().await;
    (iid, world.facts_until(iid, |facts| facts.pipeline == PipelineState::Failed).await)
}

#[tokio::test]
async fn only_a_script_failure_blames_the_content() {
    for (reason, is_script) in [("script_failure", true), ("ci_quota_exceeded", false), ("a_reason_of_tomorrow", false)] {
        let world = World::with(PipelinePlan::fail(std::time::Duration::from_millis(5))).await;
        world.standin.set_knobs(|knobs| knobs.job_failure_reason = reason.to_owned());
        let (_, facts) = failed(&world).await;
        let expected = if is_script { JobFailure::Script { runs: 1 } } else { JobFailure::Infrastructure { reasons: reason.to_owned() } };
        assert_eq!(world.gitlab.job_failure(&world.project, &facts).await.unwrap(), expected);
    }
}

/// Its events name no merge request, but its result counts for the merge request.
#[tokio::test]
async fn a_branch_pipeline_counts_for_its_merge_request() {
    let world = World::with(PipelinePlan::fail(std::time::Duration::from_millis(5))).await;
    world.standin.set_knobs(|knobs| knobs.branch_pipelines = true);
    let (_, facts) = failed(&world).await;
    assert_eq!(world.gitlab.job_failure(&world.project, &facts).await.unwrap(), JobFailure::Script { runs: 1 });
}

#[tokio::test]
async fn retried_jobs_are_counted_and_can_pass() {
    let world = World::with(PipelinePlan::fail(std::time::Duration::from_millis(5))).await;
    let (iid, facts) = failed(&world).await;
    world.gitlab.run_again(&world.project, &facts).await.unwrap();
    world.facts_until(iid, |facts| facts.pipeline == PipelineState::Failed).await;
    assert_eq!(world.gitlab.job_failure(&world.project, &facts).await.unwrap(), JobFailure::Script { runs: 2 });

    let world = World::with(PipelinePlan::pass(std::time::Duration::from_millis(5))).await;
    world.standin.set_knobs(|knobs| knobs.flaky_pipelines = 1);
    let (iid, facts) = failed(&world).await;
    world.gitlab.run_again(&world.project, &facts).await.unwrap();
    world.facts_until(iid, |facts| facts.pipeline == PipelineState::Passed).await;
    assert_eq!(world.gitlab.job_failure(&world.project, &facts).await.unwrap(), JobFailure::Running);
}

#[tokio::test]
async fn a_merge_request_removed_from_a_merge_train_is_recognized() {
    let world = World::with(PipelinePlan::Hang).await;
    world.standin.set_knobs(|knobs| {
        knobs.project.merge_trains = true;
        knobs.train_drops = 1;
    });
    let (_, iid) = world.armed().await;
    let pipeline = world.facts_until(iid, |facts| facts.pipeline_id.is_some()).await.pipeline_id.unwrap();
    world.standin.end_pipeline(pipeline, PipelineStatus::Success);
    let dropped = world.facts_until(iid, |facts| facts.pipeline == PipelineState::FailedOnTrain).await;
    assert!(!dropped.armed);
}
