//! Answers of `adopt` and `drift`, which compare the accesses with the target branch.

use serde::{Deserialize, Serialize};

use super::Changed;
use super::partitions::LostEnd;
use crate::accesses::ByHand;

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct AccessName {
    pub subject_id: String,
    pub target_key: String,
    /// An edit that Muster has recorded, and that `adopt` must confirm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by_hand: Option<ByHand>,
}

impl AccessName {
    pub fn new(subject: &impl ToString, target: &impl ToString) -> Self {
        Self { subject_id: subject.to_string(), target_key: target.to_string(), by_hand: None }
    }
}

/// A recorded access that the branch does not have as it was granted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct DifferingAccess {
    pub subject_id: String,
    pub target_key: String,
    /// Its grant.
    pub operation_id: String,
    /// Its file or its entry is missing.
    pub gone: bool,
    pub reason: String,
    /// An edit that Muster has recorded, and that `adopt` must confirm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by_hand: Option<ByHand>,
}

/// The first accesses, and the number of all.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Counted<Access> {
    pub count: usize,
    pub accesses: Vec<Access>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct DriftAnswer {
    pub drift: DriftView,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct DriftView {
    pub partition: String,
    pub target_key: Option<String>,
    /// The number of recorded accesses that were compared.
    pub accesses: usize,
    pub is_whole: bool,
    /// The `after` of the next order.
    pub next: Option<String>,
    pub differing: Counted<DifferingAccess>,
    /// Accesses on the branch that are not recorded, or not confirmed.
    pub without_access: Counted<AccessName>,
    #[serde(default)]
    pub unreadable: Vec<String>,
    /// A sentence for each place that matches nothing.
    #[serde(default)]
    pub unmatched: Vec<String>,
}

pub type AdoptAnswer = Changed<AdoptState, Adopted>;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AdoptState {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub adopted: Option<usize>,
    /// The accesses that were ended, because the branch does not have them.
    #[serde(skip_serializing_if = "is_zero")]
    pub ended: usize,
    /// The accesses on the branch, if there was nothing to adopt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accesses: Option<usize>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Adopted {
    /// Accesses on the branch that were recorded before.
    pub held: usize,
    /// New targets without an access.
    pub targets: usize,
    /// Recorded accesses that the branch does not have as they were granted. Each is counted by one order only.
    pub vanished: usize,
    /// Accesses that the branch does not have, and that this order has ended.
    pub ended: Counted<AccessName>,
    /// Accesses that the branch does not have, and that this order has not ended.
    pub absent: Counted<AccessName>,
    /// Ended accesses, and entries of persons who are locked out, that `take_back` does not name. `refused` has them, too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub returned: Vec<AccessName>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lost_ends: Vec<LostEnd>,
    /// Accesses and files for which there was no time.
    pub left: usize,
    pub refused: Vec<String>,
    pub unreadable: Vec<String>,
    /// A sentence for each place that matches nothing.
    pub unmatched: Vec<String>,
    /// The `after` of the next order.
    pub next: Option<String>,
    /// The first accesses that a dry run would adopt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accesses: Option<Vec<AccessName>>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AdoptedValues {
    /// The keys that have got their first value, or would get it.
    pub new_values: usize,
    /// The `after` of the next order.
    pub next: Option<String>,
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

impl AdoptAnswer {
    /// The number of accesses that are new.
    pub fn adopted(&self) -> usize {
        self.after.as_ref().and_then(|after| after.adopted).unwrap_or_default()
    }
}
