//! Finds the patches of Kustomize whose `target` may match several objects. The table gives a patch only to the object with its name.

use std::collections::BTreeSet;

use api::doubts::{Code, Doubt, Doubts};
use edits::images::KeyKind;
use edits::{Action, Step};
use model::request::FileEdit;
use serde_json::{Value, json};

use crate::deployed::each_version;
use crate::file::{File, Files};
use crate::file_names::is_kustomization;
use crate::layout::folder_of;
use crate::leaves::name_of;
use crate::outline::{is_set_by_kustomize, kustomize_image};
use crate::table::slot_of;

/// An item of `patches` that may match several objects of one environment.
pub(crate) struct WidePatch<'w> {
    kustomization: &'w str,
    item: &'w Value,
    /// `None`: the item has the text.
    file: Option<String>,
    /// The slots of the versions that it sets.
    versions: BTreeSet<String>,
}

impl<'w> WidePatch<'w> {
    /// `paths` are the files of one environment.
    pub(crate) fn among(paths: &[String], files: &'w Files<'_>) -> Vec<Self> {
        let layers: Vec<&'w File<'_>> = paths.iter().filter_map(|path| files.get(path.as_str())?.as_ref().ok()).collect();

        let mut patches = Vec::new();
        for file in layers.iter().filter(|file| is_kustomization(file.path)) {
            let lists = file.documents().unwrap_or_default().iter().flat_map(|root| [&root["patches"], &root["patchesJson6902"]]);
            for item in lists.filter_map(Value::as_array).flatten() {
                let own = item["path"].as_str().map(|name| format!("{}{}", folder_of(file.path), name.trim_start_matches("./")));
                patches.push(Self { kustomization: file.path, item, file: own, versions: BTreeSet::new() });
            }
        }
        if patches.iter().all(Self::names_its_object) {
            return Vec::new();
        }

        let resources = layers.iter().filter(|file| patches.iter().all(|patch| patch.file.as_deref() != Some(file.path)));
        let objects: BTreeSet<String> = resources.flat_map(|file| file.documents().unwrap_or_default()).filter_map(name_of).collect();
        patches.retain(|patch| !patch.names_its_object() && objects.iter().filter(|object| patch.may_match(object)).count() > 1);

        for patch in &mut patches {
            let in_file = layers.iter().find(|file| patch.file.as_deref() == Some(file.path)).map(|file| file.text);
            patch.versions = slots_of_versions(in_file.or(patch.item["patch"].as_str()).unwrap_or_default());
        }
        patches
    }

    fn names_its_object(&self) -> bool {
        let target = &self.item["target"];
        !target.is_object() || target["name"].as_str().is_some_and(is_plain_name)
    }

    /// Muster evaluates no selector and no regular expression.
    fn may_match(&self, object: &str) -> bool {
        let kind = self.item["target"]["kind"].as_str().filter(|kind| is_plain_name(kind));
        kind.is_none_or(|kind| object.split('/').next() == Some(kind))
    }

    fn contains(&self, FileEdit { path, edit }: &FileEdit) -> bool {
        let member = |key: &str| key.split('.').fold(self.item, |map, step| &map[step]);
        match (&self.file, &edit.at[..]) {
            (Some(file), _) => file == path,
            (None, [_, Step::Item(pairs), ..]) => path == self.kustomization && pairs.iter().all(|(key, value)| member(key) == value),
            (None, _) => false,
        }
    }

    /// A doubt if the edit gives the patch a version that it did not have, or sets a version that the patch may override.
    pub(crate) fn doubt_of(&self, file: &FileEdit) -> Option<Doubt> {
        let edit = &file.edit;
        let is_version = matches!(edit.action, Action::Set(_)) && KeyKind::of_place(&edit.at).selects_release();
        // Kustomize applies `images` after the patches.
        if !is_version || kustomize_image(edit).is_some() {
            return None;
        }

        let has_slot = self.versions.contains(&slot_of(edit));
        let has_position = |slot: &String| slot.split('.').any(|step| step.parse::<u32>().is_ok());
        let may_override = has_slot || is_set_by_kustomize(edit) && self.versions.iter().any(has_position);
        let is_unclear = if self.contains(file) { !has_slot } else { may_override };
        is_unclear.then(|| doubt("of its environment"))
    }

    fn is_like(&self, other: &Self) -> bool {
        self.item["target"] == other.item["target"] && self.versions == other.versions
    }
}

fn is_plain_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '.')
}

fn slots_of_versions(patch: &str) -> BTreeSet<String> {
    let mut slots = BTreeSet::new();
    let as_inline = json!({ "patches": [{ "name": "only", "patch": patch }] });
    each_version(&[as_inline], "", None, |_, place, _| {
        slots.insert(slot_of(&place));
    });
    slots
}

/// The sender of a change may not be allowed to read the kustomization, so its doubt names none.
fn doubt(whose: &str) -> Doubt {
    Code::UnclearObject.because(format!(
        "a patch {whose} has a target that may match several objects, so Muster cannot tell which of them get the version; \
         give that target the name of one object"
    ))
}

/// The doubts of a promotion between two environments with these files. A copy from one such patch to an equal one is exact.
pub(crate) fn of_promotion(sides: &[Vec<String>; 2], edits: &[FileEdit], files: &Files<'_>) -> Doubts {
    let [source, destination] = sides.each_ref().map(|paths| WidePatch::among(paths, files));
    let mut doubts = Doubts::new();
    for (own, others) in [(&source, &destination), (&destination, &source)] {
        let one_sided = own.iter().filter(|patch| !patch.versions.is_empty() && !others.iter().any(|other| patch.is_like(other)));
        doubts.extend(one_sided.map(|patch| doubt(&format!("in {}", patch.kustomization))));
    }

    let own = || edits.iter().filter(|file| sides[1].contains(&file.path));
    let unclear = destination.iter().filter(|patch| own().any(|file| patch.doubt_of(file).is_some()));
    doubts.extend(unclear.map(|patch| doubt(&format!("in {}", patch.kustomization))));
    doubts
}
