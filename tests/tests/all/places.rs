//! Accesses in the files of a team's own repository, through the real handlers.

mod behind;
mod expiring;
mod leavers;
mod offboarding;
mod reading;
mod renaming;
mod repeated_calls;
mod searching;

pub mod costly {
    pub mod by_hand;
    mod linked_entries;
    mod renamed_files;
    mod renamed_logins;
    mod swapped_files;
    mod unmerged_grants;
}

mod e2e {
    mod chains;
    mod failed_returns;
    mod revoking;
}

mod slow {
    mod cases;
    mod moments;
    mod returning;
}

use model::ids::OperationId;
use model::request::Request;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::request;
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::read::settle::batch::active_batches;

pub const CORE: &str = "teams/core.yaml";

/// Each team has a file with a list for each role.
pub fn teams() -> Value {
    json!([{ "path": "teams/{target_key}.yaml", "at": ["{role:reader|admin}"] }])
}

/// Members of a team must be members of its organization.
pub fn organization() -> Value {
    json!([
        { "path": "org.yaml", "at": ["members"], "target": "org" },
        { "path": "teams/{target_key}.yaml", "at": ["members"], "requires": "org" },
    ])
}

/// A repository with these files, and the partition `default` with these places.
pub async fn with_places(places: Value, files: &[(&str, &str)]) -> Journey {
    let journey = Journey::new().await;
    push(&journey, files).await;
    set_places(&journey, places).await;
    journey
}

pub async fn set_places(journey: &Journey, places: Value) {
    let set = order(journey, "set_partition", json!({ "partition": "default", "places": places, "allowed_prefixes": [""] })).await;
    assert_eq!(set["outcome"], "done", "{set}");
}

pub async fn push(journey: &Journey, files: &[(&str, &str)]) {
    let files: Vec<(&str, Option<&str>)> = files.iter().map(|(path, text)| (*path, Some(*text))).collect();
    journey.forge.push_as("dora", "main", &files, "By hand").await.expect("a push");
}

pub async fn order(journey: &Journey, action: &str, fields: Value) -> Value {
    ops::handle(&journey.relay, muster_tests::journey::order(action, fields), stop_at()).await.expect("the database answers")
}

async fn adopt(journey: &Journey) -> Value {
    order(journey, "adopt", json!({ "partition": "default" })).await
}

async fn drift(journey: &Journey) -> Value {
    order(journey, "drift", json!({ "partition": "default" })).await["drift"].take()
}

/// Asserts that the database and the branch have the same accesses.
async fn assert_agree(journey: &Journey) {
    let found = drift(journey).await;
    assert_eq!((&found["differing"]["count"], &found["without_access"]["count"]), (&json!(0), &json!(0)), "{found}");
    journey.world.assert_invariants().await;
}

/// A grant with these further members of its body.
pub fn grant_with(subject: &str, target: &str, mut body: Value) -> Request {
    body["subject_id"] = json!(subject);
    body["target_key"] = json!(target);
    body["action"] = json!("grant");
    request(&body)
}

/// Runs rounds and settlements until no request waits or is in a batch.
pub async fn finish(journey: &Journey) {
    until("the end of all requests", async || {
        match active_batches(&journey.relay.store).await.expect("the database answers").pop() {
            Some(batch) => assert_ne!(journey.settle(batch).await, Progress::Blocked),
            None => drop(journey.round().await),
        }
        (journey.world.count("operation WHERE status IN (1, 2)").await == 0).then_some(())
    })
    .await;
}

/// Admits the request, and returns its final status with its code and message.
async fn ended(journey: &Journey, request: Request) -> String {
    let operation = journey.world.admitted(request).await;
    finish(journey).await;
    end_of(journey, &operation).await
}

pub async fn end_of(journey: &Journey, operation: &OperationId) -> String {
    let said = "SELECT IF(code IS NULL, '', CONCAT(' ', code, ': ', message)) FROM operation WHERE operation_id = ?";
    journey.status_of(operation).await + &journey.world.scalar::<String>(said, (operation,)).await
}

/// Lets the accesses of this person that have an end reach it, and lands what the sweep admits.
async fn expire(journey: &Journey, subject: &str) {
    journey.world.sql("UPDATE binding SET expires_at = created_at WHERE subject_id = ? AND expires_at IS NOT NULL", (subject,)).await;
    journey.sweep().await;
    finish(journey).await;
}

/// The exact bytes of a file on the target branch.
pub fn file(journey: &Journey, path: &str) -> String {
    let mut git = std::process::Command::new("git");
    let shown = git.arg("--git-dir").arg(journey.forge.repository()).args(["cat-file", "blob", &format!("main:{path}")]).output();
    String::from_utf8(shown.expect("Git runs").stdout).expect("a text")
}
