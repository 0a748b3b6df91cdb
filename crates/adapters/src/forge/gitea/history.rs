//! Reads commits. Gitea can call a pull request open or closed while its commit is on the target branch, so only they show a merge.

use std::collections::BTreeMap;

use super::repository::{Repository, parsed};
use super::wire;
use crate::forge::git::{Commit, Git};
use crate::forge::{ExistingFile, ForgeResult, PathQuery};

/// Without these parameters Gitea computes the diff of each commit, and checks its signature.
const BRIEF: &str = "stat=false&verification=false";

impl Git for Repository<'_> {
    async fn reachable(&self, id: &str) -> ForgeResult<Option<Commit>> {
        if self.is_on_target(id).await? { self.commit(id).await.map(Some) } else { Ok(None) }
    }

    async fn commits_since(&self, start: &str, page: Option<&str>) -> ForgeResult<(Vec<Commit>, Option<String>)> {
        let query = match page {
            Some(query) => query.to_owned(),
            // The head's id keeps the pages stable, and no tag with the branch's name can replace it.
            None => match self.target().await?.commit.id {
                head if head == start => return Ok((Vec::new(), None)),
                head => format!("sha={head}&not={start}&limit={}&files=false&{BRIEF}", self.gitea.page_size().await?),
            },
        };
        let reply = self.get("list commits", &format!("commits?{query}")).await?;
        let commits: Vec<wire::Commit> = parsed(&reply)?.ok_or_else(|| self.lacks(&format!("the commits after {start}")))?;
        Ok((commits.into_iter().map(Commit::from).collect(), reply.next_page))
    }

    async fn existing_paths(&self, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        self.files(commit, paths).await
    }

    async fn content(&self, commit: &str, path: &str) -> ForgeResult<Option<Vec<u8>>> {
        self.bytes("media", commit, path).await
    }
}

impl Repository<'_> {
    pub async fn is_on_target(&self, id: &str) -> ForgeResult<bool> {
        let head = self.target().await?.commit.id;
        if head == id {
            return Ok(true);
        }
        let route = format!("commits?sha={id}&not={head}&limit=1&files=false&{BRIEF}");
        Ok(self.find::<Vec<wire::Commit>>("list commits", &route).await?.is_some_and(|not_on_target| not_on_target.is_empty()))
    }

    pub async fn commit(&self, id: &str) -> ForgeResult<Commit> {
        self.read_commit(id, false).await.map(Commit::from)
    }

    /// Whether a file that the commit `ours` changes is different in two other commits.
    pub async fn differ_in_files_of(&self, ours: &str, one: &str, other: &str) -> ForgeResult<bool> {
        if one == other {
            return Ok(false);
        }
        let files = self.read_commit(ours, true).await?.files.unwrap_or_default();
        let paths = files.iter().map(|file| file.filename.as_str()).collect();
        Ok(self.entries(one, &paths).await? != self.entries(other, &paths).await?)
    }

    async fn read_commit(&self, id: &str, with_files: bool) -> ForgeResult<wire::Commit> {
        let found = self.find("read a commit", &format!("git/commits/{id}?files={with_files}&{BRIEF}")).await?;
        found.ok_or_else(|| self.lacks(&format!("commit {id}")))
    }
}
