//! Compares the names of the image or the chart in both environments. A promotion never copies a name.

use edits::images::KeyKind;
use edits::{Edit, Step};
use model::decide::values::Kept;
use model::decide::values::stages::stage;
use model::request::ChangedPlace;
use model::request::FileEdit;

use super::Direction;
use super::files::read_last;
use super::hidden::quoted;
use super::pairs::{Pair, Version};
use crate::file::Files;
use crate::leaves::{item, keys_of, place_at};
use crate::outline::{is_set_by_kustomize, kustomize_image};

/// A name that differs.
pub(super) struct OtherName {
    /// `image.repository is a/cart in staging, and b/cart in prod`
    pub words: String,
    /// More than the registry, the account and the environment differs.
    pub is_other_image: bool,
}

pub(super) fn other_names(version: &Version, files: &Files<'_>, direction: Direction<'_>) -> Vec<OtherName> {
    let Direction { from, to } = direction;
    let tags = version.pair.tags();
    let is_chart = matches!(KeyKind::of_place(&tags.to.edit.at), KeyKind::Version | KeyKind::Revision);

    let mut names = Vec::new();
    for (in_source, in_destination) in edits::name_places(&tags.from.edit).into_iter().zip(edits::name_places(&tags.to.edit)) {
        let source = name_at(&in_source, &tags.from, &version.sides[0], files);
        let destination = name_at(&in_destination, &tags.to, &version.sides[1], files);
        if source == destination {
            continue;
        }

        let last_key = keys_of(&in_destination.at).last().map(|key| key.to_lowercase()).unwrap_or_default();
        let is_address = last_key.ends_with("registry") || is_chart && last_key != "chart";
        let is_other = source.as_ref().zip(destination.as_ref()).is_some_and(|(a, b)| own_words(a, direction) != own_words(b, direction));

        let key = ChangedPlace(Some(&in_destination)).key();
        let shown = |name: Option<String>, tag: &FileEdit, edit: Edit| match name {
            Some(name) => quoted(&Kept::Value(name.into()), &FileEdit { path: tag.path.clone(), edit }, files),
            None => "not set".to_owned(),
        };
        let (source, destination) = (shown(source, &tags.from, in_source), shown(destination, &tags.to, in_destination));
        names.push(OtherName {
            words: format!("{key} is {source} in {from}, and {destination} in {to}"),
            is_other_image: is_other && !is_address,
        });
    }
    names
}

/// The name of the image with this tag, without a key that has only its registry. `paths` are the files of its environment.
pub(crate) fn image_at(place: &FileEdit, paths: &[String], files: &Files<'_>) -> Option<String> {
    let tag = Pair { from: place.clone(), to: place.clone() }.tags().to;
    let is_registry = |name: &Edit| keys_of(&name.at).last().is_some_and(|key| key.to_lowercase().ends_with("registry"));
    edits::name_places(&tag.edit).iter().filter(|name| !is_registry(name)).find_map(|name| name_at(name, &tag, paths, files))
}

/// The name that wins among the files of an environment.
pub(super) fn name_at(place: &Edit, tag: &FileEdit, paths: &[String], files: &Files<'_>) -> Option<String> {
    // A whole image has its name in the same text.
    let is_in_text = keys_of(&place.at).last() == Some(&edits::NAME);
    let value_at = |edit: Edit, paths: &[String]| read_last(&FileEdit { path: tag.path.clone(), edit }, paths, files)?.1.in_words();
    let name = value_at(place.clone(), if is_in_text { std::slice::from_ref(&tag.path) } else { paths });
    let name = name.or_else(|| kustomize_image(&tag.edit).map(str::to_owned))?;
    if !is_in_text || !is_set_by_kustomize(&tag.edit) {
        return Some(name);
    }

    let new_name = place_at(vec![Step::Key("images".to_owned()), item("name", &name), Step::Key("newName".to_owned())]);
    value_at(new_name, paths).or(Some(name))
}

/// The words behind the last slash, without the names of environments.
fn own_words<'n>(name: &'n str, Direction { from, to }: Direction<'_>) -> Vec<&'n str> {
    let last = name.trim_end_matches('/').rsplit('/').next().unwrap_or(name);
    last.split(['-', '_', '.']).filter(|word| stage(word).is_none() && ![from, to].contains(word)).collect()
}
