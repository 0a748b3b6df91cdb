//! Finds the patterns that fit a path, without a comparison with all of them.

use std::collections::BTreeMap;

use super::{Entry, Fit, pattern};
use crate::file_names::is_kustomization;

/// The patterns, by their fixed beginning. That is a folder, or a whole path.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Index(BTreeMap<String, Vec<Listed>>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Listed {
    pattern: String,
    entry: usize,
    environment: String,
    is_own: bool,
}

impl Index {
    pub fn of(entries: &[Entry]) -> Self {
        let mut index = BTreeMap::<String, Vec<Listed>>::new();
        for (number, entry) in entries.iter().enumerate() {
            for (environment, patterns) in &entry.files {
                for (position, text) in patterns.iter().enumerate() {
                    let is_own = position + 1 == patterns.len();
                    let listed = Listed { pattern: text.clone(), entry: number, environment: environment.clone(), is_own };
                    index.entry(pattern::fixed_beginning(text).to_owned()).or_default().push(listed);
                }
            }
        }
        Self(index)
    }

    /// In the order of their entries.
    pub fn fits(&self, path: &str) -> Vec<Fit<'_>> {
        let folders = path.match_indices('/').map(|(slash, _)| &path[..=slash]);
        let candidates = folders.chain(["", path]).filter_map(|beginning| self.0.get(beginning)).flatten();

        let mut fits = Vec::new();
        // `{service}.yaml` does not mean the kustomization of its folder.
        for Listed { pattern, entry, environment, is_own } in
            candidates.filter(|one| is_kustomization(&one.pattern) == is_kustomization(path))
        {
            fits.extend(pattern::read(pattern, path).map(|names| Fit { entry: *entry, environment, is_own: *is_own, names }));
        }
        fits.sort_by_key(|fit| fit.entry);
        fits
    }

    /// The folder whose files are compared with the most patterns, and their number.
    pub fn fullest_folder(&self) -> Option<(&str, usize)> {
        let folders = self.0.iter().filter(|(beginning, _)| beginning.is_empty() || beginning.ends_with('/'));
        folders.map(|(folder, patterns)| (folder.as_str(), patterns.len())).max_by_key(|(_, count)| *count)
    }
}
