//! The webhook reader, with the examples that GitHub publishes. `make test-github` installs them.

use std::collections::BTreeSet;

use adapters::config::Secret;
use adapters::forge::ForgeKind;
use adapters::forge::webhook::{BatchName, Delivery, Ignored, Secrets};
use hmac::{Hmac, KeyInit, Mac};
use model::ids::ClaimToken;
use reqwest::header::HeaderMap;
use serde_json::{Value, json};
use sha2::Sha256;

const EXAMPLES: &str = ".muster/github/node_modules/@octokit/webhooks-examples/api.github.com/index.json";
const SECRET: &str = "secret";
const TOKEN: &str = "0123456789abcdef0123456789abcdef";

fn signature(secret: &str, body: &str) -> String {
    let mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).expect("a key").chain_update(body);
    format!("sha256={}", hex::encode(mac.finalize().into_bytes()))
}

fn read(event: &str, signature: &str, body: &str) -> Delivery {
    let pairs = [("x-github-event", event), ("x-hub-signature-256", signature)];
    let headers: HeaderMap =
        pairs.into_iter().map(|(name, value)| (name.parse().expect("a name"), value.parse().expect("a value"))).collect();
    Secrets::of(ForgeKind::GitHub, vec![Secret::new("older"), Secret::new(SECRET)]).expect("secrets").read(&headers, body.as_bytes(), 0)
}

fn delivered(event: &str, body: &Value) -> Delivery {
    read(event, &signature(SECRET, &body.to_string()), &body.to_string())
}

#[test]
fn only_a_body_signed_with_one_of_the_secrets_is_read() {
    let right = signature(SECRET, "{}");
    assert!(matches!(read("ping", &right, "{}"), Delivery::Ignored(_)));
    for wrong in ["", "sha256=", &right[7..], &right[..39], &signature("other", "{}"), &signature(SECRET, "{ }")] {
        assert!(matches!(read("ping", wrong, "{}"), Delivery::NotAuthentic(_)), "{wrong}");
    }
}

#[test]
fn a_published_example_causes_a_hint_only_if_it_names_a_batch_or_is_a_push() {
    let text = std::fs::read_to_string(local::places::checkout().join(EXAMPLES)).expect("`make test-github` has installed the examples");
    let branch = format!("muster/default/{TOKEN}");
    let message = format!("Grant\n\nMuster-Batch: {TOKEN}");
    let mut kinds = BTreeSet::new();
    for event in serde_json::from_str::<Vec<Value>>(&text).expect("JSON") {
        let name = event["name"].as_str().expect("a name");
        for mut body in event["examples"].as_array().expect("examples").clone() {
            let is_push = name == "push" && body["ref"].as_str().is_some_and(|name| name.starts_with("refs/heads/"));
            assert_eq!(matches!(delivered(name, &body), Delivery::Ignored(_)), !is_push, "{name}");
            let by_token = BatchName::Token(ClaimToken::from_hex(TOKEN).expect("a token"));
            let (place, value, batch) = match name {
                "pull_request" | "pull_request_review" => ("/pull_request/head/ref".into(), &branch, BatchName::Branch(branch.clone())),
                "check_suite" | "workflow_run" if body["action"] == "completed" => {
                    (format!("/{name}/head_commit/message"), &message, by_token)
                }
                "status" if body["state"] != "pending" => ("/commit/commit/message".into(), &message, by_token),
                _ => continue,
            };
            *body.pointer_mut(&place).expect("the example has this member") = json!(value);
            let id = body["repository"]["id"].as_u64().expect("a repository");
            if let Some(source) = body.pointer_mut("/pull_request/head/repo/id") {
                *source = json!(id + 1);
                assert!(matches!(delivered(name, &body), Delivery::Ignored(_)), "{name} of a fork");
                body["pull_request"]["head"]["repo"]["id"] = json!(id);
            }
            if name == "pull_request" && body["action"] == "opened" {
                assert_eq!(delivered(name, &body), Delivery::Ignored(Ignored::Opened));
                continue;
            }
            let Delivery::Event(hint) = delivered(name, &body) else { panic!("{name} causes no hint") };
            assert_eq!((hint.project_id, hint.mr_iid, hint.batch), (id, body["pull_request"]["number"].as_u64(), batch));
            kinds.insert(hint.kind);
        }
    }
    assert_eq!(kinds, ["check_suite", "pull_request", "review", "status", "workflow_run"].into());
}
