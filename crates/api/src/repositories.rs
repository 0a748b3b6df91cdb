//! The answer of `GET /repositories`.

use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Repositories {
    pub partitions: Vec<RepositoryPart>,
    /// The address by which Muster reaches the forge.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub forge_url: Option<String>,
    /// The target that the query names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<TargetHome>,
}

/// A partition, with its repository.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct RepositoryPart {
    pub partition: String,
    pub repository: String,
    /// The names that the repository had before it was renamed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_names: Vec<String>,
    /// It is listed so that a command in its checkout does not go to another repository.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_removed: bool,
    pub branch: String,
    /// Empty if the partition is closed.
    pub folders: Vec<String>,
    pub has_accesses: bool,
    /// The target of changes on this branch that have no other one.
    pub target_key: Option<String>,
}

/// Where the requests for a target go.
#[derive(Debug, Serialize, Deserialize)]
pub struct TargetHome {
    pub partition: String,
    /// Its first request would create it.
    pub is_new: bool,
}
