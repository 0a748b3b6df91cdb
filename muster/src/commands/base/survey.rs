//! Finds the lists of people in a checkout, and proposes places and first rules for them.

mod annotations;
mod checkout;
pub mod choice;
mod draft;
mod evidence;
mod families;
pub mod first_rules;
mod lists;
mod matches;
mod naming;
mod notes;
mod propose;
pub mod services;
mod sources;
mod tables;
mod words;

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;

/// The file that `muster init` writes, unless `--output` names another one.
pub const PLACES_FILE: &str = "muster-places.yaml";

/// The paths of a place.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Paths {
    path: Option<String>,
    leavers: Option<Box<Paths>>,
    record: Option<Box<Paths>>,
}

/// The prefixes that a partition with these places must allow. An empty one is the whole repository.
pub fn prefixes(places: &[Value]) -> Vec<String> {
    let prefix = |path: String| {
        path.find(['{', '*']).map_or(path.clone(), |at| path[..path[..at].rfind('/').map_or(0, |slash| slash + 1)].to_owned())
    };
    let mut all: BTreeSet<String> = BTreeSet::new();
    for Paths { path, leavers, record } in places.iter().filter_map(|place| Paths::deserialize(place).ok()) {
        all.extend(leavers.into_iter().chain(record).filter_map(|beside| beside.path).chain(path).map(prefix));
    }
    let is_covered = |inner: &str| {
        let ends = inner.match_indices('/').map(|(slash, _)| slash + 1).chain([0]);
        ends.filter(|end| *end < inner.len()).any(|end| all.contains(&inner[..end]))
    };
    all.iter().filter(|inner| !is_covered(inner)).cloned().collect()
}
