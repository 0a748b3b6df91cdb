//! Changes that name the old path of a moved file: sent after the move, waiting during it, or merged by Git into the moved file.

use local::gitlab::{PipelinePlan, PipelineStatus};
use model::ids::BatchId;
use model::request::Request;
use muster_tests::rules::person;
use pipeline::branch::follow_all;
use pipeline::settlement::Progress;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::values::redirect_change::{RedirectChange, RedirectChangeOutcome};
use shared::transactions::values::release_hold::ReleaseHold;

use super::moved_files::{STORE, build, commit, held, move_file, move_named, named, named_shop};
use crate::places::{CORE, file, grant_with, order, teams, with_places};
use crate::values::recording::*;

fn creating(tag: &str) -> Request {
    let edits = json!([{ "path": SHOP, "at": ["tag"], "set": tag, "create": true }]);
    request(&json!({ "subject_id": "shop", "action": "change", "change": { "edits": edits } }))
}

#[tokio::test]
async fn a_job_is_told_the_new_path_and_cannot_create_the_old_file() {
    let journey = shop().await;
    let operation = landed(&journey, hold(&[("tag", "v41")])).await;
    move_file(&journey, SHOP, "access/between.yaml", "v41").await;
    follow_all(&journey.relay).await;
    move_file(&journey, "access/between.yaml", STORE, "v41").await;
    let moved = format!("{SHOP} has moved to {STORE} in commit");

    assert_ends(&journey, &sent(&journey, job(42, &[("tag", "v42")])).await, &format!("REJECTED edit_refused: {moved}")).await;
    assert_ends(&journey, &sent(&journey, creating("v43")).await, &format!("REJECTED held: {moved}")).await;
    assert_eq!(journey.file_on_main(SHOP), None);
    assert_eq!(get(&journey.world, "/values/history", &format!("path={SHOP}")).await["moved_to"], STORE);

    journey.world.run(&ReleaseHold { operation, actor: principal(OPERATOR), reason: None }).await;
    assert_ends(&journey, &sent(&journey, creating("v44")).await, &format!("REJECTED edit_refused: {moved}")).await;
    assert_eq!((journey.file_on_main(SHOP), file(&journey, STORE)), (None, text("v41", "one")));
}

#[tokio::test]
async fn a_waiting_change_follows_its_file_unless_the_move_has_changed_its_key() {
    let journey = named_shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let replicas = sent(&journey, hold(&[("replicas", "two")])).await;
    move_named(&journey, SHOP, "access/between.yaml", "v40").await;
    move_named(&journey, "access/between.yaml", STORE, "hotfix").await;

    assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: {SHOP} has moved to {STORE}")).await;
    assert_ends(&journey, &replicas, "MERGED").await;
    assert_eq!((file(&journey, STORE), held(&journey).await), (named("hotfix", "two"), format!("default {STORE}")));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_waiting_change_follows_its_file_into_another_partition() {
    let journey = shop().await;
    let split = order(&journey, "split_partition", json!({ "partition": "new", "from": "default", "folders": ["access/new/"] })).await;
    assert_eq!(split["outcome"], "done", "{split}");
    let tag = sent(&journey, job(20, &[("tag", "v20")])).await;
    let replicas = sent(&journey, hold(&[("replicas", "two")])).await;
    move_file(&journey, SHOP, STORE, "v40").await;

    crate::places::finish(&journey).await;
    assert_eq!([journey.status_of(&tag).await, journey.status_of(&replicas).await], ["MERGED", "MERGED"]);
    assert_eq!((file(&journey, STORE), held(&journey).await), (text("v20", "two"), format!("new {STORE}")));
    assert_eq!(journey.world.count("operation WHERE partition_key <> 'new'").await, 0);
    assert!(matches!(journey.world.run(&admit(build(15, STORE))).await, AdmitOutcome::StaleSequence { sequence: 20, .. }));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_waiting_change_does_not_follow_its_file_out_of_all_partitions() {
    let journey = shop().await;
    let waiting = sent(&journey, job(20, &[("tag", "v20")])).await;
    move_file(&journey, SHOP, "archive/shop.yaml", "v40").await;

    assert_ends(&journey, &waiting, &format!("REJECTED changed_by_others: {SHOP} has moved to archive/shop.yaml")).await;
    assert_eq!(file(&journey, "archive/shop.yaml"), text("v40", "one"));
}

#[tokio::test]
async fn a_waiting_change_lands_in_a_file_that_has_moved_away_and_back() {
    let journey = shop().await;
    let waiting = sent(&journey, job(20, &[("tag", "v20")])).await;
    move_file(&journey, SHOP, STORE, "v40").await;
    move_file(&journey, STORE, SHOP, "v40").await;
    assert_ends(&journey, &waiting, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("v20", "one"));
}

#[tokio::test]
async fn a_value_that_a_person_has_set_while_the_file_was_away_stays() {
    let journey = named_shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let replicas = sent(&journey, hold(&[("replicas", "two")])).await;
    for (from, to, tag) in [(SHOP, STORE, "hotfix"), (STORE, SHOP, "v40")] {
        move_named(&journey, from, to, tag).await;
        follow_all(&journey.relay).await;
    }

    assert_ends(&journey, &tag, "REJECTED changed_by_others").await;
    assert_ends(&journey, &replicas, "MERGED").await;
    assert_eq!(file(&journey, SHOP), named("v40", "two"));
}

#[tokio::test]
async fn a_waiting_change_does_not_replace_a_file_that_was_deleted_and_restored() {
    let journey = shop().await;
    let waiting = sent(&journey, job(20, &[("tag", "v20")])).await;
    commit(&journey, &[(SHOP, None)]).await;
    by_hand(&journey, "main", &text("v40", "one")).await;
    assert_ends(&journey, &waiting, "REJECTED changed_by_others").await;
    assert_eq!(file(&journey, SHOP), text("v40", "one"));
}

#[tokio::test]
async fn a_slow_build_for_the_new_path_loses_to_a_later_one_for_the_old_path() {
    let journey = shop().await;
    let later = sent(&journey, job(20, &[("tag", "v20")])).await;
    move_file(&journey, SHOP, STORE, "v40").await;
    let slow = sent(&journey, build(15, STORE)).await;

    assert_ends(&journey, &later, "MERGED").await;
    assert_ends(&journey, &slow, "REJECTED late_sequence").await;
    assert_eq!(file(&journey, STORE), text("v20", "one"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_build_for_the_old_path_lands_although_a_later_one_for_the_new_path_fails() {
    let journey = shop().await;
    journey.forge.set_pipeline(PipelinePlan::FailIfContent { substring: "v21".into(), after: Duration::ZERO });
    let good = sent(&journey, job(20, &[("tag", "v20")])).await;
    move_file(&journey, SHOP, STORE, "v40").await;
    let bad = sent(&journey, build(21, STORE)).await;

    assert_ends(&journey, &good, "MERGED").await;
    assert_ends(&journey, &bad, "FAILED").await;
    assert_eq!(file(&journey, STORE), text("v20", "one"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_change_that_follows_its_file_does_not_replace_a_value_that_came_back_there() {
    let journey = shop().await;
    let waiting = sent(&journey, job(20, &[("tag", "v20")])).await;
    move_file(&journey, SHOP, STORE, "v40").await;
    for tag in ["hotfix", "v40"] {
        push(&journey, &[(STORE, &text(tag, "one"))]).await;
    }

    assert_ends(&journey, &waiting, &format!("REJECTED changed_by_others: {SHOP} has moved to {STORE}")).await;
    assert_eq!(file(&journey, STORE), text("v40", "one"));
}

#[tokio::test]
async fn a_waiting_change_does_not_follow_to_a_path_with_other_rules() {
    let journey = shop().await;
    let rules =
        "rules: [{name: apps, actions: change, targets: production, subjects: '*', paths: 'access/apps/*', callers: 'person:otto'}]";
    journey.world.set_rules(rules).await;
    follow_all(&journey.relay).await;
    let AdmitOutcome::Admitted(admission) = journey.world.ask(&person("otto"), job(41, &[("tag", "v41")])).await else {
        panic!("the rule allows the job")
    };
    prepare(&journey).await;
    move_file(&journey, SHOP, STORE, "v40").await;

    assert_ends(&journey, &admission.operation, "REJECTED changed_by_others").await;
    assert!(end_of(&journey, &admission.operation).await.contains("the new path has other rules"));
    assert_eq!(file(&journey, STORE), text("v40", "one"));
}

#[tokio::test]
async fn a_change_gets_new_paths_only_once_and_only_before_it_is_rendered() {
    let world = World::new().await.with_target("production", "default", None).await;
    let operation = world.admitted(job(41, &[("tag", "v41")])).await;
    let batch = world.claimed("first").await;
    let redirect = |from: &str, to: &str| RedirectChange {
        batch,
        operation: operation.clone(),
        paths: [(from.to_owned(), to.to_owned())].into(),
        change: build(41, to).change.expect("a change"),
        head_sha: "d".repeat(40),
        next_partition: None,
    };

    assert_eq!(world.run(&redirect(SHOP, STORE)).await, RedirectChangeOutcome::Redirected);
    assert_eq!(world.run(&redirect(SHOP, "access/other.yaml")).await, RedirectChangeOutcome::Preempted);
    world.sql("UPDATE merge_batch SET start_sha = ?, step = 'rendered'", ("5".repeat(40),)).await;
    assert_eq!(world.run(&redirect(STORE, "access/other.yaml")).await, RedirectChangeOutcome::Preempted);
}

async fn opened(journey: &Journey, request: Request) -> (OperationId, BatchId) {
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let operation = sent(journey, request).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    (operation, batch)
}

#[tokio::test]
async fn a_change_follows_its_file_back_if_a_force_push_removes_the_move() {
    let journey = shop().await;
    let waiting = sent(&journey, job(20, &[("tag", "v20")])).await;
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    move_file(&journey, SHOP, STORE, "v40").await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.armed(journey.claimed().await).await;

    journey.forge.git(&["update-ref", "refs/heads/main", before.trim()]).expect("a force-push");
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    assert_ends(&journey, &waiting, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("v20", "one"));
}

/// The forge merges before Muster looks at the merge request.
async fn merge_into(journey: &Journey, path: &str, new_text: &str, batch: BatchId) {
    let pipeline = deadline::until("a pipeline", async || journey.forge.merge_requests().pop()?.pipeline).await;
    journey.forge.end_pipeline(pipeline.id, PipelineStatus::Success);
    deadline::until("the merge", async || journey.file_on_main(path).filter(|text| text.contains(new_text))).await;
    journey.settle_until(batch, Progress::Succeeded).await;
}

#[tokio::test]
async fn a_value_that_git_has_merged_into_a_moved_file_has_its_history_and_its_number() {
    for is_move_read_first in [false, true] {
        let journey = shop().await;
        let (operation, batch) = opened(&journey, job(41, &[("tag", "v41")])).await;
        move_file(&journey, SHOP, STORE, "v40").await;
        if is_move_read_first {
            follow_all(&journey.relay).await;
        }
        merge_into(&journey, STORE, "v41", batch).await;

        let page = get(&journey.world, "/values/history", &format!("path={STORE}")).await;
        assert_eq!((page["changes"].as_array().map(Vec::len), &page["changes"][0]["operation_id"]), (Some(1), &json!(operation)), "{page}");
        assert!(matches!(journey.world.run(&admit(build(39, STORE))).await, AdmitOutcome::StaleSequence { sequence: 41, .. }));
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_grant_that_git_has_merged_into_a_renamed_file_keeps_its_expiry() {
    let team = "reader:\n  - ann\n  - zoe\n";
    let journey = with_places(teams(), &[(CORE, team)]).await;
    let grant = grant_with("kim", "core", json!({ "attributes": { "role": "reader" }, "expires_at": "2097-01-01T00:00:00Z" }));
    let (operation, batch) = opened(&journey, grant).await;
    commit(&journey, &[(CORE, None), ("teams/base.yaml", Some(team))]).await;
    merge_into(&journey, "teams/base.yaml", "kim", batch).await;

    assert_eq!(journey.status_of(&operation).await, "MERGED");
    assert_eq!(journey.binding_of("kim", "base").await, "ACTIVE");
    assert_eq!(journey.world.count("binding WHERE subject_id = 'kim' AND target_key = 'base' AND expires_at IS NOT NULL").await, 1);
    journey.world.assert_invariants().await;
}
