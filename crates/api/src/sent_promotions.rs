//! The answer of the routes below `/promotions`.

use model::state::OperationStatus;
use serde::{Deserialize, Serialize};

use super::deploys::ChangedValue;

/// The promotion that a request or a proposal belongs to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartOf {
    pub id: String,
    pub service: String,
    pub from: String,
    pub to: String,
}

/// A promotion that was sent, as one caller sees it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SentPromotion {
    pub promotion_id: String,
    pub from: String,
    pub to: String,
    /// The person who sent it, or else its caller.
    pub requester: String,
    pub created_at: String,
    /// Of the services that this caller may decide now. A decision names it. `None`: there is no such service.
    pub hash: Option<String>,
    /// So many services are underway that this caller may not see.
    pub others_underway: usize,
    /// Only after a decision: the call has ended before its last services. The caller sends the decision again, with the new `hash`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partly_decided: bool,
    /// By name.
    pub services: Vec<SentService>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SentService {
    pub service: String,
    /// That of its request, or else of its proposal.
    pub status: String,
    /// Why it has ended without a merge.
    pub why: Option<String>,
    /// It waits for an approval or for its merge.
    pub is_underway: bool,
    pub proposal_id: Option<String>,
    pub operation_id: Option<String>,
    pub reason: Option<String>,
    pub values: Vec<ChangedValue>,
    /// Only of an open proposal whose `values` do not show all that it changes.
    pub changes: Vec<String>,
    /// Only of an open proposal.
    pub approvals: Option<Approvals>,
    /// The persons whose approvals have admitted its request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approved_by: Vec<String>,
    pub may_decide: bool,
    pub may_withdraw: bool,
    /// The requests that hold one of its keys, unless another change has come between.
    pub holds: Vec<String>,
    /// The next change of each of its keys was a rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rolled_back: Option<RolledBack>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolledBack {
    pub by: Option<String>,
    pub at: String,
    /// No change of these keys has followed.
    pub is_in_force: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approvals {
    pub given: u8,
    pub needed: u8,
    pub approvers: Vec<String>,
}

impl SentService {
    /// The id of its request, or else of its proposal.
    pub fn id(&self) -> &str {
        self.operation_id.as_deref().or(self.proposal_id.as_deref()).unwrap_or_default()
    }

    pub fn is_merged(&self) -> bool {
        self.status == OperationStatus::Merged.name()
    }
}
