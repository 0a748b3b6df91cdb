//! Asks which files some commits have changed, and which commits have changed a file.

use std::collections::BTreeSet;

use serde::Deserialize;

use super::repository::Repository;
use super::route::with_query;
use super::wire::Commit;
use crate::forge::{ForgeResult, git};

/// GitLab's default limit for the files of a diff.
const COMPARED_FILES_MAX: usize = 1_000;

#[derive(Deserialize)]
struct Comparison {
    diffs: Vec<Diff>,
    /// Also set if the diff has reached a limit of size.
    compare_timeout: bool,
}

#[derive(Deserialize)]
struct Diff {
    old_path: String,
    new_path: String,
}

impl Repository<'_> {
    /// `None`: the list may lack files.
    pub async fn compared_paths(&self, before: &str, after: &str) -> ForgeResult<Option<BTreeSet<String>>> {
        let route = with_query("repository/compare", &[("from", before), ("to", after), ("straight", "true")]);
        let found: Comparison = self.required(&self.get("compare commits", &route).await?, &format!("commit {before} or {after}"))?;
        let is_complete = !found.compare_timeout && (1..COMPARED_FILES_MAX).contains(&found.diffs.len());
        Ok(is_complete.then(|| found.diffs.into_iter().flat_map(|diff| [diff.old_path, diff.new_path]).collect()))
    }

    pub async fn commits_of_file(&self, head: &str, path: &str, most: usize) -> ForgeResult<Vec<git::Commit>> {
        let route = with_query("repository/commits", &[("ref_name", head), ("path", path), ("per_page", &most.to_string())]);
        let commits: Vec<Commit> = self.required(&self.get("list commits", &route).await?, &format!("commit {head}"))?;
        Ok(commits.into_iter().map(Into::into).collect())
    }
}
