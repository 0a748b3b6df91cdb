//! What a webhook delivery tells Muster, for every forge.

use hmac::{Hmac, KeyInit, Mac};
use model::ids::{BRANCH_ROOT, ClaimToken};
use reqwest::header::HeaderMap;
use serde_json::Value;
use sha2::Sha256;
use subtle::{Choice, ConstantTimeEq};

use super::trailer::token_of;
use super::{ForgeKind, gitea, github, gitlab};
use crate::config::Secret;

/// The secrets that deliveries are checked against. They are valid for one forge only.
pub struct Secrets(OfForge);

enum OfForge {
    GitLab(gitlab::webhook::Secrets),
    Gitea(Vec<Secret>),
    GitHub(Vec<Secret>),
}

impl Secrets {
    /// The secrets of GitLab's webhook.
    ///
    /// # Errors
    /// As [`Self::of`].
    pub fn new(secrets: Vec<Secret>) -> Result<Self, String> {
        Self::of(ForgeKind::GitLab, secrets)
    }

    /// # Errors
    /// A signing secret of GitLab is malformed; the sentence does not quote it.
    pub fn of(forge: ForgeKind, secrets: Vec<Secret>) -> Result<Self, String> {
        Ok(Self(match forge {
            ForgeKind::GitLab => OfForge::GitLab(gitlab::webhook::Secrets::new(secrets)?),
            ForgeKind::Gitea => OfForge::Gitea(secrets),
            ForgeKind::GitHub => OfForge::GitHub(secrets),
        }))
    }

    /// Whether a delivery with these headers is authentic, or has a signature that only its body can refute.
    pub fn may_accept(&self, headers: &HeaderMap) -> bool {
        match &self.0 {
            OfForge::GitLab(secrets) => secrets.may_accept(headers),
            OfForge::Gitea(_) => gitea::webhook::SIGNATURE_HEADERS.iter().any(|name| headers.contains_key(*name)),
            OfForge::GitHub(_) => headers.contains_key(github::webhook::SIGNATURE_HEADER),
        }
    }

    /// Checks a delivery, and parses its body only if it is authentic. `now`: seconds since 1970.
    pub fn read(&self, headers: &HeaderMap, body: &[u8], now: i64) -> Delivery {
        let event = match &self.0 {
            OfForge::GitLab(secrets) if secrets.vouch_for(headers, body, now) => gitlab::webhook::event::read(body),
            OfForge::Gitea(secrets) if gitea::webhook::is_signed(headers, body, secrets) => gitea::webhook::read(headers, body),
            OfForge::GitHub(secrets) if github::webhook::is_signed(headers, body, secrets) => github::webhook::read(headers, body),
            OfForge::GitHub(_) => return Delivery::NotAuthentic(github::webhook::NOT_AUTHENTIC),
            OfForge::GitLab(_) => return Delivery::NotAuthentic(gitlab::webhook::NOT_AUTHENTIC),
            OfForge::Gitea(_) => return Delivery::NotAuthentic(gitea::webhook::NOT_AUTHENTIC),
        };
        event.map_or_else(Delivery::Ignored, Delivery::Event)
    }
}

/// The meaning of one call of the webhook.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use]
pub enum Delivery {
    Event(Event),
    Ignored(Ignored),
    /// The text says what the delivery lacks, and what to check.
    NotAuthentic(&'static str),
}

/// Kind of the event for a push that may have changed the rules file. Its branch is a target branch, not that of a batch.
pub const PUSH: &str = "push";
/// Kinds of the events that report a pipeline or a check.
pub const OF_PIPELINES: [&str; 4] = ["pipeline", "status", "check_suite", "workflow_run"];

/// A change of a merge request or of its pipeline, or a [`PUSH`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    pub kind: &'static str,
    pub project_id: u64,
    /// `None`: the event is about the pipeline of a branch or of a commit, and names no merge request.
    pub mr_iid: Option<u64>,
    pub batch: BatchName,
}

/// How an event names its batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BatchName {
    Branch(String),
    /// From the trailer of a commit message. The commit may be on any branch.
    Token(ClaimToken),
}

/// Why an authentic delivery causes no hint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ignored {
    NoJson,
    OtherKind,
    NoMergeRequest,
    OtherBranch,
    OtherCommit,
    OtherRef,
    /// The process that has opened the merge request makes the first attempt to merge it.
    Opened,
}

impl Ignored {
    pub fn reason(self) -> &'static str {
        match self {
            Self::NoJson => "the body is not a JSON object",
            Self::OtherKind => "Muster does not follow this kind of event",
            Self::NoMergeRequest => "the event lacks its project, number or source branch",
            Self::OtherBranch => "the source branch is not one of Muster's",
            Self::OtherCommit => "the commit message names no batch",
            Self::OtherRef => "the push is not to a target branch",
            Self::Opened => "a merge request that was just opened needs no look",
        }
    }
}

pub(super) fn of_branch(kind: &'static str, project_id: Option<u64>, mr_iid: Option<u64>, branch: &Value) -> Result<Event, Ignored> {
    let (project_id, branch) = project_id.zip(branch.as_str()).ok_or(Ignored::NoMergeRequest)?;
    if !branch.starts_with(BRANCH_ROOT) {
        return Err(Ignored::OtherBranch);
    }
    Ok(Event { kind, project_id, mr_iid, batch: BatchName::Branch(branch.to_owned()) })
}

/// Reads an event of Gitea or GitHub. `source` is the id of the repository that has the branch.
pub(super) fn of_pull_request(kind: &'static str, body: &Value, branch: &Value, source: &Value) -> Result<Event, Ignored> {
    let number = body["pull_request"]["number"].as_u64().ok_or(Ignored::NoMergeRequest)?;
    let event = of_branch(kind, body["repository"]["id"].as_u64(), Some(number), branch)?;
    // The owner of a fork can give a branch any name, and must not be able to raise the alarm `unknown_token`.
    if *source == event.project_id { Ok(event) } else { Err(Ignored::OtherBranch) }
}

/// Reads an event of Gitea or GitHub. The trailer names the batch, because such an event has no branch, or that of a fork.
pub(super) fn of_commit(kind: &'static str, body: &Value, commit: &Value) -> Result<Event, Ignored> {
    let project_id = body["repository"]["id"].as_u64().ok_or(Ignored::NoMergeRequest)?;
    let token = commit["message"].as_str().and_then(token_of).and_then(ClaimToken::from_hex).ok_or(Ignored::OtherCommit)?;
    Ok(Event { kind, project_id, mr_iid: None, batch: BatchName::Token(token) })
}

/// Reads a push of any forge. Only the database knows which branches and files matter.
pub(super) fn of_push(body: &Value) -> Result<Event, Ignored> {
    let project_id = body["project"]["id"].as_u64().or_else(|| body["repository"]["id"].as_u64()).ok_or(Ignored::NoMergeRequest)?;
    let branch = body["ref"].as_str().and_then(|name| name.strip_prefix("refs/heads/")).ok_or(Ignored::OtherRef)?;
    if branch.starts_with(BRANCH_ROOT) {
        return Err(Ignored::OtherRef);
    }
    Ok(Event { kind: PUSH, project_id, mr_iid: None, batch: BatchName::Branch(branch.to_owned()) })
}

/// Whether `given` is the body's HMAC-SHA256 with one of the secrets, in hex. All are compared in constant time, so the duration shows
/// only their number.
pub(super) fn is_hmac_of(given: &[u8], body: &[u8], secrets: &[Secret]) -> bool {
    let Ok(given) = hex::decode(given) else { return false };
    let keys = secrets.iter().filter_map(|secret| Hmac::<Sha256>::new_from_slice(secret.expose().as_bytes()).ok());
    let matches = keys.map(|key| key.chain_update(body).finalize().into_bytes()[..].ct_eq(&given));
    matches.fold(Choice::from(0), |any, one| any | one).into()
}

/// A header's value, if the header was sent once.
pub(super) fn only<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h [u8]> {
    let mut values = headers.get_all(name).iter();
    match (values.next(), values.next()) {
        (Some(value), None) => Some(value.as_bytes()),
        _ => None,
    }
}
