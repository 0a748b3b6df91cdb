//! What a promotion takes from the table about the files of a declared version.

use edits::images::KeyKind;
use edits::{Edit, Step};
use model::decide::values::Kept;
use model::request::FileEdit;

use super::copied::is_set;
use super::pairs::place_of;
use crate::file_names::is_kustomization;
use crate::leaves::{item, keys_of, place_at};
use crate::outline::{is_set_by_kustomize, kustomize_image};
use crate::table::{Cell, Layers, Table};
use crate::versions::whole_value;

#[derive(Debug)]
pub(super) struct Layered {
    pub value: LayeredKey,
    /// The digest beside the tag, or the tag beside the digest.
    pub partner: LayeredKey,
    /// The files of the destination into which a promotion may write.
    pub own_files: Vec<String>,
    pub object: Option<String>,
    pub image: Option<String>,
    /// No other container with this image needs another version.
    pub may_set_image: bool,
    /// The destination gets the value from a file that is not its own.
    pub is_inherited: bool,
    /// For the source and for the destination: the key `appVersion`, if its empty tag stands for that.
    pub followed: [Option<FileEdit>; 2],
    /// In all regions of the source: the places that have the version, or that would override it.
    pub deciding_in_source: Vec<FileEdit>,
    pub has_one_source: bool,
}

/// One key in all files of the source and of the destination.
#[derive(Debug, Clone, Default)]
pub(super) struct LayeredKey {
    /// For each side, the place that wins. `None`: no file has the key.
    pub winners: [Option<FileEdit>; 2],
    /// For each side, all its places. A later one overrides an earlier one.
    pub places: [Vec<FileEdit>; 2],
    /// Without its winner, the destination would get an earlier value.
    pub covers_value: bool,
    /// The other environments, each with the files from which a new value would reach it.
    pub followers: Vec<(String, Vec<String>)>,
}

impl LayeredKey {
    pub fn of(table: &Table, sides: [Option<&Layers>; 2], followers: Vec<(String, Vec<String>)>) -> Self {
        let keys = &table.known.keys;
        let winner = |layers: &Layers| if keys[layers.winner].value == Kept::Missing { None } else { place_of(&keys[layers.winner]) };
        let places = |layers: &Layers| layers.keys.iter().filter_map(|key| place_of(&keys[*key])).collect::<Vec<_>>();
        let covers_value = |layers: &Layers| {
            let mut earlier = layers.overridden().iter().map(|key| &keys[*key].value);
            earlier.rfind(|value| **value != Kept::Missing).is_some_and(is_set)
        };
        Self {
            winners: sides.map(|side| side.and_then(winner)),
            places: sides.map(|side| side.map(places).unwrap_or_default()),
            covers_value: sides[1].is_some_and(covers_value),
            followers,
        }
    }

    /// An environment with a tag may have followed the `appVersion` of its chart before. So that key is its earliest place.
    pub fn with_charts(mut self, table: &Table, cells: [Option<&Cell>; 2]) -> Self {
        for (places, cell) in self.places.iter_mut().zip(cells) {
            let Some(cell) = cell.filter(|cell| KeyKind::of(&table.key(cell).name) == KeyKind::Tag) else { continue };
            if let Some(place) = cell.app_version.and_then(|key| place_of(&table.known.keys[key])) {
                places.insert(0, place);
            }
        }
        self
    }
}

impl Layered {
    pub fn with_sources(mut self, table: &Table, cells: &[&Cell]) -> Self {
        self.has_one_source = cells.len() == 1;
        for cell in cells {
            let Some(written) = place_of(table.written_key(cell)) else { continue };
            let files = &cell.chain.files;
            let later = self.places_in(&files[files.iter().position(|path| *path == written.path).unwrap_or(0)..], &written);
            let followed = cell.followed_key().and_then(|key| place_of(&table.known.keys[key]));
            self.deciding_in_source.extend(followed.into_iter().chain([written]).chain(later));
        }
        self
    }

    /// The place by which each of these files would override the value at `place`.
    pub fn places_in(&self, paths: &[String], place: &FileEdit) -> Vec<FileEdit> {
        let in_file = |path: &String| {
            let at = match &self.image {
                Some(image) if is_kustomization(path) && is_set_by_kustomize(&place.edit) && kustomize_image(&place.edit).is_none() => {
                    let key = if keys_of(&place.edit.at).last() == Some(&"digest") { "digest" } else { "newTag" };
                    vec![Step::Key("images".to_owned()), item("name", image), Step::Key(key.to_owned())]
                }
                _ => whole_value(&place.edit.at).to_vec(),
            };
            FileEdit { path: path.clone(), edit: Edit { format: place.edit.format, ..place_at(at) } }
        };
        paths.iter().filter(|path| **path != place.path).map(in_file).collect()
    }
}
