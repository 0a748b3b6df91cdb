//! The fence: the database refuses the writes of older releases.

use local::migrations::Fence;
use model::ids::OperationId;
use model::state::FailCause;
use muster_tests::codes::{DUPLICATE, NO_DEFAULT};
use muster_tests::rules::person;
use muster_tests::{World, begin_fail, fail, grant, principal};
use shared::read::operate::doctor::fence::is_fenced;
use shared::transactions::admit::proposals::DecideOutcome;
use shared::transactions::settle::recover::{Recover, RecoverOutcome, RecoverTo};

/// Returns whether the database has changed.
async fn set_fence(world: &World, wanted: Fence) -> bool {
    let is_changed = local::migrations::set_fence(world.url(), &[], wanted).await.expect("an administrator may change the fence");
    assert_eq!(is_fenced(&world.store()).await.expect("the database answers"), wanted == Fence::On);
    is_changed
}

#[tokio::test]
async fn an_incomplete_fence_does_not_count_and_is_repaired() {
    let world = World::with_waiting(1).await;
    for damage in ["DROP CONSTRAINT ck_request_cleared", "ALTER COLUMN cleared SET DEFAULT 1"] {
        set_fence(&world, Fence::On).await;
        world.sql(&format!("ALTER TABLE merge_batch_request {damage}"), ()).await;
        world.sql("UPDATE merge_batch_request SET cleared = 0, requested_by = 'muster:expiry'", ()).await;
        assert!(!is_fenced(&world.store()).await.expect("the database answers"), "{damage}");
        assert!(set_fence(&world, Fence::On).await, "{damage}");
        assert_eq!(world.count("merge_batch_request WHERE cleared = 0").await, 0, "{damage}");
    }
}

/// `muster migrate --fence` of a482c83 and 2a794981 adds only the CHECK.
#[tokio::test]
async fn the_weaker_fence_of_a_release_counts_and_is_completed() {
    let world = World::new().await;
    set_fence(&world, Fence::On).await;
    for (table, _) in RELEASED_COLUMNS {
        world.sql(&format!("ALTER TABLE {table} ALTER COLUMN passes_fence SET DEFAULT 0"), ()).await;
    }
    assert!(is_fenced(&world.store()).await.expect("the database answers"));
    world.admitted(grant("ann", "db")).await;
    assert!(set_fence(&world, Fence::On).await);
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
async fn the_fence_refuses_the_rows_of_older_releases_until_it_is_lifted() {
    let world = World::new().await;
    assert_eq!((set_fence(&world, Fence::On).await, set_fence(&world, Fence::On).await), (true, false));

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

    assert_eq!((set_fence(&world, Fence::Off).await, set_fence(&world, Fence::Off).await), (true, false));
    assert_rows_of_release(&world, DUPLICATE).await;
    world.assert_invariants().await;
}
