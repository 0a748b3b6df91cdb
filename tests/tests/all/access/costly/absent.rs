//! `adopt` ends the accesses that the target branch does not have any more.

use model::ids::OperationId;
use model::moment::Moment;
use model::state::AccessStatus;
use muster_tests::journey::Journey;
use muster_tests::probes::{At, Meddle};
use muster_tests::{OPERATOR, World, grant, partition_key, principal, request, revoke, subject, succeed, target, with_role};
use serde_json::{Value, json};
use shared::read::access::access_list::{AccessFilter, accesses};
use shared::read::view::Page;
use shared::transactions::access::end_absent::{Absent, EndAbsent, EndAbsentOutcome};

use crate::places::{CORE, file, finish, order, push, set_places, with_places};

fn ending(granted_by: &OperationId) -> EndAbsent {
    let access = Absent {
        subject: subject("alice"),
        target: target("db"),
        granted_by: granted_by.clone(),
        operation: OperationId::new(),
        by_hand: None,
        is_revoked: false,
    };
    EndAbsent {
        partition: partition_key("default"),
        accesses: vec![access],
        actor: principal(OPERATOR),
        person: None,
        reason: "gone".into(),
        compared: None,
        landed_at: None,
    }
}

async fn merge(world: &World, round: &str) {
    let _ = world.run(&succeed(world.claimed(round).await, "settler")).await;
}

#[tokio::test]
async fn only_an_active_access_with_the_compared_grant_and_no_change_ends() {
    let world = World::new().await.with_target("db", "default", Some(5)).await;
    let stays = async |grant: &OperationId, why: &str| {
        let before = world.snapshot().await;
        assert_eq!(world.run(&ending(grant)).await, EndAbsentOutcome::Ended { revokes: Vec::new() }, "{why}");
        assert_eq!(world.snapshot().await, before, "{why}");
    };
    let first = world.admitted(grant("alice", "db")).await;
    merge(&world, "first").await;
    let second = world.admitted(with_role("alice", "db", "admin")).await;
    stays(&first, "a change waits").await;
    merge(&world, "second").await;
    stays(&first, "a later grant has written the access").await;

    let transaction = ending(&second);
    assert_eq!(world.run(&transaction).await, EndAbsentOutcome::Ended { revokes: vec![transaction.accesses[0].operation.clone()] });
    assert_eq!(world.scalar::<u64>("SELECT used FROM target WHERE target_key = 'db'", ()).await, 0);
    let ended = "SELECT from_status, to_status FROM binding_history WHERE operation_id = ?";
    let history: Vec<(AccessStatus, AccessStatus)> = world.rows(ended, (&transaction.accesses[0].operation,)).await;
    assert_eq!(history, [(AccessStatus::Active, AccessStatus::Closed)]);
    stays(&second, "it has ended").await;
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_access_that_changes_during_the_transaction_does_not_end() {
    let world = World::new().await.with_target("db", "default", None).await;
    let granted = world.admitted(grant("alice", "db")).await;
    merge(&world, "first").await;
    let change = "UPDATE binding SET version = version + 1";
    let meddler = Meddle::new("end_absent", At::Named("seats.read_counted"), world.session().await, change);
    let outcome = world.store_probed(meddler).run(&ending(&granted)).await.expect("an outcome");
    assert_eq!((outcome, world.count("operation").await), (EndAbsentOutcome::Preempted, 1));
}

async fn adopt(journey: &Journey, end_at_most: usize) -> Value {
    order(journey, "adopt", json!({ "partition": "default", "end_at_most": end_at_most })).await
}

async fn listed(journey: &Journey, at: Option<Moment>) -> Vec<String> {
    let filter = AccessFilter { when: at.map(shared::read::access::access_list::When::At).unwrap_or_default(), ..AccessFilter::default() };
    let page = Page { after: None, limit: 100 };
    let found = accesses(&journey.relay.store, &filter, &page).await.expect("the database answers").items;
    found.iter().map(|access| format!("{} {}", access.subject_id, access.target_key)).collect()
}

async fn now(journey: &Journey) -> Option<Moment> {
    let now: String = journey.world.scalar("SELECT DATE_FORMAT(CURRENT_TIMESTAMP(6), '%Y-%m-%dT%H:%i:%s.%fZ')", ()).await;
    Some(Moment::parse(&now).expect("a time"))
}

#[tokio::test]
async fn adopt_ends_what_the_branch_lacks_and_nothing_that_it_may_still_have() {
    let teams = json!({ "path": "teams/{target_key}.yaml", "at": ["members"] });
    let wrong = json!({ "path": "votes.yaml", "at": ["voters"], "target": "votes" });
    let files = [(CORE, "members: [ann, ben, cy]\n"), ("teams/web.yaml", "members: []\n"), ("votes.yaml", "voters: [ann, ben]\n")];
    let journey = with_places(json!([teams, wrong]), &files).await;
    adopt(&journey, 0).await;
    let two_files = json!({ "files": [{ "path": "keys/a", "content": "a" }, { "path": "keys/b", "content": "b" }] });
    journey.world.admitted(request(&json!({ "subject_id": "eve", "target_key": "keys", "action": "grant", "change": two_files }))).await;
    journey.world.admitted(grant("dan", "web")).await;
    finish(&journey).await;
    let before = now(&journey).await;
    let all = listed(&journey, None).await;
    let commits = journey.forge.merge_requests().len();

    set_places(&journey, json!([teams])).await;
    push(&journey, &[(CORE, "members: [ann]\n"), ("teams/web.yaml", "members: [\n")]).await;
    journey.forge.push_as("dora", "main", &[("keys/a", None)], "By hand").await.expect("a push");
    journey.world.admitted(revoke("cy", "core")).await;
    let counts = |answer: Value| [&answer["ended"]["count"], &answer["absent"]["count"]].map(Value::as_u64);
    let rehearsal = json!({ "partition": "default", "end_at_most": 9, "dry_run": true });
    assert_eq!(counts(order(&journey, "adopt", rehearsal).await), [Some(3), Some(0)]);
    assert_eq!(counts(adopt(&journey, 0).await), [Some(0), Some(3)]);
    let without_ben: Vec<String> = all.iter().filter(|access| *access != "ben core").cloned().collect();
    assert_eq!(listed(&journey, None).await, without_ben, "a commit has removed only this one");
    assert_eq!(counts(adopt(&journey, 1).await), [Some(1), Some(2)]);
    assert_eq!(counts(adopt(&journey, 9).await), [Some(2), Some(0)]);

    let left = ["ann core", "cy core", "dan web", "eve keys"];
    assert_eq!(listed(&journey, None).await, left, "a revoke waits, a file is broken, and a file of the grant is left");
    assert_eq!(listed(&journey, now(&journey).await).await, left);
    assert_eq!((listed(&journey, before).await, journey.forge.merge_requests().len()), (all, commits));
    journey.world.assert_invariants().await;

    journey.world.admitted(grant("ben", "core")).await;
    finish(&journey).await;
    assert_eq!(file(&journey, CORE), "members: [ann, ben]\n");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn adopt_keeps_an_access_that_may_have_moved_into_a_broken_file() {
    let places = json!([
        { "path": "teams/{target_key}.yaml", "at": ["members"], "role": "member" },
        { "path": "admins/{target_key}.yaml", "at": ["members"], "role": "admin" },
    ]);
    let journey = with_places(places, &[(CORE, "members: [ann]\n"), ("admins/core.yaml", "members: []\n")]).await;
    adopt(&journey, 0).await;
    push(&journey, &[(CORE, "members: []\n"), ("admins/core.yaml", "members: [ann\n")]).await;
    adopt(&journey, 9).await;
    assert_eq!(listed(&journey, None).await, ["ann core"]);
    push(&journey, &[("admins/core.yaml", "members: []\n")]).await;
    adopt(&journey, 9).await;
    assert_eq!(listed(&journey, None).await, Vec::<String>::new());
}

#[tokio::test]
async fn adopt_keeps_an_access_whose_own_edit_was_rewritten_by_hand() {
    let teams = json!([{ "path": "teams/{target_key}.yaml", "at": ["members"] }]);
    let journey = with_places(teams, &[(CORE, "members: []\n"), ("db.yaml", "roles:\n  kim: reader\nusers:\n  - kim\n")]).await;
    for (person, edit) in [
        ("ann", json!({ "path": "db.yaml", "at": ["roles", "ann"], "set": "reader" })),
        ("ben", json!({ "path": "db.yaml", "at": ["users"], "add": "ben=reader" })),
        ("cy", json!({ "path": "db.yaml", "at": ["users"], "add": "cy=reader" })),
    ] {
        let body = json!({ "subject_id": person, "target_key": "db", "action": "grant", "change": { "edits": [edit] } });
        journey.world.admitted(request(&body)).await;
    }
    finish(&journey).await;
    push(&journey, &[("db.yaml", "roles:\n  kim: reader\n  ann: admin\nusers:\n  - kim\n  - ben=admin\n")]).await;
    assert_eq!(adopt(&journey, 9).await["ended"]["count"], 1);
    assert_eq!(listed(&journey, None).await, ["ann db", "ben db"]);
}
