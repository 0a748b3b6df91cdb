//! Finds the edits that would have no effect, or half an effect. A round and the plan of a promotion both ask here.

mod entries;
mod environments;
mod layers;
mod needed_files;
pub(crate) mod overlays;
pub(crate) mod patches;
mod resources;
mod templates;
mod uses;

use api::doubts::{Code, Doubt, Doubts};
use edits::images::is_image_tag;
use edits::{Action, Edit, Step};
use model::decide::values::{Kept, values_of};
use model::paths::{SERVICES_FILE, folders_above};
use model::request::{ChangedPlace, FileEdit};
use serde_json::Value;

use crate::app_version::is_empty;
use crate::file::File;
use crate::file_names::CHART;
use crate::leaves::{self, keys_of, name_of};
use crate::markers::{MARKER, is_marked};
use crate::outline::kustomize_image;
pub use environments::Environments;
pub(crate) use environments::tag_of;
pub use layers::Layers;
pub use overlays::Overlay;
pub use resources::{Resources, inputs_of};
pub use templates::{FollowedChart, UnreadTags};
pub(crate) use templates::{chart_ignores, prints_other_number};
pub(crate) use uses::Use;
pub use uses::{is_of_one_service, other_uses};

/// A version that Flux ignores if a key beside it has a certain value.
struct Ignored {
    /// The last keys of its place.
    version: &'static [&'static str],
    beside: &'static [&'static str],
    /// Empty: any value.
    values: &'static [&'static str],
    why: &'static str,
}

static IGNORED: [Ignored; 2] = [
    Ignored { version: &["spec", "ref", "tag"], beside: &["semver"], values: &[], why: "semver stands beside it; remove one of them" },
    Ignored {
        version: &["spec", "chart", "spec", "version"],
        beside: &["sourceRef", "kind"],
        values: &["GitRepository", "Bucket"],
        why: "the chart comes from Git or from a bucket; change the revision of that source instead",
    },
];

/// The doubts that one file shows. `file` has its text after the edits.
pub fn of_edits(file: &File<'_>, edits: &[&Edit]) -> Doubts {
    let setting = edits.iter().filter(|edit| matches!(edit.action, Action::Set(_)));
    setting.flat_map(|edit| [overwritten(file, edit), ignored_field(file, edit, &[file])]).flatten().collect()
}

/// For a sender who may not read the file with the cause. All causes have this one sentence.
fn unexplained(FileEdit { path, edit }: &FileEdit) -> Doubt {
    Code::NotCompared.because(format!(
        "no environment would get {} for sure; a person who may read all files of the service sees the cause with --dry-run",
        ChangedPlace(Some(edit)).in_words(path)
    ))
}

pub(crate) fn overwritten(file: &File<'_>, place: &Edit) -> Option<Doubt> {
    is_marked(file, place).then(|| {
        Code::Overwritten.because(format!(
            "Flux also writes {}, and a hold does not stop it; remove the comment with {MARKER}, or first run `flux suspend image update`",
            ChangedPlace(Some(place)).in_words(file.path)
        ))
    })
}

fn ignorable(place: &Edit) -> Option<&'static Ignored> {
    let keys = keys_of(&place.at);
    IGNORED.iter().find(|field| keys.ends_with(field.version))
}

/// Whether another file can make Flux ignore the value of this edit, as the base does for its patch.
fn may_be_ignored(edit: &Edit) -> bool {
    matches!(edit.action, Action::Set(_)) && ignorable(edit).is_some()
}

/// `layers` are the files of the environment, with `file`. A later one overrides an earlier one.
pub(crate) fn ignored_field(file: &File<'_>, place: &Edit, layers: &[&File<'_>]) -> Option<Doubt> {
    let field = ignorable(place)?;
    let (_, map) = place.at.split_last()?;
    let steps = field.beside.iter().map(|key| Step::Key((*key).to_owned()));
    let beside = Edit { at: map.iter().cloned().chain(steps).collect(), ..place.clone() };

    let object = if layers.len() > 1 { object_at(file, place) } else { None };
    let in_layer = |layer: &&File<'_>| {
        if layer.path == file.path {
            return file.raw_value(&beside).ok()?;
        }
        let document = layer.documents().ok()?.iter().find(|document| object.is_some() && name_of(document) == object)?;
        let mut keys = field.version[..field.version.len() - 1].iter().chain(field.beside);
        keys.try_fold(document, |map, key| map.get(key)).cloned()
    };
    let found = layers.iter().rev().find_map(in_layer)?;

    let is_ignored = found.as_str().is_some_and(|text| !text.is_empty() && (field.values.is_empty() || field.values.contains(&text)));
    let named = ChangedPlace(Some(place)).in_words(file.path);
    is_ignored.then(|| Code::IgnoredField.because(format!("Flux ignores {named}, because {}", field.why)))
}

/// `Kind/name` of the object that has the value.
fn object_at(file: &File<'_>, place: &Edit) -> Option<String> {
    let mut object = None;
    leaves::visit(file.documents().ok()?, file.format, &mut |leaf| {
        if edits::collide(&leaf.place(None), place) {
            object = leaf.object.map(str::to_owned);
        }
    });
    object
}

/// Whether the edit removes the tag of an image, or makes it empty.
pub fn clears_tag(edit: &Edit) -> bool {
    let (old, new) = values_of(edit);
    is_image_tag(&edit.at) && kustomize_image(edit).is_none() && old != new && (new == Kept::Missing || is_empty(&new))
}

/// Whether the file has a digest beside this tag. Then the tag decides nothing.
pub fn has_digest(file: &File<'_>, tag: &Edit) -> bool {
    let Some((_, above)) = tag.at.split_last() else { return false };
    let Ok(Some(Value::Object(members))) = file.raw_value(&Edit { at: above.to_vec(), ..tag.clone() }) else { return false };
    members.iter().any(|(key, value)| {
        let beside = Edit { at: [above, &[Step::Key(key.clone())]].concat(), ..tag.clone() };
        edits::belong_together(&beside, tag) && value.as_str().is_some_and(|digest| !digest.is_empty())
    })
}

/// The places of a chart whose values this file may be.
pub fn charts_around(path: &str) -> Vec<String> {
    folders_above(path).map(|folder| format!("{folder}/{CHART}")).chain([CHART.to_owned()]).collect()
}

/// The doubt of a rollback that [`clears_tag`]. `results` has what each environment then gets for that key.
pub fn empty_tag(file: &FileEdit, results: &[Kept], has_chart: bool) -> Option<Doubt> {
    let is_unknown = |result: &Kept| is_empty(result) || has_chart && *result == Kept::Missing;
    results.iter().any(is_unknown).then(|| {
        Code::EmptyTag.because(format!(
            "{} would have no value, so Helm would take a default such as the present appVersion of its chart, which may never have \
             run there; choose the version with `muster set --hold`. Muster knows that default only for the main chart of a \
             service whose values.yaml is in {SERVICES_FILE}",
            ChangedPlace(Some(&file.edit)).in_words(&file.path)
        ))
    })
}

#[cfg(test)]
mod tests;
