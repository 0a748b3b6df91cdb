//! Answers that the server writes and the command reads.
//!
//! The command also calls newer servers, so unknown members are ignored, and states and codes are texts. A member has a default if the
//! server may omit it, or if the previous release lacks it. Times are RFC 3339, in UTC.

pub mod accesses;
pub mod admissions;
pub mod apply;
pub mod batches;
mod behind;
pub mod caller;
pub mod deploys;
pub mod doubts;
pub mod holds;
pub mod lists;
pub mod named;
pub mod named_deploys;
pub mod offers;
pub mod ops;
pub mod outcomes;
pub mod pace;
pub mod past_deploys;
mod pauses;
pub mod problems;
pub mod promotions;
pub mod proposals;
pub mod queue;
pub mod repositories;
pub mod requests;
pub mod reviews;
pub mod sent_promotions;
pub mod values;
pub mod waits;
mod why;

use model::batch_step::BatchStep;
use model::columns::truth;
use model::freeze::Frozen;
use model::ids::BatchId;
use model::state::BatchStatus;
use serde::{Deserialize, Serialize};

pub use behind::Behind;
pub use model::decide::settle::job_output::FailedJob;
pub use pauses::{
    AUDIT_REASON, FailedChange, FailedPipelines, LOST_BATCHES_REASON, LOST_MERGES_REASON, PIPELINE_FAILS, PauseCause, SmallerBatches,
};
pub use why::{PendingEffect, Why, WhyAbout, WhyAnswer, WhyFacts, WhyQuestion};

/// Answer of `GET /status`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StatusView {
    /// By key.
    pub partitions: Vec<PartitionStatus>,
    pub outbox: OutboxStatus,
    /// By base URL. A forge is listed after it limited us, was down, or sent its rate limit.
    pub forges: Vec<ForgeView>,
    /// The partitions with commits that Muster has not read yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub behind: Vec<Behind>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PartitionStatus {
    pub partition: String,
    pub project: String,
    pub target_branch: String,
    /// Requests in the waiting set.
    pub waiting: u64,
    /// Seconds; `None` if nothing waits.
    pub oldest_waiting_age_s: Option<u64>,
    pub revokes: Revokes,
    /// `None`: no merged request waits for a check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_applied: Option<apply::NotApplied>,
    pub active_batch: Option<ActiveBatch>,
    /// `None` while rounds may run.
    pub paused: Option<Paused>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frozen: Option<Frozen>,
    /// `None`: no pipeline has failed since the last one that passed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_pipelines: Option<FailedPipelines>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub smaller_batches: Option<SmallerBatches>,
    pub closed_at: Option<String>,
    /// The longest wait in seconds that no freeze explains, for alarms. During a freeze only revokes count.
    #[serde(skip)]
    pub longest_wait_s: u64,
}

/// Accesses that are to be revoked and still exist. Ages are seconds since the revoke was requested.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revokes {
    pub waiting: u64,
    pub oldest_waiting_age_s: Option<u64>,
    /// These are retried automatically.
    pub failed: u64,
    pub oldest_failed_age_s: Option<u64>,
}

/// The batch that holds the slot.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ActiveBatch {
    pub batch_id: BatchId,
    /// `RUNNING` or `BLOCKED`.
    pub status: String,
    /// The last step, or the last known pipeline status.
    pub step: BatchStep,
    /// Seconds since it was claimed.
    pub age_s: u64,
    /// Seconds since its last new step or pipeline status.
    pub progress_age_s: u64,
    /// Set from the decision that the batch fails until it has failed.
    pub fail_code: Option<String>,
    /// Why it is BLOCKED.
    pub code: Option<String>,
    /// What `fail_code`, or else `code`, means.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step_in_words: Option<String>,
    /// The last attempt to make its commit and open its merge request has failed.
    #[serde(default, deserialize_with = "truth", skip_serializing_if = "std::ops::Not::not")]
    pub cannot_open: bool,
    pub merge_request: Option<MergeRequestView>,
}

impl ActiveBatch {
    pub fn is_blocked(&self) -> bool {
        self.status == BatchStatus::Blocked.name()
    }

    /// The code of its failure, or else why it is BLOCKED.
    pub fn cause(&self) -> Option<&str> {
        self.fail_code.as_deref().or(self.code.as_deref())
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Paused {
    pub reason: String,
    pub by: String,
    /// `None`: until an operator resumes it.
    pub until: Option<String>,
    /// `revokes` if revokes are still claimed during the pause.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub except: Option<String>,
    /// `None`: the caller may not read the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<PauseCause>,
    /// Only while the pipeline fails for everybody: from this time on, a round repeats a request that has failed alone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_trial_at: Option<String>,
}

impl Paused {
    /// The value of `by` for a caller who may not read the reason in the status.
    pub const UNNAMED: &str = "an operator";

    /// An outage of the pipeline stops only the requests that have failed alone.
    pub fn is_outage(&self) -> bool {
        self.next_trial_at.is_some()
    }

    pub fn reports_fault(&self) -> bool {
        self.cause.is_some_and(PauseCause::is_fault)
    }

    /// The reason for a fault is for operators: it names commits, pipelines and batches of other callers.
    #[must_use]
    pub fn for_requester(&self) -> Self {
        if !self.reports_fault() {
            return self.clone();
        }
        Self { by: "Muster".to_owned(), reason: "it has found a fault, which an operator must check".to_owned(), ..self.clone() }
    }

    pub fn in_words(&self, partition: &str) -> String {
        let end = self.until.as_deref().unwrap_or("an operator resumes it");
        format!("{} has paused `{partition}` until {end}: {}", self.by, self.reason)
    }
}

/// Intended effects that are not performed yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutboxStatus {
    /// Includes effects that are not due yet.
    pub undelivered: u64,
    pub overdue: u64,
    /// Seconds since the oldest overdue effect was due; 0 if there is none.
    pub lag_s: u64,
    /// Given up after too many attempts: an operator must check them.
    pub given_up: u64,
}

/// One forge in the answer of `GET /status`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForgeView {
    /// Its base URL.
    pub forge: String,
    /// `CLOSED`: calls are made. `LIMITED`: it asked us to wait. `DOWN`: several calls in a row failed.
    pub state: String,
    /// Muster makes no call before this time. Then one call finds out whether the forge answers.
    pub until: Option<String>,
    pub detail: Option<String>,
    /// The rest of its rate limit, if the forge reports it.
    pub budget: Option<Budget>,
    pub noted_at: String,
}

/// Tells a requester why a request or a proposal waits.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waits {
    /// Stable name of the reason.
    #[serde(rename = "for")]
    pub code: String,
    pub reason: String,
    /// Estimated seconds until it is merged, from the last batches of the partition; `None`: there is no estimate.
    pub about_s: Option<u64>,
    /// Who has paused the partition, if the pause stops this request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paused_by: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause_reason: Option<String>,
    /// Only if the pause ends by itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paused_until: Option<String>,
    /// Among the requests of its partition that wait for a batch, holds first, and then by age and priority: 1 is the next.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<u64>,
    /// Why Muster expects to reject the request, or the pause that will stop a proposal. There is no estimate then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

impl Waits {
    pub fn new(name: &str, reason: String, about_s: Option<u64>) -> Self {
        Self { code: name.to_owned(), reason, about_s, ..Self::default() }
    }

    #[must_use]
    pub fn with_pause(self, pause: &Paused) -> Self {
        let Paused { by, reason, until, .. } = pause.for_requester();
        Self { paused_by: Some(by), pause_reason: Some(reason), paused_until: until, ..self }
    }
}

/// A merge request with the forge's number and address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergeRequestView {
    /// Its number, as a text like every id.
    pub iid: String,
    pub url: Option<String>,
}

/// Calls in the forge's own window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Budget {
    pub left: u32,
    pub limit: u32,
}
