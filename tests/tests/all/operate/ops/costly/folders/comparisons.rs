//! The open batches of one branch share the comparison with a new head, and it still finds each reason to make a batch again.

use std::time::Duration;

use local::gitlab::{Fault, FaultEffect, PipelinePlan, PipelineStatus};
use model::ids::BatchId;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::partition_key;
use pipeline::settlement::Progress::{self, Failed, Waiting};
use serde_json::json;

use super::{done, journey, tag};
use crate::places::push;

fn shop(number: usize) -> String {
    format!("apps/team{number}/shop.yaml")
}

/// So many partitions, each with an armed batch for its own file. No pipeline ends.
async fn with_open_batches(count: usize) -> (Journey, Vec<BatchId>) {
    let journey = journey().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    push(&journey, &[("apps/shop.yaml", "tag: v0\n")]).await;
    for number in 0..count {
        push(&journey, &[(&shop(number), "tag: v0\n")]).await;
    }

    let mut batches = Vec::new();
    for number in 0..count {
        let key = format!("team{number}");
        done(&journey, "split_partition", json!({ "partition": key, "folders": [format!("apps/{key}")] })).await;
        journey.world.admitted(tag(&[&shop(number)], "v1")).await;
        journey.relay.note_head(&partition_key(&key)).await.expect("the database answers");
        let answer = claim_round::handle(&journey.relay, json!({ "partition": key }), stop_at()).await.expect("an answer");
        let batch: BatchId = serde_json::from_value(json!(answer)["rounds"][0]["batch_id"].clone()).expect("a batch");
        journey.armed(batch).await;
        batches.push(batch);
    }
    (journey, batches)
}

async fn look_at_all(journey: &Journey, batches: &[BatchId]) -> Vec<Progress> {
    let mut all = Vec::new();
    for batch in batches {
        all.push(pipeline::settlement::settle(&journey.relay, *batch, Duration::ZERO, stop_at()).await.expect("the database answers"));
    }
    all
}

#[tokio::test]
async fn a_new_head_costs_four_batches_one_list_of_commits_and_two_reads_of_files() {
    let (journey, batches) = with_open_batches(4).await;
    push(&journey, &[("apps/team0/other.yaml", "tag: v0\n")]).await;
    journey.forge.clear_calls();

    assert_eq!(look_at_all(&journey, &batches).await, [Waiting; 4]);

    let reads_of_files = journey.forge.count_calls("POST", "graphql");
    let reads_of_history = journey.forge.count_calls("GET", "repository/") - journey.forge.count_calls("GET", "repository/branches");
    assert_eq!((reads_of_history, reads_of_files), (1, 2), "{:#?}", journey.forge.calls());
}

#[tokio::test]
async fn only_the_batches_whose_value_came_back_or_whose_file_has_moved_are_made_again() {
    let (journey, batches) = with_open_batches(3).await;
    push(&journey, &[(&shop(1), "tag: hotfix\n")]).await;
    push(&journey, &[(&shop(1), "tag: v0\n")]).await;
    let moved = [("apps/team2/shop.yaml", None), ("apps/team2/store.yaml", Some("tag: v0\n"))];
    journey.forge.push_as("dora", "main", &moved, "Move").await.expect("a push");

    assert_eq!(look_at_all(&journey, &batches).await, [Waiting, Failed, Failed]);
}

#[tokio::test]
async fn a_force_push_that_keeps_their_files_ends_all_batches() {
    let (journey, batches) = with_open_batches(2).await;
    let rewrite = "-c user.name=ben -c user.email=ben@example.com commit-tree main^{tree} -p main^ -m Rewritten";
    let rewritten = journey.forge.git(&Vec::from_iter(rewrite.split(' '))).expect("a commit");
    journey.forge.git(&["update-ref", "refs/heads/main", &rewritten]).expect("a force-push");

    assert_eq!(look_at_all(&journey, &batches).await, [Failed; 2]);
}

#[tokio::test]
async fn a_commit_that_the_reader_has_not_stored_counts() {
    let (journey, batches) = with_open_batches(1).await;
    push(&journey, &[("other.txt", "x")]).await;
    pipeline::branch::follow_all(&journey.relay).await;
    push(&journey, &[(&shop(0), "tag: hotfix\n")]).await;

    assert_eq!(look_at_all(&journey, &batches).await, [Failed]);
}

#[tokio::test]
async fn after_a_failed_shared_read_the_batch_is_compared_alone() {
    let (journey, batches) = with_open_batches(2).await;
    push(&journey, &[(&shop(0), "tag: hotfix\n")]).await;
    journey.forge.inject(Fault::new("POST", "graphql", FaultEffect::json(200, r#"{"errors":[{"message":"No"}]}"#)));

    assert_eq!(look_at_all(&journey, &batches).await, [Failed, Waiting]);
}

#[tokio::test]
async fn a_round_after_the_merge_of_a_sibling_lists_no_commits() {
    let (journey, batches) = with_open_batches(1).await;
    journey.world.admitted(tag(&["apps/shop.yaml"], "v1")).await;
    journey.relay.note_head(&partition_key("default")).await.expect("the database answers");
    let running = until("a pipeline", async || journey.forge.merge_requests().remove(0).pipeline).await;
    journey.forge.end_pipeline(running.id, PipelineStatus::Success);
    journey.settle_until(batches[0], Progress::Succeeded).await;
    pipeline::branch::follow_all(&journey.relay).await;
    journey.forge.clear_calls();

    claim_round::handle(&journey.relay, json!({ "partition": "default" }), stop_at()).await.expect("an answer");

    assert_eq!(journey.forge.merge_requests().len(), 2);
    assert_eq!(journey.forge.count_calls("GET", "repository/commits?"), 0, "{:#?}", journey.forge.calls());
}
