//! Checks and reads the webhook deliveries of GitHub.
//!
//! The signature covers no time and no header, so a recorded delivery stays valid. That is safe, because a delivery only makes Muster
//! look at a batch.

use reqwest::header::HeaderMap;
use serde_json::Value;

use crate::config::Secret;
use crate::forge::webhook::{Event, Ignored, is_hmac_of, of_commit, of_pull_request, of_push, only};

pub const SIGNATURE_HEADER: &str = "x-hub-signature-256";
pub const NOT_AUTHENTIC: &str = "the delivery has no valid signature in X-Hub-Signature-256; set the same secret in GitHub's webhook and in \
    Muster's WEBHOOK_TOKEN. For another forge, set FORGE";

pub fn is_signed(headers: &HeaderMap, body: &[u8], secrets: &[Secret]) -> bool {
    only(headers, SIGNATURE_HEADER).and_then(|given| given.strip_prefix(b"sha256=")).is_some_and(|given| is_hmac_of(given, body, secrets))
}

/// A check that has only begun causes no hint, because each look costs calls of the rate limit.
pub fn read(headers: &HeaderMap, body: &[u8]) -> Result<Event, Ignored> {
    let body: Value = serde_json::from_slice(body).ok().filter(Value::is_object).ok_or(Ignored::NoJson)?;
    let has_ended = body["action"] == "completed";
    let head = &body["pull_request"]["head"];
    let of_pull = |kind| of_pull_request(kind, &body, &head["ref"], &head["repo"]["id"]);
    match only(headers, "x-github-event") {
        Some(b"pull_request") if body["action"] == "opened" => Err(Ignored::Opened),
        Some(b"pull_request") => of_pull("pull_request"),
        Some(b"pull_request_review") => of_pull("review"),
        Some(b"check_suite") if has_ended => of_commit("check_suite", &body, &body["check_suite"]["head_commit"]),
        Some(b"workflow_run") if has_ended => of_commit("workflow_run", &body, &body["workflow_run"]["head_commit"]),
        Some(b"status") if body["state"] != "pending" => of_commit("status", &body, &body["commit"]["commit"]),
        Some(b"push") => of_push(&body),
        _ => Err(Ignored::OtherKind),
    }
}
