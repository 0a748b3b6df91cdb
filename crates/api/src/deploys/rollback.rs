//! The plan of a rollback, and the result of its trial.

use serde::{Deserialize, Serialize};

use super::ChangedValue;
use crate::doubts::Doubts;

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
