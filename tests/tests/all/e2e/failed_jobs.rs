//! The output of a failed job orders the next attempts, and the requester of a FAILED request reads it.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::BatchId;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::{OPERATOR, grant};
use pipeline::settlement::Progress;
use serde_json::{Value, json};

use crate::http::{ALICE, Api};

/// The pipeline fails for each batch with the file of `mallory`, and its job writes this log.
async fn with_log(log: &str) -> Journey {
    let journey = Journey::new().await;
    journey.forge.set_pipeline(PipelinePlan::FailIfPath { substring: "mallory".to_owned(), after: Duration::ZERO });
    journey.forge.set_knobs(|knobs| knobs.job_log = log.to_owned());
    journey
}

/// Runs one batch to its end, and returns its subjects.
pub(crate) async fn run_batch(journey: &Journey) -> String {
    let batch = journey.claimed().await;
    until("the end of a batch", async || (journey.settle(batch).await != Progress::Waiting).then_some(())).await;
    subjects(journey, batch).await
}

pub(crate) async fn subjects(journey: &Journey, batch: BatchId) -> String {
    let sql = "SELECT GROUP_CONCAT(o.subject_id ORDER BY o.subject_id SEPARATOR ' ') \
               FROM merge_batch_member m JOIN operation o USING (operation_id) WHERE m.batch_id = ?";
    journey.world.scalar(sql, (batch,)).await
}

async fn order(journey: &Journey, mut fields: Value) {
    fields["actor"] = json!(OPERATOR);
    fields["reason"] = json!("because of a test");
    let answer = ops::handle(&journey.relay, fields, stop_at()).await.expect("an answer");
    assert_eq!(answer["outcome"], "done", "{answer}");
}

#[tokio::test]
async fn the_others_go_on_with_new_requests_and_the_named_one_fails_alone() {
    let error = "access/db/mallory.json: error: <b>Zara.Quill</b> may not share a key with";
    let journey = with_log(&format!("OK access/db/ann.json\n\x1b[31m{error} teams/eve.yaml\nOK access/db/ben.json\n")).await;
    let api = Api::of(&journey.world);
    let bad = api.grant(ALICE, "mallory").await;
    for subject in ["ann", "ben", "cid"] {
        journey.world.admitted(grant(subject, "db")).await;
    }
    let shown = async || api.get(ALICE, &format!("/requests/{bad}")).await.body;
    assert_eq!(run_batch(&journey).await, "ann ben cid mallory");
    assert_eq!((shown().await["status"].as_str(), shown().await.get("failed_job")), (Some("WAITING"), None));
    assert_eq!(journey.world.count("merge_batch_request WHERE content_attempts = 1 AND infra_attempts = 0").await, 4);
    journey.world.admitted(grant("new", "db")).await;
    assert_eq!([run_batch(&journey).await, run_batch(&journey).await], ["ann ben cid new", "mallory"]);
    let failed = shown().await;
    let job = &failed["failed_job"];
    assert_eq!((&failed["status"], &job["name"]), (&json!("FAILED"), &json!("check")), "{failed}");
    assert!(job["url"].as_str().is_some_and(|url| url.contains("/-/jobs/")), "{job}");
    assert_eq!(job["lines"], json!([format!("{error} [another file]")]));
    journey.world.assert_invariants().await;

    order(&journey, json!({ "action": "forget", "subject_id": "zara.quill" })).await;
    let lines = shown().await["failed_job"]["lines"].to_string();
    assert!(lines.contains("<b>forgotten-") && !lines.contains("Quill"), "{lines}");
    order(&journey, json!({ "action": "set_partition", "partition": "default", "log_lines": 0 })).await;
    assert_eq!(shown().await["failed_job"], json!({ "name": "check", "url": job["url"], "lines": [], "names_file": true }));
}

#[tokio::test]
async fn a_log_that_misleads_convicts_nobody() {
    let journey = with_log("Error: connection reset while reading access/db/ann.json").await;
    journey.world.sql("UPDATE merge_partition SET job_retries = 0", ()).await;
    for subject in ["ann", "ben", "mallory"] {
        journey.world.admitted(grant(subject, "db")).await;
    }
    for expected in ["ann ben mallory", "ben mallory", "ann", "ben", "mallory"] {
        assert_eq!(run_batch(&journey).await, expected);
    }
    assert_eq!(journey.world.rows::<String>("SELECT subject_id FROM operation WHERE status <> 3", ()).await, ["mallory"]);
    assert_eq!(journey.world.count("merge_batch WHERE failed_job LIKE '%ann%'").await, 0, "no line names the file of another request");
}

#[tokio::test]
async fn the_requester_reads_an_error_that_names_no_file_but_not_its_password() {
    let journey = with_log("Checking the roles\nError: https://deploy:hunter2@vault.example/v1 has no role for mallory\n").await;
    let api = Api::of(&journey.world);
    let bad = api.grant(ALICE, "mallory").await;
    assert_eq!(run_batch(&journey).await, "mallory");
    let failed = api.get(ALICE, &format!("/requests/{bad}")).await.body;
    assert_eq!(failed["failed_job"]["lines"], json!(["Error: https://[secret]@vault.example/v1 has no role for mallory"]), "{failed}");
    assert_eq!(journey.world.count("merge_batch WHERE failed_job LIKE '%hunter2%'").await, 0);
}
