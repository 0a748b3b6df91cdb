//! What only GitHub has, on its stand-in: `make test-github`.

mod access;
mod deleted_branches;
mod jobs;
mod journeys;
mod lag;
mod merging;
mod preflight;
mod repositories;
mod trial;
mod webhooks;

use adapters::forge::ForgeKind;
use adapters::forge::github::GitHub;
use local::github::{APP_ID, Refusal};
use serde_json::{Value, json};

use muster_tests::forge::{TestForge, options};

/// Muster signs in with a personal token.
async fn as_user() -> TestForge {
    TestForge::new(ForgeKind::GitHub).await
}

async fn as_app() -> TestForge {
    let mut tested = as_user().await;
    let key = tested.github().await.new_app_key().expect("a key");
    sign_in(&mut tested, &key);
    tested
}

fn sign_in(tested: &mut TestForge, key: &str) {
    tested.forge = std::sync::Arc::new(GitHub::of_app(&APP_ID.to_string(), options(tested.forge.place(), key)).expect("a client"));
}

async fn refuse(tested: &TestForge, call: &'static str, status: u16, message: &'static str) {
    tested.github().await.refusals.push(Refusal { call, status, message });
}

/// How many calls so far have one of these parts in their name.
async fn count(tested: &TestForge, parts: &[&str]) -> usize {
    tested.github().await.calls.iter().filter(|call| parts.iter().any(|part| call.contains(part))).count()
}

fn rule(kind: &str) -> Value {
    json!({ "type": kind })
}

fn reviews_rule(approvals: u64, methods: &[&str]) -> Value {
    let parameters = json!({
        "required_approving_review_count": approvals, "allowed_merge_methods": methods, "dismiss_stale_reviews_on_push": false,
        "require_code_owner_review": false, "require_last_push_approval": false, "required_review_thread_resolution": false,
    });
    json!({ "type": "pull_request", "parameters": parameters })
}
