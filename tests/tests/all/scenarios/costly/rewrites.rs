//! A person rewrites the target branch, or changes the target of a merge request, while a batch runs.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::BatchId;
use muster_tests::grant;
use muster_tests::journey::{Journey, stop_at};
use pipeline::relay::project_of;
use pipeline::settlement::Progress;
use shared::read::settle::batch;
use shared::transactions::settle::rearm::{Rearm, RepeatedEffect};

/// A batch that starts at a colleague's commit. Also returns the commit before that one.
async fn batch_after_a_colleague(journey: &Journey) -> (BatchId, String) {
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    journey.forge.push_as("dave", "main", &[("secret.txt", Some("x"))], "By mistake").await.expect("a push");
    journey.world.admitted(grant("ann", "db")).await;
    (journey.claimed().await, before)
}

async fn assert_made_again(journey: &Journey, batch: BatchId, code: &str) {
    assert_eq!(journey.settle(batch).await, Progress::Failed);
    assert_eq!(journey.world.scalar::<String>("SELECT code FROM merge_batch", ()).await, code);
    assert_eq!(journey.world.count("merge_batch_request WHERE content_attempts = 0 AND batch_id IS NULL").await, 1, "without blame");
    assert!(journey.published.types().contains(&"start_round".to_owned()), "the next round starts at once");
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(20)));
    journey.settle_until(journey.claimed().await, Progress::Succeeded).await;
    assert_eq!(journey.binding_of("ann", "db").await, "ACTIVE");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_merge_does_not_bring_back_a_commit_that_a_force_push_removed() {
    let journey = Journey::new().await;
    let (batch, before) = batch_after_a_colleague(&journey).await;
    journey.armed(batch).await;
    journey.forge.git(&["update-ref", "refs/heads/main", &before]).expect("a force-push");
    assert_made_again(&journey, batch, "target_rewritten").await;
    assert_eq!(journey.file_on_main("secret.txt"), None);
}

#[tokio::test]
async fn auto_merge_is_not_set_after_a_force_push() {
    let journey = Journey::new().await;
    let (batch, before) = batch_after_a_colleague(&journey).await;
    journey.armed(batch).await;
    let project = project_of(&batch::find(&journey.relay.store, batch).await.expect("an answer").expect("a batch"));
    journey.relay.forge.disarm(&project, 1).await.expect("an answer");
    // The settlement has ordered auto-merge again, and the force-push comes before the relay sets it.
    let _ = journey.world.run(&Rearm { batch, effect: RepeatedEffect::Arm }).await;
    journey.forge.git(&["update-ref", "refs/heads/main", &before]).expect("a force-push");
    let report = journey.runner_in(100).await.drive_batch(batch, Duration::ZERO, stop_at()).await.expect("an answer");
    assert_eq!((report.delivered, journey.forge.merge_requests()[0].auto_merge), (1, false));
}

#[tokio::test]
async fn a_batch_is_made_again_if_its_merge_request_gets_another_target() {
    let journey = Journey::new().await;
    let (batch, _) = batch_after_a_colleague(&journey).await;
    journey.forge.git(&["branch", "release", "main"]).expect("a branch");
    journey.forge.retarget_as(1, "release", "dave").expect("a change");
    assert_made_again(&journey, batch, "target_changed").await;
}
