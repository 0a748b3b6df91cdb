//! The required statuses of a commit are its pipeline. Gitea's combined state is not used, because it shows no missing check.

use reqwest::Url;
use serde::Deserialize;

use super::repository::Repository;
use super::wire::Branch;
use crate::forge::checks::{Check, CheckState, CheckedBranch, Checks, Job, RunState};
use crate::forge::{ForgeResult, JobFailure, TargetHealth};

/// How Gitea Actions, Forgejo Actions and Woodpecker begin the description of a run that was cancelled or declined, in lower case.
const CANCELED: [&str; 5] = ["has been cancelled", "cancelled after", "canceled after", "pipeline was canceled", "pipeline was rejected"];
/// With one of these parts, the description of a failure may mean that the check did not run to its end.
const MAYBE_CANCELED: [&str; 7] = ["cancel", "abort", "killed", "stopped", "supersede", "was skipped", "unknown status"];

#[derive(Deserialize)]
struct Combined {
    /// The newest status of each context.
    statuses: Option<Vec<Status>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Status {
    /// It rises with each status of the commit.
    id: i64,
    context: String,
    status: String,
    description: String,
    target_url: String,
    updated_at: Option<String>,
}

/// The checks of a pull request's head.
pub(super) struct HeadChecks {
    pub checks: Checks,
    /// The time of the newest status.
    pub changed_at: Option<String>,
}

impl Status {
    /// Gitea Actions links to a path on the server at `base`.
    fn into_check(self, base: &str) -> Check {
        let description = self.description.to_lowercase();
        let state = match self.status.as_str() {
            // Older versions of Forgejo report a skipped job as a success.
            "success" if description == "has been skipped" => CheckState::Skipped,
            "success" => CheckState::Passed,
            "skipped" => CheckState::Skipped,
            "failure" | "warning" if CANCELED.iter().any(|start| description.starts_with(start)) => CheckState::Canceled,
            "failure" | "warning" if MAYBE_CANCELED.iter().any(|part| description.contains(part)) => CheckState::Unclear,
            // Jenkins reports failed tests as a warning.
            "failure" | "warning" => CheckState::Failed,
            "error" => CheckState::Broken,
            _ => CheckState::Underway,
        };
        let url = if self.target_url.is_empty() { None } else { Url::parse(base).and_then(|base| base.join(&self.target_url)).ok() };
        let job = workflow_of(&self.context).map(|workflow| Job { workflow, started: self.id, ended: self.id, run_state: RunState::Other });
        Check {
            name: self.context,
            long_names: Vec::new(),
            word: self.status,
            state,
            url: url.map(String::from),
            description: self.description,
            run: None,
            job,
            cause: None,
        }
    }
}

/// Actions names a status `workflow / job (event)`. The name of the workflow can be empty.
fn workflow_of(context: &str) -> Option<String> {
    let (workflow, job) = context.split_once("/ ")?;
    Some(format!("{workflow}({}", job.rsplit_once(" (")?.1))
}

fn checks_of(statuses: Vec<Status>, patterns: &[String], base: &str) -> Checks {
    Checks::new(statuses.into_iter().map(|status| status.into_check(base)).collect(), patterns.iter(), matches)
}

/// Why the checks have failed.
pub(super) fn failure(checks: &Checks) -> JobFailure {
    match checks.worst().map(|check| (check.state, check.cause.as_ref().unwrap_or(&check.name))) {
        Some((CheckState::Unclear, name)) => JobFailure::Unclear { reasons: format!("a possible cancellation of the check {name}") },
        Some((CheckState::Failed, _)) => JobFailure::ScriptWithoutRerun,
        Some((CheckState::Broken, name)) => JobFailure::Infrastructure { reasons: format!("an error of the check {name}") },
        _ => JobFailure::Running,
    }
}

/// In Gitea's patterns, `*` also matches a slash.
fn matches(pattern: &str, context: &str) -> bool {
    pattern == context || fast_glob::glob_match(pattern.replace('/', "\0"), context.replace('/', "\0"))
}

/// The name of a pull request's check when it runs for a push. Gitea Actions, Woodpecker and Drone put the event into the name.
fn of_push(pattern: &str) -> String {
    let parts: Vec<&str> = pattern.split('/').map(|part| if part == "pr" { "push" } else { part }).collect();
    parts.join("/").replace("(pull_request)", "(push)")
}

impl Repository<'_> {
    pub async fn checks(&self, commit: &str, patterns: &[String]) -> ForgeResult<Checks> {
        Ok(checks_of(self.statuses(commit).await?, patterns, self.gitea.client.base()))
    }

    /// The checks that decide about the merge of this commit.
    pub async fn head_checks(&self, commit: &str, target: &Branch) -> ForgeResult<HeadChecks> {
        let statuses = self.statuses(commit).await?;
        let changed_at = statuses.iter().max_by_key(|status| status.id).and_then(|status| status.updated_at.clone());
        let checks = checks_of(statuses, &target.required_checks(), self.gitea.client.base()).of_merge(self.project);
        Ok(HeadChecks { checks, changed_at })
    }

    async fn statuses(&self, commit: &str) -> ForgeResult<Vec<Status>> {
        if commit.is_empty() {
            return Ok(Vec::new());
        }
        let route = format!("commits/{commit}/status");
        let full = self.gitea.page_size().await?;
        self.list("read the statuses", &route, full, |page: Combined| page.statuses).await
    }

    /// Also the statuses that a later one has replaced, the newest first.
    pub async fn all_statuses(&self, commit: &str) -> ForgeResult<Vec<Check>> {
        let full = self.gitea.page_size().await?;
        let route = format!("commits/{commit}/statuses?sort=highestindex");
        let mut all = self.list("read the statuses", &route, full, |page: Option<Vec<Status>>| page).await?;
        all.sort_by_key(|status| std::cmp::Reverse(status.id));
        Ok(all.into_iter().map(|status| status.into_check(self.gitea.client.base())).collect())
    }

    pub async fn target_health(&self, commit: &str) -> ForgeResult<TargetHealth> {
        let target = self.target().await?;
        let patterns: Vec<String> = target.required_checks().iter().flat_map(|pattern| [pattern.clone(), of_push(pattern)]).collect();
        Target { repository: self, head: target.commit.id, patterns }.health(commit).await
    }
}

struct Target<'r> {
    repository: &'r Repository<'r>,
    head: String,
    patterns: Vec<String>,
}

impl CheckedBranch for Target<'_> {
    async fn head(&self) -> ForgeResult<String> {
        Ok(self.head.clone())
    }

    async fn checks(&self, commit: &str) -> ForgeResult<Checks> {
        Ok(self.repository.checks(commit, &self.patterns).await?.of_target(self.repository.project))
    }

    async fn first_parent(&self, commit: &str) -> ForgeResult<Option<String>> {
        Ok(self.repository.commit(commit).await?.parents.into_iter().next())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_of_a_pull_request_is_found_on_the_target_branch() {
        let required = ["CI / test (pull_request)", "ci/woodpecker/pr/lint", "continuous-integration/drone/pr", "ci/prod"];
        assert_eq!(required.map(of_push), ["CI / test (push)", "ci/woodpecker/push/lint", "continuous-integration/drone/push", "ci/prod"]);
    }

    #[test]
    fn the_description_tells_a_failure_from_a_cancellation() {
        use CheckState::{Canceled, Failed, Skipped, Unclear};
        for (status, description, expected) in [
            ("failure", "Failing after 3s", Failed),
            ("failure", "Has been cancelled", Canceled),
            ("failure", "Cancelled after 3s", Canceled),
            ("failure", "Canceled after 1m3s", Canceled),
            ("failure", "Pipeline was canceled", Canceled),
            ("warning", "Pipeline was rejected", Canceled),
            ("warning", "This commit has test failures", Failed),
            ("failure", "The build was aborted", Unclear),
            ("failure", "cancel.yaml is invalid", Unclear),
            ("success", "Has been skipped", Skipped),
        ] {
            let status = Status { status: status.into(), description: description.into(), ..Status::default() };
            assert_eq!(status.into_check("").state, expected, "{description}");
        }
    }

    #[test]
    fn a_pipeline_has_passed_only_if_each_required_check_has_passed() {
        use crate::forge::PipelineState::{Absent, Failed, Passed, Underway};
        let patterns = ["lint".to_owned(), "CI* ({push,pull_request})".to_owned()];
        let test = "CI / test (pull_request)";
        for (statuses, expected) in [
            (vec![], Absent),
            (vec![("optional", "success")], Absent),
            (vec![("lint", "success")], Underway),
            (vec![("lint", "success"), (test, "a new word")], Underway),
            (vec![("lint", "success"), (test, "success"), ("CI / more (push)", "pending")], Underway),
            (vec![("lint", "success"), (test, "skipped"), ("optional", "failure"), ("CI / build (tag)", "failure")], Passed),
            (vec![("lint", "warning"), (test, "success")], Failed),
            (vec![("lint", "pending"), (test, "failure")], Failed),
            (vec![("lint", "error")], Failed),
        ] {
            let status = |&(context, status): &(&str, &str)| Status { context: context.into(), status: status.into(), ..Status::default() };
            assert_eq!(checks_of(statuses.iter().map(status).collect(), &patterns, "").state(), expected, "{statuses:?}");
        }
    }
}
