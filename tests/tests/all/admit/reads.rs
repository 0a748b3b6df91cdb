//! The reads of an admission: the short read of a single grant agrees with the full read, and both stay small.

use model::request::Request;
use muster_tests::probes::{At, Meddle};
use muster_tests::proxy::{Harm, Moment};
use muster_tests::*;
use shared::transactions::admit::{AdmitOutcome, Terms, admit_all, admit_one};

/// The access of `Ann` is stored under a second spelling, as release 858aef2 could write it.
const SECOND_SPELLING: &str = "UPDATE spelling SET twin = 1 WHERE folded = 'ann'; \
    INSERT INTO spelling (kind, folded, spelled) VALUES (1, 'ann', 'ann')";

/// `Ann` and `Bob` wait for an access to `db`. The key of Bob's request is `used`.
async fn changed_by(statements: &str) -> World {
    let world = World::new().await.with_target("db", "default", Some(5)).await.with_target("other", "default", None).await;
    for (subject, name) in [("Ann", "first"), ("Bob", "used")] {
        assert_eq!(world.run(&Admit { key: key(name), ..admit(grant(subject, "db")) }).await.name(), "admitted");
    }
    for statement in statements.split("; ").filter(|statement| !statement.is_empty()) {
        world.sql(statement, ()).await;
    }
    world
}

/// The rows that depend on what an admission has read.
async fn stored(world: &World) -> Vec<String> {
    let mut rows = Vec::new();
    for read in [
        "CONCAT_WS(' ', kind, folded, twin, spelled) FROM spelling",
        "CONCAT_WS(' ', subject_id, target_key, status) FROM binding",
        "CONCAT_WS(' ', target_key, used) FROM target",
        "CONCAT_WS(' ', partition_key, turn) FROM merge_batch_request",
    ] {
        rows.extend(world.rows::<String>(&format!("SELECT {read} ORDER BY 1"), ()).await);
    }
    rows
}

#[tokio::test]
async fn a_single_grant_gives_the_same_result_as_one_in_a_group() {
    let unknown_spelling = "UPDATE spelling SET spelled = 'ann' WHERE folded = 'ann'";
    for (state, (name, subject, target), expected) in [
        ("", ("new", "Cy", "db"), "admitted"),
        ("", ("new", "ANN", "other"), "admitted"),
        ("", ("new", "Ann", "db"), "binding_held"),
        ("", ("used", "Bob", "db"), "replayed"),
        ("", ("used", "Cy", "db"), "key_reused"),
        ("UPDATE target SET capacity = 2 WHERE target_key = 'db'", ("used", "Cy", "db"), "key_reused"),
        ("UPDATE idempotency_record SET principal = 'other-caller'", ("used", "Cy", "db"), "admitted"),
        ("UPDATE merge_batch_request SET turn = 7; UPDATE merge_partition SET waiting_max = 2", ("new", "Cy", "db"), "too_many_waiting"),
        ("DELETE FROM spelling", ("new", "Ann", "db"), "binding_held"),
        ("DELETE FROM spelling", ("new", "Cy", "db"), "admitted"),
        (unknown_spelling, ("new", "Ann", "db"), "binding_held"),
        ("", ("new", "ANN", "db"), "binding_held"),
        (SECOND_SPELLING, ("new", "ann", "db"), "binding_held"),
    ] {
        let asked = Admit { key: key(name), ..admit(grant(subject, target)) };
        let here = format!("{subject} to {target} with the key {name} after {state:?}");
        let alone = changed_by(state).await;
        assert_eq!(alone.run(&asked).await.name(), expected, "{here}");
        let of_single = stored(&alone).await;
        drop(alone);
        // The second member is refused, so it writes nothing.
        let together = changed_by(state).await;
        let members = vec![asked.member(), admit(revoke("nobody", "db")).member()];
        assert_eq!(together.run(&AdmitGroup { members, strict_targets: false }).await[0].name(), expected, "{here}");
        assert_eq!(of_single, stored(&together).await, "{here}");
    }
}

#[tokio::test]
async fn two_spellings_in_a_group_revoke_both_accesses_of_a_person() {
    let world = changed_by("").await;
    for statement in [
        "UPDATE binding SET subject_id = 'ann' WHERE subject_id = 'Bob'",
        "UPDATE operation SET subject_id = 'ann' WHERE subject_id = 'Bob'",
        "INSERT INTO spelling (kind, folded, twin, spelled) VALUES (1, 'ann', 1, 'ann')",
    ] {
        world.sql(statement, ()).await;
    }
    let answers = world.run(&admit_group([revoke("ann", "db"), revoke("ANN", "db")])).await;
    assert_eq!(answers.iter().map(AdmitOutcome::name).collect::<Vec<_>>(), ["admitted"; 2]);
    assert_eq!(world.count("binding WHERE status = 3").await, 2);
}

#[tokio::test]
async fn an_access_that_changes_during_every_read_preempts_only_its_own_request() {
    let world = changed_by("").await;
    let changing = "UPDATE binding SET version = version + 1 WHERE subject_id = 'Ann'";
    let meddler = Meddle::new("admit", At::Named("admit.read_grants"), world.session().await, changing);
    let store = world.store_probed(meddler.clone());
    let answers = store.run(&admit_group([grant("Ann", "db"), grant("Cy", "db")])).await.expect("outcomes");
    assert_eq!(answers.iter().map(AdmitOutcome::name).collect::<Vec<_>>(), ["preempted", "admitted"]);
    assert_eq!(meddler.met(), 4);
}

#[tokio::test]
async fn the_trips_of_an_admission_depend_on_what_is_stored() {
    let world = changed_by("").await;
    let (store, network) = world.store_harmed(Moment::Commit, Harm::Reset, 0, |_| {}).await;
    let trips = async |request: Request| {
        let before = network.trips();
        let outcome = admit_one(&store, admit(request).member(), Terms::default()).await.expect("an outcome");
        (outcome.name(), network.trips() - before)
    };
    trips(grant("connects", "db")).await;
    assert_eq!(trips(grant("Cy", "db")).await, ("admitted", 2));
    assert_eq!(trips(grant("Ann", "other")).await, ("admitted", 2));
    assert_eq!(trips(revoke("Bob", "db")).await, ("admitted", 2));
    assert_eq!(trips(grant("Ann", "db")).await, ("binding_held", 2));
    assert_eq!(trips(grant("Ann", "new")).await, ("admitted", 3));
    assert_eq!(trips(grant("BOB", "other")).await, ("admitted", 4));
}

/// Each server must find the first and the last turn by the index.
#[tokio::test]
async fn an_admission_does_not_read_the_waiting_requests_of_its_caller() {
    const WAITING: u64 = 300;
    let world = World::new().await.with_target("db", "default", None).await;
    let _ = world.run(&admit_group((0..WAITING).map(|number| grant(&format!("person-{number}"), "db")))).await;
    let store = world.store_patient(1);
    let read = async || -> u64 {
        let counts =
            store.rows::<(String, u64)>("SHOW SESSION STATUS WHERE Variable_name IN ('Handler_read_next', 'Handler_read_prev')", ());
        counts.await.expect("a status").iter().map(|(_, count)| count).sum()
    };
    for subjects in [&["ann"][..], &["bob", "cy"]] {
        let members: Vec<_> = subjects.iter().map(|subject| admit(grant(subject, "db")).member()).collect();
        let before = read().await;
        assert!(admit_all(&store, &members, Terms::default()).await.iter().all(|answer| matches!(answer, Ok(AdmitOutcome::Admitted(_)))));
        let rows = read().await - before;
        assert!(rows < WAITING / 2, "{rows} rows were read for {subjects:?}");
    }
}
