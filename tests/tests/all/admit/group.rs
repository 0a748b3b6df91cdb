//! One transaction admits a group with the same result as its members one after another.

mod slow;

use model::ids::OperationId;
use model::request::Request;
use model::state::FailCause;
use muster_tests::probes::{At, Count, Meddle};
use muster_tests::proxy::Cut;
use muster_tests::*;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde_json::json;
use shared::transactions::admit::{Admission, AdmitOutcome, Member, MemberAnswer, Terms};
use shared::{Store, StoreError};

/// Lists of members that are also admitted one by one, for comparison.
const LISTS: usize = 40;

fn member(name: &str, request: Request) -> Member {
    Admit { key: key(name), ..admit(request) }.member()
}

fn group(members: Vec<Member>) -> AdmitGroup {
    AdmitGroup { members, strict_targets: false }
}

async fn admit_all(store: &Store, transaction: &AdmitGroup) -> Vec<MemberAnswer> {
    shared::transactions::admit::admit_all(store, &transaction.members, transaction.terms()).await
}

/// Removes the time, which differs between two runs of one command.
fn undated(outcome: AdmitOutcome) -> AdmitOutcome {
    match outcome {
        AdmitOutcome::Admitted(admission) => AdmitOutcome::Admitted(Admission { created_at: String::new(), ..admission }),
        AdmitOutcome::Replayed(admission) => AdmitOutcome::Replayed(Admission { created_at: String::new(), ..admission }),
        other => other,
    }
}

/// The shape without the target's version, which counts the writes of its seats: a group needs fewer writes.
async fn shape(world: &World) -> String {
    let target = |line: &str| line.split(" version=").next().unwrap_or_default().to_owned();
    let shape = world.shape().await;
    // Only a group has statistics.
    let lines = shape.lines().filter(|line| !line.starts_with("hot_row "));
    lines.map(|line| if line.starts_with("target ") { target(line) } else { line.to_owned() + "\n" }).collect()
}

/// The request of one member: subject, action and key. Some requests are refused.
#[derive(Debug, Clone)]
struct Wish {
    subject: u8,
    key: u8,
    kind: u8,
}

impl Wish {
    fn member(&self) -> Member {
        let subject = format!("subject-{}", self.subject);
        let request = match self.kind {
            0..=4 => grant(&subject, "db"),
            5 | 6 => revoke(&subject, "db"),
            7 => grant_of_file(&subject, "db", "elsewhere/a.json", "{}"),
            8 => request(&json!({ "subject_id": subject, "target_key": "db", "action": "grant", "expires_at": "2001-01-01T00:00:00Z" })),
            _ => request(&json!({ "subject_id": subject, "target_key": "db", "action": "grant", "priority": 9, "approval_ref": "CHG-ü",
                                  "expires_at": "2099-01-01T00:00:00Z" })),
        };
        member(&format!("key-{}", self.key), request)
    }
}

fn wishes() -> impl Strategy<Value = Vec<Wish>> {
    let wish = (0..6_u8, 0..12_u8, 0..10_u8).prop_map(|(subject, key, kind)| Wish { subject, key, kind });
    prop::collection::vec(wish, 1..14)
}

/// Subject 0 is ACTIVE, subject 1 was REJECTED, subject 2 is APPLYING and waits. Two of four seats are taken.
async fn begun(capacity: Option<u64>, change: &str) -> World {
    let world = World::new().await.with_target("db", "default", capacity).await;
    let fixed = |number: u64| OperationId::parse(format!("01890000-0000-7000-8000-{number:012x}")).expect("an operation");
    for (number, subject, end) in [(1, "subject-0", Some(true)), (2, "subject-1", Some(false)), (3, "subject-2", None)] {
        let transaction = Admit { operation: fixed(number), key: key(&format!("key-{number}")), ..admit(grant(subject, "db")) };
        assert!(matches!(world.run(&transaction).await, AdmitOutcome::Admitted(_)));
        match end {
            Some(true) => drop(world.run(&succeed(world.claimed("merged").await, "settler")).await),
            Some(false) => {
                let batch = world.claimed("rejected").await;
                let _ = world.run(&begin_fail(batch, FailCause::Rejected)).await;
                let _ = world.run(&fail(batch, "settler")).await;
            }
            None => {}
        }
    }
    if !change.is_empty() {
        world.sql(change, ()).await;
    }
    world
}

#[tokio::test]
async fn requests_of_a_group_keep_their_order() {
    let world = World::new().await;
    let transaction = admit_group((0..300).map(|number| grant(&format!("subject-{number}"), "db")));
    let asked: Vec<String> = transaction.members.iter().map(|one| one.operation.to_string()).collect();
    let answers = world.run(&transaction).await;
    assert!(answers.iter().all(|one| matches!(one, AdmitOutcome::Admitted(_))));
    let waiting: Vec<String> = world.rows("SELECT CONCAT(operation_id) FROM merge_batch_request ORDER BY rank_at, id", ()).await;
    assert_eq!(waiting, asked);
    for (answer, operation) in answers.iter().zip(&asked) {
        let AdmitOutcome::Admitted(admission) = answer else { panic!("{answer:?}") };
        let stored: String = world
            .scalar("SELECT DATE_FORMAT(created_at, '%Y-%m-%dT%H:%i:%s.%fZ') FROM operation WHERE operation_id = ?", (operation,))
            .await;
        assert_eq!(admission.created_at, stored);
    }
    world.assert_invariants().await;
}

#[tokio::test]
async fn the_statements_of_a_group_grow_with_chunks_not_requests() {
    let mut counted = Vec::new();
    for members in [2, 200, 500] {
        let world = World::new().await.with_target("db", "default", Some(1_000)).await;
        let count = Count::new();
        let transaction = admit_group((0..members).map(|number| grant(&format!("subject-{number}"), "db")));
        let answers = world.store_probed(count.clone()).run(&transaction).await.expect("an outcome");
        assert!(answers.iter().all(|one| matches!(one, AdmitOutcome::Admitted(_))));
        counted.push(count.statements());
    }
    assert_eq!(counted[0], counted[1], "statements for 2, 200 and 500 members: {counted:?}");
    assert!(counted[2] < 2 * counted[0] + 10, "statements for 2, 200 and 500 members: {counted:?}");
}

#[tokio::test]
async fn an_access_that_changed_after_the_read_reruns_the_group() {
    for (subject, asked) in [("subject-0", revoke("subject-0", "db")), ("subject-1", grant("subject-1", "db"))] {
        let world = begun(None, "").await;
        let change = format!("UPDATE binding SET version = version + 1 WHERE subject_id = '{subject}'");
        let meddle = Meddle::new("admit", At::Named("admit.insert_operations"), world.session().await, change.leak());
        let transaction = admit_group([grant("subject-9", "db"), asked]);
        let outcomes = world.store_probed(meddle.clone()).run(&transaction).await.expect("an outcome");
        assert_eq!(outcomes, [AdmitOutcome::Preempted, AdmitOutcome::Preempted], "{subject}");
        assert_eq!(meddle.met(), 4, "{subject}: once, and three reruns");
        assert_eq!(world.count("operation WHERE subject_id = 'subject-9'").await, 0, "{subject}");
        // A member of a group that lost a race is admitted alone, after a new read.
        let answers = admit_all(&world.store(), &transaction).await;
        assert!(answers.iter().all(|answer| matches!(answer, Ok(AdmitOutcome::Admitted(_)))), "{answers:?}");
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_request_that_the_database_refuses_does_not_stop_others() {
    for bad in [0, 4, 8] {
        let world = World::new().await;
        let mut transaction = admit_group((0..9).map(|number| grant(&format!("subject-{number}"), "db")));
        // Parsing refuses such a body. If one still gets this far, only its own member fails.
        transaction.members[bad].request.approval_ref = Some("x".repeat(2_000));
        let answers = admit_all(&world.store(), &transaction).await;
        for (at, answer) in answers.iter().enumerate() {
            match answer {
                Ok(AdmitOutcome::Admitted(_)) if at != bad => {}
                Err(error) if at == bad => assert!(matches!(**error, StoreError::Refused { .. }), "{error}"),
                other => panic!("member {at}, the bad one being {bad}: {other:?}"),
            }
        }
        assert_eq!(world.count("merge_batch_request").await, 8);
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn corrupt_rows_fail_the_whole_group_after_one_run() {
    let world = World::new().await;
    world.sql("UPDATE merge_partition SET allowed_prefixes = '[1]', version = version + 1", ()).await;
    let before = world.snapshot().await;
    let count = Count::new();
    let transaction = admit_group((0..8).map(|number| grant(&format!("subject-{number}"), "db")));
    let answers = admit_all(&world.store_probed(count.clone()), &transaction).await;
    assert!(answers.iter().all(|answer| answer.as_ref().is_err_and(|error| matches!(**error, StoreError::Corrupt(_)))), "{answers:?}");
    assert_eq!(count.of("admit.read_targets"), 1);
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn eight_callers_with_the_same_list_admit_each_request_once() {
    let world = World::new().await.with_target("db", "default", Some(100)).await;
    let store = world.store_patient(8);
    let calls: Vec<_> = (0..8)
        .map(|_| {
            let members = (0..20).map(|number| member(&format!("key-{number}"), grant(&format!("subject-{number}"), "db"))).collect();
            let store = store.clone();
            let transaction = group(members);
            tokio::spawn(async move { admit_all(&store, &transaction).await })
        })
        .collect();
    let mut operations = vec![Vec::new(); 20];
    let mut admitted = 0;
    for call in calls {
        for (at, answer) in call.await.expect("no panic").into_iter().enumerate() {
            match answer.expect("no raw error") {
                AdmitOutcome::Admitted(admission) => {
                    admitted += 1;
                    operations[at].push(admission.operation);
                }
                AdmitOutcome::Replayed(admission) => operations[at].push(admission.operation),
                other => panic!("{other:?}"),
            }
        }
    }
    assert_eq!(admitted, 20);
    assert!(operations.iter().all(|ids| ids.len() == 8 && ids.iter().all(|id| *id == ids[0])), "{operations:?}");
    assert_eq!(world.scalar::<u64>("SELECT used FROM target", ()).await, 20);
    world.assert_invariants().await;
}

#[tokio::test]
async fn competing_groups_get_exactly_the_free_seats() {
    let world = World::new().await.with_target("db", "default", Some(30)).await;
    let store = world.store_patient(16);
    let calls: Vec<_> = (0..16)
        .map(|call| {
            let transaction = admit_group((0..8).map(|number| grant(&format!("subject-{call}-{number}"), "db")));
            let store = store.clone();
            tokio::spawn(async move { admit_all(&store, &transaction).await })
        })
        .collect();
    let mut admitted = 0;
    let mut refused = 0;
    for call in calls {
        for answer in call.await.expect("no panic") {
            match answer.expect("no raw error") {
                AdmitOutcome::Admitted(_) => admitted += 1,
                AdmitOutcome::SeatsExhausted { capacity: 30, used: 30 } => refused += 1,
                other => panic!("{other:?}"),
            }
        }
    }
    assert_eq!((admitted, refused), (30, 98));
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_lost_commit_returns_the_real_outcome() {
    for cut in [Cut::BeforeServer, Cut::AfterServer] {
        let world = World::new().await.with_target("db", "default", Some(9)).await;
        let transaction = admit_group((0..3).map(|number| grant(&format!("subject-{number}"), "db")));
        let (store, proxy) = world.store_behind(cut, 1).await;
        let answers = store.run(&transaction).await.expect("an outcome");
        assert_eq!(proxy.left(), 0, "{cut:?}: no COMMIT was lost");
        for (answer, member) in answers.iter().zip(&transaction.members) {
            assert!(matches!(answer, AdmitOutcome::Admitted(admission) if admission.operation == member.operation), "{cut:?}: {answer:?}");
        }
        assert_eq!(world.count("outbox").await, 3);
        world.assert_invariants().await;
    }
}
