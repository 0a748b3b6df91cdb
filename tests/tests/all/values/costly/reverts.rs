//! A value that went away and came back has changed, so a change that was sent before does not replace it.

use model::ids::OperationId;
use muster_tests::journey::Journey;
use pipeline::branch::follow_all;
use pipeline::settlement::Progress;

use super::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::places::{file, push};
use crate::values::{SHOP, job};

/// Lands build 41, and returns build 42, which was sent while the file still had `v40`.
async fn waiting_behind_a_landed_build(journey: &Journey) -> OperationId {
    sent(journey, job(41, &[("tag", "v41")])).await;
    let batch = journey.world.claimed("first").await;
    let waiting = sent(journey, job(42, &[("tag", "v42")])).await;
    journey.settle_until(batch, Progress::Succeeded).await;
    waiting
}

#[tokio::test]
async fn a_waiting_build_does_not_replace_a_revert() {
    for later_commits in [0, 12] {
        let journey = shop().await;
        let waiting = waiting_behind_a_landed_build(&journey).await;
        let revert = by_hand(&journey, "main", &text("v40", "one")).await;
        for number in 0..later_commits {
            push(&journey, &[("notes.txt", &number.to_string())]).await;
        }
        assert_ends(&journey, &waiting, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
        assert_eq!(file(&journey, SHOP), text("v40", "one"));
    }
}

#[tokio::test]
async fn a_force_push_back_to_the_old_value_rejects_only_the_builds_before_it() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(41, &[("tag", "v41")])).await, "MERGED").await;
    let head = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    let waiting = sent(&journey, job(42, &[("tag", "v42")])).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    follow_all(&journey.relay).await;
    journey.forge.git(&["update-ref", "refs/heads/main", &head]).expect("a force-push");
    assert_ends(&journey, &waiting, "REJECTED changed_by_others: a force-push").await;
    assert_ends(&journey, &sent(&journey, job(43, &[("tag", "v43")])).await, "MERGED").await;
}

#[tokio::test]
async fn a_revert_counts_also_behind_the_merge_of_a_git_pull() {
    let journey = shop().await;
    journey.forge.push_as("ben", "local", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
    let waiting = waiting_behind_a_landed_build(&journey).await;
    let revert = by_hand(&journey, "main", &text("v40", "one")).await;
    let merge = "-c user.name=ben -c user.email=ben@example.com commit-tree local^{tree} -p local -p main -m Merge";
    let merge = journey.forge.git(&Vec::from_iter(merge.split(' '))).expect("a merge");
    journey.forge.git(&["update-ref", "refs/heads/main", &merge]).expect("a push");
    assert_ends(&journey, &waiting, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
}

#[tokio::test]
async fn two_commits_that_cancel_each_other_reject_only_a_change_of_their_key() {
    let journey = shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let replicas = sent(&journey, job(1, &[("replicas", "two")])).await;
    for content in [text("hotfix", "one"), text("v40", "one"), text("[v40", "one"), text("v40", "one")] {
        by_hand(&journey, "main", &content).await;
    }
    assert_ends(&journey, &tag, "REJECTED changed_by_others").await;
    assert_ends(&journey, &replicas, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("v40", "two"));
}

#[tokio::test]
async fn a_build_between_many_commits_to_other_files_rejects_no_change() {
    let journey = shop().await;
    let waiting = waiting_behind_a_landed_build(&journey).await;
    for number in 0..12 {
        push(&journey, &[("notes.txt", &number.to_string())]).await;
    }
    assert_ends(&journey, &waiting, "MERGED").await;
}
