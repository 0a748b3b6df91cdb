//! Reads what environments have inherited while their own files lacked a key.

use std::collections::{BTreeMap, BTreeSet};

use deploys::rollback::Inheritance;
use deploys::table::Table;
use model::decide::values::changed::{ChangedValue, Landed};
use model::decide::values::gap::{Gap, Side};
use shared::StoreError;
use shared::read::secrets::AllPatterns;
use shared::read::sweep::branches::commits_after;
use shared::read::values::{Asked, HISTORY_MAX, rollbacks};
use shared::store::Store;

use crate::service_layouts::{ServiceLayouts, StoredLayout, asked_values};

/// What the earlier files of some gaps have had, before it is limited to one reader. By the partition of a gap.
#[derive(Default)]
pub struct EarlierFiles(BTreeMap<String, Inheritance>);

impl EarlierFiles {
    pub async fn read(store: &Store, gaps: &[Gap]) -> Result<Self, StoreError> {
        let mut all = Self::default();
        if gaps.is_empty() {
            return Ok(all);
        }

        let layouts = ServiceLayouts::read(store).await?;
        for layout in layouts.iter() {
            let own: Vec<&Gap> = gaps.iter().filter(|gap| gap.partition == layout.partition_key.as_str()).collect();
            if let Some(inheritance) = Box::pin(inheritance(store, layout, &own)).await? {
                all.0.insert(layout.partition_key.to_string(), inheritance);
            }
        }
        Ok(all)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `readable` gets the history of one file, and returns what the reader may see of it.
    pub fn shown(mut self, readable: impl Fn(&[Landed]) -> Vec<Landed>) -> InheritedValues {
        for inheritance in self.0.values_mut() {
            inheritance.history = inheritance.history.chunk_by(|a, b| a.path == b.path).flat_map(&readable).collect();
        }
        InheritedValues(self.0)
    }
}

/// The inherited values that one reader may see.
#[derive(Default)]
pub struct InheritedValues(BTreeMap<String, Inheritance>);

impl InheritedValues {
    pub fn fill(&self, gap: &Gap, value: &mut ChangedValue) {
        let inherited = self.0.get(&gap.partition).and_then(|inheritance| inheritance.in_gap(gap));
        match gap.side {
            Side::Before | Side::PerhapsBefore => value.old_inherited = inherited,
            Side::After => value.new_inherited = inherited,
        }
    }

    pub fn fill_all(&self, changes: &mut BTreeMap<String, Asked>) {
        for value in changes.values_mut().flat_map(|asked| &mut asked.values) {
            if let Some(gap) = &value.gap {
                self.fill(gap, &mut value.trusted);
                self.fill(gap, &mut value.wide);
            }
        }
    }
}

pub fn gaps_of(changes: &BTreeMap<String, Asked>) -> Vec<Gap> {
    changes.values().flat_map(|asked| &asked.values).filter_map(|value| value.gap.clone()).collect()
}

/// As [`asked_values`], with the inherited values that a wide audience may read. Events and merge requests show these.
pub(crate) async fn published_values(store: &Store, ids: &BTreeSet<&str>) -> Result<BTreeMap<String, Asked>, StoreError> {
    let mut changes = asked_values(store, ids).await?;
    let earlier = EarlierFiles::read(store, &gaps_of(&changes)).await?;
    if earlier.is_empty() {
        return Ok(changes);
    }

    let patterns = AllPatterns::read(store).await?;
    let harmless = |change: &Landed| {
        let mut shown = change.clone();
        shown.keep_only_harmless(patterns.of(change.partition_key.as_str()));
        shown
    };
    earlier.shown(|of_file| of_file.iter().map(harmless).collect()).fill_all(&mut changes);
    Ok(changes)
}

async fn inheritance(store: &Store, layout: &StoredLayout, gaps: &[&Gap]) -> Result<Option<Inheritance>, StoreError> {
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
    let whole = history.chunk_by(|a, b| a.path == b.path).filter(|of_file| reaches_back(of_file, gaps));
    inheritance.history = whole.flatten().cloned().collect();

    let commits = commits_after(store, &layout.project, &layout.target_branch, "").await?;
    inheritance.commits = commits.into_iter().map(|(id, _)| id).zip(0..).collect();
    Ok(Some(inheritance))
}

/// A history that was cut says nothing about the time before its oldest change.
fn reaches_back(of_file: &[Landed], gaps: &[&Gap]) -> bool {
    let Some(oldest) = of_file.get(HISTORY_MAX as usize - 1) else { return true };
    gaps.iter().filter_map(|gap| gap.when.as_ref()).all(|when| oldest.merged_at < when.at)
}
