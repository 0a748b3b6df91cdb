//! The jobs and the statuses of other systems on a commit of the target branch.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::repository::Repository;
use super::route::with_query;
use crate::forge::{BranchCheck, CheckResult, ForgeResult};

/// A check on a later page counts as missing.
const PAGES_MAX: usize = 10;

#[derive(Deserialize)]
struct Status {
    id: u64,
    name: String,
    status: String,
    /// Only of another system.
    target_url: Option<String>,
}

impl Repository<'_> {
    /// After a fast-forward, the commit also has the jobs of its merge request. The filter `ref` leaves them out.
    pub async fn branch_checks(&self, commit: &str) -> ForgeResult<Vec<BranchCheck>> {
        let base = format!("repository/commits/{commit}/statuses");
        let mut route = with_query(&base, &[("ref", self.project.target_branch.as_str()), ("per_page", "100")]);
        let mut statuses: Vec<Status> = Vec::new();
        for _ in 0..PAGES_MAX {
            let reply = self.get("list commit statuses", &route).await?;
            statuses.extend(self.required::<Vec<Status>>(&reply, &format!("commit {commit}"))?);
            let Some(query) = reply.next_page else { break };
            route = format!("{base}?{query}");
        }
        // Several pipelines of a commit can have the same job.
        statuses.sort_by_key(|status| status.id);
        let newest: BTreeMap<String, Status> = statuses.into_iter().map(|status| (status.name.clone(), status)).collect();
        Ok(newest.into_values().map(check_of).collect())
    }
}

fn check_of(status: Status) -> BranchCheck {
    let result = match status.status.as_str() {
        "success" => CheckResult::Passed,
        "failed" => CheckResult::Failed,
        "skipped" | "canceled" => CheckResult::NotRun,
        _ => CheckResult::Underway,
    };
    BranchCheck { name: status.name, result, url: status.target_url }
}
