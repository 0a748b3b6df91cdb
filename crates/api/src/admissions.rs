//! Bodies and answers of `POST /requests` and `POST /requests/batch`.

use model::state::{Action, OperationStatus, ProposalStatus};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::accesses::ReturningAccess;
use super::named::Named;

/// The body of a request. The server reads it with [`model::request::Request::parse`], which reports all problems at once.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct NewRequest {
    /// Only in an item of a batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idempotency_key: Option<String>,
    pub action: Named<Action>,
    pub subject_id: String,
    /// Empty in a change that leaves the choice of its repository to the server.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub target_key: String,
    /// For a change without a target: a partition on its branch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<String>,
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub attributes: Map<String, Value>,
    /// A time, or `never`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duration_s: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub temporary: bool,
    /// Files and edits. A user may have written them, so only the server checks them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub sequence_of_place: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub hold: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub overwrite: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub wait_in_turn: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval_ref: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub break_glass: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<u8>,
}

/// The answer to a request that was not refused.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Admitted {
    Request(AdmittedRequest),
    Proposal(OpenedProposal),
    /// A revoke found no access, and has only ended the open proposal for it.
    EndedProposal {
        proposal_id: String,
        status: ProposalStatus,
    },
}

#[allow(clippy::struct_excessive_bools)]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AdmittedRequest {
    pub operation_id: String,
    pub status: Named<OperationStatus>,
    /// An earlier call had the same key.
    pub duplicate: bool,
    pub created_at: String,
    /// No operator has set up this target, and no request has named it before. It may be a typing error.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub target_is_new: bool,
    /// The request of a repeated key has been withdrawn, although its status may not show that yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub withdraw_requested: bool,
    /// Tells a caller of the API what happens at the end of a grant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notice: Option<String>,
    /// One sentence for each doubtful value of a change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenedProposal {
    pub proposal_id: String,
    pub status: Named<ProposalStatus>,
    pub duplicate: bool,
    pub rule: String,
    pub approvers: Vec<String>,
    pub needed: u8,
    pub deadline: String,
    /// One sentence for each doubtful value of a change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl Admitted {
    /// The id of the request, or of the proposal.
    pub fn id(&self) -> &str {
        match self {
            Self::Request(request) => &request.operation_id,
            Self::Proposal(OpenedProposal { proposal_id, .. }) | Self::EndedProposal { proposal_id, .. } => proposal_id,
        }
    }
}

/// The body of `POST /requests/batch`. The server keeps each item as text, so that an invalid one gets its own answer.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewRequests<Item> {
    pub requests: Vec<Item>,
    /// Each item gets its answer, and nothing is stored.
    #[serde(default, deserialize_with = "flag_or_null", skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

fn flag_or_null<'de, D: serde::Deserializer<'de>>(from: D) -> Result<bool, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}

/// The answer of `POST /requests/batch`, in the order of the items.
#[derive(Debug, Serialize, Deserialize)]
pub struct ItemResults<Item> {
    pub results: Vec<Item>,
    /// Only for a dry run of one grant that changes an access which the caller may read: what would return at its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub afterwards: Option<Vec<ReturningAccess>>,
}

/// What `POST /requests` would answer to one item: it has `request` or `problem`.
#[derive(Debug, Serialize, Deserialize)]
pub struct ItemResult<Problem> {
    pub idempotency_key: Option<String>,
    pub http_status: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<Admitted>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<Problem>,
    /// In the answer to a single request, a header contains this value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_after_s: Option<u32>,
}
