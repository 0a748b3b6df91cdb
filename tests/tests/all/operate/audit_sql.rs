//! Each invariant's SQL finds the breach that it names.

use std::collections::BTreeSet;

use model::state::FailCause;
use muster_tests::rows::insert;
use muster_tests::*;
use shared::audit::{Cursor, INVARIANTS, Window};
use shared::transactions::settle::batch_row::SettleOutcome;

/// A world with merged, rejected, waiting and claimed requests; its target is counted. One proposal is approved, and one is open.
async fn eventful() -> World {
    let world = World::new().await.with_target("db", "default", Some(50)).await;
    world.admitted(grant("merged", "db")).await;
    assert_eq!(world.run(&succeed(world.claimed("round-1").await, "settler")).await, SettleOutcome::Settled);
    world.admitted(grant("rejected", "db")).await;
    let batch = world.claimed("round-2").await;
    assert_eq!(world.run(&begin_fail(batch, FailCause::Rejected)).await, SettleOutcome::Settled);
    assert_eq!(world.run(&fail(batch, "settler")).await, SettleOutcome::Settled);
    world.admitted(grant("member", "db")).await;
    world.claimed("round-3").await;
    let approved = format!("'{}'", world.admitted(grant("waiting", "db")).await);
    let request = [("subject_id", "'Waiting'"), ("folded_subject", "'waiting'"), ("target_key", "'db'"), ("operation_id", &approved)];
    let ended = [("status", "2"), ("given", "1"), ("ended_at", "CURRENT_TIMESTAMP(6)")];
    world.sql(&insert("proposal", &[&request[..], &ended].concat()), ()).await;
    world.sql(&insert("decision", &[]), ()).await;
    world.sql(&format!(r#"UPDATE operation SET clearance = '{{"approvers": ["o"]}}' WHERE operation_id = {approved}"#), ()).await;
    world.sql(&insert("proposal", &[("proposal_id", "'open'"), ("request_key", "'open'")]), ()).await;
    world.assert_invariants().await;
    world
}

async fn sees(world: &World, id: &str) -> bool {
    let invariant = INVARIANTS.iter().find(|one| one.id == id).expect("a known invariant");
    !world.rows::<String>(invariant.sql, ()).await.is_empty()
}

/// Changes that only a person with a database client can make. Each breaks the named invariant, and maybe others.
const BREACHES: &[(&str, &[&str])] = &[
    (
        "I1",
        // The unique key prevents it, so this session gets a copy without the key, which hides the real table.
        &[
            "CREATE TEMPORARY TABLE copy SELECT * FROM merge_batch",
            "INSERT INTO copy SELECT * FROM merge_batch WHERE status = 1",
            "ALTER TABLE copy RENAME merge_batch",
        ],
    ),
    (
        "I2.open",
        &["INSERT INTO merge_batch_member (batch_id, operation_id, position, outcome, evidence) \
             SELECT batch_id + 1000, operation_id, 0, NULL, NULL FROM merge_batch_member WHERE outcome IS NULL"],
    ),
    (
        "I2.merged",
        &["INSERT INTO merge_batch_member (batch_id, operation_id, position, outcome, evidence) \
             SELECT batch_id + 1000, operation_id, 0, 1, NULL FROM merge_batch_member WHERE outcome = 1"],
    ),
    ("I2.row", &["DELETE FROM merge_batch_member WHERE outcome IS NULL"]),
    ("I2.partition", &["UPDATE merge_batch SET partition_key = 'other' WHERE status = 1"]),
    (
        "I4.once",
        &["INSERT INTO idempotency_record (principal, request_key, payload_hash, operation_id, expires_at) \
           SELECT principal, 'another', payload_hash, operation_id, expires_at FROM idempotency_record LIMIT 1"],
    ),
    ("I4.whole", &["UPDATE idempotency_record SET principal = 'somebody-else' LIMIT 1"]),
    ("I5.held", &["DELETE FROM binding WHERE subject_id = 'waiting'"]),
    ("I5.state", &["UPDATE binding SET status = 6 WHERE subject_id = 'merged'"]),
    ("I5.granted", &["UPDATE binding SET granted_by_operation_id = REPEAT('0', 36) WHERE subject_id = 'merged'"]),
    ("I5.history", &["DELETE FROM binding_history WHERE subject_id = 'merged' AND to_status = 2"]),
    ("I6", &["UPDATE merge_batch_member SET outcome = NULL WHERE outcome = 1"]),
    (
        "I7",
        // A unique key prevents this breach, too, so the session gets a copy without the key.
        &[
            "CREATE TEMPORARY TABLE copy SELECT * FROM merge_batch",
            "UPDATE copy SET mr_iid = 1 WHERE status IN (2, 3)",
            "ALTER TABLE copy RENAME merge_batch",
        ],
    ),
    ("I8.merged", &["UPDATE merge_batch SET status = 3 WHERE status = 2"]),
    ("I8.landed", &["UPDATE operation SET status = 4 WHERE status = 3"]),
    ("I9.batch", &["DELETE FROM outbox WHERE dedup_key LIKE 'batch.succeeded:%'"]),
    ("I9.request", &["DELETE FROM outbox WHERE dedup_key LIKE 'request.admitted:%' LIMIT 1"]),
    ("I11.waiting", &["DELETE FROM merge_batch_request WHERE batch_id IS NULL"]),
    ("I11.in_batch", &["UPDATE merge_batch SET status = 3, settled_at = CURRENT_TIMESTAMP(6), settled_by = 'x' WHERE status = 1"]),
    (
        "I11.ended",
        &["INSERT INTO merge_batch_request (operation_id, partition_key, rank_at, bytes, batch_id) \
           SELECT operation_id, partition_key, created_at, 1, batch_id FROM operation WHERE status = 4"],
    ),
    ("I11.members", &["UPDATE merge_batch_member SET outcome = 2 WHERE outcome IS NULL"]),
    ("seats", &["UPDATE target SET used = used + 1"]),
    ("content", &["DELETE FROM operation_content LIMIT 100"]),
    ("proposal.admitted", &["UPDATE proposal SET folded_subject = 'merged' WHERE status = 2"]),
    ("proposal.approved", &["UPDATE decision SET content_hash = 'other'"]),
    ("proposal.clearance", &["UPDATE operation SET clearance = NULL"]),
    ("proposal.content", &["UPDATE proposal SET content = '[]'"]),
    ("proposal.orphans", &["DELETE FROM proposal"]),
    ("orphans", &["DELETE FROM target"]),
];

#[tokio::test]
async fn each_invariant_finds_its_breach() {
    let named: BTreeSet<&str> = BREACHES.iter().map(|(id, _)| *id).collect();
    assert_eq!(named, INVARIANTS.iter().map(|one| one.id).collect(), "each invariant needs a breach that it must find");
    for (id, breach) in BREACHES {
        let world = eventful().await;
        for sql in *breach {
            world.sql(sql, ()).await;
        }
        assert!(sees(&world, id).await, "{id} does not see {breach:?}");
        if !["I1", "I7"].contains(id) {
            // The breaches of I1 and I7 are in a copy that only this session can read.
            assert_parts_see_the_whole(&world, id).await;
        }
    }
}

/// Checked in parts, by request and by subject, each breach is found in its own part and in no other.
async fn assert_parts_see_the_whole(world: &World, id: &str) {
    let invariant = INVARIANTS.iter().find(|one| one.id == id).expect("a known invariant");
    let ids = async |sql: &str| -> Vec<String> { world.rows::<(String,)>(sql, ()).await.into_iter().map(|(id,)| id).collect() };
    let mut cursor: Option<Cursor> = None;
    let mut found: Vec<String> = Vec::new();
    let mut parts = 0;
    loop {
        let window = Window::after(&world.store(), cursor.as_ref(), 1).await.expect("the database answers");
        found.extend(ids(&window.of(invariant.sql)).await);
        parts += 1;
        cursor = window.next().expect("ids are of their form");
        if cursor.is_none() {
            break;
        }
        assert!(parts < 100, "{id}: the windows do not end");
    }
    assert!(parts > 2, "{id}: {parts} parts are no parts");
    let mut whole = ids(&Window::whole().of(invariant.sql)).await;
    found.sort();
    whole.sort();
    // Every part includes the rows that have not ended.
    found.dedup();
    whole.dedup();
    assert_eq!(found, whole, "{id}");
}

#[tokio::test]
async fn the_newest_window_has_the_newest_request_and_its_access() {
    let world = World::new().await;
    let mut newest = None;
    for subject in ["alice", "carol", "bob"] {
        newest = Some(world.admitted(grant(subject, "db")).await);
        assert_eq!(world.run(&succeed(world.claimed(subject).await, "settler")).await, SettleOutcome::Settled);
    }
    world.sql("UPDATE operation SET status = 4", ()).await;
    let window = Window::newest(&world.store(), 1).await.expect("the database answers");
    let seen = async |id: &str| -> Vec<String> {
        let invariant = INVARIANTS.iter().find(|one| one.id == id).expect("a known invariant");
        world.rows::<(String,)>(window.of(invariant.sql).as_str(), ()).await.into_iter().map(|(id,)| id).collect()
    };
    assert_eq!(seen("I8.landed").await, [newest.expect("three were admitted").to_string()]);
    let accesses = seen("I5.state").await;
    assert!(accesses.len() == 1 && accesses[0].contains("bob"), "{accesses:?}");
    let all = Window::newest(&world.store(), 100).await.expect("the database answers");
    assert_eq!(all, Window::whole());
}
