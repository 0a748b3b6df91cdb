//! Batches on a real Gitea whose CI also checks the target branch, cancels runs, or races with other writers.

use std::sync::atomic::{AtomicBool, Ordering};

use adapters::forge::ProjectRef;
use local::gitea::{Ci, FORBIDDEN_ROLE, RUNNER_LABEL, Runner, Status, TARGET_BRANCH, User};
use model::batch_step::BatchStep;
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::task::block_in_place;

use crate::gateway::{self, Call};
use crate::site::{Site, until};

#[tokio::test]
async fn a_batch_leaves_the_result_of_a_red_target_alone_and_lands_after_the_repair() {
    let workflow =
        format!("name: CI\non: [push, pull_request]\njobs:\n  files:\n    runs-on: {RUNNER_LABEL}\n    steps: [{{run: check}}]\n");
    let site = Site::with_files(&[(".gitea/workflows/ci.yaml", &workflow), ("bad.yaml", FORBIDDEN_ROLE)]).await;
    site.protect(json!({ "status_check_contexts": ["CI / files (pull_request)"] })).await;
    let ci = Ci::new(&site.repository);
    let runner = Runner::register(&site.repository).await.expect("a runner");
    let statuses = async |commit: &str| site.call(User::Person, "GET", &format!("/statuses/{commit}"), Value::Null).await;
    let run = async |commit: &str, jobs: usize| {
        until("the jobs", async || statuses(commit).await.as_array().is_some_and(|all| all.len() == jobs)).await;
        ci.run_jobs(&runner).await.expect("the jobs run");
    };
    let red = site.repository.head(TARGET_BRANCH).await.expect("a head");
    run(&red, 1).await;
    let before = statuses(&red).await;

    site.grant("ann").await;
    let batch = site.opened().await;
    run(batch.head_sha.as_deref().expect("a commit"), 2).await;
    site.settle_until(&batch, "the wait for the target", |now| now.step == BatchStep::WaitsForTarget).await;
    assert_eq!(statuses(&red).await, before);

    run(&site.repository.push(TARGET_BRANCH, "Repair", &[("bad.yaml", None)]).await.expect("a push"), 1).await;
    site.end(&batch).await;
    let batch = site.opened().await;
    run(batch.head_sha.as_deref().expect("a commit"), 2).await;
    site.end(&batch).await;
    assert_eq!(site.codes().await, ["target_was_red"]);
    site.assert_landed(&["ann"]).await;
}

#[tokio::test]
async fn a_run_for_another_branch_is_no_check_of_the_target() {
    let workflow = format!(
        "name: CD\non: {{push: {{branches: [other]}}}}\njobs:\n  apply:\n    runs-on: {RUNNER_LABEL}\n    steps: [{{run: check}}]\n"
    );
    let site = Site::with_files(&[(".gitea/workflows/cd.yaml", &workflow)]).await;
    let runner = Runner::register(&site.repository).await.expect("a runner");
    let head = site.repository.head(TARGET_BRANCH).await.expect("a head");
    site.call(User::Person, "POST", "/branches", json!({ "new_branch_name": "other" })).await;
    until("the job", async || site.call(User::Person, "GET", &format!("/statuses/{head}"), Value::Null).await[0].is_object()).await;
    Ci::new(&site.repository).run_jobs(&runner).await.expect("the job runs");
    let path = site.call(User::Person, "GET", "", Value::Null).await["full_name"].as_str().expect("a name").to_owned();
    for (branch, name) in [(TARGET_BRANCH, "CD / apply (other ref)"), ("other", "CD / apply (push)")] {
        let checks = site.relay.forge.branch_checks(&ProjectRef::new(&path, None, branch), &head).await.expect("an answer");
        assert_eq!(Vec::from_iter(checks.iter().map(|check| check.name.as_str())), [name]);
    }
}

/// A person pushes this file after Muster's last read of the target branch, and before its first commit.
async fn push_before_the_commit(site: &mut Site, path: &'static str) {
    let repository = site.repository.clone();
    let has_pushed = AtomicBool::new(false);
    gateway::install(site, move |route, _| {
        if route.ends_with("/contents") && !has_pushed.swap(true, Ordering::Relaxed) {
            block_in_place(|| Handle::current().block_on(repository.push(TARGET_BRANCH, "By hand", &[(path, Some("x"))]))).expect("a push");
        }
        Call::Answered
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_commit_with_a_newer_parent_is_made_again() {
    let mut site = Site::new().await;
    push_before_the_commit(&mut site, "NOTES.md").await;
    site.grant("ann").await;
    site.finish().await;
    assert_eq!(site.codes().await, ["target_moved"]);
    site.clean_up().await;
    site.assert_landed(&["ann"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_appears_directly_before_the_commit_is_no_refusal_of_the_content() {
    let mut site = Site::new().await;
    push_before_the_commit(&mut site, "access/db/ann.json").await;
    site.grant("ann").await;
    site.finish().await;
    assert_eq!(site.codes().await[0], "target_moved");
}

#[tokio::test]
async fn a_failure_that_may_be_a_cancellation_blames_a_request_only_the_third_time() {
    let site = Site::new().await;
    let request = site.grant("ann").await;
    for _ in 0..3 {
        let batch = site.opened().await;
        let head = batch.head_sha.as_deref().expect("a commit");
        site.repository.post_described_status(head, Status::Failure, "The build was aborted").await.expect("a status");
        site.end(&batch).await;
    }
    assert_eq!(site.codes().await, ["jobs_not_run", "failed_alone", "pipeline_failed"]);
    assert_eq!(site.status_of(&request).await, "FAILED");
}
