//! Follows the resources of a kustomization, also into files that the layout does not name. They show whether an entry of `images` matches.

use std::collections::BTreeSet;

use api::doubts::Doubt;
use edits::Format;
use model::request::FileEdit;
use model::secrets::Patterns;
use places::Places;

use super::entries::{idle_entry, matches_nothing};
use super::overlays::documents_of;
use super::patches::Patch;
use crate::file::File;
use crate::file_names::{KUSTOMIZATIONS, is_kustomization};
use crate::inheritance::Texts;
use crate::layout::path_from;
use crate::outline::{kustomize_image, resources_of};

/// Muster does not follow a kustomization with more resources and patches.
const INPUTS_MAX: usize = 100;

/// The paths at which a kustomization can have its resources, and then its patches. Empty for any other file.
pub fn inputs_of(path: &str, text: &str) -> Vec<String> {
    let documents = if is_kustomization(path) { documents_of(text) } else { Vec::new() };
    let resources = resources_of(&documents).filter(|resource| !resource.contains([':', '?']));

    let mut relative = Vec::new();
    for resource in resources {
        if Format::of(resource).is_some() {
            relative.push(resource.to_owned());
        } else {
            relative.extend(KUSTOMIZATIONS.map(|name| format!("{resource}/{name}")));
        }
    }
    let mut inputs: Vec<String> = relative.iter().filter_map(|relative| path_from(path, relative)).collect();
    inputs.extend(Patch::all_of(path, &documents).into_iter().map(|patch| patch.file).filter(|file| file != path));
    if inputs.len() > INPUTS_MAX { Vec::new() } else { inputs }
}

/// One kustomization with all that it builds on.
pub struct Resources<'r> {
    kustomization: String,
    files: Vec<File<'r>>,
    /// Of these files. They also have the paths that do not exist.
    inputs: BTreeSet<String>,
}

impl<'r> Resources<'r> {
    /// `texts` has the kustomization, and those of its inputs that exist, at each depth.
    pub fn of(path: &str, texts: &'r Texts, places: &'r Places) -> Self {
        let mut resources = Self { kustomization: path.to_owned(), files: Vec::new(), inputs: BTreeSet::new() };
        resources.add(path, texts, places);
        resources
    }

    fn add(&mut self, path: &str, texts: &'r Texts, places: &'r Places) {
        let Some((path, Ok(text))) = texts.get_key_value(path) else { return };
        for input in inputs_of(path, text) {
            if input != self.kustomization && self.inputs.insert(input.clone()) {
                self.add(&input, texts, places);
            }
        }
        self.files.push(File::new(path, text, places, Patterns::NONE, None));
    }

    pub(crate) fn paths(&self) -> BTreeSet<String> {
        self.inputs.clone()
    }

    /// Whether Muster is sure that no container has an image with this name.
    pub(crate) fn lack(&self, image: &str) -> bool {
        matches_nothing(image, &self.kustomization, &Vec::from_iter(&self.files))
    }

    /// A doubt if the edit sets an entry that matches no container. It names no other file, because the sender may not be allowed to read it.
    pub fn doubt(&self, file: &FileEdit) -> Option<Doubt> {
        self.lack(kustomize_image(&file.edit)?).then(|| idle_entry(file))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_meets_the_new_names_of_the_entries_before_it() {
        let places = Places::of_path_template("access/{target_key}/{subject_id}.json");
        let lacks_new_name = |entries: [&str; 2]| {
            let kustomization = format!("resources: [pod.yaml]\nimages: [{}]", entries.join(", "));
            let files = [("kustomization.yaml", kustomization), ("pod.yaml", "spec: {containers: [{image: app}]}".to_owned())];
            let texts = Texts::from(files.map(|(path, text)| (path.to_owned(), Ok(text))));
            Resources::of("kustomization.yaml", &texts, &places).lack("r/web")
        };
        let (renaming, tagging) = ("{name: app, newName: r/web}", "{name: r/web, newTag: v2}");
        assert_eq!([[renaming, tagging], [tagging, renaming]].map(lacks_new_name), [false, true]);
    }

    #[test]
    fn two_bases_can_give_a_shared_image_two_names() {
        let renaming = |name: &str| format!("resources: [../generic]\nnamePrefix: {name}-\nimages: [{{name: app, newName: r/{name}}}]");
        let pod = "kind: Pod\nmetadata: {name: app}\nspec: {containers: [{name: app, image: app}]}";
        let files = [
            ("generic/kustomization.yaml", "resources: [pod.yaml]".to_owned()),
            ("generic/pod.yaml", pod.to_owned()),
            ("web/kustomization.yaml", renaming("web")),
            ("worker/kustomization.yaml", renaming("worker")),
            ("prd/kustomization.yaml", "resources: [../web, ../worker]".to_owned()),
        ];
        let texts = Texts::from(files.map(|(path, text)| (path.to_owned(), Ok(text))));
        let places = Places::of_path_template("access/{target_key}/{subject_id}.json");
        let resources = Resources::of("prd/kustomization.yaml", &texts, &places);
        assert_eq!(["r/web", "r/worker", "r/wrker"].map(|image| resources.lack(image)), [false, false, true]);
    }
}
