//! Finds the versions that Kustomize may not render: it ignores their file, or a patch or an unlisted kustomization overrides them.

use std::collections::BTreeSet;

use edits::Edit;
use model::paths::file_name;

use super::{Cell, Flaw, FlawCause, Key, KeysByFile, Known, Table, slot_of};
use crate::doubts::patches::{Patch, may_override};
use crate::doubts::tag_of;
use crate::file_names::is_kustomization;
use crate::layout::{Chain, folder_of};
use crate::leaves::operation_of;
use crate::outline::{Outline, is_set_by_kustomize, kustomize_image};
use crate::versions::whole_value;

fn has_entry(outline: &Outline, image: &str) -> bool {
    outline.entries().any(|name| name == image)
}

impl Known {
    /// `place` is an image of a container in `path`, or an entry of `images` there.
    pub(crate) fn kustomization_against(&self, chain: &Chain, path: &str, place: &Edit) -> Option<Flaw> {
        if chain.unlisted_kustomizations.is_empty() || !is_set_by_kustomize(place) {
            return None;
        }
        let entry = kustomize_image(place);
        let image = entry.or_else(|| self.outlines.get(path)?.any_at(place)?.image.as_deref())?;
        let own_position = chain.position(path)?;

        chain.unlisted_kustomizations.iter().find_map(|kustomization| {
            let outline = self.outlines.get(kustomization)?;
            let is_its_file = |file: &String| {
                folder_of(file) == folder_of(kustomization)
                    && outline.named_files.as_ref().is_none_or(|names| names.contains(file_name(file)))
            };
            let position = chain.files.iter().rposition(is_its_file)?;

            let new_name = outline.new_names.get(image);
            let is_useless = if position < own_position {
                entry.is_some() && new_name.is_some()
            } else {
                let mut later =
                    chain.files[position..].iter().chain(&chain.unlisted_kustomizations).filter_map(|file| self.outlines.get(file));
                has_entry(outline, image) || new_name.is_some_and(|name| later.any(|other| has_entry(other, name)))
            };
            let cause = FlawCause::UnlistedKustomization { image: image.to_owned(), kustomization: kustomization.clone() };
            is_useless.then(|| Flaw { path: chain.files[position].clone(), cause })
        })
    }
}

impl Table {
    /// Why Kustomize may not render the version of this cell.
    pub(crate) fn flaw_in_kustomize(&self, cell: &Cell, keys: &KeysByFile) -> Option<Flaw> {
        let Key { path, place, .. } = self.written_key(cell);
        let place = place.as_ref()?;
        if self.is_unlisted(&cell.chain, path, place) {
            return Some(Flaw { path: path.clone(), cause: FlawCause::UnlistedFile });
        }
        if let Some(flaw) = self.known.kustomization_against(&cell.chain, path, place) {
            return Some(flaw);
        }

        self.patch_over(cell, keys)
    }

    /// An entry whose name has the image and the tag of this container. The table matches only names.
    pub(super) fn entry_with_tag(&self, cell: &Cell) -> Option<Flaw> {
        let key = self.key(cell);
        if is_kustomization(&key.path) || !is_set_by_kustomize(key.place.as_ref()?) {
            return None;
        }
        let name = format!("{}:{}", self.known.version(key)?.image.as_ref()?, tag_of(self, cell)?);
        let path = cell.chain.paths().find(|path| self.known.outlines.get(*path).is_some_and(|outline| has_entry(outline, &name)))?;
        Some(Flaw { path: path.clone(), cause: FlawCause::EntryWithTag { name } })
    }

    /// The files of the patches of declared environments that the layout lacks. The table does not know what overrides them.
    pub(super) fn unlisted_patches(&self) -> BTreeSet<String> {
        let mut patches = BTreeSet::new();
        for chain in self.parts.iter().flat_map(|part| &part.chains) {
            let files = chain.paths().filter_map(|path| self.known.outlines.get(path)).flat_map(Outline::patch_files);
            patches.extend(files.filter(|file| !is_kustomization(file) && !chain.reads(file)).cloned());
        }
        patches
    }

    /// Whether the place is in a Kubernetes object, and the kustomization of its folder does not mention the file, or only as a
    /// patch of another object.
    pub(crate) fn is_unlisted(&self, chain: &Chain, path: &str, place: &Edit) -> bool {
        if is_kustomization(path) {
            return false;
        }
        let outlines = &self.known.outlines;
        let Some(object) = outlines.get(path).and_then(|own| own.any_at(place)?.object.as_deref()) else { return false };
        let mut beside = chain.paths().filter(|other| is_kustomization(other) && folder_of(other) == folder_of(path));
        let Some((kustomization, outline)) = beside.find_map(|other| outlines.get_key_value(other)) else { return false };
        let Some(names) = &outline.named_files else { return false };

        let is_patch = || {
            let others = chain.files.iter().filter(|other| *other != path).filter_map(|other| outlines.get(other));
            others.flat_map(Outline::all).any(|version| version.object.as_deref() == Some(object))
        };
        if !names.contains(file_name(path)) {
            // Another tool may apply a whole object, such as an Application of Argo CD, unless the layout says that Kustomize does.
            return chain.reads(kustomization) || is_patch();
        }
        let patches = Vec::from_iter(outline.patches.iter().filter(|patch| patch.file == path));
        !patches.is_empty() && patches.iter().all(|patch| !patch.may_match(object)) && is_patch()
    }

    /// Whether the key is an operation that may replace the container at `place`, with an image that no container has had.
    /// The table gives an operation only to the containers with its image.
    fn may_replace(&self, chain: &Chain, key: &Key, place: &Edit) -> bool {
        let Some(own) = key.place.as_ref().filter(|own| matches!(operation_of(whole_value(&own.at)), Some((_, [])))) else { return false };
        let [own_slot, slot] = [own, place].map(slot_of);
        let Some((list, _position)) = own_slot.strip_suffix(".image").and_then(|container| container.rsplit_once('.')) else {
            return false;
        };
        if own_slot != slot && !slot.starts_with(&format!("{list}[")) {
            return false;
        }

        let image = self.known.version(key).and_then(|version| version.image.as_ref());
        let has_image = |outline: &Outline| {
            let mut containers = outline.all().filter(|one| operation_of(&one.place.at).is_none() && kustomize_image(&one.place).is_none());
            containers.any(|container| container.image.as_ref() == image) || outline.new_names.values().any(|name| Some(name) == image)
        };
        !chain.files.iter().filter_map(|path| self.known.outlines.get(path)).any(has_image)
    }

    /// The flaw of a patch that Kustomize applies after the winner of the cell, and that may override it.
    fn patch_over(&self, cell: &Cell, keys: &KeysByFile) -> Option<Flaw> {
        let winner = self.key(cell);
        // Kustomize applies `images` after the patches.
        let place = winner.place.as_ref().filter(|place| kustomize_image(place).is_none())?;
        let object_of = |key: &Key| self.known.version(key).and_then(|version| version.object.as_deref());

        let flaw_of = |patch: &Patch| {
            if object_of(winner).is_some_and(|object| !patch.may_match(object)) {
                return None;
            }
            let names_an_object = || {
                let outlines = cell.chain.files.iter().filter_map(|path| self.known.outlines.get(path));
                outlines.flat_map(Outline::all).filter_map(|version| version.object.as_deref()).any(|object| patch.names(object))
            };
            let is_for_winner = |other: Option<&str>| match (object_of(winner), other) {
                (Some(object), Some(other)) if !patch.has_target => object == other,
                (Some(object), _) => patch.names(object) || !names_an_object(),
                (None, _) => true,
            };
            let is_listed = cell.chain.reads(&patch.file);
            let flaw = |cause: FlawCause| Flaw { path: patch.file.clone(), cause };
            if let Some(slots) = patch.unreachable_slots() {
                let overrides = is_for_winner(None) && may_override(slots, place);
                return overrides.then(|| flaw(FlawCause::UnappliedPatch { is_listed, has_keys: false }));
            }

            let unapplied =
                if patch.is_wide && is_listed { FlawCause::WidePatch } else { FlawCause::UnappliedPatch { is_listed, has_keys: true } };
            let mut slots = BTreeSet::new();
            let mut has_new_image = false;
            for number in keys.get(&patch.file).into_iter().flatten() {
                let key = &self.known.keys[*number];
                let Some(its_place) = key.place.as_ref().filter(|place| patch.has(&key.path, place)) else { continue };
                // The layout has the two in another order than the kustomization.
                if cell.value.overridden().contains(number) {
                    return Some(flaw(unapplied));
                }
                if is_for_winner(object_of(key)) {
                    slots.insert(slot_of(its_place));
                    has_new_image |= is_listed && self.may_replace(&cell.chain, key, place);
                }
            }
            if (patch.is_wide || !is_listed) && may_override(&slots, place) {
                return Some(flaw(unapplied));
            }
            has_new_image.then(|| flaw(FlawCause::NewImage))
        };

        let later = cell.chain.after(&winner.path);
        let is_in_later_folder = |path: &&String| later.iter().chain([&winner.path]).any(|other| folder_of(other) == folder_of(path));
        let mut outlines = cell.chain.paths().filter(is_in_later_folder).filter_map(|path| self.known.outlines.get(path));
        outlines.find_map(|outline| outline.patches.iter().rev().take_while(|patch| !patch.has(&winner.path, place)).find_map(flaw_of))
    }
}
