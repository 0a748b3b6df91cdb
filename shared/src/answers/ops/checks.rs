//! Answers of `doctor`, `trial` and `audit`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::branch::{AccessName, Counted, DifferingAccess};
use crate::ids::BatchId;
use crate::read::doctor::Check;
use crate::read::spellings::Twins;

#[derive(Debug, Serialize, Deserialize)]
pub struct DoctorAnswer {
    pub doctor: Findings,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Findings {
    pub healthy: bool,
    /// The number of failed checks.
    pub wrong: usize,
    /// The number of checks that could not be made.
    pub unseen: usize,
    pub checks: Vec<Check>,
}

impl Findings {
    pub fn of(checks: Vec<Check>) -> Self {
        let wrong = checks.iter().filter(|check| check.is_wrong()).count();
        let unseen = checks.iter().filter(|check| check.ok.is_none()).count();
        Self { healthy: wrong == 0, wrong, unseen, checks }
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TrialState {
    pub project: String,
    /// The pattern of the scratch branches.
    pub branches: String,
    pub part: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wrong: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unseen: Option<usize>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TrialPart {
    pub checks: Vec<Check>,
    /// The `part` of the next order.
    pub next: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditReport {
    /// The number of invariants.
    pub checked: usize,
    pub breaches: Vec<Breach>,
    /// Invariants that only the first of two looks found broken.
    pub seen_once: Vec<String>,
    /// The partitions that are paused because of the breaches. `None`: there is no breach.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paused: Option<Vec<String>>,
    pub forge: AuditedForge,
    pub accesses: AuditedAccesses,
    /// The `after` of the next order.
    pub next: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Breach {
    pub invariant: String,
    pub sentence: String,
    pub ids: Vec<String>,
    /// There are more ids than these.
    pub more: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditedForge {
    /// The number of batches that were compared with the forge.
    pub batches: u32,
    /// Questions without an answer.
    pub unasked: Vec<String>,
    pub next_before_batch: Option<BatchId>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditedAccesses {
    /// The size of the sample.
    pub looked_at: usize,
    /// The number of all accesses.
    pub active: u64,
    pub differing: Vec<DifferingAccess>,
    /// Accesses on the branch that are not recorded, by partition.
    pub without_access: BTreeMap<String, Counted<AccessName>>,
    /// Questions without an answer.
    pub unasked: Vec<String>,
    pub twins: Vec<Twins>,
}
