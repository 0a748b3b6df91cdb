//! The checks of a commit on the target branch.
//!
//! A status names no branch. If the commit is also pushed to another branch, Actions replaces its statuses with those of the new run.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::output::place;
use super::repository::Repository;
use crate::forge::checks::{Check, CheckState, OTHER_REF};
use crate::forge::{BranchCheck, ForgeError, ForgeResult};

const PUSH: &str = " (push)";

#[derive(Deserialize)]
struct Tasks {
    workflow_runs: Option<Vec<Task>>,
}

/// A job that a runner has taken.
#[derive(Deserialize)]
struct Task {
    /// The page of its run.
    url: String,
    head_branch: String,
}

/// After a fast-forward, a commit of the target branch also has the checks of its pull request. They apply nothing.
fn is_of_pull_request(name: &str) -> bool {
    name.contains("/woodpecker/pr/") || ["(pull_request)", "(pull_request_target)", "/drone/pr"].iter().any(|end| name.ends_with(end))
}

fn run_at(url: &str) -> Option<u64> {
    place(url)?.split('/').next()?.parse().ok()
}

/// `None`: it is no job of Actions for a push.
fn run_of_push(check: &Check) -> Option<u64> {
    if !check.name.ends_with(PUSH) {
        return None;
    }
    run_at(check.url.as_deref()?)
}

impl Repository<'_> {
    pub async fn branch_checks(&self, commit: &str) -> ForgeResult<Vec<BranchCheck>> {
        let mut newest = self.checks(commit, &[]).await?.optional;
        newest.retain(|check| !is_of_pull_request(&check.name));
        let has_result = newest.iter().any(|check| run_of_push(check).is_some() && check.state != CheckState::Underway);
        if !has_result {
            return Ok(newest.into_iter().map(BranchCheck::from).collect());
        }
        let runs = self.recent_runs().await?;
        let is_of_target = |check: &Check| run_of_push(check).map_or(Some(true), |run| runs.get(&run).copied());
        let (sure, doubtful): (Vec<_>, Vec<_>) = newest.into_iter().partition(|check| is_of_target(check) == Some(true));
        let mut checks: Vec<BranchCheck> = sure.into_iter().map(BranchCheck::from).collect();
        let all = if doubtful.is_empty() { Vec::new() } else { self.all_statuses(commit).await? };
        for check in doubtful {
            let possible = all.iter().filter(|other| other.name == check.name && is_of_target(other) != Some(false));
            // If the branch is not known, the first run counts: a merge commit is on the target branch before it is on another one.
            let own = possible.min_by_key(|other| (is_of_target(other).is_none(), run_of_push(other)));
            checks.extend(own.cloned().map(BranchCheck::from));
            if own.and_then(run_of_push) != run_of_push(&check) {
                let name = format!("{}{OTHER_REF}", check.name.trim_end_matches(PUSH));
                checks.push(BranchCheck { name, required_end: Some(OTHER_REF.to_owned()), ..check.into() });
            }
        }
        Ok(checks)
    }

    /// Whether each of the newest runs is for the target branch. Only an owner may list the runs of a commit, so this reads their jobs.
    async fn recent_runs(&self) -> ForgeResult<BTreeMap<u64, bool>> {
        let tasks = match self.find::<Tasks>("list jobs", "actions/tasks?limit=50&page=1").await {
            Err(ForgeError::Unauthorized { .. }) => None,
            tasks => tasks?.and_then(|tasks| tasks.workflow_runs),
        };
        Ok(tasks.into_iter().flatten().filter_map(|task| Some((run_at(&task.url)?, task.head_branch == self.target_branch))).collect())
    }
}
