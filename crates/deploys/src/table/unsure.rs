//! Takes the versions of which Muster is not sure out of a table that people read. A plan keeps them, and has a doubt.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::Kept;

use super::{Cell, Flaw, FlawCause, Key, Table, slot_of};
use crate::doubts::patches::{Patch, may_override};
use crate::layout::folder_of;
use crate::outline::{Outline, kustomize_image};

/// The positions of the keys that have a value.
pub(crate) type KeysByFile = BTreeMap<String, Vec<usize>>;

impl Table {
    /// The charts whose `appVersion` an empty tag may stand for.
    pub fn followed_charts(&self) -> BTreeSet<String> {
        let cells = self.lines.iter().flat_map(|line| &line.cells);
        cells.filter_map(Cell::followed_key).map(|key| self.known.keys[key].path.clone()).collect()
    }

    /// The warnings then name each cause.
    pub fn hide_unsure(&mut self) {
        let keys = self.keys_by_file();
        let mut flaws = BTreeSet::new();
        let mut lines = std::mem::take(&mut self.lines);
        for line in &mut lines {
            for cell in &mut line.cells {
                flaws.extend(self.leave_unsure_chart(cell));
            }
            line.cells.retain(|cell| {
                let Key { path, place, .. } = self.key(cell);
                let entry = place.as_ref().and_then(kustomize_image).zip(self.known.outlines.get(path));
                if entry.is_some_and(|(name, outline)| outline.unsure_entries.contains(name)) {
                    flaws.insert(Flaw { path: path.clone(), cause: FlawCause::Replacement });
                    return false;
                }

                let Some(patch) = self.patch_over(cell, &keys) else { return true };
                flaws.insert(Flaw {
                    path: patch.file.clone(),
                    cause: FlawCause::UnappliedPatch { is_listed: cell.chain.reads(&patch.file) },
                });
                false
            });
        }

        lines.retain(|line| !line.cells.is_empty());
        self.lines = lines;
        self.flaws.extend(flaws);
    }

    /// The key `appVersion`, if the templates of its chart take it while the tag of this cell is empty.
    pub(crate) fn sure_app_version(&self, cell: &Cell) -> Option<&Key> {
        let key = &self.known.keys[cell.app_version?];
        let templates = self.known.outlines.get(&key.path)?.templates.as_ref()?;
        templates.takes_app_version(&self.written_key(cell).name).then_some(key)
    }

    /// Lets an empty tag stay itself, unless the templates take `appVersion` for it.
    fn leave_unsure_chart(&self, cell: &mut Cell) -> Option<Flaw> {
        let (empty_tag, app_version) = cell.empty_tag.zip(cell.app_version)?;
        if self.sure_app_version(cell).is_some() {
            return None;
        }

        let Key { path, name, .. } = &self.known.keys[empty_tag];
        cell.value.keys.retain(|key| *key != app_version);
        cell.value.winner = empty_tag;
        cell.empty_tag = None;
        cell.is_inherited = !cell.chain.is_own(path, &cell.chain.environment);
        let chart = self.known.keys[app_version].path.clone();
        Some(Flaw { path: path.clone(), cause: FlawCause::OtherDefault { chart, key: name.clone() } })
    }

    pub(crate) fn keys_by_file(&self) -> KeysByFile {
        let mut keys = KeysByFile::new();
        if self.known.outlines.values().any(|outline| !outline.patches.is_empty()) {
            for (number, key) in self.known.keys.iter().enumerate().filter(|(_, key)| key.value != Kept::Missing) {
                keys.entry(key.path.clone()).or_default().push(number);
            }
        }
        keys
    }

    /// A patch that may override the winner of the cell, although the table has not applied it.
    pub(crate) fn patch_over(&self, cell: &Cell, keys: &KeysByFile) -> Option<&Patch> {
        let winner = self.key(cell);
        // Kustomize applies `images` after the patches.
        let place = winner.place.as_ref().filter(|place| kustomize_image(place).is_none())?;
        let object_of = |key: &Key| self.known.version(key).and_then(|version| version.object.as_deref());

        let overrides = |patch: &&Patch| {
            if !patch.is_wide && cell.chain.reads(&patch.file) {
                return false;
            }
            let outlines = cell.chain.files.iter().filter_map(|path| self.known.outlines.get(path));
            let mut objects = outlines.flat_map(Outline::all).filter_map(|version| version.object.as_deref());
            let names_an_object = objects.any(|object| patch.names(object));
            let is_for_winner = |key: &Key| match (object_of(winner), object_of(key)) {
                (Some(object), Some(other)) if !patch.has_target => object == other,
                (Some(object), _) if names_an_object => patch.names(object),
                (Some(object), _) => patch.may_match(object),
                (None, _) => true,
            };

            let mut slots = BTreeSet::new();
            for number in keys.get(&patch.file).into_iter().flatten() {
                let key = &self.known.keys[*number];
                let Some(slot) = key.place.as_ref().map(slot_of).filter(|slot| patch.may_have(slot)) else { continue };
                if cell.value.keys.contains(number) {
                    return false;
                }
                if is_for_winner(key) {
                    slots.insert(slot);
                }
            }
            may_override(&slots, place)
        };

        let later = cell.chain.after(&winner.path);
        let files = cell.chain.files.iter().filter(|path| later.contains(path) || folder_of(path) == folder_of(&winner.path));
        files.filter_map(|path| self.known.outlines.get(path)).flat_map(|outline| &outline.patches).find(overrides)
    }
}
