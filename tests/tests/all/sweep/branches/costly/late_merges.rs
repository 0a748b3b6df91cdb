//! The reader finds a FAILED batch on the target branch, also if the forge calls its merge request closed.

use std::time::Duration;

use local::gitlab::{Fault, PipelinePlan};
use model::ids::OperationId;
use muster_tests::journey::Journey;
use muster_tests::{partition_key, set};
use pipeline::settlement::Progress;
use serde_json::json;
use shared::read::values::Present;

use crate::places::{order, push};
use crate::sweep::branches::{follow, git};
use crate::values::costly::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::values::{SHOP, job};

const CART: &str = "access/apps/cart.yaml";

/// Returns the request, and the head of its batch.
async fn rejected_build(journey: &Journey) -> (OperationId, String) {
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let build = sent(journey, job(41, &[("tag", "v41")])).await;
    let batch = journey.claimed().await;
    journey.forge.close_as(1, "dave").await.expect("closed");
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!(journey.status_of(&build).await, "REJECTED");
    (build, journey.world.scalar("SELECT head_sha FROM merge_batch", ()).await)
}

fn merge_in_git(journey: &Journey, head: &str) {
    let merge = git(journey, &["commit-tree", &format!("{head}^{{tree}}"), "-p", "main", "-p", head, "-m", "Merge"]);
    git(journey, &["update-ref", "refs/heads/main", merge.trim()]);
}

#[tokio::test]
async fn the_next_read_finds_the_merge_of_a_closed_merge_request() {
    let journey = shop().await;
    let (build, head) = rejected_build(&journey).await;
    merge_in_git(&journey, &head);

    follow(&journey).await;
    assert_eq!(journey.status_of(&build).await, "MERGED");
    assert_eq!(journey.world.count("unread_work").await, 0);
    assert_eq!(journey.world.count("value_change WHERE new_value LIKE '%v41%' AND commit_sha IS NOT NULL").await, 0, "no commit by hand");
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    assert_ends(&journey, &sent(&journey, job(42, &[("tag", "v42")])).await, "MERGED").await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_person_who_sets_the_same_value_does_not_merge_a_failed_batch() {
    let journey = shop().await;
    let (build, _) = rejected_build(&journey).await;
    by_hand(&journey, "main", &text("v41", "one")).await;

    follow(&journey).await;
    assert_eq!(journey.status_of(&build).await, "REJECTED");
}

#[tokio::test]
async fn a_merge_request_that_cannot_be_read_does_not_stop_the_reader() {
    let journey = shop().await;
    let (build, head) = rejected_build(&journey).await;
    merge_in_git(&journey, &head);
    journey.forge.inject(Fault::broken("GET", "/merge_requests/1").times(1_000));

    assert_eq!(follow(&journey).await, git(&journey, &["rev-parse", "main"]).trim());
    assert_eq!(journey.status_of(&build).await, "REJECTED");

    journey.forge.clear_faults();
    journey.world.age_seconds(400).await;
    journey.sweep().await;
    assert_eq!(journey.status_of(&build).await, "MERGED");
}

/// Returns the requests for the shop and the cart. A person closes their merge request, sets these other values in it, and merges it.
async fn merged_late_with(journey: &Journey, files: &[(&str, Option<&str>)]) -> [OperationId; 2] {
    push(journey, &[(CART, "tag: v1\n")]).await;
    let cart = sent(journey, set("cart", &[("tag", "v2")])).await;
    let (shop, head) = rejected_build(journey).await;

    let trailer = git(journey, &["log", "-1", "--format=%B", &head]);
    git(journey, &["branch", "edited", &head]);
    let edited = journey.forge.push_as("dave", "edited", files, "Edit").await.expect("a push");
    let amended = git(journey, &["commit-tree", &format!("{edited}^{{tree}}"), "-p", "main", "-m", &trailer]);
    merge_in_git(journey, amended.trim());
    [shop, cart]
}

#[tokio::test]
async fn a_late_merge_with_another_value_merges_only_the_requests_that_it_brings() {
    let other = text("v99", "one");
    let both = [(SHOP, Some(other.as_str())), (CART, Some("tag: v99\n"))];
    for (files, end_of_cart) in [(&both[..1], "MERGED"), (&both[..], "REJECTED")] {
        let journey = shop().await;
        let [build, cart] = merged_late_with(&journey, files).await;

        // First the reader looks, and then the deletion of the batch's branch.
        for seconds in [0, 400] {
            follow(&journey).await;
            journey.world.age_seconds(seconds).await;
            journey.sweep().await;
            assert_eq!([journey.status_of(&build).await, journey.status_of(&cart).await], ["REJECTED", end_of_cart]);
        }
        let present = Present::in_files(&journey.relay.store, &partition_key("default"), &[SHOP].into()).await.expect("an answer");
        let present = format!("{present:?}");
        assert!(!present.contains("v41"), "{present}");
        let audit = order(&journey, "audit", json!({})).await;
        assert_eq!(audit["breaches"], json!([]), "{audit}");
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_late_merge_into_a_moved_file_counts() {
    let journey = shop().await;
    let (build, head) = rejected_build(&journey).await;
    let moved = |tag| [(SHOP, None), (CART, Some(text(tag, "one")))];
    let mut commits = Vec::new();
    for files in [moved("v40"), moved("v41")] {
        let files = Vec::from_iter(files.iter().skip(commits.len()).map(|(path, text)| (*path, text.as_deref())));
        commits.push(journey.forge.push_as("dora", "moving", &files, "Move").await.expect("a push"));
    }
    let merge = git(&journey, &["commit-tree", "moving^{tree}", "-p", &commits[0], "-p", &head, "-m", "Merge"]);
    git(&journey, &["update-ref", "refs/heads/main", merge.trim()]);

    follow(&journey).await;
    journey.world.age_seconds(400).await;
    journey.sweep().await;
    assert_eq!(journey.status_of(&build).await, "MERGED");
}
