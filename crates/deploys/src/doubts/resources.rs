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
pub struct Resources<'r>(Vec<File<'r>>);

impl<'r> Resources<'r> {
    /// `texts` has the kustomization, and those of its inputs that exist, at each depth.
    pub fn of(path: &str, texts: &'r Texts, places: &'r Places) -> Self {
        let mut resources = Self(Vec::new());
        resources.add(path, texts, places, &mut BTreeSet::new());
        resources
    }

    fn add(&mut self, path: &str, texts: &'r Texts, places: &'r Places, seen: &mut BTreeSet<&'r str>) {
        let Some((path, Ok(text))) = texts.get_key_value(path) else { return };
        if seen.insert(path) {
            inputs_of(path, text).iter().for_each(|input| self.add(input, texts, places, seen));
            self.0.push(File::new(path, text, places, Patterns::NONE, None));
        }
    }

    /// A doubt if the edit sets an entry that matches no container. It names no other file, because the sender may not be allowed to read it.
    pub fn doubt(&self, file: &FileEdit) -> Option<Doubt> {
        matches_nothing(kustomize_image(&file.edit)?, &file.path, &Vec::from_iter(&self.0)).then(|| idle_entry(file))
    }
}
