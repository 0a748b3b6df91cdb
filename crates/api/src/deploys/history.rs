//! The answers about earlier changes of values, by requests and by hand.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{ChangedValue, PresentValue, SummaryLine};
use crate::apply::Apply;

/// The answer of `GET /values/history`.
#[derive(Debug, Serialize, Deserialize)]
pub struct HistoryPage<T = HistoryEntry> {
    pub present: Vec<PresentValue>,
    /// The newest first.
    pub changes: Vec<T>,
    pub next_cursor: Option<String>,
    /// How the file has come to this path, and where an earlier file of this path has gone. The newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<MovedFile>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MovedFile {
    pub from: String,
    pub to: String,
    pub commit: String,
    pub by: Option<String>,
    /// When Muster found the move.
    pub at: String,
}

impl MovedFile {
    pub fn in_words(&self) -> String {
        let by = self.by.as_ref().map(|author| format!(" by {author}")).unwrap_or_default();
        format!("{} has moved to {} in commit {:.8}{by}", self.from, self.to, self.commit)
    }
}

/// A merged change of one key. Without `operation_id`: a commit of others, which `merge_sha` and `by` name if Muster knows them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HistoryEntry {
    #[serde(flatten)]
    pub value: ChangedValue,
    pub operation_id: Option<String>,
    /// The merge. For another commit: when Muster found it.
    pub at: String,
    pub by: Option<String>,
    pub reason: Option<String>,
    pub sequence: Option<u64>,
    pub merge_sha: Option<String>,
    pub is_hold: bool,
    /// A held change that has returned to a value which the key had or inherited before.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_rollback: bool,
    /// Only if a check applies the request's files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub apply: Option<Apply>,
    /// Only if it is applied: the new value as the action `get` gives it. `new` may be shortened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub applied_value: Option<Value>,
}

/// The answer of `GET /values/commits`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct CommitPage {
    /// The newest first.
    pub commits: Vec<HandCommit>,
    pub next_cursor: Option<String>,
}

/// A commit that has changed values without Muster.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct HandCommit {
    pub commit: String,
    /// `None`: the commit has the values, but an earlier one may have set them.
    pub by: Option<String>,
    /// When Muster found it.
    pub at: String,
    pub partition: String,
    pub target_key: String,
    /// Its first keys, and the number of all.
    pub values: Vec<ChangedValue>,
    pub value_count: usize,
    pub summary: Vec<SummaryLine>,
}
