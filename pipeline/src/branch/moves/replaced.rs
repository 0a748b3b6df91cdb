//! Finds the moves of one commit in which a path gets another file: a chain of renames, a swap, or a rename and a new file.
//!
//! They are stored as if each had its own commit, so a file leaves its path before the next one arrives.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::moves::{Outline, Pair, Unpaired};
use model::state::MoveEvidence;
use shared::transactions::values::record_moves::NewMove;

use super::texts::File;
use super::{COMPARED_TEXTS_MAX, PATH_BYTES_MAX, Search};
use crate::forge::{FileDifference, ForgeResult};

/// A temporary path is at most so much longer than the real one.
const SUFFIX_BYTES: usize = 16;

/// The changed files whose old content is at another path now, or whose new content has come from one.
pub(in crate::branch) fn with_moved_contents(files: &[FileDifference]) -> Vec<&FileDifference> {
    let old: BTreeSet<&String> = files.iter().filter_map(|file| file.before.as_ref()).collect();
    let new: BTreeSet<&String> = files.iter().filter_map(|file| file.after.as_ref()).collect();
    let has_moved_content = |file: &&FileDifference| match (&file.before, &file.after) {
        (Some(before), Some(after)) => before != after && (new.contains(before) || old.contains(after)),
        _ => false,
    };
    files.iter().filter(has_moved_content).filter(|file| file.path.len() + SUFFIX_BYTES <= PATH_BYTES_MAX).collect()
}

impl Search<'_> {
    pub(super) async fn pair_replaced_files(&mut self) -> ForgeResult<()> {
        let replaced = self.replaced_files().await?;
        if replaced.deleted.is_empty() {
            return Ok(());
        }

        let unpaired = self.left.clone();
        let mut all = unpaired.clone();
        all.deleted.extend(replaced.deleted.clone());
        all.added.extend(replaced.added.clone());
        let mut pairs: Vec<Pair> = all.take_equal().into_iter().map(|(from, to)| unchanged(from, to)).collect();
        pairs.retain(|pair| replaced.deleted.contains_key(&pair.from) || replaced.added.contains_key(&pair.to));
        self.take_out(&pairs);

        // Another file has arrived at each of these paths. So the former file has moved with an edit, or it is gone.
        let mut displaced = Unpaired { deleted: replaced.deleted, added: BTreeMap::new() };
        displaced.deleted.retain(|path, _| pairs.iter().any(|pair| pair.to == *path) && pairs.iter().all(|pair| pair.from != *path));
        let added = self.comparable(&self.left.added);
        if !displaced.deleted.is_empty() && added.len() <= COMPARED_TEXTS_MAX {
            self.texts.read(self.comparison.after, added.clone()).await?;
            displaced.added.extend(added);
            let edited = displaced.take_edited(&self.texts.outlines);
            self.take_out(&edited);
            pairs.extend(edited);
        }

        // A revoke or an expiry must still find a person who stays in an overwritten file. So that commit counts as edits.
        if displaced.deleted.iter().any(|(path, old_id)| !self.persons(old_id).is_disjoint(&self.persons(&replaced.added[path]))) {
            self.left = unpaired;
            return Ok(());
        }

        self.added.extend(replaced.added);
        self.possible.extend(pairs.iter().map(|pair| (pair.from.clone(), pair.to.clone())));
        for (path, blob_id) in displaced.deleted {
            let temporary = self.temporary_path(&path);
            self.add_step(unchanged(path, temporary), blob_id);
        }
        self.add_in_order(pairs);
        Ok(())
    }

    /// The paths that have another file now, each as deleted and as added. A promotion also copies contents, but keeps the images.
    async fn replaced_files(&mut self) -> ForgeResult<Unpaired> {
        let mut files = with_moved_contents(self.comparison.files);
        files.retain(|file| self.is_owned(&file.path));
        if files.is_empty() || files.len() > COMPARED_TEXTS_MAX {
            return Ok(Unpaired::default());
        }

        let before: Vec<File> = files.iter().filter_map(|file| Some((file.path.clone(), file.before.clone()?))).collect();
        let after: Vec<File> = files.iter().filter_map(|file| Some((file.path.clone(), file.after.clone()?))).collect();
        self.texts.read(self.comparison.before, before.clone()).await?;
        self.texts.read(self.comparison.after, after.clone()).await?;

        let mut replaced = Unpaired::default();
        for ((path, old_id), (_, new_id)) in before.into_iter().zip(after) {
            // A person who changes teams looks like a move of such a file.
            if [&old_id, &new_id].into_iter().any(|id| self.persons(id).len() == 1) {
                continue;
            }
            if self.texts.are_other_files(&old_id, &new_id) == Some(true) {
                replaced.deleted.insert(path.clone(), old_id);
                replaced.added.insert(path, new_id);
            }
        }
        Ok(replaced)
    }

    fn persons(&self, blob_id: &str) -> BTreeSet<&str> {
        self.texts.outlines.get(blob_id).map(Outline::persons).unwrap_or_default()
    }

    fn take_out(&mut self, pairs: &[Pair]) {
        for pair in pairs {
            self.left.deleted.remove(&pair.from);
            self.left.added.remove(&pair.to);
        }
    }

    /// In a swap, no path is free. So one file goes to a temporary path first.
    fn add_in_order(&mut self, mut open: Vec<Pair>) {
        while !open.is_empty() {
            let free = open.iter().position(|pair| open.iter().all(|other| other.from != pair.to));
            let pair = open.remove(free.unwrap_or(0));
            let blob_id = self.added[&pair.to].clone();
            if free.is_some() {
                self.add_step(pair, blob_id);
            } else {
                let temporary = self.temporary_path(&pair.from);
                self.add_step(unchanged(pair.from, temporary.clone()), blob_id);
                open.push(unchanged(temporary, pair.to));
            }
        }
    }

    fn add_step(&mut self, pair: Pair, blob_id: String) {
        self.rows.push(NewMove { pair, before_sha: self.comparison.before.to_owned(), blob_id });
    }

    /// A path that no file has. If the path names a target, this one names another target of the same places.
    fn temporary_path(&self, path: &str) -> String {
        let suffix = temporary_suffix(self.comparison.after);
        for partition in self.partitions {
            let places = partition.settings.places();
            let Some(target) = places.target_of_path(path) else { continue };

            for (end, _) in path.char_indices().rev() {
                let (start, rest) = path.split_at(end);
                let temporary = format!("{start}{suffix}{rest}");
                if places.target_of_path(&temporary) == Some(format!("{target}{suffix}")) {
                    return temporary;
                }
            }
        }
        format!("{path}{suffix}")
    }
}

pub(super) fn temporary_suffix(commit: &str) -> String {
    format!("-before-{commit:.8}")
}

fn unchanged(from: String, to: String) -> Pair {
    Pair { from, to, evidence: MoveEvidence::SameContent }
}
