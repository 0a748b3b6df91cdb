//! Answers of the actions on partitions and targets.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Changed;
use crate::PauseCause;

#[derive(Debug, Serialize, Deserialize)]
pub struct PartitionList {
    pub partitions: Vec<PartitionView>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed: Vec<PartitionView>,
    /// The forge of all partitions.
    pub forge_url: String,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PartitionView {
    pub partition: String,
    pub project: String,
    /// The paths that the project had before it was renamed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub former_projects: Vec<String>,
    pub target_branch: String,
    /// The forge's number. It is a text, like all ids of 64 bits.
    pub project_id: Option<String>,
    pub path_template: Option<String>,
    /// As the operator wrote it.
    pub entry_template: Option<Value>,
    /// As the operator wrote them.
    pub places: Option<Value>,
    pub no_access: Vec<String>,
    pub allowed_prefixes: Vec<String>,
    pub message_template: Option<String>,
    /// `None`: the forge must require a check.
    pub required_checks: Option<Vec<String>>,
    pub labels: Vec<String>,
    pub reviewers: Vec<String>,
    pub generated_paths: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub secret_values: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub plain_values: Vec<String>,
    pub apply_checks: Vec<String>,
    pub freeze_windows: Vec<String>,
    pub freeze_time_zone: Option<String>,
    pub paused: Option<PauseView>,
    pub split_from: Option<String>,
    pub closed_at: Option<String>,
    pub created_at: String,
    pub updated_at: String,
    pub version: u64,
    pub max_requests: u64,
    /// The other limits, and the settings of a newer release, by their names.
    #[serde(flatten)]
    pub others: BTreeMap<String, Value>,
}

impl PartitionView {
    /// The patterns of the files that have its accesses. Empty: it keeps none.
    pub fn access_paths(&self) -> Vec<String> {
        #[derive(Deserialize)]
        struct WithPath {
            path: String,
        }
        let places = match (&self.places, &self.entry_template) {
            (Some(places), _) => Vec::<WithPath>::deserialize(places).unwrap_or_default(),
            (None, Some(template)) => Vec::from_iter(WithPath::deserialize(template).ok()),
            (None, None) => return Vec::from_iter(self.path_template.clone()),
        };
        let mut paths: Vec<String> = places.into_iter().map(|place| place.path).collect();
        paths.dedup();
        paths
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PauseView {
    pub reason: String,
    pub by: String,
    /// `None`: until an operator resumes it.
    pub until: Option<String>,
    /// Whether the pause has not ended yet.
    pub holds: bool,
    /// `revokes` if revokes are still claimed.
    pub except: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<PauseCause>,
}

impl PauseView {
    pub fn reports_fault(&self) -> bool {
        self.cause.is_some_and(PauseCause::is_fault)
    }
}

pub type SetPartitionAnswer = Changed<PartitionView, Advice>;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Advice {
    pub warnings: Vec<String>,
    pub notes: Vec<String>,
    /// The first targets on the partition's branch whose names belong to other partitions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub clashes: Vec<String>,
}

/// What a removal ends.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Removal {
    /// The accesses in force. Their entries stay in the files.
    pub accesses: usize,
    pub lost_ends: Vec<LostEnd>,
    /// The lost ends that do not fit into the answer.
    pub more_lost_ends: usize,
    /// Those that wait, are in a batch, or are FAILED.
    pub requests: usize,
    pub proposals: usize,
    pub holds: usize,
    /// The addresses of merge requests that Muster could not close.
    pub left_open: Vec<String>,
    /// The same order must be sent again.
    pub is_unfinished: bool,
}

/// An end of an access that will no longer happen.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LostEnd {
    /// `None`: its revoke has not merged yet.
    pub expires_at: Option<String>,
    pub subject_id: String,
    pub target_key: String,
}

/// What the states of a split have besides the settings of the new partition.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Split {
    pub allowed_prefixes: Vec<String>,
    pub moved_requests: usize,
    pub prefixes_of_source: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TargetList {
    pub targets: Vec<TargetView>,
    /// The `after` of the next order.
    pub next_after: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct TargetView {
    pub target_key: String,
    pub partition: String,
    /// The largest number of accesses. `None`: there is no limit.
    pub capacity: Option<u64>,
    /// Counted only while there is a limit.
    pub used: Option<u64>,
    pub closed_at: Option<String>,
    pub created_at: String,
    pub updated_at: String,
    pub version: u64,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct EndedProposals {
    pub ended_proposals: Vec<String>,
}
