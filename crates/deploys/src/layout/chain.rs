//! The files of one environment: which of them wins, and which are its own.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use model::decide::values::stages::{is_in, without_region};

use super::{Part, folder_of};
use crate::file_names::{KUSTOMIZATIONS, chart_beside, is_chart};

/// The files of a part in one environment. A later one overrides an earlier one.
#[derive(Debug, Clone, Default)]
pub struct Chain {
    /// With its region, as in `prd/01`.
    pub environment: String,
    pub files: Vec<String>,
    /// The environment has the service: one of its files exists in the folder of its last file.
    pub is_present: bool,
    /// The `Chart.yaml` whose values these files are. `None`: Muster knows none, or several.
    pub chart: Option<String>,
    /// The kustomizations that Muster knows beside its files, and that its list lacks. The table does not apply them.
    pub(crate) unlisted_kustomizations: Vec<String>,
    /// For each file, the region or the environment whose own file it is.
    pub(super) owners: Vec<Option<String>>,
}

/// The last of these files for which `read` finds something, with that result.
pub fn last_with<'f, T>(files: &'f [String], mut read: impl FnMut(&'f String) -> Option<T>) -> Option<(&'f String, T)> {
    files.iter().rev().find_map(|path| Some((path, read(path)?)))
}

impl Chain {
    pub fn position(&self, path: &str) -> Option<usize> {
        self.files.iter().position(|file| file == path)
    }

    /// The last file is always an own one. Another one is if only this service reads it, and only in `environment`.
    /// So a file that all regions share belongs to `prd`, but not to `prd/01`.
    pub fn is_own(&self, path: &str, environment: &str) -> bool {
        let owner = self.position(path).and_then(|position| self.owners[position].as_deref());
        owner.is_some_and(|owner| is_in(owner, environment))
    }

    /// The environment has a region that the caller may not read. That region may read each of these files, except the last.
    pub(crate) fn share_with_other_regions(&mut self) {
        for owner in self.owners.iter_mut().rev().skip(1).flatten() {
            *owner = without_region(owner).to_owned();
        }
    }

    /// The files that can override this one.
    pub fn after(&self, path: &str) -> &[String] {
        match self.position(path) {
            Some(position) => &self.files[position + 1..],
            None if self.reads(path) => &self.files,
            None => &[],
        }
    }

    /// All files that decide what it gets.
    pub fn paths(&self) -> impl Iterator<Item = &String> {
        self.chart.iter().chain(&self.files).chain(&self.unlisted_kustomizations)
    }

    /// Whether the table takes values from this file.
    pub fn reads(&self, path: &str) -> bool {
        self.chart.iter().chain(&self.files).any(|own| own == path)
    }

    /// Where it would have a kustomization that its list lacks.
    pub fn possible_kustomizations(&self) -> BTreeSet<String> {
        let beside = self.files.iter().flat_map(|path| KUSTOMIZATIONS.map(|name| format!("{}{name}", folder_of(path))));
        beside.filter(|path| !self.files.contains(path)).collect()
    }

    /// Where it would have a chart beside one of its files.
    pub fn possible_charts(&self) -> BTreeSet<String> {
        self.files.iter().map(|path| chart_beside(path)).collect()
    }
}

/// The chart of an environment lies beside one of its files. If no environment has such a chart, it is the only one in `folders`.
pub(super) fn find_charts(chains: &mut [Chain], folders: &BTreeSet<String>, paths: &BTreeSet<&str>) {
    let only = |mut charts: BTreeSet<String>| if charts.len() == 1 { charts.pop_first() } else { None };

    let mut is_beside_files = false;
    for chain in chains.iter_mut() {
        let mut beside = chain.possible_charts();
        beside.retain(|chart| paths.contains(chart.as_str()));
        is_beside_files |= !beside.is_empty();
        chain.chart = only(beside);
    }
    if is_beside_files {
        return;
    }

    let mut inside = Vec::<&str>::new();
    for folder in folders {
        let following = paths.range::<str, _>((Bound::Included(folder.as_str()), Bound::Unbounded)).copied();
        inside.extend(following.take_while(|path| path.starts_with(folder)).filter(|path| is_chart(path)));
    }
    let is_subchart = |chart: &str| inside.iter().any(|outer| *outer != chart && chart.starts_with(folder_of(outer)));
    let chart = only(inside.iter().copied().filter(|chart| !is_subchart(chart)).map(str::to_owned).collect());
    for chain in chains {
        chain.chart.clone_from(&chart);
    }
}

pub(super) fn find_owners(parts: &mut [Part]) {
    // For each file: the service and the environment that all its readers are in.
    let mut readers = BTreeMap::<String, Option<(Option<String>, String)>>::new();
    for part in parts.iter() {
        for chain in &part.chains {
            for path in &chain.files {
                let common = readers.entry(path.clone()).or_insert_with(|| Some((part.service.clone(), chain.environment.clone())));
                *common = common
                    .take()
                    .filter(|(service, _)| *service == part.service)
                    .and_then(|(service, environment)| Some((service, around_both(&environment, &chain.environment)?.to_owned())));
            }
        }
    }

    for chain in parts.iter_mut().flat_map(|part| &mut part.chains) {
        chain.owners = chain.files.iter().map(|path| readers[path].as_ref().map(|(_, environment)| environment.clone())).collect();
        if let Some(last) = chain.owners.last_mut() {
            *last = Some(chain.environment.clone());
        }
    }
}

/// The narrowest name that covers both environments.
fn around_both<'e>(one: &'e str, other: &str) -> Option<&'e str> {
    [one, without_region(one)].into_iter().find(|name| is_in(other, name))
}
