//! The checks of a commit on the target branch, as a job or a tool such as Argo CD reports them.

use adapters::forge::CheckResult::{self, Failed, NotRun, Passed, Underway};
use adapters::forge::ForgeKind;
use local::gitea::User;
use local::gitlab::PipelineStatus;
use muster_tests::forge::TestForge;
use serde_json::json;

async fn report(tested: &TestForge, kind: ForgeKind, commit: &str, name: &'static str, result: CheckResult) {
    let (on_gitea, on_github, on_gitlab) = match result {
        Passed => ("success", Some("SUCCESS"), PipelineStatus::Success),
        NotRun => ("skipped", Some("SKIPPED"), PipelineStatus::Skipped),
        Underway => ("pending", None, PipelineStatus::Running),
        Failed => ("failure", Some("FAILURE"), PipelineStatus::Failed),
    };
    match kind {
        ForgeKind::Gitea => {
            tested.call_gitea(User::Admin, "POST", &format!("/statuses/{commit}"), json!({ "context": name, "state": on_gitea })).await;
        }
        ForgeKind::GitHub => tested.github().await.report_job(commit, name, on_github).event = "push",
        ForgeKind::GitLab => tested.gitlab().report_status("main", commit, name, on_gitlab),
    }
}

pub async fn each_check_of_a_commit_on_the_target_has_its_newest_result(kind: ForgeKind) {
    let tested = TestForge::new(kind).await;
    let commit = tested.push("main", &[("a.txt", Some("a"))]).await;
    let later = tested.push("main", &[("a.txt", Some("b"))]).await;
    let expected = [("failed", Failed), ("mended", Passed), ("running", Underway), ("skipped", NotRun)];
    for (name, result) in [("mended", Failed)].into_iter().chain(expected) {
        report(&tested, kind, &commit, name, result).await;
    }
    // A job of a merge request applies nothing. On Gitea, its name has the event.
    match kind {
        ForgeKind::GitHub => tested.github().await.report_job(&commit, "plan", Some("SUCCESS")).event = "merge_group",
        ForgeKind::GitLab => tested.gitlab().report_status("feature", &commit, "plan", PipelineStatus::Success),
        ForgeKind::Gitea => report(&tested, kind, &commit, "CD / plan (pull_request)", Passed).await,
    }
    let checks = tested.forge.branch_checks(&tested.project, &commit).await.expect("an answer");
    let mut found: Vec<(&str, CheckResult)> = checks.iter().map(|check| (check.name.as_str(), check.result)).collect();
    found.sort_unstable();
    assert_eq!(found, expected);
    assert_eq!(tested.forge.branch_checks(&tested.project, &later).await, Ok(Vec::new()));
}
