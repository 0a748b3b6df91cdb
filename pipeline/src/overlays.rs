//! Reads the components of kustomizations, to find the entries of `images` that have no effect.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::Doubt;
use deploys::doubts::Overlay;
use deploys::inheritance::Texts;
use deploys::outline::Outline;
use model::request::FileEdit;

use crate::contents::{file_ids, texts};
use crate::forge::{At, ForgeResult};

/// Each edit comes with a number and the text of its file, and each doubt has that number. Only a component costs a call.
///
/// # Errors
/// The forge did not answer.
pub async fn useless_entries(at: At<'_>, mut edits: Vec<(usize, &FileEdit, &str)>) -> ForgeResult<Vec<(usize, Doubt)>> {
    edits.retain(|(_, file, _)| Overlay::has_entry(file));
    let mut overlays = BTreeMap::new();
    for (_, file, text) in &edits {
        overlays.entry(&file.path).or_insert_with(|| Overlay::of(&file.path, text));
    }

    let components = read(at, overlays.values().flat_map(|overlay| &overlay.components).collect()).await?;

    let mut doubts = Vec::new();
    for (number, FileEdit { path, edit }, _) in &edits {
        doubts.extend(overlays[path].doubt(path, edit, &components).map(|doubt| (*number, doubt)));
    }
    Ok(doubts)
}

/// Adds to each outline what its components do to its entries. Only a component costs a call.
///
/// # Errors
/// The forge did not answer.
pub async fn read_components(at: At<'_>, outlines: Vec<&mut Outline>) -> ForgeResult<()> {
    let components = read(at, outlines.iter().flat_map(|outline| &outline.components).collect()).await?;
    for outline in outlines {
        outline.read_components(&components);
    }
    Ok(())
}

/// Those that exist.
async fn read(at: At<'_>, paths: BTreeSet<&String>) -> ForgeResult<Texts> {
    let ids = Vec::from_iter(file_ids(at, &Vec::from_iter(paths)).await?);
    let found = texts(at, &ids).await?;
    Ok(ids.into_iter().map(|(path, _)| path).zip(found).collect())
}
