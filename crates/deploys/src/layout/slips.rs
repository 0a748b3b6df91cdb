//! Finds the parts of a valid layout that fit nothing. They are usually typing errors.

use std::collections::{BTreeMap, BTreeSet};

use model::paths::SERVICES_FILE;

use super::pattern::{self, ENVIRONMENT};
use super::{Entry, ServiceLayout, with_stars};
use crate::outline::Outline;
use crate::versions::whole_value;

impl ServiceLayout {
    /// One sentence for each slip. `outlines` must have all files that the layout names.
    pub fn slips(&self, outlines: &BTreeMap<String, Outline>) -> Vec<String> {
        let mut files = vec![BTreeSet::<&String>::new(); self.entries.len()];
        for path in outlines.keys() {
            for fit in self.fits(path) {
                files[fit.entry].insert(path);
            }
        }

        let mut with_own_file = BTreeSet::new();
        let mut slips = Vec::new();
        for (entry, files) in self.entries.iter().zip(&files) {
            let uses = uses(entry, files);
            with_own_file.extend(uses.iter().filter(|one| one.fits && one.is_own).map(|one| one.environment));
            let fitting: BTreeSet<&String> = uses.iter().filter(|one| one.fits).map(|one| &one.written).collect();
            for pattern in uses.iter().map(|one| &one.written).filter(|pattern| !fitting.contains(pattern)).collect::<BTreeSet<_>>() {
                slips.push(format!("{SERVICES_FILE}: {pattern} fits no file that Muster reads. Check its folders and its extension, and that a partition allows it."));
            }

            let versions = files.iter().flat_map(|path| outlines[*path].all());
            let found: BTreeSet<String> = versions.map(|version| edits::place(whole_value(&version.place.at))).collect();
            for key in entry.versions.iter().filter(|key| !files.is_empty() && !found.contains(*key)) {
                slips.push(format!("{SERVICES_FILE}: no file of its entry has the key {key}. Write a key under versions as in image.tag."));
            }
        }

        // A misspelled environment would seem to inherit everything.
        for environment in self.environments.iter().filter(|name| !with_own_file.contains(name.as_str())) {
            slips.push(format!("{SERVICES_FILE}: no service has a file of its own in {environment}. Check that name, and the paths."));
        }
        slips
    }
}

/// One pattern in one environment.
struct Use<'e> {
    environment: &'e str,
    /// As the team has probably written it, with a placeholder for the environment.
    written: String,
    is_own: bool,
    fits: bool,
}

fn uses<'e>(entry: &'e Entry, files: &BTreeSet<&String>) -> Vec<Use<'e>> {
    let mut readers = BTreeMap::<&String, BTreeSet<&String>>::new();
    for (environment, patterns) in &entry.files {
        for text in patterns {
            readers.entry(text).or_default().insert(environment);
        }
    }

    let mut uses = Vec::new();
    for (text, environments) in readers {
        let fits = files.iter().any(|path| pattern::read(text, path).is_some());
        let is_shared = environments.len() > 1;
        for environment in environments {
            let with_placeholder = |piece: &str| with_stars(piece, &[environment]).replace('*', ENVIRONMENT);
            let written = if is_shared { text.clone() } else { text.split('*').map(with_placeholder).collect::<Vec<_>>().join("*") };
            uses.push(Use { environment, written, is_own: !is_shared || entry.files[environment].last() == Some(text), fits });
        }
    }
    uses
}
