//! The answers of `GET /reviews` and `/reviews/decisions`, and the body of a decision.

use model::state::{OperationStatus, ReviewVerdict};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::accesses::Access;
use super::named::Named;

/// Most accesses that one call decides about.
pub const DECIDED_MAX: usize = 100;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReviewPage {
    pub reviews: Vec<DueReview>,
    /// The target of the query is unknown, has no reviews, or is hidden from the caller. The answer does not say which.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_target: bool,
    /// The caller may not read the reviews of a target with this name, whether it exists or not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_forbidden: bool,
    pub next_cursor: Option<String>,
}

/// An access that must be confirmed.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct DueReview {
    pub access: Access,
    /// A decision names it, and counts only while the access has it.
    pub version: u64,
    pub due_at: String,
    /// After this time the review is overdue.
    pub deadline: String,
    pub is_overdue: bool,
    /// The last decision to keep the access.
    pub kept_at: Option<String>,
    pub may_decide: bool,
}

/// The body of `POST /reviews/decisions`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewDecisions {
    pub verdict: ReviewVerdict,
    pub accesses: Vec<SeenAccess>,
    pub comment: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SeenAccess {
    pub subject_id: String,
    pub target_key: String,
    pub version: u64,
}

/// One result for each access of the call, in their order.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Decided {
    pub results: Vec<DecidedAccess>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct DecidedAccess {
    pub subject_id: String,
    pub target_key: String,
    /// `kept`, `removed`, or the code of a refusal.
    pub result: String,
    /// Only of a refusal: its cause, in words.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
    /// Only with `not_due`: who has kept the access in its last review.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept_by: Option<String>,
    /// Only of a removal: its revoke.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation_id: Option<String>,
}

/// One page. `Entry` is [`Value`] for a reader that also keeps the members that it does not know.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecisionPage<Entry = Decision> {
    pub decisions: Vec<Entry>,
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Decision {
    /// Of a removal: also the id of its revoke.
    pub review_id: String,
    pub subject_id: String,
    pub target_key: String,
    pub partition: String,
    /// The grant that the reviewer saw, and its attributes.
    pub granted_by: String,
    pub attributes: Option<Map<String, Value>>,
    pub reviewer: String,
    /// `owner` or `operator`.
    pub reviewer_is: String,
    pub verdict: Named<ReviewVerdict>,
    pub comment: Option<String>,
    pub due_at: String,
    pub decided_at: String,
    pub revoke_status: Option<Named<OperationStatus>>,
    pub removed_at: Option<String>,
    /// The commit that removed the access from the target branch.
    pub merge_sha: Option<String>,
}
