//! Finds the entries of Kustomize's `images` that a replacement or a component of their kustomization makes useless.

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
    /// The paths at which its components can have their kustomizations.
    pub components: Vec<String>,
}

fn items<'d>(documents: &'d [Value], key: &'d str) -> impl Iterator<Item = &'d Value> {
    documents.iter().filter_map(move |root| root[key].as_array()).flatten()
}

fn documents_of(text: &str) -> Vec<Value> {
    edits::documents_resolved("", text, Some(Format::Yaml)).unwrap_or_default()
}

/// Whether it writes the tag of a container from something else than an image. Kustomize does that after `images`.
pub(crate) fn replaces_tags(kustomization: &[Value]) -> bool {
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

impl Overlay {
    pub fn has_entry(FileEdit { path, edit }: &FileEdit) -> bool {
        is_kustomization(path) && matches!(edit.action, Action::Set(_)) && kustomize_image(edit).is_some()
    }

    pub fn of(path: &str, text: &str) -> Self {
        // Most have neither, and a large one takes long to parse.
        let documents = if text.contains("components") || text.contains("replacements") { documents_of(text) } else { Vec::new() };
        let folders = items(&documents, "components").filter_map(Value::as_str).filter(|folder| !folder.contains([':', '?']));
        let files = folders.flat_map(|folder| KUSTOMIZATIONS.map(|name| path_from(path, &format!("{folder}/{name}"))));
        Self { components: files.flatten().collect(), replaces_tags: replaces_tags(&documents) }
    }

    /// `texts` has its components. The sender may not be allowed to read them, so the doubt names none.
    pub fn doubt(&self, path: &str, entry: &Edit, texts: &Texts) -> Option<Doubt> {
        let name = kustomize_image(entry)?;
        let renames = |text: &str| {
            items(&documents_of(text), "images")
                .any(|image| image["name"] == name && image["newName"].as_str().is_some_and(|new| new != name))
        };
        let place = ChangedPlace(Some(entry)).in_words(path);
        if self.components.iter().filter_map(|component| texts.get(component)?.as_deref().ok()).any(renames) {
            return Some(
                Code::IgnoredField.because(format!("{place} matches no image, because a component renames it; write the new name there")),
            );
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
