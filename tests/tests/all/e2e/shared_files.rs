//! Many requests for one file that a team wrote, through the real handlers.

mod accepting;
mod others;
mod refused;
mod undoing;

mod slow {
    mod crowd;
}

use local::gitlab::{PipelinePlan, PipelineStatus};
use model::ids::{BatchId, OperationId};
use model::request::Request;
use muster_tests::journey::Journey;
use muster_tests::{admit, request, withdraw};
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use shared::transactions::admit::AdmitOutcome;

const TEAM: &str = "access/core.txt";
/// The file as a person wrote it.
const WRITTEN: &str = "# The core team. Ask dora before you change it.\nben   # lead\n\neve\n";

/// A journey with the team's file on the branch before the first request.
async fn with_team() -> Journey {
    let journey = Journey::new().await;
    journey.forge.push_as("dora", "main", &[(TEAM, Some(WRITTEN))], "Our team").await.expect("a push");
    journey
}

fn grant_with(subject: &str, change: &Value) -> Request {
    request(&json!({ "subject_id": subject, "target_key": "core", "action": "grant", "change": change }))
}

fn joins(subject: &str) -> Request {
    grant_with(subject, &json!({ "edits": [{ "path": TEAM, "add": subject }] }))
}

/// A grant with the whole file as its content, based on `base`.
fn writes_all(subject: &str, base: &str) -> Request {
    let hash = hex::encode(Sha256::digest(base));
    let content = format!("{base}{subject}\n");
    grant_with(subject, &json!({ "files": [{ "path": TEAM, "content": content, "base": hash }] }))
}

fn revoke(subject: &str) -> Request {
    muster_tests::revoke(subject, "core")
}

/// Lands one round with all waiting requests.
async fn landed(journey: &Journey) -> BatchId {
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    batch
}

async fn message_of(journey: &Journey, operation: &OperationId) -> String {
    let message: Option<String> = journey.world.scalar("SELECT message FROM operation WHERE operation_id = ?", (operation,)).await;
    message.unwrap_or_default()
}

async fn refusal_of(journey: &Journey, request: Request) -> String {
    match journey.world.run(&admit(request)).await {
        AdmitOutcome::PathRefused { problems } => problems.join("; "),
        AdmitOutcome::FieldRefused { sentence, .. } => sentence,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn one_batch_adds_thirty_entries_to_a_file() {
    let journey = with_team().await;
    let mut requests = Vec::new();
    for number in 0..30 {
        requests.push(journey.world.admitted(joins(&format!("p{number:02}"))).await);
    }
    let _ = journey.world.run(&withdraw(&requests[7])).await;
    journey.forge.clear_calls();
    let batch = journey.claimed().await;
    let calls = journey.calls_to_open();
    assert!(calls <= 6, "{calls} calls for one edited file: {:#?}", journey.forge.calls());
    journey.settle_until(batch, Progress::Succeeded).await;
    let joined: String = (0..30).filter(|number| *number != 7).map(|number| format!("p{number:02}\n")).collect();
    assert_eq!(team(&journey), format!("{WRITTEN}{joined}"));
    assert_eq!(journey.forge.merge_requests().len(), 1);
    let description = &journey.forge.merge_requests()[0].description;
    assert!(description.contains("access/core.txt: + p00, + p01"), "{description}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_second_whole_file_with_an_outdated_base_is_refused() {
    let journey = with_team().await;
    let first = journey.world.admitted(writes_all("ann", WRITTEN)).await;
    let second = journey.world.admitted(writes_all("cat", WRITTEN)).await;
    landed(&journey).await;
    assert_eq!((journey.status_of(&first).await.as_str(), journey.status_of(&second).await.as_str()), ("MERGED", "WAITING"));
    let _ = journey.round().await;
    assert_eq!(journey.status_of(&second).await, "REJECTED");
    let message = message_of(&journey, &second).await;
    let now = hex::encode(Sha256::digest(format!("{WRITTEN}ann\n")));
    assert!(message.contains("a different content than its base says") && message.contains(&now), "{message}");
    assert!(!team(&journey).contains("cat"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_whole_file_without_a_base_does_not_replace_an_existing_file() {
    let journey = with_team().await;
    let file = json!({ "files": [{ "path": TEAM, "content": "ann\n" }] });
    let request = journey.world.admitted(grant_with("ann", &file)).await;
    let _ = journey.round().await;
    assert_eq!((journey.status_of(&request).await.as_str(), team(&journey).as_str()), ("REJECTED", WRITTEN));
    let message = message_of(&journey, &request).await;
    assert!(message.contains("change.edits") && message.contains(&hex::encode(Sha256::digest(WRITTEN))), "{message}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_impossible_edit_rejects_only_its_own_request() {
    let journey = with_team().await;
    let good = journey.world.admitted(joins("ann")).await;
    let two = json!({ "edits": [{ "path": TEAM, "add": "cat" }, { "path": "access/missing.txt", "add": "cat" }] });
    let bad = journey.world.admitted(grant_with("cat", &two)).await;
    landed(&journey).await;
    assert_eq!((journey.status_of(&good).await.as_str(), journey.status_of(&bad).await.as_str()), ("MERGED", "REJECTED"));
    let message = message_of(&journey, &bad).await;
    assert!(message.contains("access/missing.txt") && message.contains("create"), "{message}");
    assert_eq!(team(&journey), format!("{WRITTEN}ann\n"));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn edits_of_the_same_position_land_in_separate_batches() {
    let journey = with_team().await;
    let same = json!({ "edits": [{ "path": TEAM, "add": "oncall" }] });
    let first = journey.world.admitted(grant_with("ann", &same)).await;
    let second = journey.world.admitted(grant_with("cat", &same)).await;
    landed(&journey).await;
    assert_eq!((journey.status_of(&first).await.as_str(), journey.status_of(&second).await.as_str()), ("MERGED", "WAITING"));
}

#[tokio::test]
async fn a_whole_file_and_its_edits_land_in_separate_batches() {
    let journey = with_team().await;
    let entry = journey.world.admitted(joins("ann")).await;
    let whole = journey.world.admitted(writes_all("cat", &format!("{WRITTEN}ann\n"))).await;
    let later = journey.world.admitted(joins("eli")).await;
    for (merged, waiting) in [(&entry, &whole), (&whole, &later)] {
        landed(&journey).await;
        assert_eq!((journey.status_of(merged).await.as_str(), journey.status_of(waiting).await.as_str()), ("MERGED", "WAITING"));
    }
    landed(&journey).await;
    assert_eq!(team(&journey), format!("{WRITTEN}ann\ncat\neli\n"));
}

#[tokio::test]
async fn requests_for_a_busy_path_do_not_delay_others() {
    let journey = with_team().await;
    journey.world.sql("UPDATE merge_partition SET max_requests = 2", ()).await;
    for number in 0..30 {
        journey.world.admitted(writes_all(&format!("p{number}"), WRITTEN)).await;
    }
    let other = journey.world.admitted(muster_tests::grant("ann", "elsewhere")).await;
    landed(&journey).await;
    assert_eq!(journey.status_of(&other).await, "MERGED");
}

#[tokio::test]
async fn an_entry_template_works_for_plain_grants_and_revokes() {
    let journey = with_team().await;
    let wish = json!({ "action": "set_partition", "actor": "ann", "reason": "teams have files", "partition": "default",
        "entry_template": { "path": "access/{target_key}.txt", "value": "{subject_id}" } });
    let set = ops::handle(&journey.relay, wish, muster_tests::journey::stop_at()).await.expect("the database answers");
    assert_eq!((&set["outcome"], &set["after"]["entry_template"]["value"]), (&json!("done"), &json!("{subject_id}")), "{set}");
    let grant = journey.world.admitted(muster_tests::grant("ann@example.com", "core")).await;
    landed(&journey).await;
    assert_eq!(journey.status_of(&grant).await, "MERGED");
    assert_eq!(team(&journey), format!("{WRITTEN}ann@example.com\n"));
    journey.world.admitted(muster_tests::revoke("ann@example.com", "core")).await;
    landed(&journey).await;
    assert_eq!(team(&journey), WRITTEN);
    journey.world.assert_invariants().await;
}

/// Claims the waiting requests. While their pipeline runs, dora pushes this content of the team's file. Then the pipeline passes.
async fn claimed_beside_a_push(journey: &Journey, content: &str) -> BatchId {
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    journey.forge.push_as("dora", "main", &[(TEAM, Some(content))], "By hand").await.expect("a push");
    let pipeline = journey.forge.merge_requests().last().and_then(|one| one.pipeline.clone()).expect("a pipeline");
    journey.forge.set_pipeline(PipelinePlan::pass(std::time::Duration::from_millis(20)));
    journey.forge.end_pipeline(pipeline.id, PipelineStatus::Success);
    batch
}

/// The team's file on the target branch.
fn team(journey: &Journey) -> String {
    journey.file_on_main(TEAM).expect("the team's file") + "\n"
}
