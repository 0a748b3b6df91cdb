//! The answers of the routes below `/values`. Each value is a text for people, and `(none)` stands for a missing key.

use model::decide::values::stages;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::apply::Apply;
use super::doubts::Doubts;
pub use model::decide::values::changed::ChangedValue;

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

/// The answer of `GET /values/rollback`: the request that rolls back. The caller sends it with a hold.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Rollback {
    pub values: Vec<ChangedValue>,
    /// Only if it changes a shared file: all environments that get its values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub environments: Vec<String>,
    /// The changes to whose values it does not return, because they failed to apply.
    pub passed_over: Vec<ChangedValue>,
    /// What the same merge has changed in these files, or the same request in others, and what stays.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub staying: Vec<ChangedValue>,
    /// The requests of that merge whose rollbacks together undo all of it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests_of_merge: Vec<String>,
    /// This is the rollback that the caller has sent with the given idempotency key.
    pub was_sent: bool,
    /// It brings back a value that a rollback has just taken away.
    pub undoes_rollback: bool,
    /// `None`: the rules refuse this request of the caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<NeededApproval>,
    pub subject_id: String,
    pub target_key: String,
    /// The member `change` as a JSON text, because many readers of JSON turn `1.10` into `1.1`.
    pub change: String,
}

/// Who must approve a request, by the present rules.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct NeededApproval {
    pub needed: u8,
    pub approvers: Vec<String>,
}

/// One thing that a rollback may mean, in the problem `two-readings`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Reading {
    pub meaning: Meaning,
    /// The parameters that ask for it. `None`: the key of the query stays.
    pub key: Option<String>,
    pub to: String,
    pub values: Vec<ChangedValue>,
}

impl Reading {
    /// `if it was a mistake: tag v2 → v4`
    pub fn in_words(&self) -> String {
        let case = match self.meaning {
            Meaning::UndoCommit => "if it was a mistake",
            Meaning::GoFurther => "if it was a rollback, and you want to go further back",
            Meaning::Keep => "if it was a rollback, and you want to hold its result",
        };
        let values: Vec<String> = self.values.iter().map(|value| format!("{} {}", value.key, value.arrow())).collect();
        format!("{case}: {}", values.join(", ").trim_start())
    }
}

/// The answer of the action `try_rollback`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct TriedRollback {
    /// Why a round would reject the change now.
    pub rejection: Option<String>,
    /// The other keys of the file that commits have changed after the keys of the rollback.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub later_keys: Vec<String>,
    /// They cause the rejection, unless the change has `anyway`. Empty if it has another cause.
    #[serde(default, skip_serializing_if = "Doubts::is_empty")]
    pub doubts: Doubts,
    /// The doubts that the change has accepted, as sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The trial has added to the history, so a new plan differs from the rejected one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plan_again: bool,
}

/// What a rollback after a commit by hand may mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Meaning {
    UndoCommit,
    /// The commit was a rollback.
    GoFurther,
    /// The commit was a rollback, and no older value is known.
    Keep,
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
