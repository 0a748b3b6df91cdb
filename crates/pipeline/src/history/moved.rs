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
        if let Some(found) = self.removed.get(&(commit.to_owned(), path.to_owned())) {
            return Ok(found.clone());
        }

        let (mut read, mut found) = (commit, path);
        for moved in self.moves.get(path).into_iter().flatten().rev() {
            let is_later = self.commits.contains_key(&moved.commit_sha) && !self.contains(read, &moved.commit_sha);
            if !is_later {
                break;
            }
            // A move can span several commits. In them, the file has its old path, its new path, or none.
            if self.contains(read, &moved.before_sha) {
                self.contents.read_ids(read, &self.paths).await?;
                if !self.contents.has(read, &moved.from) {
                    if self.contents.has(read, found) {
                        break;
                    }
                    read = &moved.before_sha;
                }
            }
            found = &moved.from;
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
            self.removed.insert((commit.to_owned(), path.to_owned()), (read, old));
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

    /// Whether `older` has the content of the file at `newer` only at another path. A deleted file has no such path.
    ///
    /// If the reader of the branch gets a move away and back at once, it sees no difference, and stores no move.
    pub(super) async fn is_away(&mut self, older: &str, newer: &str, path: &str) -> ForgeResult<bool> {
        let (None, Some(returned)) = (self.blob(older, path).await?, self.blob(newer, path).await?) else { return Ok(false) };

        let commits = (older.to_owned(), newer.to_owned());
        if !self.deleted.contains_key(&commits) {
            // A forge can refuse a large comparison for good. The file then counts as deleted, so that no batch waits for ever.
            let files = match self.forge.changed_files(self.project, older, newer).await {
                Err(ForgeError::NotFound { .. } | ForgeError::Refused { .. } | ForgeError::Unexpected { .. }) => Vec::new(),
                files => files?,
            };
            let gone = files.into_iter().filter(|file| file.after.is_none());
            self.deleted.insert(commits.clone(), gone.filter_map(|file| file.before).collect());
        }
        Ok(self.deleted[&commits].contains(&returned))
    }
}
