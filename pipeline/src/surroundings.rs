//! The other files and folders that decide whether an edit has an effect: the layout, the files of its declared environments, and what
//! Helm or Kustomize reads with those.

use std::collections::{BTreeMap, BTreeSet};

use deploys::outline::Outline;
use model::paths::SERVICES_FILE;
use model::request::Change;
use shared::StoreError;
use shared::store::Store;

use crate::forge::ProjectRef;
use crate::service_layouts::{ServiceLayouts, outlines};

/// By the edited file.
#[derive(Default)]
pub(crate) struct Surroundings(BTreeMap<String, BTreeSet<String>>);

/// The files whose edits a doubt would stop.
pub(crate) fn checked_files<'c>(changes: impl IntoIterator<Item = &'c Change>) -> BTreeSet<&'c str> {
    let checked = changes.into_iter().filter(|change| change.sets_values() && !change.accepts_doubts());
    checked.flat_map(Change::edits).map(|file| file.path.as_str()).collect()
}

impl Surroundings {
    pub async fn read(store: &Store, project: &ProjectRef, edited: &BTreeSet<&str>) -> Result<Self, StoreError> {
        let mut found = Self::default();
        if edited.is_empty() {
            return Ok(found);
        }
        let layouts = ServiceLayouts::read(store).await?;
        let layout = layouts.of_branch(&project.path, &project.target_branch).and_then(|stored| stored.layout.as_ref());
        let Some(layout) = layout.filter(|layout| edited.iter().any(|path| layout.needs(path))) else { return Ok(found) };

        let outlines = outlines(store, &project.path, &project.target_branch).await?;
        let parts = layout.parts(&outlines.keys().map(String::as_str).chain(edited.iter().copied()).collect());
        for chain in parts.iter().flat_map(|part| &part.chains) {
            for path in chain.paths().filter(|path| edited.contains(path.as_str())) {
                let inputs = chain.paths().filter_map(|path| outlines.get(path)).flat_map(Outline::inputs);
                let own = found.0.entry(path.clone()).or_insert_with(|| [SERVICES_FILE.to_owned()].into());
                own.extend(chain.paths().chain(inputs).cloned().chain(chain.possible_charts()).chain(chain.possible_kustomizations()));
            }
        }
        Ok(found)
    }

    /// Without these files themselves.
    pub fn of(&self, edited: &BTreeSet<&str>) -> BTreeSet<String> {
        let all = edited.iter().filter_map(|path| self.0.get(*path)).flatten();
        all.filter(|path| !edited.contains(path.as_str())).cloned().collect()
    }
}
