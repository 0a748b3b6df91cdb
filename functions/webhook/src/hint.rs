//! The message to `settle`: it says where to look, and nothing else.

use adapters::forge::webhook::{BatchName, Event};
use http::HeaderMap;
use serde::Serialize;
use sha2::{Digest, Sha256};
use time::OffsetDateTime;
use time::macros::format_description;

/// Version of the message's form.
const VERSION: u32 = 1;
/// Headers that identify a delivery: of GitLab, Standard Webhooks, Gitea, Forgejo and GitHub.
const DELIVERY_HEADERS: [&str; 5] = ["idempotency-key", "webhook-id", "x-gitea-delivery", "x-forgejo-delivery", "x-github-delivery"];
const DELIVERY_ID_MAX: usize = 255;

#[derive(Debug, Serialize)]
pub(crate) struct Hint<'e> {
    #[serde(rename = "v")]
    version: u32,
    project_id: u64,
    /// Absent from the event of a branch's pipeline, and from the status of a commit.
    #[serde(skip_serializing_if = "Option::is_none")]
    mr_iid: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    source_branch: Option<&'e str>,
    /// The batch's token, if the event names no branch. A `settle` that does not know this member drops the hint without an alarm.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<String>,
    kind: &'static str,
    /// The forge's id of the delivery, else the SHA-256 of the body: for people who read the queue or the log.
    pub delivery_id: String,
    /// RFC 3339, UTC: for people who read the queue. No code uses it.
    received_at: String,
}

impl<'e> Hint<'e> {
    pub fn of(event: &'e Event, headers: &HeaderMap, body: &[u8]) -> Self {
        let (source_branch, token) = match &event.batch {
            BatchName::Branch(branch) => (Some(branch.as_str()), None),
            BatchName::Token(token) => (None, Some(token.hex())),
        };
        Self {
            version: VERSION,
            project_id: event.project_id,
            mr_iid: event.mr_iid,
            source_branch,
            token,
            kind: event.kind,
            delivery_id: delivery_id(headers, body),
            received_at: rfc3339(OffsetDateTime::now_utc()),
        }
    }

    pub fn to_json(&self) -> String {
        serde_json::json!(self).to_string()
    }
}

fn delivery_id(headers: &HeaderMap, body: &[u8]) -> String {
    let given = DELIVERY_HEADERS.iter().find_map(|name| headers.get(*name)?.to_str().ok());
    match given.map(str::trim) {
        Some(id) if (1..=DELIVERY_ID_MAX).contains(&id.len()) => id.to_owned(),
        _ => hex::encode(Sha256::digest(body)),
    }
}

fn rfc3339(moment: OffsetDateTime) -> String {
    moment.format(format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]Z")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_hint_names_its_merge_request_and_branch() {
        let event = Event { kind: "pipeline", project_id: 7, mr_iid: Some(3), batch: BatchName::Branch("muster/default/00".into()) };
        let mut headers = HeaderMap::new();
        headers.insert("webhook-id", HeaderValue::from_static("d-1"));
        let mut sent: Value = serde_json::from_str(&Hint::of(&event, &headers, b"{}").to_json()).expect("JSON");
        let received_at = sent["received_at"].take();
        assert!(received_at.as_str().is_some_and(|at| at.len() == 27 && at.ends_with('Z')), "{received_at}");
        assert_eq!(
            sent,
            json!({"v": 1, "project_id": 7, "mr_iid": 3, "source_branch": "muster/default/00", "kind": "pipeline", "delivery_id": "d-1", "received_at": null})
        );
    }

    #[test]
    fn a_delivery_without_an_id_gets_the_hash_of_its_body() {
        let named = |name, value| {
            let mut headers = HeaderMap::new();
            headers.insert(name, HeaderValue::from_str(value).expect("a header"));
            delivery_id(&headers, b"abc")
        };
        let digest = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(named("idempotency-key", "k"), "k");
        assert_eq!(named("idempotency-key", " "), digest);
        assert_eq!(named("idempotency-key", &"k".repeat(256)), digest);
        assert_eq!(delivery_id(&HeaderMap::new(), b"abc"), digest);
    }
}
