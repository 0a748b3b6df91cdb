//! The rules of a protected target branch: approvals, an up-to-date branch, and required checks.

use local::gitea::{Status, TARGET_BRANCH, User};
use model::batch_step::BatchStep;
use model::state::BatchStatus;
use serde_json::json;

use crate::site::{Site, route, until};

#[tokio::test]
async fn a_batch_waits_for_its_approval_without_a_time_limit() {
    let site = Site::new().await;
    site.protect(json!({ "required_approvals": 1 })).await;
    let request = site.grant("ann").await;
    let batch = site.opened().await;
    site.check().await;
    site.settle_until(&batch, "the wait for an approval", |now| now.step == BatchStep::WaitsForApproval).await;
    site.world.age_seconds(86_400).await;
    site.sweep().await;
    assert_eq!(site.status_of(&request).await, "IN_BATCH");
    site.call(User::Person, "POST", &format!("{}/reviews", route(&batch)), json!({ "event": "APPROVED" })).await;
    site.end(&batch).await;
    site.assert_landed(&["ann"]).await;
}

#[tokio::test]
async fn an_outdated_branch_is_updated_if_it_must_be_up_to_date() {
    let site = Site::new().await;
    site.protect(json!({ "block_on_outdated_branch": true })).await;
    site.grant("ann").await;
    let batch = site.opened().await;
    let pushed = site.repository.push(TARGET_BRANCH, "Add notes", &[("NOTES.md", Some("notes\n"))]).await.expect("a push");
    site.check().await;
    // Gitea notices the push in the background, and would merge until then. With a wrong head, this call never merges.
    until("an outdated pull request", async || {
        let merge = json!({ "Do": "merge", "head_commit_id": pushed });
        let answer = site.repository.call(User::Person, "POST", &format!("{}/merge", route(&batch)), merge).await.expect("an answer");
        answer.body.to_string().contains("behind the base branch")
    })
    .await;
    site.finish().await;
    assert_eq!(site.codes().await, [""; 0]);
    assert_eq!(site.world.scalar::<String>("SELECT start_sha FROM merge_batch WHERE status = 2", ()).await, pushed);
    site.assert_landed(&["ann"]).await;
}

/// Gitea cannot run a check again, so the request needs a new commit.
#[tokio::test]
async fn a_request_lands_after_its_batch_with_a_broken_check_is_unblocked() {
    let site = Site::new().await;
    site.grant("ann").await;
    let batch = site.opened().await;
    let _ = site.world.run(&muster_tests::block(batch.id)).await;
    site.check().await;
    site.repository.post_status(batch.head_sha.as_deref().expect("a commit"), Status::Error).await.expect("a status");
    site.settle_until(&batch, "a block", |now| now.status == BatchStatus::Blocked).await;
    site.order("unblock", json!({ "batch_id": batch.id })).await;
    site.finish().await;
    site.assert_landed(&["ann"]).await;
}

#[tokio::test]
async fn a_broken_check_blocks_no_batch_after_the_last_attempt() {
    let site = Site::new().await;
    site.set_partition(json!({ "infra_attempts": 1 })).await;
    site.grant("ann").await;
    let batch = site.opened().await;
    site.check().await;

    site.repository.post_status(batch.head_sha.as_deref().expect("a commit"), Status::Error).await.expect("a status");
    site.settle_until(&batch, "a failure", |now| now.status == BatchStatus::Failed).await;

    assert_eq!(site.codes().await, ["failed_alone"]);
    site.finish().await;
    site.assert_landed(&["ann"]).await;
}
