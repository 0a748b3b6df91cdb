//! Answers of `list_rules` and `set_rules`.

use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Debug, Serialize, Deserialize)]
pub struct RuleSets {
    pub rule_sets: Vec<RuleSetView>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RuleSetView {
    pub partition: String,
    pub commit_sha: String,
    pub confirmed_at: String,
    /// The rules were not confirmed for so long that Muster admits only revokes.
    pub stale: bool,
    /// Why the present file on the target branch is not used.
    pub problem: Option<String>,
    /// In the form of the rules file.
    pub readers: Vec<Value>,
    /// In the form of the rules file.
    pub rules: Vec<Value>,
}

/// The main members of a rule. Unlike [`Rule`](model::rules::Rule), it also reads the rules of a newer release.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct RuleSummary {
    pub name: String,
    pub actions: Vec<String>,
    pub targets: Vec<String>,
    /// Each is a text, or the claims of a job.
    pub callers: Vec<Value>,
    pub roles: Vec<String>,
    pub approvers: Vec<String>,
}

/// The rules file that is in force.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RulesState {
    pub partition: String,
    pub commit_sha: String,
    pub blob_id: String,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Switched {
    /// Sentences about rules that no request can meet, and about folders that nobody can change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// `None`: the rules were not turned off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended_proposals: Option<Vec<String>>,
}
