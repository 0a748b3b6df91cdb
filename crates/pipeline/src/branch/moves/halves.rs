//! Finds the moves that take two commits: a copy and a deletion, in any order. The first commit leaves a row of the state `half`.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::moves::{Move, Pair, Unpaired};
use model::state::MoveEvidence;
use shared::read::moves::{self as stored, FileMove};
use shared::transactions::values::record_moves::NewMove;

use super::{COMPARED_TEXTS_MAX, Search};
use crate::branch::position;
use crate::contents::file_ids;
use crate::forge::{ForgeResult, PathQuery};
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
        own.added.retain(|path, _| self.is_owned(path));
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
        let mut copied_first = Vec::new();
        for (from, to) in open.continue_with(own.clone()) {
            if own.deleted.contains_key(&from) {
                copied_first.push((from, to));
            } else if let Some(half) = deleted_by.get(&from) {
                let pair = Pair { from, to, evidence: MoveEvidence::TwoCommits };
                self.add_row(NewMove { pair, before_sha: half.before_sha.clone(), blob_id: half.blob_id.clone() });
            }
        }
        self.check_copies(copied_first, &own).await?;
        self.add_halves(&own, &open);

        let is_open = |half: &&FileMove| {
            let is_in = |files: &Unpaired| files.deleted.contains_key(&half.from) || files.added.contains_key(&half.to);
            is_in(&open) && !is_in(&own)
        };
        let staying: BTreeSet<u64> = recent.into_iter().filter(is_open).map(|half| half.id).collect();
        Ok(all.iter().map(|half| half.id).filter(|id| !staying.contains(id)).collect())
    }

    /// A copy may have been the template of another service. So its present text decides.
    async fn check_copies(&mut self, copies: Vec<Move>, own: &Unpaired) -> ForgeResult<()> {
        let (before, after) = (self.comparison.before, self.comparison.after);
        let queries: Vec<PathQuery> = copies.iter().map(|(_, to)| PathQuery { path: to.clone(), hash: false }).collect();
        let present = file_ids(self.project.at(&*self.relay.forge, after), &queries).await?;
        let copies: Vec<Move> = copies.into_iter().filter(|(_, to)| present.contains_key(to)).collect();

        let edited: Vec<&Move> = copies.iter().filter(|(from, to)| own.deleted[from] != present[to]).take(COMPARED_TEXTS_MAX).collect();
        self.texts.read(before, edited.iter().map(|(from, _)| (from.clone(), own.deleted[from].clone())).collect()).await?;
        self.texts.read(after, edited.iter().map(|(_, to)| (to.clone(), present[to].clone())).collect()).await?;

        for (from, to) in copies {
            let (old_id, new_id) = (&own.deleted[&from], &present[&to]);
            let outlines = self.texts.outlines.get(old_id).zip(self.texts.outlines.get(new_id));
            let evidence = match outlines.and_then(|(old, new)| old.evidence(new, true)) {
                _ if old_id == new_id => MoveEvidence::TwoCommits,
                Some(evidence) if evidence.is_sure() => MoveEvidence::TwoCommits,
                Some(evidence) => evidence,
                None => MoveEvidence::SimilarLines,
            };
            self.add_row(NewMove { pair: Pair { from, to, evidence }, before_sha: before.to_owned(), blob_id: new_id.clone() });
        }
        Ok(())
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
