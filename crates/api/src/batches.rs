//! Answers of `GET /batches` and `GET /batches/{id}`.

use model::batch_step::BatchStep;
use model::state::{Action, BatchStatus, FailCause, MemberOutcome, OperationStatus, Trigger};
use serde::{Deserialize, Serialize};

use super::deploys::SummaryLine;
use super::named::Named;
use crate::MergeRequestView;
use crate::lists::Listed;

/// A batch as one caller sees it. Times are RFC 3339, in UTC, with microseconds.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct BatchAnswer {
    pub batch_id: String,
    pub partition: String,
    pub status: Named<BatchStatus>,
    pub trigger: Named<Trigger>,
    pub requested_by: String,
    pub branch: String,
    /// The last step, or the last known pipeline status.
    pub step: BatchStep,
    pub start_sha: Option<String>,
    pub head_sha: Option<String>,
    pub merge_sha: Option<String>,
    /// Set when it is decided that the batch fails, before it has failed.
    pub fail_code: Option<String>,
    pub fail_cause: Option<Named<FailCause>>,
    /// Why it ended or is BLOCKED.
    pub code: Option<String>,
    /// What [`Self::cause`] means.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    pub message: Option<String>,
    /// `explanation` and `message` as one sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// Until it has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step_in_words: Option<String>,
    pub created_at: String,
    pub updated_at: String,
    pub progress_at: String,
    pub settled_at: Option<String>,
    pub settled_by: Option<String>,
    pub late_merged_at: Option<String>,
    pub member_count: u64,
    pub merge_request: Option<MergeRequestView>,
    /// Those that the caller may see. Not in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub members: Option<Vec<Member>>,
}

/// One claim of a request. `MemberView` describes its members.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Member {
    pub operation_id: String,
    pub position: u64,
    pub outcome: Option<Named<MemberOutcome>>,
    pub evidence: Option<String>,
    /// `evidence` is about this request, and not only the message or the merge request of the batch.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_own_evidence: bool,
    pub status: Named<OperationStatus>,
    pub action: Named<Action>,
    pub subject_id: String,
    pub target_key: String,
    /// Of a change: its first values by service and environment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub summary: Vec<SummaryLine>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rollback: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct BatchPage<T = BatchAnswer> {
    pub batches: Vec<T>,
    pub next_cursor: Option<String>,
}

impl<T> From<BatchPage<T>> for Listed<T> {
    fn from(page: BatchPage<T>) -> Self {
        Self { items: page.batches, next_cursor: page.next_cursor }
    }
}

impl BatchAnswer {
    /// Muster has decided that it fails, and still withdraws its merge request.
    pub fn is_failing(&self) -> bool {
        self.fail_code.is_some() && self.settled_at.is_none()
    }

    /// A BLOCKED batch that an operator has ended keeps its status until it has failed.
    pub fn needs_operator(&self) -> bool {
        self.status == BatchStatus::Blocked && !self.is_failing()
    }

    /// The code that says why it is in its state.
    pub fn cause(&self) -> Option<&str> {
        if self.is_failing() { self.fail_code.as_deref() } else { self.code.as_deref() }
    }

    pub fn merge_request_url(&self) -> Option<&str> {
        self.merge_request.as_ref()?.url.as_deref()
    }
}
