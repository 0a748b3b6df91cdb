//! The files of one environment: which of them wins, and which are its own.

use std::collections::BTreeMap;

use model::decide::values::stages::{is_in, without_region};

use super::Part;

/// The files of a part in one environment. A later one overrides an earlier one.
#[derive(Debug, Clone, Default)]
pub struct Chain {
    /// With its region, as in `prd/01`.
    pub environment: String,
    pub files: Vec<String>,
    /// The environment has the service: one of its files exists in the folder of its last file.
    pub is_present: bool,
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
        self.position(path).map_or(&[], |position| &self.files[position + 1..])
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
