//! The reads of a statement grow only as fast as the rows that it must check. Tests count reads and measure no time.

mod meter;
mod slow;
mod table;
mod waiting;

use muster_tests::commands::{admit, admit_group, grant, revoke};
use muster_tests::{World, statements};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Params, Value};
use shared::audit::INVARIANTS;
use shared::read::operate::audit_log;
use shared::transactions::admit::{Member, Terms, admit_one};

/// Number of rows that the session has read so far.
async fn read_so_far(session: &mut Conn) -> u64 {
    let rows: Vec<(String, String)> = session.query("SHOW SESSION STATUS LIKE 'Handler_read%'").await.expect("a status");
    rows.iter().map(|(_, count)| count.parse::<u64>().expect("a number")).sum()
}

/// Number of rows that the server reads for this statement.
async fn reads(world: &World, sql: &str, params: impl Into<Params> + Send) -> u64 {
    let mut session = world.session().await;
    // This query itself reads the same number of rows each time.
    let first = read_so_far(&mut session).await;
    let second = read_so_far(&mut session).await;
    session.exec_drop(sql, params.into()).await.unwrap_or_else(|why| panic!("{why}: {sql}"));
    read_so_far(&mut session).await - second - (second - first)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum MergedBy {
    BatchesOf20,
    OneBatch,
}

/// This many requests that were just merged, by batches of 20 or by one batch.
async fn settled(requests: u32, merged_by: MergedBy) -> World {
    let world = World::new().await;
    world.add_history(requests).await;
    world.sql("UPDATE merge_batch SET settled_at = CURRENT_TIMESTAMP(6)", ()).await;
    // Each request's events name the batch.
    world.sql("UPDATE outbox e JOIN operation o ON o.operation_id = e.operation_id SET e.batch_id = o.batch_id", ()).await;
    if merged_by == MergedBy::OneBatch {
        let batch: u64 = world.scalar("SELECT MIN(id) FROM merge_batch", ()).await;
        world.sql("UPDATE outbox SET batch_id = ?", (batch,)).await;
        world.sql("UPDATE operation SET batch_id = ?", (batch,)).await;
    }
    world.analyze().await;
    world
}

/// Twice as many requests need twice as many reads. If each row were compared with each other row, they would need four times as many.
fn assert_linear(what: &str, [once, twice]: [u64; 2]) {
    assert!(once > 0 && twice < 3 * once, "{what} reads {once} rows, and {twice} behind twice as many requests");
}

#[tokio::test]
async fn the_audit_reads_each_event_of_a_batch_once() {
    let invariant = INVARIANTS.iter().find(|one| one.id == "I9.batch").expect("an invariant");
    let mut counts = [0; 2];
    for (count, requests) in counts.iter_mut().zip([1_000, 2_000]) {
        *count = reads(&settled(requests, MergedBy::BatchesOf20).await, invariant.sql, ()).await;
    }
    assert_linear("I9.batch", counts);
}

#[tokio::test]
async fn an_admission_reads_as_many_rows_behind_more_requests_of_its_caller() {
    let statement = statements::all().into_iter().find(|one| one.name == "admit.read_backlogs").expect("a statement of ours");
    let mut counts = [0; 2];
    for (count, requests) in counts.iter_mut().zip([20, 60]) {
        let world = World::with_waiting(requests).await;
        let caller: String = world.scalar("SELECT requested_by FROM merge_batch_request LIMIT 1", ()).await;
        world.analyze().await;
        let callers = serde_json::json!([{ "principal": caller, "is_limited": 1, "target": "db" }]).to_string();
        *count = reads(&world, &statement.sql, (callers,)).await;
    }
    assert_eq!(counts[0], counts[1]);
}

#[tokio::test]
async fn a_page_of_accesses_reads_as_many_rows_in_a_larger_table() {
    let mut counts = [[0; 4]; 2];
    for (counts, accesses) in counts.iter_mut().zip([1_000, 2_000]) {
        let world = World::new().await;
        world.add_history(accesses).await;
        for table in ["binding", "binding_history", "operation"] {
            world.sql(&format!("UPDATE {table} SET target_key = 'db'"), ()).await;
        }
        world.sql("UPDATE binding SET status = 2", ()).await;
        world.analyze().await;
        let at = || Value::from("2026-01-01 00:00:00");
        let of_target = [Value::from("db"), Value::from("")];
        let of_all = [Value::from(""), Value::from(""), Value::from("")];
        for (count, (name, moments, chosen)) in counts.iter_mut().zip([
            ("access_list.of_target", false, &of_target[..]),
            ("access_list.of_all", false, &of_all[..]),
            ("access_list.at_of_target", true, &of_target[..]),
            ("access_list.at_of_all", true, &of_all[..]),
        ]) {
            let statement = statements::all().into_iter().find(|one| one.name == name).expect("a statement of ours");
            let moments = |times| std::iter::repeat_with(at).take(if moments { times } else { 0 });
            let no_filter = std::iter::repeat_n(Value::NULL, 10);
            let all: Vec<Value> = moments(2).chain(chosen.iter().cloned()).chain(moments(1)).chain(no_filter).chain([100.into()]).collect();
            *count = reads(&world, &statement.sql, all).await;
        }
    }
    let [once, twice] = counts;
    assert!(once.iter().zip(twice).all(|(once, twice)| (100..=once + once / 10).contains(&twice)), "{once:?}, and then {twice:?}");
}

#[tokio::test]
async fn purge_reads_the_outbox_once_for_all_contents() {
    let statement = statements::all().into_iter().find(|one| one.name == "purge.find_ended_contents").expect("a statement of ours");
    let mut counts = [0; 2];
    for (count, requests) in counts.iter_mut().zip([500, 1_000]) {
        *count = reads(&settled(requests, MergedBy::OneBatch).await, &statement.sql, ("", 2_000, 200)).await;
    }
    assert_linear("purge.find_ended_contents", counts);
}

#[tokio::test]
async fn waiting_requests_are_counted_only_for_a_caller_with_a_limit() {
    const WAITING: u64 = 300;
    let world = World::new().await.with_target("db", "default", None).await;
    let _ = world.run(&admit_group((0..WAITING).map(|number| grant(&format!("person-{number}"), "db")))).await;
    world.sql("UPDATE merge_partition SET waiting_max = ?", (WAITING + 10,)).await;
    let store = world.store_patient(1);
    let read = async || -> u64 {
        let row = store.first::<(String, u64)>("SHOW SESSION STATUS LIKE 'Handler_read_next'", ()).await;
        row.expect("a status").expect("one row").1
    };
    for (request, is_operator) in [(grant("ann", "db"), true), (grant("ann", "new"), true), (revoke("bob", "db"), false)] {
        let before = read().await;
        let _ = admit_one(&store, Member { is_operator, ..admit(request).member() }, Terms::default()).await.expect("an outcome");
        let rows = read().await.saturating_sub(before);
        assert!(rows < WAITING / 2, "{rows} rows were read; the caller is an operator: {is_operator}");
    }
}

#[tokio::test]
async fn reviews_the_overview_and_the_log_do_not_read_the_history() {
    let world = World::new().await.with_target("old-1", "default", None).await;
    world.add_history(1_000).await;
    world.sql("UPDATE binding SET target_key = 'old-1', created_at = CURRENT_TIMESTAMP(6)", ()).await;
    let yesterday = "CURRENT_TIMESTAMP(6) - INTERVAL 1 DAY";
    world.sql(&format!("UPDATE operation SET created_at = {yesterday}, updated_at = {yesterday}, settled_at = {yesterday}"), ()).await;
    world.set_rules("rules: [{name: old, actions: grant, targets: old-1, callers: everyone, approvers: bob, review_every: 90d}]").await;
    let _ = world.run(&shared::transactions::sweep::tally_merges::TallyMerges).await;
    let api = crate::http::Api::of(&world);
    let bob = muster_tests::rules::person("bob");
    let store = world.store();
    for path in ["/reviews", "/reviews/decisions?limit=10", "/history", "/batches?limit=30"] {
        let rows = meter::cost(&store, async { assert_eq!(api.call(&bob, "GET", path, None).await.status, 200) }).await.rows;
        assert!(rows < 400, "{path} reads {rows} rows");
    }
    for subject in [None, Some(muster_tests::subject("old-7"))] {
        let filter = audit_log::Filter { subject, ..audit_log::Filter::default() };
        let page = async { assert!(!audit_log::page(&store, &filter, None, 5).await.expect("a page").records.is_empty()) };
        let rows = meter::cost(&store, page).await.rows;
        assert!(rows < 100, "{filter:?} reads {rows} rows");
    }
}
