//! A required job, and the other jobs of its run.

use adapters::forge::{JobFailure, PipelineState, Rerun, TargetHealth};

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
    let (skipped, failed) = ((local::github::CHECK, "SKIPPED"), ("other", "FAILURE"));
    for (jobs, expected) in [([skipped, failed], TargetHealth::Green), ([failed, skipped], TargetHealth::Red)] {
        let tested = as_user().await;
        let head = tested.head().await;
        for (name, result) in jobs {
            tested.github().await.report_job(&head, name, Some(result));
        }
        assert_eq!(tested.forge.target_health(&tested.project, &head).await, Ok(expected), "{jobs:?}");
    }
}
