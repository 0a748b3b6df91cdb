//! Checks that nobody has named: those of a new CI, optional ones, and those that only a pattern names.

use std::time::{Duration, Instant};

use adapters::forge::{ArmAnswer, ForgeKind, PipelineState};
use local::gitea::User;
use local::gitlab::PipelinePlan;
use model::settings::required_checks::NO_CHECKS;
use model::state::BatchStatus;
use muster_tests::deadline::until;
use muster_tests::forge::TestForge;
use serde_json::json;
use shared::read::settle::batch::Batch;

use super::reviewers::{SHOP, Team};

/// `state` is `success`, `failure` or `pending`.
async fn report(tested: &TestForge, kind: ForgeKind, commit: &str, name: &'static str, state: &'static str) {
    if kind == ForgeKind::Gitea {
        tested.call_gitea(User::Admin, "POST", &format!("/statuses/{commit}"), json!({ "context": name, "state": state })).await;
        return;
    }
    let result = match state {
        "success" => Some("SUCCESS"),
        "failure" => Some("FAILURE"),
        _ => None,
    };
    tested.github().await.report_job(commit, name, result).is_status = true;
}

/// The partition is as `setup` leaves it in a repository without a CI. Then a person adds the file of one.
async fn with_new_ci(kind: ForgeKind) -> Team {
    let team = Team::new(kind).await;
    team.tested.remove_ci().await;
    team.muster.set_partition(json!({ "required_checks": [] })).await;
    let file = match kind {
        ForgeKind::GitLab => ".gitlab-ci.yml",
        ForgeKind::GitHub => ".github/workflows/ci.yaml",
        ForgeKind::Gitea => ".woodpecker.yml",
    };
    team.tested.push("main", &[(file, Some("jobs: {}\n"))]).await;
    team
}

/// Deploys, and stops the clock of the batch until Muster has put off its merge.
async fn waiting_for_first_check(team: &Team) -> Batch {
    team.deploy("shop", "v2").await;
    until("the wait for the first check", async || {
        team.muster.world.sql("UPDATE merge_batch SET progress_at = CURRENT_TIMESTAMP(6)", ()).await;
        let batch = team.opened_after(None).await;
        assert_eq!(batch.status, BatchStatus::Running);
        (team.muster.world.count("outbox WHERE last_error LIKE '%for its first check'").await > 0).then_some(batch)
    })
    .await
}

async fn warnings_of_doctor(team: &Team) -> String {
    team.muster.try_order("doctor", json!({})).await.to_string()
}

pub async fn a_new_ci_is_awaited_and_its_red_check_stops_the_merge(kind: ForgeKind) {
    let team = with_new_ci(kind).await;
    assert!(warnings_of_doctor(&team).await.contains("was set up without a CI"));
    let batch = waiting_for_first_check(&team).await;
    let head = batch.head_sha.as_deref().expect("a head");
    if kind == ForgeKind::GitLab {
        team.tested.gitlab().set_pipeline(PipelinePlan::fail(Duration::ZERO));
        team.tested.gitlab().start_pipeline(batch.mr_iid.expect("a merge request")).await.expect("a pipeline");
    } else {
        report(&team.tested, kind, head, "build", "failure").await;
    }

    team.batch_when("the end of the batch", |now| now.id != batch.id || !now.status.is_active()).await;
    assert_eq!(team.muster.batch(batch.id).await.status, BatchStatus::Failed);
    assert_eq!(team.file(SHOP).await, "tag: v1");
}

pub async fn a_ci_that_reports_nothing_delays_the_merge_by_a_minute(kind: ForgeKind) {
    let team = with_new_ci(kind).await;
    let batch = waiting_for_first_check(&team).await;
    until("the merge", async || {
        team.muster.world.age_seconds(61).await;
        team.muster.sweep().await;
        (team.muster.batch(batch.id).await.status == BatchStatus::Succeeded).then_some(())
    })
    .await;
    assert_eq!(team.file(SHOP).await, "tag: v2");
}

pub async fn a_repository_without_a_ci_waits_for_no_check(kind: ForgeKind) {
    let team = Team::new(kind).await;
    team.tested.remove_ci().await;
    team.muster.set_partition(json!({ "required_checks": [] })).await;
    team.tested.push("main", &[(".github/README.md", Some("No CI.\n"))]).await;
    team.deploy("shop", "v2").await;
    team.batch_when("the merge", |now| now.status == BatchStatus::Succeeded).await;
    assert_eq!(team.muster.world.count("outbox WHERE last_error LIKE '%first check%' OR last_error LIKE '%no status yet'").await, 0);
    assert!(!warnings_of_doctor(&team).await.contains("was set up without a CI"));
}

/// GitLab has no single checks.
pub async fn each_check_of_a_new_ci_must_pass(kind: ForgeKind) {
    if kind == ForgeKind::GitLab {
        return;
    }
    let mut tested = TestForge::new(kind).await;
    tested.remove_ci().await;
    tested.project.required_checks = Some(Vec::new());
    let proposal = tested.propose(1).await;
    report(&tested, kind, &proposal.head, "lint", "success").await;
    report(&tested, kind, &proposal.head, "slow", "pending").await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
    report(&tested, kind, &proposal.head, "slow", "success").await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Merged);
}

pub async fn only_a_declaration_lets_a_batch_merge_over_a_red_check(kind: ForgeKind) {
    if kind == ForgeKind::GitLab {
        return;
    }
    let mut tested = TestForge::new(kind).await;
    let proposal = tested.propose(1).await;
    tested.let_pipeline_pass(&proposal.head).await;
    report(&tested, kind, &proposal.head, "atlantis/apply", "pending").await;
    tested.facts_when(&proposal, "a pass without Atlantis", |facts| facts.pipeline == PipelineState::Passed).await;
    report(&tested, kind, &proposal.head, "coverage", "pending").await;
    let waits = tested.facts_when(&proposal, "the wait for the optional check", |facts| facts.pipeline == PipelineState::Underway).await;
    assert!(waits.pipeline_note.is_some_and(|note| note.contains("coverage has not ended") && note.contains("--no-checks")));
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);

    report(&tested, kind, &proposal.head, "coverage", "failure").await;
    for setting in [None, Some(Vec::new())] {
        tested.project.required_checks = setting;
        let facts = tested.facts_when(&proposal, "the failure", |facts| facts.pipeline == PipelineState::Failed).await;
        let note = facts.pipeline_note.expect("a note");
        assert!(note.contains("coverage reports failure") && note.contains("--no-checks"), "{note}");
        assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Waits);
    }

    tested.project.required_checks = Some(vec![NO_CHECKS.to_owned()]);
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Merged);
}

#[tokio::test]
async fn doctor_names_a_red_check_of_the_last_merged_batch() {
    let team = Team::new(ForgeKind::GitHub).await;
    team.deploy("shop", "v2").await;
    let batch = team.opened_after(None).await;
    team.land(&batch).await;
    assert!(!warnings_of_doctor(&team).await.contains("is red"));

    report(&team.tested, ForgeKind::GitHub, batch.head_sha.as_deref().expect("a head"), "coverage", "failure").await;
    assert!(warnings_of_doctor(&team).await.contains("the check coverage is red"));
    team.muster.set_partition(json!({ "required_checks": [NO_CHECKS] })).await;
    assert!(!warnings_of_doctor(&team).await.contains("is red"));
}

#[tokio::test]
async fn gitea_gets_time_to_show_the_next_job_of_a_pattern() {
    let mut tested = TestForge::new(ForgeKind::Gitea).await;
    tested.remove_ci().await;
    tested.project.required_checks = Some(vec!["CI / *".to_owned()]);
    let proposal = tested.propose(1).await;
    let before_status = Instant::now();
    report(&tested, ForgeKind::Gitea, &proposal.head, "CI / lint (pull_request)", "success").await;
    assert_eq!(tested.order_merge(&proposal).await, ArmAnswer::Merged);
    // Gitea's times have whole seconds.
    assert!(before_status.elapsed() >= Duration::from_secs(9));
}
