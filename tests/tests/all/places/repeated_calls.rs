//! A batch call has two requests for one access, and is sent again.

use std::sync::Arc;

use adapters::rounds::Rounds;
use model::state::FailCause;
use muster_tests::deadline::within;
use muster_tests::{begin_fail, fail, revoke, with_role, withdraw};
use pipeline::branch::follow_all;
use sha2::{Digest, Sha256};
use shared::transactions::admit::{Admissions, Terms};

use super::costly::by_hand::{adopted, edit, team};
use super::*;
use crate::http::{ALICE, Api, event};

/// The state of the access before the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Before {
    Never,
    RemovedByHand,
    Revoked,
    Reader,
    GrantFailed,
    RevokeFailed,
    FailedRevokeWithdrawn,
    GrantInBatch,
    RevokeInBatch,
    GrantWaits,
    ChangeWaits,
    RevokeWaits,
}

const STATES: [Before; 12] = [
    Before::Never,
    Before::RemovedByHand,
    Before::Revoked,
    Before::Reader,
    Before::GrantFailed,
    Before::RevokeFailed,
    Before::FailedRevokeWithdrawn,
    Before::GrantInBatch,
    Before::RevokeInBatch,
    Before::GrantWaits,
    Before::ChangeWaits,
    Before::RevokeWaits,
];

/// The role that a request wants. `None`: it is a revoke.
const ROLES: [Option<&str>; 3] = [Some("reader"), Some("admin"), None];

/// Each case has its own person, so all cases share the rounds.
#[derive(Debug)]
struct Case {
    person: String,
    before: Before,
    roles: [Option<&'static str>; 2],
}

fn all_cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for before in STATES {
        for first in ROLES {
            for second in ROLES {
                cases.push(Case { person: format!("p{:03}", cases.len()), before, roles: [first, second] });
            }
        }
    }
    cases
}

fn persons<'c>(cases: &'c [Case], states: &[Before]) -> Vec<&'c str> {
    cases.iter().filter(|case| states.contains(&case.before)).map(|case| case.person.as_str()).collect()
}

async fn admit_each(journey: &Journey, persons: Vec<&str>, role: Option<&str>) {
    for person in persons {
        journey.world.admitted(role.map_or_else(|| revoke(person, "core"), |role| with_role(person, "core", role))).await;
    }
}

async fn failed(journey: &Journey, request: Request) -> OperationId {
    let world = &journey.world;
    let operation = world.admitted(request).await;
    let batch = world.claimed(&operation.as_str()[24..]).await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    assert_eq!(journey.status_of(&operation).await, "FAILED");
    operation
}

/// Brings the access of each case into its state.
async fn prepared(cases: &[Case]) -> Journey {
    let readers = |without: &[Before]| {
        let listed = cases.iter().filter(|case| !without.contains(&case.before));
        listed.map(|case| format!("{}: reader", case.person)).collect::<Vec<_>>().join(", ")
    };
    let mut unlisted = vec![Before::Never, Before::GrantFailed, Before::GrantInBatch, Before::GrantWaits];
    let journey = adopted(&readers(&unlisted)).await;
    unlisted.push(Before::RemovedByHand);
    edit(&journey, &readers(&unlisted)).await;
    admit_each(&journey, persons(cases, &[Before::Revoked]), None).await;
    finish(&journey).await;

    for person in persons(cases, &[Before::GrantFailed]) {
        failed(&journey, with_role(person, "core", "reader")).await;
    }
    for person in persons(cases, &[Before::RevokeFailed]) {
        failed(&journey, revoke(person, "core")).await;
    }
    for person in persons(cases, &[Before::FailedRevokeWithdrawn]) {
        let operation = failed(&journey, revoke(person, "core")).await;
        let _ = journey.world.run(&withdraw(&operation)).await;
    }

    admit_each(&journey, persons(cases, &[Before::GrantInBatch]), Some("reader")).await;
    admit_each(&journey, persons(cases, &[Before::RevokeInBatch]), None).await;
    journey.claimed().await;

    admit_each(&journey, persons(cases, &[Before::GrantWaits]), Some("reader")).await;
    admit_each(&journey, persons(cases, &[Before::ChangeWaits]), Some("admin")).await;
    admit_each(&journey, persons(cases, &[Before::RevokeWaits]), None).await;
    journey
}

/// The answers to the call of a case. Of an accepted item only the id counts, because its status moves on.
async fn send(api: &Api, case: &Case) -> Vec<Value> {
    let mut items = Vec::new();
    for (at, role) in case.roles.iter().enumerate() {
        let key = format!("{}-{at}", case.person);
        let mut item = json!({ "idempotency_key": key, "subject_id": case.person, "target_key": "core", "action": "revoke" });
        if let Some(role) = role {
            item["action"] = json!("grant");
            item["attributes"] = json!({ "role": role });
        }
        items.push(item);
    }

    let answer = api.send(&event(ALICE, "POST", "/requests/batch", "", Some(&json!({ "requests": items }).to_string()))).await;
    let results = answer.body["results"].as_array().expect("results");
    assert!(results.iter().all(|result| matches!(result["http_status"].as_u64(), Some(200 | 201 | 409))), "{case:?}: {results:?}");
    let without_mark = |result: &Value| {
        let Some(mut problem) = result.get("problem").cloned() else { return result["request"]["operation_id"].clone() };
        problem.as_object_mut().expect("a problem").retain(|name, _| name != "duplicate" && name != "detail");
        problem
    };
    results.iter().map(without_mark).collect()
}

fn must_wait(answer: &Value) -> bool {
    answer["conflict"] == "try_later"
}

fn role_in<'t>(text: &'t str, person: &str) -> Option<&'t str> {
    let (_, rest) = text.split_once(&format!("{person}: "))?;
    rest.split([',', '}']).next()
}

#[tokio::test]
async fn a_repeated_batch_call_changes_nothing() {
    let cases = all_cases();
    let journey = prepared(&cases).await;
    let api = Api::of(&journey.world);
    let mut answers = Vec::new();
    for case in &cases {
        let first = send(&api, case).await;
        assert!(!must_wait(&first[0]) || must_wait(&first[1]), "a later success of the first item would undo the second: {case:?}");
        answers.push(first);
    }

    let stored = journey.world.snapshot().await;
    for (case, first) in cases.iter().zip(&answers) {
        assert_eq!(&send(&api, case).await, first, "before the merge: {case:?}");
    }
    assert_eq!(journey.world.snapshot().await, stored);

    finish(&journey).await;
    let head = || journey.forge.git(&["rev-parse", "main"]).expect("a head");
    let merged = head();
    let stored = journey.world.snapshot().await;
    let (waiting, decided): (Vec<_>, Vec<_>) = cases.iter().zip(&answers).partition(|(_, first)| must_wait(&first[1]));
    for (case, first) in decided {
        assert_eq!(&send(&api, case).await, first, "after the merge: {case:?}");
    }
    assert_eq!(journey.world.snapshot().await, stored);
    finish(&journey).await;
    assert_eq!(head(), merged);

    // `try_later` promises that the same key can succeed. Both items of a call can get it, so this takes two more calls.
    for _ in 0..2 {
        for (case, _) in &waiting {
            send(&api, case).await;
        }
        finish(&journey).await;
    }
    let text = file(&journey, CORE);
    for case in &cases {
        let is_still_failed = matches!(case.before, Before::RevokeFailed | Before::FailedRevokeWithdrawn);
        let expected = if is_still_failed { Some("reader") } else { case.roles[1] };
        assert_eq!(role_in(&text, &case.person), expected, "{case:?}");
    }
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn items_that_wait_for_a_read_of_the_branch_keep_their_order() {
    let journey = adopted("").await;
    let (runner, mut asked) = tokio::sync::mpsc::channel(8);
    let mut api = Api::of(&journey.world);
    api.state.rounds = Some(Arc::new(Rounds::within(runner)));
    api.state.admissions = Admissions::new(api.state.store.clone(), Terms { doubts_stored_names: true, ..Terms::default() }, None);
    let case = Case { person: "ann".into(), before: Before::Never, roles: [None, Some("reader")] };
    let reading = async {
        within("the call for a round", asked.recv()).await;
        follow_all(&journey.relay).await;
    };

    let (first, ()) = tokio::join!(send(&api, &case), reading);
    assert_eq!(first[0]["conflict"], "already_so", "{first:?}");
    finish(&journey).await;

    assert_eq!(send(&api, &case).await, first);
    assert_eq!(journey.binding_of("ann", "core").await, "ACTIVE");
}

#[tokio::test]
async fn a_request_that_waits_for_a_read_is_listed_after_the_edits_of_that_read() {
    for is_batch_call in [true, false] {
        let journey = adopted("ben: reader").await;
        push(&journey, &[(CORE, &team("ann: reader, ben: reader"))]).await;
        let (runner, mut asked) = tokio::sync::mpsc::channel(8);
        let mut api = Api::of(&journey.world);
        api.state.rounds = Some(Arc::new(Rounds::within(runner)));
        api.state.admissions = Admissions::new(api.state.store.clone(), Terms { doubts_stored_names: true, ..Terms::default() }, None);

        let mut body = json!({ "subject_id": "ann", "target_key": "core", "action": "revoke" });
        let sending = async {
            if is_batch_call {
                body["idempotency_key"] = json!("leaver");
                api.send(&event(ALICE, "POST", "/requests/batch", "", Some(&json!({ "requests": [body] }).to_string()))).await
            } else {
                api.post(ALICE, "leaver", &body).await
            }
        };
        let reading = async {
            within("the call for a round", asked.recv()).await;
            follow_all(&journey.relay).await;
        };
        let (answer, ()) = tokio::join!(sending, reading);

        let by_id = "SELECT requested_by = 'muster:branch' FROM operation WHERE subject_id = 'ann' ORDER BY operation_id";
        assert_eq!(journey.world.rows::<bool>(by_id, ()).await, [true, false], "{answer:?}");
    }
}

#[tokio::test]
async fn a_grant_is_already_so_only_if_the_branch_has_its_entry() {
    for (members, status) in [("ann: reader, ben: reader", 409), ("ben: reader", 201)] {
        let journey = adopted("ann: reader, ben: reader").await;
        push(&journey, &[(CORE, &format!("{}# By hand.\n", team(members)))]).await;
        let (runner, mut asked) = tokio::sync::mpsc::channel(8);
        let mut api = Api::of(&journey.world);
        api.state.rounds = Some(Arc::new(Rounds::within(runner)));
        api.state.admissions = Admissions::new(api.state.store.clone(), Terms { doubts_stored_names: true, ..Terms::default() }, None);
        let grant = json!({ "subject_id": "ann", "target_key": "core", "action": "grant", "attributes": { "role": "reader" } });

        let away = "REPLACE INTO forge_circuit (forge_key, state, until_at) VALUES ('forge', 3, CURRENT_TIMESTAMP(6) + INTERVAL 1 HOUR)";
        journey.world.sql(away, ()).await;
        assert_eq!(api.post(ALICE, "ticket", &grant).await.problem(), (503, "try-again".to_owned()));
        journey.world.sql("DELETE FROM forge_circuit", ()).await;

        let reading = async {
            within("the call for a round", asked.recv()).await;
            follow_all(&journey.relay).await;
        };
        let (answer, ()) = tokio::join!(api.post(ALICE, "ticket", &grant), reading);
        assert_eq!(answer.status, status, "{answer:?}");
        finish(&journey).await;
        assert_eq!(role_in(&file(&journey, CORE), "ann"), Some("reader"));
    }
}

/// Sends a request for ann, reads the branch if the call asks for that, and lands the request. Returns its status, or the conflict.
async fn answered(journey: &Journey, key: &str, mut body: Value) -> String {
    let (runner, mut asked) = tokio::sync::mpsc::channel(8);
    let mut api = Api::of(&journey.world);
    api.state.rounds = Some(Arc::new(Rounds::within(runner)));
    api.state.admissions = Admissions::new(api.state.store.clone(), Terms { doubts_stored_names: true, ..Terms::default() }, None);
    body["subject_id"] = json!("ann");
    body["target_key"] = json!("db");

    let reading = async {
        while asked.recv().await.is_some() {
            follow_all(&journey.relay).await;
        }
    };
    // The end of the API closes the channel.
    let sending = async move { api.post(ALICE, key, &body).await };
    let (answer, ()) = tokio::join!(sending, reading);
    if answer.status != 201 {
        return answer.body["conflict"].as_str().map_or_else(|| format!("{answer:?}"), str::to_owned);
    }
    finish(journey).await;
    journey
        .world
        .scalar(
            "SELECT IF(status = 3, 'MERGED', CONCAT(code, message)) FROM operation WHERE operation_id = ?",
            (answer.text("operation_id"),),
        )
        .await
}

#[tokio::test]
async fn a_repeated_grant_returns_after_a_revert_also_outside_the_places() {
    const LIST: &str = "access/list.yaml";
    const BEFORE: &str = "members: [ben]\nann: guest\n";
    const OWN: &str = "access/db/ann.json";
    let file_at = |path: &str| json!({ "files": [{ "path": path, "content": "{}", "base": "absent" }] });
    for (change, path, unreverted) in [
        (Value::Null, OWN, "already_so"),
        (file_at(OWN), OWN, "already_so"),
        (file_at("access/ann.txt"), "access/ann.txt", "MERGED"),
        (json!({ "edits": [{ "path": LIST, "at": ["members"], "add": "ann" }] }), LIST, "MERGED"),
        (json!({ "edits": [{ "path": LIST, "at": ["ann"], "set": "admin" }] }), LIST, "MERGED"),
        (json!({ "edits": [{ "path": LIST, "at": ["ann"], "set": "admin", "was": "guest" }] }), LIST, "MERGED"),
    ] {
        let journey = Journey::new().await;
        push(&journey, &[(LIST, BEFORE)]).await;
        let before = journey.file_on_main(path);
        let grant = if change.is_null() { json!({ "action": "grant" }) } else { json!({ "action": "grant", "change": change }) };
        assert_eq!(answered(&journey, "first", grant.clone()).await, "MERGED", "{grant}");
        let granted = journey.file_on_main(path);
        assert_ne!(granted, before, "{grant}");

        journey.forge.push_as("dora", "main", &[(path, (path == LIST).then_some(BEFORE))], "Revert").await.expect("a push");
        assert_eq!(answered(&journey, "second", grant.clone()).await, "MERGED", "{grant}");
        assert_eq!(journey.file_on_main(path), granted, "{grant}");

        let merge_requests = journey.forge.merge_requests().len();
        assert_eq!(answered(&journey, "third", grant.clone()).await, unreverted, "{grant}");
        assert_eq!(journey.forge.merge_requests().len(), merge_requests, "{grant}");

        assert_eq!(answered(&journey, "last", json!({ "action": "revoke" })).await, "MERGED", "{grant}");
        assert_eq!(journey.file_on_main(path), before, "{grant}");
    }
}

const NOTES: &str = "access/ann.txt";

/// A grant of the whole file. `None` deletes it, or says that it is absent.
fn whole_file(content: Option<&str>, over: Option<&str>) -> Value {
    let base = over.map_or_else(|| "absent".to_owned(), |text| hex::encode(Sha256::digest(text)));
    let file = match content {
        Some(content) => json!({ "path": NOTES, "content": content, "base": base }),
        None => json!({ "path": NOTES, "delete": true, "base": base }),
    };
    json!({ "action": "grant", "change": { "files": [file] } })
}

async fn set_by_hand(journey: &Journey, content: Option<&str>) {
    journey.forge.push_as("dora", "main", &[(NOTES, content)], "By hand").await.expect("a push");
}

#[tokio::test]
async fn a_repeated_grant_replaces_a_file_again_if_its_base_names_the_content() {
    for granted in [Some("new"), None] {
        let journey = Journey::new().await;
        set_by_hand(&journey, Some("old")).await;
        let grant = whole_file(granted, Some("old"));
        assert_eq!(answered(&journey, "first", grant.clone()).await, "MERGED");
        assert_eq!(answered(&journey, "unreverted", grant.clone()).await, "MERGED");
        assert_eq!(journey.forge.merge_requests().len(), 1);

        set_by_hand(&journey, Some("old")).await;
        assert_eq!(answered(&journey, "reverted", grant.clone()).await, "MERGED");
        assert_eq!(journey.file_on_main(NOTES).as_deref(), granted);

        set_by_hand(&journey, Some("edited")).await;
        let refusal = answered(&journey, "edited", grant).await;
        assert!(refusal.starts_with("base_mismatch") && refusal.contains(&hex::encode(Sha256::digest("edited"))), "{refusal}");
        assert_eq!(journey.file_on_main(NOTES).as_deref(), Some("edited"));
        assert_eq!(answered(&journey, "cured", whole_file(granted, Some("edited"))).await, "MERGED");

        if granted.is_some() {
            set_by_hand(&journey, None).await;
            assert_eq!(answered(&journey, "deleted", whole_file(granted, None)).await, "MERGED");
        }
        assert_eq!(journey.file_on_main(NOTES).as_deref(), granted);
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_revoke_still_deletes_the_own_file_after_a_repeated_change_of_the_access() {
    let journey = Journey::new().await;
    assert_eq!(answered(&journey, "first", whole_file(Some("reader"), None)).await, "MERGED");
    let grant = whole_file(Some("admin"), Some("reader"));
    for key in ["changed", "unreverted"] {
        assert_eq!(answered(&journey, key, grant.clone()).await, "MERGED", "{key}");
    }

    set_by_hand(&journey, Some("reader")).await;
    assert_eq!(answered(&journey, "reverted", grant).await, "MERGED");
    assert_eq!(journey.file_on_main(NOTES).as_deref(), Some("admin"));

    assert_eq!(answered(&journey, "last", json!({ "action": "revoke" })).await, "MERGED");
    assert_eq!(journey.file_on_main(NOTES), None);
}

#[tokio::test]
async fn a_first_grant_needs_the_right_base_also_if_the_file_is_as_wanted() {
    let journey = Journey::new().await;
    set_by_hand(&journey, Some("new")).await;

    let refusal = answered(&journey, "first", whole_file(Some("new"), Some("old"))).await;

    assert!(refusal.starts_with("base_mismatch"), "{refusal}");
}

#[tokio::test]
async fn a_revoke_still_deletes_the_own_file_after_a_repetition_with_an_old_base() {
    let journey = Journey::new().await;
    assert_eq!(answered(&journey, "first", whole_file(Some("reader"), None)).await, "MERGED");

    assert_eq!(answered(&journey, "again", whole_file(Some("reader"), Some("old"))).await, "MERGED");

    assert_eq!(answered(&journey, "last", json!({ "action": "revoke" })).await, "MERGED");
    assert_eq!(journey.file_on_main(NOTES), None);
}

#[tokio::test]
async fn the_advised_base_restores_an_own_file_that_a_person_has_edited() {
    let journey = Journey::new().await;
    let grant = whole_file(Some("reader"), None);
    assert_eq!(answered(&journey, "first", grant.clone()).await, "MERGED");
    set_by_hand(&journey, Some("edited")).await;

    let refusal = answered(&journey, "again", grant).await;
    assert!(refusal.starts_with("base_mismatch") && refusal.contains(&hex::encode(Sha256::digest("edited"))), "{refusal}");
    assert_eq!(answered(&journey, "cured", whole_file(Some("reader"), Some("edited"))).await, "MERGED");
    assert_eq!(journey.file_on_main(NOTES).as_deref(), Some("reader"));

    assert_eq!(answered(&journey, "last", json!({ "action": "revoke" })).await, "MERGED");
    assert_eq!(journey.file_on_main(NOTES), None);
}

#[tokio::test]
async fn a_grant_that_has_changed_nothing_can_be_repeated() {
    const LIST: &str = "access/list.yaml";
    let journey = Journey::new().await;
    push(&journey, &[(LIST, "ann: admin\n")]).await;
    let grant = json!({ "action": "grant", "change": { "edits": [{ "path": LIST, "at": ["ann"], "set": "admin" }] } });
    for key in ["first", "again"] {
        assert_eq!(answered(&journey, key, grant.clone()).await, "MERGED", "{key}");
    }

    push(&journey, &[(LIST, "ann: guest\n")]).await;
    assert_eq!(answered(&journey, "reverted", grant).await, "MERGED");
    assert_eq!(journey.file_on_main(LIST).as_deref(), Some("ann: admin"));
}
