//! Finds the patches of Kustomize whose `target` may match several objects. The table gives a patch only to the object with its name.

use std::collections::BTreeSet;

use api::doubts::{Code, Doubt, Doubts};
use edits::images::KeyKind;
use edits::{Action, Edit, Step};
use model::request::FileEdit;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::overlays::documents_of;
use crate::deployed::each_version;
use crate::file::{File, Files};
use crate::file_names::is_kustomization;
use crate::layout::{folder_of, path_from};
use crate::leaves::{name_of, steps_to};
use crate::outline::{is_set_by_kustomize, kustomize_image, resources_of};
use crate::table::slot_of;

/// What the outline of a kustomization keeps of one patch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Patch {
    /// The kustomization itself, if that has the text.
    pub file: String,
    pub has_target: bool,
    /// Its target names no single object.
    pub is_wide: bool,
    /// Of its target. Without one, of the object in its inline text.
    kind: Option<String>,
    name: Option<String>,
    /// The slots of its versions, if the kustomization has its text.
    inline: Option<BTreeSet<String>>,
    /// The steps to its item. `None`: no edit reaches an inline text, so the table has none of its keys.
    steps: Option<[Step; 2]>,
}

impl Patch {
    pub(crate) fn all_of(kustomization: &str, documents: &[Value]) -> Vec<Self> {
        let mut patches = Vec::new();
        for (list, items) in documents.iter().flat_map(Self::lists_of) {
            for (item, step) in items.iter().zip(steps_to(items)) {
                let steps = if item.is_object() { step.map(|step| [Step::Key(list.to_owned()), step]) } else { None };
                patches.push(Self { steps, ..Self::of(kustomization, item) });
            }
        }
        patches
    }

    /// In the order in which Kustomize applies them.
    fn lists_of(kustomization: &Value) -> impl Iterator<Item = (&'static str, &Vec<Value>)> {
        ["patchesStrategicMerge", "patches", "patchesJson6902"].into_iter().filter_map(|key| Some((key, kustomization[key].as_array()?)))
    }

    pub(super) fn items_of(kustomization: &Value) -> impl Iterator<Item = &Value> {
        Self::lists_of(kustomization).flat_map(|(_, items)| items)
    }

    pub(super) fn of(kustomization: &str, item: &Value) -> Self {
        let relative = item["path"].as_str().or(item.as_str()).filter(|path| !path.contains(['\n', ':']));
        let inline = if relative.is_none() { item["patch"].as_str().or(item.as_str()).map(documents_of) } else { None };
        let target = &item["target"];
        let names = match inline.as_deref() {
            Some([only]) if !target.is_object() => [&only["kind"], &only["metadata"]["name"]],
            _ => [&target["kind"], &target["name"]],
        };
        let [kind, name] = names.map(|name| name.as_str().filter(|text| is_plain_name(text)).map(str::to_owned));
        Self {
            file: relative.and_then(|path| path_from(kustomization, path)).unwrap_or_else(|| kustomization.to_owned()),
            has_target: target.is_object(),
            is_wide: target.is_object() && name.is_none(),
            kind,
            name,
            inline: inline.as_deref().map(slots_of_versions),
            steps: None,
        }
    }

    pub(super) fn has_inline_version(&self) -> bool {
        self.inline.as_ref().is_some_and(|slots| !slots.is_empty())
    }

    /// Whether it has the key at this place.
    pub(crate) fn has(&self, path: &str, place: &Edit) -> bool {
        self.file == path && (self.inline.is_none() || self.steps.as_ref().is_some_and(|steps| place.at.starts_with(steps)))
    }

    /// The slots of its versions, if the table has no keys for them.
    pub(crate) fn unreachable_slots(&self) -> Option<&BTreeSet<String>> {
        if self.steps.is_none() { self.inline.as_ref() } else { None }
    }

    /// Whether its target has exactly the name of this object.
    pub(crate) fn names(&self, object: &str) -> bool {
        self.may_match(object) && self.name.as_deref() == object.split_once('/').map(|(_, name)| name)
    }

    /// `object` is `Kind/name`. Muster evaluates no selector and no regular expression. A base can add a prefix or a suffix to the name.
    pub(crate) fn may_match(&self, object: &str) -> bool {
        let (kind, name) = object.split_once('/').unwrap_or((object, ""));
        self.kind.as_ref().is_none_or(|own| own == kind) && self.name.as_ref().is_none_or(|own| own.contains(name))
    }
}

/// Whether a patch with the versions at these slots may override this place.
pub(crate) fn may_override(versions: &BTreeSet<String>, place: &Edit) -> bool {
    let has_position = |slot: &String| slot.split('.').any(|step| step.parse::<u32>().is_ok());
    versions.contains(&slot_of(place)) || is_set_by_kustomize(place) && versions.iter().any(has_position)
}

/// Whether the environment may have objects in other files than these.
pub(super) fn has_unlisted_resources(layers: &[&File<'_>]) -> bool {
    let is_listed = |resource: &str| {
        layers
            .iter()
            .any(|file| file.path == resource || is_kustomization(file.path) && folder_of(file.path).trim_end_matches('/') == resource)
    };
    layers.iter().filter(|file| is_kustomization(file.path)).any(|file| {
        let mut resources = resources_of(file.documents().unwrap_or_default());
        resources.any(|relative| !path_from(file.path, relative).is_some_and(|path| is_listed(&path)))
    })
}

/// An item of `patches` that may match several objects of one environment.
pub(crate) struct WidePatch<'w> {
    kustomization: &'w str,
    item: &'w Value,
    patch: Patch,
    /// The listed files have these objects. Otherwise an unlisted file may have more.
    has_several_objects: bool,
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
                let patch = Patch::of(file.path, item);
                patches.push(Self { kustomization: file.path, item, patch, has_several_objects: false, versions: BTreeSet::new() });
            }
        }
        if !patches.iter().any(|one| one.patch.is_wide) {
            return Vec::new();
        }

        let resources = layers.iter().filter(|file| patches.iter().all(|one| one.patch.file != file.path));
        let objects: BTreeSet<String> = resources.flat_map(|file| file.documents().unwrap_or_default()).filter_map(name_of).collect();
        for one in &mut patches {
            one.has_several_objects = objects.iter().filter(|object| one.patch.may_match(object)).count() > 1;
        }
        let may_have_more = has_unlisted_resources(&layers);
        patches.retain(|one| one.patch.is_wide && (one.has_several_objects || may_have_more));

        for one in &mut patches {
            let in_file = files.get(one.patch.file.as_str()).and_then(|file| file.as_ref().ok()).map(|file| file.text);
            one.versions = slots_of_versions(&documents_of(one.item["patch"].as_str().or(in_file).unwrap_or_default()));
        }
        patches
    }

    fn contains(&self, FileEdit { path, edit }: &FileEdit) -> bool {
        let member = |key: &str| key.split('.').fold(self.item, |map, step| &map[step]);
        let is_own_item = matches!(&edit.at[..], [_, Step::Item(pairs), ..] if pairs.iter().all(|(key, value)| member(key) == value));
        *path == self.patch.file && (path != self.kustomization || is_own_item)
    }

    /// A doubt if the edit gives the patch a version that it did not have, or sets a version that the patch may override.
    pub(crate) fn doubt_of(&self, file: &FileEdit) -> Option<Doubt> {
        let edit = &file.edit;
        let is_version = matches!(edit.action, Action::Set(_)) && KeyKind::of_place(&edit.at).selects_release();
        // Kustomize applies `images` after the patches.
        if !is_version || kustomize_image(edit).is_some() {
            return None;
        }

        let is_unclear = if self.contains(file) {
            !self.versions.contains(&slot_of(edit))
        } else {
            self.has_several_objects && may_override(&self.versions, edit)
        };
        is_unclear.then(|| doubt("of its environment"))
    }

    fn is_like(&self, other: &Self) -> bool {
        self.item["target"] == other.item["target"] && self.versions == other.versions
    }
}

fn is_plain_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '.')
}

fn slots_of_versions(patch: &[Value]) -> BTreeSet<String> {
    let mut slots = BTreeSet::new();
    each_version(patch, "", None, |_, place, _| {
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
