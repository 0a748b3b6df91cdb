//! why: for each state, what holds a request, what must happen next, and since when.

use std::time::Duration;

use adapters::forge::{ForgeKind, ForgeOptions};
use local::gitlab::PipelinePlan;
use model::ids::{BatchId, OperationId};
use model::state::FailCause;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::{World, begin_fail, block, fail, grant, record_merge_request, revoke, succeed, withdraw};
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::transactions::settle::rearm::{Rearm, RearmOutcome, RepeatedEffect};

use super::{ask, order};

async fn why(journey: &Journey, what: Value) -> Value {
    let mut event = what;
    event["action"] = json!("why");
    let answer = ask(journey, event).await;
    assert_eq!(answer["outcome"], "done", "{answer}");
    answer["why"].clone()
}

/// Compares the code, a part of the reason, and a part of the next step. If it has not ended, it must have a holder and a time.
async fn assert_why(journey: &Journey, what: Value, code: &str, reason: &str, next: &str) -> Value {
    let before = journey.world.snapshot().await;
    let why = why(journey, what).await;
    assert_eq!(why["code"], code, "{why}");
    assert!(why["reason"].as_str().expect("a reason").contains(reason), "{why}");
    assert!(why["next"].as_str().expect("what comes next").contains(next), "{why}");
    assert!(why["since"].as_str().expect("a time").ends_with('Z'), "{why}");
    assert_eq!(why["holder"].is_null(), code == "ended", "{why}");
    assert_eq!(journey.world.snapshot().await, before, "a question wrote something");
    why
}

fn of(operation: &OperationId) -> Value {
    json!({ "operation_id": operation })
}

async fn two_waiting() -> (Journey, OperationId, OperationId) {
    let journey = Journey::with_world(World::with_waiting(2).await).await;
    let [first, second] = [0, 1].map(|at| journey.world.waiting[at].clone());
    (journey, first, second)
}

#[tokio::test]
async fn why_explains_what_a_request_waits_for() {
    let (journey, first, second) = two_waiting().await;
    let sql = async |sql: &str| journey.world.sql(sql, ()).await;
    assert_why(&journey, of(&first), "next_round", "the next round takes the request", "muster round --partition default").await;
    sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6)").await;
    assert_why(&journey, of(&first), "next_round", "the partition was closed at", "round").await;
    sql("UPDATE merge_partition SET closed_at = NULL, min_requests = 5").await;
    assert_why(&journey, of(&second), "held_back", "waiting now: 2", "or at 20").await;
    sql("UPDATE merge_partition SET min_requests = 1, max_requests = 1").await;
    assert_why(&journey, of(&second), "behind_others", "its place is 2", "then a round takes this one").await;
    sql("UPDATE merge_partition SET max_requests = 100").await;
    let path = "INSERT INTO request_path (operation_id, path, partition_key, deletes) SELECT ?, path, partition_key, 0 FROM request_path WHERE operation_id = ?";
    journey.world.sql(path, (&second, &first)).await;
    let why = assert_why(&journey, of(&second), "path_conflict", "access/db/subject-1.json", "the earlier request ends").await;
    assert_eq!(why["holder"]["operation_id"], json!(first));
    journey.world.sql("DELETE FROM request_path WHERE operation_id = ? AND path LIKE '%subject-1%'", (&second,)).await;
    journey.world.sql("UPDATE merge_batch_request SET suspect_of = 7, peer_limit = 1 WHERE operation_id = ?", (&first,)).await;
    assert_why(&journey, of(&second), "other_turn", "the next round takes suspects", "may take this request").await;
    sql("UPDATE merge_batch_request SET suspect_of = NULL, peer_limit = NULL").await;
    order(&journey, "pause", json!({ "partition": "default" })).await;
    assert_why(&journey, of(&first), "paused", "because of a test", "muster resume --partition default").await;
    order(&journey, "resume", json!({ "partition": "default" })).await;
    sql("UPDATE merge_batch_request SET created_at = CURRENT_TIMESTAMP(6) + INTERVAL 1 HOUR").await;
    assert_why(&journey, of(&first), "same_instant", "admitted at this moment", "the next round").await;
    sql("UPDATE merge_batch_request SET expires_at = CURRENT_TIMESTAMP(6) - INTERVAL 1 HOUR").await;
    assert_why(&journey, of(&first), "expired", "expired before a round took it", "the next sweep rejects it").await;
}

#[tokio::test]
async fn a_revoke_does_not_wait_for_a_pause_that_spares_it() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    let _ = journey.world.run(&succeed(journey.world.claimed("token-1").await, "settler")).await;
    let leaver = journey.world.admitted(revoke("alice", "db")).await;
    let joiner = journey.world.admitted(grant("bob", "db")).await;
    order(&journey, "pause", json!({ "partition": "default", "except": "revokes" })).await;
    assert_why(&journey, of(&leaver), "next_round", "the next round takes the request", "round").await;
    assert_why(&journey, of(&joiner), "paused", "because of a test", "muster resume --partition default").await;
    assert_eq!(order(&journey, "plan", json!({ "partition": "default" })).await["plan"]["outcome"], "would_claim");
}

#[tokio::test]
async fn why_explains_what_an_active_batch_waits_for() {
    let (journey, first, _) = two_waiting().await;
    let batch = journey.world.claimed("token-1").await;
    let late = journey.world.admitted(grant("late", "db")).await;
    let held = assert_why(&journey, of(&late), "slot_occupied", "has no merge request yet", "Muster opens its merge request").await;
    assert_eq!(held["holder"]["batch_id"], json!(batch));
    let member = assert_why(&journey, of(&first), "not_started", "has no merge request yet", "fails and its requests wait again").await;
    assert_eq!((&member["status"], &member["holder"]["batch_id"]), (&json!("IN_BATCH"), &json!(batch)));
    journey.world.sql("UPDATE outbox SET attempts = 3, last_error = 'the forge is down' WHERE kind = 'open_merge_request'", ()).await;
    let why =
        assert_why(&journey, json!({ "batch_id": batch }), "not_started", "3 attempts failed", "Muster opens its merge request").await;
    assert_eq!(why["pending"][0]["last_error"], "the forge is down", "{why}");
    let _ = journey.world.run(&withdraw(&first)).await;
    assert_why(&journey, of(&first), "not_started", "the forge is down", "its requester withdrew it").await;
    let _ = journey.world.run(&record_merge_request(batch, 5)).await;
    journey.world.sql("UPDATE merge_batch SET step = 'pipeline_manual'", ()).await;
    assert_why(&journey, of(&first), "merge_request_open", "now its pipeline waits for a manual job: http", "starts the manual job").await;
    let _ = journey.world.run(&block(batch)).await;
    let blocked = assert_why(&journey, json!({ "batch_id": batch }), "blocked", "the forge failed five times", "muster unblock").await;
    assert_eq!(blocked["holder"], "an operator");
    assert_why(&journey, of(&late), "slot_occupied", "is blocked", "unblock").await;
    let _ = journey.world.run(&begin_fail(batch, FailCause::Rejected)).await;
    let failing =
        assert_why(&journey, json!({ "batch_id": batch }), "failing", "Muster is closing it", "withdraws its merge request").await;
    assert!(failing["pending"].as_array().expect("effects").iter().any(|one| one["kind"] == "withdraw_merge_request"), "{failing}");
    let _ = journey.world.run(&fail(batch, "settler")).await;
    assert_why(&journey, json!({ "batch_id": batch }), "ended", "has ended: ", "nothing").await;
}

#[tokio::test]
async fn later_writes_do_not_change_the_age_of_a_pause_or_a_blocked_batch() {
    let (journey, first, second) = two_waiting().await;
    order(&journey, "pause", json!({ "partition": "default" })).await;
    let paused = why(&journey, of(&first)).await;
    order(&journey, "set_partition", json!({ "partition": "default", "max_requests": 7 })).await;
    order(&journey, "pause", json!({ "partition": "default", "until": "2099-01-01T00:00:00Z" })).await;
    let still = why(&journey, of(&second)).await;
    assert!(still["next"].as_str().expect("what comes next").contains("it ends at 2099"), "{still}");
    assert_eq!(still["since"], paused["since"], "the same pause with another end");
    order(&journey, "resume", json!({ "partition": "default" })).await;
    order(&journey, "pause", json!({ "partition": "default" })).await;
    assert_ne!(why(&journey, of(&first)).await["since"], paused["since"], "another pause");
    order(&journey, "resume", json!({ "partition": "default" })).await;

    let batch = journey.world.claimed("token-1").await;
    let _ = journey.world.run(&record_merge_request(batch, 5)).await;
    let _ = journey.world.run(&block(batch)).await;
    journey.world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6)", ()).await;
    let blocked = why(&journey, json!({ "batch_id": batch })).await;
    let again = journey.world.run(&Rearm { batch, effect: RepeatedEffect::Disarm }).await;
    assert_eq!(again, RearmOutcome::Rearmed);
    assert_eq!(why(&journey, json!({ "batch_id": batch })).await["since"], blocked["since"]);
}

async fn convict(journey: &Journey, batch: BatchId) {
    let _ = journey.world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = journey.world.run(&fail(batch, "settler")).await;
}

#[tokio::test]
async fn why_explains_failed_and_ended_requests() {
    let journey = Journey::new().await;
    let granted = journey.world.admitted(grant("alice", "db")).await;
    let batch = journey.world.claimed("token-1").await;
    let _ = journey.world.run(&succeed(batch, "settler")).await;
    assert_why(&journey, of(&granted), "ended", "the target branch has its change", "nothing").await;
    assert_why(&journey, json!({ "batch_id": batch }), "ended", "has ended", "nothing").await;
    let taken_back = journey.world.admitted(revoke("alice", "db")).await;
    convict(&journey, journey.world.claimed("token-2").await).await;
    assert_why(&journey, of(&taken_back), "failed", "the pipeline failed", "leave the access as it was").await;
    let bob = journey.world.admitted(grant("bob", "db")).await;
    convict(&journey, journey.world.claimed("token-3").await).await;
    assert_why(&journey, of(&bob), "failed", "the pipeline failed", "free its seat").await;
    let _ = journey.world.run(&withdraw(&bob)).await;
    assert_why(&journey, of(&bob), "closing", "its requester withdrew it", "Muster closes the request").await;
    let answer = ask(&journey, json!({ "action": "why", "operation_id": OperationId::new() })).await;
    assert!(answer["reason"].as_str().expect("a reason").contains("there is no request"), "{answer}");
    for event in [json!({ "action": "why" }), json!({ "action": "why", "batch_id": 1, "operation_id": bob })] {
        let answer = ask(&journey, event).await;
        assert!(answer["problems"][0].as_str().expect("a problem").contains("either batch_id or operation_id"), "{answer}");
    }
}

#[tokio::test]
async fn a_plan_shows_the_requests_and_changes_of_the_next_round() {
    let journey = Journey::new().await;
    journey.world.admitted(grant("alice", "db")).await;
    journey.world.admitted(grant("carol", "db")).await;
    let batch = journey.claimed().await;
    journey.settle_until(batch, pipeline::settlement::Progress::Succeeded).await;
    journey.world.admitted(revoke("alice", "db")).await;
    journey.world.admitted(muster_tests::with_role("carol", "db", "admin")).await;
    let bob = journey.world.admitted(grant("bob", "db")).await;
    let misfit = json!([{ "path": "access/db/carol.json.d", "content": "x", "base": "0".repeat(64) }]);
    let dave = json!({ "subject_id": "dave", "target_key": "db", "action": "grant", "change": { "files": misfit } });
    let dave = journey.world.admitted(muster_tests::request(&dave)).await;
    let before = journey.world.snapshot().await;
    let answer = ask(&journey, json!({ "action": "plan", "partition": "default" })).await;
    assert_eq!(journey.world.snapshot().await, before, "a plan wrote something");
    let plan = &answer["plan"];
    assert_eq!((&plan["outcome"], plan["members"].as_array().map(Vec::len)), (&json!("would_claim"), Some(4)), "{answer}");
    assert_eq!(plan["members"][2]["operation_id"], json!(bob), "{answer}");
    assert!(plan["bytes"].as_u64().expect("bytes") > 0 && plan["members"][0]["files"] == 1, "{answer}");
    let changes = &plan["changes"];
    assert_eq!(changes["created"], json!(["access/db/bob.json"]), "{answer}");
    assert_eq!(changes["updated"], json!(["access/db/carol.json"]), "{answer}");
    assert_eq!(changes["deleted"], json!(["access/db/alice.json"]), "{answer}");
    let rejected = &changes["rejected"][0];
    assert_eq!((&rejected["operation_id"], &rejected["code"]), (&json!(dave), &json!("base_mismatch")), "{answer}");
    order(&journey, "pause", json!({ "partition": "default" })).await;
    let plan = ask(&journey, json!({ "action": "plan", "partition": "default" })).await["plan"].clone();
    assert_eq!(
        (&plan["outcome"], plan["members"].as_array().map(Vec::len)),
        (&json!("paused"), Some(4)),
        "it is reported before it is resumed"
    );
    order(&journey, "resume", json!({ "partition": "default" })).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.world.claimed("token-9").await;
    let plan = ask(&journey, json!({ "action": "plan", "partition": "default" })).await["plan"].clone();
    assert_eq!((&plan["outcome"], &plan["batch_id"], &plan["changes"]), (&json!("slot_occupied"), &json!(batch), &Value::Null));
    let answer = ask(&journey, json!({ "action": "plan", "partition": "nowhere" })).await;
    assert!(answer["reason"].as_str().expect("a reason").contains("there is no partition"), "{answer}");
}

#[tokio::test]
async fn why_uses_the_words_of_gitea_and_says_that_muster_merges() {
    let (journey, first, _) = two_waiting().await;
    // These explanations come from the database, so no Gitea must answer.
    let limit = Duration::from_secs(1);
    let options =
        ForgeOptions { base_url: journey.forge.url(), token: "unused".into(), connect_timeout: limit, call_timeout: limit, probe: None };
    let Relay { store, outbound, .. } = journey.runner(|_| ());
    let relay = Relay { store, outbound, forge: ForgeKind::Gitea.client(options).expect("valid options") };
    let says = async |expected: &str| {
        let answer =
            ops::handle(&relay, json!({ "action": "why", "operation_id": first }), stop_at()).await.expect("an answer").to_string();
        assert!(answer.contains(expected) && !answer.contains("merge request") && !answer.contains("forge merges"), "{answer}");
    };
    let batch = journey.world.claimed("token-1").await;
    says("has no pull request yet").await;
    let _ = journey.world.run(&record_merge_request(batch, 12)).await;
    for (step, expected) in [
        ("pipeline_underway", "its pipeline is running"),
        ("pipeline_absent", "never merges without them"),
        ("pipeline_passed", "Muster merges it"),
        ("waits_for_approval", "and then Muster merges it"),
        ("merging", "up to 2 minutes"),
        ("conflict_suspected", "if the conflict stays"),
    ] {
        journey.world.sql("UPDATE merge_batch SET step = ?", (step,)).await;
        says(expected).await;
    }
    let _ = journey.world.run(&begin_fail(batch, FailCause::Content)).await;
    says("withdraws its pull request").await;
}
