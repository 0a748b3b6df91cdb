//! Reads commits.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use super::repository::Repository;
use crate::forge::git::{Commit, CommitText, Git, ListedCommit, Object, SEARCHED_MAX};
use crate::forge::http::encoding::encoded;
use crate::forge::{ExistingFile, ForgeResult, PathQuery};

const PAGE_SIZE: usize = 100;
/// A comparison lists no more files.
const COMPARED_FILES_MAX: usize = 300;

#[derive(Deserialize)]
pub(super) struct GitCommit {
    sha: String,
    #[serde(flatten)]
    text: CommitText,
    parents: Vec<Object>,
    pub tree: Object,
}

#[derive(Deserialize)]
struct Comparison {
    status: String,
    /// The oldest first.
    commits: Vec<ListedCommit>,
    files: Option<Vec<ComparedFile>>,
}

#[derive(Deserialize)]
struct ComparedFile {
    filename: String,
    previous_filename: Option<String>,
}

impl Git for Repository<'_> {
    async fn reachable(&self, id: &str) -> ForgeResult<Option<Commit>> {
        if self.is_on_target(id).await? { self.commit(id).await.map(Some) } else { Ok(None) }
    }

    /// The first page has as many commits as a search reads, so no caller asks for the next one.
    async fn commits_since(&self, start: &str, _: Option<&str>) -> ForgeResult<(Vec<Commit>, Option<String>)> {
        let commits = self.range(start, &self.target_head().await?, SEARCHED_MAX).await?;
        let next = (commits.len() >= SEARCHED_MAX).then(String::new);
        Ok((commits, next))
    }

    async fn commits_beyond(&self, other: Option<&str>, head: &str) -> ForgeResult<Vec<Commit>> {
        let other = match other {
            Some(other) => other.to_owned(),
            None => self.target_head().await?,
        };
        let found: Comparison = self.get("list commits", &format!("compare/{other}...{head}?per_page={PAGE_SIZE}")).await?;
        Ok(found.commits.into_iter().rev().map(Commit::from).collect())
    }

    async fn existing_paths(&self, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        self.files(commit, paths).await
    }

    /// GitHub's API never replaces our content by a pointer of Git LFS, so a blob with another id has other content.
    async fn content(&self, _: &str, _: &str) -> ForgeResult<Option<Vec<u8>>> {
        Ok(None)
    }
}

impl Repository<'_> {
    pub async fn is_on_target(&self, id: &str) -> ForgeResult<bool> {
        let head = self.target_head().await?;
        if head == id {
            return Ok(true);
        }
        // In this direction the answer has no diff if the target contains the commit.
        let found: Option<Comparison> = self.find("compare commits", &format!("compare/{head}...{id}?per_page=1")).await?;
        Ok(found.is_some_and(|found| ["behind", "identical"].contains(&found.status.as_str())))
    }

    /// `None`: the list may lack files. GitHub compares with the merge base, so `after` must contain `before`.
    pub async fn compared_paths(&self, before: &str, after: &str) -> ForgeResult<Option<BTreeSet<String>>> {
        let found: Option<Comparison> = self.find("compare commits", &format!("compare/{before}...{after}?per_page=1")).await?;
        let files = found.filter(|found| found.status == "ahead").and_then(|found| found.files);
        let files = files.filter(|files| (1..COMPARED_FILES_MAX).contains(&files.len()));
        Ok(files.map(|files| files.into_iter().flat_map(|file| file.previous_filename.into_iter().chain([file.filename])).collect()))
    }

    pub async fn commits_of_file(&self, head: &str, path: &str, most: usize) -> ForgeResult<Vec<Commit>> {
        let listed: Vec<ListedCommit> =
            self.get("list commits", &format!("commits?sha={head}&path={}&per_page={most}", encoded(path))).await?;
        Ok(listed.into_iter().map(Commit::from).collect())
    }

    pub async fn git_commit(&self, id: &str) -> ForgeResult<GitCommit> {
        self.get("read a commit", &format!("git/commits/{id}")).await
    }

    pub async fn commit(&self, id: &str) -> ForgeResult<Commit> {
        self.git_commit(id).await.map(|found| ListedCommit { sha: found.sha, commit: found.text, parents: Some(found.parents) }.into())
    }
}
