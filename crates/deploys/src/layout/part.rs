//! What one entry of the layout says about one service: its files in each environment, and its folders.

use std::collections::{BTreeMap, BTreeSet};

use super::pattern::{self, Names, REGION};
use super::{Chain, Entry, ServiceLayout, chain, folder_of, has_word, named_by_key, with_stars};
use crate::file_names::is_kustomization;
use crate::table::name_of_file;

/// Two parts of a service do not override each other.
#[derive(Debug, Clone)]
pub struct Part {
    /// `None`: no path names a service, so the keys do.
    pub(super) service: Option<String>,
    pub(crate) entry: usize,
    pub(super) names: Names,
    /// The last file, with `*` for the environment.
    pub path: String,
    /// In the order of promotion.
    pub chains: Vec<Chain>,
    /// The folders that have the name of the service. Each file in them belongs to it, also if the layout does not name that file.
    pub(crate) folders: BTreeSet<String>,
}

impl Part {
    pub fn service(&self) -> Option<&str> {
        self.service.as_deref()
    }

    /// For a service whose name is not in its paths: the folder before its environment, if that folder has a telling name.
    pub(crate) fn probable_folder(&self) -> Option<&str> {
        if self.service.is_none() || !self.folders.is_empty() {
            return None;
        }

        let (before, _) = self.path.split_once('*')?;
        Some(folder_of(before)).filter(|folder| name_of_file(folder).is_some())
    }

    pub fn service_of(&self, key: &str) -> String {
        self.service.clone().unwrap_or_else(|| named_by_key(key, &self.path))
    }
}

impl ServiceLayout {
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
            let mut folders = BTreeSet::new();
            for environment in &self.environments {
                let known = regions.get(&(number, environment.as_str())).into_iter().flatten();
                for (patterns, names) in entry.patterns_by_region(environment, &names, known, paths) {
                    let own = patterns.iter().filter(|text| pattern::names_service(text, &names));
                    let own_folders = own.filter_map(|text| pattern::folder_of_service(text, entry.name.as_deref()));
                    folders.extend(own_folders.map(|folder| pattern::fill(folder, &names) + "/"));
                    chains.push(chain_of(environment, &patterns, &names, paths));
                }
            }

            chain::find_charts(&mut chains, &folders, paths);

            let Some(own) = chains.iter().rfind(|chain| chain.is_present).and_then(|chain| chain.files.last()) else { continue };
            let path = with_stars(own, &self.environments);
            parts.push(Part { service: entry.service(&names), entry: number, path, names, chains, folders });
        }
        chain::find_owners(&mut parts);
        parts
    }

    /// The kustomizations of these parts whose paths do not name their service. Each other service of the same entry reads them too.
    pub(crate) fn shared_kustomizations<'p>(&self, parts: &'p [Part]) -> BTreeSet<&'p str> {
        let named = parts.iter().filter(|part| part.service.is_some()).flat_map(|part| &part.chains).flat_map(|chain| &chain.files);
        let kustomizations: BTreeSet<&str> = named.map(String::as_str).filter(|path| is_kustomization(path)).collect();
        kustomizations.into_iter().filter(|path| self.readers(path).is_empty()).collect()
    }

    /// The keys that count as versions in an undeclared file, because it lies in the folder of a service with such keys.
    pub fn versions_in_folder(&self, path: &str) -> Vec<String> {
        let is_around = |folder: &str| path.match_indices('/').any(|(slash, _)| pattern::read(folder, &path[..slash]).is_some());
        let mut versions = Vec::new();
        for entry in self.entries.iter().filter(|entry| !entry.versions.is_empty()) {
            if entry.files.values().flatten().filter_map(|text| pattern::folder_of_service(text, entry.name.as_deref())).any(is_around) {
                versions.extend(entry.versions.iter().cloned());
            }
        }
        versions
    }

    /// The environment to which an undeclared file in the folders of this part belongs. `None`: its path shows none.
    pub(crate) fn environment_of(&self, part: &Part, path: &str) -> Option<String> {
        for chain in &part.chains {
            let Some(own_folder) = chain.files.last().map(|own| folder_of(own)) else { continue };
            let mut others = part.chains.iter().filter(|other| other.environment != chain.environment).flat_map(|other| &other.files);
            if path.starts_with(own_folder) && !others.any(|file| file.starts_with(own_folder)) {
                return Some(chain.environment.clone());
            }
        }

        // The name of a service can have that of an environment, as `dev-portal` does.
        let mut words: Vec<&String> = part.names.stars.iter().chain(&part.names.service).chain(&part.service).collect();
        words.retain(|word| !self.environments.contains(word));
        let path = with_stars(path, &words);
        self.environments.iter().filter(|name| has_word(&path, name)).max_by_key(|name| name.len()).cloned()
    }
}

impl Entry {
    /// The patterns of one service in one environment, with the texts of their placeholders. `regions` are those of all services.
    fn patterns_by_region<'r>(
        &self,
        environment: &str,
        names: &Names,
        regions: impl Iterator<Item = &'r String>,
        paths: &BTreeSet<&str>,
    ) -> Vec<(Vec<String>, Names)> {
        let Some(patterns) = self.files.get(environment) else { return Vec::new() };
        if !patterns.iter().any(|text| text.contains(REGION)) {
            return vec![(patterns.clone(), names.clone())];
        }
        let by_region: Vec<_> = regions.map(|region| (patterns.clone(), Names { region: Some(region.clone()), ..names.clone() })).collect();
        if by_region.iter().any(|(patterns, names)| chain_of(environment, patterns, names, paths).is_present) {
            return by_region;
        }

        // A service without regions uses the file of its environment. A file that other environments or services read too is no such file.
        let without_region: Vec<String> = patterns.iter().filter(|text| !text.contains(REGION)).cloned().collect();
        let is_own = |last: &String| self.files.len() > 1 && !self.is_shared(last, environment) && pattern::names_service(last, names);
        let has_own_file = without_region.last().is_some_and(is_own);
        if has_own_file { vec![(without_region, names.clone())] } else { by_region }
    }

    /// Whether another environment has this pattern too.
    pub(super) fn is_shared(&self, pattern: &String, environment: &str) -> bool {
        self.files.iter().any(|(other, patterns)| other != environment && patterns.contains(pattern))
    }
}

fn chain_of(environment: &str, patterns: &[String], names: &Names, paths: &BTreeSet<&str>) -> Chain {
    let files: Vec<String> = patterns.iter().map(|text| pattern::fill(text, names)).collect();
    let own_folder = files.last().map(|own| folder_of(own));
    let existing = || patterns.iter().zip(&files).filter(|(_, path)| paths.contains(path.as_str()));
    // Another service may be the only one in this region.
    let is_in_region = names.region.is_none() || existing().any(|(text, _)| text.contains(REGION));
    let is_present = is_in_region && existing().any(|(_, path)| Some(folder_of(path)) == own_folder);

    let mut chain = Chain { environment: names.with_region(environment), files, is_present, ..Chain::default() };
    chain.unlisted_kustomizations = chain.possible_kustomizations().into_iter().filter(|path| paths.contains(path.as_str())).collect();
    chain
}
