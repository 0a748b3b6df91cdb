//! Asks Git whether the work is on the target branch, because the state of a merge request can stay wrong.

use std::collections::BTreeMap;

use super::branches;
use super::client::Client;
use super::files::{existing_paths, raw};
use super::route::{of_project, with_query};
use super::wire::Commit;
use crate::forge::git::{self, Git};
use crate::forge::{EDITED_BYTES_MAX, ExistingFile, ForgeError, ForgeResult, PathQuery, ProjectRef};

pub(super) struct Repository<'r> {
    pub client: &'r Client,
    pub project: &'r ProjectRef,
}

impl Git for Repository<'_> {
    async fn reachable(&self, id: &str) -> ForgeResult<Option<git::Commit>> {
        Ok(reachable(self.client, self.project, id).await?.map(Into::into))
    }

    async fn commits_since(&self, start: &str, page: Option<&str>) -> ForgeResult<(Vec<git::Commit>, Option<String>)> {
        let base = of_project(self.project, "repository/commits");
        let range = format!("{start}..{}", self.project.target_branch);
        let route = page.map_or_else(|| with_query(&base, &[("ref_name", &range), ("per_page", "100")]), |query| format!("{base}?{query}"));
        let reply = self.client.get("list commits", &route).await?;
        let commits: Vec<Commit> = match reply.status {
            200 => reply.parse()?,
            404 => return Err(branches::missing(&reply, self.project, &format!("commits {range}"))),
            _ => return Err(reply.unexpected()),
        };
        if page.is_none() && commits.is_empty() {
            is_range_known(self.client, self.project, start).await?;
        }
        Ok((commits.into_iter().map(Into::into).collect(), reply.next_page))
    }

    async fn existing_paths(&self, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        existing_paths(self.client, self.project, commit, paths).await
    }

    async fn content(&self, commit: &str, path: &str) -> ForgeResult<Option<Vec<u8>>> {
        self.client.bytes_of("read a file", &raw(self.project, commit, path), EDITED_BYTES_MAX).await
    }
}

/// The commit, if it is an ancestor of the target's head. In this case the merge base of the two is the commit itself.
pub(super) async fn reachable(client: &Client, project: &ProjectRef, id: &str) -> Result<Option<Commit>, ForgeError> {
    let query = [("refs[]", id), ("refs[]", project.target_branch.as_str())];
    let reply = client.get("find a merge base", &with_query(&of_project(project, "repository/merge_base"), &query)).await?;
    match reply.status {
        200 => {
            let base: Commit = reply.parse()?;
            Ok((base.id == id).then_some(base))
        }
        404 if reply.misses_project() => Err(branches::unknown_project(project)),
        // The two have no common ancestor.
        404 => Ok(None),
        400 if reply.text().contains("Could not find ref") => {
            // Our commit may be missing. If the target branch is missing, there is no answer.
            branches::target_head(client, project).await?;
            Ok(None)
        }
        _ => Err(reply.unexpected()),
    }
}

/// GitLab answers an empty list both where nothing landed and where it does not know one end of the range.
async fn is_range_known(client: &Client, project: &ProjectRef, start: &str) -> Result<(), ForgeError> {
    if branches::target_head(client, project).await? == start {
        return Ok(());
    }
    let route = of_project(project, &format!("repository/commits/{start}"));
    let reply = client.get("read a commit", &route).await?;
    match reply.status {
        200 => Ok(()),
        404 => Err(branches::missing(&reply, project, &format!("commit {start}"))),
        _ => Err(reply.unexpected()),
    }
}
