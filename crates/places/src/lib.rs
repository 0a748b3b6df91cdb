//! Finds the accesses in the files of a repository, and changes them.
//!
//! A list of [`Places`] says where a repository keeps its accesses; docs/reference/PLACES.md describes the language. One reader finds every entry with
//! its exact location. [`Places::read`], [`Places::write`] and [`Places::holds`] all use it, so a revoke removes what the reader finds.
//! This crate chooses the edits. The crate `edits` writes the bytes.
//!
//! The functions are pure: they use no files, no network and no clock. Names of persons and targets are compared by [`edits::folded`].

mod demands;
mod file_kind;
mod form;
mod grant;
mod guard;
mod lines;
mod mentions;
mod offer;
mod parse;
mod place;
mod plan;
mod revoke;
mod scan;
mod sources;
mod survey;
mod template;
mod text;
mod unfit;
mod walk;
mod write;

use std::collections::{BTreeMap, BTreeSet};

pub use demands::Demands;
pub use file_kind::{FileKind, without_comments};
pub use mentions::Rest;
use place::{Place, Purpose, Shape};
pub use unfit::{AttributeFault, Unfit};

/// One person and one target.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Access {
    pub subject: String,
    pub target: String,
}

pub type Attributes = serde_json::Map<String, serde_json::Value>;

/// Existing files by path. `Err`: why the text cannot be read. The texts are empty if [`Places::needs_texts`] is false.
pub type Files = BTreeMap<String, Result<String, String>>;

/// Where a repository keeps its accesses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Places {
    /// The places in their order, and then their lists of leavers and their records.
    all: Vec<Place>,
}

/// The files that may contain accesses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sources {
    /// Exact paths that may exist: with ids percent-encoded and literal, as given and folded.
    pub paths: BTreeSet<String>,
    /// Folders to list, without a slash at the end; "" is the root. `true`: with all subfolders.
    pub folders: BTreeMap<String, bool>,
}

/// What one file contains.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Reading {
    pub entries: Vec<Entry>,
    /// Targets that have a list in this file, also an empty one.
    pub targets: BTreeSet<String>,
    /// Targets for which this file has a list, or for which a grant may create one.
    pub possible_targets: BTreeSet<String>,
    /// The file, or single entries, that cannot be read: one sentence each, which starts with the path.
    pub unreadable: Vec<String>,
    /// For each part of a valid file that cannot be read: its target, if that is known, and its folded keys and values.
    pub unreadable_parts: Vec<(String, String)>,
    /// Numbers, from 0, of the places that found a list or an entry in this file.
    pub matched: BTreeSet<usize>,
}

/// One mention of a person that gives an access.
#[derive(Debug, Clone, PartialEq)]
pub struct Entry {
    pub access: Access,
    pub attributes: Attributes,
    /// Number of the place, from 0.
    pub place: usize,
    pub path: String,
    removal: Option<edits::Edit>,
}

impl Entry {
    /// The edit of its file that removes only this entry. `None`: the entry is an own file.
    pub fn removal(&self) -> Option<edits::Edit> {
        self.removal.clone()
    }
}

/// The result that a request asks for.
#[derive(Debug, Clone, PartialEq)]
pub struct Wish {
    pub access: Access,
    /// `Some`: the person has the access with these attributes afterwards. `None`: the person has no entry afterwards.
    ///
    /// A person who is listed keeps the attributes that the wish does not name. `null` asks for an entry without that attribute.
    pub attributes: Option<Attributes>,
    /// For a revoke: the entries that can be read go, even if something that cannot be read may hide more. The caller must report that.
    pub skips_unreadable: bool,
}

/// The result of a batch of wishes.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Written {
    /// Only the changed files. `None`: the file is deleted.
    pub files: BTreeMap<String, Option<String>>,
    /// One for each wish. `Err`: why it is refused; `files` has nothing of it.
    pub outcomes: Vec<Result<Outcome, String>>,
}

/// What was done for one wish.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Outcome {
    /// The edits by path. A deleted file has an empty list.
    pub edits: BTreeMap<String, Vec<edits::Edit>>,
    /// The attributes of this access in the files as given to [`Places::write`]. `None`: it had no entry.
    pub before: Option<Attributes>,
    /// For a revoke without an entry: where Muster looked, such as `teams/core.yaml: members`.
    pub looked_at: String,
    /// For a revoke without an entry: the target's list should exist, but no file has it. The file may have moved.
    pub is_file_missing: bool,
    /// Other accesses of the person that `requires` added (only for a grant) or ended (only for a revoke).
    pub implied: Vec<Wish>,
}

impl Places {
    /// The places that contain accesses.
    fn places(&self) -> impl Iterator<Item = &Place> {
        self.all.iter().take_while(|place| place.purpose == Purpose::Accesses)
    }

    /// Whether [`read`](Self::read) and [`write`](Self::write) need the texts of the files.
    pub fn needs_texts(&self) -> bool {
        self.places().any(|place| place.shape != Shape::File)
    }

    /// The `path` of each place as written, in their order.
    pub fn patterns(&self) -> Vec<String> {
        self.places().map(|place| place.pattern.clone()).collect()
    }

    /// As [`Self::patterns`], with the paths of records and of lists of leavers.
    pub fn all_patterns(&self) -> Vec<String> {
        self.all.iter().map(|place| place.pattern.clone()).collect()
    }

    /// For each place, and each record or list of leavers with a path: the start of the path before the first capture or wildcard.
    pub fn fixed_starts(&self) -> Vec<String> {
        self.all.iter().filter(|place| place.has_own_path).map(|place| place.path.fixed_start().to_owned()).collect()
    }

    /// Whether any place has `requires`.
    pub fn has_requirements(&self) -> bool {
        self.places().any(|place| place.requires.is_some())
    }

    /// Whether a grant can succeed for a target that no file has.
    pub fn accepts_new_targets(&self) -> bool {
        self.places().any(Place::accepts_new_targets)
    }

    /// Reads one file. Gives nothing for a path that no place matches.
    pub fn read(&self, path: &str, text: &str) -> Reading {
        let scan = scan::scan(self, path, Ok(text));
        let mut reading = Reading::default();
        let reached = scan.nodes.iter().filter(|node| node.ends.len() >= self.all[node.place].needed_steps());
        reading.possible_targets.extend(reached.filter_map(|node| self.all[node.place].target.fill(&node.marks).ok()));
        for node in scan.nodes.iter().filter(|node| !node.is_hidden && node.is_list) {
            reading.matched.insert(node.place);
            reading.targets.extend(self.all[node.place].target.fill(&node.marks).ok());
        }
        for found in scan.found.iter().filter(|found| !found.is_hidden && self.all[found.node.place].purpose == Purpose::Accesses) {
            let access = found.access.clone();
            let attributes = found.attributes.clone();
            reading.matched.insert(found.node.place);
            reading.targets.insert(access.target.clone());
            let removal = plan::removal(&self.all[found.node.place], found, plan::Removes::AnyAttributes);
            reading.entries.push(Entry { access, attributes, place: found.node.place, path: path.to_owned(), removal });
        }
        let parts = scan.problems.iter().filter(|problem| !problem.location.is_empty());
        let part = |one: &scan::Problem| Some((self.all[one.place].target.fill(&one.marks).ok()?, one.text.as_deref()?.to_owned()));
        reading.unreadable_parts = parts.filter_map(part).collect();
        let mut seen = BTreeSet::new();
        reading.unreadable = scan.problems.iter().map(|problem| &problem.sentence).filter(|one| seen.insert(*one)).cloned().collect();
        reading
    }

    /// Merges the entries of one access. The most specific role wins: a place with a role over one without, then a place that requires its
    /// own target, then the earlier place, then the earlier role of `{role:a|b}`.
    pub fn attributes(&self, entries: &[&Entry]) -> Attributes {
        self.merged(entries.iter().map(|entry| (entry.place, &entry.attributes)))
    }

    fn merged<'a>(&self, entries: impl Iterator<Item = (usize, &'a Attributes)>) -> Attributes {
        let mut entries: Vec<_> = entries.collect();
        entries.sort_by_key(|(place, attributes)| {
            let of = self.all.get(*place);
            let role = attributes.get(text::ROLE);
            let choice = of.and_then(|of| of.roles().iter().position(|known| role.is_some_and(|role| role == known)));
            (role.is_none(), !of.is_some_and(Place::requires_own_target), *place, choice)
        });
        entries.iter().rev().flat_map(|(_, attributes)| (*attributes).clone()).collect()
    }
}
