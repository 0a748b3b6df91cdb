//! Decides what a promotion copies from one environment to another.
//!
//! [`select`] runs twice. With the history of values, it names the files to read. With the table of those files, it gives the keys.

mod aliases;
mod copied;
mod copy;
mod declared;
mod doubts;
mod files;
mod guessed;
mod layers;
mod left;
mod locks;
mod names;
mod notes;
mod overrides;
mod pairs;
mod settings;
mod underway;

use serde::{Deserialize, Serialize};

pub use super::outline::{File, Files};
pub use copied::Copied;
pub use copy::{Plan, Planner};
pub use doubts::{hotfix, received, rolled_back, unapplied};
pub use pairs::{Pair, Selection, Service, select};

/// The two environments of a promotion. A name without a region means all its regions.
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
    /// The destination has the versions that Muster can copy.
    Same,
    /// One of the environments lacks the service.
    Missing,
    /// A check applies the source, and Muster does not know that it has applied these versions.
    Unapplied,
    /// The destination has rolled one of these versions back, or has replaced it by a hotfix.
    RolledBack,
    /// The environments name different images or charts, so a version of one may not exist for the other.
    OtherImage,
    /// A value cannot be read or written.
    Refused,
}

#[cfg(test)]
mod tests;
