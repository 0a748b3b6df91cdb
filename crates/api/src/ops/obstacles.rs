//! Decides whether an offboarding is complete.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::persons::Offboarded;

/// What is left of a person. Each number counts the list of the same name in [`Offboarded`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Obstacles {
    pub entries: usize,
    pub requests: usize,
    pub not_applied: usize,
    pub probable: usize,
    pub unexplained: usize,
    /// Files.
    pub unreadable: usize,
    pub refused: usize,
    pub similar: usize,
}

impl Obstacles {
    pub fn of(found: &Offboarded) -> Self {
        let (mentions, more_mentions) = split_rest(&found.unexplained);
        let (problems, more_files) = split_rest(&found.unreadable);
        // A file can have several problems. Each begins with the partition and the path.
        let files: BTreeSet<Vec<&str>> = problems.iter().map(|problem| problem.split(": ").take(2).collect()).collect();
        Self {
            entries: found.entries.len(),
            requests: found.requests.len(),
            not_applied: found.not_applied.len(),
            probable: found.probable.len(),
            unexplained: mentions.len() + more_mentions,
            unreadable: files.len() + more_files,
            refused: found.refused.len(),
            similar: found.similar.len(),
        }
    }
}

/// The numbers of earlier parts come from the caller, so they can have any size.
impl std::ops::Add for Obstacles {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            entries: self.entries.saturating_add(other.entries),
            requests: self.requests.saturating_add(other.requests),
            not_applied: self.not_applied.saturating_add(other.not_applied),
            probable: self.probable.saturating_add(other.probable),
            unexplained: self.unexplained.saturating_add(other.unexplained),
            unreadable: self.unreadable.saturating_add(other.unreadable),
            refused: self.refused.saturating_add(other.refused),
            similar: self.similar.saturating_add(other.similar),
        }
    }
}

impl Offboarded {
    /// Sets the verdict.
    pub fn judge(&mut self, obstacles: Obstacles) {
        self.complete = self.next.is_none() && obstacles == Obstacles::default();
        self.obstacles = Some(obstacles);
    }
}

/// A long list ends with `and 7 more`. Returns the other items, and that number.
pub fn split_rest(list: &[String]) -> (&[String], usize) {
    let Some((last, items)) = list.split_last() else { return (list, 0) };
    last.strip_prefix("and ").and_then(|rest| rest.strip_suffix(" more")?.parse().ok()).map_or((list, 0), |rest| (items, rest))
}
