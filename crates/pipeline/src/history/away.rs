//! Tells a file that has moved away and back from one that a person has deleted and restored.

use std::collections::{BTreeMap, BTreeSet};

use model::request::Change;
use shared::read::moves;

use super::History;
use crate::forge::{ForgeError, ForgeResult};
use crate::relay::EffectError;

impl History<'_> {
    /// Whether `older` has the file only at another path, with the values that the places of the change have at `newer`.
    pub(super) async fn is_away(&mut self, older: &str, newer: &str, path: &str, change: &Change) -> Result<bool, EffectError> {
        let (None, Some(returned)) = (self.blob(older, path).await?, self.blob(newer, path).await?) else { return Ok(false) };

        // If the reader gets both moves at once, it sees no difference and stores no move. An equal content needs none.
        let deleted = self.deleted_between(older, newer).await?;
        if deleted.values().any(|blob| *blob == returned) {
            return Ok(true);
        }

        let mut chains = moves::backwards(self.store, &self.project.path, &self.project.target_branch, &BTreeSet::from([path])).await?;
        let sure_moves = chains.remove(path).unwrap_or_default();
        let Some((found_at, blob)) = sure_moves.iter().find_map(|moved| deleted.get_key_value(&moved.from)) else { return Ok(false) };
        let there = self.values_in(older, (found_at.as_str(), blob.clone()), path, change).await?;
        Ok(there.is_some() && there == self.values(newer, path, change).await?)
    }

    /// A forge can refuse a large comparison for good. The file then counts as deleted, so that no batch waits for ever.
    async fn deleted_between(&mut self, older: &str, newer: &str) -> ForgeResult<BTreeMap<String, String>> {
        let commits = (older.to_owned(), newer.to_owned());
        if let Some(known) = self.deleted.get(&commits) {
            return Ok(known.clone());
        }

        let files = match self.forge.changed_files(self.project, older, newer).await {
            Err(ForgeError::NotFound { .. } | ForgeError::Refused { .. } | ForgeError::Unexpected { .. }) => Vec::new(),
            files => files?,
        };
        let gone = files.into_iter().filter(|file| file.after.is_none());
        let deleted: BTreeMap<String, String> = gone.filter_map(|file| Some((file.path, file.before?))).collect();
        self.deleted.insert(commits, deleted.clone());
        Ok(deleted)
    }
}
