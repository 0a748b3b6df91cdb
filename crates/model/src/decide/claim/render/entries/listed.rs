//! The entries that a layout finds in some files, by access.

use std::collections::{BTreeMap, BTreeSet};

use places::{Access, Entry, Files, Places};

use crate::access_layout::folded;
use crate::files::{BaseFile, BaseFiles, Kind};
use crate::request::FileEdit;

#[derive(Debug, Default)]
pub struct Listed {
    /// By the folded access.
    entries: BTreeMap<Access, Vec<Entry>>,
    /// Folded names of the targets that have a list.
    targets: BTreeSet<String>,
    /// Files of the places in which nothing can be read.
    pub(super) unreadable: BTreeSet<String>,
}

impl Listed {
    pub fn read(places: &Places, files: &Files) -> Self {
        let mut listed = Self::default();
        for (path, text) in files {
            let reading = text.as_ref().ok().map(|text| places.read(path, text));
            let Some(reading) = reading.filter(|reading| reading.unreadable.is_empty() || !reading.matched.is_empty()) else {
                listed.unreadable.extend(places.is_source(path, None).then(|| path.clone()));
                continue;
            };
            listed.targets.extend(reading.targets.iter().map(|target| edits::folded(target)));
            for entry in reading.entries {
                listed.entries.entry(folded(&entry.access)).or_default().push(entry);
            }
        }
        listed
    }

    pub fn of(&self, access: &Access) -> Vec<&Entry> {
        self.entries.get(&folded(access)).into_iter().flatten().collect()
    }

    pub fn has_list(&self, target: &str) -> bool {
        self.targets.contains(&edits::folded(target))
    }

    /// The edits that remove the entries of this access.
    pub(super) fn removals(&self, access: &Access) -> Vec<FileEdit> {
        self.of(access).into_iter().filter_map(|entry| Some(FileEdit { path: entry.path.clone(), edit: entry.removal()? })).collect()
    }

    /// An entry of an access that `other` does not have.
    pub(super) fn not_in(&self, other: &Self) -> Option<&Entry> {
        self.entries.iter().find(|(access, _)| !other.entries.contains_key(access)).and_then(|(_, entries)| entries.first())
    }
}

/// The files that were read, as the places take them.
pub fn texts_of(places: &Places, base: &BaseFiles) -> Files {
    let text = |file: &BaseFile| match file.kind {
        Kind::Folder => None,
        Kind::File if places.needs_texts() => file.text.clone(),
        Kind::File => Some(Ok(String::new())),
        kind @ (Kind::Link | Kind::Submodule) => {
            Some(Err(format!("it is {} or lies below one, and Muster does not follow it", kind.name())))
        }
    };
    base.iter().filter_map(|(path, file)| Some((path.clone(), text(file)?))).collect()
}
