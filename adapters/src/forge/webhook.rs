//! What a webhook delivery tells Muster, for every forge.

use reqwest::header::HeaderMap;

/// A change of a merge request, or of a pipeline of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    pub kind: &'static str,
    pub project_id: u64,
    /// `None`: the event is about the pipeline of a branch, and names no merge request.
    pub mr_iid: Option<u64>,
    pub source_branch: String,
}

/// Why an authentic delivery causes no hint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ignored {
    NoJson,
    OtherKind,
    NoMergeRequest,
    OtherBranch,
}

impl Ignored {
    pub fn reason(self) -> &'static str {
        match self {
            Self::NoJson => "the body is not a JSON object",
            Self::OtherKind => "only merge request and pipeline events are followed",
            Self::NoMergeRequest => "the event names no merge request, project and source branch",
            Self::OtherBranch => "the source branch is not one of Muster's",
        }
    }
}

/// A header's value, if the header was sent once.
pub(super) fn only<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h [u8]> {
    let mut values = headers.get_all(name).iter();
    match (values.next(), values.next()) {
        (Some(value), None) => Some(value.as_bytes()),
        _ => None,
    }
}
