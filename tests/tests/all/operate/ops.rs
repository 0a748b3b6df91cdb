//! The actions of operators, through the real handler.

mod closing;
mod described;
mod doctoring;
mod explaining;
mod log;
mod looks;
mod partitions;
mod recovering;
mod removing;
mod requests;
mod retention;
pub(crate) mod rules;
mod said;
mod targets;

mod costly {
    mod adopting;
    mod auditing;
    pub mod batches;
    mod contradicted;
    mod folders;
    pub mod forgetting;
    mod rewritten;
}

use muster_tests::journey::{Journey, stop_at};
use muster_tests::{OPERATOR, World};
use serde_json::{Value, json};

/// Orders an action as an operator, with a reason.
async fn order(journey: &Journey, action: &str, fields: Value) -> Value {
    order_by(&journey.relay, action, fields).await
}

async fn order_by(relay: &pipeline::relay::Relay, action: &str, fields: Value) -> Value {
    let mut event = json!({ "action": action, "actor": OPERATOR, "reason": "because of a test" });
    event.as_object_mut().expect("an object").extend(fields.as_object().expect("fields").clone());
    ops::handle(relay, event, stop_at()).await.expect("the database answers")
}

/// Sends an event that needs no signature.
async fn ask(journey: &Journey, event: Value) -> Value {
    ops::handle(&journey.relay, event, stop_at()).await.expect("the database answers")
}

/// Asserts that the order is refused for this reason, and that nothing was written.
async fn refused(journey: &Journey, action: &str, fields: Value, reason: &str) -> Value {
    let before = journey.world.snapshot().await;
    let answer = order(journey, action, fields).await;
    assert_eq!(answer["outcome"], "refused", "{answer}");
    assert!(answer["reason"].as_str().expect("a reason").contains(reason), "{answer}");
    assert_eq!(answer["audit_id"], Value::Null, "{answer}");
    assert_eq!(journey.world.snapshot().await, before, "a refusal wrote something");
    answer
}

/// Asserts that the dry run returns what the order then does, and writes nothing.
async fn rehearsed_then_done(journey: &Journey, action: &str, fields: Value) -> Value {
    let mut rehearsal = fields.clone();
    rehearsal["dry_run"] = json!(true);
    let before = journey.world.snapshot().await;
    let rehearsed = order(journey, action, rehearsal).await;
    assert_eq!((&rehearsed["outcome"], &rehearsed["audit_id"]), (&json!("dry_run"), &Value::Null), "{rehearsed}");
    assert_eq!(journey.world.snapshot().await, before, "a rehearsal wrote something");
    let done = order(journey, action, fields).await;
    assert_eq!(done["outcome"], "done", "{done}");
    assert_eq!(rehearsed["before"], done["before"], "{rehearsed}");
    signed(&journey.world, action, &done).await;
    done
}

/// Asserts that the state is already as ordered, and that nothing was written.
async fn already(journey: &Journey, action: &str, fields: Value) -> Value {
    let before = journey.world.snapshot().await;
    let answer = order(journey, action, fields).await;
    assert_eq!((&answer["outcome"], &answer["audit_id"]), (&json!("already"), &Value::Null), "{answer}");
    assert_eq!(journey.world.snapshot().await, before, "an order that was done already wrote something");
    answer
}

/// Asserts that the audit record in the answer contains actor, action and reason.
async fn signed(world: &World, action: &str, answer: &Value) {
    let id = answer["audit_id"].as_str().expect("an audit record");
    let sql = "SELECT action, actor, reason FROM audit_record WHERE dedup_key = ?";
    let record: Vec<(String, String, String)> = world.rows(sql, (id,)).await;
    assert_eq!(record, [(action.to_owned(), OPERATOR.to_owned(), "because of a test".to_owned())]);
}

#[tokio::test]
async fn each_mistake_of_an_order_has_its_code_and_field() {
    let journey = Journey::new().await;
    let request = model::ids::OperationId::new();
    for (action, fields, code, field) in [
        ("set_rules", json!({ "partition": "default" }), "missing", "on"),
        ("pause", json!({ "partition": null }), "missing", "partition"),
        ("pause", json!({ "partition": "default", "until": "soon" }), "invalid", "until"),
        ("pause", json!({ "all": true, "except": "grants" }), "invalid", "except"),
        ("pause", json!({ "all": "yes" }), "invalid", "all"),
        ("pause", json!({ "all": true, "partition": "default" }), "invalid", "all"),
        ("bind", json!({ "subject_id": "ann", "issuer": "https://x" }), "missing", "sub"),
        ("bind", json!({ "subject_id": "ann", "issuer": "https://x", "sub": "a b" }), "invalid", "sub"),
        ("bind", json!({ "subject_id": "ann", "issuer": "x", "sub": "1" }), "invalid", "issuer"),
        ("recover", json!({ "operation_id": request }), "missing", "to"),
        ("recover", json!({ "operation_id": request, "to": "nowhere" }), "invalid", "to"),
        ("abort", json!({}), "missing", "batch_id"),
        ("abort", json!({ "batch_id": 0 }), "invalid", "batch_id"),
        ("abort", json!({ "batch_id": [1] }), "invalid", "batch_id"),
        ("abort", json!({ "reason": null }), "missing", "reason"),
        ("set_target", json!({ "capacity": -1 }), "invalid", "capacity"),
        ("set_target", json!({ "target_key": "db", "capactiy": null }), "unknown", "capactiy"),
        ("status", json!({ "on is missing": 1 }), "unknown", "on is missing"),
        ("status", json!({ "dry_run": true }), "unknown", "dry_run"),
        ("nonsense", json!({}), "invalid", "action"),
        ("log", json!({ "since": "soon" }), "invalid", "since"),
        ("link", json!({ "subject_id": "ann", "other_names": [""] }), "invalid", "other_names"),
        ("link", json!({ "subject_id": "ann", "other_names": ["bob", 1] }), "invalid", "other_names"),
        ("get", json!({ "target_key": "db" }), "missing", "path"),
        ("get", json!({ "target_key": "db", "path": "a.yaml" }), "missing", "at"),
        ("get", json!({ "target_key": "db", "path": "a.yaml", "at": 1 }), "invalid", "at"),
        ("get", json!({ "target_key": "db", "path": "a.yaml", "at": ["a"], "document": true }), "invalid", "document"),
        ("get", json!({ "target_key": "db", "path": "a.yaml", "at": ["a"], "format": "x" }), "invalid", "format"),
        ("plan_promotion", json!({ "target_key": "db", "to": "prod", "all": true }), "missing", "from"),
        ("split_partition", json!({ "partition": "new", "from": "A B" }), "invalid", "from"),
        ("reset_sequence", json!({ "target_key": "db", "path": "../a" }), "invalid", "path"),
        ("split_partition", json!({ "partition": "new" }), "missing", "folders"),
        ("set_partition", json!({ "partition": "new" }), "missing", "project"),
        ("set_partition", json!({ "partition": "default", "project_id": 7 }), "unknown", "project_id"),
        ("set_partition", json!({ "partition": "default", "max_bytes": "big" }), "invalid", "max_bytes"),
        ("set_partition", json!({ "partition": "default", "convictions": 0 }), "invalid", "convictions"),
        ("set_partition", json!({ "partition": "default", "labels": 1 }), "invalid", "labels"),
        ("set_partition", json!({ "partition": "default", "places": 1 }), "invalid", "places"),
        ("set_partition", json!({ "partition": "default", "freeze_time_zone": "Mars" }), "invalid", "freeze_time_zone"),
    ] {
        let answer = order(&journey, action, fields).await;
        let mistakes = answer["mistakes"].as_array().unwrap_or_else(|| panic!("{answer}"));
        assert!(mistakes.iter().any(|one| one["code"] == code && one["field"] == field), "{code} {field}: {answer}");
        assert_eq!(answer["problems"].as_array().map(Vec::len), Some(mistakes.len()), "{answer}");
    }
}

#[tokio::test]
async fn an_event_without_a_known_action_is_refused() {
    let journey = Journey::new().await;
    let before = journey.world.snapshot().await;
    for event in [
        json!(null),
        json!([]),
        json!("status"),
        json!({}),
        json!({ "action": 7 }),
        json!({ "action": "x".repeat(10_000) }),
        json!({ "action": "drop" }),
    ] {
        let answer = ask(&journey, event.clone()).await;
        assert_eq!(answer["outcome"], "refused", "{answer}");
        let problem = answer["problems"][0].as_str().expect("a problem");
        assert!(problem.contains("set_partition") && problem.contains("round"), "the known actions are named: {problem}");
        assert!(answer.to_string().len() < 2_000, "a hostile event is not repeated");
    }
    assert_eq!(journey.world.snapshot().await, before);
}

#[tokio::test]
async fn null_counts_as_missing_unless_it_removes_a_setting() {
    let journey = Journey::new().await;
    let paused = order(&journey, "pause", json!({ "partition": "default", "all": false, "until": null, "dry_run": null })).await;
    assert_eq!(paused["outcome"], "done", "{paused}");

    let capacity = async |fields: Value| order(&journey, "set_target", fields).await["after"]["capacity"].clone();
    assert_eq!(capacity(json!({ "target_key": "db", "capacity": 3 })).await, 3);
    assert_eq!(capacity(json!({ "target_key": "db", "closed": true })).await, 3);
    assert_eq!(capacity(json!({ "target_key": "db", "capacity": null })).await, Value::Null);

    let labels = async |fields: Value| order(&journey, "set_partition", fields).await["after"]["labels"].clone();
    assert_eq!(labels(json!({ "partition": "default", "labels": "bot", "require_rules": null, "max_bytes": null })).await, json!(["bot"]));
    assert_eq!(labels(json!({ "partition": "default", "labels": null })).await, json!([]));
}

#[tokio::test]
async fn every_writing_action_needs_a_signature_and_refuses_an_unknown_field() {
    let journey = Journey::new().await;
    let before = journey.world.snapshot().await;
    for (action, _) in ops::ACTIONS.iter().filter(|(_, kind)| *kind == ops::Kind::Writes) {
        for (mut event, problem) in [
            (json!({ "reason": "why" }), "actor is missing"),
            (json!({ "actor": "ann" }), "reason is missing"),
            (json!({ "actor": "two words", "reason": "why" }), "principal"),
            (json!({ "actor": "ann", "reason": "why", "dry_run": "no" }), "dry_run must be true or false"),
            (json!({ "actor": "ann", "reason": "why", "partition": "default", "an_unknown": 1 }), "an_unknown"),
        ] {
            event["action"] = json!(action);
            let answer = ask(&journey, event).await;
            assert_eq!((&answer["action"], &answer["outcome"]), (&json!(action), &json!("refused")));
            assert!(answer["problems"].to_string().contains(problem), "{action} does not say {problem}: {answer}");
        }
    }
    let answer = ask(&journey, json!({ "action": "purge", "actor": "ann", "reason": "x".repeat(256) })).await;
    assert!(answer["problems"][0].as_str().expect("a problem").contains("1 to 255"), "{answer}");
    assert_eq!(journey.world.snapshot().await, before);
}

#[tokio::test]
async fn every_sample_event_is_accepted() {
    let journey = Journey::new().await;
    let mut samples = Vec::new();
    for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../events")).expect("the sample events") {
        let path = entry.expect("an entry").path();
        if path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("ops-")) {
            samples.push(path);
        }
    }
    assert!(!samples.is_empty(), "there are no sample events");
    samples.sort();
    for path in samples {
        let event = serde_json::from_slice(&std::fs::read(&path).expect("a sample")).expect("JSON");
        let answer = ask(&journey, event).await;
        assert!(answer["action"].is_string() && answer["problems"].is_null(), "{}: {answer}", path.display());
    }
}
