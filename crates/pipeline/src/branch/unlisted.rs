//! Asks whether commits without a list of files may have moved some files. That takes a few small calls, however large the commits are.

use std::collections::{BTreeMap, BTreeSet};

use places::Places;
use shared::read::marks;
use shared::read::sweep::unread::Unread;

use super::moves::is_other_file;
use super::reader::Reader;
use super::{partitions_of, places_of};
use crate::contents::{file_ids, texts};
use crate::forge::{ForgeError, ForgeResult, PathQuery};
use crate::relay::EffectError;

/// The files that differ between two commits, among those that were asked for.
#[derive(Default)]
pub(super) struct Differing {
    added_or_deleted: BTreeSet<String>,
    /// With the ids of the old and the new content.
    edited: BTreeMap<String, [String; 2]>,
}

impl Differing {
    pub fn contains(&self, path: &str) -> bool {
        self.added_or_deleted.contains(path) || self.edited.contains_key(path)
    }
}

impl Reader<'_> {
    pub(super) async fn differing(&self, row: &Unread, paths: &BTreeSet<String>) -> ForgeResult<Differing> {
        let forge = &*self.relay.forge;
        let queries: Vec<PathQuery> = paths.iter().map(|path| PathQuery { path: path.clone(), hash: false }).collect();
        let before = file_ids(self.project.at(forge, &row.work.before_sha), &queries).await?;
        let after = file_ids(self.project.at(forge, &row.work.after_sha), &queries).await?;

        let mut differing = Differing::default();
        for path in paths {
            match (before.get(path), after.get(path)) {
                (old, new) if old == new => {}
                (Some(old), Some(new)) => {
                    differing.edited.insert(path.clone(), [old.clone(), new.clone()]);
                }
                _ => {
                    differing.added_or_deleted.insert(path.clone());
                }
            }
        }
        Ok(differing)
    }

    /// Those of these paths whose requests must wait for the row.
    pub(super) async fn possibly_moved(&self, row: &Unread, paths: &BTreeSet<String>) -> Result<BTreeSet<String>, EffectError> {
        let held = self.held_files().await?;
        let differing = self.differing(row, &(paths | &held)).await?;

        // Another file may have replaced an edited one.
        let partitions = partitions_of(&self.relay.store, self.project).await?;
        let has_secrets = partitions.iter().any(|partition| !partition.settings.secrets.secret.is_empty());
        let may_have_got_a_hold = |path: &String| held.iter().any(|other| other != path && differing.contains(other));

        let places = places_of(&self.relay.store, self.project).await?;
        let mut moved: BTreeSet<String> = differing.added_or_deleted.intersection(paths).cloned().collect();
        for (path, ids) in &differing.edited {
            if paths.contains(path) && (has_secrets || may_have_got_a_hold(path) || self.may_be_replaced(row, &places, path, ids).await?) {
                moved.insert(path.clone());
            }
        }
        Ok(moved)
    }

    /// Also `true` if the forge does not give the texts.
    async fn may_be_replaced(&self, row: &Unread, places: &[Places], path: &str, ids: &[String; 2]) -> ForgeResult<bool> {
        let mut both = Vec::new();
        for (commit, id) in [(&row.work.before_sha, &ids[0]), (&row.work.after_sha, &ids[1])] {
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
        Ok(!differing.added_or_deleted.is_empty())
    }

    async fn held_files(&self) -> Result<BTreeSet<String>, EffectError> {
        let partitions = partitions_of(&self.relay.store, self.project).await?;
        let mut holds = marks::holds(&self.relay.store).await?;
        holds.retain(|hold| partitions.iter().any(|partition| partition.key == hold.partition_key));
        Ok(holds.into_iter().map(|hold| hold.path).collect())
    }
}
