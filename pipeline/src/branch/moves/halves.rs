//! Finds the moves that take two commits: a copy and a deletion, in any order. The first commit leaves a row of the state `half`.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::moves::{Pair, Unpaired};
use model::state::MoveEvidence;
use shared::read::moves::{self as stored, FileMove};
use shared::transactions::values::record_moves::NewMove;

use super::{COMPARED_TEXTS_MAX, Search};
use crate::branch::position;
use crate::contents::file_ids;
use crate::forge::{ForgeError, ForgeResult};
use crate::relay::EffectError;

/// The halves of so many comparisons count, for so long.
const COMPARISONS_MAX: usize = 3;
const LIFETIME_S: i64 = 24 * 60 * 60;
/// A commit that adds or deletes more files leaves no halves for them.
const HALVES_MAX: usize = 5_000;

impl Search<'_> {
    /// Notes the completed moves and the new halves. Returns the ids of the stored halves that have ended.
    pub(super) async fn complete_halves(&mut self) -> Result<Vec<u64>, EffectError> {
        let mut own = std::mem::take(&mut self.left);
        own.deleted.retain(|path, _| self.is_owned(path));
        // The rows of the new commits store the halves of the added files, with the content that each had as a copy.
        own.added.retain(|path, _| self.is_owned(path) && self.comparison.passed.is_none());
        if own.deleted.is_empty() && own.added.is_empty() && self.rows.is_empty() {
            return Ok(Vec::new());
        }

        let store = &self.relay.store;
        let all = stored::halves(store, &self.project.path, &self.project.target_branch).await?;
        let mut recent = recent(&all, position(store, self.project).await?.now.unix_s());
        // A file has moved to this path, so the deleted one cannot take its state away.
        recent.retain(|half| !self.added.contains_key(&half.from) || own.added.contains_key(&half.from));
        let mut open = Unpaired::default();
        for half in &recent {
            let (side, path) = if half.to.is_empty() { (&mut open.deleted, &half.from) } else { (&mut open.added, &half.to) };
            side.insert(path.clone(), half.blob_id.clone());
        }

        let deleted_by: BTreeMap<&String, &FileMove> = recent.iter().map(|half| (&half.from, *half)).collect();
        let added_by: BTreeMap<&String, &FileMove> = recent.iter().map(|half| (&half.to, *half)).collect();
        let first = self.rows.len();
        let mut copies = Vec::new();
        for pair in open.continue_with(own.clone()) {
            if own.deleted.contains_key(&pair.from) {
                let Some(half) = added_by.get(&pair.to) else { continue };
                let copy = FileMove { from: pair.from, ..(*half).clone() };
                if pair.evidence.is_sure() {
                    copies.push(copy);
                } else {
                    self.add_copy(copy, half.blob_id.clone(), pair.evidence);
                }
            } else if let Some(half) = deleted_by.get(&pair.from) {
                self.add_row(NewMove { pair, before_sha: half.before_sha.clone(), blob_id: half.blob_id.clone() });
            }
        }
        let edited = self.add_unchanged_copies(copies).await?;
        self.doubt_equal_by_chance(first, &recent).await?;
        self.add_edited_copies(edited).await?;
        self.add_halves(&own, &open);

        let is_open = |half: &&FileMove| {
            let is_in = |files: &Unpaired| files.deleted.contains_key(&half.from) || files.added.contains_key(&half.to);
            is_in(&open) && !is_in(&own)
        };
        let staying: BTreeSet<u64> = recent.into_iter().filter(is_open).map(|half| half.id).collect();
        Ok(all.iter().map(|half| half.id).filter(|id| !staying.contains(id)).collect())
    }

    /// `copies`: their halves, with the paths of the originals. Returns the edited ones, each with the id of its present content.
    async fn add_unchanged_copies(&mut self, copies: Vec<FileMove>) -> ForgeResult<Vec<(FileMove, String)>> {
        let paths: Vec<&String> = copies.iter().map(|copy| &copy.to).collect();
        let mut present = file_ids(self.project.at(&*self.relay.forge, self.comparison.after), &paths).await?;

        let mut edited = Vec::new();
        for copy in copies {
            match present.remove(&copy.to) {
                Some(id) if id == copy.blob_id => self.add_copy(copy, id, MoveEvidence::TwoCommits),
                Some(id) => edited.push((copy, id)),
                None => {}
            }
        }
        Ok(edited)
    }

    /// A copy may have been the template of another service, or may have got a life of its own beside the original.
    async fn add_edited_copies(&mut self, edited: Vec<(FileMove, String)>) -> Result<(), EffectError> {
        if edited.is_empty() {
            return Ok(());
        }
        let compared = || edited.iter().take(COMPARED_TEXTS_MAX);
        self.texts.read(self.comparison.before, compared().map(|(copy, _)| (copy.from.clone(), copy.blob_id.clone())).collect()).await?;
        self.texts.read(self.comparison.after, compared().map(|(copy, id)| (copy.to.clone(), id.clone())).collect()).await?;
        let holds = self.holds().await?;

        for (copy, id) in edited {
            let outlines = self.texts.outlines.get(&copy.blob_id).zip(self.texts.outlines.get(&id));
            let mut evidence =
                outlines.and_then(|(old, new)| old.evidence(new, &copy.from, &copy.to)).unwrap_or(MoveEvidence::SimilarLines);
            if evidence.is_sure() {
                let original = (copy.from.clone(), copy.blob_id.clone());
                let has_own_life = self.has_original_changed(&copy).await?
                    || self.differ_in_held_value(&holds, original, (copy.to.clone(), id.clone())).await?;
                evidence = if has_own_life { MoveEvidence::SimilarLines } else { MoveEvidence::TwoCommits };
            }
            self.add_copy(copy, id, evidence);
        }
        Ok(())
    }

    /// The original is deleted with the content that was copied, but it may have had others in between.
    async fn has_original_changed(&self, copy: &FileMove) -> ForgeResult<bool> {
        let forge = &self.relay.forge;
        let at_copy = forge.commits_of_file(self.project, &copy.commit_sha, &copy.from, 1).await;
        let at_deletion = forge.commits_of_file(self.project, self.comparison.before, &copy.from, 1).await?;
        match at_copy {
            Ok(at_copy) => Ok(at_copy.first().map(|commit| &commit.id) != at_deletion.first().map(|commit| &commit.id)),
            // A force-push has removed the commit of the copy.
            Err(ForgeError::NotFound { .. }) if !forge.is_on_target(self.project, &copy.commit_sha).await? => Ok(true),
            Err(error) => Err(error),
        }
    }

    fn add_copy(&mut self, FileMove { from, to, .. }: FileMove, blob_id: String, evidence: MoveEvidence) {
        self.add_row(NewMove { pair: Pair { from, to, evidence }, before_sha: self.comparison.before.to_owned(), blob_id });
    }

    /// `open`: all files that still have no partner.
    fn add_halves(&mut self, own: &Unpaired, open: &Unpaired) {
        let before_sha = self.comparison.before;
        let half = |from: &str, to: &str, blob_id: &String| NewMove {
            pair: Pair { from: from.to_owned(), to: to.to_owned(), evidence: MoveEvidence::NoPartner },
            before_sha: before_sha.to_owned(),
            blob_id: blob_id.clone(),
        };

        if own.deleted.len() <= HALVES_MAX {
            self.rows.extend(own.deleted.iter().filter(|(path, _)| open.deleted.contains_key(*path)).map(|(path, id)| half(path, "", id)));
        }
        if own.added.len() <= HALVES_MAX {
            self.rows.extend(own.added.iter().filter(|(path, _)| open.added.contains_key(*path)).map(|(path, id)| half("", path, id)));
        }
    }
}

/// `halves`: the oldest first.
fn recent(halves: &[FileMove], now_unix_s: i64) -> Vec<&FileMove> {
    let mut comparisons: Vec<&String> = halves.iter().rev().map(|half| &half.comparison).collect();
    comparisons.dedup();
    comparisons.truncate(COMPARISONS_MAX);
    halves.iter().filter(|half| comparisons.contains(&&half.comparison) && half.found_at.unix_s() + LIFETIME_S > now_unix_s).collect()
}
