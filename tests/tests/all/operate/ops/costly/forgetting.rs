//! forget: a person's name leaves every table, and nothing else changes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use api::ops::persons::ForgottenRows;
use model::ids::{OperationId, Principal};
use model::request::Request;
use model::state::{FailCause, OwnerVerdict};
use muster_tests::deadline::within;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::probes::{At, Pause};
use muster_tests::{
    Admit, World, admit, begin_fail, claim, expire, fail, grant, grant_of_file, key, principal, request, revoke, set, subject, succeed,
    withdraw,
};
use serde_json::{Value, json};
use shared::transactions::access::forget::rows::{ForgetRows, ForgetRowsOutcome, TablePosition};
use shared::transactions::access::forget::{EndForgetting, EndForgettingOutcome, Forget, forgotten};
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::admit::withdraw::{Withdraw, WithdrawOutcome};
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::settle::begin_fail::BeginFail;

use crate::operate::ops::{already, ask, order, refused, rehearsed_then_done};

const ZARA: &str = "Zara.Quill@example.com";
/// Part of the person's name. No other text of the tests contains it, in any letter case.
const RARE: &str = "quill";

async fn admitted(world: &World, by: &str, key_text: &str, request: Request) -> OperationId {
    let transaction = Admit { principal: principal(by), key: key(key_text), ..admit(request) };
    match world.run(&transaction).await {
        AdmitOutcome::Admitted(admission) => admission.operation,
        other => panic!("not admitted: {other:?}"),
    }
}

async fn deliver_all(world: &World) {
    world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
}

async fn land(world: &World, token: &str) {
    let _ = world.run(&succeed(world.claimed(token).await, "settler")).await;
}

async fn reject(world: &World, token: &str) {
    let batch = world.claimed(token).await;
    let message = format!("{ZARA} closed the merge request");
    let _ = world.run(&BeginFail { message, ..begin_fail(batch, FailCause::Rejected) }).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

/// An access that has ended.
async fn ended_access(world: &World) {
    world.admitted(grant(ZARA, "db")).await;
    land(world, "grants").await;
    world.admitted(revoke(ZARA, "db")).await;
    land(world, "revokes").await;
    deliver_all(world).await;
}

/// Every column that holds the text, in any letter case: `operation.subject_id`.
pub(crate) async fn columns_with(world: &World, text: &str) -> Vec<String> {
    let all = "SELECT CONCAT(c.table_name), CONCAT(c.column_name) FROM information_schema.columns c \
        JOIN information_schema.tables t ON t.table_schema = c.table_schema AND t.table_name = c.table_name AND t.table_type = 'BASE TABLE' \
        WHERE c.table_schema = DATABASE()";
    let mut found = Vec::new();
    for (table, column) in world.rows::<(String, String)>(all, ()).await {
        let holds = format!("{table} WHERE CONVERT({column} USING utf8mb4) COLLATE utf8mb4_general_ci LIKE '%{text}%'");
        if world.count(&holds).await > 0 {
            found.push(format!("{table}.{column}"));
        }
    }
    found.sort();
    found
}

/// The person in every role that a history can have.
async fn history(journey: &Journey) {
    let world = &journey.world;
    let attributes = json!({ "subject_id": ZARA, "target_key": "db", "action": "grant", "attributes": { "mail": ZARA, "role": "admin" } });
    admitted(world, "hr@example.com", "joins-zara.quill@example.com", request(&attributes)).await;
    land(world, "1").await;
    admitted(world, "hr@example.com", "leaves", revoke(&ZARA.to_uppercase(), "db")).await;
    land(world, "2").await;
    admitted(world, ZARA, "k", grant_of_file(ZARA, "files", "access/files/quill.txt", "Zara.Quill@example.com\n")).await;
    reject(world, "3").await;
    let withdrawn = admitted(world, ZARA, "k-2", grant(ZARA, "withdrawn")).await;
    let _ = world.run(&Withdraw { actor: principal(ZARA), ..withdraw(&withdrawn) }).await;
    let expired = json!({ "subject_id": ZARA, "target_key": "late", "action": "grant", "expires_at": "2099-01-01T00:00:00Z" });
    let expired = admitted(world, "hr@example.com", "late", request(&expired)).await;
    world.sql("UPDATE operation SET expires_at = CURRENT_TIMESTAMP(6) WHERE operation_id = ?", (&expired,)).await;
    assert_eq!(world.run(&expire(&expired)).await, WithdrawOutcome::Withdrawn);
    // Convicted by a pipeline whose log names her, and closed by an operator.
    let failed = admitted(world, "hr@example.com", "failed", grant(ZARA, "failed")).await;
    let batch = match world.run(&Claim { requested_by: principal(ZARA), ..claim("4") }).await {
        ClaimOutcome::Claimed { batch, .. } => batch,
        other => panic!("not claimed: {other:?}"),
    };
    let message = "lint: zara.quill@example.com is no employee".to_owned();
    let _ = world.run(&BeginFail { message, ..begin_fail(batch, FailCause::Content) }).await;
    let _ = world.run(&fail(batch, "settler")).await;
    let closed = order(journey, "recover", json!({ "operation_id": failed, "to": "closed" })).await;
    assert_eq!(closed["outcome"], "done", "{closed}");
    // Requests for other persons name her as the requester, the approver and the operator, and in a file of a request that has ended.
    let approved =
        json!({ "subject_id": "bob", "target_key": "db", "action": "grant", "approval_ref": "by ZARA.QUILL@example.com, CHG-1" });
    admitted(world, ZARA, "for-bob", request(&approved)).await;
    land(world, "5").await;
    let manager = json!({ "subject_id": "carol", "target_key": "db", "action": "grant", "attributes": { "manager": ZARA } });
    let carols = admitted(world, "hr@example.com", "for-carol", request(&manager)).await;
    let _ = world.run(&withdraw(&carols)).await;
    let pause = json!({ "action": "pause", "partition": "idle", "actor": ZARA, "reason": "the audit found broken links of Zara.Quill@example.com today" });
    assert_eq!(ask(journey, pause).await["outcome"], "done");
    world.sql("UPDATE outbox SET last_error = 'no address for zara.quill@example.com' LIMIT 1", ()).await;
    deliver_all(world).await;
}

#[tokio::test]
async fn forget_removes_a_name_from_all_tables_and_changes_no_other_row() {
    let journey = Journey::with_world(World::new().await.with_partition("idle").await).await;
    let world = &journey.world;
    history(&journey).await;
    world.assert_invariants().await;
    let before = columns_with(world, RARE).await;
    for column in [
        "audit_record.actor",
        "audit_record.after_state",
        "audit_record.reason",
        "binding.subject_id",
        "binding_history.actor",
        "binding_history.subject_id",
        "idempotency_record.principal",
        "idempotency_record.request_key",
        "merge_batch.message",
        "merge_batch.requested_by",
        "merge_batch_member.evidence",
        "merge_batch_request.requested_by",
        "merge_partition.pause_by",
        "merge_partition.pause_reason",
        "operation.approval_ref",
        "operation.message",
        "operation.requested_by",
        "operation.subject_id",
        "operation_content.content",
        "outbox.last_error",
        "outbox.payload",
        "request_path.path",
        "spelling.folded",
        "spelling.spelled",
    ] {
        assert!(before.contains(&column.to_owned()), "the history has no name in {column}: {before:?}");
    }
    let hers: Vec<(String,)> = world.rows("SELECT operation_id FROM operation WHERE subject_id = ?", (ZARA,)).await;
    // `forget` also deletes the content of carol's ended request, because the content names her.
    let naming: Vec<(String,)> = world.rows("SELECT operation_id FROM operation WHERE subject_id = 'carol'", ()).await;
    let concerns_her = |line: &str| line.to_lowercase().contains(RARE) || hers.iter().chain(&naming).any(|(id,)| line.contains(id));
    let others = |snapshot: String| snapshot.lines().filter(|line| !concerns_her(line)).map(str::to_owned).collect::<BTreeSet<String>>();
    let others_before = others(world.snapshot().await);

    let done = rehearsed_then_done(&journey, "forget", json!({ "subject_id": "zara.quill@EXAMPLE.com" })).await;
    assert_eq!((&done["next"], &done["kept"]), (&Value::Null, &json!([])), "{done}");
    assert_eq!(columns_with(world, RARE).await, Vec::<String>::new());
    let gone: Vec<String> = others_before.difference(&others(world.snapshot().await)).cloned().collect();
    assert_eq!(gone, Vec::<String>::new(), "rows of other persons changed");
    let idle = shared::read::partitions::partition(&world.store(), &muster_tests::partition_key("idle")).await.expect("an answer");
    assert!(!idle.and_then(|idle| idle.pause).expect("a pause").cause.is_fault(), "the pause has lost its cause");

    // The rows still belong together, and the record of the order names the pseudonym.
    let pseudonym = done["after"]["pseudonym"].as_str().expect("a pseudonym");
    assert!(pseudonym.len() == 22 && pseudonym.starts_with("forgotten-"), "{pseudonym}");
    assert_eq!(world.count(&format!("binding WHERE subject_id = '{pseudonym}'")).await, 5);
    assert_eq!(world.count(&format!("operation WHERE subject_id = '{pseudonym}'")).await, hers.len() as u64);
    assert_eq!(world.count(&format!("operation WHERE subject_id = 'bob' AND requested_by = '{pseudonym}'")).await, 1);
    let reason: String = world.scalar("SELECT approval_ref FROM operation WHERE subject_id = 'bob'", ()).await;
    assert_eq!(reason, format!("by {pseudonym}, CHG-1"));
    assert_eq!(world.count("operation WHERE subject_id = 'carol' AND status = 6").await, 1);
    assert_eq!(world.count(&format!("audit_record WHERE action = 'forget' AND after_state LIKE '%{pseudonym}%'")).await, 1);
    world.assert_invariants().await;
    assert_eq!(ask(&journey, json!({ "action": "audit", "actor": "ann", "reason": "a look" })).await["breaches"], json!([]));

    // A person who comes back after `forget` is a new person.
    already(&journey, "forget", json!({ "subject_id": ZARA })).await;
    world.admitted(grant(ZARA, "db")).await;
    assert_eq!(journey.binding_of(ZARA, "db").await, "APPLYING");
    world.assert_invariants().await;
}

/// The sum of all calls of one order. Each call ends at the given time.
async fn forgotten_rows(journey: &Journey, dry_run: bool, end: fn() -> Instant) -> ForgottenRows {
    let mut sum = ForgottenRows::default();
    loop {
        let event = muster_tests::journey::order("forget", json!({ "subject_id": ZARA, "dry_run": dry_run, "after": sum.next }));
        let answer = ops::handle(&journey.relay, event, end()).await.expect("the database answers");
        assert_eq!(answer["outcome"], if dry_run { "dry_run" } else { "done" }, "{answer}");
        let part: ForgottenRows = serde_json::from_value(answer).expect("an answer of forget");
        sum.add(part.tally, part.kept);
        sum.next = part.next;
        if sum.next.is_none() {
            return sum;
        }
    }
}

#[tokio::test]
async fn forget_and_its_dry_run_count_each_changed_row_once() {
    const LOGIN: &str = "zq-gh";
    const RULES: &str =
        "rules: [{name: all, actions: change, targets: '*', subjects: '*', paths: 'access/apps/*', callers: 'person:ann', approvers: bob}]";
    for end in [stop_at, Instant::now] {
        let journey = Journey::with_world(World::new().await.with_partition("idle").await).await;
        let world = &journey.world;
        history(&journey).await;
        // These requests have both names. The change has the login in its path.
        admitted(world, ZARA, "mail", set(LOGIN, &[(ZARA, "owner")])).await;
        let deputy = json!({ "subject_id": "dan", "target_key": "db", "action": "grant", "attributes": { "deputy": [ZARA, LOGIN] } });
        let dans = admitted(world, LOGIN, "for-dan", request(&deputy)).await;
        land(world, "6").await;
        world.set_rules(RULES).await;
        let proposal = world.proposed(&muster_tests::rules::person("ann"), set(ZARA, &[("login", LOGIN)])).await;
        let _ = world.run(&world.decision(&proposal, "bob", OwnerVerdict::Deny).await).await;
        assert_eq!(order(&journey, "link", json!({ "subject_id": ZARA, "other_names": [LOGIN] })).await["outcome"], "done");
        deliver_all(world).await;

        let before = world.snapshot().await;
        let answers = [forgotten_rows(&journey, true, end).await, forgotten_rows(&journey, false, end).await];
        let after = world.snapshot().await;
        let mut changed = BTreeMap::new();
        for row in before.lines().filter(|row| !after.contains(row)) {
            *changed.entry(row.split(' ').next().unwrap_or_default().to_owned()).or_default() += 1;
        }
        // These tables only lead to the records.
        changed.retain(|table: &String, _| !["spelling", "person_name"].contains(&table.as_str()));
        for answer in answers {
            assert_eq!((&answer.tally.rows, answer.kept), (&changed, vec![dans.to_string()]));
        }
    }
}

#[tokio::test]
async fn forget_is_refused_while_the_name_is_in_use() {
    let journey = Journey::new().await;
    let world = &journey.world;
    let zara = json!({ "subject_id": "ZARA.quill@example.com" });
    let granted = world.admitted(grant(ZARA, "db")).await;
    refused(&journey, "forget", zara.clone(), "db (APPLYING)").await;
    let batch = world.claimed("1").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    deliver_all(world).await;
    refused(&journey, "forget", zara.clone(), "db (FAILED)").await;
    assert_eq!(order(&journey, "recover", json!({ "operation_id": granted, "to": "waiting" })).await["outcome"], "done");
    land(world, "2").await;
    deliver_all(world).await;
    refused(&journey, "forget", zara.clone(), "db (ACTIVE)").await;
    world.admitted(revoke(ZARA, "db")).await;
    refused(&journey, "forget", zara.clone(), "db (REVOKING)").await;
    let last = world.claimed("3").await;
    let _ = world.run(&succeed(last, "settler")).await;
    refused(&journey, "forget", zara.clone(), &format!("delete branch of batch {last}")).await;
    world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE kind <> 'publish'", ()).await;
    refused(&journey, "forget", zara.clone(), "publish").await;
    deliver_all(world).await;
    let for_bob = admitted(world, "zara.quill@example.com", "k", grant("bob", "db")).await;
    refused(&journey, "forget", zara.clone(), for_bob.as_str()).await;
    let _ = world.run(&withdraw(&for_bob)).await;
    rehearsed_then_done(&journey, "forget", zara).await;
    assert_eq!(columns_with(world, RARE).await, Vec::<String>::new());
}

#[tokio::test]
async fn the_reason_of_a_forget_action_must_not_name_the_person() {
    let journey = Journey::new().await;
    ended_access(&journey.world).await;
    let before = journey.world.snapshot().await;
    for (actor, reason, why) in [
        ("ann", "zara.quill@example.com left", "reason contains the person's name"),
        ("ZARA.quill@example.com", "I leave", "another operator"),
    ] {
        let answer = ask(&journey, json!({ "action": "forget", "subject_id": ZARA, "actor": actor, "reason": reason })).await;
        assert!(answer["problems"].to_string().contains(why), "{answer}");
    }
    let answer = order(&journey, "forget", json!({ "subject_id": ZARA, "after": "target db" })).await;
    assert!(answer["problems"].to_string().contains("the `next` of an earlier answer"), "{answer}");
    already(&journey, "forget", json!({ "subject_id": "zara.kwill@example.com" })).await;
    assert_eq!(journey.world.snapshot().await, before);
}

fn ordered() -> Command {
    Command::new("forget", Principal::muster(), "has left")
}

fn begin() -> Forget {
    Forget { subject: subject(ZARA), goes_on: false, command: ordered() }
}

#[tokio::test]
async fn a_running_admission_stops_a_forget_action() {
    let world = World::new().await;
    ended_access(&world).await;
    let pause = Pause::new("admit", At::BeforeCommit);
    let store = world.store_probed(pause.clone());
    let admitting = tokio::spawn(async move { store.run(&admit(grant("zara.quill@example.com", "new"))).await });
    pause.reached().await;
    let patient = world.store_patient(1);
    let forgetting = tokio::spawn(async move { patient.run(&begin()).await });
    world.until_a_lock_is_awaited().await;
    pause.release();
    let admitted = within("the admission", admitting).await.expect("no panic").expect("an outcome");
    assert!(matches!(admitted, AdmitOutcome::Admitted(_)), "{admitted:?}");
    let CommandOutcome::Refused(held) = within("the order", forgetting).await.expect("no panic").expect("an outcome") else {
        panic!("a person with an access is being forgotten");
    };
    assert_eq!(held.accesses.len(), 1, "{held:?}");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_grant_during_forget_is_admitted_only_afterwards() {
    let world = World::new().await;
    ended_access(&world).await;
    let pause = Pause::new("forget", At::BeforeCommit);
    let store = world.store_probed(pause.clone());
    let forgetting = tokio::spawn(async move { store.run(&begin()).await });
    pause.reached().await;
    let patient = world.store_patient(1);
    let admitting = tokio::spawn(async move { patient.run(&admit(grant(ZARA, "new"))).await });
    world.until_a_lock_is_awaited().await;
    pause.release();
    let begun = within("the order", forgetting).await.expect("no panic").expect("an outcome");
    assert!(matches!(begun, CommandOutcome::Done { .. }), "{begun:?}");
    assert_eq!(within("the admission", admitting).await.expect("no panic").expect("an outcome"), AdmitOutcome::Preempted);
    assert_eq!(world.run(&admit(grant(ZARA, "db"))).await, AdmitOutcome::Preempted);
    let journey = Journey::with_world(world).await;
    assert_eq!(order(&journey, "forget", json!({ "subject_id": ZARA })).await["outcome"], "done");
    journey.world.admitted(grant(ZARA, "db")).await;
    assert_eq!(journey.world.count("binding").await, 2, "the old person's access and the new one's");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_rejected_request_is_not_reopened_during_forget() {
    let journey = Journey::new().await;
    let rejected = journey.world.admitted(grant(ZARA, "db")).await;
    reject(&journey.world, "1").await;
    deliver_all(&journey.world).await;
    let _ = journey.world.run(&begin()).await;
    refused(&journey, "recover", json!({ "operation_id": rejected, "to": "waiting" }), "send a new request").await;
}

#[tokio::test]
async fn an_interrupted_forget_continues_with_the_same_pseudonym() {
    let journey = Journey::new().await;
    history_of_many(&journey.world).await;
    let event = |after: &Value| json!({ "action": "forget", "subject_id": ZARA, "actor": "ann", "reason": "has left", "after": after });
    let mut after = Value::Null;
    let mut pseudonyms = BTreeSet::new();
    let mut calls = 0;
    loop {
        // Even without time left, the call does one part.
        let answer = ops::handle(&journey.relay, event(&after), Instant::now()).await.expect("the database answers");
        assert_eq!(answer["outcome"], "done", "{answer}");
        pseudonyms.insert(answer["after"]["pseudonym"].as_str().expect("a pseudonym").to_owned());
        journey.world.assert_invariants().await;
        calls += 1;
        after = answer["next"].clone();
        if after.is_null() {
            break;
        }
        if calls == 2 {
            let found = ask(&journey, json!({ "action": "doctor" })).await;
            let checks = found["doctor"]["checks"].as_array().expect("checks");
            let unended = checks.iter().find(|check| check["name"] == "forget.ended").expect("a check");
            assert!(unended["ok"].is_null() && unended["todo"].to_string().contains(ZARA), "{unended}");
            assert!(!unended["problem"].to_string().contains(ZARA), "a log may contain the name: {unended}");
        }
        if calls == 3 {
            after = Value::Null; // As after a crash of the caller: from the beginning.
        }
    }
    assert!(calls > 5 && pseudonyms.len() == 1, "{calls} calls, {pseudonyms:?}");
    assert_eq!(columns_with(&journey.world, RARE).await, Vec::<String>::new());
    let late = ops::handle(&journey.relay, event(&json!("operation")), stop_at()).await.expect("the database answers");
    assert_eq!(late["outcome"], "already", "an ended order does not start again in the middle: {late}");
    let found = ask(&journey, json!({ "action": "doctor" })).await.to_string();
    assert!(!found.contains("`muster forget` again"), "{found}");
}

/// More accesses than one transaction takes.
async fn history_of_many(world: &World) {
    for number in 0..60 {
        let operation = world.admitted(grant(ZARA, &format!("target-{number}"))).await;
        let _ = world.run(&withdraw(&operation)).await;
    }
    deliver_all(world).await;
}

#[tokio::test]
async fn a_delayed_part_of_forget_does_not_change_new_rows() {
    let world = World::new().await;
    ended_access(&world).await;
    let transaction = begin();
    let pseudonym = transaction.pseudonym();
    let _ = world.run(&transaction).await;
    let (person, _) = forgotten(&world.store(), &subject(ZARA), &pseudonym).await.expect("the names");
    let part = ForgetRows { person: person.into(), place: TablePosition::parse("binding").expect("a table"), dry_run: false };
    let pause = Pause::new("forget_rows", At::Statement(5));
    let store = world.store_probed(pause.clone());
    let late = part.clone();
    let running = tokio::spawn(async move { store.run(&late).await });
    pause.reached().await;
    assert!(matches!(world.run(&part).await, ForgetRowsOutcome::Done(_)));
    let _ = world.run(&EndForgetting { subject: subject(ZARA), pseudonym }).await;
    // The old person never had this target, so no duplicate key keeps the late part away from it.
    world.admitted(grant(ZARA, "a-new-one")).await;
    let before = world.snapshot().await;
    pause.release();
    assert_eq!(within("the late part", running).await.expect("no panic").expect("an outcome"), ForgetRowsOutcome::Over);
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn forget_deletes_the_keys_of_revokes_that_have_the_name() {
    let journey = Journey::new().await;
    let world = &journey.world;
    admitted(world, ZARA, "for-bob", grant("bob", "db")).await;
    land(world, "1").await;
    deliver_all(world).await;
    let sql = "INSERT INTO revoke_key (principal, request_key, payload_hash, subject_id, proposal_id, expires_at) \
               VALUES (?, ?, REPEAT('h', 32), ?, 'p', CURRENT_TIMESTAMP(6) + INTERVAL ? DAY)";
    for row in [(ZARA, "k", "bob", 1), ("hr", ZARA, "bob", 2), ("hr", "k", ZARA, 3), ("hr", "other", "bob", 3), ("hr", "refused", "bob", 3)]
    {
        world.sql(sql, row).await;
    }
    let refusal = json!({ "path_refused": { "problems": [format!("the file belongs to {ZARA}")] } });
    world.sql("UPDATE revoke_key SET refusal = ? WHERE request_key = 'refused'", (refusal.to_string(),)).await;

    assert_eq!(order(&journey, "forget", json!({ "subject_id": ZARA })).await["outcome"], "done");

    assert_eq!(world.rows::<String>("SELECT request_key FROM revoke_key", ()).await, ["other"]);
}

#[tokio::test]
async fn a_request_sent_during_forget_keeps_its_requester() {
    let journey = Journey::new().await;
    let world = &journey.world;
    for target in ["db", "files"] {
        admitted(world, ZARA, target, grant("bob", target)).await;
    }
    land(world, "1").await;
    deliver_all(world).await;
    let transaction = begin();
    let _ = world.run(&transaction).await;
    let (person, _) = forgotten(&world.store(), &subject(ZARA), &transaction.pseudonym()).await.expect("the names");
    let keys = ForgetRows { person: person.into(), place: TablePosition::parse("idempotency_record").expect("a table"), dry_run: false };
    let _ = world.run(&keys).await;
    let new = admitted(world, ZARA, "db", grant("carol", "db")).await;
    assert_eq!(order(&journey, "forget", json!({ "subject_id": ZARA, "after": "operation_content" })).await["outcome"], "done");
    let requesters: Vec<(String,)> = world.rows("SELECT requested_by FROM operation ORDER BY operation_id", ()).await;
    assert_eq!(requesters, [(transaction.pseudonym(),), (transaction.pseudonym(),), (ZARA.to_owned(),)]);
    assert_eq!(world.count(&format!("idempotency_record WHERE operation_id = '{new}' AND principal = '{ZARA}'")).await, 1);
    world.assert_invariants().await;
}

#[tokio::test]
async fn two_stored_spellings_get_pseudonyms_with_the_same_stem() {
    let journey = Journey::new().await;
    let world = &journey.world;
    ended_access(world).await;
    // Rows as an earlier version stored them.
    let columns = "target_key, status, operation_id, granted_by_operation_id";
    world.sql(&format!("INSERT INTO binding (subject_id, {columns}) SELECT LOWER(subject_id), {columns} FROM binding"), ()).await;
    world.sql("INSERT INTO spelling (kind, folded, twin, spelled) VALUES (1, LOWER(?), 1, LOWER(?))", (ZARA, ZARA)).await;
    let done = order(&journey, "forget", json!({ "subject_id": ZARA })).await;
    let pseudonym = done["after"]["pseudonym"].as_str().expect("a pseudonym");
    let names: Vec<(String,)> = world.rows("SELECT subject_id FROM binding ORDER BY subject_id", ()).await;
    assert_eq!(names, [(pseudonym.to_owned(),), (format!("{pseudonym}-2"),)]);
    assert_eq!(columns_with(world, RARE).await, Vec::<String>::new());
}

#[tokio::test]
async fn forget_reports_files_of_other_accesses_that_keep_the_name() {
    let journey = Journey::new().await;
    let world = &journey.world;
    ended_access(world).await;
    let manager = json!({ "subject_id": "carol", "target_key": "db", "action": "grant", "attributes": { "manager": ZARA } });
    let carols = world.admitted(request(&manager)).await;
    land(world, "carols").await;
    deliver_all(world).await;
    let done = rehearsed_then_done(&journey, "forget", json!({ "subject_id": ZARA })).await;
    assert_eq!(done["kept"], json!([carols]), "{done}");
    assert_eq!(columns_with(world, RARE).await, ["operation_content.content"]);
    world.admitted(revoke("carol", "db")).await;
}

#[tokio::test]
async fn only_its_own_pseudonym_ends_a_forgetting() {
    let world = World::new().await;
    ended_access(&world).await;
    let transaction = begin();
    let _ = world.run(&transaction).await;
    let end = |pseudonym: String| EndForgetting { subject: subject(ZARA), pseudonym };
    assert!(matches!(world.run(&end("forgotten-000000000000".into())).await, EndForgettingOutcome::Over));
    assert!(matches!(world.run(&end(transaction.pseudonym())).await, EndForgettingOutcome::Ended));
}
