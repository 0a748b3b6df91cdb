//! Checks and reads the webhook deliveries of Gitea and Forgejo.
//!
//! The signature is the HMAC-SHA256 of the body, in hex. It covers no time and no header, so a recorded delivery stays valid.
//! That is safe, because a delivery only makes Muster look at a batch.

use reqwest::header::HeaderMap;
use serde_json::Value;

use crate::config::Secret;
use crate::forge::webhook::{Event, Ignored, is_hmac_of, of_commit, of_pull_request, of_push, only};

pub const NOT_AUTHENTIC: &str = "the delivery has no valid signature in X-Gitea-Signature or X-Forgejo-Signature; set the same secret in \
    Gitea's webhook and in Muster's WEBHOOK_TOKEN, and choose the content type application/json. For GitLab, set FORGE=gitlab";
pub const SIGNATURE_HEADERS: [&str; 2] = ["x-gitea-signature", "x-forgejo-signature"];
const EVENT_HEADERS: [&str; 2] = ["x-gitea-event", "x-forgejo-event"];

pub fn is_signed(headers: &HeaderMap, body: &[u8], secrets: &[Secret]) -> bool {
    first_of(headers, SIGNATURE_HEADERS).is_some_and(|given| is_hmac_of(given, body, secrets))
}

pub fn read(headers: &HeaderMap, body: &[u8]) -> Result<Event, Ignored> {
    let body: Value = serde_json::from_slice(body).ok().filter(Value::is_object).ok_or(Ignored::NoJson)?;
    let head = &body["pull_request"]["head"];
    // `label` keeps the name of a deleted branch, and `ref` does not.
    let of_pull = |kind| of_pull_request(kind, &body, &head["label"], &head["repo_id"]);
    match first_of(headers, EVENT_HEADERS) {
        Some(b"pull_request") if body["action"] == "opened" => Err(Ignored::Opened),
        Some(b"pull_request") => of_pull("pull_request"),
        Some(b"pull_request_approved" | b"pull_request_rejected") => of_pull("review"),
        Some(b"status") => of_commit("status", &body, &body["commit"]),
        Some(b"push") => of_push(&body),
        _ => Err(Ignored::OtherKind),
    }
}

fn first_of<'h>(headers: &'h HeaderMap, names: [&str; 2]) -> Option<&'h [u8]> {
    names.iter().find_map(|name| only(headers, name))
}
