//! If the forge does not list the commits of the branch, those of one file still show a value that came and went.

use model::request::Change;

use super::{Changer, History};
use crate::forge::trailer::carries;
use crate::forge::{Commit, ForgeResult};
use crate::past::{Commits, FILE_COMMITS_MAX, NewCommits, new_commits_of_file};

/// What the commits of a file say about the places of a change.
pub(super) enum OfFile {
    Changed(Changer),
    Unchanged,
    /// No listed commit has changed them, but the list may lack one. Only the commits of the branch can decide.
    Doubtful,
}

impl History<'_> {
    /// The newest commit of others after `since` that has changed the places of the change in this file.
    ///
    /// If the forge does not list these commits either, the caller gets its error and waits.
    pub(super) async fn changer_of_file(&mut self, since: &str, path: &str, change: &Change) -> ForgeResult<OfFile> {
        // After a rebase, old commits look like new ones.
        if !self.is_on_target(since).await? || self.has_values(path, change).await? {
            return Ok(OfFile::Unchanged);
        }

        let NewCommits { commits, doubtful, .. } = self.commits_of_file(since, path).await?;
        // Each listed commit may have come with a merge that hides others.
        let may_lack = if self.forge.features().simplifies_history { !commits.is_empty() } else { commits.len() >= FILE_COMMITS_MAX };
        for commit in commits {
            if !self.is_of_batch(&commit) && self.has_changed_in(&commit, path, change).await? {
                return Ok(OfFile::Changed(Changer::Commit { id: commit.id, author: commit.author, committed_at: commit.committed_at }));
            }
        }
        // If both have the same second, Git can list the commit of a batch behind its parent.
        let has_doubt = doubtful.iter().any(|commit| !self.is_of_batch(commit));
        let is_doubtful = may_lack || has_doubt || self.may_end_early(path).await?;
        Ok(if is_doubtful { OfFile::Doubtful } else { OfFile::Unchanged })
    }

    /// Whether the page of the file may end before a commit of the part of the line that is listed.
    async fn may_end_early(&mut self, path: &str) -> ForgeResult<bool> {
        if self.cut_at.is_none() {
            return Ok(false);
        }
        let line = Vec::from_iter(Commits::of(self.commits.values()).first_parents(self.head).into_iter().map(str::to_owned));
        Ok(self.changes_in(&line, path).await?.is_none())
    }

    async fn commits_of_file(&mut self, since: &str, path: &str) -> ForgeResult<NewCommits> {
        let key = (since.to_owned(), path.to_owned());
        if !self.file_commits.contains_key(&key) {
            let commits = new_commits_of_file(self.project.at(self.forge, self.head), since, &self.paths_of(path)).await?;
            self.file_commits.insert(key.clone(), commits);
        }
        Ok(self.file_commits[&key].clone())
    }

    async fn is_on_target(&mut self, commit: &str) -> ForgeResult<bool> {
        if !self.on_target.contains_key(commit) {
            self.on_target.insert(commit.to_owned(), self.forge.is_on_target(self.project, commit).await?);
        }
        Ok(self.on_target[commit])
    }

    fn is_of_batch(&self, commit: &Commit) -> bool {
        let mut tokens = self.heads.values().chain(self.merged.values().map(|batch| &batch.token));
        self.ours.contains(&commit.id) || tokens.any(|token| carries(&commit.message, token))
    }

    /// A merge that has the values of one parent has only brought them in.
    async fn has_changed_in(&mut self, commit: &Commit, path: &str, change: &Change) -> ForgeResult<bool> {
        self.find_in_removed(&commit.id, path).await?;
        // A syntax error and its repair change no value.
        let Some(after) = self.values(&commit.id, path, change).await? else { return Ok(false) };

        for parent in &commit.parents {
            self.find_in_removed(parent, path).await?;
            let Some(before) = self.values(parent, path, change).await? else { return Ok(false) };
            // Between the two commits of a move, no path has the file.
            let is_half_of_move = self.moves.contains_key(path) && (before.is_empty() || after.is_empty());
            if before == after || is_half_of_move {
                return Ok(false);
            }
            if self.is_away(&commit.id, parent, path).await? || self.returns_unedited(parent, &commit.id, path).await? {
                return Ok(false);
            }
        }
        Ok(!commit.parents.is_empty())
    }

    /// Whether the commit moves the file back to its path, and the move away is the last commit of the other path.
    async fn returns_unedited(&mut self, parent: &str, commit: &str, path: &str) -> ForgeResult<bool> {
        let Some(other) = self.other_path(parent, commit, path).await? else { return Ok(false) };
        let last = self.forge.commits_of_file(self.project, parent, &other, 1).await?;
        let Some(before) = last.first().and_then(|last| last.parents.first()) else { return Ok(false) };
        Ok(self.blob(before, path).await?.is_some())
    }
}
