//! What a read has found between the stored position and the head.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::BatchId;

use crate::forge::{Commit, ProjectRef};

pub struct Moved<'m> {
    pub project: &'m ProjectRef,
    /// The stored head. `None` at the first read.
    pub from: Option<&'m str>,
    pub head: &'m str,
    /// The new commits, the newest first.
    pub commits: Vec<Commit>,
    /// The batches that they bring, by the id of the commit.
    pub batches: BTreeMap<String, BatchId>,
    /// The commits that surely have only Muster's work.
    pub own: BTreeSet<String>,
    /// The head contains `from`, and all commits between them are listed.
    pub is_complete: bool,
}

impl<'m> Moved<'m> {
    /// Without a list of commits.
    pub(super) fn new(project: &'m ProjectRef, from: Option<&'m str>, head: &'m str) -> Self {
        Self { project, from, head, commits: Vec::new(), batches: BTreeMap::new(), own: BTreeSet::new(), is_complete: from == Some(head) }
    }

    /// The batch that a listed commit brings to the branch.
    pub fn batch_of(&self, commit: &str) -> Option<BatchId> {
        self.batches.get(commit).copied()
    }

    /// The commits by which batches have come to the branch. Below a merge commit, the commit of its batch was never the head.
    pub(super) fn merges(&self) -> BTreeSet<String> {
        let mut merges: BTreeSet<String> = self.batches.keys().cloned().collect();
        for commit in &self.commits {
            for parent in commit.parents.iter().filter(|parent| self.batch_of(parent) == self.batch_of(&commit.id)) {
                merges.remove(parent);
            }
        }
        merges
    }

    /// Whether the list shows that the head contains this commit.
    pub(super) fn contains(&self, id: &str) -> bool {
        self.head == id || self.commits.iter().any(|commit| commit.parents.iter().any(|parent| parent == id))
    }

    /// The new commits with their parents, the head first.
    pub(super) fn to_store(&self) -> Vec<(String, Vec<String>)> {
        if self.from == Some(self.head) {
            return Vec::new();
        }
        if self.commits.first().is_none_or(|first| first.id != self.head) {
            return vec![(self.head.to_owned(), Vec::new())];
        }
        self.commits.iter().map(|commit| (commit.id.clone(), commit.parents.clone())).collect()
    }
}
