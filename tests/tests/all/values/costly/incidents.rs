//! Hotfixes, rollbacks and holds on a repository, through the real handlers.

mod quick;

use local::gitlab::PipelinePlan;
use model::ids::OperationId;
use model::request::Request;
use model::state::FailCause;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::*;
use pipeline::settlement::Progress;
use serde_json::json;
use sha2::{Digest, Sha256};
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::settle::recover::RecoverTo;

use crate::places::{end_of, file, finish, push};
use crate::values::{SHOP, by_person, failed, hold, job, recovery};

pub fn text(tag: &str, replicas: &str) -> String {
    format!("tag: {tag}\n\n# Set by people.\n\nreplicas: {replicas}\n")
}

pub async fn shop() -> Journey {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, &text("v40", "one"))]).await;
    journey
}

/// Admits a change, and does what the invocation after the admission does before its round. Earlier commits are read first, as
/// by a webhook, so that a slow machine leaves no doubt about them.
pub async fn sent(journey: &Journey, request: Request) -> OperationId {
    pipeline::branch::follow_all(&journey.relay).await;
    let operation = journey.world.admitted(request).await;
    prepare(journey).await;
    operation
}

pub async fn prepare(journey: &Journey) {
    journey.relay.note_head(&partition_key("default")).await.expect("the database answers");
    journey.relay.prepare_round(&partition_key("default"), stop_at()).await.expect("the database answers");
}

pub async fn by_hand(journey: &Journey, branch: &str, text: &str) -> String {
    journey.forge.push_as("dora", branch, &[(SHOP, Some(text))], "Repair the shop").await.expect("a push")
}

pub async fn assert_ends(journey: &Journey, operation: &OperationId, wanted: &str) {
    finish(journey).await;
    let end = end_of(journey, operation).await;
    assert!(end.starts_with(wanted), "{end}, and not {wanted}");
}

#[tokio::test]
async fn only_a_commit_after_the_admission_and_in_the_same_place_rejects_a_change() {
    let journey = shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let other = sent(&journey, job(1, &[("replicas", "two")])).await;
    push(&journey, &[("notes.txt", "before")]).await;
    let hotfix = by_hand(&journey, "main", &text("hotfix", "one")).await;
    push(&journey, &[(SHOP, &(text("hotfix", "one") + "# after\n"))]).await;
    assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {hotfix} by dora changed {SHOP} tag after")).await;
    assert_ends(&journey, &other, "MERGED").await;
    // Neither a round nor an operator's retry notes another head.
    let _ = journey.world.run(&recovery(&journey.world, &tag, RecoverTo::Waiting).await).await;
    assert_ends(&journey, &tag, "REJECTED changed_by_others").await;

    by_hand(&journey, "main", &text("earlier", "two")).await;
    assert_ends(&journey, &sent(&journey, job(42, &[("tag", "v42")])).await, "MERGED").await;
    let mut forced = job(43, &[("tag", "v43")]);
    forced.order.overwrite = true;
    let forced = sent(&journey, forced).await;
    by_hand(&journey, "main", &text("later", "two")).await;
    assert_ends(&journey, &forced, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("v43", "two"));
}

#[tokio::test]
async fn a_job_that_runs_again_does_not_replace_a_hotfix() {
    let journey = shop().await;
    let build = || job(41, &[("tag", "v41")]);
    sent(&journey, build()).await;
    let hotfix = by_hand(&journey, "main", &text("hotfix", "one")).await;
    // The second run replaces the first while that waits. The third follows a rejection.
    for number in 1..3 {
        let again = sent(&journey, build()).await;
        sent(&journey, job(number, &[("replicas", "one")])).await;
        assert_ends(&journey, &again, &format!("REJECTED changed_by_others: commit {hotfix} by dora")).await;
    }
    let mut forced = build();
    forced.order.overwrite = true;
    assert_ends(&journey, &sent(&journey, forced).await, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("v41", "one"));
}

#[tokio::test]
async fn a_job_that_runs_again_lands_after_a_person_has_repaired_its_file() {
    let journey = shop().await;
    let build = || job(41, &[("tags", "v41")]);
    assert_ends(&journey, &sent(&journey, build()).await, "REJECTED edit_refused").await;
    by_hand(&journey, "main", "tags: v40\n").await;
    assert_ends(&journey, &sent(&journey, build()).await, "MERGED").await;
}

#[tokio::test]
async fn a_hotfix_that_comes_by_a_merge_is_named_by_its_own_commit() {
    let journey = shop().await;
    let hotfix = by_hand(&journey, "repair", &text("hotfix", "one")).await;
    let operation = sent(&journey, job(41, &[("tag", "v41")])).await;
    let identity = ["-c", "user.name=ben", "-c", "user.email=ben@example.com"];
    let merge =
        journey.forge.git(&[&identity[..], &["commit-tree", "repair^{tree}", "-p", "main", "-p", "repair", "-m", "Merge"]].concat());
    journey.forge.git(&["update-ref", "refs/heads/main", &merge.expect("a merge")]).expect("a push");
    assert_ends(&journey, &operation, &format!("REJECTED changed_by_others: commit {hotfix} by dora")).await;
}

#[tokio::test]
async fn the_commits_of_muster_reject_nothing_but_a_force_push_does() {
    let journey = shop().await;
    let first = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    sent(&journey, job(41, &[("tag", "v41"), ("replicas", "two")])).await;
    let second = sent(&journey, job(42, &[("tag", "v42")])).await;
    push(&journey, &[("notes.txt", "of a person")]).await;
    assert_ends(&journey, &second, "MERGED").await;
    let third = sent(&journey, job(43, &[("tag", "v43")])).await;
    journey.forge.git(&["update-ref", "refs/heads/main", &first]).expect("a force-push");
    journey.sweep().await;
    crate::places::order(&journey, "resume", serde_json::json!({ "partition": "default" })).await;
    assert_ends(&journey, &third, "REJECTED changed_by_others: a force-push").await;
    assert_ends(&journey, &sent(&journey, job(42, &[("tag", "v42")])).await, "REJECTED merge_lost").await;
}

#[tokio::test]
async fn a_job_that_has_landed_does_not_land_over_a_rollback() {
    let journey = shop().await;
    let build = || job(42, &[("tag", "v42")]);
    for _ in 0..2 {
        assert_ends(&journey, &sent(&journey, build()).await, "MERGED").await;
    }
    by_hand(&journey, "main", &text("v41", "one")).await;
    assert_ends(&journey, &sent(&journey, build()).await, "REJECTED landed_before").await;
    sent(&journey, Request { sequence: None, ..job(0, &[("tag", "v39")]) }).await;
    assert_ends(&journey, &sent(&journey, build()).await, "REJECTED landed_before").await;
    assert_eq!(file(&journey, SHOP), text("v39", "one"));
}

#[tokio::test]
async fn another_value_with_a_used_number_learns_which_request_had_that_number() {
    let journey = shop().await;
    let first = sent(&journey, job(42, &[("tag", "v42")])).await;
    assert_ends(&journey, &first, "MERGED").await;
    by_hand(&journey, "main", &text("v41", "one")).await;

    let other = sent(&journey, job(42, &[("tag", "v42-fix")])).await;
    assert_ends(&journey, &other, &format!("REJECTED landed_before: request {first} had the same sequence")).await;
}

#[tokio::test]
async fn a_job_that_was_recovered_as_merged_does_not_land_over_a_rollback() {
    let journey = shop().await;
    let build = || job(42, &[("tag", "v42")]);
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let first = sent(&journey, build()).await;
    let batch = journey.claimed().await;
    let _ = journey.world.run(&begin_fail(batch, FailCause::Content)).await;
    assert_ends(&journey, &first, "FAILED").await;
    journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::ZERO));
    let commit = by_hand(&journey, "main", &text("v42", "one")).await;
    let _ = journey.world.run(&recovery(&journey.world, &first, RecoverTo::Merged { commit }).await).await;
    assert_ends(&journey, &first, "MERGED").await;
    by_hand(&journey, "main", &text("v40", "one")).await;
    assert_ends(&journey, &sent(&journey, build()).await, "REJECTED landed_before").await;
}

#[tokio::test]
async fn a_lower_number_does_not_land_after_the_retry_of_a_higher_one() {
    let journey = shop().await;
    let newer = failed(&journey.world, job(42, &[("tag", "v42"), ("replicas", "two")]), FailCause::Content).await;
    let older = sent(&journey, job(41, &[("tag", "v41")])).await;
    let _ = journey.world.run(&recovery(&journey.world, &newer, RecoverTo::Waiting).await).await;
    assert_ends(&journey, &older, "REJECTED late_sequence").await;
    assert_eq!(file(&journey, SHOP), text("v42", "two"));
}

#[tokio::test]
async fn a_hold_stops_jobs_that_wait_or_are_in_a_batch() {
    let journey = shop().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batched = sent(&journey, job(41, &[("tag", "v41")])).await;
    let other = sent(&journey, job(1, &[("replicas", "two")])).await;
    let batch = journey.claimed().await;
    let waiting = sent(&journey, job(42, &[("tag", "v42")])).await;
    sent(&journey, hold(&[("tag", "v39")])).await;
    assert_eq!(journey.world.count("merge_batch WHERE fail_code = 'held'").await, 1);
    assert!(matches!(journey.settle(batch).await, Progress::Ended | Progress::Failed));
    journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::ZERO));
    for (operation, end) in [(batched, "REJECTED held"), (waiting, "REJECTED held"), (other, "MERGED")] {
        assert_ends(&journey, &operation, end).await;
    }
    assert_eq!(file(&journey, SHOP), text("v39", "two"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_batch_with_a_held_place_is_not_armed() {
    let journey = shop().await;
    sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    // In a pause the hold does not ask for the slot, so only its place stops the batch.
    let pause = muster_tests::journey::order("pause", json!({ "partition": "default" }));
    assert_eq!(ops::handle(&journey.relay, pause, stop_at()).await.expect("ops answers")["outcome"], "done");
    journey.world.admitted(hold(&[("tag", "v39")])).await;
    journey.world.sql("UPDATE outbox SET delivered_at = NULL WHERE kind = 'arm_merge'", ()).await;
    journey.relay.drive_batch(batch, std::time::Duration::ZERO, stop_at()).await.expect("the database answers");
    assert_eq!(journey.world.count("merge_batch WHERE fail_code = 'held'").await, 1);
}

#[tokio::test]
async fn the_newer_build_from_one_commit_wins_unless_others_changed_the_file() {
    let journey = shop().await;
    let build = |name: &str, number: u64| {
        let files =
            json!([{ "path": SHOP, "content": format!("tag: v{number}\n"), "base": hex::encode(Sha256::digest(text("v40", "one"))) }]);
        request(
            &json!({ "subject_id": name, "target_key": "production", "action": "change", "sequence": number, "change": { "files": files } }),
        )
    };
    sent(&journey, build("shop", 41)).await;
    journey.claimed().await;
    assert_ends(&journey, &sent(&journey, build("shop", 42)).await, "MERGED").await;
    assert_ends(&journey, &sent(&journey, build("shop", 43)).await, "MERGED").await;
    assert_eq!(file(&journey, SHOP), "tag: v43\n");
    assert_ends(&journey, &sent(&journey, build("cart", 44)).await, "REJECTED base_mismatch").await;
    by_hand(&journey, "main", "tag: v43\nreplicas: two\n").await;
    assert_ends(&journey, &sent(&journey, build("shop", 45)).await, "REJECTED base_mismatch").await;
}
