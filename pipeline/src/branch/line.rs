//! The new commits of a branch as one chain.

use std::collections::BTreeSet;

use model::ids::BatchId;

use super::Moved;
use crate::forge::Commit;
use crate::past::Commits;

/// A chain of commits up to the head. Its start has the number 0.
pub(super) struct Line<'m> {
    start: &'m str,
    /// The oldest first.
    commits: Vec<&'m Commit>,
    /// The listed commits that the head lacks. A chain that ends before a move has such commits.
    later: BTreeSet<&'m str>,
    moved: &'m Moved<'m>,
}

/// A file differs between the commits with these numbers.
pub(super) struct Step {
    pub path: String,
    pub before: usize,
    pub after: usize,
}

impl<'m> Line<'m> {
    pub fn of(moved: &'m Moved<'_>) -> Self {
        let listed = Commits::of(&moved.commits);
        let to_position = moved.from.and_then(|from| listed.former_heads(&moved.project.target_branch, &moved.merges(), moved.head, from));
        let mut ids = to_position.unwrap_or_else(|| listed.first_parents(moved.head));

        let of_head = listed.ancestors(moved.head, &BTreeSet::new());
        let later = moved.commits.iter().map(|commit| commit.id.as_str()).filter(|id| !of_head.contains(id)).collect();

        let start = ids.pop().unwrap_or(moved.head);
        Self { start, commits: ids.into_iter().rev().filter_map(|id| listed.get(id)).collect(), later, moved }
    }

    pub fn newest_first(&self) -> Vec<&'m Commit> {
        self.commits.iter().rev().copied().collect()
    }

    pub fn commit(&self, number: usize) -> Option<&'m Commit> {
        self.commits.get(number.checked_sub(1)?).copied()
    }

    pub fn id(&self, number: usize) -> &'m str {
        self.commit(number).map_or(self.start, |commit| commit.id.as_str())
    }

    pub fn head(&self) -> &'m str {
        self.id(self.commits.len())
    }

    pub fn last_number(&self) -> usize {
        self.commits.len()
    }

    pub fn batch_of(&self, commit: &Commit) -> Option<BatchId> {
        self.moved.batch_of(&commit.id)
    }

    /// Known if only one commit leads from `before` to `after`.
    pub fn author_between(&self, before: &str, after: &str) -> Option<&'m str> {
        let number = self.number_of(after)?;
        let commit = self.commit(number)?;
        (self.id(number - 1) == before).then_some(commit.author.as_str())
    }

    pub fn number_of(&self, id: &str) -> Option<usize> {
        (0..=self.commits.len()).find(|number| self.id(*number) == id)
    }

    /// Whether this is the last commit of the step, or a later one.
    pub fn is_from(&self, step: &Step, id: Option<&String>) -> bool {
        id.is_some_and(|id| self.later.contains(id.as_str()) || self.commits[step.after - 1..].iter().any(|commit| commit.id == *id))
    }

    pub fn author(&self, step: &Step) -> Option<String> {
        if step.before + 1 == step.after { self.commit(step.after).map(|commit| commit.author.clone()) } else { None }
    }

    /// The series of commits of others. A commit that the database may know stands alone, because the next commit may undo it.
    pub fn ranges(&self, has_row: impl Fn(&Commit) -> bool) -> Vec<(usize, usize)> {
        let mut ranges = Vec::new();
        let mut start = 0;
        for (before, commit) in self.commits.iter().enumerate() {
            if self.moved.own.contains(&commit.id) {
                ranges.push((start, before));
                start = before + 1;
            } else if has_row(commit) {
                ranges.extend([(start, before), (before, before + 1)]);
                start = before + 1;
            }
        }
        ranges.push((start, self.commits.len()));
        ranges.retain(|(before, after)| before < after);
        ranges
    }
}

/// Divides a series, to find the commit that has changed a file: into its commits if it has at most `short`, and otherwise into halves.
pub(super) fn parts(before: usize, after: usize, short: usize) -> Vec<(usize, usize)> {
    if after - before <= short {
        return (before..after).map(|number| (number, number + 1)).collect();
    }
    let middle = before.midpoint(after);
    vec![(before, middle), (middle, after)]
}
