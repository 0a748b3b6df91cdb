//! Checks and reads the webhook deliveries of GitHub.
//!
//! The signature covers no time and no header, so a recorded delivery stays valid. That is safe, because a delivery only makes Muster
//! look at a batch.

use reqwest::header::HeaderMap;
use serde_json::Value;
use shared::ids::{BRANCH_ROOT, ClaimToken};

use crate::config::Secret;
use crate::forge::trailer::token_of;
use crate::forge::webhook::{BatchName, Event, Ignored, is_hmac_of, of_push, only};

pub const NOT_AUTHENTIC: &str = "the delivery has no valid signature in X-Hub-Signature-256; set the same secret in GitHub's webhook and in \
    Muster's WEBHOOK_TOKEN. For another forge, set FORGE";

pub fn is_signed(headers: &HeaderMap, body: &[u8], secrets: &[Secret]) -> bool {
    only(headers, "x-hub-signature-256")
        .and_then(|given| given.strip_prefix(b"sha256="))
        .is_some_and(|given| is_hmac_of(given, body, secrets))
}

/// A check that has only begun causes no hint, because each look costs calls of the rate limit.
pub fn read(headers: &HeaderMap, body: &[u8]) -> Result<Event, Ignored> {
    let body: Value = serde_json::from_slice(body).ok().filter(Value::is_object).ok_or(Ignored::NoJson)?;
    let has_ended = body["action"] == "completed";
    match only(headers, "x-github-event") {
        Some(b"pull_request") => of_pull_request("pull_request", &body),
        Some(b"pull_request_review") => of_pull_request("review", &body),
        Some(b"check_suite") if has_ended => of_commit("check_suite", &body, &body["check_suite"]["head_commit"]),
        Some(b"workflow_run") if has_ended => of_commit("workflow_run", &body, &body["workflow_run"]["head_commit"]),
        Some(b"status") if body["state"] != "pending" => of_commit("status", &body, &body["commit"]["commit"]),
        Some(b"push") => of_push(&body),
        _ => Err(Ignored::OtherKind),
    }
}

fn of_pull_request(kind: &'static str, body: &Value) -> Result<Event, Ignored> {
    let (number, head) = (&body["pull_request"]["number"], &body["pull_request"]["head"]);
    let (Some(project_id), Some(number), Some(branch)) = (body["repository"]["id"].as_u64(), number.as_u64(), head["ref"].as_str()) else {
        return Err(Ignored::NoMergeRequest);
    };
    // The owner of a fork can give a branch any name, and must not be able to raise the alarm `unknown_token`.
    let is_from_fork = head["repo"]["id"] != project_id;
    if is_from_fork || !branch.starts_with(BRANCH_ROOT) {
        return Err(Ignored::OtherBranch);
    }
    Ok(Event { kind, project_id, mr_iid: Some(number), batch: BatchName::Branch(branch.to_owned()) })
}

/// The trailer names the batch. The branch in these events could be that of a fork.
fn of_commit(kind: &'static str, body: &Value, commit: &Value) -> Result<Event, Ignored> {
    let project_id = body["repository"]["id"].as_u64().ok_or(Ignored::NoMergeRequest)?;
    let token = commit["message"].as_str().and_then(token_of).and_then(ClaimToken::from_hex).ok_or(Ignored::OtherCommit)?;
    Ok(Event { kind, project_id, mr_iid: None, batch: BatchName::Token(token) })
}
