//! The answer of `GET /offers`.

use model::ids::{PartitionKey, SubjectId, TargetKey};
use model::rules::Pattern;
use serde::{Deserialize, Serialize};

use crate::lists::Listed;

#[derive(Debug, Serialize, Deserialize)]
pub struct OfferPage {
    pub offers: Vec<Offer>,
    pub next_cursor: Option<String>,
}

impl From<OfferPage> for Listed<Offer> {
    fn from(page: OfferPage) -> Self {
        Self { items: page.offers, next_cursor: page.next_cursor }
    }
}

/// What the caller may do with one target.
#[derive(Debug, Serialize, Deserialize)]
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
    /// The roles that the places name. Only if the query names the target.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<String>,
    /// The places can write no new entry without a role. Only if the query names the target.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_role: bool,
    /// Only with `view=review`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owners: Option<Vec<SubjectId>>,
    /// Number of accesses in force. Only with `view=review`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_count: Option<u64>,
}

/// A rule by which the caller may ask for a grant.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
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
