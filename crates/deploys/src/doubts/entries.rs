//! Finds the entries of Kustomize's `images` that match no container of their environment.

use edits::Format;
use edits::images::ImageRef;
use serde_json::Value;

use super::patches::{Patch, has_unlisted_resources};
use crate::file::File;
use crate::file_names::is_kustomization;
use crate::leaves::name_of;

/// With one of these, a kustomization can get images from elsewhere.
const OTHER_SOURCES: [&str; 6] = ["components", "configurations", "generators", "helmCharts", "replacements", "transformers"];

fn has_name(image: &Value, name: &str) -> bool {
    image.as_str().is_some_and(|image| ImageRef::of(image).name == name)
}

/// The number of images with this name, also of those that get it by a new name.
fn count(value: &Value, name: &str) -> usize {
    match value {
        Value::Array(items) => items.iter().map(|item| count(item, name)).sum(),
        Value::Object(members) => {
            let own = ["image", "newName"].into_iter().filter(|key| has_name(&value[*key], name)).count();
            own + members.values().map(|member| count(member, name)).sum::<usize>()
        }
        _ => 0,
    }
}

/// The number of containers among `objects` to which this item of `patches` gives an image with another name.
fn renamed_by(kustomization: &str, item: &Value, objects: &[&Value], name: &str) -> usize {
    let patch = Patch::of(kustomization, item);
    let text = item["patch"].as_str().unwrap_or_default();
    let documents = edits::documents_resolved("", text, Some(Format::Yaml)).unwrap_or_default();
    let targets = || objects.iter().filter(|object| name_of(object).is_some_and(|object| patch.names(&object)));

    let operations = documents.iter().filter_map(Value::as_array).flatten();
    let paths = operations.filter(|operation| operation["value"].is_string()).filter_map(|operation| operation["path"].as_str());
    paths.map(|path| targets().filter(|object| object.pointer(path).is_some_and(|image| has_name(image, name))).count()).sum()
}

/// Whether Muster knows all objects of the environment, and none has an image with this name when `path` applies its entries.
pub(super) fn matches_nothing(name: &str, path: &str, layers: &[&File<'_>]) -> bool {
    let is_plain = !name.contains(['*', '[', '(']) && ImageRef::of(name).name == name;
    if !is_plain || has_unlisted_resources(layers) || layers.iter().any(|file| file.documents().is_err()) {
        return false;
    }
    let (kustomizations, others): (Vec<&File<'_>>, Vec<&File<'_>>) = layers.iter().copied().partition(|file| is_kustomization(file.path));
    let objects: Vec<&Value> = others.iter().flat_map(|file| file.documents().unwrap_or_default()).collect();

    let mut images: usize = objects.iter().map(|object| count(object, name)).sum();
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
            let items =
                ["patches", "patchesJson6902", "patchesStrategicMerge"].into_iter().filter_map(|key| root[key].as_array()).flatten();
            let items = Vec::from_iter(items);
            let names_image = |item: &&Value| item["patch"].as_str().or(item.as_str()).is_some_and(|text| text.contains(name));
            if OTHER_SOURCES.iter().any(|key| !root[*key].is_null()) || items.iter().any(names_image) {
                return false;
            }

            has_resources |= !root["resources"].is_null() || !root["bases"].is_null();
            if file.path == path {
                renamed += items.iter().map(|item| renamed_by(path, item, &objects, name)).sum::<usize>();
            } else {
                images += count(root, name);
            }
        }
    }
    has_resources && images <= renamed
}
