//! The input and the answer of the action `deploys_at`.

use serde::{Deserialize, Serialize};

use crate::deploys::{Difference, Environment};

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "action", rename = "deploys_at", deny_unknown_fields)]
pub struct DeploysAt {
    /// It names the branch.
    pub target_key: String,
    /// A time, or a day.
    pub time: String,
    /// The `next_row` of the answer before.
    #[serde(default)]
    pub first_row: usize,
}

/// What one branch had at an earlier time.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct PastDeploys {
    /// A partition of the branch.
    pub partition: String,
    #[serde(flatten)]
    pub head: PastHead,
    pub rows: Vec<PastRow>,
    /// Those of the rows, in the order of promotion.
    pub environments: Vec<Environment>,
    /// Why the layout file of that commit is not used, and which of its files give no version.
    pub layout_problems: Vec<String>,
    pub next_row: Option<usize>,
}

/// The head of the branch at that time.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastHead {
    /// A day means its end in UTC, and today means now.
    pub time: String,
    /// `None`: the time lies before Muster's records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    /// Only without `commit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub records_since: Option<String>,
    /// Muster is not sure of `commit`, and has chosen it by the dates of the commits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unseen_move: Option<UnseenMove>,
}

/// The branch has moved between two reads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnseenMove {
    pub from_commit: String,
    pub since: String,
    pub to_commit: String,
    pub until: String,
}

/// One key of one service, in all its environments.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct PastRow {
    pub service: String,
    /// The path or the key has `*` for the environment.
    pub path: String,
    pub key: String,
    pub is_version: bool,
    /// Production and the stage before it both had a value. Otherwise an empty `differs` says nothing.
    pub is_compared: bool,
    pub differs: Vec<Difference>,
    pub values: Vec<PastValue>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct PastValue {
    pub environment: Option<String>,
    pub path: String,
    pub key: String,
    /// `None`: the caller may not read it, or it is no short text.
    pub value: Option<String>,
    pub is_inherited: bool,
}
