//! The required check runs and statuses of a commit are its pipeline. GitHub's combined state is not used: it shows no missing one.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::calls::{PAGES_MAX, Page, too_many_pages};
use super::repository::Repository;
use crate::forge::checks::{Check, CheckState, CheckedBranch, Checks, Job, RunState};
use crate::forge::{ForgeResult, TargetHealth};

const CHECKS: &str = "query Checks($owner: String!, $name: String!, $commit: GitObjectID!, $after: String) { \
    repository(owner: $owner, name: $name) { object(oid: $commit) { ... on Commit { statusCheckRollup { \
    contexts(first: 100, after: $after) { ...Contexts } } } } } }";
/// One page of check runs and statuses.
pub(super) const CONTEXTS: &str = "fragment Contexts on StatusCheckRollupContextConnection { \
    pageInfo { hasNextPage endCursor } nodes { __typename \
    ... on StatusContext { context state targetUrl } \
    ... on CheckRun { databaseId name status conclusion detailsUrl startedAt completedAt \
    checkSuite { conclusion workflowRun { databaseId event workflow { id name } } } } } }";

/// A check run or a status.
pub(super) fn check_of(node: &Value) -> Check {
    let first = |names: &[&str]| names.iter().find_map(|name| node[*name].as_str()).map(str::to_owned);
    let word = first(&["state", "conclusion", "status"]).unwrap_or_default().to_lowercase();
    let state = match word.as_str() {
        "success" | "neutral" => CheckState::Passed,
        "skipped" => CheckState::Skipped,
        "action_required" | "waiting" => CheckState::Manual,
        "cancelled" | "stale" => CheckState::Canceled,
        "error" | "timed_out" | "startup_failure" => CheckState::Broken,
        "failure" => CheckState::Failed,
        _ => CheckState::Underway,
    };
    let time = |name: &str| Some(OffsetDateTime::parse(node[name].as_str()?, &Rfc3339).ok()?.unix_timestamp());
    let run = &node["checkSuite"]["workflowRun"];
    let job = run.is_object().then(|| Job {
        workflow: json!([run["workflow"], run["event"]]).to_string(),
        started: time("startedAt").unwrap_or(i64::MIN),
        ended: time("completedAt").unwrap_or(i64::MAX),
        run_state: match node["checkSuite"]["conclusion"].as_str() {
            None => RunState::Underway,
            Some("SUCCESS") => RunState::Passed,
            Some(_) => RunState::Other,
        },
    });
    let name = first(&["context", "name"]).unwrap_or_default();
    let url = first(&["targetUrl", "detailsUrl"]);
    // GitHub's pages show a job with its workflow and its event.
    let long_names = match (run["workflow"]["name"].as_str(), run["event"].as_str()) {
        (Some(workflow), Some(event)) => vec![format!("{workflow} / {name}"), format!("{workflow} / {name} ({event})")],
        _ => Vec::new(),
    };
    let description = first(&["description"]).unwrap_or_default();
    Check { name, long_names, word, state, url, description, run: run["databaseId"].as_u64(), job, cause: None }
}

/// A newer run replaces a check of the same name, workflow and event. All other checks with a required name must pass.
pub(super) fn checks_of(mut nodes: Vec<Value>, names: &BTreeSet<String>) -> Checks {
    nodes.sort_by_key(|node| node["databaseId"].as_u64());
    let source = |node: &Value| {
        let run = &node["checkSuite"]["workflowRun"];
        json!([node["context"], node["name"], run["workflow"], run["event"]]).to_string()
    };
    let newest: BTreeMap<String, Check> = nodes.iter().map(|node| (source(node), check_of(node))).collect();
    Checks::new(newest.into_values().collect(), names.iter(), |required, name| required == name)
}

impl Repository<'_> {
    pub async fn checks(&self, commit: &str, names: &BTreeSet<String>) -> ForgeResult<Checks> {
        Ok(checks_of(self.contexts("read the checks", &format!("{CHECKS} {CONTEXTS}"), commit).await?, names))
    }

    /// The check runs and statuses of a commit, from all pages of this query.
    pub async fn contexts(&self, call: &'static str, query: &str, commit: &str) -> ForgeResult<Vec<Value>> {
        let mut nodes = Vec::new();
        let mut after = None::<String>;
        for _ in 0..PAGES_MAX {
            let graph = self.query(call, query, json!({ "commit": commit, "after": after })).await?;
            let page: Option<Page<Value>> = graph.take("/repository/object/statusCheckRollup/contexts")?;
            after = page.as_ref().and_then(Page::next);
            nodes.extend(page.into_iter().flat_map(|page| page.nodes));
            if after.is_none() {
                return Ok(nodes);
            }
        }
        Err(too_many_pages(call))
    }

    pub async fn target_health(&self, commit: &str) -> ForgeResult<TargetHealth> {
        Target { repository: self, names: self.rules().await?.checks }.health(commit).await
    }
}

struct Target<'r> {
    repository: &'r Repository<'r>,
    names: BTreeSet<String>,
}

impl CheckedBranch for Target<'_> {
    async fn head(&self) -> ForgeResult<String> {
        self.repository.target_head().await
    }

    async fn checks(&self, commit: &str) -> ForgeResult<Checks> {
        Ok(self.repository.checks(commit, &self.names).await?.of_target(self.repository.project))
    }

    async fn first_parent(&self, commit: &str) -> ForgeResult<Option<String>> {
        Ok(self.repository.commit(commit).await?.parents.into_iter().next())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pipeline_has_passed_only_if_each_required_check_and_status_has_passed() {
        use crate::forge::PipelineState::{Absent, Canceled, Failed, Manual, Passed, Underway};
        let status = |name: &str, state: &str| json!({ "context": name, "state": state });
        let job = |id: u64, event: &str, conclusion: Option<&str>| {
            let run = json!({ "databaseId": id, "event": event, "workflow": { "id": "w" } });
            json!({ "databaseId": id, "name": "test", "status": "QUEUED", "conclusion": conclusion, "checkSuite": { "workflowRun": run } })
        };
        let lint = || status("lint", "SUCCESS");
        let passed = || job(2, "push", Some("SUCCESS"));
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
            assert_eq!(checks_of(nodes.clone(), &["lint".to_owned(), "test".to_owned()].into()).state(), expected, "{nodes:?}");
        }
    }
}
