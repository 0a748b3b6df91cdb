//! The input and the answers of the action `get`.

use edits::{Format, Step};
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "action", rename = "get", deny_unknown_fields)]
pub struct GetValue {
    pub target_key: String,
    pub path: String,
    pub at: Vec<Step>,
    /// Its number, or its `Kind/name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub document: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub format: Option<Format>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct FoundValue {
    /// A text, a number or a boolean.
    pub value: Value,
    /// The head of the target branch at which it was read.
    pub commit: String,
    /// The partition lets a bot write the file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_generated: bool,
}

/// The member `code` of a refusal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NoValue {
    Forbidden,
    NotFound,
    Unreadable,
    Unavailable,
}

#[derive(Debug, Deserialize)]
pub struct RefusedValue {
    pub code: NoValue,
}
