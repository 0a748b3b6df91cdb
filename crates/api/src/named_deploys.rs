//! The input and the answers of the action `plan_deploy`.

use model::request::FileEdit;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "action", rename = "plan_deploy", deny_unknown_fields)]
pub struct PlanDeploy {
    pub target_key: String,
    pub service: String,
    pub environment: String,
    /// A tag, a digest, or `TAG@DIGEST`.
    pub version: String,
    /// The image or the chart, if the service has several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// That of the request. A second run then gets the edits of the first one, also after that has added an override.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idempotency_key: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct PlannedDeploy {
    /// The head of the target branch at which the files were read.
    pub commit: String,
    /// The caller sends them as an ordinary change.
    pub edits: Vec<FileEdit>,
    /// Sentences that a person should read.
    pub notes: Vec<String>,
}

/// The member `code` of a refusal whose `candidates` are the images of the service.
pub const WHICH_IMAGE: &str = "which_image";
