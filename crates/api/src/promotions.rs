//! The input and the answer of the action `plan_promotion`.

use serde::{Deserialize, Serialize};

use super::deploys::ChangedValue;
use super::doubts::Doubts;
use super::named::Named;

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "action", rename = "plan_promotion", deny_unknown_fields)]
pub struct PlanPromotion {
    pub target_key: String,
    #[serde(default)]
    pub from: String,
    #[serde(default)]
    pub to: String,
    #[serde(default)]
    pub services: Vec<String>,
    #[serde(default)]
    pub all: bool,
    /// Also promote the versions that are not applied in the source.
    #[serde(default)]
    pub unapplied: bool,
    /// Also promote the versions that the destination has rolled back, or has replaced by a hotfix.
    #[serde(default)]
    pub rolled_back: bool,
    /// Also promote a version if the environments name different images.
    #[serde(default)]
    pub other_image: bool,
    /// Also change a value that YAML aliases repeat.
    #[serde(default)]
    pub anchors: bool,
    /// Also promote the services that have doubts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub anyway: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Promotion {
    pub from: String,
    pub to: String,
    /// The head of the target branch at which the files were read.
    pub commit: String,
    /// By name.
    pub services: Vec<PromotedService>,
    /// Why the layout file of the branch is not used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layout_problem: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct PromotedService {
    pub service: String,
    pub state: Named<State>,
    /// Why it has no request. `None` for the states `ready` and `same`.
    pub reason: Option<String>,
    /// Sentences that a person should read before the promotion.
    pub notes: Vec<String>,
    /// So many of the doubts name something that still differs after the promotion.
    pub left_behind: usize,
    /// They stop the service, unless the order has `anyway`.
    #[serde(default)]
    pub doubts: Doubts,
    /// The keys of the destination.
    pub values: Vec<ChangedValue>,
    /// Only in the state `ready`.
    pub request: Option<PlannedRequest>,
}

/// The caller sends it as an ordinary change.
#[derive(Debug, Serialize, Deserialize)]
pub struct PlannedRequest {
    pub subject_id: String,
    pub target_key: String,
    /// The member `change` as a JSON text, because many readers of JSON turn `1.10` into `1.1`.
    pub change: String,
}

/// What a promotion does with one service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Ready,
    /// The destination has the versions that Muster can copy.
    Same,
    /// One of the environments lacks the service.
    Missing,
    /// A check applies the source, and Muster does not know that it has applied these versions.
    Unapplied,
    /// The destination has rolled one of these versions back, or has replaced it by a hotfix.
    RolledBack,
    /// The environments name different images or charts, so a version of one may not exist for the other.
    OtherImage,
    /// The destination may not get all that the source runs.
    Doubtful,
    /// A value cannot be read or written.
    Refused,
}
