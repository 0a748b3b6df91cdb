//! A required job, and the other jobs of its run.

use adapters::forge::{ArmAnswer, CheckResult, JobFailure, PipelineState, Rerun, TargetHealth};
use local::github::Check;
use model::decide::values::apply::deciding;

use super::as_user;

#[tokio::test]
async fn a_skipped_job_does_not_pass_while_the_failed_one_runs_again() {
    let tested = as_user().await;
    let proposal = tested.propose(1).await;
    tested.github().await.report_job(&proposal.head, "lint", Some("FAILURE"));
    tested.github().await.report(&proposal.head, Some("SKIPPED"));
    let facts = async || tested.facts_when(&proposal, "the facts", |_| true).await;
    assert_eq!(tested.forge.run_again(&tested.project, &facts().await).await, Ok(Rerun::Started));
    assert_eq!(facts().await.pipeline, PipelineState::Underway);
}

#[tokio::test]
async fn a_gate_blames_no_request_for_a_lost_runner() {
    let tested = as_user().await;
    let proposal = tested.propose(1).await;
    tested.github().await.report_job(&proposal.head, "lint", Some("FAILURE")).has_steps = false;
    tested.github().await.report(&proposal.head, Some("FAILURE"));
    let facts = tested.facts_when(&proposal, "the facts", |_| true).await;
    let reasons = "no failed step in the check lint".to_owned();
    assert_eq!(tested.forge.job_failure(&tested.project, &facts).await, Ok(JobFailure::Infrastructure { reasons }));
}

/// A matrix cancels its other jobs after the first failure.
#[tokio::test]
async fn a_cancellation_after_the_start_of_a_job_does_not_excuse_its_failure() {
    let tested = as_user().await;
    let proposal = tested.propose(1).await;
    tested.github().await.report(&proposal.head, Some("FAILURE"));
    tested.github().await.report_job(&proposal.head, "other", Some("CANCELLED"));
    assert_eq!(tested.facts_when(&proposal, "the facts", |_| true).await.pipeline, PipelineState::Failed);
}

#[tokio::test]
async fn a_skipped_job_makes_the_target_red_only_after_an_earlier_failure() {
    let skipped = (local::github::CHECK, "SKIPPED");
    let failed = ("other", "FAILURE");
    for (jobs, expected) in [([skipped, failed], TargetHealth::Green), ([failed, skipped], TargetHealth::Red)] {
        let tested = as_user().await;
        let head = tested.head().await;
        for (name, result) in jobs {
            tested.github().await.report_job(&head, name, Some(result));
        }
        assert_eq!(tested.forge.target_health(&tested.project, &head).await, Ok(expected), "{jobs:?}");
    }
}

#[tokio::test]
async fn a_job_that_may_fail_does_not_fail_a_skipped_one() {
    let tested = as_user().await;
    let head = tested.head().await;
    let proposal = tested.propose(1).await;
    for commit in [&head, &proposal.head] {
        tested.github().await.report_job(commit, "nightly", Some("FAILURE")).may_fail = true;
        tested.github().await.report(commit, Some("SKIPPED"));
    }
    assert_eq!(tested.forge.target_health(&tested.project, &head).await, Ok(TargetHealth::Green));
    let state_with = async |result| {
        tested.github().await.report_job(&proposal.head, "docs", result);
        tested.facts_when(&proposal, "the facts", |_| true).await.pipeline
    };
    assert_eq!(state_with(None).await, PipelineState::Underway, "only the end of the run shows that the job may fail");
    assert_eq!(state_with(Some("FAILURE")).await, PipelineState::Failed);
    assert_eq!(state_with(Some("SUCCESS")).await, PipelineState::Passed);
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Merged);
}

#[tokio::test]
async fn the_log_of_a_job_on_a_later_page_is_read() {
    let tested = as_user().await;
    let proposal = tested.propose(1).await;
    for name in ["linux", "macos", "windows"] {
        tested.github().await.report_job(&proposal.head, name, Some("SUCCESS"));
    }
    tested.github().await.report(&proposal.head, Some("FAILURE")).log = "Error: no such image".to_owned();
    let facts = tested.facts_when(&proposal, "the facts", |_| true).await;
    let jobs = tested.forge.job_output(&tested.project, &facts).await.expect("an answer");
    assert_eq!(jobs.iter().map(|job| job.log.trim()).collect::<Vec<_>>(), ["Error: no such image"]);
}

#[tokio::test]
async fn a_job_has_its_displayed_names_and_a_run_by_hand_counts() {
    let mut tested = as_user().await;
    let commit = tested.head().await;
    {
        let mut world = tested.github().await;
        let job = world.report_job(&commit, "apply", Some("FAILURE")).clone();
        for (event, result) in [("push", "FAILURE"), ("workflow_dispatch", "SUCCESS"), ("workflow_dispatch", "SKIPPED")] {
            world.checks.push(Check { event, result: Some(result), ..job.clone() });
        }
        world.checks.push(Check {
            name: "flux",
            is_status: true,
            result: Some("SUCCESS"),
            message: Some(("", "dependency not ready")),
            ..job
        });
    }
    let checks = tested.forge.branch_checks(&tested.project, &commit).await.expect("an answer");
    let result = |name: &str| deciding(&checks, name).map(|check| check.result);
    assert_eq!(["apply", "CI / apply", "CI / apply (push)", "CI / *"].map(result), [Some(CheckResult::Passed); 4]);
    assert_eq!(["CD / apply", "CI*", "flux"].map(result), [None, None, Some(CheckResult::NotRun)]);

    tested.project.required_checks = Some(vec!["CI / test (pull_request)".to_owned()]);
    tested.land(&tested.propose(1).await).await;
}

#[tokio::test]
async fn a_run_that_may_not_have_applied_the_commit_counts_only_by_its_own_name() {
    let tested = as_user().await;
    let commit = tested.head().await;
    let failed = Check { event: "push", ..tested.github().await.report_job(&commit, "apply", Some("FAILURE")).clone() };
    for (event, branch, own_name) in [
        ("schedule", Some("main"), "CI / apply (schedule)"),
        ("workflow_run", Some("main"), "apply (workflow_run)"),
        ("release", None, "CI / * (release)"),
        ("push", Some("feature"), "CI / apply (other ref)"),
        ("push", None, "CI / apply (other ref)"),
        ("workflow_dispatch", Some("feature"), "CI / apply (other ref)"),
    ] {
        let passed = Check { event, branch, result: Some("SUCCESS"), ..failed.clone() };
        for (runs, expected) in [(vec![passed.clone()], None), (vec![failed.clone(), passed], Some(CheckResult::Failed))] {
            tested.github().await.checks = runs;
            let checks = tested.forge.branch_checks(&tested.project, &commit).await.expect("an answer");
            let result = |name: &str| deciding(&checks, name).map(|check| check.result);
            assert_eq!(["apply", "app*", "CI / apply", "CI / apply (push)", "CI / *"].map(result), [expected; 5], "{event} {branch:?}");
            assert_eq!(result(own_name), Some(CheckResult::Passed), "{event} {branch:?}");
        }
    }
}
