//! GitHub's merge queue and GitLab's merge train. Gitea has neither.

use adapters::forge::ForgeKind;
use muster_tests::deadline::until;
use muster_tests::forge::TestForge;

use crate::handlers::Handlers;

/// The batch's own checks pass. The queue then drops the batch if it has the file of `mallory`, and merges it otherwise.
async fn run_queue(tested: &TestForge, kind: ForgeKind, head: &str) {
    let is_bad = tested.git(&["ls-tree", "-r", head]).await.contains("mallory");
    if kind == ForgeKind::GitLab {
        let is_armed =
            tested.gitlab().merge_requests().iter().any(|one| one.auto_merge && one.pipeline.as_ref().is_some_and(|run| run.sha == head));
        if is_armed {
            tested.gitlab().set_knobs(|knobs| knobs.train_drops = u32::from(is_bad));
            tested.let_pipeline_pass(head).await;
        }
        return;
    }
    tested.let_pipeline_pass(head).await;
    let mut world = tested.github().await;
    if is_bad { world.drop_queue("FAILURE").await } else { world.run_queue().await }.expect("the queue runs");
}

pub async fn a_request_that_fails_only_in_the_merge_queue_is_found(kind: ForgeKind) {
    if kind == ForgeKind::Gitea {
        return;
    }
    let tested = TestForge::new(kind).await;
    if kind == ForgeKind::GitLab {
        tested.gitlab().set_knobs(|knobs| knobs.project.merge_trains = true);
    } else {
        tested.github().await.protection_has_queue = true;
    }
    let handlers = Handlers::new(&tested).await;
    let good = handlers.grant("ann").await;
    let bad = handlers.grant("mallory").await;
    until("the end of both requests", async || {
        handlers.round().await;
        if let Some(head) = handlers.active().await.and_then(|batch| batch.head_sha) {
            run_queue(&tested, kind, &head).await;
        }
        handlers.sweep().await;
        (handlers.world.count("operation WHERE status IN (1, 2)").await == 0 || handlers.codes().await.len() > 4).then_some(())
    })
    .await;
    assert_eq!([handlers.status_of(&good).await, handlers.status_of(&bad).await], ["MERGED", "FAILED"]);
    // Both requests together fail twice, and then the bad one alone fails twice.
    assert_eq!(handlers.codes().await, ["dropped_from_train", "pipeline_failed", "dropped_from_train", "pipeline_failed"]);
    handlers.world.assert_invariants().await;
}
