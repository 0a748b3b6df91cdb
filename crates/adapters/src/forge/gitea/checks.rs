//! The required statuses of a commit are its pipeline. Gitea's combined state is not used, because it also counts optional statuses.

use reqwest::Url;
use serde::Deserialize;

use super::repository::Repository;
use crate::forge::checks::{Check, CheckState, CheckedBranch, Checks};
use crate::forge::{ForgeResult, JobFailure, TargetHealth};

#[derive(Deserialize)]
struct Combined {
    /// The newest status of each context.
    statuses: Option<Vec<Status>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Status {
    context: String,
    status: String,
    description: String,
    target_url: String,
}

impl Status {
    /// Gitea Actions links to a path on the server at `base`.
    fn into_check(self, base: &str) -> Check {
        let state = match self.status.as_str() {
            "success" | "warning" | "skipped" => CheckState::Passed,
            // Gitea Actions reports a cancelled job as a failure with this text.
            "failure" if self.description == "Has been cancelled" => CheckState::Canceled,
            "failure" => CheckState::Failed,
            "error" => CheckState::Broken,
            _ => CheckState::Underway,
        };
        let url = Url::parse(base).and_then(|base| base.join(&self.target_url)).ok().filter(|_| !self.target_url.is_empty());
        Check { name: self.context, word: self.status, state, url: url.map(String::from), run: None }
    }
}

fn checks_of(statuses: Vec<Status>, patterns: &[String], base: &str) -> Checks {
    Checks::new(statuses.into_iter().map(|status| status.into_check(base)).collect(), patterns.iter(), matches)
}

/// Why the checks have failed.
pub(super) fn failure(checks: &Checks) -> JobFailure {
    match checks.worst().map(|check| (check.state, &check.name)) {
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
        if commit.is_empty() {
            return Ok(checks_of(Vec::new(), patterns, ""));
        }
        let (route, full) = (format!("commits/{commit}/status"), self.gitea.page_size().await?);
        let statuses = self.list("read the statuses", &route, full, |page: Combined| page.statuses).await?;
        Ok(checks_of(statuses, patterns, self.gitea.client.base()))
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
        self.repository.checks(commit, &self.patterns).await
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
            (vec![("lint", "warning"), (test, "skipped"), ("optional", "failure")], Passed),
            (vec![("lint", "pending"), (test, "failure")], Failed),
            (vec![("lint", "error")], Failed),
        ] {
            let status = |&(context, status): &(&str, &str)| Status { context: context.into(), status: status.into(), ..Status::default() };
            assert_eq!(checks_of(statuses.iter().map(status).collect(), &patterns, "").state(), expected, "{statuses:?}");
        }
    }
}
