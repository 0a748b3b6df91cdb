//! The hints that `webhook` makes of Gitea's deliveries. Gitea 1.25.5 wrote and signed the bodies of the samples.

use adapters::config::Secret;
use adapters::forge::ForgeKind;
use adapters::queue::Queue;
use hmac::{Hmac, KeyInit, Mac};
use lambda_http::{Body, Request};
use serde_json::{Value, json};
use webhook::{Secrets, WebhookState};

const SECRET: &str = "local-webhook-token";
const SIGNATURE: &str = "x-gitea-signature";
const TOKEN: &str = "0123456789abcdef0123456789abcdef";

fn sample(name: &str) -> Request {
    let text = std::fs::read_to_string(local::places::checkout().join(format!("events/http-webhook-{name}.json"))).expect("a sample");
    lambda_http::request::from_str(&text).expect("an event of API Gateway")
}

fn with_header(mut request: Request, name: &'static str, value: &str) -> Request {
    request.headers_mut().insert(name, value.parse().expect("a header"));
    request
}

/// The sample with another value at one place of its body, signed again.
fn changed(name: &str, place: &str, value: Value) -> Request {
    let mut request = sample(name);
    let mut body: Value = serde_json::from_slice(request.body()).expect("JSON");
    *body.pointer_mut(place).expect("the sample has this place") = value;
    *request.body_mut() = Body::Text(body.to_string());
    let mac = Hmac::<sha2::Sha256>::new_from_slice(SECRET.as_bytes()).expect("a key").chain_update(body.to_string());
    with_header(request, SIGNATURE, &hex::encode(mac.finalize().into_bytes()))
}

/// The status of the answer, and the hint without its time.
async fn received(forge: ForgeKind, secrets: &[&str], request: Request) -> (u16, Option<Value>) {
    let (queue, mut hints) = tokio::sync::mpsc::channel(1);
    let secrets = Secrets::of(forge, secrets.iter().copied().map(Secret::new).collect()).expect("valid secrets");
    let answer = webhook::handle(&WebhookState { secrets, queue: Queue::within(queue) }, request).await.expect("an answer");
    let hint = hints.try_recv().ok().map(|text| {
        let mut hint: serde_json::Map<String, Value> = serde_json::from_str(&text).expect("a JSON object");
        hint.remove("received_at");
        Value::Object(hint)
    });
    (answer.status().as_u16(), hint)
}

async fn from_gitea(request: Request) -> (u16, Option<Value>) {
    received(ForgeKind::Gitea, &[SECRET], request).await
}

#[tokio::test]
async fn each_followed_event_becomes_a_hint() {
    let branch = format!("muster/default/{TOKEN}");
    for (name, mut hint) in [
        ("gitea-status", json!({ "v": 1, "project_id": 1, "kind": "status", "token": TOKEN })),
        ("gitea-review", json!({ "v": 1, "project_id": 1, "kind": "review", "mr_iid": 1, "source_branch": branch })),
        ("gitea-branch-deleted", json!({ "v": 1, "project_id": 1, "kind": "pull_request", "mr_iid": 2, "source_branch": branch })),
    ] {
        hint["delivery_id"] = json!(sample(name).headers()["x-gitea-delivery"].to_str().expect("text"));
        assert_eq!(from_gitea(sample(name)).await, (202, Some(hint)));
    }
    assert_eq!(from_gitea(with_header(sample("gitea-review"), "x-gitea-event", "pull_request_rejected")).await.0, 202);
}

#[tokio::test]
async fn the_headers_of_forgejo_are_enough() {
    let mut request = sample("gitea-review");
    for name in ["x-forgejo-signature", "x-forgejo-event", "x-forgejo-delivery"] {
        let value = request.headers_mut().remove(name.replace("forgejo", "gitea")).expect("a header of Gitea");
        request.headers_mut().insert(name, value);
    }
    assert_eq!(from_gitea(request).await, from_gitea(sample("gitea-review")).await);
}

#[tokio::test]
async fn only_a_body_signed_with_one_of_the_secrets_is_accepted() {
    let status = || sample("gitea-status");
    for (secrets, expected) in [(&[SECRET, "new"][..], 202), (&["old", SECRET], 202), (&["old", "new"], 401), (&[], 401)] {
        assert_eq!(received(ForgeKind::Gitea, secrets, status()).await.0, expected, "{secrets:?}");
    }
    let signature = status().headers()[SIGNATURE].to_str().expect("text").to_owned();
    for wrong in ["", SECRET, &signature[..62], &format!("{signature}00")] {
        assert_eq!(from_gitea(with_header(status(), SIGNATURE, wrong)).await, (401, None), "{wrong}");
    }
    let other_body = with_header(changed("gitea-status", "/repository/id", json!(2)), SIGNATURE, &signature);
    assert_eq!(from_gitea(other_body).await, (401, None));
}

#[tokio::test]
async fn a_delivery_of_the_other_forge_is_refused() {
    assert_eq!(from_gitea(sample("merge-request")).await, (401, None));
    assert_eq!(received(ForgeKind::GitLab, &[SECRET], sample("gitea-status")).await, (401, None));
    assert_eq!(received(ForgeKind::GitHub, &[SECRET], sample("merge-request")).await, (401, None));
}

#[tokio::test]
async fn an_event_that_is_not_about_a_batch_causes_no_hint() {
    for (name, place, value) in [
        ("gitea-review", "/pull_request/head/label", json!("feature/x")),
        ("gitea-review", "/pull_request/head/repo_id", json!(2)),
        ("gitea-review", "/pull_request", json!(7)),
        ("gitea-status", "/commit/message", json!(format!("Merge pull request 'x' (#1) from muster/default/{TOKEN} into main"))),
        ("gitea-status", "/commit/message", json!("Grant\n\nMuster-Batch: 12")),
        ("gitea-status", "/repository", Value::Null),
        ("gitea-status", "", json!([])),
    ] {
        assert_eq!(from_gitea(changed(name, place, value)).await, (200, None), "{name} {place}");
    }
    assert_eq!(from_gitea(with_header(sample("gitea-status"), "x-gitea-event", "push")).await, (200, None));
}
