//! A push makes `settle` read the branch and its rules.

use adapters::config::Secret;
use adapters::forge::ForgeKind;
use adapters::queue::Queue;
use hmac::{Hmac, KeyInit, Mac};
use model::rules::FILE;
use muster_tests::journey::Journey;
use serde_json::{Value, json};
use webhook::{Secrets, WebhookState};

use crate::operate::ops::rules::{push, rules};

/// The hint that the webhook makes of a push to `main` with these members.
async fn hint_of(forge: ForgeKind, members: &Value) -> Option<Value> {
    let project = if forge == ForgeKind::GitLab { "project" } else { "repository" };
    let mut body = json!({ "object_kind": "push", "ref": "refs/heads/main", project: { "id": 7 } });
    body.as_object_mut().expect("an object").extend(members.as_object().expect("an object").clone());
    let mac = Hmac::<sha2::Sha256>::new_from_slice(b"secret").expect("a key").chain_update(body.to_string());
    let signature = hex::encode(mac.finalize().into_bytes());
    let request = lambda_http::http::Request::post("/")
        .header("x-gitlab-token", "secret")
        .header("x-gitea-event", "push")
        .header("x-gitea-signature", &signature)
        .header("x-github-event", "push")
        .header("x-hub-signature-256", format!("sha256={signature}"));
    let (queue, mut hints) = tokio::sync::mpsc::channel(1);
    let state = WebhookState { secrets: Secrets::of(forge, vec![Secret::new("secret")]).expect("a secret"), queue: Queue::within(queue) };
    let answer = webhook::handle(&state, request.body(lambda_http::Body::Text(body.to_string())).expect("a request")).await;
    assert!(answer.expect("an answer").status().is_success());
    hints.try_recv().ok().map(|hint| serde_json::from_str(&hint).expect("JSON"))
}

#[tokio::test]
async fn each_push_to_a_branch_of_others_causes_a_hint() {
    for (members, is_hint) in [
        (json!({ "commits": [{ "added": ["a"] }], "total_commits": 1, "total_commits_count": 1 }), true),
        (json!({ "commits": [] }), true),
        (json!({ "ref": "refs/tags/main" }), false),
        (json!({ "ref": "refs/heads/muster/default/00" }), false),
    ] {
        for forge in [ForgeKind::GitLab, ForgeKind::Gitea, ForgeKind::GitHub] {
            assert_eq!(hint_of(forge, &members).await.is_some(), is_hint, "{forge:?} {members}");
        }
    }
}

#[tokio::test]
async fn a_removed_owner_is_gone_in_each_partition_of_the_branch_without_a_sweep() {
    let journey = Journey::new().await;
    let world = &journey.world;
    world.set_rules(&rules("bob")).await;
    let second = "INSERT INTO merge_partition (partition_key, project, target_branch, branch_position, path_template, allowed_prefixes) \
                  VALUES ('second', 'acme/access', 'main', 1, 'second/{target_key}/{subject_id}.json', '[\"second/\"]')";
    world.sql(second, ()).await;
    let same =
        "INSERT INTO rule_set (partition_key, commit_sha, blob_id, content) SELECT 'second', commit_sha, blob_id, content FROM rule_set";
    world.sql(same, ()).await;
    push(&journey, "main", FILE, Some(&rules("cy"))).await;
    for (branch, owners) in [("other", vec!["bob"]), ("main", vec!["cy", "cy"])] {
        let hint = hint_of(ForgeKind::GitLab, &json!({ "ref": format!("refs/heads/{branch}") })).await.expect("a hint");
        super::deliver(&journey, &[hint]).await;
        assert_eq!(world.rows::<String>("SELECT CONCAT(person) FROM owner", ()).await, owners);
    }
}
