//! Recognizes the members' files in a line. A log can write a path as an absolute one, or relative to any folder.

use std::collections::{BTreeMap, BTreeSet};

use super::lines::{is_separator, words};
use crate::paths::file_name;

/// Positions of members in their batch.
pub(super) type Owners = BTreeSet<usize>;

/// Paths by their last segment, each with its member.
#[derive(Default)]
struct Paths<'p>(BTreeMap<&'p str, Vec<(&'p str, usize)>>);

#[derive(Default)]
pub(super) struct Files<'p> {
    files: Paths<'p>,
    /// The folder of each file. Tools such as kustomize name only that.
    folders: Paths<'p>,
}

fn ends_with_segments(path: &str, end: &str) -> bool {
    path.strip_suffix(end).is_some_and(|start| start.is_empty() || start.ends_with('/'))
}

impl<'p> Paths<'p> {
    fn add(&mut self, path: &'p str, owner: usize) {
        self.0.entry(file_name(path)).or_default().push((path, owner));
    }

    fn owners(&self, word: &str) -> Owners {
        let word = word.replace('\\', "/");
        let written = word.trim_end_matches(['.', '/']).trim_start_matches("../").trim_start_matches("./").trim_start_matches('/');
        if written.is_empty() {
            return Owners::new();
        }
        // `apps/values.yaml` is another file than `values.yaml`, but `/builds/deploy/values.yaml` may be the same.
        let is_same = |path: &str| {
            ends_with_segments(path, written) || (ends_with_segments(written, path) && (word.starts_with('/') || path.contains('/')))
        };
        let known = self.0.get(file_name(written));
        known.into_iter().flatten().filter(|(path, _)| is_same(path)).map(|(_, owner)| *owner).collect()
    }

    /// If a word fits several members, those of the heading count.
    fn named<'w>(&self, words: impl Iterator<Item = &'w str>, heading: &Owners) -> Owners {
        words
            .map(|word| self.owners(word))
            .flat_map(|owners| if owners.is_disjoint(heading) { owners } else { &owners & heading })
            .collect()
    }
}

impl<'p> Files<'p> {
    pub fn new(members: impl Iterator<Item = &'p [&'p str]>) -> Self {
        let mut all = Self::default();
        for (owner, path) in members.enumerate().flat_map(|(owner, paths)| paths.iter().map(move |path| (owner, *path))) {
            // A path with a space or a bracket is recognized by its last word.
            let path = words(path).last().unwrap_or_default().trim_start_matches('/');
            all.files.add(path, owner);
            if let Some((folder, _)) = path.rsplit_once('/') {
                all.folders.add(folder, owner);
            }
        }
        all
    }

    /// The members whose files the line names, or else whose folders it names.
    pub fn named_in(&self, line: &str, heading: &Owners) -> Owners {
        let owners = self.files.named(words(line), heading);
        if owners.is_empty() { self.folders.named(words(line).filter(|word| word.contains('/')), heading) } else { owners }
    }

    /// Whether the word is the path of a file that no member changes.
    fn is_other(&self, word: &str) -> bool {
        let extension = file_name(word).trim_end_matches('.').rsplit_once('.').map(|(_, extension)| extension);
        let is_file = word.contains('/') && extension.is_some_and(|extension| extension.chars().all(char::is_alphabetic));
        is_file && self.files.owners(word).is_empty()
    }

    /// Whether the word has the extension of a member's file, but names another file. It needs no folder.
    fn is_other_of_same_kind(&self, word: &str) -> bool {
        let Some((stem, extension)) = word.trim_end_matches('.').rsplit_once('.') else { return false };
        let has_extension = |name: &&str| name.rsplit_once('.').is_some_and(|(_, own)| own == extension);
        !stem.is_empty() && self.files.0.keys().any(has_extension) && self.files.owners(word).is_empty()
    }

    /// A name without a folder counts only at the start. Later in a line it can be a part of a member's chart.
    pub fn has_others(&self, line: &str) -> bool {
        words(line).any(|word| self.is_other(word)) || self.begins_with_other(line)
    }

    pub fn begins_with_other(&self, line: &str) -> bool {
        words(line).next().is_some_and(|word| self.is_other_of_same_kind(word))
    }

    /// The path of another file can contain the name of another person.
    pub fn without_others(&self, line: &str) -> String {
        let hide = |part: &str| {
            let word = part.trim_end_matches(is_separator);
            if self.is_other(word) || self.is_other_of_same_kind(word) { part.replacen(word, "[another file]", 1) } else { part.to_owned() }
        };
        line.split_inclusive(is_separator).map(hide).collect()
    }
}
