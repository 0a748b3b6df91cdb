//! Finds the entries of Kustomize's `images` that a replacement, a transformer or a component of their kustomization makes useless.

use std::collections::BTreeSet;

use api::doubts::{Code, Doubt};
use edits::{Action, Edit, Format};
use model::request::{ChangedPlace, FileEdit};
use serde_json::Value;

use crate::file_names::{KUSTOMIZATIONS, is_kustomization};
use crate::inheritance::Texts;
use crate::layout::path_from;
use crate::outline::kustomize_image;

/// What one kustomization does to the images beside its entries.
pub struct Overlay {
    replaces_tags: bool,
    /// The names of the entries whose images get a version from a later entry, under their new name.
    renamed_and_set: BTreeSet<String>,
    /// The transformers that it has itself.
    transformers: Vec<Value>,
    /// The files of its other transformers, and the paths at which its components can have their kustomizations.
    pub components: Vec<String>,
}

fn items<'d>(documents: &'d [Value], key: &'d str) -> impl Iterator<Item = &'d Value> {
    documents.iter().filter_map(move |root| root[key].as_array()).flatten()
}

pub(super) fn documents_of(text: &str) -> Vec<Value> {
    edits::documents_resolved("", text, Some(Format::Yaml)).unwrap_or_default()
}

/// Whether it writes the tag of a container from something else than an image. Kustomize does that after `images`.
fn replaces_tags(kustomization: &[Value]) -> bool {
    let is_image = |field: &Value| field.as_str().is_some_and(|field| field.ends_with(".image"));
    let writes_tag = |target: &Value| {
        let options = &target["options"];
        let is_tag =
            options["delimiter"].is_null() || options["delimiter"] == ":" && options["index"].as_u64().is_some_and(|index| index > 0);
        is_tag && target["fieldPaths"].as_array().is_some_and(|fields| fields.iter().any(is_image))
    };
    let from_others = items(kustomization, "replacements").filter(|item| !is_image(&item["source"]["fieldPath"]));
    from_others.filter_map(|item| item["targets"].as_array()).flatten().any(writes_tag)
}

/// The images to which a component gives another name. No later entry with the old name matches.
fn renamed(component: &[Value]) -> impl Iterator<Item = &str> {
    let names = items(component, "images").filter_map(|image| image["name"].as_str().zip(image["newName"].as_str()));
    names.filter(|(old, new)| old != new).map(|(old, _)| old)
}

fn renamed_and_set(kustomization: &[Value]) -> BTreeSet<String> {
    let mut set_later = BTreeSet::new();
    let mut names = BTreeSet::new();
    for entry in Vec::from_iter(items(kustomization, "images")).into_iter().rev() {
        let Some(name) = entry["name"].as_str() else { continue };
        if entry["newName"].as_str().is_some_and(|new| set_later.contains(new)) {
            names.insert(name.to_owned());
        }
        if !entry["newTag"].is_null() || !entry["digest"].is_null() {
            set_later.insert(name);
        }
    }
    names
}

/// The images to which these transformers give a version. Kustomize does that after `images`.
fn transformed(transformers: &[Value]) -> impl Iterator<Item = &str> {
    let images = transformers.iter().filter(|one| one["kind"] == "ImageTagTransformer").map(|one| &one["imageTag"]);
    images.filter(|image| !image["newTag"].is_null() || !image["digest"].is_null()).filter_map(|image| image["name"].as_str())
}

/// Those that exist.
fn documents_at(paths: &[String], texts: &Texts) -> Vec<Value> {
    paths.iter().filter_map(|path| texts.get(path)?.as_deref().ok()).flat_map(documents_of).collect()
}

/// The names of the entries that these components and transformers make useless.
pub(crate) fn useless_by(components: &[String], texts: &Texts) -> BTreeSet<String> {
    let documents = documents_at(components, texts);
    renamed(&documents).chain(transformed(&documents)).map(str::to_owned).collect()
}

impl Overlay {
    pub fn has_entry(FileEdit { path, edit }: &FileEdit) -> bool {
        is_kustomization(path) && matches!(edit.action, Action::Set(_)) && kustomize_image(edit).is_some()
    }

    pub fn of(path: &str, text: &str) -> Self {
        // Most have none of these, and a large one takes long to parse.
        let has_more = ["components", "replacements", "transformers", "newName"].iter().any(|key| text.contains(key));
        let documents = if has_more { documents_of(text) } else { Vec::new() };
        let (inline, in_files): (Vec<&str>, Vec<&str>) =
            items(&documents, "transformers").filter_map(Value::as_str).partition(|item| item.contains(':'));

        let folders = items(&documents, "components").filter_map(Value::as_str).filter(|folder| !folder.contains([':', '?']));
        let mut relative: Vec<String> = folders.flat_map(|folder| KUSTOMIZATIONS.map(|name| format!("{folder}/{name}"))).collect();
        relative.extend(in_files.into_iter().map(str::to_owned));
        Self {
            components: relative.iter().filter_map(|file| path_from(path, file)).collect(),
            transformers: inline.into_iter().flat_map(documents_of).collect(),
            replaces_tags: replaces_tags(&documents),
            renamed_and_set: renamed_and_set(&documents),
        }
    }

    /// The names of the entries that a replacement, an own transformer or a second entry may override.
    pub(crate) fn unsure_entries(&self, kustomization: &[Value]) -> BTreeSet<String> {
        let mut seen: BTreeSet<&str> = transformed(&self.transformers).collect();
        let names = items(kustomization, "images").filter_map(|image| image["name"].as_str());
        names.filter(|name| self.replaces_tags || !seen.insert(*name)).map(str::to_owned).collect()
    }

    /// `texts` has its components. The sender may not be allowed to read them, so the doubt names none.
    pub fn doubt(&self, path: &str, entry: &Edit, texts: &Texts) -> Option<Doubt> {
        let name = kustomize_image(entry)?;
        let components = documents_at(&self.components, texts);
        let place = ChangedPlace(Some(entry)).in_words(path);
        if renamed(&components).any(|image| image == name) {
            return Some(
                Code::IgnoredField.because(format!("{place} matches no image, because a component renames it; write the new name there")),
            );
        }

        if self.renamed_and_set.contains(name) {
            return Some(Code::Overridden.because(format!("a later entry with its new name overrides {place}; set the tag there")));
        }
        if transformed(&self.transformers).chain(transformed(&components)).any(|image| image == name) {
            return Some(Code::Overridden.because(format!("a transformer overrides {place}; set the tag there")));
        }
        self.replaces_tags.then(|| Code::Overridden.because(format!("a replacement in the same file may override {place}; set its source")))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn has_doubt(kustomization: &str, component: &str) -> bool {
        let entry = serde_json::from_value(json!({ "at": ["images", { "name": "r/shop" }, "newTag"], "set": "v2" })).expect("an edit");
        let texts = Texts::from([("shop/mirror/kustomization.yaml".to_owned(), Ok(component.to_owned()))]);
        let path = "shop/prd/kustomization.yaml";
        Overlay::of(path, kustomization).doubt(path, &entry, &texts).is_some()
    }

    #[test]
    fn only_a_component_that_renames_the_image_is_a_doubt() {
        let with = |image: &str| has_doubt("components: [../mirror]", &format!("images: [{image}]"));
        let images = ["{name: r/shop, newName: m/shop}", "{name: r/db, newName: m/db}", "{name: r/shop, newTag: v1}"];
        assert_eq!(images.map(with), [true, false, false]);
    }

    #[test]
    fn only_a_later_entry_with_the_new_name_is_a_doubt() {
        let (renaming, other) = ("{name: r/shop, newName: m/shop, newTag: v1}", "{name: m/shop, newTag: v3}");
        let lists = [[renaming, other], [other, renaming], [renaming, "{name: m/db, newTag: v3}"]];
        assert_eq!(lists.map(|list| has_doubt(&format!("images: [{}]", list.join(", ")), "")), [true, false, false]);
    }

    #[test]
    fn only_a_transformer_of_the_same_image_is_a_doubt() {
        let with = |name: &str| {
            has_doubt(
                "transformers: [../mirror/kustomization.yaml]",
                &format!("kind: ImageTagTransformer\nimageTag: {{name: {name}, newTag: t1}}"),
            )
        };
        assert_eq!(["r/shop", "r/db"].map(with), [true, false]);
    }

    #[test]
    fn only_a_replacement_that_writes_a_tag_from_elsewhere_is_a_doubt() {
        let with = |source: &str, target: &str, options: &str| {
            let targets = format!("[{{fieldPaths: [{target}], options: {options}}}]");
            has_doubt(&format!("replacements: [{{source: {{fieldPath: {source}}}, targets: {targets}}}]"), "")
        };
        let image = "spec.containers.0.image";
        assert!(with("data.tag", image, "{delimiter: ':', index: 1}") && with("data.tag", image, "null"));
        assert!(
            !with("data.host", image, "{delimiter: '/', index: 0}") && !with(image, image, "null") && !with("data.a", "data.b", "null")
        );
    }
}
