//! The layout that a team declares in `muster-services.yaml`: its environments, and the files that each service has in them.

mod chain;
mod index;
mod parse;
mod part;
mod pattern;
mod propose;
mod slips;

use std::collections::{BTreeMap, BTreeSet};

use edits::Format;
use model::decide::values::environments::{Location, Row};
use serde::{Deserialize, Serialize};

use crate::file_names::{is_chart, is_kustomization};
pub use chain::{Chain, last_with};
use index::Index;
pub use parse::{MISNAMED_FILE, Unusable};
pub use part::Part;
use pattern::Names;
pub use propose::{EXAMPLE, left_out, may_be_declared, propose};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored")]
pub struct ServiceLayout {
    /// In the order of promotion.
    pub environments: Vec<String>,
    entries: Vec<Entry>,
    #[serde(skip)]
    index: Index,
}

#[derive(Deserialize)]
struct Stored {
    environments: Vec<String>,
    entries: Vec<Entry>,
}

impl From<Stored> for ServiceLayout {
    fn from(Stored { environments, mut entries }: Stored) -> Self {
        for entry in &mut entries {
            let patterns = || entry.files.values().flatten();
            let stars = patterns().map(|pattern| pattern.matches('*').count()).max().unwrap_or(0);
            entry.placeholders = Placeholders { stars, has_service: patterns().any(|pattern| pattern.contains(pattern::SERVICE)) };
        }
        Self { environments, index: Index::of(&entries), entries }
    }
}

/// What the layout says about the content of one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Declared {
    /// More keys that hold a version.
    pub versions: Vec<String>,
    /// `None`: the name of the file shows it.
    pub format: Option<Format>,
}

/// A service in one environment that reads a file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reader {
    pub service: String,
    pub environment: String,
    /// The position of the entry that gives it the file. `None`: the file only lies in its folder.
    pub entry: Option<usize>,
}

/// One item of `services`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    name: Option<String>,
    /// The patterns of each environment, with its name filled in.
    files: BTreeMap<String, Vec<String>>,
    versions: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    format: Option<Format>,
    #[serde(skip)]
    placeholders: Placeholders,
}

/// The placeholders that together name a service of one entry.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Placeholders {
    stars: usize,
    has_service: bool,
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

/// The path that this file means by a relative one. `None`: it lies outside the repository.
pub(crate) fn path_from(file: &str, relative: &str) -> Option<String> {
    let mut names: Vec<&str> = folder_of(file).split_terminator('/').collect();
    for name in relative.split('/').filter(|name| !["", "."].contains(name)) {
        if name == ".." {
            names.pop()?;
        } else {
            names.push(name);
        }
    }
    Some(names.join("/"))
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

/// Whether the text has this name as a word.
fn has_word(text: &str, name: &str) -> bool {
    with_stars(text, &[name]) != text
}

fn named_by_key(key: &str, path: &str) -> String {
    let name = Row { path: String::new(), key: key.to_owned() }.service();
    if name.is_empty() { path.to_owned() } else { name }
}

impl Entry {
    /// `None`: the path has not given all names of a service, because several services share the file.
    fn identity(&self, names: &Names) -> Option<Names> {
        let Placeholders { stars, has_service } = self.placeholders;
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
        let mut fits = self.index.fits(path);
        let least = fits.iter().map(|fit| fit.names.bytes()).min();
        fits.retain(|fit| Some(fit.names.bytes()) == least);
        fits
    }

    /// `None`: the layout does not have the file.
    pub fn declared(&self, path: &str) -> Option<Declared> {
        let numbers: BTreeSet<usize> = self.fits(path).iter().map(|fit| fit.entry).collect();
        let entries = || numbers.iter().map(|number| &self.entries[*number]);
        let versions = entries().flat_map(|entry| entry.versions.clone()).collect();
        (!numbers.is_empty()).then(|| Declared { versions, format: entries().find_map(|entry| entry.format) })
    }

    /// Whether the table may need the file. A chart gives its `appVersion` to the empty tags of declared files, and a kustomization
    /// can override the files beside it.
    pub fn needs(&self, path: &str) -> bool {
        is_chart(path) || is_kustomization(path) || self.declared(path).is_some()
    }

    /// `None`: the layout declares no format for the file.
    pub fn format_of(&self, path: &str) -> Option<Format> {
        self.declared(path)?.format
    }

    /// The services that the path names, each in the environments that read it.
    pub(crate) fn readers(&self, path: &str) -> Vec<Reader> {
        let reader = |fit: Fit<'_>| {
            let entry = &self.entries[fit.entry];
            let service = entry.service(&entry.identity(&fit.names)?)?;
            Some(Reader { service, environment: fit.names.with_region(fit.environment), entry: Some(fit.entry) })
        };
        self.fits(path).into_iter().filter_map(reader).collect()
    }

    /// The own file that each other entry would give to the service of this part. It may not exist.
    pub fn files_of_other_parts(&self, part: &Part, environment: &str) -> Vec<String> {
        let Some(service) = part.service() else { return Vec::new() };
        let mut files = Vec::new();
        for entry in self.entries.iter().enumerate().filter(|(number, _)| *number != part.entry).map(|(_, entry)| entry) {
            if entry.name.as_ref().is_some_and(|name| !service.ends_with(name)) {
                continue;
            }
            let names = if entry.name.is_some() { Names { service: None, ..part.names.clone() } } else { part.names.clone() };
            if entry.identity(&names).is_some() && entry.service(&names) == part.service {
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
}

#[cfg(test)]
mod tests;
