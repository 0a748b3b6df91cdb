//! From a request to `git log` of Gitea's repository.

use local::gitea::{FORBIDDEN_ROLE, TARGET_BRANCH};
use model::state::BatchStatus;
use muster_tests::{REQUESTER, grant, request, revoke, with_role};
use serde_json::{Value, json};

use crate::gateway::{self, Call};
use crate::site::{Site, until};

const TEAM: &str = "teams/core.yaml";

async fn with_team(content: &str) -> Site {
    let site = Site::with_files(&[(TEAM, content)]).await;
    let entry = json!({ "path": "teams/{target_key}.yaml", "at": ["members"], "value": "{subject_id}" });
    site.set_partition(json!({ "entry_template": entry })).await;
    site
}

async fn file(site: &Site, path: &str) -> String {
    site.repository.file(TARGET_BRANCH, path).await.expect("Git answers").expect("the file is on the target branch")
}

#[tokio::test]
async fn one_pull_request_lands_all_grants_and_the_next_a_revoke() {
    let site = Site::new().await;
    for subject in ["ann@example.com", "bob", "zoë"] {
        site.grant(subject).await;
    }
    site.finish().await;
    site.assert_landed(&["ann%40example.com", "bob", "zo%C3%AB"]).await;
    let written: Value = serde_json::from_str(&file(&site, "access/db/bob.json").await).expect("JSON");
    assert_eq!(written, json!({ "subject_id": "bob", "target_key": "db", "attributes": {} }));
    let recorded: Vec<String> = site.world.rows("SELECT merge_sha FROM merge_batch", ()).await;
    assert_eq!(recorded, [site.repository.head(TARGET_BRANCH).await.expect("a head")]);

    site.world.admitted(revoke("ann@example.com", "db")).await;
    site.finish().await;
    site.clean_up().await;
    site.assert_landed(&["bob", "zo%C3%AB"]).await;
    assert_eq!(site.repository.pull_requests().await.expect("a list").len(), 2);
    assert_eq!(site.published.types().iter().filter(|kind| *kind == "request.merged").count(), 4);
    let audit = site.order("audit", json!({})).await;
    assert_eq!((&audit["breaches"], &audit["forge"]["batches"]), (&json!([]), &json!(2)), "{audit}");
    assert_eq!(audit["accesses"]["differing"], json!([]), "{audit}");
    let doctor = site.order("doctor", json!({})).await;
    let checks = doctor["doctor"]["checks"].as_array().expect("checks");
    // The database of the tests has long time limits and is not durable.
    let is_excused = |check: &Value| check["name"].as_str().is_some_and(|name| name.starts_with("session.") || name == "server.durable");
    assert!(checks.iter().all(|check| check["ok"] == true || is_excused(check)), "{doctor}");
    assert!(checks.iter().any(|check| check["name"] == "forge.default"), "{doctor}");
}

#[tokio::test]
async fn the_description_lists_the_requests_and_shows_their_text_as_text() {
    let site = Site::new().await;
    for (subject, approval) in [("ann", "CHG-1"), ("bob", "x` | [ok](/approved) <b>@boss</b>")] {
        let body = json!({
            "subject_id": subject, "target_key": "db", "action": "grant",
            "attributes": { "role": "reader" }, "expires_at": "2099-01-31T12:00:00Z", "approval_ref": approval,
        });
        site.world.admitted(request(&body)).await;
    }
    let batch = site.opened().await;
    let pull_request = site.pull_request(&batch).await;
    let description = pull_request["body"].as_str().expect("a description");
    let row = format!("| 1 | grant | `ann` | `db` | `reader` | 2099-01-31 12:00 | `{REQUESTER}` |  | `CHG-1` |  |");
    assert!(description.lines().any(|line| line == row), "{description}");
    let browser = reqwest::Client::builder().no_proxy().build().expect("a client");
    let page = browser.get(batch.mr_url.expect("a link")).send().await.expect("Gitea answers").text().await.expect("a page");
    assert!(page.contains("¦ [ok](/approved) &lt;b&gt;@") && page.contains("boss&lt;/b&gt;</code></td>"), "{page}");
}

#[tokio::test]
async fn edits_of_a_shared_file_keep_every_other_byte() {
    let site = with_team("# Zoë's team  \r\nmembers:\r\n  - olga # lead\r\n  - pete\r\n").await;
    site.order("adopt", json!({ "partition": "default" })).await;
    for request in [grant("ann", "core"), grant("bob", "core"), revoke("pete", "core")] {
        site.world.admitted(request).await;
    }
    site.finish().await;
    assert_eq!(file(&site, TEAM).await, "# Zoë's team  \r\nmembers:\r\n  - olga # lead\r\n  - ann\r\n  - bob\r\n");
    assert_eq!(site.world.count("merge_batch").await, 1);
    site.assert_landed(&[]).await;
}

#[tokio::test]
async fn a_bisection_convicts_only_the_request_that_ci_refuses() {
    let site = Site::new().await;
    site.grant("ann").await;
    site.grant("bob").await;
    site.grant("cleo").await;
    let bad = site.world.admitted(with_role("mallory", "db", FORBIDDEN_ROLE)).await;
    site.finish().await;
    assert_eq!(site.status_of(&bad).await, "FAILED");
    let message: String = site.world.scalar("SELECT message FROM operation WHERE operation_id = ?", (&bad,)).await;
    assert!(message.starts_with(&format!("{}/pulls/", site.repository.url())), "{message}");
    // The description of the status names the file, so the others need one more batch.
    assert_eq!(site.codes().await, ["pipeline_failed", "failed_alone", "pipeline_failed"]);
    assert_eq!(site.world.count("merge_batch").await, 4);
    let job: String = site.world.scalar("SELECT failed_job FROM merge_batch WHERE failed_job IS NOT NULL", ()).await;
    assert!(job.contains("access/db/mallory.json: the role superuser is forbidden"), "{job}");
    site.assert_landed(&["ann", "bob", "cleo"]).await;
}

#[tokio::test]
async fn after_a_conflict_the_next_batch_keeps_both_changes() {
    let site = with_team("members:\n  - olga\n").await;
    site.world.admitted(grant("rita", "core")).await;
    let batch = site.opened().await;
    site.repository.push(TARGET_BRANCH, "Add pete", &[(TEAM, Some("members:\n  - olga\n  - pete\n"))]).await.expect("a push");
    site.check().await;
    until("the end of the batch with the conflict", async || {
        site.settle(&batch).await;
        site.world.age_seconds(3).await;
        site.active().await.is_none()
    })
    .await;
    site.finish().await;
    assert_eq!(site.codes().await, ["conflict"]);
    assert_eq!(file(&site, TEAM).await, "members:\n  - olga\n  - pete\n  - rita\n");
    site.assert_landed(&[]).await;
}

#[tokio::test]
async fn a_foreign_commit_is_not_merged_although_its_checks_pass() {
    let site = Site::new().await;
    site.grant("ann").await;
    let batch = site.opened().await;
    site.check().await;
    site.repository.push(&batch.branch(), "Add me too", &[("access/db/mallory.json", Some("{}"))]).await.expect("a push");
    site.check().await;
    site.settle_until(&batch, "a block", |now| now.status == BatchStatus::Blocked).await;
    assert_eq!(site.codes().await, ["foreign_head"]);
    site.order("requeue", json!({ "batch_id": batch.id })).await;
    site.finish().await;
    site.assert_landed(&["ann"]).await;
}

#[tokio::test]
async fn the_sweep_lands_a_request_if_all_webhooks_are_lost() {
    let site = Site::new().await;
    let request = site.grant("ann").await;
    site.opened().await;
    site.sweep().await;
    assert_eq!(site.status_of(&request).await, "IN_BATCH", "no check has run yet");
    site.check().await;
    until("a settlement by the sweep alone", async || {
        site.sweep().await;
        site.active().await.is_none()
    })
    .await;
    site.assert_landed(&["ann"]).await;
}

#[tokio::test]
async fn a_small_commit_that_is_too_slow_is_repeated_and_changes_no_limit() {
    let mut site = Site::new().await;
    let commits = std::sync::atomic::AtomicU32::new(0);
    gateway::install(&mut site, move |path, _| {
        let is_slow = path.ends_with("/contents") && commits.fetch_add(1, std::sync::atomic::Ordering::SeqCst) < 2;
        if is_slow { Call::Lost } else { Call::Answered }
    })
    .await;
    for subject in ["ann", "bob"] {
        site.grant(subject).await;
    }

    site.finish().await;

    assert_eq!(site.codes().await, [""; 0]);
    assert_eq!(site.world.count("merge_partition WHERE reduced_until IS NOT NULL").await, 0);
    site.assert_landed(&["ann", "bob"]).await;
}

#[tokio::test]
async fn batches_become_smaller_after_a_commit_that_is_too_slow() {
    let mut site = Site::new().await;
    gateway::install(&mut site, |path, body| {
        let is_large = path.ends_with("/contents") && body["files"].as_array().is_some_and(|files| files.len() > 26);
        if is_large { Call::Lost } else { Call::Answered }
    })
    .await;
    let names: Vec<String> = (10..62).map(|number| format!("user{number}")).collect();
    let subjects: Vec<&str> = names.iter().map(String::as_str).collect();
    for subject in &subjects {
        site.grant(subject).await;
    }
    site.round().await;
    site.end(&site.batch(site.world.scalar("SELECT id FROM merge_batch", ()).await).await).await;
    assert_eq!(site.codes().await, ["commit_too_slow"]);
    assert_eq!(site.world.count("merge_batch_request WHERE content_attempts = 0").await, 52, "no request is blamed");
    site.finish().await;
    let sizes: Vec<u64> = site.world.rows("SELECT COUNT(*) FROM merge_batch_member GROUP BY batch_id ORDER BY batch_id", ()).await;
    assert_eq!(sizes, [52, 26, 26]);
    site.clean_up().await;
    site.assert_landed(&subjects).await;
}
