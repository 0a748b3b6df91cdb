//! Reads the components and resources of kustomizations, to find the entries of `images` that have no effect.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::Doubt;
use deploys::doubts::{Overlay, Resources, inputs_of};
use deploys::inheritance::Texts;
use deploys::outline::Outline;
use model::request::FileEdit;
use places::Places;

use crate::contents::texts_at;
use crate::forge::{At, ForgeResult};

/// Muster follows the bases of a kustomization so deep.
const DEPTH_MAX: usize = 6;

/// Each edit comes with a number and the text of its file, and each doubt has that number. `written` has the new texts of the same batch.
///
/// # Errors
/// The forge did not answer.
pub async fn useless_entries(
    at: At<'_>,
    places: &Places,
    mut edits: Vec<(usize, &FileEdit, &str)>,
    written: &Texts,
) -> ForgeResult<Vec<(usize, Doubt)>> {
    edits.retain(|(_, file, _)| Overlay::has_entry(file));
    let edited: BTreeMap<&String, &str> = edits.iter().map(|(_, file, text)| (&file.path, *text)).collect();
    let overlays: BTreeMap<_, _> = edited.iter().map(|(path, text)| (*path, Overlay::of(path, text))).collect();
    let components = texts_at(at, &overlays.values().flat_map(|overlay| &overlay.components).cloned().collect()).await?;

    let kustomizations = edited.iter().map(|(path, text)| ((*path).clone(), Ok((*text).to_owned()))).collect();
    let texts = with_inputs(at, kustomizations, written).await?;
    let resources: BTreeMap<_, _> = overlays.keys().map(|path| (*path, Resources::of(path, &texts, places))).collect();

    let mut doubts = Vec::new();
    for (number, file @ FileEdit { path, edit }, _) in &edits {
        let doubt = overlays[path].doubt(path, edit, &components).or_else(|| resources[path].doubt(file));
        doubts.extend(doubt.map(|doubt| (*number, doubt)));
    }
    Ok(doubts)
}

/// These kustomizations, and all that they build on.
async fn with_inputs(at: At<'_>, mut new: Texts, written: &Texts) -> ForgeResult<Texts> {
    let mut all = Texts::new();
    for _ in 0..DEPTH_MAX {
        for (path, text) in &mut new {
            if let Some(written) = written.get(path) {
                text.clone_from(written);
            }
        }
        let inputs: BTreeSet<String> = new.iter().flat_map(|(path, text)| inputs_of(path, text.as_deref().unwrap_or_default())).collect();
        all.append(&mut new);
        new = texts_at(at, &inputs.into_iter().filter(|path| !all.contains_key(path)).collect()).await?;
    }
    Ok(all)
}

/// Adds to each outline what other files do to its entries. Only a kustomization with entries costs calls.
///
/// # Errors
/// The forge did not answer.
pub async fn read_overlays(at: At<'_>, places: &Places, mut outlines: Vec<(&String, &mut Outline)>) -> ForgeResult<()> {
    outlines.retain(|(_, outline)| outline.has_entries());
    let components = texts_at(at, &outlines.iter().flat_map(|(_, outline)| &outline.components).cloned().collect()).await?;
    let kustomizations = texts_at(at, &outlines.iter().map(|(path, _)| (*path).clone()).collect()).await?;
    let texts = with_inputs(at, kustomizations, &Texts::new()).await?;

    for (path, outline) in outlines {
        outline.read_components(&components);
        outline.read_resources(&Resources::of(path, &texts, places));
    }
    Ok(())
}
