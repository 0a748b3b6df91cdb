//! What people can do to a batch on Gitea, besides a close or a merge.

use std::time::{Duration, Instant};

use local::gitea::{Status, TARGET_BRANCH, User};
use model::batch_step::BatchStep;
use serde_json::{Value, json};
use shared::transactions::settle::rearm::{Rearm, RepeatedEffect};

use crate::site::{LIMIT, Site, route, until};

#[tokio::test]
async fn a_hotfix_during_the_pull_request_stays() {
    let path = "access/apps/shop.yaml";
    let site = Site::with_files(&[(path, "tag: v40\n")]).await;
    let change = site.world.admitted(muster_tests::set("shop", &[("tag", "v41")])).await;
    site.opened().await;
    site.repository.push(TARGET_BRANCH, "Repair the shop", &[(path, Some("tag: v42-hotfix\n"))]).await.expect("a push");
    let hotfix = site.repository.head(TARGET_BRANCH).await.expect("a head");
    site.finish().await;
    let said: String = site.world.scalar("SELECT CONCAT(code, ' ', message) FROM operation WHERE operation_id = ?", (&change,)).await;
    assert!(said.starts_with(&format!("changed_by_others commit {hotfix} by ")), "{said}");
    assert_eq!(site.repository.head(TARGET_BRANCH).await.expect("a head"), hotfix);
}

#[tokio::test]
async fn a_persons_auto_merge_is_cancelled() {
    let site = Site::new().await;
    site.grant("ann").await;
    let batch = site.opened().await;
    site.repository.post_status(batch.head_sha.as_deref().expect("a commit"), Status::Pending).await.expect("a status");
    let merge = format!("{}/merge", route(&batch));
    let status = async |method, body| site.repository.call(User::Person, method, &merge, body).await.expect("an answer").status;
    until("auto-merge", async || status("POST", json!({ "Do": "merge", "merge_when_checks_succeed": true })).await == 201).await;
    site.settle(&batch).await;
    assert_eq!(status("DELETE", Value::Null).await, 404, "no auto-merge is left to cancel");
}

#[tokio::test]
async fn a_persons_auto_merge_is_found_behind_a_page_of_comments_on_the_code() {
    let site = Site::new().await;
    site.grant("ann").await;
    let batch = site.opened().await;
    let comments = vec![json!({ "path": "access/db/ann.json", "new_position": 1, "body": "Why?" }); 50];
    site.call(User::Person, "POST", &format!("{}/reviews", route(&batch)), json!({ "event": "COMMENT", "comments": comments })).await;
    let merge = format!("{}/merge", route(&batch));
    let order = json!({ "Do": "merge", "merge_when_checks_succeed": true });
    site.call(User::Person, "POST", &merge, order).await;
    site.settle(&batch).await;
    assert_eq!(site.repository.call(User::Person, "DELETE", &merge, Value::Null).await.expect("an answer").status, 404);
}

#[tokio::test]
async fn a_requested_review_is_one_wait_without_a_time_limit() {
    let site = Site::new().await;
    site.protect(json!({ "block_on_official_review_requests": true })).await;
    site.grant("ann").await;
    let batch = site.opened().await;
    site.call(User::Admin, "POST", &format!("{}/requested_reviewers", route(&batch)), json!({ "reviewers": [User::Person.name()] })).await;
    site.check().await;
    until("a wait that is a day old", async || {
        site.settle_until(&batch, "the wait for people", |now| now.step == BatchStep::WaitsForPeople).await;
        site.world.age_seconds(86_400).await;
        site.settle(&batch).await;
        site.batch(batch.id).await.step_age_s >= 86_400
    })
    .await;
    site.call(User::Person, "POST", &format!("{}/reviews", route(&batch)), json!({ "event": "APPROVED" })).await;
    site.end(&batch).await;
    site.assert_landed(&["ann"]).await;
}

#[tokio::test]
async fn a_batch_is_made_again_after_a_force_push_and_after_a_change_of_its_target() {
    let site = Site::new().await;
    let kept = site.repository.head(TARGET_BRANCH).await.expect("a head");
    site.repository.push(TARGET_BRANCH, "By mistake", &[("secret.txt", Some("x"))]).await.expect("a push");
    site.grant("ann").await;
    let first = site.opened().await;
    site.repository.force_push(&kept).await.expect("a push");
    site.check().await;
    // The merge was ordered before the force-push.
    let _ = site.world.run(&Rearm { batch: first.id, effect: RepeatedEffect::Arm }).await;
    until("the end of the order to merge", async || {
        site.relay.drive_batch(first.id, Duration::ZERO, Instant::now() + LIMIT).await.expect("an answer");
        site.world.count("outbox WHERE kind = 'arm_merge' AND delivered_at IS NULL").await == 0
    })
    .await;
    site.end(&first).await;
    let second = site.opened().await;
    site.call(User::Person, "POST", "/branches", json!({ "new_branch_name": "release" })).await;
    site.call(User::Person, "PATCH", &route(&second), json!({ "base": "release" })).await;
    site.end(&second).await;
    site.finish().await;
    assert_eq!(site.codes().await, ["target_rewritten", "target_changed"]);
    assert_eq!(site.repository.file(TARGET_BRANCH, "secret.txt").await.expect("a tree"), None);
    site.assert_landed(&["ann"]).await;
}

#[tokio::test]
async fn a_template_that_skips_the_checks_is_refused() {
    let site = Site::new().await;
    let answer = site.try_order("set_partition", json!({ "partition": "default", "message_template": "Access [No CI]" })).await;
    assert!(answer["outcome"] == "refused" && answer.to_string().contains("contains [no ci]"), "{answer}");
}

#[tokio::test]
async fn why_names_a_required_check_with_a_typing_error() {
    let site = Site::new().await;
    site.protect(json!({ "enable_status_check": true, "status_check_contexts": ["ci/flies"] })).await;
    let request = site.grant("ann").await;
    let batch = site.opened().await;
    site.check().await;
    for question in [json!({ "batch_id": batch.id }), json!({ "operation_id": request })] {
        until("an answer that names both checks", async || {
            let answer = site.try_order("why", question.clone()).await.to_string();
            answer.contains("no status matches the required ci/flies (the commit has ci/files)")
        })
        .await;
    }
}

#[tokio::test]
async fn an_open_pull_request_merges_after_its_target_branch_was_renamed() {
    let site = Site::new().await;
    let request = site.grant("ann").await;
    let batch = site.opened().await;
    site.check().await;
    site.call(User::Admin, "PATCH", &format!("/branches/{TARGET_BRANCH}"), json!({ "name": "trunk" })).await;
    site.settle(&batch).await;
    site.set_partition(json!({ "target_branch": "trunk" })).await;
    site.end(&batch).await;
    assert_eq!((site.status_of(&request).await, site.codes().await), ("MERGED", Vec::new()));
    assert!(site.repository.file("trunk", "access/db/ann.json").await.expect("Git answers").is_some());
}
