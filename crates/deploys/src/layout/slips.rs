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
        let mut with_own_file = BTreeSet::new();
        for path in outlines.keys() {
            for fit in self.fits(path) {
                files[fit.entry].insert(path);
                if fit.is_own {
                    with_own_file.insert(fit.environment);
                }
            }
        }

        let mut slips = Vec::new();
        for (entry, files) in self.entries.iter().zip(&files) {
            for pattern in unused_patterns(entry, files) {
                slips.push(format!("{SERVICES_FILE}: {pattern} fits no file that Muster reads. Check its folders and its extension."));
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

/// The patterns that fit none of these files in any environment, as the team has probably written them.
fn unused_patterns(entry: &Entry, files: &BTreeSet<&String>) -> Vec<String> {
    let mut is_used = BTreeMap::<String, bool>::new();
    for (environment, patterns) in &entry.files {
        for text in patterns {
            let written = with_stars(&text.replace('*', "\0"), &[environment]).replace('*', ENVIRONMENT).replace('\0', "*");
            let name = if entry.is_shared(text, environment) { text.clone() } else { written };
            *is_used.entry(name).or_default() |= files.iter().any(|path| pattern::read(text, path).is_some());
        }
    }
    is_used.into_iter().filter(|(_, is_used)| !is_used).map(|(pattern, _)| pattern).collect()
}
