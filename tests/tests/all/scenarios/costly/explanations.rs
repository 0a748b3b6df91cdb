//! A person reads in a sentence why work has stopped, and `doctor` reports it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use local::gitlab::{Fault, FaultEffect};
use model::codes::sentence;
use model::state::FailCause;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::{begin_fail, fail, grant, revoke, succeed};
use serde_json::{Value, json};
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::block::Block;

use crate::http::{ALICE, Api};

/// In the source, a code follows one of these texts, as a literal or as the name of a constant.
const BEFORE_A_CODE: [&str; 13] = [
    "code: ",
    "code: Some(",
    "code = ",
    "infrastructure(batch, ",
    "make_again(batch, ",
    "blame_content(batch, ",
    "blame_content(&batch, ",
    "without_blame(",
    "FailCause::Content, ",
    "FailCause::Infrastructure, ",
    "OperationStatus::Rejected, Some(",
    "} => (Some(",
    "return Ok(Some((",
];
/// In these files, every literal with an underscore that looks like a code is one.
const ONLY_CODES: [&str; 3] = [
    "crates/model/src/decide/claim/render",
    "crates/model/src/decide/settle/settlement/facts.rs",
    "crates/model/src/decide/settle/settlement/unfinished.rs",
];

fn sources(folder: &Path, found: &mut Vec<(PathBuf, String)>) {
    for path in std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path()) {
        if path.is_dir() {
            sources(&path, found);
        } else if path.extension().is_some_and(|is| is == "rs") && !path.to_string_lossy().ends_with("tests.rs") {
            let text = std::fs::read_to_string(&path).expect("a source");
            found.push((path, text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default().to_owned()));
        }
    }
}

fn is_code(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_')
}

fn codes_in_the_source() -> BTreeSet<String> {
    let mut files = Vec::new();
    for folder in ["shared/src", "crates/model/src", "crates/api/src", "pipeline/src", "functions"] {
        sources(&local::places::checkout().join(folder), &mut files);
    }
    let constants: BTreeMap<&str, &str> = files
        .iter()
        .flat_map(|(_, text)| text.split("const ").skip(1))
        .filter_map(|rest| rest.lines().next()?.strip_suffix("\";")?.split_once(": &str = \""))
        .collect();
    let mut codes = BTreeSet::new();
    for (path, text) in &files {
        for rest in BEFORE_A_CODE.iter().flat_map(|before| text.split(before).skip(1)) {
            let name = rest.split(|one: char| !one.is_ascii_alphanumeric() && !"_:".contains(one)).next().unwrap_or_default();
            let literal = rest.strip_prefix(['"', '\'']).and_then(|rest| rest.split(['"', '\'']).next());
            codes.extend(literal.or_else(|| constants.get(name.rsplit(':').next()?).copied()));
        }
        let inserts = text.split("INSERT INTO operation (").skip(1).filter_map(|rest| rest.split(';').next());
        codes.extend(inserts.filter(|sql| sql.contains(" code,")).flat_map(|sql| sql.split('\'').skip(1).step_by(2)));
        if path.ends_with("model/src/proposal.rs") {
            codes.extend(text.split("=> Some(\"").skip(1).filter_map(|rest| rest.split('"').next()));
        }
        if ["decide/values/order.rs", "decide/settle/settlement.rs", "branch/lost_batches.rs", "branch/rewrites.rs"]
            .iter()
            .any(|file| path.ends_with(file))
        {
            codes.extend(text.split(": &str = \"").skip(1).filter_map(|rest| rest.split('"').next()));
        }
        if ONLY_CODES.iter().any(|part| path.to_string_lossy().contains(part)) {
            codes.extend(text.split('"').filter(|literal| literal.contains('_')));
        }
    }
    codes.into_iter().filter(|code| is_code(code)).map(str::to_owned).collect()
}

#[test]
fn every_code_in_the_source_has_a_sentence() {
    let codes = codes_in_the_source();
    let without: Vec<_> = codes.iter().filter(|code| sentence(Some(code)).is_none()).collect();
    assert!(without.is_empty(), "add these codes to crates/model/src/codes.rs: {without:?}");
    let unseen: Vec<_> = model::codes::SENTENCES.iter().map(|(code, _)| *code).filter(|code| !codes.contains(*code)).collect();
    assert!(unseen.is_empty(), "these codes are unused, or BEFORE_A_CODE does not find them: {unseen:?}");
}

/// The problems that `doctor` finds in the work of the partition.
async fn problems(journey: &Journey) -> Vec<String> {
    let answer = ops::handle(&journey.relay, json!({ "action": "doctor" }), stop_at()).await.expect("the database answers");
    let checks = answer["doctor"]["checks"].as_array().expect("checks").iter().filter(|check| check["name"] == "work.default");
    let problems: Vec<String> = checks.filter_map(|check| check["problem"].as_str().map(str::to_owned)).collect();
    assert!(problems.is_empty() || answer["doctor"]["healthy"] == false, "{answer}");
    problems
}

#[tokio::test]
async fn while_the_forge_refuses_commits_nobody_is_told_to_wait_for_a_pipeline() {
    let journey = Journey::new().await;
    let api = Api::of(&journey.world);
    let id = api.grant(ALICE, "ann").await;
    journey.forge.set_knobs(|knobs| knobs.project.commit_refusal = Some("Your push has been rejected: the quota is used up".into()));
    let batch = journey.claimed().await;
    let waits = async || api.get(ALICE, &format!("/requests/{id}")).await.body["waits"].clone();
    let refused = waits().await;
    assert!(refused["for"] == "forge_away" && refused["about_s"].is_null(), "{refused}");
    assert!(!refused.to_string().contains("pipeline") && !refused.to_string().contains("quota"), "{refused}");
    assert_eq!(api.get(ALICE, "/status").await.body["partitions"][0]["active_batch"]["cannot_open"], true);
    let found = problems(&journey).await;
    assert!(found.len() == 1 && found[0].contains("the quota is used up"), "{found:?}");

    journey.forge.set_knobs(|knobs| knobs.project.commit_refusal = None);
    journey.world.sql("UPDATE outbox SET due_at = created_at", ()).await;
    let _ = journey.relay.drive_batch(batch, std::time::Duration::ZERO, stop_at()).await.expect("the database answers");
    assert_eq!((&waits().await["for"], problems(&journey).await), (&json!("pipeline"), Vec::new()));
}

#[tokio::test]
async fn a_blocked_batch_and_a_failed_revoke_are_explained_everywhere() {
    let journey = Journey::new().await;
    let world = &journey.world;
    let api = Api::of(&journey.world);
    world.admitted(grant("leaver", "db")).await;
    let _ = world.run(&succeed(world.claimed("access").await, "settler")).await;
    let leaver = world.admitted(revoke("leaver", "db")).await;
    let failing = world.claimed("revoke").await;
    let _ = world.run(&BeginFail { code: "pipeline_failed".into(), ..begin_fail(failing, FailCause::Content) }).await;
    let _ = world.run(&fail(failing, "settler")).await;
    let ann = api.grant(ALICE, "ann").await;
    let batch = world.claimed("grant").await;
    let _ = world.run(&Block { batch, code: "foreign_head".into(), message: "http://forge/1".into() }).await;
    journey.relay.publish_events(stop_at()).await.expect("the database answers");

    let get = async |path: String| api.get(crate::http::OLGA, &path).await.body;
    let why =
        async |name: &str, id: Value| ops::handle(&journey.relay, json!({ "action": "why", name: id }), stop_at()).await.expect("why");
    let event = |kind: &str| journey.published.bodies().into_iter().find(|event| event["type"] == kind).expect("an event");
    let found = problems(&journey).await;
    assert!(found.len() == 2 && found[1].contains("FAILED revokes: 1"), "{found:?}");
    for (code, answer) in [
        ("foreign_head", json!(found[0])),
        ("foreign_head", get("/status".into()).await),
        ("foreign_head", get(format!("/batches/{batch}")).await),
        ("foreign_head", get(format!("/requests/{ann}")).await),
        ("foreign_head", why("batch_id", json!(batch)).await),
        ("foreign_head", event("batch.blocked")),
        ("pipeline_failed", get(format!("/requests/{leaver}")).await),
        ("pipeline_failed", get(format!("/batches/{failing}")).await),
        ("pipeline_failed", why("operation_id", json!(leaver)).await),
        ("pipeline_failed", event("request.failed")),
    ] {
        assert!(answer.to_string().contains(sentence(Some(code)).expect("a sentence")), "{code}: {answer}");
    }
    let why = async || get(format!("/batches/{batch}")).await["why"].as_str().map(str::to_owned);
    assert_eq!(why().await, model::codes::in_words(Some("foreign_head"), Some("http://forge/1")));
    assert!(get(format!("/requests/{ann}")).await["waits"]["for"] == "operator");
    let _ = world.run(&BeginFail { code: "aborted".into(), ..begin_fail(batch, FailCause::Rejected) }).await;
    assert!(why().await.is_some_and(|why| why.starts_with("an operator ended the batch")));
}

#[tokio::test]
async fn doctor_names_a_branch_in_the_way_and_the_command_for_a_new_token() {
    let journey = Journey::new().await;
    let ask = async |event: Value| ops::handle(&journey.relay, event, stop_at()).await.expect("the database answers").to_string();
    let cause = "has a branch `muster`";
    journey.forge.git(&["branch", "muster", "main"]).expect("a branch");
    journey.forge.git(&["tag", "main", "muster"]).expect("a tag");
    assert!(ask(json!({ "action": "doctor" })).await.contains(cause));
    journey.world.admitted(grant("ann", "db")).await;
    let batch = journey.claimed().await;
    assert!(ask(json!({ "action": "why", "batch_id": batch })).await.contains(cause));

    journey.forge.delete_branch_as("muster", "ann").await.expect("it is deleted");
    journey.world.sql("UPDATE outbox SET due_at = created_at", ()).await;
    journey.settle_until(batch, pipeline::settlement::Progress::Succeeded).await;

    journey.forge.inject(Fault::new("GET", "/projects", FaultEffect::json(401, "{}")).times(100));
    let answer = ask(json!({ "action": "doctor" })).await;
    assert!(answer.contains("FORGE_TOKEN=NEW_TOKEN muster setup") && !answer.contains("partition set"), "{answer}");
}
