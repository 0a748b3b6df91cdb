//! Decides what a promotion copies from one environment to another.
//!
//! The history of values only says which keys hold versions. The values come from the files.

mod copy;
mod doubts;
mod files;
mod pairs;

use serde::{Deserialize, Serialize};

pub use copy::{Copied, Plan, plan};
pub use doubts::{rolled_back, unapplied};
pub use files::{File, Files};
pub use pairs::{Pair, Selection, select};

/// The two environments of a promotion.
#[derive(Debug, Clone, Copy)]
pub struct Direction<'d> {
    pub from: &'d str,
    pub to: &'d str,
}

/// What a promotion does with one service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Ready,
    /// The destination has these versions already.
    Same,
    /// One of the environments lacks the service.
    Missing,
    /// A check applies the source, and Muster does not know that it has applied these versions.
    Unapplied,
    /// The destination has rolled one of these versions back.
    RolledBack,
    /// A value cannot be read or written.
    Refused,
}

#[cfg(test)]
mod tests;
