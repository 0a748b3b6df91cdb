//! Finds the line of a target branch in a list of commits, without its side branches.

use std::collections::{BTreeMap, BTreeSet};

use crate::forge::Commit;

/// Some listed commits, by their ids.
pub struct Commits<'c>(BTreeMap<&'c str, &'c Commit>);

impl<'c> Commits<'c> {
    pub fn of(listed: impl IntoIterator<Item = &'c Commit>) -> Self {
        Self(listed.into_iter().map(|commit| (commit.id.as_str(), commit)).collect())
    }

    pub fn get(&self, id: &str) -> Option<&'c Commit> {
        self.0.get(id).copied()
    }

    /// The commit and its first parents, up to the first commit that was not listed.
    pub fn first_parents(&self, tip: &'c str) -> Vec<&'c str> {
        let line = std::iter::successors(Some(tip), |id| self.get(id)?.parents.first().map(String::as_str));
        line.take(self.0.len() + 1).collect()
    }

    /// The commits from `head` back to `since`. `None`: the listed commits do not lead there.
    ///
    /// A merge by `git pull` has the target branch as its second parent. So the line is the way with the most commits that are `known` to
    /// have been on the branch. Among equal ways, it takes first parents.
    pub fn former_heads(&self, known: &BTreeSet<String>, head: &'c str, since: &'c str) -> Option<Vec<&'c str>> {
        let parents = |id: &str| self.get(id).into_iter().flat_map(|commit| &commit.parents).map(String::as_str);

        // For each commit: the known commits on its best way to `since`. `None`: there is no way.
        let mut scores = BTreeMap::from([(since, Some(0))]);
        let mut open = vec![head];
        while let Some(id) = open.pop() {
            if scores.contains_key(id) {
                continue;
            }
            if let Some(unscored) = parents(id).find(|parent| !scores.contains_key(parent)) {
                open.extend([id, unscored]);
                continue;
            }
            let best = parents(id).filter_map(|parent| scores[parent]).max();
            scores.insert(id, best.map(|score| score + usize::from(known.contains(id))));
        }

        let mut line = vec![head];
        let mut tip = head;
        while tip != since {
            tip = parents(tip).rev().max_by_key(|parent| scores[parent])?;
            line.push(tip);
        }
        Some(line)
    }
}
