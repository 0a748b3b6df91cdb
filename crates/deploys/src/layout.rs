//! The layout that a team declares in `muster-services.yaml`: its environments, and the files that each service has in them.

mod chain;
mod parse;
mod pattern;
mod propose;

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::environments::{Location, Row};
use serde::{Deserialize, Serialize};

pub use chain::{Chain, last_with};
use pattern::Names;
pub use propose::propose;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceLayout {
    /// In the order of promotion.
    pub environments: Vec<String>,
    entries: Vec<Entry>,
}

/// One item of `services`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    name: Option<String>,
    /// The patterns of each environment, with its name filled in.
    files: BTreeMap<String, Vec<String>>,
    versions: Vec<String>,
}

/// What one entry says about one service. Two parts of a service do not override each other.
#[derive(Debug, Clone)]
pub struct Part {
    /// `None`: no path names a service, so the keys do.
    service: Option<String>,
    entry: usize,
    names: Names,
    /// The last file, with `*` for the environment.
    pub path: String,
    /// In the order of promotion.
    pub chains: Vec<Chain>,
}

/// A pattern that fits a path.
struct Fit<'l> {
    entry: usize,
    environment: &'l str,
    is_own: bool,
    names: Names,
}

pub(crate) fn folder_of(path: &str) -> &str {
    path.rfind('/').map_or("", |slash| &path[..=slash])
}

/// The text with `*` in place of each of these names, if it stands there as a word.
pub(crate) fn with_stars(text: &str, names: &[impl AsRef<str>]) -> String {
    let mut names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    names.sort_by_key(|name| std::cmp::Reverse(name.len()));

    let mut starred = text.to_owned();
    for name in names {
        let is_word = |start: &usize| {
            !starred[..*start].ends_with(char::is_alphanumeric) && !starred[start + name.len()..].starts_with(char::is_alphanumeric)
        };
        let starts: Vec<usize> = starred.rmatch_indices(name).map(|(start, _)| start).filter(is_word).collect();
        for start in starts {
            starred.replace_range(start..start + name.len(), "*");
        }
    }
    starred
}

impl Part {
    pub fn service(&self) -> Option<&str> {
        self.service.as_deref()
    }

    pub fn service_of(&self, key: &str) -> String {
        self.service.clone().unwrap_or_else(|| named_by_key(key, &self.path))
    }
}

fn named_by_key(key: &str, path: &str) -> String {
    let name = Row { path: String::new(), key: key.to_owned() }.service();
    if name.is_empty() { path.to_owned() } else { name }
}

impl Entry {
    /// `None`: the path has not given all names of a service, because several services share the file.
    fn identity(&self, names: &Names) -> Option<Names> {
        let patterns = || self.files.values().flatten();
        let stars = patterns().map(|pattern| pattern.matches('*').count()).max().unwrap_or(0);
        let has_service = patterns().any(|pattern| pattern.contains(pattern::SERVICE));
        (names.stars.len() == stars && names.service.is_some() == has_service).then(|| Names { region: None, ..names.clone() })
    }

    fn service(&self, names: &Names) -> Option<String> {
        let words: Vec<&str> = names.stars.iter().chain(names.service.as_ref().or(self.name.as_ref())).map(String::as_str).collect();
        (!words.is_empty()).then(|| words.join("/"))
    }
}

impl ServiceLayout {
    /// `apps/shop-prod.yaml` fits `apps/{service}-prod.yaml` and `apps/{service}.yaml`. Only the patterns that leave the least open count.
    fn fits(&self, path: &str) -> Vec<Fit<'_>> {
        let mut fits = Vec::new();
        for (number, entry) in self.entries.iter().enumerate() {
            for (environment, patterns) in &entry.files {
                for (position, text) in patterns.iter().enumerate() {
                    let is_own = position + 1 == patterns.len();
                    fits.extend(pattern::read(text, path).map(|names| Fit { entry: number, environment, is_own, names }));
                }
            }
        }

        let least = fits.iter().map(|fit| fit.names.bytes()).min();
        fits.retain(|fit| Some(fit.names.bytes()) == least);
        fits
    }

    /// The keys of this file that the team has declared as versions. `None`: the layout does not have the file.
    pub fn versions_in(&self, path: &str) -> Option<Vec<String>> {
        let entries: BTreeSet<usize> = self.fits(path).iter().map(|fit| fit.entry).collect();
        (!entries.is_empty()).then(|| entries.into_iter().flat_map(|entry| self.entries[entry].versions.clone()).collect())
    }

    /// The own file that each other entry would give to the service of this part. It may not exist.
    pub fn files_of_other_parts(&self, part: &Part, environment: &str) -> Vec<String> {
        let mut files = Vec::new();
        for entry in self.entries.iter().enumerate().filter(|(number, _)| *number != part.entry).map(|(_, entry)| entry) {
            let names = if entry.name.is_some() { Names { service: None, ..part.names.clone() } } else { part.names.clone() };
            if part.service.is_some() && entry.identity(&names).is_some() && entry.service(&names) == part.service {
                let own = entry.files.get(environment).and_then(|patterns| patterns.last());
                files.extend(own.filter(|text| !text.contains(pattern::REGION)).map(|text| pattern::fill(text, &names)));
            }
        }
        files
    }

    /// The service and the environment of a key. `None`: the layout does not have its file, or several services share that.
    pub fn locate(&self, path: &str, key: &str) -> Option<Location> {
        let mut fits = self.fits(path);
        if fits.iter().any(|fit| fit.is_own) {
            fits.retain(|fit| fit.is_own);
        }
        let first = fits.first()?;
        let entry = &self.entries[first.entry];
        let service = entry.service(&entry.identity(&first.names)?);

        let mut environments: BTreeSet<String> = fits.iter().map(|fit| fit.names.with_region(fit.environment)).collect();
        if environments.len() > 1 {
            let starred = with_stars(key, &self.environments);
            environments.retain(|name| starred != key && with_stars(key, &[name]) == starred);
        }
        let environment = if environments.len() == 1 { environments.pop_first() } else { None };
        Some(Location { service: service.unwrap_or_else(|| named_by_key(&with_stars(key, &self.environments), path)), environment })
    }

    /// The parts that these files of the branch give.
    pub fn parts(&self, paths: &BTreeSet<&str>) -> Vec<Part> {
        let mut identities = BTreeSet::<(usize, Names)>::new();
        let mut regions = BTreeMap::<(usize, &str), BTreeSet<String>>::new();
        for fit in paths.iter().flat_map(|path| self.fits(path)) {
            identities.extend(self.entries[fit.entry].identity(&fit.names).map(|names| (fit.entry, names)));
            regions.entry((fit.entry, fit.environment)).or_default().extend(fit.names.region);
        }

        let mut parts = Vec::new();
        for (number, names) in identities {
            let entry = &self.entries[number];
            let mut chains = Vec::new();
            for environment in &self.environments {
                let Some(patterns) = entry.files.get(environment) else { continue };
                let mut own_regions = vec![None];
                if patterns.iter().any(|text| text.contains(pattern::REGION)) {
                    own_regions = regions.get(&(number, environment.as_str())).into_iter().flatten().cloned().map(Some).collect();
                }
                chains
                    .extend(own_regions.into_iter().map(|region| chain(environment, patterns, &Names { region, ..names.clone() }, paths)));
            }

            let Some(own) = chains.iter().rfind(|chain| chain.is_present).and_then(|chain| chain.files.last()) else { continue };
            parts.push(Part { service: entry.service(&names), entry: number, path: with_stars(own, &self.environments), names, chains });
        }
        chain::find_owners(&mut parts);
        parts
    }
}

fn chain(environment: &str, patterns: &[String], names: &Names, paths: &BTreeSet<&str>) -> Chain {
    let files: Vec<String> = patterns.iter().map(|text| pattern::fill(text, names)).collect();
    let own_folder = files.last().map(|own| folder_of(own));
    let existing = || patterns.iter().zip(&files).filter(|(_, path)| paths.contains(path.as_str()));
    // Another service may be the only one in this region.
    let is_in_region = names.region.is_none() || existing().any(|(text, _)| text.contains(pattern::REGION));
    let is_present = is_in_region && existing().any(|(_, path)| Some(folder_of(path)) == own_folder);
    Chain { environment: names.with_region(environment), files, is_present, owners: Vec::new() }
}

#[cfg(test)]
mod tests;
