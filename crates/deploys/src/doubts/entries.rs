//! Finds the entries of Kustomize's `images` that match no container of their environment.

use std::collections::BTreeMap;

use api::doubts::{Code, Doubt};
use edits::Format;
use edits::images::ImageRef;
use model::request::{ChangedPlace, FileEdit};
use serde_json::Value;

use super::overlays::documents_of;
use super::patches::{Patch, has_unlisted_resources};
use crate::file::File;
use crate::file_names::is_kustomization;
use crate::layout::folder_of;
use crate::leaves::name_of;
use crate::outline::{new_names, resources_of};

/// With one of these, a kustomization can get images from elsewhere.
const OTHER_SOURCES: [&str; 6] = ["components", "configurations", "generators", "helmCharts", "replacements", "transformers"];

fn has_name(image: &Value, name: &str) -> bool {
    image.as_str().is_some_and(|image| ImageRef::of(image).name == name)
}

/// The name of each image, by its object and its place there.
type Images<'i> = BTreeMap<String, &'i str>;

/// A patch replaces the image at the same place. A list item counts by its name, as it does for Kustomize.
fn add_images<'i>(value: &'i Value, at: &str, images: &mut Images<'i>) {
    for (number, item) in value.as_array().into_iter().flatten().enumerate() {
        add_images(item, &format!("{at}[{}]", item["name"].as_str().map_or_else(|| number.to_string(), str::to_owned)), images);
    }
    for (key, member) in value.as_object().into_iter().flatten() {
        match member.as_str() {
            Some(image) if key == "image" => drop(images.insert(at.to_owned(), ImageRef::of(image).name)),
            Some(_) => {}
            None => add_images(member, &format!("{at}.{key}"), images),
        }
    }
}

/// The images that the entry `name` of the kustomization `path` meets. A kustomization comes after the other files of its folder.
fn images_at<'i>(path: &str, name: &str, layers: &[&'i File<'_>]) -> Images<'i> {
    let mut ordered = layers.to_vec();
    let last_of_folder = |file: &File<'_>| layers.iter().rposition(|other| folder_of(other.path) == folder_of(file.path));
    ordered.sort_by_key(|file| (last_of_folder(file), is_kustomization(file.path)));

    let mut images = Images::new();
    for file in ordered {
        for (number, root) in file.documents().unwrap_or_default().iter().enumerate() {
            if is_kustomization(file.path) {
                let entries =
                    root["images"].as_array().into_iter().flatten().take_while(|entry| file.path != path || entry["name"] != name);
                for (old, new) in entries.filter_map(|entry| entry["name"].as_str().zip(entry["newName"].as_str())) {
                    images.values_mut().filter(|name| **name == old).for_each(|name| *name = new);
                }
            } else {
                let object = name_of(root).unwrap_or_else(|| format!("{} {number}", file.path));
                add_images(root, &format!("{object} {}", root["metadata"]["namespace"]), &mut images);
            }
        }
        if file.path == path {
            break;
        }
    }
    images
}

/// The number of containers among `objects` to which this item of `patches` gives an image with another name.
fn renamed_by(kustomization: &str, item: &Value, objects: &[&Value], name: &str) -> usize {
    let patch = Patch::of(kustomization, item);
    let documents = documents_of(item["patch"].as_str().unwrap_or_default());
    let targets = || objects.iter().filter(|object| name_of(object).is_some_and(|object| patch.names(&object)));

    let operations = documents.iter().filter_map(Value::as_array).flatten();
    let paths = operations.filter(|operation| operation["value"].is_string()).filter_map(|operation| operation["path"].as_str());
    paths.map(|path| targets().filter(|object| object.pointer(path).is_some_and(|image| has_name(image, name))).count()).sum()
}

fn has_several_bases(file: &File<'_>) -> bool {
    let folders = resources_of(file.documents().unwrap_or_default()).filter(|resource| Format::of(resource).is_none());
    is_kustomization(file.path) && folders.count() > 1
}

pub(super) fn idle_entry(FileEdit { path, edit }: &FileEdit) -> Doubt {
    Code::IgnoredField.because(format!("{} matches no image; correct the name of that entry", ChangedPlace(Some(edit)).in_words(path)))
}

/// Whether Muster knows all objects of the environment, and none has an image with this name when `path` applies its entries.
pub(super) fn matches_nothing(name: &str, path: &str, layers: &[&File<'_>]) -> bool {
    let is_plain = !name.contains(['*', '[', '(']) && ImageRef::of(name).name == name;
    if !is_plain || has_unlisted_resources(layers) || layers.iter().any(|file| file.documents().is_err()) {
        return false;
    }
    let (kustomizations, others): (Vec<&File<'_>>, Vec<&File<'_>>) = layers.iter().copied().partition(|file| is_kustomization(file.path));
    let objects: Vec<&Value> = others.iter().flat_map(|file| file.documents().unwrap_or_default()).collect();

    let mut renamed = 0;
    let mut has_resources = false;
    for file in kustomizations {
        let documents = file.documents().unwrap_or_default();
        let may_add_image = |patch: &Patch| {
            let own = layers.iter().find(|other| other.path == patch.file);
            // A file of operations has the image in a key `value`.
            own.is_none_or(|own| own.path != file.path && own.text.contains(name))
        };
        if Patch::all_of(file.path, documents).iter().any(may_add_image) {
            return false;
        }

        for root in documents {
            let items = Vec::from_iter(Patch::items_of(root));
            let names_image = |item: &&Value| item["patch"].as_str().or(item.as_str()).is_some_and(|text| text.contains(name));
            // The entries of a component also meet the objects of the kustomization that uses it.
            if root["kind"] == "Component" || OTHER_SOURCES.iter().any(|key| !root[*key].is_null()) || items.iter().any(names_image) {
                return false;
            }

            has_resources |= !root["resources"].is_null() || !root["bases"].is_null();
            if file.path == path {
                renamed += items.iter().map(|item| renamed_by(path, item, &objects, name)).sum::<usize>();
            }
        }
    }
    // Each base can rename the images of a shared one, so their order says nothing.
    if layers.iter().any(|file| has_several_bases(file)) {
        let has_new_name = |file: &File<'_>| new_names(file.documents().unwrap_or_default()).values().any(|new| new == name);
        return layers.iter().all(|file| if file.path == path { !has_new_name(file) } else { !file.text.contains(name) });
    }
    has_resources && images_at(path, name, layers).values().filter(|image| **image == name).count() <= renamed
}
