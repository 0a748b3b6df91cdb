//! Whether merged requests have taken effect.

use serde::{Deserialize, Serialize};

use super::named::Named;
use crate::state::ApplyStatus;

/// The member `apply` of a MERGED request whose files a check applies.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Apply {
    pub status: Named<ApplyStatus>,
    /// The check that has decided, or that is awaited.
    pub check: String,
    /// The page of the check's result.
    pub url: Option<String>,
    /// The commit on which the check has reported.
    pub commit: Option<String>,
    /// When Muster noted this status.
    pub since: String,
}

/// The merged requests of a partition that are neither applied nor replaced.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NotApplied {
    pub pending: u64,
    pub failed: u64,
    pub not_confirmed: u64,
    /// The revokes among them that were merged more than `apply_limit_s` ago.
    pub overdue_revokes: u64,
    /// Seconds since the first of them was merged.
    pub oldest_age_s: u64,
}

/// A merged revoke whose access may still work.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UnappliedRevoke {
    pub operation_id: String,
    pub target_key: String,
    pub partition: String,
    pub apply: Apply,
}
