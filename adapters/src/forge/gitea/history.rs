//! Reads commits. Gitea can call a pull request open or closed while its commit is on the target branch, so only they show a merge.

use std::collections::BTreeMap;
use std::convert::identity;

use serde_json::Value;

use super::repository::{Repository, parsed};
use crate::forge::git::{Commit, Git, ListedCommit, OWN_COMMITS_MAX, newest_commits};
use crate::forge::http::encoding::encoded;
use crate::forge::http::reply::Reply;
use crate::forge::{ExistingFile, ForgeError, ForgeResult, PathQuery, Symptom};

/// Without these parameters Gitea computes the diff of each commit, and checks its signature.
const BRIEF: &str = "stat=false&verification=false";
/// Directly after a merge, its commit is among this many newest commits of the target branch.
const NEWEST: usize = 5;

impl Git for Repository<'_> {
    async fn reachable(&self, id: &str) -> ForgeResult<Option<Commit>> {
        let (newest, _) = self.commits(&format!("sha={}&limit={NEWEST}&files=false&{BRIEF}", self.target_ref())).await?;
        match newest.into_iter().find(|commit| commit.id == id) {
            None if self.is_on_target(id).await? => self.commit(id).await.map(Some),
            found => Ok(found),
        }
    }

    async fn commits_since(&self, start: &str, page: Option<&str>) -> ForgeResult<(Vec<Commit>, Option<String>)> {
        if let Some(query) = page {
            return self.commits(query).await;
        }
        let rest = format!("not={start}&limit={}&files=false&{BRIEF}", self.gitea.page_size().await?);
        match self.commits(&format!("sha={}&{rest}", self.target_ref())).await? {
            // The branch can move between two pages, so a long list begins again at the id of its head.
            (commits, Some(_)) if !commits.is_empty() => self.commits(&format!("sha={}&{rest}", commits[0].id)).await,
            all => Ok(all),
        }
    }

    async fn commits_beyond(&self, other: Option<&str>, head: &str) -> ForgeResult<Vec<Commit>> {
        let other = other.map_or_else(|| self.target_ref(), str::to_owned);
        let (mut all, mut page) = self.commits(&format!("sha={head}&not={other}&limit={OWN_COMMITS_MAX}&files=false&{BRIEF}")).await?;
        while let Some(query) = page.take() {
            let (more, next) = if all.len() < OWN_COMMITS_MAX { self.commits(&query).await? } else { break };
            if !more.is_empty() {
                page = next;
            }
            all.extend(more);
        }
        Ok(all)
    }

    async fn existing_paths(&self, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        self.files(commit, paths).await
    }

    async fn content(&self, commit: &str, path: &str) -> ForgeResult<Option<Vec<u8>>> {
        self.bytes("media", commit, path).await
    }
}

impl Repository<'_> {
    /// With the full name, no tag can take the place of the branch.
    fn target_ref(&self) -> String {
        encoded(&format!("refs/heads/{}", self.target_branch))
    }

    pub async fn range(&self, start: &str, head: &str) -> ForgeResult<Vec<Commit>> {
        let query = format!("sha={head}&not={start}&limit={}&files=false&{BRIEF}", self.gitea.page_size().await?);
        newest_commits(self, start, self.commits(&query).await?).await
    }

    pub async fn ancestors(&self, tip: &str) -> ForgeResult<Vec<Commit>> {
        Ok(self.commits(&format!("sha={tip}&limit={}&files=false&{BRIEF}", self.gitea.page_size().await?)).await?.0)
    }

    pub async fn commits_of_file(&self, head: &str, path: &str, most: usize) -> ForgeResult<Vec<Commit>> {
        let reply =
            self.get("list commits", &format!("commits?sha={head}&path={}&limit={most}&files=false&{BRIEF}", encoded(path))).await?;
        // With a path, Gitea ignores the limit, and answers 404 in place of an empty list.
        Ok(self.listed(&reply).await?.into_iter().flatten().take(most).collect())
    }

    /// One page of commits, and the query of the next page.
    async fn commits(&self, query: &str) -> ForgeResult<(Vec<Commit>, Option<String>)> {
        let reply = self.get("list commits", &format!("commits?{query}")).await?;
        let commits = self.listed(&reply).await?.ok_or_else(|| self.lacks(&format!("branch {}", self.target_branch)))?;
        Ok((commits, reply.next_page))
    }

    /// `None`: the status is 404.
    async fn listed(&self, reply: &Reply) -> ForgeResult<Option<Vec<Commit>>> {
        match parsed::<Vec<ListedCommit>>(reply) {
            Ok(listed) => Ok(listed.map(|commits| commits.into_iter().map(Commit::from).collect())),
            Err(error) => Box::pin(self.commits_of_broken(reply)).await?.ok_or(error).map(Some),
        }
    }

    pub async fn is_on_target(&self, id: &str) -> ForgeResult<bool> {
        // 404: the commit is unknown, or Muster has lost its access. 500: the branch may be missing. A read of the branch shows which.
        match self.commits(&format!("sha={id}&not={}&limit=1&files=false&{BRIEF}", self.target_ref())).await {
            Err(ForgeError::NotFound { .. }) => self.target().await.map(|_| false),
            Err(error @ ForgeError::Unreachable { symptom: Symptom::Status(500), .. }) => self.target().await.and(Err(error)),
            listed => Ok(listed?.0.is_empty()),
        }
    }

    pub async fn commit(&self, id: &str) -> ForgeResult<Commit> {
        let reply = self.get("read a commit", &format!("git/commits/{id}?files=false&{BRIEF}")).await?;
        let found = match parsed::<ListedCommit>(&reply) {
            Ok(found) => found.map(Commit::from),
            Err(error) => Box::pin(self.commits_of_broken(&reply)).await?.ok_or(error)?.pop(),
        };
        found.ok_or_else(|| self.lacks(&format!("commit {id}")))
    }

    /// Whether a file that the pull request changes is different in two commits.
    pub async fn differ_in_files_of(&self, number: u64, one: &str, other: &str) -> ForgeResult<bool> {
        if one == other {
            return Ok(false);
        }
        let route = format!("pulls/{number}/files");
        let files: Vec<Value> = self.list("list the changed files", &route, self.gitea.page_size().await?, identity).await?;
        let paths = files.iter().filter_map(|file| file["filename"].as_str()).collect();
        Ok(self.entries(one, &paths).await? != self.entries(other, &paths).await?)
    }
}
