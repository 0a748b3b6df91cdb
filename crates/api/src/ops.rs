//! The orders that operators send to the function `ops`, and their answers.
//!
//! An answer to an order that writes is a [`Changed`]. Its last parameter has the members that only this action adds.

pub mod batches;
pub mod branch;
pub mod checks;
pub mod log;
pub mod obstacles;
pub mod orders;
pub mod partitions;
pub mod persons;
pub mod rounds;
pub mod rules;

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Done,
    /// The state was as ordered, so nothing was written.
    Already,
    DryRun,
    Refused,
    /// An outcome of a newer release.
    #[default]
    #[serde(other)]
    Unknown,
}

/// The state before and after an order; `None` where there was none.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Changed<State, More = NoMore> {
    pub outcome: Outcome,
    pub audit_id: Option<String>,
    pub before: Option<State>,
    pub after: Option<State>,
    #[serde(flatten)]
    pub more: More,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoMore {}

/// What an answer with the outcome `refused` adds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Refusal {
    /// What prevents the order, and what to do.
    pub reason: String,
    /// The mistakes of an event that was not understood.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problems: Option<Vec<String>>,
    /// Whether the same order may succeed later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_transient: Option<bool>,
    /// A rate limit of the forge prevents the order for this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_after_s: Option<u64>,
    /// Everything that prevents `set_rules`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub obstacles: Option<Vec<String>>,
    /// Why the names of a link look like two persons. `is_one_person` overrules it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
}

/// The ids of a list, as an answer has them.
pub fn texts(ids: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    ids.into_iter().map(|id| id.to_string()).collect()
}
