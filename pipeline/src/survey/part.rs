//! What a survey finds for a range of targets.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use model::access_layout::folded;
use model::ids::{SubjectId, TargetKey};
use model::request::GrantChange;
use places::{Access, Entry, Places};

use super::Only;
use crate::forge::FolderEntry;

/// By person and target.
pub type Accesses = BTreeMap<(SubjectId, TargetKey), BranchAccess>;

/// An access on the branch.
#[derive(Debug, Clone, PartialEq)]
pub enum BranchAccess {
    /// It has a file of its own, which is not read yet.
    File { path: String, blob_id: String },
    /// The grant that describes its entries.
    Entries(Box<GrantChange>),
}

/// A file, or an entry in it, that cannot be read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreadable {
    pub path: String,
    /// For people. It begins with the path.
    sentence: String,
}

impl Unreadable {
    pub(crate) fn because(path: &str, cause: impl std::fmt::Display) -> Self {
        Self { path: path.to_owned(), sentence: format!("{path}: {cause}") }
    }
}

impl std::fmt::Display for Unreadable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.sentence)
    }
}

#[derive(Debug, Default)]
pub struct Part {
    pub accesses: Accesses,
    /// The targets that have a list, also an empty one.
    pub targets: BTreeSet<TargetKey>,
    pub unreadable: Vec<Unreadable>,
    /// The files that may hide an entry of this part. They include the shared files, which only the first part reports.
    pub unreadable_paths: BTreeSet<String>,
    /// Numbers of the places that found a list or an entry.
    pub matched: BTreeSet<usize>,
    /// Folded name of the last target of the part before.
    after: Option<String>,
    /// Folded name of its last target. `None`: no part follows.
    pub last: Option<String>,
    /// Files of the later parts.
    pub files_left: usize,
}

/// What some files contain.
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// By folded target, each with the blob of its file.
    entries: BTreeMap<String, Vec<(Entry, String)>>,
    /// By their folded names.
    pub targets: BTreeMap<String, String>,
    /// Folded.
    pub possible_targets: BTreeSet<String>,
    pub unreadable: Vec<Unreadable>,
    matched: BTreeSet<usize>,
}

impl BranchAccess {
    pub fn paths(&self) -> BTreeSet<&str> {
        match self {
            Self::File { path, .. } => BTreeSet::from([path.as_str()]),
            Self::Entries(granted) => granted.paths(),
        }
    }
}

impl Findings {
    pub fn add(&mut self, places: &Places, only: Only<'_>, file: &FolderEntry, text: Result<String, String>) {
        let text = match text {
            Ok(text) => text,
            Err(why) => return self.unreadable.push(Unreadable::because(&file.path, why)),
        };
        let mut reading = places.read(&file.path, &text);
        let target = only.target.map(TargetKey::folded);
        let is_wanted = |wanted: &Option<String>, name: &str| wanted.as_ref().is_none_or(|wanted| *wanted == edits::folded(name));
        reading.entries.retain(|entry| {
            only.person.is_none_or(|person| person.fits(&entry.access.subject)) && is_wanted(&target, &entry.access.target)
        });
        for entry in reading.entries {
            self.entries.entry(edits::folded(&entry.access.target)).or_default().push((entry, file.blob_id.clone()));
        }
        self.targets.extend(reading.targets.into_iter().filter(|name| is_wanted(&target, name)).map(|name| (edits::folded(&name), name)));
        self.possible_targets.extend(reading.possible_targets.iter().map(|name| edits::folded(name)));
        self.unreadable.extend(reading.unreadable.into_iter().map(|sentence| Unreadable { path: file.path.clone(), sentence }));
        self.matched.append(&mut reading.matched);
    }
}

impl Part {
    /// `shared`: the files whose path does not show their target. Their problems belong to the first part.
    pub(super) fn of(
        places: &Places,
        own: Findings,
        shared: &Findings,
        range: (Option<String>, Option<String>),
        files_left: usize,
    ) -> Self {
        let Findings { entries, targets, unreadable, matched, .. } = own;
        let mut part = Self { unreadable, matched, after: range.0, last: range.1, files_left, ..Self::default() };
        part.unreadable_paths = part.unreadable.iter().chain(&shared.unreadable).map(|one| one.path.clone()).collect();
        if part.after.is_none() {
            part.unreadable.extend(shared.unreadable.iter().cloned());
            part.matched.extend(&shared.matched);
        }
        let names = part.within(&targets).chain(part.within(&shared.targets));
        part.targets = names.filter_map(|name| TargetKey::parse(name.as_str()).ok()).collect();
        let mut by_access: BTreeMap<Access, Vec<&(Entry, String)>> = BTreeMap::new();
        for found in part.within(&entries).chain(part.within(&shared.entries)).flatten() {
            by_access.entry(folded(&found.0.access)).or_default().push(found);
        }
        by_access.into_values().for_each(|found| part.add(places, &found));
        part
    }

    fn add(&mut self, places: &Places, found: &[&(Entry, String)]) {
        let Some((first, blob_id)) = found.first() else { return };
        let subject = SubjectId::parse(first.access.subject.as_str());
        match subject.and_then(|subject| Ok((subject, TargetKey::parse(first.access.target.as_str())?))) {
            Ok(key) if places.needs_texts() => {
                let entries: Vec<&Entry> = found.iter().map(|(entry, _)| entry).collect();
                self.accesses.insert(key, BranchAccess::Entries(Box::new(GrantChange::of_entries(places, &entries))));
            }
            Ok(key) => drop(self.accesses.insert(key, BranchAccess::File { path: first.path.clone(), blob_id: blob_id.clone() })),
            Err(why) => self.unreadable.push(Unreadable::because(&first.path, why)),
        }
    }

    /// The values of the targets that are in the range of this part. The keys are the folded names of targets.
    pub fn within<'m, V>(&self, by_target: &'m BTreeMap<String, V>) -> impl Iterator<Item = &'m V> + use<'m, V> {
        let after = self.after.as_deref();
        let last = self.last.as_deref();
        let range = (after.map_or(Bound::Unbounded, Bound::Excluded), last.map_or(Bound::Unbounded, Bound::Included));
        by_target.range::<str, _>(range).map(|(_, value)| value)
    }
}
