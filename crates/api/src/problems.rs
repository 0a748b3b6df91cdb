//! The body of a refusal, in the format of RFC 9457.

pub use model::codes::RefusalCode;
use model::input_error::InputError;
pub use model::input_error::MistakeCode;
use model::state::{AccessStatus, ProposalStatus};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::named::Named;

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct ProblemAnswer {
    /// `/problems/NAME`.
    #[serde(rename = "type")]
    pub uri: String,
    pub detail: Option<String>,
    pub errors: Vec<String>,
    /// See [`input_errors`].
    pub mistakes: Value,
    /// API Gateway's own errors have only this member.
    pub message: Option<String>,
    #[serde(flatten)]
    pub facts: Facts,
}

impl ProblemAnswer {
    pub fn name(&self) -> &str {
        self.uri.rsplit('/').next().unwrap_or_default()
    }
}

/// Joins the sentences of an answer with its member `mistakes`. A sentence without a readable mistake names no field.
pub fn input_errors(sentences: &[String], mistakes: &Value) -> Vec<InputError> {
    let mut sent = Vec::<InputError>::deserialize(mistakes).unwrap_or_default().into_iter();
    let joined = |sentence: &String| match sent.next() {
        Some(error) => InputError { sentence: sentence.clone(), ..error },
        None => InputError::general(sentence.as_str()),
    };
    sentences.iter().map(joined).collect()
}

/// The state that has caused a refusal. The type of the problem decides which members it has. `Some(None)` is written as `null`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Facts {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<RefusalCode>,
    /// The request that is in the way.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposal_id: Option<Option<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposal_status: Option<Named<ProposalStatus>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub binding: Option<Option<HeldAccess>>,
    /// The build number of the later change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u64>,
    /// Whether the later change has landed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub merged: Option<bool>,
    /// The keys that get the value of neither change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub without_value: Option<Vec<String>>,
    /// The limit is that of open proposals, so no round makes room.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub needs_decisions: bool,
    /// This is the stored refusal of a repeated key, so the access may have changed since.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub duplicate: bool,
}

/// The member `conflict` of an admission's 409: what its caller should do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Conflict {
    /// The access is as the request wants it.
    AlreadySo,
    /// The obstacle can end, and the same request can then succeed.
    TryLater,
    /// The same request gets the same answer, unless an operator acts.
    Refused,
}

/// The access whose state does not allow a request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HeldAccess {
    pub status: Named<AccessStatus>,
    /// Its last request, if the caller may see it.
    pub operation_id: Option<String>,
}
