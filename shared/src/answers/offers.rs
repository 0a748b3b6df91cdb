//! The answer of `GET /offers`.

use serde::Serialize;

use crate::ids::{PartitionKey, SubjectId, TargetKey};
use crate::rules::Pattern;

#[derive(Debug, Serialize)]
pub struct OfferPage {
    pub offers: Vec<Offer>,
    pub next_cursor: Option<String>,
}

/// What the caller may do with one target.
#[derive(Debug, Serialize)]
pub struct Offer {
    pub target_key: TargetKey,
    pub partition: PartitionKey,
    /// `false`: the caller may ask for anything.
    pub has_rules: bool,
    pub is_closed: bool,
    pub is_owner: bool,
    pub may_revoke: bool,
    pub may_revoke_others: bool,
    pub rules: Vec<OfferedRule>,
    /// Only with `view=review`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owners: Option<Vec<SubjectId>>,
    /// Number of accesses in force. Only with `view=review`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_count: Option<u64>,
}

/// A rule by which the caller may ask for a grant.
#[derive(Debug, Serialize)]
pub struct OfferedRule {
    pub name: String,
    pub roles: Vec<Pattern>,
    pub longest_s: Option<u64>,
    pub approvals: u8,
    pub approvers: Vec<SubjectId>,
    pub break_glass: bool,
    pub for_self: bool,
    pub for_others: bool,
    pub needs_reason: bool,
}
