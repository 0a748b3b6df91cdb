//! The answers of the routes below `/values`. Each value is a text for people, and `(none)` stands for a missing key.

mod history;
mod rollback;

use model::decide::values::stages;
use serde::{Deserialize, Serialize};

use super::apply::Apply;
pub use history::{CommitPage, HandCommit, HistoryEntry, HistoryPage, MovedFile};
pub use model::decide::values::changed::ChangedValue;
pub use rollback::{Meaning, NeededApproval, Reading, Rollback, TriedRollback};

/// The value that Muster has seen last in one key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PresentValue {
    pub path: String,
    pub key: String,
    pub target_key: String,
    pub partition: String,
    /// `None`: Muster does not keep it.
    pub value: Option<String>,
    /// The request that has set or found the value. Empty if a commit of others has set it.
    pub operation_id: String,
    /// That commit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    pub since: String,
    /// `None`: the request has found the value on the branch, or the author of the commit is unknown.
    pub by: Option<String>,
    /// The oldest first.
    pub waiting: Vec<WaitingValue>,
    /// The changes of it that are FAILED, the oldest first.
    pub failed: Vec<WaitingValue>,
    pub holds: Vec<HoldOfValue>,
    /// The caller may ask to roll it back and to hold it.
    pub may_hold: bool,
    /// Only if a check applies the request's files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub apply: Option<Apply>,
    /// The environment shares the file of this value with others, and its own file does not override it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_inherited: bool,
    /// Only for an inherited value: the override that a later file has lost.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed_override: Option<FileKey>,
    /// The value that a rollback or another hold has replaced by this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rolled_back_from: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileKey {
    pub path: String,
    pub key: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WaitingValue {
    /// Of a request, or of a proposal.
    pub id: String,
    pub is_proposal: bool,
    pub value: Option<String>,
    pub by: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldOfValue {
    pub operation_id: String,
    pub holder: String,
    pub reason: Option<String>,
    /// The other keys that its release frees, each with its file.
    pub also_holds: Vec<String>,
    pub may_release: bool,
}

/// The highest `limit` of `GET /values`. With a layout, each page needs all its files, so a few large pages cost least.
pub const ROWS_MAX: u32 = 10_000;

/// The answer of `GET /values`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ValuePage {
    pub rows: Vec<ValueRow>,
    /// Those of the rows, in the order of promotion.
    pub environments: Vec<Environment>,
    /// Why the layout file of a branch is not used, and which of its parts or files give no version.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub layout_problems: Vec<String>,
    pub next_cursor: Option<String>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Environment {
    /// A release passes a lower rank first. `None`: the name does not show it.
    pub rank: Option<usize>,
    /// Such as `production` for `prod-eu`.
    pub stage: Option<String>,
    pub name: String,
}

impl Environment {
    pub fn named(name: &str) -> Self {
        let (rank, stage) = stages::stage(name).unzip();
        Self { rank, stage: stage.map(str::to_owned), name: name.to_owned() }
    }
}

/// One key of one service, in all its environments.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ValueRow {
    pub service: String,
    /// The path or the key has `*` for the environment.
    pub path: String,
    pub key: String,
    /// The environments, in the order of promotion. Empty if Muster finds none.
    pub folders: Vec<String>,
    /// One for each environment, or a single one.
    pub values: Vec<Option<PresentValue>>,
    /// A promotion copies this key.
    pub is_version: bool,
    pub differs: Vec<Difference>,
    /// Production and the stage before it both have a value. Otherwise an empty `differs` says nothing.
    pub is_compared: bool,
    /// The layout file has its service and its environments. Then the whole row is on one page.
    pub is_declared: bool,
}

impl ValueRow {
    /// Each value with its environment.
    pub fn cells(&self) -> impl Iterator<Item = (Option<&str>, &PresentValue)> {
        self.values.iter().enumerate().filter_map(|(at, value)| Some((self.folders.get(at).map(String::as_str), value.as_ref()?)))
    }
}

/// An environment of production that lacks the value of the stage before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    pub environment: String,
    pub from: String,
}

/// One new value of one service, in all environments that get it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SummaryLine {
    /// `cart · dev, staging`. A key that is no version follows: `cart · dev · replicas`.
    pub name: String,
    /// `1.4.0 → 1.5.0`. If the old values differ, each environment has its own: `1.4.0, 1.3.0 → 1.5.0`.
    pub change: String,
}

impl SummaryLine {
    pub fn in_words(&self) -> String {
        format!("{} · {}", self.name, self.change)
    }
}
