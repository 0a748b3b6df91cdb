//! Asks Git whether the work is on the target branch, because the state of a merge request can stay wrong.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;

use super::files::{existing_paths, raw};
use super::repository::Repository;
use super::route::with_query;
use super::wire::Commit;
use crate::forge::git::{self, Git};
use crate::forge::{EDITED_BYTES_MAX, ExistingFile, ForgeResult, PathQuery};

impl Git for Repository<'_> {
    /// If the commit is an ancestor of the target's head, the merge base of the two is the commit itself.
    async fn reachable(&self, id: &str) -> ForgeResult<Option<git::Commit>> {
        let target = self.target_ref();
        let query = [("refs[]", id), ("refs[]", target.as_str())];
        let reply = self.get("find a merge base", &with_query("repository/merge_base", &query)).await?;
        if reply.status == 400 && reply.text().contains("Could not find ref") {
            // Our commit may be missing. If the target branch is missing, there is no answer.
            return self.target_head().await.map(|_| None);
        }
        // There is no base if the two have no common ancestor.
        Ok(self.found::<Commit>(&reply)?.filter(|base| base.id == id).map(Into::into))
    }

    async fn commits_since(&self, start: &str, page: Option<&str>) -> ForgeResult<(Vec<git::Commit>, Option<String>)> {
        let base = "repository/commits";
        let range = format!("{start}..{}", self.target_ref());
        let route = page.map_or_else(|| with_query(base, &[("ref_name", &range), ("per_page", "100")]), |query| format!("{base}?{query}"));
        let reply = self.get("list commits", &route).await?;
        let commits: Vec<Commit> = self.required(&reply, &format!("commits {range}"))?;
        // GitLab answers an empty list both where nothing landed and where it does not know one end of the range.
        if page.is_none() && commits.is_empty() && self.target_head().await? != start {
            let of_start = self.get("read a commit", &format!("{base}/{start}")).await?;
            self.required::<IgnoredAny>(&of_start, &format!("commit {start}"))?;
        }
        Ok((commits.into_iter().map(Into::into).collect(), reply.next_page))
    }

    async fn commits_beyond(&self, other: Option<&str>, head: &str) -> ForgeResult<Vec<git::Commit>> {
        let other = match other {
            Some(other) => other.to_owned(),
            None => self.target_head().await?,
        };
        Ok(self.first_page(&format!("{other}..{head}")).await?.0)
    }

    async fn existing_paths(&self, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        existing_paths(&self.gitlab.client, self.project, commit, paths).await
    }

    async fn content(&self, commit: &str, path: &str) -> ForgeResult<Option<Vec<u8>>> {
        self.gitlab.client.bytes_of("read a file", &raw(self.project, commit, path), EDITED_BYTES_MAX).await
    }
}

impl Repository<'_> {
    /// Empty also if GitLab does not know `start`.
    pub async fn range(&self, start: &str, head: &str) -> ForgeResult<Vec<git::Commit>> {
        git::newest_commits(self, start, self.first_page(&format!("{start}..{head}")).await?).await
    }

    pub async fn ancestors(&self, tip: &str) -> ForgeResult<Vec<git::Commit>> {
        Ok(self.first_page(tip).await?.0)
    }

    async fn first_page(&self, range: &str) -> ForgeResult<(Vec<git::Commit>, Option<String>)> {
        let reply = self.get("list commits", &with_query("repository/commits", &[("ref_name", range), ("per_page", "100")])).await?;
        let commits: Vec<Commit> = self.required(&reply, &format!("commits {range}"))?;
        Ok((commits.into_iter().map(Into::into).collect(), reply.next_page))
    }
}
