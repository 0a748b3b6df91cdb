//! Fetches many Git objects in one call, as `git fetch` does. The format is in `man gitprotocol-v2`.
//!
//! The API is too slow for that. It reads the whole folder again for each page of a list, and for each file of its route for 30 files. An
//! archive also contains all unrelated files.

mod objects;

use std::collections::BTreeSet;

use super::repository::Repository;
use crate::forge::http::encoding::encoded_path;
use crate::forge::{FileDifference, ForgeResult};
use objects::Objects;

const ONLY_TREES: &[&str] = &["deepen 1", "filter blob:none"];
const ONLY_COMMITS: &[&str] = &["deepen 1", "filter tree:0"];

impl Repository<'_> {
    /// The texts of these blobs, in no order. Some may be missing.
    pub async fn fetch_texts(&self, ids: BTreeSet<&str>) -> ForgeResult<Vec<String>> {
        Ok(self.fetch(ids, &[]).await?.into_texts())
    }

    /// The trees below a tree or a commit, without history and files.
    pub async fn fetch_trees(&self, id: &str) -> ForgeResult<Objects> {
        self.fetch(BTreeSet::from([id]), ONLY_TREES).await
    }

    /// Some may be missing.
    pub async fn fetch_commits(&self, ids: BTreeSet<&str>) -> ForgeResult<Objects> {
        self.fetch(ids, ONLY_COMMITS).await
    }

    /// `None`: the trees cannot be fetched.
    pub async fn fetch_differences(&self, before: &str, after: &str) -> Option<Vec<FileDifference>> {
        self.fetch(BTreeSet::from([before, after]), ONLY_TREES).await.ok()?.differences(before, after)
    }

    async fn fetch(&self, ids: BTreeSet<&str>, options: &[&str]) -> ForgeResult<Objects> {
        let line = |text: &str| format!("{:04x}{text}\n", text.len() + 5);
        let wants: String = ids.iter().map(|id| line(&format!("want {id}"))).collect();
        let options: String = options.iter().copied().chain(["no-progress", "done"]).map(line).collect();
        let command = format!("{}0001{wants}{options}0000", line("command=fetch"));
        Ok(Objects::of(&self.gitea.client.upload_pack(&encoded_path(&self.settings.full_name), command).await?))
    }
}
