//! The events with which the stories invoke the functions.

use serde_json::{Value, json};

use crate::commands::REQUESTER;
use crate::journey::Journey;

/// The event for `settle` about the only batch.
pub fn hint(journey: &Journey) -> Value {
    let branch = &journey.forge.merge_requests()[0].source_branch;
    let body = json!({ "v": 1, "project_id": 7, "mr_iid": 1, "source_branch": branch, "kind": "merge_request",
        "delivery_id": "d", "received_at": "2027-01-31T09:00:00Z" });
    json!({ "Records": [{ "messageId": "one", "receiptHandle": "r", "body": body.to_string(), "attributes": {}, "messageAttributes": {},
        "eventSource": "aws:sqs" }] })
}

/// GitLab's message that the only merge request was merged, in the form of API Gateway.
pub fn delivery(journey: &Journey) -> Value {
    let branch = &journey.forge.merge_requests()[0].source_branch;
    let body = json!({ "object_kind": "merge_request", "project": { "id": 7 },
        "object_attributes": { "iid": 1, "source_branch": branch, "target_project_id": 7, "state": "merged", "action": "merge" } });
    json!({
        "version": "2.0", "routeKey": "POST /webhooks/gitlab", "rawPath": "/webhooks/gitlab", "rawQueryString": "",
        "headers": { "content-type": "application/json", "x-gitlab-token": super::hints::SECRET, "idempotency-key": "one" },
        "requestContext": {
            "stage": "$default",
            "http": { "method": "POST", "path": "/webhooks/gitlab", "protocol": "HTTP/1.1", "sourceIp": "192.0.2.7", "userAgent": "GitLab/19.4" },
        },
        "body": body.to_string(), "isBase64Encoded": false,
    })
}

/// The request for one subject in the form of API Gateway, always with the same key.
pub fn post(subject: &str) -> Value {
    let body = json!({ "subject_id": subject, "target_key": "db", "action": "grant" });
    json!({
        "version": "2.0", "routeKey": "$default", "rawPath": "/requests", "rawQueryString": "",
        "headers": { "content-type": "application/json", "idempotency-key": format!("key-of-{subject}") },
        "requestContext": {
            "stage": "$default",
            "http": { "method": "POST", "path": "/requests", "protocol": "HTTP/1.1", "sourceIp": "192.0.2.7", "userAgent": REQUESTER },
        },
        "body": body.to_string(), "isBase64Encoded": false,
    })
}
