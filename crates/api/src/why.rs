//! The input and the answer of the action `why`.

use model::batch_step::BatchStep;
use model::ids::BatchId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Paused, SmallerBatches};

/// Input of the action `why`.
#[derive(Debug, Serialize)]
#[serde(tag = "action", rename = "why")]
pub struct WhyQuestion {
    #[serde(flatten)]
    pub about: WhyAbout,
}

#[derive(Debug, Serialize)]
pub enum WhyAbout {
    #[serde(rename = "operation_id")]
    Request(String),
    #[serde(rename = "batch_id")]
    Batch(String),
}

/// Answer of the action `why`.
#[derive(Debug, Serialize, Deserialize)]
pub struct WhyAnswer {
    pub why: Why,
}

/// Tells an operator why a request or a batch is in its state.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Why {
    pub status: String,
    /// Stable name of the reason.
    pub code: String,
    /// The holder: a batch, the forge, an operator, the next round or the sweep; `null` if it has ended.
    pub holder: Value,
    pub since: Option<String>,
    pub reason: String,
    pub next: String,
    /// The remaining effects on the forge, the next one first.
    pub pending: Vec<PendingEffect>,
    /// The changes of a request in words, one line for each file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<String>,
    pub facts: Option<WhyFacts>,
}

/// The facts of [`Why`] for a program. The code decides which members are set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WhyFacts {
    /// The partition of a waiting request or an active batch.
    pub partition: Option<String>,
    pub paused: Option<Paused>,
    /// When a round starts at the latest, or when the pause of an outage ends. `None` if that time has passed.
    pub until: Option<String>,
    pub batch_id: Option<BatchId>,
    /// The code that `why` has for this batch.
    pub batch_code: Option<String>,
    pub step: Option<BatchStep>,
    pub merge_request_url: Option<String>,
    /// The code and the message with which the batch is blocked, fails or has ended.
    pub cause: Option<String>,
    pub message: Option<String>,
    /// What the forge says about the pipeline, what a merge lacks, or that the batch was merged after its failure.
    pub note: Option<String>,
    /// Why Muster expects to reject a waiting change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// Only for a waiting request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub smaller_batches: Option<SmallerBatches>,
    /// Why `recover` would refuse to let this FAILED request wait again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cannot_wait_again: Option<String>,
    /// What an operator can do about a batch that the forge has merged or is merging, line by line.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cures: Vec<String>,
}

/// An intended effect that is not performed yet, or was given up.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PendingEffect {
    pub kind: String,
    pub due_at: String,
    pub attempts: u64,
    pub last_error: Option<String>,
    pub given_up_at: Option<String>,
}
