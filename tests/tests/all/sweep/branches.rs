//! One reader follows each target branch.

mod costly {
    mod ancestors;
    mod calls;
    mod former_heads;
    mod late_merges;
    mod notes;
    mod rewrites;
}

use std::time::Duration;

use local::gitlab::{Fault, PipelinePlan, PipelineStatus};
use model::ids::BatchId;
use model::request::Request;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::*;
use pipeline::branch;
use pipeline::forge::ProjectRef;
use pipeline::settlement::Progress;
use serde_json::json;
use shared::transactions::sweep::advance_branch::AdvanceBranch;
use shared::transactions::sweep::note_branch::{BranchNote, NoteBranch};

use crate::places::{order, push};
use crate::values::costly::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::values::{SHOP, job};

pub fn main_branch() -> ProjectRef {
    ProjectRef::new("acme/access", Some(forge::PROJECT_ID), "main")
}

pub async fn follow(journey: &Journey) -> String {
    branch::follow(&journey.relay, &main_branch()).await.expect("a head")
}

pub fn git(journey: &Journey, args: &[&str]) -> String {
    journey.forge.git(&[&["-c", "user.name=dora", "-c", "user.email=dora@example.com"], args].concat()).expect("git answers")
}

async fn skips(journey: &Journey) -> Vec<String> {
    journey.world.rows("SELECT CONCAT(after_state) FROM audit_record WHERE action = 'commits_skipped'", ()).await
}

#[tokio::test]
async fn a_slow_reader_changes_nothing_after_a_quicker_one() {
    let world = World::new().await;
    let note = async |note| world.run(&NoteBranch { project: "acme/access".into(), branch: "main".into(), note }).await;
    let behind = BranchNote::Behind { error: "502".into() };
    for once in [BranchNote::Followed, BranchNote::Leased, BranchNote::Failed { read_failures: 0 }, behind] {
        assert_eq!((note(once.clone()).await, note(once.clone()).await), (true, false), "{once:?}");
    }
    let later = NoteBranch { project: "acme/access".into(), branch: "main".into(), note: BranchNote::Leased };
    assert!(world.store_in(16).await.run(&later).await.expect("an answer"), "the lease of a dead process ends");
    let to = |head: &str, commits| AdvanceBranch {
        project: "acme/access".into(),
        branch: "main".into(),
        head_sha: head.into(),
        commits,
        ..AdvanceBranch::default()
    };
    assert!(world.run(&to("b", vec![("b".into(), Vec::new())])).await);
    assert!(!world.run(&to("a", Vec::new())).await);
    assert_eq!(world.scalar::<String>("SELECT head_sha FROM branch_position", ()).await, "b");
}

#[tokio::test]
async fn a_list_that_always_fails_stops_nothing_and_a_hotfix_in_it_stays() {
    let journey = shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let other = sent(&journey, job(1, &[("replicas", "two")])).await;
    let start = follow(&journey).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    journey.forge.inject(Fault::broken("GET", &format!("ref_name={start}..")).times(1_000));
    for _ in 0..2 {
        assert!(journey.sweep().await["problems"].to_string().contains("could not be read"));
        assert_eq!(skips(&journey).await.len(), 0, "a short fault loses nothing");
    }
    assert_ends(&journey, &other, "MERGED").await;
    assert_ends(&journey, &tag, "REJECTED changed_by_others").await;
    let said = skips(&journey).await;
    assert!(said.len() == 1 && said[0].contains("the list of commits"), "{said:?}");
}

#[tokio::test]
async fn after_more_commits_than_a_list_has_the_reader_says_so_and_keeps_only_the_newest() {
    let journey = shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    let revert = by_hand(&journey, "main", &text("v40", "one")).await;
    forge::add_empty_commits(journey.forge.repository(), &revert, 1_101);

    assert_ends(&journey, &tag, "REJECTED changed_by_others").await;
    let said = skips(&journey).await;
    assert!(said.len() == 1 && said[0].contains("all but the newest 1000 commits"), "{said:?}");
    let before = follow(&journey).await;
    push(&journey, &[("notes.txt", "later")]).await;
    let head = follow(&journey).await;
    assert_eq!(branch::commits_after(&journey.relay, &main_branch(), &before).await.expect("commits"), [(head, vec![before])]);
    assert_eq!(journey.world.count("branch_commit").await, 1_000);
}

pub async fn pass_pipeline(journey: &Journey, batch: BatchId) {
    let pipeline = deadline::until("a pipeline", async || journey.forge.merge_requests().pop()?.pipeline).await;
    journey.forge.end_pipeline(pipeline.id, PipelineStatus::Success);
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    journey.settle_until(batch, Progress::Succeeded).await;
}

/// Each list of the commits after `start` fails.
pub fn break_list(journey: &Journey, start: &str) {
    journey.forge.inject(Fault::broken("GET", &format!("ref_name={start}..")).times(1_000));
}

pub async fn skip_list(journey: &Journey) {
    deadline::until("a read without the list", async || branch::follow(&journey.relay, &main_branch()).await.ok()).await;
    assert_eq!(skips(journey).await.len(), 1);
}

#[tokio::test]
async fn without_a_list_of_commits_only_a_person_stops_the_next_build() {
    for (hand_edit, end) in [(None, "MERGED"), (Some(("v41", "two")), "MERGED"), (Some(("hotfix", "one")), "REJECTED changed_by_others")] {
        let journey = shop().await;
        let first = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.set_pipeline(PipelinePlan::Hang);
        let batch = journey.claimed().await;
        journey.armed(batch).await;
        let second = sent(&journey, job(42, &[("tag", "v42")])).await;

        break_list(&journey, &follow(&journey).await);
        pass_pipeline(&journey, batch).await;
        if let Some((tag, replicas)) = hand_edit {
            by_hand(&journey, "main", &text(tag, replicas)).await;
        }
        skip_list(&journey).await;

        assert_ends(&journey, &first, "MERGED").await;
        assert_ends(&journey, &second, end).await;
    }
}

#[tokio::test]
async fn without_a_list_of_commits_a_batch_of_another_branch_hides_no_person() {
    let journey = shop().await;
    git(&journey, &["branch", "staging", "main"]);
    let staging = json!({ "partition": "staging", "project": "acme/access", "target_branch": "staging", "allowed_prefixes": ["access/"] });
    assert_eq!(order(&journey, "set_partition", staging).await["outcome"], "done");
    assert_eq!(order(&journey, "set_target", json!({ "target_key": "staging", "partition": "staging" })).await["outcome"], "done");
    let waiting = sent(&journey, job(39, &[("tag", "v39")])).await;

    let on_staging = journey.world.admitted(Request { target: target("staging"), ..job(41, &[("tag", "v41")]) }).await;
    let event = json!({ "partition": "staging" });
    let round = json!(claim_round::handle(&journey.relay, event, stop_at()).await.expect("a round"));
    let batch = serde_json::from_value(round["rounds"][0]["batch_id"].clone()).expect("a batch id");
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&on_staging).await, "MERGED");

    break_list(&journey, &follow(&journey).await);
    by_hand(&journey, "main", &text("v41", "one")).await;
    skip_list(&journey).await;
    assert_ends(&journey, &waiting, "REJECTED changed_by_others").await;
}

#[tokio::test]
async fn without_a_list_of_commits_an_earlier_batch_hides_no_person() {
    let journey = shop().await;
    let first = sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    // The round of the last change also has this one, and so it reads the first batch.
    let beside = sent(&journey, job(1, &[("replicas", "two")])).await;
    let start = follow(&journey).await;
    pass_pipeline(&journey, batch).await;

    by_hand(&journey, "main", &text("v40", "one")).await;
    let last = sent(&journey, job(42, &[("tag", "v42")])).await;
    break_list(&journey, &follow(&journey).await);
    break_list(&journey, &start);
    by_hand(&journey, "main", &text("v41", "one")).await;
    skip_list(&journey).await;

    assert_ends(&journey, &first, "MERGED").await;
    assert_ends(&journey, &beside, "MERGED").await;
    assert_ends(&journey, &last, "REJECTED changed_by_others").await;
}

#[tokio::test]
async fn without_a_list_of_commits_a_build_follows_its_file_past_an_earlier_one() {
    const NEW_PATH: &str = "access/apps/store.yaml";
    for (tag, end) in [("v41", "MERGED"), ("hotfix", "REJECTED changed_by_others")] {
        let journey = shop().await;
        sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.set_pipeline(PipelinePlan::Hang);
        let batch = journey.claimed().await;
        journey.armed(batch).await;
        let second = sent(&journey, job(42, &[("tag", "v42")])).await;
        let start = follow(&journey).await;
        pass_pipeline(&journey, batch).await;
        by_hand(&journey, "main", &format!("{}# A note.\n", text(tag, "one"))).await;
        branch::follow_all(&journey.relay).await;

        break_list(&journey, &start);
        break_list(&journey, &follow(&journey).await);
        let content = journey.file_on_main(SHOP).expect("the file");
        journey.forge.push_as("emil", "main", &[(SHOP, None), (NEW_PATH, Some(&content))], "Move").await.expect("a push");
        skip_list(&journey).await;
        assert_ends(&journey, &second, end).await;
    }
}

#[tokio::test]
async fn without_a_list_of_commits_a_value_that_has_come_back_stops_an_open_batch() {
    for (away, end) in [(("hotfix", "one"), "REJECTED changed_by_others"), (("v40", "two"), "MERGED")] {
        let journey = shop().await;
        assert_ends(&journey, &sent(&journey, job(40, &[("tag", "v39")])).await, "MERGED").await;
        by_hand(&journey, "main", &text("v40", "one")).await;
        let build = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.set_pipeline(PipelinePlan::Hang);
        let batch = journey.claimed().await;
        journey.armed(batch).await;

        break_list(&journey, &follow(&journey).await);
        by_hand(&journey, "main", &text(away.0, away.1)).await;
        skip_list(&journey).await;
        branch::follow_all(&journey.relay).await;
        by_hand(&journey, "main", &text("v40", "one")).await;

        // Muster gives a batch up only when the list shows that it has not merged. Until then, it must not note that the batch fits.
        assert_eq!(journey.settle(batch).await, Progress::Waiting);
        journey.forge.clear_faults();
        let _ = journey.settle(batch).await;
        let pipeline = journey.forge.merge_requests().pop().and_then(|open| open.pipeline).expect("a pipeline");
        journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
        journey.forge.end_pipeline(pipeline.id, PipelineStatus::Success);
        assert_ends(&journey, &build, end).await;
    }
}

#[tokio::test]
async fn without_a_list_of_commits_a_value_that_has_come_back_stops_a_waiting_build() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(40, &[("tag", "v39")])).await, "MERGED").await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;

    break_list(&journey, &follow(&journey).await);
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    skip_list(&journey).await;
    branch::follow_all(&journey.relay).await;
    by_hand(&journey, "main", &text("v39", "one")).await;

    assert_ends(&journey, &build, "REJECTED changed_by_others").await;
}

#[tokio::test]
async fn after_a_gap_the_commits_before_a_build_do_not_stop_it() {
    for has_list in [false, true] {
        let journey = shop().await;
        assert_ends(&journey, &sent(&journey, job(40, &[("tag", "v39")])).await, "MERGED").await;
        branch::follow_all(&journey.relay).await;
        by_hand(&journey, "main", &text("hotfx", "one")).await;
        let head = by_hand(&journey, "main", &text("hotfix", "one")).await;
        // Muster reads both commits only after the admission, but so soon that it knows that they came first.
        let build = journey.world.admitted(job(41, &[("tag", "v41")])).await;
        journey.world.sql("UPDATE place_mark SET head_sha = ? WHERE sequence = 41", (&head,)).await;
        branch::follow_all(&journey.relay).await;

        break_list(&journey, &head);
        push(&journey, &[("notes.txt", "later")]).await;
        skip_list(&journey).await;
        if has_list {
            journey.forge.clear_faults();
        }
        assert_ends(&journey, &build, "MERGED").await;
    }
}

#[tokio::test]
async fn without_a_list_of_commits_a_commit_before_its_start_does_not_stop_a_batch() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(40, &[("tag", "v39")])).await, "MERGED").await;
    let mut overwriting = job(41, &[("tag", "v41")]);
    overwriting.order.overwrite = true;
    sent(&journey, overwriting).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    push(&journey, &[("notes.txt", "before")]).await;
    branch::follow_all(&journey.relay).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;

    break_list(&journey, &follow(&journey).await);
    push(&journey, &[("notes.txt", "after")]).await;
    skip_list(&journey).await;

    assert_eq!(journey.settle(batch).await, Progress::Waiting);
    let fits: Option<String> = journey.world.scalar("SELECT fits_sha FROM merge_batch WHERE id = ?", (batch,)).await;
    assert_eq!(fits, Some(follow(&journey).await));
}
