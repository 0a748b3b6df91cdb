//! The sentences about a request that has ended without a merge.

use api::outcomes::Reader;
use api::requests::RequestAnswer;
use model::batch_step::BatchStep;
use model::forge_words::ForgeWords;
use serde_json::{Value, json};

const READERS: [Reader<'static>; 3] = [Reader::Api, Reader::Command("4acf1"), Reader::Page];

fn change(status: &str, code: &str, mut members: Value) -> RequestAnswer {
    members["action"] = json!("change");
    members["status"] = json!(status);
    members["code"] = json!(code);
    serde_json::from_value(members).expect("a request")
}

#[test]
fn a_failed_pipeline_blames_a_request_only_with_evidence() {
    let job = |names_file| json!({ "name": "lint", "url": null, "names_file": names_file });
    for (facts, is_blamed, words) in [
        (json!({}), false, "Find out why the pipeline failed"),
        (json!({ "has_later_pass": false, "failed_job": job(false) }), false, "the CI itself may be the cause"),
        (json!({ "has_later_pass": false, "failed_in_a_row": 3 }), false, "3 pipelines have failed in a row"),
        (json!({ "has_later_pass": true, "failed_in_a_row": 3 }), false, "the CI works again"),
        (json!({ "has_later_pass": true }), true, "the CI works now"),
        (json!({ "has_later_pass": false, "failed_in_a_row": 3, "failed_job": job(true) }), true, "Correct the problem, and send"),
    ] {
        for reader in READERS {
            let next = change("FAILED", "pipeline_failed", facts.clone()).next_step(reader).expect("a next step");
            assert!(next.contains(words) && next.to_lowercase().contains("correct") == is_blamed, "{facts}: {next}");
        }
    }
}

#[test]
fn a_rejection_asks_for_a_correction_only_if_the_request_was_wrong() {
    for (code, is_wrong) in [("edit_refused", true), ("held", false), ("expired", false), ("aborted", false), ("late_sequence", false)] {
        for reader in READERS {
            let next = change("REJECTED", code, json!({})).next_step(reader).expect("a next step");
            assert_eq!(next.contains("Correct"), is_wrong, "{code}: {next}");
        }
    }
}

#[test]
fn each_reader_gets_its_own_means() {
    let failed = change("FAILED", "commit_refused", json!({ "may_withdraw": true }));
    let expected = [
        "Correct the problem, and send the change again with a new Idempotency-Key. To give it up, withdraw it with DELETE.",
        "Correct the problem, and send the change again. To give it up: muster withdraw 4acf1",
        "Correct the problem, and send the change again. To give it up, press Withdraw.",
    ];
    assert_eq!(READERS.map(|reader| failed.next_step(reader).unwrap_or_default()), expected);
}

#[test]
fn a_withdrawn_request_does_not_get_the_failure_of_its_batch() {
    let why = |code| change("WITHDRAWN", code, json!({ "batch_id": "7", "message": "the job of another request" })).why_in_words();
    assert_eq!(why("pipeline_failed"), None);
    assert_eq!(why("superseded").as_deref(), Some("a newer request sets the same keys"));
}

#[test]
fn a_step_has_the_words_of_its_forge() {
    assert_eq!(BatchStep::Closed.in_words(ForgeWords::GITLAB), "its merge request is closed");
    assert_eq!(BatchStep::Closed.in_words(ForgeWords::GITEA), "its pull request is closed");
    assert_eq!(BatchStep::PipelinePassed.in_words(ForgeWords::GITEA), "no check is pending", "it may have had no pipeline");
}
