//! Finds the line of a target branch in a list of commits, without its side branches.

use std::collections::{BTreeMap, BTreeSet};

use crate::forge::Commit;

/// Some listed commits, by their ids.
pub struct Commits<'c>(BTreeMap<&'c str, &'c Commit>);

/// What one commit of a line has brought to it.
pub struct Brought<'c> {
    /// The commit itself, and those of the branch that it merges.
    pub ids: Vec<&'c str>,
    /// The oldest position of the line from which that branch descends directly. Without a merge, it is the next position.
    pub fork: usize,
}

impl<'c> Commits<'c> {
    pub fn of(listed: impl IntoIterator<Item = &'c Commit>) -> Self {
        Self(listed.into_iter().map(|commit| (commit.id.as_str(), commit)).collect())
    }

    pub fn get(&self, id: &str) -> Option<&'c Commit> {
        self.0.get(id).copied()
    }

    fn parents(&self, id: &str) -> impl DoubleEndedIterator<Item = &'c str> + use<'c> {
        self.get(id).into_iter().flat_map(|commit| &commit.parents).map(String::as_str)
    }

    /// The commit and its first parents, up to the first commit that was not listed.
    pub fn first_parents(&self, tip: &'c str) -> Vec<&'c str> {
        let line = std::iter::successors(Some(tip), |id| self.get(id)?.parents.first().map(String::as_str));
        line.take(self.0.len() + 1).collect()
    }

    /// The commit and its ancestors, up to those that were not listed. The walk does not enter `others`.
    pub fn ancestors(&self, tip: &'c str, others: &BTreeSet<&str>) -> BTreeSet<&'c str> {
        let mut reached = BTreeSet::new();
        let mut open = vec![tip];
        while let Some(id) = open.pop() {
            if !others.contains(id) && reached.insert(id) {
                open.extend(self.parents(id));
            }
        }
        reached
    }

    /// The listed ancestors of `tip`. Each commit comes before its parents.
    pub fn newest_first(&self, tip: &'c str) -> Vec<&'c Commit> {
        let mut oldest_first = Vec::new();
        let mut seen = BTreeSet::new();
        let mut open = vec![tip];
        while let Some(&id) = open.last() {
            seen.insert(id);
            if let Some(parent) = self.parents(id).find(|parent| !seen.contains(parent)) {
                open.push(parent);
            } else {
                open.pop();
                oldest_first.extend(self.get(id));
            }
        }
        oldest_first.into_iter().rev().collect()
    }

    /// For each position of a line, which begins with its newest commit. The last commit brings only itself.
    pub fn brought_by(&self, line: &[&'c str]) -> Vec<Brought<'c>> {
        let end = line.len().saturating_sub(1);
        // A branch can be merged several times. Its later merges have the fork of the earlier ones.
        let mut forks: BTreeMap<&str, usize> = line.iter().copied().zip(0..).collect();
        let mut all = Vec::from_iter(line.last().map(|last| Brought { ids: vec![*last], fork: end }));
        for position in (0..end).rev() {
            let mut brought = Brought { ids: vec![line[position]], fork: position + 1 };
            let mut seen = BTreeSet::new();
            let mut open: Vec<&str> = self.parents(line[position]).collect();
            while let Some(id) = open.pop() {
                if let Some(&fork) = forks.get(id) {
                    brought.fork = brought.fork.max(fork);
                } else if self.get(id).is_none() {
                    brought.fork = end;
                } else if seen.insert(id) {
                    open.extend(self.parents(id));
                }
            }
            forks.extend(seen.iter().map(|id| (*id, brought.fork)));
            brought.ids.extend(seen);
            all.push(brought);
        }
        all.reverse();
        all
    }

    /// Whether the message of this commit says that it merges `branch`.
    fn merges(&self, id: &str, branch: &str) -> bool {
        self.get(id).is_some_and(|commit| merges_branch(&commit.message, branch))
    }

    /// The commits from `head` back to `since`. `None`: the listed commits do not lead there.
    ///
    /// A merge by `git pull` has the target branch as its second parent. So the line is the way with the most commits that are `known` to
    /// have been on the branch. Among equal ways, it takes first parents, unless the message of a merge says that it merges `branch`.
    pub fn former_heads(&self, branch: &str, known: &BTreeSet<String>, head: &'c str, since: &'c str) -> Option<Vec<&'c str>> {
        // For each commit: the known commits on its best way to `since`. `None`: there is no way.
        let mut scores = BTreeMap::from([(since, Some(0))]);
        let mut open = vec![head];
        while let Some(id) = open.pop() {
            if scores.contains_key(id) {
                continue;
            }
            if let Some(unscored) = self.parents(id).find(|parent| !scores.contains_key(parent)) {
                open.extend([id, unscored]);
                continue;
            }
            let best = self.parents(id).filter_map(|parent| scores[parent]).max();
            scores.insert(id, best.map(|score| score + usize::from(known.contains(id))));
        }

        let mut line = vec![head];
        let mut tip = head;
        while tip != since {
            let mut parents: Vec<&str> = self.parents(tip).collect();
            // The last of equal parents wins.
            if !self.merges(tip, branch) {
                parents.reverse();
            }
            tip = parents.into_iter().max_by_key(|parent| scores[parent])?;
            line.push(tip);
        }
        Some(line)
    }
}

/// Whether this is Git's message for a merge of `branch` into a checkout or into another branch.
fn merges_branch(message: &str, branch: &str) -> bool {
    let title = message.lines().next().unwrap_or_default();
    // GitLab writes this for a merge request from the same branch of a fork.
    if title.ends_with(&format!("into '{branch}'")) {
        return false;
    }
    title.starts_with(&format!("Merge branch '{branch}'")) || title.starts_with(&format!("Merge remote-tracking branch 'origin/{branch}'"))
}
