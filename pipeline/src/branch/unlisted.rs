//! Asks whether commits without a list of files may have moved some files. That takes a few small calls, however large the commits are.

use std::collections::BTreeSet;

use places::Places;
use shared::read::marks;
use shared::read::sweep::unread::Unread;

use super::moves::is_other_file;
use super::reader::Reader;
use super::{partitions_of, places_of};
use crate::contents::{file_ids, texts};
use crate::forge::{FileDifference, ForgeError, ForgeResult};
use crate::relay::EffectError;

impl Reader<'_> {
    /// Those of these files that differ between the two commits of the row.
    pub(super) async fn differing(&self, row: &Unread, paths: &BTreeSet<String>) -> ForgeResult<Vec<FileDifference>> {
        let forge = &*self.relay.forge;
        let asked = Vec::from_iter(paths);
        let mut before = file_ids(self.project.at(forge, &row.work.before_sha), &asked).await?;
        let mut after = file_ids(self.project.at(forge, &row.work.after_sha), &asked).await?;

        let files = paths.iter().map(|path| FileDifference { path: path.clone(), before: before.remove(path), after: after.remove(path) });
        Ok(files.filter(|file| file.before != file.after).collect())
    }

    /// Those of these paths whose requests must wait for the row.
    pub(super) async fn possibly_moved(&self, row: &Unread, paths: &BTreeSet<String>) -> Result<BTreeSet<String>, EffectError> {
        let held = self.held_files().await?;
        let differing = self.differing(row, &(paths | &held)).await?;

        // Another file may have replaced an edited one.
        let partitions = partitions_of(&self.relay.store, self.project).await?;
        let has_secrets = partitions.iter().any(|partition| !partition.settings.secrets.secret.is_empty());
        let may_have_got_a_hold = |path: &String| differing.iter().any(|other| other.path != *path && held.contains(&other.path));

        let places = places_of(&self.relay.store, self.project).await?;
        let mut moved = BTreeSet::new();
        for FileDifference { path, before, after } in differing.iter().filter(|file| paths.contains(&file.path)) {
            let may_have_moved = match (before, after) {
                (Some(old), Some(new)) => {
                    has_secrets || may_have_got_a_hold(path) || self.may_be_replaced(row, &places, path, [old, new]).await?
                }
                _ => true,
            };
            if may_have_moved {
                moved.insert(path.clone());
            }
        }
        Ok(moved)
    }

    /// Also `true` if the forge does not give the texts.
    async fn may_be_replaced(&self, row: &Unread, places: &[Places], path: &str, ids: [&String; 2]) -> ForgeResult<bool> {
        let mut both = Vec::new();
        for (commit, id) in [(&row.work.before_sha, ids[0]), (&row.work.after_sha, ids[1])] {
            match texts(self.project.at(&*self.relay.forge, commit), &[(path.to_owned(), id.clone())]).await {
                Err(ForgeError::Unreachable { .. } | ForgeError::Unexpected { .. }) => return Ok(true),
                read => both.push(read?.pop().and_then(Result::ok).unwrap_or_default()),
            }
        }
        Ok(is_other_file(places, path, &both[0], &both[1]))
    }

    /// Whether a move among these paths may continue one of the row.
    pub(super) async fn may_continue(&self, row: &Unread, paths: &BTreeSet<String>) -> Result<bool, EffectError> {
        let differing = self.differing(row, &(paths | &self.held_files().await?)).await?;
        Ok(differing.iter().any(|file| file.before.is_none() || file.after.is_none()))
    }

    async fn held_files(&self) -> Result<BTreeSet<String>, EffectError> {
        let partitions = partitions_of(&self.relay.store, self.project).await?;
        let mut holds = marks::holds(&self.relay.store).await?;
        holds.retain(|hold| partitions.iter().any(|partition| partition.key == hold.partition_key));
        Ok(holds.into_iter().map(|hold| hold.path).collect())
    }
}
