//! Takes the versions of which Muster is not sure out of a table that people read. A plan keeps them, and has a doubt.

use std::collections::{BTreeMap, BTreeSet};

use edits::Edit;
use edits::images::KeyKind;
use model::decide::values::Kept;
use serde_json::Value;

use super::{Cell, Flaw, FlawCause, Key, Table};
use crate::app_version::is_empty;
use crate::doubts::{chart_ignores, prints_other_number};
use crate::layout::Chain;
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
        let patches = self.unlisted_patches();
        let mut lines = std::mem::take(&mut self.lines);
        for line in &mut lines {
            for cell in &mut line.cells {
                flaws.extend(self.leave_unsure_chart(cell));
            }
            line.cells.retain(|cell| {
                let path = &self.key(cell).path;
                if line.is_version && line.part.is_none() && patches.contains(path) {
                    flaws.insert(Flaw { path: path.clone(), cause: FlawCause::UnappliedPatch { is_listed: false, has_keys: true } });
                    return false;
                }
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

        if let Some((image, outline)) = kustomize_image(place).zip(self.known.outlines.get(path)) {
            if outline.unsure_entries.contains(image) || outline.useless_entries.contains(image) {
                return own(FlawCause::UnsureEntry);
            }
            if outline.idle_entries.contains(image) {
                return self.flaw_in_kustomize(cell, keys).or_else(|| own(FlawCause::UnusedEntry { image: image.to_owned() }));
            }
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

        self.flaw_in_kustomize(cell, keys).or_else(|| self.entry_with_tag(cell))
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
}
