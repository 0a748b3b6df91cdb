//! Finds a file at a path that no stored move has.
//!
//! The reader of the branch can get several commits at once. It then stores one move for two renames, and none for a move away and back.

use std::collections::BTreeSet;

use super::History;
use crate::forge::{FileDifference, ForgeError, ForgeResult};

impl History<'_> {
    /// Follows the file from each compared commit that takes it away. The commits in which it is away are then compared too.
    pub(super) async fn find_while_away(&mut self, line: &[String], compared: &mut BTreeSet<usize>, path: &str) -> ForgeResult<()> {
        let mut is_away = false;
        for position in (1..line.len() - 1).rev() {
            let [commit, parent] = [&line[position], &line[position + 1]];
            let may_leave = compared.contains(&position) && compared.contains(&(position + 1)) && !self.ours.contains(commit);
            if !is_away && !may_leave {
                continue;
            }
            // A file that does not come back is deleted, also if an equal one stays.
            if self.blob(self.head, path).await?.is_none() {
                break;
            }
            compared.insert(position);
            if !self.may_compare(compared.len()) {
                break;
            }

            // An earlier change of this file may have found it.
            let key = (commit.clone(), path.to_owned());
            if !self.located.contains_key(&key)
                && let Some(found) = self.other_path(parent, commit, path).await?
            {
                self.located.insert(key.clone(), (commit.clone(), found));
            }
            is_away = self.located.contains_key(&key);
        }
        Ok(())
    }

    /// The path of the file at `commit`, if the stored moves do not lead to it.
    async fn other_path(&mut self, parent: &str, commit: &str, path: &str) -> ForgeResult<Option<String>> {
        let is_within_move = self.locate(commit, path).await?.0 != commit;
        if !is_within_move && self.blob(commit, path).await?.is_some() {
            return Ok(None);
        }
        let ((read, last_path), Some(blob)) = (self.locate(parent, path).await?, self.blob(parent, path).await?) else { return Ok(None) };
        if read != parent {
            return Ok(None);
        }
        if self.has_path(commit, &last_path).await? {
            return Ok(Some(last_path));
        }

        let added = self.differences(parent, commit).await?.iter().filter(|file| file.before.is_none());
        let (equal, edited): (Vec<&FileDifference>, Vec<_>) = added.partition(|file| file.after.as_ref() == Some(&blob));
        let [mut paths, edited] = [equal, edited].map(|files| Vec::from_iter(files.into_iter().map(|file| file.path.clone())));
        // The file arrives later, so a new file that the head lacks can be this file with an edit.
        if paths.is_empty() && is_within_move {
            self.contents.read_ids(self.head, &edited).await?;
            paths.extend(edited.into_iter().filter(|new| !self.contents.has(self.head, new)));
        }

        // Several files can move with their folder. The ends of the paths decide, and then their beginnings.
        let same_names = |new: &String| {
            let at_end = new.rsplit('/').zip(last_path.rsplit('/')).take_while(|(one, other)| one == other).count();
            (at_end, new.split('/').zip(last_path.split('/')).take_while(|(one, other)| one == other).count())
        };
        let Some(found) = paths.into_iter().max_by_key(same_names) else { return Ok(None) };
        Ok(self.has_path(commit, &found).await?.then_some(found))
    }

    async fn has_path(&mut self, commit: &str, path: &str) -> ForgeResult<bool> {
        self.contents.read_ids(commit, &[path.to_owned()]).await?;
        Ok(self.contents.has(commit, path))
    }

    /// Whether `older` has the content of the file at `newer` only at another path. A deleted file has no such path.
    pub(super) async fn is_away(&mut self, older: &str, newer: &str, path: &str) -> ForgeResult<bool> {
        let (None, Some(returned)) = (self.blob(older, path).await?, self.blob(newer, path).await?) else { return Ok(false) };
        Ok(self.differences(older, newer).await?.iter().any(|file| file.after.is_none() && file.before.as_ref() == Some(&returned)))
    }

    async fn differences(&mut self, older: &str, newer: &str) -> ForgeResult<&[FileDifference]> {
        let commits = (older.to_owned(), newer.to_owned());
        if !self.differences.contains_key(&commits) {
            // A forge can refuse a large comparison for good. The file then counts as deleted, so that no batch waits for ever.
            let files = match self.forge.changed_files(self.project, older, newer).await {
                Err(ForgeError::NotFound { .. } | ForgeError::Refused { .. } | ForgeError::Unexpected { .. }) => Vec::new(),
                files => files?,
            };
            self.differences.insert(commits.clone(), files);
        }
        Ok(&self.differences[&commits])
    }
}
