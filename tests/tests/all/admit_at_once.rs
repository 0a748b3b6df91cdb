//! A process that remembers the settings of a target writes new grants at once. The result is that of an admission that reads first.

use std::sync::Arc;

use muster_tests::probes::Count;
use muster_tests::proxy::{Harm, Moment};
use muster_tests::rules::{asking, person};
use muster_tests::*;
use mysql_async::prelude::Queryable;
use serde_json::{Value, json};
use shared::Store;
use shared::transactions::admit::{Admissions, AdmitAtOnce, AdmitOutcome, Member, MemberAnswer, Remembered, Terms, admit_all};

const TERMS: Terms = Terms { strict_targets: false, asks_rounds: true };
const AT_ONCE: bool = true;
const AFTER_READ: bool = false;

/// The access of `Ann` is stored under a second spelling, as release 858aef2 could write it.
const SECOND_SPELLING: &str = "UPDATE spelling SET twin = 1 WHERE folded = 'ann'; \
    INSERT INTO spelling (kind, folded, spelled) VALUES (1, 'ann', 'ann')";
const ROUND_HAS_ENDED: &str = "UPDATE outbox SET delivered_at = due_at";

async fn with_targets() -> World {
    let world = World::new().await.with_partition("second").await;
    world.sql("UPDATE merge_partition SET priority_max = 5", ()).await;
    world.with_target("db", "default", Some(9)).await.with_target("free", "default", None).await
}

async fn ask(process: &Admissions, member: &Member) -> AdmitOutcome {
    process.admit_all(std::slice::from_ref(member)).await.remove(0).expect("an outcome")
}

/// A process that remembers both targets. The first request asks for a round, so the partition is busy. Each key is the subject's name.
async fn remembering(store: Store) -> Admissions {
    let process = Admissions::new(store, TERMS, None);
    for (subject, target) in [("Ann", "db"), ("Bob", "db"), ("Eve", "free")] {
        assert_eq!(ask(&process, &member(subject, subject, target, json!({}))).await.name(), "admitted");
    }
    process
}

fn member(name: &str, subject: &str, target: &str, mut body: Value) -> Member {
    (body["subject_id"], body["target_key"], body["action"]) = (json!(subject), json!(target), json!("grant"));
    Admit { key: key(name), ..admit(request(&body)) }.member()
}

fn reads(count: &Arc<Count>) -> u32 {
    count.of("admit.read_target") + count.of("admit.read_targets")
}

/// All rows, and the times of the requests.
async fn stored(world: &World) -> (String, Vec<String>) {
    world.sql("UPDATE outbox SET lease_token = NULL, leased_until = NULL", ()).await;
    let times = "SELECT CONCAT_WS(' ', subject_id, request.created_at, request.updated_at, request.expires_at, waiting.created_at, rank_at) \
        FROM operation request JOIN merge_batch_request waiting USING (operation_id) ORDER BY waiting.id";
    (world.shape().await, world.rows(times, ()).await)
}

/// Changes the database after the process has remembered the settings. Then compares both ways to admit the members, at the same time.
async fn assert_same(statements: &str, members: &[Member], expected_last: &str, is_at_once: bool) {
    let (world, count) = (with_targets().await, Count::new());
    let clock = world.clock_in(0).await;
    let store = world.store_with(|options| {
        options.probe = Some(count.clone());
        options.session.push(clock);
    });
    let process = remembering(store.clone()).await;
    for statement in statements.split("; ").filter(|statement| !statement.is_empty()) {
        world.sql(statement, ()).await;
    }
    let here = format!("{members:?} after {statements:?}");
    let outcomes = |answers: Vec<MemberAnswer>| answers.into_iter().map(|answer| answer.expect("an outcome")).collect::<Vec<_>>();
    let (saved, before) = (world.save().await, reads(&count));
    let remembered = (outcomes(process.admit_all(members).await), stored(&world).await);
    assert_eq!((remembered.0.last().map(AdmitOutcome::name), reads(&count) == before), (Some(expected_last), is_at_once), "{here}");
    world.restore(&saved).await;
    assert_eq!(remembered, (outcomes(admit_all(&store, members, TERMS).await), stored(&world).await), "{here}");
}

#[tokio::test]
async fn each_request_gets_the_same_result_with_remembered_settings() {
    for ((name, subject, target), body, expected, way) in [
        (("new", "Cy", "db"), json!({}), "admitted", AT_ONCE),
        (("new", "Cy", "free"), json!({}), "admitted", AT_ONCE),
        (("new", "Ann", "free"), json!({}), "admitted", AT_ONCE),
        (("new", "Cy", "db"), json!({ "priority": 2, "expires_at": "2099-01-01T00:00:00Z" }), "admitted", AT_ONCE),
        (("new", "Cy", "db"), json!({ "expires_at": "2020-01-01T00:00:00Z" }), "expires_in_the_past", AFTER_READ),
        (("new", "Cy", "db"), json!({ "duration_s": 3_600 }), "admitted", AFTER_READ),
        (("new", "Cy", "db"), json!({ "priority": 9 }), "path_refused", AFTER_READ),
        (("new", "Cy", "DB"), json!({}), "admitted", AFTER_READ),
        (("new", "ANN", "free"), json!({}), "admitted", AFTER_READ),
        (("new", "ANN", "db"), json!({}), "binding_held", AFTER_READ),
        (("new", "Ann", "db"), json!({}), "binding_held", AFTER_READ),
        (("Bob", "Bob", "db"), json!({}), "replayed", AFTER_READ),
        (("Bob", "Cy", "db"), json!({}), "key_reused", AFTER_READ),
    ] {
        let asked = member(name, subject, target, body);
        assert_same("", std::slice::from_ref(&asked), expected, way).await;
        let other = member("other", "Zoe", target, json!({ "expires_at": "2098-01-01T00:00:00Z" }));
        assert_same("", &[other, asked], expected, way).await;
    }
    for (path, expected) in [("access/db/Ann.json", "path_refused"), ("access/notes.txt", "admitted")] {
        assert_same("", &[admit(grant_of_file("Cy", "db", path, "{}")).member()], expected, AFTER_READ).await;
    }
}

#[tokio::test]
async fn a_group_is_written_at_once_only_with_one_caller_one_target_and_different_accesses() {
    let asked = |name: &str, subject: &str, target: &str| member(name, subject, target, json!({}));
    for (second, expected) in [
        (Member { principal: principal("other-caller"), ..asked("second", "Dan", "db") }, "admitted"),
        (Member { is_operator: true, ..asked("second", "Dan", "db") }, "admitted"),
        (asked("second", "Dan", "free"), "admitted"),
        (asked("second", "Cy", "db"), "binding_held"),
        (asked("second", "CY", "db"), "binding_held"),
        (asked("first", "Cy", "db"), "replayed"),
    ] {
        assert_same("", &[asked("first", "Cy", "db"), second], expected, AFTER_READ).await;
    }
    for (target, count, expected, way) in [
        ("db", 7, "admitted", AT_ONCE),
        ("db", 8, "seats_exhausted", AFTER_READ),
        ("free", 8, "admitted", AT_ONCE),
        ("free", 9, "admitted", AFTER_READ),
    ] {
        let members: Vec<Member> = (0..count).map(|number| admit(grant(&format!("person-{number}"), target)).member()).collect();
        assert_same("", &members, expected, way).await;
    }
}

#[tokio::test]
async fn a_change_of_the_database_after_the_settings_were_remembered_takes_effect() {
    let near_limit = "UPDATE merge_batch_request SET turn = 99000 WHERE turn = 3";
    for (statements, (subject, target), expected, way) in [
        ("UPDATE target SET capacity = 2 WHERE target_key = 'db'", ("Cy", "db"), "seats_exhausted", AFTER_READ),
        ("UPDATE target SET capacity = 3 WHERE target_key = 'db'", ("Cy", "db"), "admitted", AT_ONCE),
        ("UPDATE target SET capacity = NULL, used = 0", ("Cy", "db"), "admitted", AFTER_READ),
        ("UPDATE target SET capacity = 1, used = 1", ("Cy", "free"), "seats_exhausted", AFTER_READ),
        ("UPDATE target SET closed_at = created_at", ("Cy", "db"), "target_closed", AFTER_READ),
        ("UPDATE target SET closed_at = created_at", ("Cy", "free"), "target_closed", AFTER_READ),
        ("DELETE FROM target", ("Cy", "free"), "admitted", AFTER_READ),
        ("UPDATE target SET partition_key = 'second'", ("Cy", "db"), "admitted", AFTER_READ),
        ("UPDATE merge_partition SET closed_at = created_at, version = version + 1", ("Cy", "db"), "partition_closed", AFTER_READ),
        ("UPDATE merge_partition SET waiting_max = 3, version = version + 1", ("Cy", "db"), "too_many_waiting", AFTER_READ),
        ("UPDATE merge_batch_request SET turn = 98999 WHERE turn = 3", ("Cy", "db"), "admitted", AT_ONCE),
        (near_limit, ("Cy", "db"), "admitted", AFTER_READ),
        ("UPDATE merge_batch_request SET requested_by = 'other-caller'", ("Cy", "db"), "admitted", AT_ONCE),
        (ROUND_HAS_ENDED, ("Cy", "db"), "admitted", AFTER_READ),
        (SECOND_SPELLING, ("ann", "db"), "binding_held", AFTER_READ),
        ("UPDATE spelling SET forgotten_as = 'someone' WHERE folded = 'eve'", ("Eve", "db"), "preempted", AFTER_READ),
    ] {
        assert_same(statements, &[member("new", subject, target, json!({}))], expected, way).await;
    }
    assert_same(near_limit, &[Member { is_operator: true, ..member("new", "Cy", "db", json!({})) }], "admitted", AT_ONCE).await;
}

#[tokio::test]
async fn rules_that_are_turned_on_judge_the_next_request() {
    let world = with_targets().await;
    let process = remembering(world.store_patient(1)).await;
    world.set_rules("rules: [{name: db, actions: [grant], targets: [db], callers: [everyone], approvers: [olga]}]").await;
    assert_eq!(ask(&process, &asking(&person("cy"), grant("cy", "db"))).await.name(), "proposed");
}

/// The key of a proposal stays in use after its target has moved to a partition without rules.
#[tokio::test]
async fn a_process_that_has_met_rules_finds_the_key_of_a_proposal() {
    let world = with_targets().await.with_target("plain", "second", None).await;
    world.set_rules("rules: [{name: db, actions: [grant], targets: [db], callers: [everyone], approvers: [olga]}]").await;
    let process = Admissions::new(world.store_patient(1), false, None);
    let asked = |name: &str, target: &str| Member { key: key(name), ..asking(&person("cy"), grant("cy", target)) };
    assert_eq!(ask(&process, &asked("used", "db")).await.name(), "proposed");
    assert_eq!(ask(&process, &admit(grant("ann", "plain")).member()).await.name(), "admitted");
    assert_eq!(ask(&process, &asked("used", "plain")).await.name(), "key_of_proposal");
}

#[tokio::test]
async fn a_grant_at_once_has_one_time_in_its_answer_and_its_rows() {
    let world = with_targets().await;
    let process = remembering(world.store_patient(1)).await;
    for subject in ["Cy", "Dan"] {
        let AdmitOutcome::Admitted(admission) = ask(&process, &member(subject, subject, "db", json!({}))).await else { panic!("refused") };
        let time = "SELECT DATE_FORMAT(rank_at, '%Y-%m-%dT%H:%i:%s.%fZ') FROM merge_batch_request \
            JOIN operation USING (operation_id, created_at) WHERE operation_id = ? AND rank_at = created_at AND updated_at = created_at";
        assert_eq!(world.rows::<String>(time, (&admission.operation,)).await, [admission.created_at]);
    }
    assert_eq!(world.scalar::<u64>("SELECT COUNT(DISTINCT created_at) FROM operation", ()).await, 5);
    world.assert_invariants().await;
}

#[tokio::test]
async fn only_a_series_of_new_grants_in_a_busy_partition_takes_one_trip_each() {
    let world = with_targets().await;
    let clock = world.clock_in(0).await;
    let (store, network) = world.store_harmed(Moment::Commit, Harm::Reset, 0, |options| options.session.push(clock)).await;
    let process = remembering(store).await;
    let trips = async |subject: &str| {
        let before = network.trips();
        (ask(&process, &member(subject, subject, "db", json!({}))).await.name(), network.trips() - before)
    };
    assert_eq!([trips("Cy").await, trips("Dan").await], [("admitted", 1); 2]);
    assert_eq!([trips("Cy").await, trips("Dan").await], [("replayed", 2); 2]);
    assert_eq!([trips("Fay").await, trips("Gus").await], [("admitted", 2), ("admitted", 1)]);
    for (subject, expected) in [("Hal", 3), ("Ida", 2), ("Jo", 2)] {
        world.sql(ROUND_HAS_ENDED, ()).await;
        assert_eq!(trips(subject).await, ("admitted", expected), "{subject}");
    }
}

/// A change that does not raise the partition's version takes effect after a minute.
#[tokio::test]
async fn remembered_settings_and_the_end_of_a_grant_follow_the_clock_of_the_database() {
    let (world, remembered) = (with_targets().await, Remembered::default());
    let ask_at = async |second: u32, subject: &str, body: Value| {
        // 2033-05-18T03:33:20Z
        let store = world.store_with(|options| options.session.push(format!("timestamp = {}", 2_000_000_000 + second)));
        let members = vec![member(subject, subject, "db", body)];
        store.run(&AdmitAtOnce { members, terms: false.into(), remembered: remembered.clone() }).await.expect("outcomes")[0].name()
    };
    assert_eq!(ask_at(0, "Ann", json!({})).await, "admitted");
    assert_eq!(ask_at(10, "Bob", json!({ "expires_at": "2033-05-18T03:33:30Z" })).await, "expires_in_the_past");
    assert_eq!(ask_at(20, "Cy", json!({})).await, "admitted");
    world.sql("UPDATE merge_partition SET closed_at = created_at", ()).await;
    assert_eq!(ask_at(79, "Dan", json!({})).await, "admitted");
    assert_eq!(ask_at(80, "Eve", json!({})).await, "partition_closed");
}

#[tokio::test]
async fn a_replay_does_not_wait_for_a_settlement_of_its_access() {
    let world = with_targets().await;
    let process = remembering(world.store()).await;
    let mut settlement = world.session().await;
    settlement.query_drop("SET wait_timeout = 600; START TRANSACTION; SELECT 1 FROM binding FOR UPDATE").await.expect("locked");
    assert_eq!(ask(&process, &member("Bob", "Bob", "db", json!({}))).await.name(), "replayed");
}
