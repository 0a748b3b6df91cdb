//! Finds the patches of Kustomize whose `target` may match several objects. The table gives a patch only to the object with its name.

use std::collections::BTreeSet;

use api::doubts::{Code, Doubt, Doubts};
use edits::images::KeyKind;
use edits::{Action, Edit, Step};
use model::request::FileEdit;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::deployed::each_version;
use crate::file::{File, Files};
use crate::file_names::is_kustomization;
use crate::layout::{folder_of, path_from};
use crate::leaves::name_of;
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
    kind: Option<String>,
    name: Option<String>,
    /// The slots of its versions, if the kustomization has its text.
    inline: Option<BTreeSet<String>>,
}

impl Patch {
    pub(crate) fn all_of(kustomization: &str, documents: &[Value]) -> Vec<Self> {
        documents.iter().flat_map(Self::items_of).map(|item| Self::of(kustomization, item)).collect()
    }

    pub(super) fn items_of(kustomization: &Value) -> impl Iterator<Item = &Value> {
        ["patches", "patchesJson6902", "patchesStrategicMerge"].into_iter().filter_map(|key| kustomization[key].as_array()).flatten()
    }

    pub(super) fn of(kustomization: &str, item: &Value) -> Self {
        let relative = item["path"].as_str().or(item.as_str()).filter(|path| !path.contains(['\n', ':']));
        let target = &item["target"];
        let [kind, name] = ["kind", "name"].map(|key| target[key].as_str().filter(|text| is_plain_name(text)).map(str::to_owned));
        Self {
            file: relative.and_then(|path| path_from(kustomization, path)).unwrap_or_else(|| kustomization.to_owned()),
            has_target: target.is_object(),
            is_wide: target.is_object() && name.is_none(),
            kind,
            name,
            inline: item["patch"].as_str().map(slots_of_versions),
        }
    }

    pub(super) fn has_inline_version(&self) -> bool {
        self.inline.as_ref().is_some_and(|slots| !slots.is_empty())
    }

    /// Whether a key of its file with this slot can be its own.
    pub(crate) fn may_have(&self, slot: &str) -> bool {
        self.inline.as_ref().is_none_or(|slots| slots.contains(slot))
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
            one.versions = slots_of_versions(one.item["patch"].as_str().or(in_file).unwrap_or_default());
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
