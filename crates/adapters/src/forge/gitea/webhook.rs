//! Checks and reads the webhook deliveries of Gitea and Forgejo.
//!
//! The signature is the HMAC-SHA256 of the body, in hex. It covers no time and no header, so a recorded delivery stays valid.
//! That is safe, because a delivery only makes Muster look at a batch.

use reqwest::header::HeaderMap;
use serde_json::Value;
use shared::ids::{BRANCH_ROOT, ClaimToken};

use crate::config::Secret;
use crate::forge::trailer::token_of;
use crate::forge::webhook::{BatchName, Event, Ignored, is_hmac_of, of_push, only};

pub const NOT_AUTHENTIC: &str = "the delivery has no valid signature in X-Gitea-Signature or X-Forgejo-Signature; set the same secret in \
    Gitea's webhook and in Muster's WEBHOOK_TOKEN, and choose the content type application/json. For GitLab, set FORGE=gitlab";
const SIGNATURE_HEADERS: [&str; 2] = ["x-gitea-signature", "x-forgejo-signature"];
const EVENT_HEADERS: [&str; 2] = ["x-gitea-event", "x-forgejo-event"];

pub fn is_signed(headers: &HeaderMap, body: &[u8], secrets: &[Secret]) -> bool {
    first_of(headers, SIGNATURE_HEADERS).is_some_and(|given| is_hmac_of(given, body, secrets))
}

pub fn read(headers: &HeaderMap, body: &[u8]) -> Result<Event, Ignored> {
    let body: Value = serde_json::from_slice(body).ok().filter(Value::is_object).ok_or(Ignored::NoJson)?;
    match first_of(headers, EVENT_HEADERS) {
        Some(b"pull_request") => of_pull_request("pull_request", &body),
        Some(b"pull_request_approved" | b"pull_request_rejected") => of_pull_request("review", &body),
        Some(b"status") => of_status(&body),
        Some(b"push") => of_push(&body),
        _ => Err(Ignored::OtherKind),
    }
}

fn first_of<'h>(headers: &'h HeaderMap, names: [&str; 2]) -> Option<&'h [u8]> {
    names.iter().find_map(|name| only(headers, name))
}

fn of_pull_request(kind: &'static str, body: &Value) -> Result<Event, Ignored> {
    let (number, head) = (&body["pull_request"]["number"], &body["pull_request"]["head"]);
    // `label` keeps the name of a deleted branch, and `ref` does not.
    let (Some(project_id), Some(number), Some(branch)) = (body["repository"]["id"].as_u64(), number.as_u64(), head["label"].as_str())
    else {
        return Err(Ignored::NoMergeRequest);
    };
    // The owner of a fork can give a branch any name, and must not be able to raise the alarm `unknown_token`.
    let is_from_fork = head["repo_id"] != project_id;
    if is_from_fork || !branch.starts_with(BRANCH_ROOT) {
        return Err(Ignored::OtherBranch);
    }
    Ok(Event { kind, project_id, mr_iid: Some(number), batch: BatchName::Branch(branch.to_owned()) })
}

/// A status names neither a branch nor a pull request.
fn of_status(body: &Value) -> Result<Event, Ignored> {
    let project_id = body["repository"]["id"].as_u64().ok_or(Ignored::NoMergeRequest)?;
    let token = body["commit"]["message"].as_str().and_then(token_of).and_then(ClaimToken::from_hex).ok_or(Ignored::OtherCommit)?;
    Ok(Event { kind: "status", project_id, mr_iid: None, batch: BatchName::Token(token) })
}
