//! Bodies and answers of the routes below `/proposals`.

use model::state::{Action, OwnerVerdict, ProposalStatus};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value, json};

use super::Waits;
use super::accesses::ReturningAccess;
use super::deploys::{ChangedValue, SummaryLine};
use super::named::Named;
use crate::lists::Listed;

/// A proposal as one caller sees it, by the present rules.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProposalAnswer {
    pub proposal_id: String,
    pub status: Named<ProposalStatus>,
    pub action: Named<Action>,
    pub subject_id: String,
    pub target_key: String,
    pub partition: String,
    pub rule: String,
    pub requested_by: String,
    pub requester: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub promotion: Option<crate::sent_promotions::PartOf>,
    /// A decision names it, and so counts for no other content.
    pub hash: String,
    pub needed: u8,
    pub given: u8,
    pub code: Option<String>,
    /// What `code` means.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    pub message: Option<String>,
    /// `explanation` and `message` as one sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// Its request, after the last approval.
    pub operation_id: Option<String>,
    pub deadline: String,
    pub created_at: String,
    pub ended_at: Option<String>,
    pub reason: Option<String>,
    #[serde(serialize_with = "as_written")]
    pub attributes: Map<String, Value>,
    pub expires_at: Option<String>,
    pub duration_s: Option<u64>,
    pub temporary: bool,
    /// Of an open grant: what would return at its end. Lists omit it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub afterwards: Vec<ReturningAccess>,
    /// Of an open grant without a role: the role that the places give a new person. Lists omit it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_role: Option<String>,
    /// The change in words, one line for each file.
    pub changes: Vec<String>,
    /// Of a change: its first keys, with their old and new values.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<ChangedValue>,
    /// `values` by service and environment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub summary: Vec<SummaryLine>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_rollback: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u64>,
    #[serde(serialize_with = "as_written")]
    pub change: Option<OwnChange>,
    /// The access in force that the proposal changes.
    #[serde(serialize_with = "as_written")]
    pub current: Option<CurrentAccess>,
    /// An approval now would end the access earlier.
    pub shortens: bool,
    pub approvers: Vec<String>,
    /// The oldest first.
    pub decisions: Vec<Decision>,
    pub may_decide: bool,
    /// While the rules are unconfirmed, an owner can only deny.
    pub may_approve: bool,
    pub may_withdraw: bool,
    /// Only if a single open proposal is read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits: Option<Waits>,
}

/// The complete change that the requester has sent, in the form of `POST /requests`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct OwnChange {
    pub files: Vec<WholeFile>,
    /// Each is a [`model::request::FileEdit`]. An approver must also see an edit that only a newer version can read.
    pub edits: Vec<Value>,
}

/// A file that is written or deleted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct WholeFile {
    pub path: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub delete: bool,
    /// The hash of the content that it replaces, or `absent`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CurrentAccess {
    pub attributes: Map<String, Value>,
    pub expires_at: Option<String>,
    /// Of an open proposal: what returns at that end if nobody approves it. Lists omit it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub afterwards: Vec<ReturningAccess>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Decision {
    pub person: String,
    pub verdict: Named<OwnerVerdict>,
    pub comment: String,
    pub decided_at: String,
    /// An approval counts only while the person is an owner.
    pub counts: bool,
}

/// The body of `POST /proposals/{id}/decisions`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewDecision {
    pub verdict: String,
    pub hash: String,
    pub comment: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ProposalPage<T = ProposalAnswer> {
    pub proposals: Vec<T>,
    pub next_cursor: Option<String>,
}

impl<T> From<ProposalPage<T>> for Listed<T> {
    fn from(page: ProposalPage<T>) -> Self {
        Self { items: page.proposals, next_cursor: page.next_cursor }
    }
}

/// An approver must read `1.10` as it will be written.
fn as_written<S: Serializer>(value: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    edits::AsWritten(&json!(value)).serialize(serializer)
}
