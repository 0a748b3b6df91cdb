//! Reads what environments have inherited while their own files lacked a key, as far as one caller may read it.

use std::collections::{BTreeMap, BTreeSet};

use api::deploys::ChangedValue;
use deploys::rollback::Inheritance;
use deploys::table::Table;
use model::decide::values::changed::Landed;
use model::decide::values::gap::{Gap, Side};
use pipeline::service_layouts::{ServiceLayouts, StoredLayout};
use shared::StoreError;
use shared::read::sweep::branches::commits_after;
use shared::read::values::{HISTORY_MAX, rollbacks};
use shared::store::Store;

use super::view::View;
use crate::caller::sight::Sight;

/// By the partition of a gap.
#[derive(Default)]
pub(super) struct InheritedValues(BTreeMap<String, Inheritance>);

impl InheritedValues {
    pub async fn read(store: &Store, sight: &Sight<'_>, gaps: &[Gap]) -> Result<Self, StoreError> {
        let mut all = Self::default();
        if gaps.is_empty() {
            return Ok(all);
        }

        let layouts = ServiceLayouts::read(store).await?;
        for layout in layouts.iter() {
            let own: Vec<&Gap> = gaps.iter().filter(|gap| gap.partition == layout.partition_key.as_str()).collect();
            if let Some(inheritance) = Box::pin(inheritance(store, sight, layout, &own)).await? {
                all.0.insert(layout.partition_key.to_string(), inheritance);
            }
        }
        Ok(all)
    }

    pub fn fill(&self, gap: &Gap, value: &mut ChangedValue) {
        let inherited = self.0.get(&gap.partition).and_then(|inheritance| inheritance.in_gap(gap));
        match gap.side {
            Side::Before | Side::PerhapsBefore => value.old_inherited = inherited,
            Side::After => value.new_inherited = inherited,
        }
    }
}

async fn inheritance(store: &Store, sight: &Sight<'_>, layout: &StoredLayout, gaps: &[&Gap]) -> Result<Option<Inheritance>, StoreError> {
    let paths: BTreeSet<&str> = gaps.iter().map(|gap| gap.path.as_str()).collect();
    let Some(mut readers) = layout.readers(store, &paths).await? else { return Ok(None) };
    for gap in gaps {
        readers.known.add_absent(&gap.path, &gap.place);
    }
    let mut inheritance = Inheritance { table: Table::new(readers.known), history: Vec::new(), commits: BTreeMap::new() };

    let below: BTreeSet<(&str, &str)> = gaps.iter().flat_map(|gap| inheritance.keys_below(gap)).collect();
    if below.is_empty() {
        return Ok(None);
    }
    let history = rollbacks::history(store, &layout.partition_key, &below).await?;

    let view = View::read(store, sight).await?;
    for of_file in history.chunk_by(|a, b| a.path == b.path) {
        let is_readable = of_file.iter().any(|change| sight.reads_values(&change.partition_key, &change.target_key, &change.path));
        if is_readable && reaches_back(of_file, gaps) {
            inheritance.history.extend(view.changes(of_file));
        }
    }
    let commits = commits_after(store, &layout.project, &layout.target_branch, "").await?;
    inheritance.commits = commits.into_iter().map(|(id, _)| id).zip(0..).collect();
    Ok(Some(inheritance))
}

/// A history that was cut says nothing about the time before its oldest change.
fn reaches_back(of_file: &[Landed], gaps: &[&Gap]) -> bool {
    let Some(oldest) = of_file.get(HISTORY_MAX as usize - 1) else { return true };
    gaps.iter().filter_map(|gap| gap.when.as_ref()).all(|when| oldest.merged_at < when.at)
}
