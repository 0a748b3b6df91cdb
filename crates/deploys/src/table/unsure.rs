//! Takes the versions of which Muster is not sure out of a table that people read. A plan keeps them, and has a doubt.

use std::collections::{BTreeMap, BTreeSet};

use edits::Edit;
use edits::images::KeyKind;
use model::decide::values::Kept;
use model::paths::file_name;
use serde_json::Value;

use super::{Cell, Flaw, FlawCause, Key, Table, slot_of};
use crate::app_version::is_empty;
use crate::doubts::patches::{Patch, may_override};
use crate::doubts::{chart_ignores, prints_other_number};
use crate::file_names::is_kustomization;
use crate::layout::{Chain, folder_of};
use crate::outline::{Outline, kustomize_image};
use crate::preferred::instead_of;
use crate::templates::Templates;

/// The positions of the keys that have a value.
pub(crate) type KeysByFile = BTreeMap<String, Vec<usize>>;

impl Table {
    /// The charts of its environments.
    pub fn charts(&self) -> BTreeSet<String> {
        self.lines.iter().flat_map(|line| &line.cells).filter_map(|cell| cell.chain.chart.clone()).collect()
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
                let Some(flaw) = self.flaw_of(cell, &keys) else { return true };
                flaws.insert(flaw);
                false
            });
        }

        lines.retain(|line| !line.cells.is_empty());
        self.lines = lines;
        self.flaws.extend(flaws);
    }

    /// Why the environment may not run the version of this cell.
    fn flaw_of(&self, cell: &Cell, keys: &KeysByFile) -> Option<Flaw> {
        let Key { path, name, place, value, .. } = self.written_key(cell);
        let place = place.as_ref()?;
        let own = |cause: FlawCause| Some(Flaw { path: path.clone(), cause });

        if let Some((image, outline)) = kustomize_image(place).zip(self.known.outlines.get(path))
            && (outline.unsure_entries.contains(image) || outline.useless_entries.contains(image))
        {
            return own(FlawCause::UnsureEntry);
        }
        if let Some(flaw) = self.kustomization_against(cell) {
            return Some(flaw);
        }
        if self.is_unlisted(&cell.chain, path) {
            return own(FlawCause::UnlistedFile);
        }
        if let Some(other) = instead_of(self, &cell.chain, place, |path, place| self.value_at(keys, &cell.chain, path, place)) {
            return own(FlawCause::PreferredKey { key: name.clone(), other: edits::place(&other.at) });
        }
        if KeyKind::of_place(&place.at) == KeyKind::Tag && !is_empty(value) && chart_ignores(self, &cell.chain, path, place) {
            return own(FlawCause::UnreadTag { key: name.clone() });
        }
        if matches!(value, Kept::Value(value) if prints_other_number(&cell.chain, place, value)) {
            return own(FlawCause::Number { key: name.clone() });
        }

        let patch = self.patch_over(cell, keys)?;
        Some(Flaw { path: patch.file.clone(), cause: FlawCause::UnappliedPatch { is_listed: cell.chain.reads(&patch.file) } })
    }

    /// Whether the file has Kubernetes objects, and the kustomization of its folder does not mention it. Kustomize then ignores it.
    pub(crate) fn is_unlisted(&self, chain: &Chain, path: &str) -> bool {
        let outlines = &self.known.outlines;
        let beside = chain.files.iter().filter(|other| is_kustomization(other) && folder_of(other) == folder_of(path));
        let mut lists = beside.filter_map(|other| outlines.get(other)?.named_files.as_ref());
        let has_objects = || outlines.get(path).is_some_and(|own| own.all().any(|version| version.object.is_some()));
        !is_kustomization(path) && lists.next().is_some_and(|names| !names.contains(file_name(path))) && has_objects()
    }

    /// The table has the values of versions, and of keys that requests have set. Of other keys, the chart knows whether they have one.
    fn value_at(&self, keys: &KeysByFile, chain: &Chain, path: &str, place: &Edit) -> Option<Value> {
        let name = edits::place(&place.at);
        let key = keys.get(path).into_iter().flatten().map(|number| &self.known.keys[*number]).find(|key| key.name == name);
        if let Some(Key { value: Kept::Value(value), .. }) = key {
            return Some(value.clone());
        }

        // The table has no outline of a file that its reader may not read.
        let outlines = &self.known.outlines;
        if !outlines.contains_key(path) {
            return None;
        }
        let settings = outlines.get(chain.chart.as_ref()?)?.settings.get(path)?;
        settings.get(&name).map(|has_value| Value::Bool(*has_value))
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
        let needs_keys = |outline: &Outline| !outline.patches.is_empty() || outline.templates.as_ref().is_some_and(Templates::prefers_keys);
        if self.known.outlines.values().any(needs_keys) {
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
        let is_in_later_folder = |path: &&String| later.iter().chain([&winner.path]).any(|other| folder_of(other) == folder_of(path));
        let files = cell.chain.paths().filter(is_in_later_folder);
        files.filter_map(|path| self.known.outlines.get(path)).flat_map(|outline| &outline.patches).find(overrides)
    }
}
