//! A force-push removes merged requests.

mod quick;

use model::ids::OperationId;
use muster_tests::journey::Journey;
use muster_tests::logged::Lines;
use muster_tests::*;
use serde_json::json;

use crate::places::{order, push};
use crate::sweep::branches::{follow, git};
use crate::values::costly::incidents::assert_ends;

/// Returns the commit at which Dana has her access, and the revoke that follows it.
async fn revoked(journey: &Journey) -> (String, OperationId) {
    assert_ends(journey, &journey.world.admitted(grant("dana", "db")).await, "MERGED").await;
    let before = follow(journey).await;
    let operation = journey.world.admitted(revoke("dana", "db")).await;
    assert_ends(journey, &operation, "MERGED").await;
    (before, operation)
}

fn force_push(journey: &Journey, commit: &str) {
    git(journey, &["update-ref", "refs/heads/main", commit]);
}

async fn named(journey: &Journey) -> Vec<String> {
    let answer = order(journey, "doctor", json!({})).await;
    let checks = answer["doctor"]["checks"].as_array().expect("checks").iter().filter(|check| check["name"] == "rewrite.default");
    checks.map(|check| check["problem"].as_str().expect("a text").to_owned()).collect()
}

#[tokio::test]
async fn a_merge_is_missed_also_if_no_read_has_seen_it() {
    let journey = Journey::new().await;
    let (before, _) = revoked(&journey).await;
    assert_eq!(journey.world.scalar::<String>("SELECT head_sha FROM branch_position", ()).await, before);
    force_push(&journey, &before);
    journey.sweep().await;
    assert_eq!(named(&journey).await.len(), 1);
}

#[tokio::test]
async fn a_force_push_during_an_outage_is_found_after_it() {
    let journey = Journey::new().await;
    let (before, _) = revoked(&journey).await;
    follow(&journey).await;
    force_push(&journey, &before);
    push(&journey, &[("notes.txt", "later")]).await;
    let head = git(&journey, &["rev-parse", "main"]);
    journey.forge.inject(local::gitlab::Fault::bad_gateway("GET", "/merge_requests/").times(u32::MAX));
    for _ in 0..3 {
        pipeline::branch::follow_all(&journey.runner(|_| {})).await;
    }
    assert_eq!(journey.world.scalar::<String>("SELECT head_sha FROM branch_position", ()).await, head);
    assert_eq!(journey.world.count("merge_partition WHERE pause_reason IS NOT NULL").await, 0);

    journey.forge.clear_faults();
    pipeline::branch::follow_all(&journey.runner_in(60).await).await;
    assert_eq!(named(&journey).await.len(), 1);
}

#[tokio::test]
async fn a_rebase_loses_a_request_only_if_it_changes_its_files() {
    let journey = Journey::new().await;
    let (before, _) = revoked(&journey).await;
    let merge = follow(&journey).await;
    let message = git(&journey, &["log", "-1", "--format=%B", &merge]);
    for (content, lost) in [(&merge, 0), (&before, 1)] {
        force_push(&journey, &git(&journey, &["commit-tree", &format!("{content}^{{tree}}"), "-p", &before, "-m", &message]));
        journey.sweep().await;
        assert_eq!(journey.world.count("merge_partition WHERE pause_reason IS NOT NULL").await, lost);
    }
}

#[tokio::test]
async fn a_partition_that_moves_has_lost_nothing() {
    let journey = Journey::new().await;
    git(&journey, &["branch", "next", "main"]);
    let operation = journey.world.admitted(grant("dana", "db")).await;
    assert_ends(&journey, &operation, "MERGED").await;
    journey.world.sql("UPDATE merge_partition SET target_branch = 'next'", ()).await;
    for _ in 0..2 {
        assert_eq!(journey.sweep().await["problems"], json!([]));
    }
    assert_eq!(journey.world.count("merge_partition WHERE pause_reason IS NOT NULL").await, 0);
}
