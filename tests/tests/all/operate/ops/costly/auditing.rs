//! audit: names broken invariants, and pauses the rounds of their partitions.

mod slow;

use local::gitlab::{Fault, PipelinePlan};
use model::ids::{BatchId, Principal};
use model::state::FailCause;
use muster_tests::journey::Journey;
use muster_tests::{World, begin_fail, fail, grant, succeed};
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::audit::INVARIANTS;
use shared::transactions::command::Command;
use shared::transactions::operate::pause::{Pause, Rounds};

use crate::operate::ops::said::Said;
use crate::operate::ops::{already, order, rehearsed_then_done};

/// Two partitions with merged, failed, waiting and claimed requests; the target of the first is counted.
async fn eventful() -> Journey {
    let world = World::new().await.with_partition("other").await.with_target("db", "default", Some(50)).await;
    let world = world.with_target("elsewhere", "other", None).await;
    world.admitted(grant("merged", "db")).await;
    let _ = world.run(&succeed(world.claimed("round-1").await, "settler")).await;
    world.admitted(grant("rejected", "db")).await;
    let batch = world.claimed("round-2").await;
    let _ = world.run(&begin_fail(batch, FailCause::Rejected)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    world.admitted(grant("member", "db")).await;
    world.claimed("round-3").await;
    world.admitted(grant("waiting", "db")).await;
    world.admitted(grant("waiting", "elsewhere")).await;
    world.assert_invariants().await;
    Journey::with_world(world).await
}

/// A corruption, the expected invariant, SQL for the expected id, and the partitions to pause.
type Corruption = (&'static str, &'static str, &'static str, &'static [&'static str]);

const BOTH: &[&str] = &["default", "other"];
const ONE: &[&str] = &["default"];

const CORRUPTIONS: &[Corruption] = &[
    (
        "INSERT INTO merge_batch_member (batch_id, operation_id, position, outcome, evidence) \
             SELECT (SELECT id FROM merge_batch WHERE status = 2), operation_id, 9, NULL, NULL FROM merge_batch_member WHERE outcome IS NULL",
        "I2.open",
        "SELECT CONCAT(operation_id) FROM operation WHERE subject_id = 'member'",
        ONE,
    ),
    (
        "INSERT INTO merge_batch_member (batch_id, operation_id, position, outcome, evidence) \
             SELECT (SELECT id FROM merge_batch WHERE status = 3), operation_id, 9, 1, NULL FROM merge_batch_member WHERE outcome = 1",
        "I2.merged",
        "SELECT CONCAT(operation_id) FROM operation WHERE subject_id = 'merged'",
        ONE,
    ),
    (
        "DELETE FROM merge_batch_member WHERE outcome IS NULL",
        "I2.row",
        "SELECT CONCAT(operation_id) FROM operation WHERE subject_id = 'member'",
        ONE,
    ),
    (
        "UPDATE idempotency_record SET principal = 'somebody-else', request_key = 'nobody-knows' LIMIT 1",
        "I4.whole",
        "SELECT CONCAT(principal, ' ', request_key) FROM idempotency_record WHERE principal = 'somebody-else'",
        BOTH,
    ),
    (
        "INSERT INTO idempotency_record (principal, request_key, payload_hash, operation_id, expires_at) \
         SELECT i.principal, 'another', i.payload_hash, i.operation_id, i.expires_at FROM idempotency_record i \
         JOIN operation o USING (operation_id) WHERE o.subject_id = 'merged'",
        "I4.once",
        "SELECT CONCAT(operation_id) FROM operation WHERE subject_id = 'merged'",
        ONE,
    ),
    (
        "DELETE FROM binding WHERE target_key = 'elsewhere'",
        "I5.held",
        "SELECT CONCAT(operation_id) FROM operation WHERE target_key = 'elsewhere'",
        &["other"],
    ),
    ("UPDATE binding SET status = 6 WHERE subject_id = 'merged'", "I5.state", "SELECT 'merged db'", ONE),
    ("UPDATE binding SET granted_by_operation_id = REPEAT('0', 36) WHERE subject_id = 'merged'", "I5.granted", "SELECT 'merged db'", ONE),
    ("DELETE FROM binding_history WHERE subject_id = 'merged' AND to_status = 2", "I5.history", "SELECT 'merged db'", ONE),
    (
        "UPDATE merge_batch_member SET outcome = NULL WHERE outcome = 1",
        "I6",
        "SELECT CONCAT(b.id, ' ', o.operation_id) FROM operation o JOIN merge_batch b ON b.id = o.batch_id WHERE o.subject_id = 'merged'",
        ONE,
    ),
    (
        "UPDATE operation SET status = 4 WHERE subject_id = 'merged'",
        "I8.landed",
        "SELECT CONCAT(operation_id) FROM operation WHERE subject_id = 'merged'",
        ONE,
    ),
    (
        "UPDATE merge_batch SET status = 3 WHERE status = 2",
        "I8.merged",
        "SELECT CONCAT(operation_id) FROM operation WHERE subject_id = 'merged'",
        ONE,
    ),
    ("DELETE FROM outbox WHERE dedup_key LIKE 'batch.succeeded:%'", "I9.batch", "SELECT CONCAT(id) FROM merge_batch WHERE status = 2", ONE),
    (
        "DELETE r FROM merge_batch_request r JOIN operation o USING (operation_id) WHERE o.target_key = 'elsewhere'",
        "I11.waiting",
        "SELECT CONCAT(operation_id) FROM operation WHERE target_key = 'elsewhere'",
        &["other"],
    ),
    (
        "UPDATE merge_batch_member SET outcome = 2 WHERE outcome IS NULL",
        "I11.members",
        "SELECT CONCAT(id) FROM merge_batch WHERE status = 1",
        ONE,
    ),
    (
        "UPDATE merge_batch SET partition_key = 'other' WHERE status = 1",
        "I2.partition",
        "SELECT CONCAT(operation_id) FROM operation WHERE subject_id = 'member'",
        ONE,
    ),
    (
        "DELETE e FROM outbox e JOIN operation o ON e.dedup_key = CONCAT('request.admitted:', o.operation_id, ':1') WHERE o.target_key = 'elsewhere'",
        "I9.request",
        "SELECT CONCAT(operation_id) FROM operation WHERE target_key = 'elsewhere'",
        &["other"],
    ),
    (
        "UPDATE operation SET status = 2, batch_id = (SELECT MIN(id) FROM merge_batch) WHERE target_key = 'elsewhere'",
        "I11.in_batch",
        "SELECT CONCAT(operation_id) FROM operation WHERE target_key = 'elsewhere'",
        &["other"],
    ),
    (
        "UPDATE operation SET status = 6, settled_at = CURRENT_TIMESTAMP(6) WHERE target_key = 'elsewhere'",
        "I11.ended",
        "SELECT CONCAT(operation_id) FROM operation WHERE target_key = 'elsewhere'",
        &["other"],
    ),
    (
        "UPDATE target SET used = used + 1 WHERE target_key = 'db'",
        "seats",
        "SELECT CONCAT('db used ', used) FROM target WHERE target_key = 'db'",
        ONE,
    ),
    (
        "DELETE c FROM operation_content c JOIN operation o USING (operation_id) WHERE o.target_key = 'elsewhere'",
        "content",
        "SELECT CONCAT(operation_id) FROM operation WHERE target_key = 'elsewhere'",
        &["other"],
    ),
    (
        "DELETE FROM target WHERE target_key = 'elsewhere'",
        "orphans",
        "SELECT CONCAT('operation ', operation_id) FROM operation WHERE target_key = 'elsewhere'",
        &["other"],
    ),
];

fn breach<'a>(answer: &'a Value, invariant: &str) -> Option<&'a Value> {
    answer["breaches"].as_array().expect("breaches").iter().find(|one| one["invariant"] == invariant)
}

#[tokio::test]
async fn an_audit_without_findings_writes_nothing() {
    let journey = eventful().await;
    // No file of the accesses exists, which the first audit records.
    order(&journey, "audit", json!({})).await;
    let before = journey.world.snapshot().await;
    let answer = order(&journey, "audit", json!({})).await;
    assert_eq!((&answer["outcome"], &answer["breaches"], &answer["checked"]), (&json!("done"), &json!([]), &json!(INVARIANTS.len() + 3)));
    assert_eq!(answer["next"], Value::Null, "the whole history fits one look: {answer}");
    // A cursor of an earlier audit: requests are complete, and accesses continue from here.
    let rest = order(&journey, "audit", json!({ "after": "* merged" })).await;
    assert_eq!((&rest["outcome"], &rest["breaches"], &rest["next"]), (&json!("done"), &json!([]), &Value::Null), "{rest}");
    let wrong = order(&journey, "audit", json!({ "after": "yesterday" })).await;
    assert!(wrong["problems"][0].as_str().expect("a problem").contains("the `next` of an earlier audit's answer"), "{wrong}");
    assert_eq!(journey.world.snapshot().await, before);
    journey.world.sql("UPDATE target SET used = used + 1 WHERE target_key = 'db'", ()).await;
    let done = rehearsed_then_done(&journey, "audit", json!({})).await;
    assert_eq!((done["breaches"].as_array().map(Vec::len), &done["paused"]), (Some(1), &json!(["default"])), "{done}");
    let again = already(&journey, "audit", json!({})).await;
    assert_eq!(again["paused"], json!(["default"]), "it is reported for as long as it lasts: {again}");
}

#[tokio::test]
async fn an_audit_takes_over_the_pause_of_an_operator_and_keeps_its_reason() {
    let journey = eventful().await;
    order(&journey, "pause", json!({ "partition": "default", "except": "revokes" })).await;
    journey.world.sql("DELETE FROM target WHERE target_key = 'elsewhere'", ()).await;
    journey.world.sql("UPDATE target SET used = used + 1 WHERE target_key = 'db'", ()).await;
    let answer = order(&journey, "audit", json!({})).await;
    assert_eq!((&answer["outcome"], &answer["paused"]), (&json!("done"), &json!(["default", "other"])), "{answer}");
    let reason: String = journey.world.scalar("SELECT pause_reason FROM merge_partition WHERE partition_key = 'default'", ()).await;
    assert!(reason.starts_with("the audit found broken: ") && reason.ends_with("already paused: because of a test"), "{reason}");
    assert_eq!(order(&journey, "resume", json!({ "all": true })).await["resumed"], json!([]));
    assert_eq!(journey.world.count("merge_partition WHERE pause_reason IS NOT NULL AND pause_spares_revokes = 0").await, 2);
}

pub(super) async fn landed(journey: &Journey, subject: &str) -> BatchId {
    journey.world.admitted(grant(subject, "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Succeeded).await;
    batch
}

#[tokio::test]
async fn the_audit_compares_batches_with_the_forge() {
    let journey = Journey::new().await;
    let gone = landed(&journey, "alice").await;
    let before: String = journey.forge.git(&["rev-parse", "main"]).expect("git");
    let twice = landed(&journey, "bob").await;
    journey.world.admitted(grant("carol", "db")).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let active = journey.claimed().await;
    let answer = order(&journey, "audit", json!({})).await;
    assert_eq!((&answer["breaches"], &answer["forge"]["batches"]), (&json!([]), &json!(3)), "{answer}");
    assert_eq!((&answer["forge"]["unasked"], &answer["forge"]["next_before_batch"]), (&json!([]), &Value::Null), "{answer}");

    // I8: a person rewrote the target branch. The earlier batch is still on it.
    journey.forge.git(&["update-ref", "refs/heads/main", before.trim()]).expect("git");
    let answer = order(&journey, "audit", json!({ "dry_run": true })).await;
    let found = breach(&answer, "I8.forge").unwrap_or_else(|| panic!("{answer}"));
    assert_eq!((&found["ids"], answer["breaches"].as_array().map(Vec::len)), (&json!([twice]), Some(1)), "{answer}");
    let older = order(&journey, "audit", json!({ "before_batch": twice })).await;
    assert_eq!((&older["breaches"], &older["forge"]["batches"]), (&json!([]), &json!(2)), "the cursor goes into the past: {older}");

    // I9: the number of a merge request that does not exist on the forge.
    journey.world.sql("UPDATE merge_batch SET mr_iid = 77 WHERE id = ?", (active,)).await;
    let answer = order(&journey, "audit", json!({ "dry_run": true, "before_batch": twice })).await;
    assert_eq!(breach(&answer, "I9.forge").map(|found| &found["ids"]), Some(&json!([format!("{active} !77")])), "{answer}");

    // I8 in the other direction: a batch that failed by the database is on the branch, and no effect is left that would find it.
    journey.world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE batch_id = ? AND delivered_at IS NULL", (gone,)).await;
    let as_failed = "UPDATE merge_batch SET status = 3 WHERE id = ?";
    journey.world.sql(as_failed, (gone,)).await;
    let answer = order(&journey, "audit", json!({ "before_batch": twice })).await;
    assert_eq!(breach(&answer, "I8.forge").map(|found| &found["ids"]), Some(&json!([gone])), "{answer}");
    assert_eq!(answer["paused"], json!(["default"]), "{answer}");
}

#[tokio::test]
async fn an_ended_batch_with_an_open_merge_request_is_a_breach() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    order(&journey, "abort", json!({ "batch_id": batch })).await;
    let ended: i64 = journey.world.scalar("SELECT status FROM merge_batch WHERE id = ?", (batch,)).await;
    assert_eq!(ended, 3);
    journey.forge.reopen_as(1, "mallory").await.expect("it is closed");
    let answer = order(&journey, "audit", json!({ "dry_run": true })).await;
    assert_eq!(breach(&answer, "I7.forge").map(|found| &found["ids"]), Some(&json!([format!("{batch} !1")])), "{answer}");
    journey.forge.inject(Fault::rate_limited("GET", "/merge_requests", Some(60)));
    let answer = order(&journey, "audit", json!({})).await;
    assert_eq!((&answer["breaches"], &answer["outcome"]), (&json!([]), &json!("done")), "{answer}");
    assert!(answer["forge"]["unasked"][0].as_str().expect("what was not asked").contains("limits the rate of calls"), "{answer}");
}

/// Breaches that the keys prevent, after a person dropped the keys.
#[tokio::test]
async fn the_audit_reports_rows_that_a_missing_key_allowed() {
    let world = World::spare("keyless").await.with_partition("default").await;
    world.admitted(grant("alice", "db")).await;
    let first = world.claimed("round-1").await;
    let journey = Journey::with_world(world).await;
    journey.world.sql("ALTER TABLE merge_batch DROP KEY uk_active_slot, DROP KEY uk_partition_mr", ()).await;
    journey.world.sql("UPDATE merge_batch SET mr_iid = 1", ()).await;
    let columns = "partition_key, status, trigger_kind, requested_by, mr_iid";
    let copy =
        format!("INSERT INTO merge_batch ({columns}, claim_token) SELECT {columns}, REVERSE(claim_token) FROM merge_batch WHERE id = ?");
    journey.world.sql(&copy, (first,)).await;
    let second: u64 = journey.world.scalar("SELECT MAX(id) FROM merge_batch", ()).await;
    let answer = order(&journey, "audit", json!({})).await;
    for (invariant, id) in [("I1", "default".to_owned()), ("I7", second.to_string())] {
        assert_eq!(breach(&answer, invariant).map(|found| &found["ids"]), Some(&json!([id])), "{answer}");
    }
    assert_eq!(answer["paused"], json!(["default"]), "{answer}");
}

#[tokio::test]
async fn the_pause_of_an_audit_survives_the_pause_of_an_operator() {
    let journey = eventful().await;
    journey.world.sql("UPDATE target SET used = used + 1 WHERE target_key = 'db'", ()).await;
    assert_eq!(order(&journey, "audit", json!({})).await["paused"], json!(["default"]));
    let answer = already(&journey, "pause", json!({ "partition": "default", "except": "revokes" })).await;
    let reason = answer["after"]["paused"]["reason"].as_str();
    assert!(reason.is_some_and(|reason| reason.starts_with("the audit found broken: ")), "{answer}");
    assert_eq!(order(&journey, "resume", json!({ "all": true })).await["resumed"], json!([]));
}

#[tokio::test]
async fn each_fault_replaces_the_pause_before_it() {
    let journey = Journey::new().await;
    order(&journey, "pause", json!({ "partition": "default", "until": "2999-01-01T00:00:00Z", "except": "revokes" })).await;
    for fault in ["the pipeline failed", "other content was merged"] {
        let rounds = Rounds::Paused { until: None, spares_revokes: false };
        let command = Command::new("pause", Principal::muster(), fault);
        let _ = journey.world.run(&Pause { partition: muster_tests::partition_key("default"), rounds, command }).await;
        let answer = order(&journey, "resume", json!({ "all": true })).await;
        let pause = json!({ "reason": fault, "by": "muster", "until": null, "holds": true, "except": null, "cause": "fault" });
        assert_eq!(answer["after"]["default"], pause, "{answer}");
    }
}

#[tokio::test]
async fn the_words_of_a_reason_do_not_decide_the_cause_of_a_pause() {
    let journey = Journey::new().await;
    let pause = async |reason: &str| {
        let rounds = Rounds::Paused { until: None, spares_revokes: false };
        let command = Command::new("pause", muster_tests::principal("olga"), reason);
        let _ = journey.world.run(&Pause { partition: muster_tests::partition_key("default"), rounds, command }).await;
    };
    pause("the audit found broken links").await;
    assert_eq!(order(&journey, "resume", json!({ "all": true })).await["resumed"], json!(["default"]));
}
