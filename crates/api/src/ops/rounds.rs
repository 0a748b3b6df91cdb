//! Answers of `round`, `plan`, `pause` and `resume`.

use std::collections::BTreeMap;

use model::freeze::Frozen;
use model::ids::{BatchId, OperationId, PartitionKey};
use serde::{Deserialize, Serialize};

use super::Outcome;
use super::partitions::PauseView;

/// Answer of `POST /ops` to the action `round`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RoundsAnswer {
    pub action: String,
    pub outcome: Outcome,
    pub rounds: Vec<Round>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Round {
    pub partition: PartitionKey,
    pub outcome: String,
    /// The claimed batch, or the one that holds the slot.
    pub batch_id: Option<BatchId>,
    #[serde(default)]
    pub members: Vec<OperationId>,
    pub merge_request: Option<MergeRequest>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl Round {
    pub fn new(partition: &PartitionKey, outcome: &str) -> Self {
        Self {
            partition: partition.clone(),
            outcome: outcome.to_owned(),
            batch_id: None,
            members: Vec::new(),
            merge_request: None,
            reason: None,
            error: None,
        }
    }
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct MergeRequest {
    pub iid: String,
    pub url: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct PlanAnswer {
    pub plan: PlanView,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PlanView {
    pub partition: String,
    /// The outcome that a scheduled round would have now.
    pub outcome: String,
    pub frozen: Option<Frozen>,
    /// The batch that holds the slot.
    pub batch_id: Option<BatchId>,
    /// The failed batch whose members the round would try again.
    pub suspect_of: Option<BatchId>,
    pub waiting: usize,
    pub bytes: u64,
    pub members: Vec<PlannedRequest>,
    /// `None`: there are no members.
    pub changes: Option<PlannedChanges>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PlannedRequest {
    pub operation_id: String,
    pub files: Option<usize>,
    /// In words, one line for each file.
    pub changes: Vec<String>,
    pub bytes: u64,
    pub waited_s: i64,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum PlannedChanges {
    /// Why the branch could not be read.
    Unknown {
        unknown: String,
    },
    Rendered(PlannedFiles),
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PlannedFiles {
    pub start_sha: String,
    pub created: Vec<String>,
    pub updated: Vec<String>,
    pub deleted: Vec<String>,
    /// A line for each file, which begins with its path.
    pub words: Vec<String>,
    pub rejected: Vec<PlannedRejection>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PlannedRejection {
    pub operation_id: String,
    pub code: String,
    pub reason: String,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StillRunning {
    /// The other open partitions of the branch that are not paused.
    pub still_running: Vec<String>,
}

/// The pause of each open partition, by its name.
pub type Pauses = BTreeMap<String, Option<PauseView>>;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PausedAll {
    /// The partitions that this order has paused.
    pub paused: Vec<String>,
    /// The partitions whose earlier pause stays, because it lasts longer or also stops revokes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stricter: Vec<String>,
    /// How to change those pauses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Resumed {
    /// Merged batches that a rewrite has removed from the target branch. The audit does not report them again.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accepted_batches: Vec<BatchId>,
    /// The other open partitions that are paused.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub still_paused: Vec<String>,
    /// Only if the pipeline has failed for everybody.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failed_changes: Vec<crate::FailedChange>,
    /// Only after a restore: the expiries, holds and build numbers that Muster could not record, one sentence each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unrestored: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ResumedAll {
    /// The partitions that this order has resumed.
    pub resumed: Vec<String>,
}
