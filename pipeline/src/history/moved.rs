//! Finds a file in the commits in which it had another path.

use std::collections::BTreeSet;

use shared::StoreError;
use shared::read::moves::{self, FileMove};

use super::History;
use crate::forge::{ForgeError, ForgeResult};

impl History<'_> {
    /// From now on, the last path of these moves stands for the file in each commit. Call it before any file is read.
    pub fn follow(&mut self, chain: Vec<FileMove>) {
        let Some(path) = chain.last().map(|last| last.to.clone()) else { return };
        for moved in &chain {
            if !self.paths.contains(&moved.from) {
                self.paths.push(moved.from.clone());
            }
        }

        let known = self.moves.entry(path).or_default();
        if chain.len() > known.len() {
            *known = chain;
        }
    }

    /// [Follows](Self::follow) the files that have moved away and back.
    pub async fn follow_returned_files(&mut self) -> Result<(), StoreError> {
        let paths: BTreeSet<&str> = self.edits.keys().map(String::as_str).collect();
        let chains = moves::backwards(self.store, &self.project.path, &self.project.target_branch, &paths).await?;
        for (path, mut chain) in chains {
            if chain.iter().any(|moved| moved.from == path) {
                chain.reverse();
                self.follow(chain);
            }
        }
        Ok(())
    }

    /// The present path of a file, and then its earlier ones.
    pub(super) fn paths_of<'p>(&'p self, path: &'p str) -> Vec<&'p str> {
        let earlier = self.moves.get(path).into_iter().flatten().rev().map(|moved| moved.from.as_str());
        std::iter::once(path).chain(earlier).collect()
    }

    /// The commit and the path that have the file as it was at this commit.
    pub(super) async fn locate(&mut self, commit: &str, path: &str) -> ForgeResult<(String, String)> {
        if let Some(found) = self.located.get(&(commit.to_owned(), path.to_owned())) {
            return Ok(found.clone());
        }

        let (mut read, mut found) = (commit, path);
        let chain = self.moves.get(path).map(Vec::as_slice).unwrap_or_default();
        // A swap has two steps with the same commits, and no commit has the path between them.
        for steps in chain.chunk_by(|one, next| one.commit_sha == next.commit_sha).rev() {
            let FileMove { from, before_sha: before, commit_sha: after, .. } = &steps[0];
            let is_later = self.commits.contains_key(after) && !self.contains(read, after);
            if !is_later {
                break;
            }

            // A move can span several commits. In them, the file has its old path, its new path, or none.
            if read != before && self.contains(read, before) {
                for commit in [read, before, after] {
                    self.contents.read_ids(commit, &self.paths).await?;
                }
                // Another file can have the old path after the move, and the new path before it.
                let is_own = |path, other| self.contents.id(read, path).is_some_and(|id| Some(id) != self.contents.id(other, path));
                let (has_old_path, has_new_path) = (is_own(from, after), is_own(found, before));
                if has_new_path && (!has_old_path || self.contents.has(after, from)) {
                    break;
                }
                if !has_old_path {
                    read = before;
                }
            }
            found = from;
        }
        Ok((read.to_owned(), found.to_owned()))
    }

    /// No list shows which moves are later than a commit that a force-push has removed. So its files say where the file was.
    pub(super) async fn find_in_removed(&mut self, commit: &str, path: &str) -> ForgeResult<()> {
        if !self.moves.contains_key(path) {
            return Ok(());
        }
        match self.blob(commit, path).await {
            Ok(None) => {}
            Ok(Some(_)) | Err(ForgeError::NotFound { .. }) => return Ok(()),
            Err(error) => return Err(error),
        }

        let (read, _) = self.locate(commit, path).await?;
        let last = self.moves[path].iter().rfind(|moved| self.contents.has(&read, &moved.from));
        if let Some(old) = last.map(|moved| moved.from.clone()) {
            self.located.insert((commit.to_owned(), path.to_owned()), (read, old));
        }
        Ok(())
    }

    /// Whether the listed commits lead from `tip` to `commit`.
    pub(super) fn contains(&self, tip: &str, commit: &str) -> bool {
        let mut seen = BTreeSet::new();
        let mut open = vec![tip];
        while let Some(id) = open.pop() {
            if id == commit {
                return true;
            }
            if seen.insert(id) {
                open.extend(self.commits.get(id).into_iter().flat_map(|listed| &listed.parents).map(String::as_str));
            }
        }
        false
    }
}
