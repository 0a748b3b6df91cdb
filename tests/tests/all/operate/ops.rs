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
    for (action, fields, code, field) in [
        ("set_rules", json!({ "partition": "default" }), "missing", "on"),
        ("pause", json!({ "until": "soon" }), "invalid", "until"),
        ("pause", json!({ "except": "grants" }), "invalid", "except"),
        ("pause", json!({ "all": "yes" }), "invalid", "all"),
        ("pause", json!({ "all": true, "partition": "default" }), "invalid", "all"),
        ("bind", json!({}), "missing", "sub"),
        ("bind", json!({ "sub": "a b" }), "invalid", "sub"),
        ("bind", json!({ "issuer": "x" }), "invalid", "issuer"),
        ("recover", json!({}), "missing", "to"),
        ("recover", json!({ "to": "nowhere" }), "invalid", "to"),
        ("abort", json!({}), "missing", "batch_id"),
        ("abort", json!({ "reason": null }), "missing", "reason"),
        ("set_target", json!({ "capacity": -1 }), "invalid", "capacity"),
        ("status", json!({ "on is missing": 1 }), "unknown", "on is missing"),
        ("nonsense", json!({}), "invalid", "action"),
        ("log", json!({ "since": "soon" }), "invalid", "since"),
        ("link", json!({ "other_names": [""] }), "invalid", "other_names"),
        ("get", json!({}), "missing", "path"),
        ("get", json!({ "path": "a.yaml" }), "missing", "at"),
        ("get", json!({ "path": "a.yaml", "at": 1 }), "invalid", "at"),
        ("get", json!({ "path": "a.yaml", "at": ["a"], "document": true }), "invalid", "document"),
        ("get", json!({ "path": "a.yaml", "at": ["a"], "format": "x" }), "invalid", "format"),
        ("split_partition", json!({ "from": "A B" }), "invalid", "from"),
        ("reset_sequence", json!({ "path": "../a" }), "invalid", "path"),
        ("split_partition", json!({}), "missing", "folders"),
        ("set_partition", json!({ "partition": "new" }), "missing", "project"),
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
async fn every_writing_action_lists_all_errors_of_its_event() {
    let journey = Journey::new().await;
    let before = journey.world.snapshot().await;
    let wrong = json!({
        "actor": "two words", "reason": "", "dry_run": "no", "partition": "!", "target_key": "..", "batch_id": "x", "operation_id": "y",
        "until": "tomorrow", "capacity": -1, "unheard_of": 1,
    });
    for (action, _) in ops::ACTIONS.iter().filter(|(_, kind)| *kind == ops::Kind::Writes) {
        let own: &[&str] = match *action {
            "set_partition" | "remove_partition" | "resume" | "trial" => &["partition"],
            "set_target" => &["target_key", "partition", "capacity"],
            "split_partition" => &["partition", "folders is missing"],
            "reset_sequence" => &["target_key", "path is missing"],
            "set_rules" => &["partition", "on is missing"],
            "pause" => &["partition", "until"],
            "abort" | "requeue" | "unblock" | "accept" | "reopen" => &["batch_id"],
            "withdraw" => &["operation_id"],
            "recover" => &["operation_id", "to is missing"],
            "adopt" => &["partition", "target_key"],
            "forget" => &["subject_id is missing"],
            _ => &[],
        };
        let mut event = wrong.clone();
        event["action"] = json!(action);
        let answer = ask(&journey, event).await;
        assert_eq!((&answer["action"], &answer["outcome"]), (&json!(action), &json!("refused")));
        let problems = answer["problems"].to_string();
        for part in ["principal", "reason", "dry_run", "unheard_of"].iter().chain(own) {
            assert!(problems.contains(part), "{action} does not name {part}: {problems}");
        }
        let answer = ask(&journey, json!({ "action": action })).await;
        let problems = answer["problems"].to_string();
        assert!(problems.contains("actor is missing") && problems.contains("reason is missing"), "{problems}");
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
