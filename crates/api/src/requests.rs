//! Answers of `GET /requests`, and of `GET` and `DELETE /requests/{id}`.

use model::state::{AccessStatus, Action, OperationStatus};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::accesses::ReturningAccess;
use super::apply::Apply;
use super::deploys::{ChangedValue, SummaryLine};
use super::named::Named;
use super::{FailedJob, Waits};
use crate::MergeRequestView;
use crate::lists::Listed;

/// A request as one caller sees it. `RequestView` describes the members that are stored.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RequestAnswer {
    pub operation_id: String,
    pub status: Named<OperationStatus>,
    pub action: Named<Action>,
    pub subject_id: String,
    pub target_key: String,
    pub partition: String,
    pub requested_by: String,
    #[serde(flatten)]
    pub origin: Origin,
    pub approval_ref: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub promotion: Option<crate::sent_promotions::PartOf>,
    pub priority: u8,
    pub expires_at: Option<String>,
    pub batch_id: Option<String>,
    pub code: Option<String>,
    /// What `code` means.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    pub message: Option<String>,
    /// `explanation` and `message` as one sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    pub withdraw_requested: bool,
    pub withdraw_requested_at: Option<String>,
    /// Result of the wish to withdraw it, if its batch decides or has decided about that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub withdrawal: Option<String>,
    /// What a caller of the API can do after it failed or was rejected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The same for a person on the page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_for_person: Option<String>,
    pub created_at: String,
    pub updated_at: String,
    pub settled_at: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub changes_access: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub superseded_by: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_return: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_hold: bool,
    /// Only for a withdrawal, and its preview: the request has a hold in force, which ends with it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ends_hold: bool,
    pub merge_request: Option<MergeRequestView>,
    pub binding: Option<Binding>,
    /// Of a grant or a revoke: whether its subject has the access now, also if another request has changed it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_exists: Option<bool>,
    pub may_withdraw: bool,
    /// Of a change: its first keys, with their old and new values.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<ChangedValue>,
    /// `values` by service and environment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub summary: Vec<SummaryLine>,
    /// The change was planned as a rollback, and its content is still stored.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_rollback: bool,
    #[serde(flatten)]
    pub details: Details,
}

/// Who has asked for a request, why, and what has allowed it. An answer omits each member that does not apply.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Origin {
    /// The person behind `requested_by`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requester: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub approvers: Vec<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub break_glass: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposal_id: Option<String>,
}

/// The members of a request that no list has.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Details {
    /// Its changes in words, one line for each file; empty after the content was purged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changes: Option<Vec<String>>,
    /// `changes` names no file, but only the person and the target of an access.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_only_entries: bool,
    /// The keys that a change has added because they were missing, each with its file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub added: Vec<String>,
    /// The items that a change has not added, because their lists had them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// The keys that a change has left as they were, because they had later values.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skipped: Vec<String>,
    /// The role and the other attributes that a grant asks for, while its content is stored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attributes: Option<Map<String, Value>>,
    /// What returns at the end of a temporary grant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub afterwards: Vec<ReturningAccess>,
    /// Only with `view=withdrawal`, and in the answer to a withdrawal: the older changes that Muster sends again instead of this one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub brings_back: Vec<ReplacedChange>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits: Option<Waits>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_job: Option<FailedJob>,
    /// It has failed in a row of this many failed pipelines, and some of them did not have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_in_a_row: Option<u64>,
    /// Only if it has failed its pipeline: whether another one has passed since.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_later_pass: Option<bool>,
    /// Whether it has taken effect, if it is MERGED and a check applies its files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub apply: Option<Apply>,
}

/// A change that a newer one has replaced while it waited.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplacedChange {
    pub operation_id: String,
    pub values: Vec<ChangedValue>,
}

/// The present access of a request's subject and target.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Binding {
    pub status: Named<AccessStatus>,
    /// The last request for it.
    pub operation_id: String,
    pub expires_at: Option<String>,
}

/// Answer to a withdrawal if the new state of the request cannot be read. It is a part of [`RequestAnswer`].
#[derive(Debug, Serialize)]
pub struct Withdrawn {
    pub operation_id: String,
    pub status: OperationStatus,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct RequestPage<T = RequestAnswer> {
    pub requests: Vec<T>,
    pub next_cursor: Option<String>,
}

impl<T> From<RequestPage<T>> for Listed<T> {
    fn from(page: RequestPage<T>) -> Self {
        Self { items: page.requests, next_cursor: page.next_cursor }
    }
}

impl RequestAnswer {
    /// FAILED counts as ended, because the request then waits for a person.
    pub fn has_ended(&self) -> bool {
        !matches!(self.status.known(), Some(OperationStatus::Waiting | OperationStatus::InBatch))
    }

    pub fn merge_request_url(&self) -> Option<&str> {
        self.merge_request.as_ref()?.url.as_deref()
    }
}
