//! Finds the pull requests that have merged lately.

use model::moment::Moment;
use serde::Deserialize;
use serde_json::json;

use super::calls::Page;
use super::repository::Repository;
use crate::forge::{ForgeResult, MergedBranch};

const MERGED: &str = "query Merged($owner: String!, $name: String!, $base: String!, $after: String) { \
    repository(owner: $owner, name: $name) { \
    pullRequests(states: [MERGED], baseRefName: $base, orderBy: { field: UPDATED_AT, direction: DESC }, first: 100, after: $after) { \
    pageInfo { hasNextPage endCursor } nodes { headRefName updatedAt mergeCommit { oid } } } } }";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Merged {
    head_ref_name: String,
    updated_at: String,
    merge_commit: Option<MergeCommit>,
}

#[derive(Deserialize)]
struct MergeCommit {
    oid: String,
}

impl Repository<'_> {
    pub async fn merged_since(&self, since: Moment) -> ForgeResult<Vec<MergedBranch>> {
        let mut variables = json!({ "base": self.project.target_branch });
        let mut merged = Vec::new();
        loop {
            let page: Page<Merged> =
                self.query("list merged pull requests", MERGED, variables.clone()).await?.take("/repository/pullRequests")?;
            variables["after"] = json!(page.next());
            let has_old_one = page.nodes.iter().any(|pull| Moment::parse(&pull.updated_at).is_ok_and(|time| time < since));

            let branch = |pull: Merged| Some(MergedBranch { name: pull.head_ref_name, commit: pull.merge_commit?.oid });
            merged.extend(page.nodes.into_iter().filter_map(branch));
            if has_old_one || variables["after"].is_null() {
                break;
            }
        }
        Ok(merged)
    }
}
