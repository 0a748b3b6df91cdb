//! The fence: the database refuses the writes of older releases.

use local::migrations::Fenced;
use muster_tests::codes::{DUPLICATE, NO_DEFAULT, is_check_violation, names_check};
use muster_tests::rules::person;
use muster_tests::{World, begin_fail, fail, grant, principal};
use mysql_async::Params;
use shared::ids::OperationId;
use shared::read::doctor::fence::is_fenced;
use shared::state::FailCause;
use shared::transactions::proposals::DecideOutcome;
use shared::transactions::recover::{Recover, RecoverOutcome, RecoverTo};

/// The two statements with which the release c0dbce3 makes a request wait.
const RELEASED_ADMISSION: &str = "\
    INSERT INTO merge_batch_request (operation_id, partition_key, created_at, rank_at, bytes, expires_at, requested_by, turn) \
    VALUES (?, ?, ?, CAST(? AS DATETIME(6)) - INTERVAL ? MINUTE, ?, ?, ?, ?)";
const RELEASED_REOPENING: &str = "\
    INSERT INTO merge_batch_request (operation_id, partition_key, created_at, rank_at, bytes, expires_at) \
    SELECT operation_id, partition_key, created_at, created_at - INTERVAL priority * 5 MINUTE, ?, IF(action = 1, expires_at, NULL) \
    FROM operation WHERE operation_id = ?";

fn waiting_row(operation: &OperationId, requested_by: &str) -> Params {
    (operation, "default", "2026-01-01", "2026-01-01", 0, 200, None::<String>, requested_by, 0).into()
}

/// Admits a grant, and replaces its waiting row by the one that the release writes.
async fn admitted_by_release(world: &World, subject: &str, requested_by: &str) {
    let operation = world.admitted(grant(subject, "db")).await;
    world.sql("DELETE FROM merge_batch_request WHERE operation_id = ?", (&operation,)).await;
    world.sql(RELEASED_ADMISSION, waiting_row(&operation, requested_by)).await;
}

/// Returns whether the database has changed.
async fn set_fence(world: &World, is_wanted: bool) -> bool {
    let is_changed = local::migrations::set_fence(world.url(), &[], is_wanted).await.expect("an administrator may change the fence");
    assert_eq!(is_fenced(&world.store()).await.expect("the database answers"), is_wanted);
    is_changed
}

#[tokio::test]
async fn the_fence_refuses_only_the_new_requests_of_a_release_without_rules() {
    let world = World::new().await;
    let rejected = world.admitted(grant("rejected", "db")).await;
    let batch = world.claimed("round-1").await;
    let _ = world.run(&begin_fail(batch, FailCause::Rejected)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    admitted_by_release(&world, "earlier", "ann").await;

    assert_eq!((set_fence(&world, true).await, set_fence(&world, true).await), (true, false));
    for (sql, params) in [(RELEASED_ADMISSION, waiting_row(&OperationId::new(), "ann")), (RELEASED_REOPENING, (200, &rejected).into())] {
        let (code, message) = world.sql_refused(sql, params).await;
        assert!(is_check_violation(code) && names_check(&message, "ck_request_cleared"), "{sql}: {code} {message}");
    }
    admitted_by_release(&world, "expired", "muster:expiry").await;
    world.admitted(grant("later", "db")).await;
    let version = world.scalar("SELECT version FROM operation WHERE operation_id = ?", (&rejected,)).await;
    let reopening = Recover { operation: rejected, version, to: RecoverTo::Waiting, actor: principal("ana") };
    assert_eq!(world.run(&reopening).await, RecoverOutcome::Recovered);
    let batch = world.claimed("round-2").await;
    assert_eq!(world.count(&format!("merge_batch_member WHERE batch_id = {batch}")).await, 4);

    assert_eq!((set_fence(&world, false).await, set_fence(&world, false).await), (true, false));
    admitted_by_release(&world, "after-the-rollback", "ann").await;
    world.assert_invariants().await;
}

#[tokio::test]
async fn an_incomplete_fence_does_not_count_and_is_repaired() {
    let world = World::new().await;
    for (subject, damage) in [("ann", "DROP CONSTRAINT ck_request_cleared"), ("ben", "ALTER COLUMN cleared SET DEFAULT 1")] {
        set_fence(&world, true).await;
        world.sql(&format!("ALTER TABLE merge_batch_request {damage}"), ()).await;
        admitted_by_release(&world, subject, "ann").await;
        assert!(!is_fenced(&world.store()).await.expect("the database answers"), "{damage}");
        assert!(set_fence(&world, true).await, "{damage}");
    }
}

/// Columns that release a482c83 writes in each table behind the fence. The status of a batch has its default.
const RELEASED_COLUMNS: [(&str, &str); 4] = [
    (
        "merge_batch_request",
        "operation_id, partition_key, created_at, rank_at, bytes, expires_at, requested_by, turn, admitted_at, cleared",
    ),
    ("merge_batch", "partition_key, claim_token, trigger_kind, requested_by"),
    ("decision", "proposal_id, person, verdict, comment, content_hash, commit_sha, folded_requester, folded_subject"),
    (
        "proposal",
        "proposal_id, partition_key, rule_name, principal, request_key, payload_hash, requester, subject_id, target_key, action, \
         folded_requester, folded_subject, access_key, content, content_hash, needed, deadline",
    ),
];

/// Writes a row of each table again, with the columns of the release. A row that passes the fence is a duplicate.
async fn assert_rows_of_release(world: &World, code: u16) {
    for (table, columns) in RELEASED_COLUMNS {
        let refusal = world.sql_refused(&format!("INSERT INTO {table} ({columns}) SELECT {columns} FROM {table} LIMIT 1"), ()).await;
        assert_eq!(refusal.0, code, "{table}: {refusal:?}");
    }
}

#[tokio::test]
async fn the_fence_for_all_older_releases_refuses_their_rows_until_it_is_lifted() {
    let world = World::new().await;
    let fence_all = async || local::migrations::set_fence(world.url(), &[], Fenced::AllOlder).await.expect("an administrator may add it");
    assert_eq!((fence_all().await, fence_all().await, set_fence(&world, true).await), (true, false, false));

    world.set_rules("rules: [{name: db, actions: grant, targets: db, callers: everyone, approvers: bob@x.org}]").await;
    let proposal = world.proposed(&person("ann@x.org"), grant("ann@x.org", "db")).await;
    assert!(matches!(world.approve(&proposal, "bob@x.org").await, DecideOutcome::Approved(_)));
    let batch = world.claimed("round-1").await;
    let _ = world.run(&begin_fail(batch, FailCause::Rejected)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    let (operation, version) = world.rows::<(OperationId, u64)>("SELECT operation_id, version FROM operation", ()).await.remove(0);
    assert_eq!(
        world.run(&Recover { operation, version, to: RecoverTo::Waiting, actor: principal("ana") }).await,
        RecoverOutcome::Recovered
    );
    assert_rows_of_release(&world, NO_DEFAULT).await;

    assert_eq!((set_fence(&world, false).await, set_fence(&world, false).await), (true, false));
    assert_rows_of_release(&world, DUPLICATE).await;
    world.assert_invariants().await;
}
