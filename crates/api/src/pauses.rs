//! Why a partition is paused. The reason of a pause is only for people.

use serde::{Deserialize, Serialize};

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
            Self::Fault => "fault",
        }
    }

    pub fn is_fault(self) -> bool {
        match self {
            Self::Operator | Self::Removal => false,
            Self::LostBatches | Self::LostMerges | Self::Fault => true,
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
        let others = [Self::Operator, Self::Removal, Self::LostBatches, Self::LostMerges];
        others.into_iter().find(|cause| cause.name() == name).unwrap_or(Self::Fault)
    }
}
