//! A project that requires squashing.

use std::time::Duration;

use adapters::forge::ForgeKind;
use local::gitlab::{MergeMethod, PipelinePlan, SquashOption};
use model::ids::OperationId;
use muster_tests::forge::TestForge;
use muster_tests::withdraw;
use serde_json::json;

use crate::handlers::Handlers;
use crate::late_runner::{Meanwhile, wakes_up};

async fn squashing_project() -> TestForge {
    let tested = TestForge::new(ForgeKind::GitLab).await;
    tested.gitlab().set_knobs(|knobs| knobs.project.squash_option = SquashOption::Always);
    tested
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Way {
    MergeCommit,
    FastForward,
    Train,
    Person,
}

#[tokio::test]
async fn each_way_to_squash_lands_a_batch_once() {
    let tested = squashing_project().await;
    let handlers = Handlers::new(&tested).await;
    for way in [Way::MergeCommit, Way::FastForward, Way::Train, Way::Person] {
        tested.gitlab().set_knobs(|knobs| {
            knobs.project.merge_method = if way == Way::FastForward { MergeMethod::Ff } else { MergeMethod::Merge };
            knobs.project.merge_trains = way == Way::Train;
        });
        let request = handlers.grant(&format!("{way:?}").to_lowercase()).await;
        handlers.round().await;
        let batch = handlers.sweep_until_open().await;
        if way == Way::Person {
            assert!(tested.gitlab().merge_as(batch.mr_iid.unwrap(), "paula").await.unwrap());
        } else {
            tested.let_pipeline_pass(batch.head_sha.as_deref().unwrap()).await;
        }
        handlers.sweep_until_ended().await;

        assert_eq!(handlers.status_of(&request).await, "MERGED", "{way:?}");
        let merge: String = handlers.world.scalar("SELECT merge_sha FROM merge_batch WHERE id = ?", (batch.id,)).await;
        assert_eq!(merge, tested.head().await, "{way:?}");
        // A train and a person use the project's message, which has no trailer.
        let keeps_our_commit = tested.git(&["rev-list", "main"]).await.contains(batch.head_sha.as_deref().unwrap());
        assert_eq!(keeps_our_commit, matches!(way, Way::MergeCommit | Way::FastForward), "{way:?}");
    }
    let audit = handlers.try_order("audit", json!({})).await;
    assert_eq!((&audit["breaches"], &audit["accesses"]["differing"], &audit["forge"]["batches"]), (&json!([]), &json!([]), &json!(4)));
}

#[tokio::test]
async fn a_squash_that_wins_against_the_close_merges_the_withdrawn_request() {
    let tested = squashing_project().await;
    let handlers = Handlers::new(&tested).await;
    let withdrawn = handlers.grant("ann").await;
    let other = handlers.grant("ben").await;
    handlers.round().await;
    handlers.sweep_until("auto-merge", async || tested.gitlab().merge_requests().iter().any(|open| open.auto_merge)).await;
    tested.gitlab().set_knobs(|knobs| knobs.closed_yet_merged = 1);

    let _ = handlers.world.run(&muster_tests::withdraw(&withdrawn)).await;
    // A round closes the merge request of a batch with a withdrawn member.
    handlers.round().await;
    handlers.sweep_until_ended().await;

    assert_eq!([handlers.status_of(&withdrawn).await, handlers.status_of(&other).await], ["MERGED"; 2]);
}

#[tokio::test]
async fn a_persons_squash_of_a_failed_batch_is_recorded_without_a_webhook() {
    let tested = squashing_project().await;
    let handlers = Handlers::new(&tested).await;
    let request = handlers.grant("ann").await;
    handlers.round().await;
    let batch = handlers.sweep_until_open().await;
    handlers.order("abort", json!({ "batch_id": batch.id })).await;
    handlers.sweep_until_ended().await;
    assert_eq!(handlers.status_of(&request).await, "REJECTED");

    tested.gitlab().reopen_as(1, "paula").await.unwrap();
    assert!(tested.gitlab().merge_as(1, "paula").await.unwrap());
    handlers.sweep_until_branch_is_gone(&tested).await;
    assert_eq!(handlers.status_of(&request).await, "MERGED");
}

#[tokio::test]
async fn a_close_after_a_squash_in_a_checkout_rejects_nothing() {
    let tested = squashing_project().await;
    let handlers = Handlers::new(&tested).await;
    let request = handlers.grant("ann").await;
    handlers.round().await;
    let tree = format!("{}^{{tree}}", handlers.sweep_until_open().await.head_sha.unwrap());
    let by_hand = ["-c", "user.name=Paula", "-c", "user.email=paula@example.com", "commit-tree", &tree, "-p", "main", "-m", "Own words"];
    let squash = tested.git(&by_hand).await;
    tested.gitlab().close_as(1, "paula").await.unwrap();
    tested.force_push(&squash).await;

    let has_ended = async || {
        handlers.round().await;
        !["WAITING", "IN_BATCH"].contains(&handlers.status_of(&request).await)
    };
    handlers.sweep_until("the end of the request", has_ended).await;
    assert_eq!((handlers.status_of(&request).await, tested.head().await), ("MERGED", squash));
    assert_eq!(tested.gitlab().merge_requests().len(), 1);
}

/// A request fails its pipeline. Then a person reopens its merge request, and squashes it.
async fn failed_and_squashed(tested: &TestForge, handlers: &Handlers) -> OperationId {
    tested.gitlab().set_pipeline(PipelinePlan::fail(Duration::ZERO));
    let request = handlers.grant("ann").await;
    let has_failed = async || {
        handlers.round().await;
        handlers.status_of(&request).await == "FAILED"
    };
    handlers.sweep_until("the failure", has_failed).await;

    let iid = tested.gitlab().merge_requests().len() as u64;
    tested.gitlab().reopen_as(iid, "paula").await.unwrap();
    assert!(tested.gitlab().merge_as(iid, "paula").await.unwrap());
    request
}

#[tokio::test]
async fn a_withdrawal_does_not_close_a_failed_request_that_a_person_has_squashed() {
    let tested = squashing_project().await;
    let handlers = Handlers::new(&tested).await;
    let request = failed_and_squashed(&tested, &handlers).await;

    let _ = handlers.world.run(&withdraw(&request)).await;
    handlers.sweep().await;

    assert_eq!(handlers.status_of(&request).await, "MERGED");
}

#[tokio::test]
async fn recover_finds_a_persons_squash() {
    let tested = squashing_project().await;
    let handlers = Handlers::new(&tested).await;
    let request = failed_and_squashed(&tested, &handlers).await;

    let closed = handlers.try_order("recover", json!({ "operation_id": request, "to": "closed" })).await;
    assert_eq!(closed["outcome"], "refused", "{closed}");

    handlers.order("recover", json!({ "operation_id": request, "to": "merged" })).await;
    assert_eq!(handlers.status_of(&request).await, "MERGED");
}

#[tokio::test]
async fn a_persons_squash_that_is_back_on_the_branch_is_not_lost() {
    let tested = squashing_project().await;
    let handlers = Handlers::new(&tested).await;
    let is_lost = async || handlers.try_order("doctor", json!({})).await.to_string().contains("rewrite.default");
    let before = tested.head().await;
    handlers.grant("ann").await;
    handlers.round().await;
    handlers.sweep_until_open().await;
    assert!(tested.gitlab().merge_as(1, "paula").await.unwrap());
    handlers.sweep_until_ended().await;
    let merge = tested.head().await;
    tested.force_push(&before).await;
    handlers.sweep_until("the report of the loss", &is_lost).await;

    tested.force_push(&merge).await;

    assert!(!is_lost().await);
}

async fn opens_second_merge_request(call: &'static str, meanwhile: Meanwhile) -> bool {
    Box::pin(wakes_up(&squashing_project().await, ForgeKind::GitLab, call, meanwhile)).await
}

#[tokio::test]
async fn a_branch_that_a_late_runner_makes_again_gets_no_merge_request_and_is_deleted() {
    assert!(!opens_second_merge_request("/repository/commits {", Meanwhile::EndedWithoutBranch).await);
}

#[tokio::test]
async fn a_second_merge_request_of_a_late_runner_is_closed_at_once() {
    for meanwhile in [Meanwhile::Merged, Meanwhile::EndedWithBranch] {
        assert!(opens_second_merge_request("/merge_requests {", meanwhile).await, "{meanwhile:?}");
    }
}
