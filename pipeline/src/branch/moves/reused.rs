//! Finds the added files that a changed file may have become. That may also be a copy, so it is never sure.
//!
//! It needs the texts of the changed files. So Muster looks only at those with a hold or a secret pattern.

use model::decide::values::moves::{Outline, Pair};
use model::decide::values::order::Mark;
use model::state::MoveEvidence;
use shared::StoreError;
use shared::read::marks;

use super::texts::{File, text};
use super::{COMPARED_TEXTS_MAX, Search};
use crate::forge::ForgeResult;
use crate::relay::EffectError;

struct Edited {
    path: String,
    old_id: String,
    new_id: String,
}

impl Search<'_> {
    pub(super) async fn find_reused_paths(&mut self) -> Result<(), EffectError> {
        let added = self.comparable(&self.left.added);
        let both_ids = self.comparison.files.iter().filter_map(|file| Some((&file.path, file.before.clone()?, file.after.clone()?)));
        let mut edited: Vec<Edited> = both_ids.map(|(path, old_id, new_id)| Edited { path: path.clone(), old_id, new_id }).collect();
        edited.retain(|file| self.rows.iter().all(|row| row.pair.from != file.path));
        if added.is_empty() || edited.is_empty() {
            return Ok(());
        }

        let holds = self.holds().await?;
        let has_secret = |path: &str| self.partitions.iter().any(|partition| partition.settings.secrets.names_file(path));
        edited.retain(|file| has_secret(&file.path) || holds.iter().any(|hold| hold.path == file.path));

        if (1..=COMPARED_TEXTS_MAX).contains(&edited.len()) && added.len() <= COMPARED_TEXTS_MAX {
            let before = edited.iter().map(|file| (file.path.clone(), file.old_id.clone())).collect();
            let after = edited.iter().map(|file| (file.path.clone(), file.new_id.clone())).chain(added.iter().cloned()).collect();
            self.texts.read(self.comparison.before, before).await?;
            self.texts.read(self.comparison.after, after).await?;
        }

        for file in &edited {
            let successors = self.successors(file, &added);
            self.possible.extend(successors.iter().map(|to| (file.path.clone(), to.clone())));
            if let Some(to) = successors.into_iter().find(|to| !self.is_other_file(file, to))
                && self.puts_a_hold_in_doubt(file, &holds).await?
            {
                self.add(Pair { from: file.path.clone(), to, evidence: MoveEvidence::PathReused });
            }
        }
        Ok(())
    }

    /// A file with the present content of the old path is an ordinary copy.
    fn successors(&self, file: &Edited, added: &[File]) -> Vec<String> {
        let outlines = &self.texts.outlines;
        let no_text = Outline::default();
        let outline = |id: &str| outlines.get(id).unwrap_or(&no_text);
        let continues = |id: &str| id == file.old_id || outline(&file.old_id).may_have_become(outline(id), outline(&file.new_id));

        let fitting = added.iter().filter(|(_, id)| *id != file.new_id && continues(id));
        fitting.take(COMPARED_TEXTS_MAX).map(|(path, _)| path.clone()).collect()
    }

    fn is_other_file(&self, file: &Edited, added_path: &str) -> bool {
        self.texts.are_other_files(&file.old_id, &self.added[added_path]) == Some(true)
    }

    /// It does not if the file was only edited beside the held keys.
    async fn puts_a_hold_in_doubt(&self, file: &Edited, holds: &[Mark]) -> ForgeResult<bool> {
        if holds.iter().all(|hold| hold.path != file.path) {
            return Ok(false);
        }

        let outlines = self.texts.outlines.get(&file.old_id).zip(self.texts.outlines.get(&file.new_id));
        let evidence = outlines.and_then(|(old, new)| old.evidence(new, &file.path, &file.path));
        if evidence.is_none_or(|seen| seen == MoveEvidence::OtherImage) {
            return Ok(true);
        }
        self.differ_in_held_value(holds, (file.path.clone(), file.old_id.clone()), (file.path.clone(), file.new_id.clone())).await
    }

    /// Those of the branch.
    pub(super) async fn holds(&self) -> Result<Vec<Mark>, StoreError> {
        let mut holds = marks::holds(&self.relay.store).await?;
        holds.retain(|hold| self.partitions.iter().any(|partition| partition.key == hold.partition_key));
        Ok(holds)
    }

    /// Whether `new`, after the commits, has another value than `old` had before them, at a place that is held in `old`.
    pub(super) async fn differ_in_held_value(&self, holds: &[Mark], old: File, new: File) -> ForgeResult<bool> {
        let path = old.0.clone();
        let holds: Vec<&Mark> = holds.iter().filter(|hold| hold.path == path).collect();
        if holds.is_empty() {
            return Ok(false);
        }
        if holds.iter().any(|hold| hold.places.is_none()) {
            return Ok(true);
        }

        let forge = &*self.relay.forge;
        let before = text(self.project.at(forge, self.comparison.before), old).await?;
        let after = text(self.project.at(forge, self.comparison.after), new).await?;
        let places: Vec<_> = holds.iter().flat_map(|hold| hold.places.iter().flatten()).collect();
        let values = |text: &str| edits::entries_at(&path, text, &places).into_iter().map(Result::ok).collect::<Vec<_>>();
        Ok(values(&before) != values(&after))
    }
}
