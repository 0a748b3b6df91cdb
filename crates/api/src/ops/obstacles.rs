//! Decides whether an offboarding is complete.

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
    /// Leaves out mentions and files, because an answer may list only some of them.
    pub fn of_whole_lists(found: &Offboarded) -> Self {
        Self {
            entries: found.entries.len(),
            requests: found.requests.len(),
            not_applied: found.not_applied.len(),
            probable: found.probable.len(),
            unexplained: 0,
            unreadable: 0,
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

/// How many items did not fit into the lists of [`Offboarded`]. Unless that is 0, the list ends with one more line, which says so.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unlisted {
    pub unexplained: usize,
    pub unreadable: usize,
}
