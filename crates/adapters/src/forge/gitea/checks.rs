//! The required statuses of a commit are its pipeline. Gitea's combined state is not used, because it also counts optional statuses.

use reqwest::Url;
use serde::Deserialize;

use super::repository::Repository;
use crate::forge::{ForgeResult, JobFailure, PipelineState, TargetHealth};

/// Commits of the target branch that are searched for a finished pipeline.
const ANCESTORS_MAX: usize = 5;
/// Most optional checks that a message names.
const NAMED_MAX: usize = 5;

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

/// What a status means. The worst one of a commit decides, and it is the last here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Passed,
    Underway,
    Canceled,
    /// The check could not run.
    Broken,
    Failed,
}

impl Status {
    fn verdict(&self) -> Verdict {
        match self.status.as_str() {
            "success" | "warning" | "skipped" => Verdict::Passed,
            // Gitea Actions reports a cancelled job as a failure with this text.
            "failure" if self.description == "Has been cancelled" => Verdict::Canceled,
            "failure" => Verdict::Failed,
            "error" => Verdict::Broken,
            _ => Verdict::Underway,
        }
    }
}

pub(super) struct Checks {
    worst: Option<Status>,
    /// The required patterns without a status.
    missing: Vec<String>,
    /// Some names of statuses that are not required. One may be a required name with a typing error.
    others: Vec<String>,
}

impl Checks {
    fn of(statuses: Vec<Status>, patterns: &[String]) -> Self {
        let missing = patterns.iter().filter(|pattern| !statuses.iter().any(|status| matches(pattern, &status.context))).cloned().collect();
        let is_required = |status: &Status| patterns.iter().any(|pattern| matches(pattern, &status.context));
        let (required, others): (Vec<_>, Vec<_>) = statuses.into_iter().partition(is_required);
        let others = others.into_iter().take(NAMED_MAX).map(|status| status.context).collect();
        Self { worst: required.into_iter().max_by_key(Status::verdict), missing, others }
    }

    /// It leaves out the description of a status, which can name the person of another request.
    pub fn note(&self) -> Option<String> {
        if let Some(status) = self.worst.as_ref().filter(|status| status.verdict() > Verdict::Underway) {
            return Some(format!("the check {} reports {}", status.context, status.status));
        }
        let others = if self.others.is_empty() { String::new() } else { format!(" (the commit has {})", self.others.join(", ")) };
        (!self.missing.is_empty()).then(|| format!("no status matches the required {}{others}", self.missing.join(", ")))
    }

    pub fn state(&self) -> PipelineState {
        match self.worst.as_ref().map(Status::verdict) {
            None => PipelineState::Absent,
            Some(Verdict::Passed) if self.missing.is_empty() => PipelineState::Passed,
            Some(Verdict::Passed | Verdict::Underway) => PipelineState::Underway,
            Some(Verdict::Canceled) => PipelineState::Canceled,
            Some(Verdict::Broken | Verdict::Failed) => PipelineState::Failed,
        }
    }

    pub fn failure(&self) -> JobFailure {
        match self.worst.as_ref().map(|status| (status.verdict(), &status.context)) {
            Some((Verdict::Failed, _)) => JobFailure::ScriptWithoutRerun,
            Some((Verdict::Broken, context)) => JobFailure::Infrastructure { reasons: format!("an error of the check {context}") },
            _ => JobFailure::Running,
        }
    }

    /// The page of the check that decides. Gitea Actions gives only a path on the server at `base`.
    pub fn url(&self, base: &str) -> Option<String> {
        let status = self.worst.as_ref().filter(|status| !status.target_url.is_empty())?;
        Url::parse(base).ok()?.join(&status.target_url).ok().map(String::from)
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
            return Ok(Checks::of(Vec::new(), patterns));
        }
        let (route, full) = (format!("commits/{commit}/status"), self.gitea.page_size().await?);
        Ok(Checks::of(self.list("read the statuses", &route, full, |page: Combined| page.statuses).await?, patterns))
    }

    pub async fn target_health(&self, commit: &str) -> ForgeResult<TargetHealth> {
        let target = self.target().await?;
        let patterns: Vec<String> = target.required_checks().iter().flat_map(|pattern| [pattern.clone(), of_push(pattern)]).collect();
        Ok(if !self.is_red(commit, &patterns).await? {
            TargetHealth::Green
        } else if self.is_red(&target.commit.id, &patterns).await? {
            TargetHealth::Red
        } else {
            TargetHealth::Recovered
        })
    }

    /// Whether the last finished pipeline at or before this commit has failed.
    async fn is_red(&self, commit: &str, patterns: &[String]) -> ForgeResult<bool> {
        let mut commit = commit.to_owned();
        for _ in 0..ANCESTORS_MAX {
            // Some required checks run only for pull requests, so a missing one does not matter here.
            match self.checks(&commit, patterns).await?.worst.as_ref().map(Status::verdict) {
                Some(Verdict::Passed) => return Ok(false),
                Some(Verdict::Failed) => return Ok(true),
                Some(Verdict::Underway | Verdict::Canceled | Verdict::Broken) | None => {}
            }
            let Some(parent) = self.commit(&commit).await?.parents.into_iter().next() else { break };
            commit = parent;
        }
        Ok(false)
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
        use PipelineState::{Absent, Failed, Passed, Underway};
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
            assert_eq!(Checks::of(statuses.iter().map(status).collect(), &patterns).state(), expected, "{statuses:?}");
        }
    }
}
