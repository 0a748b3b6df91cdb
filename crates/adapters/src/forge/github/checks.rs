//! The required check runs and statuses of a commit are its pipeline. GitHub's combined state is not used: it also counts optional ones.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::calls::{PAGES_MAX, Page, too_many_pages};
use super::repository::Repository;
use crate::forge::{ForgeResult, PipelineState, TargetHealth};

/// Commits of the target branch that are searched for a finished pipeline.
const ANCESTORS_MAX: usize = 5;
/// Most optional checks that a message names.
const NAMED_MAX: usize = 5;

const CHECKS: &str = "query Checks($owner: String!, $name: String!, $commit: GitObjectID!, $after: String) { \
    repository(owner: $owner, name: $name) { object(oid: $commit) { ... on Commit { statusCheckRollup { \
    contexts(first: 100, after: $after) { pageInfo { hasNextPage endCursor } nodes { __typename \
    ... on StatusContext { context state targetUrl } \
    ... on CheckRun { databaseId name status conclusion detailsUrl checkSuite { workflowRun { databaseId event workflow { id } } } } \
    } } } } } } }";

/// What a check means. The worst one of a commit decides, and it is the last here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Verdict {
    Passed,
    Underway,
    Manual,
    Canceled,
    /// The check could not run.
    Broken,
    Failed,
}

/// A check run or a status.
pub(super) struct Check {
    pub name: String,
    /// GitHub's word for its result, or for its state if it has no result.
    pub word: String,
    pub verdict: Verdict,
    url: Option<String>,
    /// Its run, if it is a job of GitHub Actions.
    pub run: Option<u64>,
}

impl Check {
    fn of(node: &Value) -> Self {
        let first = |names: &[&str]| names.iter().find_map(|name| node[*name].as_str()).map(str::to_owned);
        let word = first(&["state", "conclusion", "status"]).unwrap_or_default().to_lowercase();
        let verdict = match word.as_str() {
            "success" | "neutral" | "skipped" => Verdict::Passed,
            "action_required" | "waiting" => Verdict::Manual,
            "cancelled" | "stale" => Verdict::Canceled,
            "error" | "timed_out" | "startup_failure" => Verdict::Broken,
            "failure" => Verdict::Failed,
            _ => Verdict::Underway,
        };
        let run = node["checkSuite"]["workflowRun"]["databaseId"].as_u64();
        Self { name: first(&["context", "name"]).unwrap_or_default(), word, verdict, url: first(&["targetUrl", "detailsUrl"]), run }
    }
}

pub(super) struct Checks {
    pub required: Vec<Check>,
    pub optional: Vec<Check>,
    /// The required names without a check.
    missing: Vec<String>,
}

impl Checks {
    /// A newer run replaces a check of the same name, workflow and event. All other checks with a required name must pass.
    fn of(mut nodes: Vec<Value>, names: &BTreeSet<String>) -> Self {
        nodes.sort_by_key(|node| node["databaseId"].as_u64());
        let source = |node: &Value| {
            let run = &node["checkSuite"]["workflowRun"];
            json!([node["context"], node["name"], run["workflow"], run["event"]]).to_string()
        };
        let newest: BTreeMap<String, Check> = nodes.iter().map(|node| (source(node), Check::of(node))).collect();
        let (required, optional): (Vec<_>, Vec<_>) = newest.into_values().partition(|check| names.contains(&check.name));
        let missing = names.iter().filter(|name| required.iter().all(|check| check.name != **name)).cloned().collect();
        Self { required, optional, missing }
    }

    fn worst(&self) -> Option<&Check> {
        self.required.iter().max_by_key(|check| check.verdict)
    }

    pub fn state(&self) -> PipelineState {
        match self.worst().map(|check| check.verdict) {
            None => PipelineState::Absent,
            Some(Verdict::Passed) if self.missing.is_empty() => PipelineState::Passed,
            Some(Verdict::Passed | Verdict::Underway) => PipelineState::Underway,
            Some(Verdict::Manual) => PipelineState::Manual,
            Some(Verdict::Canceled) => PipelineState::Canceled,
            Some(Verdict::Broken | Verdict::Failed) => PipelineState::Failed,
        }
    }

    pub fn note(&self) -> Option<String> {
        if let Some(check) = self.worst().filter(|check| check.verdict > Verdict::Underway) {
            return Some(format!("the check {} reports {}", check.name, check.word));
        }
        let others: Vec<&str> = self.optional.iter().take(NAMED_MAX).map(|check| check.name.as_str()).collect();
        let others = if others.is_empty() { String::new() } else { format!(" (the commit has {})", others.join(", ")) };
        (!self.missing.is_empty()).then(|| format!("no check has the required name {}{others}", self.missing.join(", ")))
    }

    /// The page of the check that decides.
    pub fn url(&self) -> Option<String> {
        self.worst()?.url.clone()
    }
}

impl Repository<'_> {
    pub async fn checks(&self, commit: &str, names: &BTreeSet<String>) -> ForgeResult<Checks> {
        const CALL: &str = "read the checks";
        let (mut nodes, mut after) = (Vec::new(), None::<String>);
        for _ in 0..PAGES_MAX {
            let graph = self.query(CALL, CHECKS, json!({ "commit": commit, "after": after })).await?;
            let page: Option<Page<Value>> = graph.take("/repository/object/statusCheckRollup/contexts")?;
            after = page.as_ref().and_then(Page::next);
            nodes.extend(page.into_iter().flat_map(|page| page.nodes));
            if after.is_none() {
                return Ok(Checks::of(nodes, names));
            }
        }
        Err(too_many_pages(CALL))
    }

    pub async fn target_health(&self, commit: &str) -> ForgeResult<TargetHealth> {
        let names = self.rules().await?.checks;
        Ok(if !self.is_red(commit.to_owned(), &names).await? {
            TargetHealth::Green
        } else if self.is_red(self.target_head().await?, &names).await? {
            TargetHealth::Red
        } else {
            TargetHealth::Recovered
        })
    }

    /// Whether the last finished pipeline at or before this commit has failed.
    async fn is_red(&self, mut commit: String, names: &BTreeSet<String>) -> ForgeResult<bool> {
        for _ in 0..ANCESTORS_MAX {
            // Some required checks run only for pull requests, so a missing one does not matter here.
            let verdict = self.checks(&commit, names).await?.worst().map(|check| check.verdict);
            if matches!(verdict, Some(Verdict::Passed | Verdict::Failed)) {
                return Ok(verdict == Some(Verdict::Failed));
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
    fn a_pipeline_has_passed_only_if_each_required_check_and_status_has_passed() {
        use PipelineState::{Absent, Canceled, Failed, Manual, Passed, Underway};
        let status = |name: &str, state: &str| json!({ "context": name, "state": state });
        let job = |id: u64, event: &str, conclusion: Option<&str>| {
            let run = json!({ "databaseId": id, "event": event, "workflow": { "id": "w" } });
            json!({ "databaseId": id, "name": "test", "status": "QUEUED", "conclusion": conclusion, "checkSuite": { "workflowRun": run } })
        };
        let (lint, passed) = (|| status("lint", "SUCCESS"), || job(2, "push", Some("SUCCESS")));
        for (nodes, expected) in [
            (vec![status("optional", "SUCCESS")], Absent),
            (vec![lint()], Underway),
            (vec![lint(), passed(), job(3, "push", None)], Underway),
            (vec![lint(), job(1, "push", Some("A_NEW_WORD"))], Underway),
            (vec![lint(), job(1, "push", Some("SKIPPED")), status("optional", "FAILURE")], Passed),
            (vec![lint(), passed(), job(1, "push", Some("CANCELLED"))], Passed),
            (vec![lint(), passed(), job(1, "pull_request", Some("CANCELLED"))], Canceled),
            (vec![lint(), passed(), status("test", "FAILURE")], Failed),
            (vec![job(1, "push", Some("TIMED_OUT"))], Failed),
            (vec![job(1, "push", Some("ACTION_REQUIRED"))], Manual),
        ] {
            assert_eq!(Checks::of(nodes.clone(), &["lint".to_owned(), "test".to_owned()].into()).state(), expected, "{nodes:?}");
        }
    }
}
