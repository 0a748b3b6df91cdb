//! Why a partition is paused. The reason of a pause is only for people.

use model::ids::OperationId;
use serde::{Deserialize, Serialize};

/// The reason of a pause with [`PauseCause::PipelineFails`] begins with these words. Every caller may read them.
pub const PIPELINE_FAILS: &str = "the pipeline fails for everybody";

/// The beginning of the reason of each pause that an audit orders.
pub const AUDIT_REASON: &str = "the audit found broken";
pub const LOST_BATCHES_REASON: &str =
    "the target branch has batches that the database has lost, as after a restore; `muster doctor` lists them";
pub const LOST_MERGES_REASON: &str = "a force-push has removed merged requests from the target branch; `muster doctor` lists them";

/// The pipelines of a partition that have failed since the last one that passed. One that did not finish counts too.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedPipelines {
    /// One for each batch, also if its jobs ran again.
    pub count: u64,
    /// The claim of the first of these batches.
    pub since: String,
}

impl FailedPipelines {
    /// One failure is usual, and its request shows it. The page has the same limit.
    pub fn is_series(&self) -> bool {
        self.count >= 2
    }
}

/// A large commit has taken the forge too long, so the batches of a partition are smaller for a while.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SmallerBatches {
    pub max_requests: u64,
    /// The limit ends then, or with `resume`.
    pub until: String,
}

impl SmallerBatches {
    /// `until`: the end, in the form in which the reader gets times.
    pub fn in_words(&self, until: &str) -> String {
        format!("a large commit was too slow, so a batch takes at most {} of the requests until {until}", self.max_requests)
    }
}

/// A change that became FAILED before Muster knew that the pipeline fails for everybody. It stays so, because its job has reported that.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedChange {
    pub operation_id: OperationId,
    pub subject_id: String,
    /// Lets it wait again.
    pub command: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "&'static str", from = "String")]
pub enum PauseCause {
    Operator,
    /// The removal of the partition has begun.
    Removal,
    /// The target branch has batches that the database has lost.
    LostBatches,
    /// A force-push has removed merged requests.
    LostMerges,
    /// The pipeline fails for everybody. This pause ends when a trial batch passes.
    PipelineFails,
    /// Any other fault that a settlement or an audit has found. An unknown cause of a newer release also counts as one.
    Fault,
}

impl PauseCause {
    /// As in JSON and in the database.
    pub fn name(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::Removal => "removal",
            Self::LostBatches => "lost_batches",
            Self::LostMerges => "lost_merges",
            Self::PipelineFails => "pipeline_fails",
            Self::Fault => "fault",
        }
    }

    pub fn is_fault(self) -> bool {
        match self {
            Self::Operator | Self::Removal => false,
            Self::LostBatches | Self::LostMerges | Self::PipelineFails | Self::Fault => true,
        }
    }
}

impl From<PauseCause> for &'static str {
    fn from(cause: PauseCause) -> Self {
        cause.name()
    }
}

impl From<String> for PauseCause {
    fn from(name: String) -> Self {
        let others = [Self::Operator, Self::Removal, Self::LostBatches, Self::LostMerges, Self::PipelineFails];
        others.into_iter().find(|cause| cause.name() == name).unwrap_or(Self::Fault)
    }
}
