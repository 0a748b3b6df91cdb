//! Answer of `log`.

pub use model::decide::claim::words::Content;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The actions that audit records have.
pub const ACTIONS: [&str; 52] = [
    "abort",
    "accept",
    "admit",
    "adopt",
    "approve",
    "audit",
    "begin_fail",
    "begin_removal",
    "bind",
    "break_glass",
    "catch_up",
    "close_failed",
    "commits_skipped",
    "deny",
    "drop_access",
    "end_proposal",
    "expire",
    "file_moved",
    // 0.4.0 writes this.
    "file_replaced",
    "forget",
    "hold",
    "keep",
    "late_merge",
    "link",
    "lock_out",
    "offboard",
    "pause",
    "propose",
    "purge",
    "recover",
    "release",
    "remove_partition",
    "rename",
    "reopen",
    "requeue",
    "reset_sequence",
    "resume",
    "rewrite_accepted",
    "rewrite_found",
    "rules_changed",
    "set_partition",
    "set_rules",
    "set_target",
    "split_partition",
    "supersede",
    "trial",
    "unblock",
    "unlink",
    "unlock",
    "vanished",
    "withdraw",
    "withdraw_requested",
];

/// The action of the record of a new request.
pub const ADMIT: &str = "admit";

/// A page may be short or empty although another one follows.
#[derive(Debug, Serialize, Deserialize)]
pub struct LogPage {
    pub records: Vec<Record>,
    /// The `after` of the next order.
    pub next_after: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    pub audit_id: String,
    pub at: String,
    pub action: String,
    pub actor: String,
    /// The person behind the actor.
    pub person: Option<String>,
    pub reason: Option<String>,
    pub partition: Option<String>,
    pub operation_id: Option<String>,
    pub batch_id: Option<String>,
    pub subject_id: Option<String>,
    pub target_key: Option<String>,
    /// The form of both states depends on the action.
    pub before: Value,
    pub after: Value,
}

impl Record {
    pub fn asked(&self) -> Asked {
        Asked::deserialize(&self.after).unwrap_or_default()
    }
}

/// What the state after an admission, or after a step of a proposal, says about the request.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Asked {
    /// `grant`, `revoke` or `change`.
    pub action: Option<String>,
    pub proposal_id: Option<String>,
    /// The number of files that the request writes.
    pub files: Option<usize>,
    #[serde(flatten)]
    pub content: Content,
}
