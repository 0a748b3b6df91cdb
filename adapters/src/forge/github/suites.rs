//! The checks of a commit on the target branch. They come from its check suites, because its rollup lacks runs that a person has started.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::calls::{PAGES_MAX, too_many_pages};
use super::checks::check_of;
use super::repository::Repository;
use crate::forge::checks::{CheckState, OTHER_REF};
use crate::forge::{BranchCheck, ForgeResult};

const SUITES: &str = "query Suites($owner: String!, $name: String!, $commit: GitObjectID!, $count: Int!, \
    $after: String, $afterRun: String) { \
    repository(owner: $owner, name: $name) { object(oid: $commit) { ... on Commit { \
    status { contexts { context state description targetUrl } } \
    checkSuites(first: $count, after: $after) { pageInfo { hasNextPage } edges { cursor node { \
    branch { prefix name } workflowRun { event workflow { id name } } \
    checkRuns(first: 100, after: $afterRun) { pageInfo { hasNextPage endCursor } nodes { databaseId name status conclusion detailsUrl } } \
    } } } } } } }";

const CALL: &str = "read the check suites";
const SUITES_A_PAGE: u64 = 50;
/// The runs of these events test a commit before it is on the target branch.
const BEFORE_MERGE: [&str; 3] = ["pull_request", "pull_request_target", "merge_group"];
const BY_HAND: &str = "workflow_dispatch";

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

impl Repository<'_> {
    pub async fn branch_checks(&self, commit: &str) -> ForgeResult<Vec<BranchCheck>> {
        let mut nodes = Vec::new();
        let mut after = Value::Null;
        for _ in 0..PAGES_MAX {
            let page = self.suites(json!({ "commit": commit, "count": SUITES_A_PAGE, "after": after })).await?;
            for edge in items(&page["checkSuites"]["edges"]) {
                if BEFORE_MERGE.iter().all(|event| edge["node"]["workflowRun"]["event"] != *event) {
                    nodes.extend(self.runs_of(commit, &after, edge["node"].clone()).await?);
                }
                after = edge["cursor"].clone();
            }
            if page["checkSuites"]["pageInfo"]["hasNextPage"] != true {
                nodes.extend_from_slice(items(&page["status"]["contexts"]));
                return Ok(newest(nodes, &self.project.target_branch));
            }
        }
        Err(too_many_pages(CALL))
    }

    /// All runs of the suite that follows the cursor `after`.
    async fn runs_of(&self, commit: &str, after: &Value, mut suite: Value) -> ForgeResult<Vec<Value>> {
        let mut runs = Vec::new();
        for _ in 0..PAGES_MAX {
            for mut run in items(&suite["checkRuns"]["nodes"]).iter().filter(|run| run.is_object()).cloned() {
                run["checkSuite"] = json!({ "workflowRun": suite["workflowRun"], "branch": suite["branch"] });
                runs.push(run);
            }
            let page_info = &suite["checkRuns"]["pageInfo"];
            if page_info["hasNextPage"] != true {
                return Ok(runs);
            }
            let page = self.suites(json!({ "commit": commit, "count": 1, "after": after, "afterRun": page_info["endCursor"] })).await?;
            suite = page["checkSuites"]["edges"][0]["node"].clone();
        }
        Err(too_many_pages(CALL))
    }

    async fn suites(&self, variables: Value) -> ForgeResult<Value> {
        self.query(CALL, SUITES, variables).await?.take("/repository/object")
    }
}

/// `None`: the run is that of a push to the target branch, or a person has started it there. Another App has one suite for all branches
/// of a commit, so its checks always count.
fn required_end(suite: &Value, target_branch: &str) -> Option<String> {
    let event = suite["workflowRun"]["event"].as_str()?;
    // A deleted branch has no name.
    let branch = if suite["branch"]["prefix"] == "refs/tags/" { None } else { suite["branch"]["name"].as_str() };
    match (event, branch.map(|name| name == target_branch)) {
        ("push" | BY_HAND, Some(true)) => None,
        ("push" | BY_HAND, None) | (_, Some(false)) => Some(OTHER_REF.to_owned()),
        _ => Some(format!(" ({event})")),
    }
}

/// A later run replaces the job of an earlier run of its kind, unless it skips that job. A run by hand replaces each kind.
fn newest(mut nodes: Vec<Value>, target_branch: &str) -> Vec<BranchCheck> {
    nodes.sort_by_key(|node| node["databaseId"].as_u64());
    let mut jobs: BTreeMap<String, BTreeMap<Option<String>, BranchCheck>> = BTreeMap::new();
    for node in &nodes {
        let run = &node["checkSuite"]["workflowRun"];
        let kinds = jobs.entry(json!([node["context"], node["name"], run["workflow"]["id"]]).to_string()).or_default();
        let required_end = required_end(&node["checkSuite"], target_branch);
        let check = check_of(node);
        let is_skipped = check.state == CheckState::Skipped;
        if is_skipped && kinds.contains_key(&required_end) {
            continue;
        }
        let mut check = BranchCheck { required_end: required_end.clone(), ..check.into() };
        let with_workflow = check.long_names.first().cloned();
        if let Some(end) = &required_end {
            check.name += end;
            check.long_names = Vec::from_iter(with_workflow.map(|name| name + end));
        } else if run["event"] == BY_HAND && !is_skipped {
            check.long_names.extend(with_workflow.map(|name| name + " (push)"));
            for earlier in kinds.values_mut() {
                earlier.result = check.result;
                earlier.url.clone_from(&check.url);
            }
        }
        kinds.insert(required_end, check);
    }
    jobs.into_values().flat_map(BTreeMap::into_values).collect()
}
