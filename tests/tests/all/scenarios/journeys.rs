//! From a request to `git log`, through the real handlers.

use std::time::Duration;

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use muster_tests::deadline::until;
use muster_tests::journey::Journey;
use muster_tests::{World, grant, grant_of_file, revoke};
use pipeline::settlement::Progress;
use serde_json::json;

#[tokio::test]
async fn one_merge_request_lands_all_waiting_requests() {
    let journey = Journey::new().await;
    let mut members = Vec::new();
    for subject in ["alice", "bob", "carol"] {
        members.push(journey.world.admitted(grant(subject, "db")).await);
    }
    let round = journey.round().await;
    assert_eq!((round["outcome"].as_str(), round["members"].as_array().map(Vec::len)), (Some("claimed"), Some(3)), "{round}");
    assert_eq!(round["merge_request"]["iid"], "1", "{round}");
    let batch = serde_json::from_value(round["batch_id"].clone()).expect("a batch id");
    journey.settle_until(batch, Progress::Succeeded).await;
    for member in &members {
        assert_eq!(journey.status_of(member).await, "MERGED");
    }
    assert_eq!(journey.binding_of("alice", "db").await, "ACTIVE");
    let file = journey.file_on_main("access/db/alice.json").expect("the file is on main");
    assert_eq!(
        serde_json::from_str::<serde_json::Value>(&file).expect("JSON"),
        json!({"subject_id": "alice", "target_key": "db", "attributes": {}})
    );
    assert_eq!(journey.forge.merge_requests().len(), 1);
    let log = journey.forge.git(&["log", "--format=%B", "main"]).expect("a log");
    let token: String = journey.world.scalar("SELECT LOWER(HEX(claim_token)) FROM merge_batch", ()).await;
    assert!(log.contains(&format!("Muster-Batch: {token}")), "{log}");
    assert_eq!(journey.settle(batch).await, Progress::Ended);
    journey.sweep().await;
    let merged = journey.published.types().iter().filter(|kind| *kind == "request.merged").count();
    assert_eq!(merged, 3);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_revoke_deletes_the_file_of_its_grant() {
    let journey = Journey::new().await;
    journey.world.admitted(grant_of_file("alice", "db", "access/custom/alice.txt", "yes")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.file_on_main("access/custom/alice.txt").as_deref(), Some("yes"));
    let taken_back = journey.world.admitted(revoke("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.file_on_main("access/custom/alice.txt"), None);
    assert_eq!((journey.status_of(&taken_back).await.as_str(), journey.binding_of("alice", "db").await.as_str()), ("MERGED", "CLOSED"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_change_already_on_the_branch_needs_no_merge_request() {
    let journey = Journey::new().await;
    journey.forge.push_as("dave", "main", &[("access/x", Some("same"))], "by hand").await.expect("a push");
    let request = journey.world.admitted(grant_of_file("alice", "db", "access/x", "same")).await;
    let batch = journey.claimed().await;
    assert_eq!(journey.settle(batch).await, Progress::Ended);
    assert_eq!(journey.status_of(&request).await, "MERGED");
    let code: String = journey.world.scalar("SELECT code FROM merge_batch", ()).await;
    assert_eq!((code.as_str(), journey.forge.merge_requests().len()), ("already_applied", 0));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_single_bad_request_fails_with_a_link_to_its_pipeline() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::fail(Duration::from_millis(50)));
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!((journey.status_of(&request).await.as_str(), journey.binding_of("alice", "db").await.as_str()), ("FAILED", "FAILED"));
    let (code, message): (String, String) = journey.world.rows("SELECT code, message FROM operation", ()).await.remove(0);
    assert!(code == "pipeline_failed" && message.contains("/pipelines/"), "{message}");
    assert_eq!(journey.file_on_main("access/db/alice.json"), None);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_bisection_convicts_only_the_bad_request() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::FailIfPath { substring: "bad".into(), after: Duration::from_millis(20) });
    journey.world.sql("UPDATE merge_partition SET max_requests = 32", ()).await;
    let mut requests = Vec::new();
    for number in 0..32 {
        let subject = if number == 19 { "bad".to_owned() } else { format!("good-{number}") };
        requests.push((number == 19, journey.world.admitted(grant(&subject, "db")).await));
    }
    let mut pipelines = 0;
    loop {
        let round = journey.round().await;
        if round["outcome"] == "nothing_to_claim" {
            break;
        }
        assert_eq!(round["outcome"], "claimed", "{round}");
        pipelines += 1;
        assert!(pipelines <= 11, "more than 11 pipelines for one bad request of 32");
        let batch = serde_json::from_value(round["batch_id"].clone()).expect("a batch id");
        until("the end of a batch", async || (journey.settle(batch).await != Progress::Waiting).then_some(())).await;
        journey.world.assert_invariants().await;
    }
    for (is_bad, request) in &requests {
        assert_eq!(journey.status_of(request).await, if *is_bad { "FAILED" } else { "MERGED" });
    }
    let asked = journey.published.types().iter().filter(|kind| *kind == "start_round").count();
    assert!(asked >= 4, "a bisection does not wait for the schedule: {asked} follow-up rounds");
}

#[tokio::test]
async fn a_merge_after_the_batch_failed_is_recorded() {
    let journey = Journey::with_world(World::new().await.with_target("db", "default", Some(1)).await).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.forge.close_as(1, "dave").await.expect("closed");
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!(journey.status_of(&request).await, "REJECTED");
    // Another request takes the free seat; then a person reopens the merge request and merges it.
    let other = journey.world.admitted(grant("bob", "db")).await;
    journey.forge.reopen_as(1, "dave").await.expect("reopened");
    assert!(journey.forge.merge_as(1, "dave").await.expect("an answer"), "merged");
    assert_eq!(journey.settle(batch).await, Progress::Ended);
    assert_eq!((journey.status_of(&request).await.as_str(), journey.binding_of("alice", "db").await.as_str()), ("MERGED", "ACTIVE"));
    assert_eq!(journey.status_of(&other).await, "WAITING");
    let used: u64 = journey.world.scalar("SELECT used FROM target WHERE target_key = 'db'", ()).await;
    assert_eq!(used, 2, "the seat is retaken above the capacity");
    let found: u64 = journey.world.count("merge_batch WHERE status = 3 AND late_merged_at IS NOT NULL AND merge_sha IS NOT NULL").await;
    assert_eq!(found, 1);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn closing_the_merge_request_rejects_its_requests() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.forge.close_as(1, "dave").await.expect("closed");
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!((journey.status_of(&request).await.as_str(), journey.binding_of("alice", "db").await.as_str()), ("REJECTED", "REJECTED"));
    let message: String = journey.world.scalar("SELECT message FROM operation", ()).await;
    assert!(message.contains("closed by dave"), "{message}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_batch_succeeds_if_the_merge_is_faster_than_the_close() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.forge.set_knobs(|knobs| knobs.closed_yet_merged = 1);
    journey.forge.close_as(1, "dave").await.expect("closed");
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&request).await, "MERGED");
    assert!(journey.file_on_main("access/db/alice.json").is_some());
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn requests_wait_again_after_a_pipeline_timeout() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    assert_eq!(journey.settle(batch).await, Progress::Waiting);
    let later = journey.runner_in(7200).await;
    let mut report = json!(null);
    for _ in 0..5 {
        let swept = sweep::handle(&later, json!({}), muster_tests::journey::stop_at()).await.expect("a sweep always answers");
        report = serde_json::to_value(swept).expect("JSON");
        if report["batches"]["failed"] == 1 {
            break;
        }
    }
    assert_eq!(report["batches"]["failed"], 1, "{report}");
    assert_eq!((journey.status_of(&request).await.as_str(), journey.binding_of("alice", "db").await.as_str()), ("WAITING", "APPLYING"));
    assert_eq!(journey.forge.merge_requests()[0].state, local::gitlab::MrState::Closed);
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(50)));
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&request).await, "MERGED");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn lost_responses_cause_no_second_commit_or_merge_request() {
    let journey = Journey::new().await;
    for (method, path) in [("POST", "repository/commits"), ("POST", "merge_requests"), ("PUT", "/merge")] {
        journey.forge.inject(Fault::lost_answer(method, path));
    }
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.status_of(&request).await, "MERGED");
    assert_eq!(journey.forge.merge_requests().len(), 1);
    let ours = journey.forge.git(&["log", "--no-merges", "--format=%s", "main"]).expect("a log");
    assert_eq!(ours.lines().filter(|line| line.starts_with("Muster:")).count(), 1, "{ours}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_foreign_commit_on_musters_branch_is_never_merged() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    let branch = journey.forge.merge_requests()[0].source_branch.clone();
    journey.forge.push_as("mallory", &branch, &[("access/evil", Some("x"))], "mine").await.expect("a push");
    journey.settle_until(batch, Progress::Blocked).await;
    assert_eq!(journey.status_of(&request).await, "IN_BATCH");
    assert!(!journey.forge.merge_requests()[0].auto_merge);
    assert_eq!(journey.file_on_main("access/evil"), None);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_request_lands_without_webhooks() {
    let journey = Journey::new().await;
    let request = journey.world.admitted(grant("alice", "db")).await;
    journey.claimed().await;
    until("a settlement by the sweep alone", async || {
        journey.sweep().await;
        (journey.status_of(&request).await == "MERGED").then_some(())
    })
    .await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_sweep_closes_a_merge_request_without_a_batch() {
    let journey = Journey::new().await;
    let suffix = shared::read::installation::token_suffix(&journey.relay.store).await.expect("the database answers");
    let branch = format!("muster/default/{}", suffix.new_token().hex());
    journey.forge.push_as("muster-bot", &branch, &[("access/old", Some("x"))], "left over").await.expect("a push");
    let client = reqwest::Client::new();
    let url = format!("{}/api/v4/projects/7/merge_requests", journey.forge.url());
    let body = json!({ "source_branch": branch, "target_branch": "main", "title": "left over" });
    let answer = client.post(url).header("PRIVATE-TOKEN", muster_tests::forge::TOKEN).json(&body).send().await.expect("an answer");
    assert_eq!(answer.status(), 201);
    let report = journey.sweep().await;
    assert_eq!(report["orphans_withdrawn"], 1, "{report}");
    assert_eq!(journey.forge.merge_requests()[0].state, local::gitlab::MrState::Closed);
}

#[tokio::test]
async fn a_round_of_250_requests_needs_few_calls_to_the_forge() {
    let journey = Journey::new().await;
    for number in 0..250 {
        journey.world.admitted(grant(&format!("s{number}"), "db")).await;
    }
    journey.world.sql("UPDATE merge_partition SET max_requests = 300, content_attempts = 10", ()).await;
    journey.forge.clear_calls();
    let batch = journey.claimed().await;
    let opened = journey.calls_to_open();
    journey.settle_until(batch, Progress::Succeeded).await;
    // One call lists the folder that gets new files, and one reads the existence of 100 files.
    let limit = 6 + 250 / 100;
    assert!(opened <= limit, "{opened} calls to open, at most {limit}: {:#?}", journey.forge.calls());
}

#[tokio::test]
async fn a_commit_with_other_content_blocks_the_batch_and_partition() {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    // A person put our commit on the branch by hand, with another content of the file.
    let ours = journey.forge.merge_requests()[0].source_branch.clone();
    let message = journey.forge.git(&["log", "-1", "--format=%B", &ours]).expect("our commit");
    let file = "access/db/alice.json";
    let commit = journey.forge.push_as("mallory", "main", &[(file, Some("{\"role\":\"root\"}"))], &message).await.expect("a push");
    let url = format!("{}/api/v4/projects/7/merge_requests/1", journey.forge.url());
    let answer = reqwest::Client::new().get(url).header("PRIVATE-TOKEN", muster_tests::forge::TOKEN).send().await.expect("an answer");
    let mut merged: serde_json::Value = answer.json().await.expect("a merge request");
    merged["state"] = json!("merged");
    merged["merge_commit_sha"] = json!(commit);
    journey.forge.inject(Fault::new("GET", "/merge_requests/1", FaultEffect::json(200, &merged.to_string())).times(1_000_000));
    journey.settle_until(batch, Progress::Blocked).await;
    assert_eq!(journey.status_of(&request).await, "IN_BATCH");
    let code: String = journey.world.scalar("SELECT code FROM merge_batch WHERE id = ?", (batch,)).await;
    assert_eq!(code, "merged_other_content");
    let reason: String = journey.world.scalar("SELECT pause_reason FROM merge_partition", ()).await;
    assert!(reason.contains(&format!("batch {batch}")) && reason.contains("different content"), "{reason}");
    journey.world.admitted(grant("bob", "db")).await;
    let round = journey.round().await;
    assert!(["paused", "slot_occupied"].contains(&round["outcome"].as_str().expect("an outcome")), "{round}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_merge_with_other_content_blocks_the_batch_and_partition() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.merged_other_content = 1);
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Blocked).await;
    assert_eq!(journey.forge.merge_requests()[0].state, local::gitlab::MrState::Merged);
    assert_eq!(journey.status_of(&request).await, "IN_BATCH");
    let recorded: (String, String) = journey
        .world
        .rows("SELECT b.code, p.pause_reason FROM merge_batch b JOIN merge_partition p USING (partition_key)", ())
        .await
        .remove(0);
    assert!(recorded.0 == "merged_other_content" && recorded.1.contains("different content"), "{recorded:?}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_endless_merge_blocks_its_batch_after_the_time_limit() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.merge_takes_ms = 1_000_000_000);
    // The pipeline passes after auto-merge is set. Otherwise Muster's own call would merge, and wait for its whole time limit.
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let request = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    let pipeline = until("a pipeline", async || journey.forge.merge_requests().pop()?.pipeline).await;
    journey.forge.end_pipeline(pipeline.id, local::gitlab::PipelineStatus::Success);
    until("a merge that runs", async || {
        journey.sweep().await;
        (journey.forge.merge_requests()[0].state == local::gitlab::MrState::Locked).then_some(())
    })
    .await;
    assert_eq!(journey.settle(batch).await, Progress::Waiting);
    let late = journey.runner_in(100_000).await;
    let _ = sweep::handle(&late, json!({}), muster_tests::journey::stop_at()).await.expect("a sweep always answers");
    let row: (String, String) = journey.world.rows("SELECT CAST(status AS CHAR), code FROM merge_batch", ()).await.remove(0);
    assert_eq!(row, ("4".to_owned(), "locked_past_deadline".to_owned()));
    assert_eq!(journey.status_of(&request).await, "IN_BATCH");
    journey.world.assert_invariants().await;
}
