//! Deploys on a real Gitea, whose Actions run the job that applies them.

use local::gitea::{JobResult, RUNNER_LABEL, Runner};
use model::ids::OperationId;
use muster_tests::set;
use serde_json::json;
use shared::read::values::apply::of_requests;

use crate::site::{Site, until};

async fn deploy(site: &Site, runner: &Runner, (key, value): (&str, &str), result: JobResult) -> OperationId {
    let request = site.world.admitted(set("shop", &[(key, value)])).await;
    site.finish().await;
    let head = site.repository.head("main").await.expect("a head");
    until("the job", async || {
        let Some(job) = runner.take_job().await.expect("an answer") else { return false };
        // Gitea handles pushes in a queue, so the push before the workflow can also start a job.
        if job.commit != head {
            return false;
        }
        runner.end_job(&job, result, "done").await.expect("the job ends");
        true
    })
    .await;
    request
}

async fn sweep_until(site: &Site, request: &OperationId, status: &str) {
    until(status, async || {
        site.world.age_seconds(300).await;
        site.sweep().await;
        status_of(site, request).await == status
    })
    .await;
}

async fn status_of(site: &Site, request: &OperationId) -> String {
    of_requests(&site.relay.store, &[request]).await.expect("the database answers")[request].status.to_string()
}

#[tokio::test]
async fn a_rollback_replaces_a_failed_deploy_and_applies_another_change() {
    let workflow = format!(
        "name: CD\non:\n  push:\n    branches: [main]\n    paths: [access/apps/**]\njobs:\n  apply:\n    runs-on: {RUNNER_LABEL}\n    steps: [{{run: apply}}]\n"
    );
    let site = Site::with_files(&[("access/apps/shop.yaml", "tag: v1\nsize: small\n")]).await;
    site.repository.push("main", "Add the job", &[(".gitea/workflows/cd.yaml", Some(&workflow))]).await.expect("a push");
    site.set_partition(json!({ "apply_checks": ["access/apps/**=CD / apply (push)"], "apply_limit_s": 2_592_000 })).await;
    let runner = Runner::register(&site.repository).await.expect("a runner");

    let broken = deploy(&site, &runner, ("tag", "v2"), JobResult::Failure).await;
    sweep_until(&site, &broken, "FAILED").await;
    let skipped = deploy(&site, &runner, ("size", "large"), JobResult::Skipped).await;
    let rollback = deploy(&site, &runner, ("tag", "v1"), JobResult::Success).await;
    sweep_until(&site, &rollback, "APPLIED").await;
    assert_eq!([status_of(&site, &broken).await, status_of(&site, &skipped).await], ["REPLACED", "APPLIED"]);
    let applied = of_requests(&site.relay.store, &[&skipped, &rollback]).await.expect("the database answers");
    assert_eq!(applied[&skipped].commit, applied[&rollback].commit, "the skipped job has applied nothing");
    assert!(applied[&rollback].url.as_ref().is_some_and(|url| url.contains("/actions/runs/")), "{applied:?}");
}
