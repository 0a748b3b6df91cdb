//! The runner of transactions: what it reruns, after which errors it stops, and that no transaction is written in part.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muster_tests::deadline::{until, within};
use muster_tests::probes::{At, Count, Fault, Pause};
use muster_tests::proxy::{Cut, Harm, Moment};
use muster_tests::steps::{Step, Steps};
use muster_tests::*;
use mysql_async::prelude::Queryable;
use shared::tx::{Point, Probe};
use shared::{Store, StoreError, StoreOptions};
use tokio::net::TcpListener;

const INSERT_A: &str = "/* test.insert_a */ INSERT INTO audit_record (dedup_key, action, actor) VALUES ('a', 'test', 'test')";
const INSERT_B: &str = "/* test.insert_b */ INSERT INTO audit_record (dedup_key, action, actor) VALUES ('b', 'test', 'test')";
/// Breaks a CHECK: no rule of the runner covers it.
const INSERT_BAD: &str = "/* test.insert_bad */ INSERT INTO audit_record (dedup_key, action, actor) VALUES ('', 'test', 'test')";
const TOUCH_ONE: &str = "/* test.touch_one */ UPDATE target SET version = version + 1 WHERE target_key = 'one'";
const TOUCH_TWO: &str = "/* test.touch_two */ UPDATE target SET version = version + 1 WHERE target_key = 'two'";

async fn recorded(world: &World) -> Vec<String> {
    world.rows("SELECT dedup_key FROM audit_record ORDER BY dedup_key", ()).await
}

/// Two targets, so that transactions can wait for one another.
async fn world_with_targets() -> World {
    World::new().await.with_target("one", "default", None).await.with_target("two", "default", None).await
}

async fn connection_of(store: &Store) -> u64 {
    store.first::<(u64,)>("SELECT CONNECTION_ID()", ()).await.expect("an answer").expect("a row").0
}

#[tokio::test]
async fn a_transaction_can_commit_after_a_duplicate_key() {
    let world = World::new().await;
    let transaction = Steps(vec![Step::InsertNew(INSERT_A), Step::InsertNew(INSERT_A), Step::InsertNew(INSERT_B)]);
    assert_eq!(world.run(&transaction).await, ["new", "duplicate of PRIMARY", "new"]);
    assert_eq!(recorded(&world).await, ["a", "b"]);
}

#[tokio::test]
async fn a_refusal_rolls_back_all_writes() {
    let world = World::new().await;
    assert_eq!(world.run(&Steps(vec![Step::Write(INSERT_A), Step::Refuse])).await, ["written"]);
    assert_eq!(recorded(&world).await, Vec::<String>::new());
}

#[tokio::test]
async fn an_unexpected_database_error_names_the_statement() {
    let world = World::new().await;
    let error = world.try_run(&Steps(vec![Step::Write(INSERT_A), Step::Write(INSERT_BAD)])).await.expect_err("a broken CHECK");
    assert!(matches!(&error, StoreError::Refused { transaction: "steps", statement, .. } if statement == "test.insert_bad"), "{error:?}");
    assert!(error.to_string().contains("test.insert_bad of steps (error "), "{error}");
    assert!(!error.is_fault());
    assert_eq!(recorded(&world).await, Vec::<String>::new());
}

#[tokio::test]
async fn a_transaction_cannot_continue_after_an_ignored_error() {
    let world = World::new().await;
    let goes_on = Steps(vec![Step::Write(INSERT_A), Step::Swallow(INSERT_BAD), Step::Write(INSERT_B)]);
    let error = world.try_run(&goes_on).await.expect_err("a poisoned transaction");
    assert!(matches!(&error, StoreError::Corrupt(what) if what.contains("went on after a failed statement")), "{error:?}");
    let commits = Steps(vec![Step::Write(INSERT_A), Step::Swallow(INSERT_BAD)]);
    let error = world.try_run(&commits).await.expect_err("a poisoned transaction");
    assert!(matches!(&error, StoreError::Corrupt(what) if what.contains("went on after a failed statement")), "{error:?}");
    let ends = Steps(vec![Step::Write(INSERT_A), Step::Swallow(INSERT_BAD), Step::End(&[])]);
    let error = world.try_run(&ends).await.expect_err("a poisoned transaction");
    assert!(matches!(&error, StoreError::Corrupt(what) if what.contains("went on after a failed statement")), "{error:?}");
    assert_eq!(recorded(&world).await, Vec::<String>::new());
    // The connection can be used again.
    assert_eq!(world.run(&Steps(vec![Step::Write(INSERT_B)])).await, ["written"]);
}

#[tokio::test]
async fn the_last_statements_stop_at_the_first_failure() {
    const COUNT: Step = Step::Read("/* test.count */ SELECT COUNT(*) FROM audit_record");
    let world = World::new().await;
    let error = world.try_run(&Steps(vec![COUNT, Step::End(&[INSERT_A, INSERT_BAD, INSERT_B])])).await.expect_err("a broken CHECK");
    assert!(matches!(&error, StoreError::Refused { transaction: "steps", statement, .. } if statement == "test.insert_bad"), "{error:?}");
    assert_eq!(recorded(&world).await, Vec::<String>::new());

    assert_eq!(world.run(&Steps(vec![COUNT, Step::End(&[INSERT_A])])).await, ["0", "committed"]);
    assert_eq!(recorded(&world).await, ["a"]);

    let duplicate = Step::End(&[INSERT_A, INSERT_B]);
    assert_eq!(world.run(&Steps(vec![duplicate, Step::Refuse])).await, ["duplicate of PRIMARY"]);
    assert_eq!(recorded(&world).await, ["a"], "nothing after the duplicate ran, not even COMMIT");
    assert_eq!(world.run(&Steps(vec![duplicate, Step::Write(INSERT_B)])).await, ["duplicate of PRIMARY", "written"]);
    assert_eq!(recorded(&world).await, ["a", "b"], "the transaction went on");

    let error = world.try_run(&Steps(vec![Step::End(&[]), Step::Read(TOUCH_ONE)])).await.expect_err("it was over");
    assert!(matches!(&error, StoreError::Corrupt(what) if what.contains("or its COMMIT")), "{error:?}");
}

#[tokio::test]
async fn the_last_statements_return_the_real_outcome_after_a_lost_response() {
    for (cut, answer) in [(Cut::BeforeServer, "committed"), (Cut::AfterServer, "duplicate of PRIMARY")] {
        let world = World::new().await;
        let (store, proxy) = world.store_harmed(Moment::Commit, Harm::Cut(cut), 1, |_| {}).await;
        assert_eq!(store.run(&Steps(vec![Step::End(&[INSERT_A])])).await.expect("an outcome"), [answer]);
        assert_eq!((proxy.left(), recorded(&world).await), (0, vec!["a".to_owned()]));
    }
    let world = World::new().await;
    let (store, _proxy) = world.store_harmed(Moment::Commit, Harm::Cut(Cut::BeforeServer), 99, |_| {}).await;
    let error = store.run(&Steps(vec![Step::End(&[INSERT_A])])).await.expect_err("no answer comes");
    assert!(matches!(error, StoreError::CommitUnknown(_)), "{error:?}");
}

#[tokio::test]
async fn a_single_statement_returns_the_real_outcome_after_a_lost_response() {
    for (cut, answer) in [(Cut::BeforeServer, "new"), (Cut::AfterServer, "duplicate of PRIMARY")] {
        let world = World::new().await;
        let (store, proxy) = world.store_harmed(Moment::Statement(1), Harm::Cut(cut), 1, |_| {}).await;
        assert_eq!(store.run(&Steps(vec![Step::Alone(INSERT_A)])).await.expect("an outcome"), [answer]);
        assert_eq!((proxy.left(), recorded(&world).await), (0, vec!["a".to_owned()]));
        let (store, _proxy) = world.store_harmed(Moment::Statement(1), Harm::Cut(cut), 99, |_| {}).await;
        let error = store.run(&Steps(vec![Step::Alone(INSERT_B)])).await.expect_err("no answer comes");
        assert!(matches!(error, StoreError::CommitUnknown(_)), "{error:?}");
    }
    let world = World::new().await;
    let error = world.try_run(&Steps(vec![Step::Alone(INSERT_A), Step::Write(INSERT_B)])).await.expect_err("two statements");
    assert!(matches!(&error, StoreError::Corrupt(what) if what.contains("more than its one statement")), "{error:?}");
    assert_eq!(recorded(&world).await, ["a"]);
}

/// Refuses every connection after the first COMMIT.
struct NoSecond(AtomicBool, fn() -> StoreError);

impl Probe for NoSecond {
    fn reached<'a>(&'a self, point: Point<'a>) -> Pin<Box<dyn Future<Output = Result<(), StoreError>> + Send + 'a>> {
        let is_late = match point {
            Point::BeforeCommit { .. } => self.0.swap(true, Ordering::SeqCst),
            _ => self.0.load(Ordering::SeqCst),
        };
        Box::pin(async move { if is_late { Err(self.1()) } else { Ok(()) } })
    }
}

#[tokio::test]
async fn a_commit_without_a_response_stays_unknown_after_later_errors() {
    let errors: [fn() -> StoreError; 3] = [|| StoreError::LockWait, || StoreError::Undone { code: 1213 }, || StoreError::corrupt("a test")];
    for error in errors {
        let world = World::new().await;
        let probed = |options: &mut StoreOptions| options.probe = Some(Arc::new(NoSecond(AtomicBool::new(false), error)));
        let (store, _proxy) = world.store_harmed(Moment::Commit, Harm::Cut(Cut::AfterServer), 1, probed).await;
        let error = store.run(&Steps(vec![Step::InsertNew(INSERT_A)])).await.expect_err("no second connection is accepted");
        assert!(matches!(error, StoreError::CommitUnknown(_)), "{error:?}");
        assert_eq!(recorded(&world).await, ["a"]);
    }
}

#[tokio::test]
async fn a_transaction_that_times_out_during_commit_has_an_unknown_outcome() {
    let all =
        [(Step::Write(INSERT_A), Moment::Commit), (Step::End(&[INSERT_A]), Moment::Commit), (Step::Alone(INSERT_A), Moment::Statement(1))];
    for (commits, moment) in all {
        let world = World::new().await;
        let hasty = |options: &mut StoreOptions| options.transaction_limit = Duration::from_secs(3);
        let (store, _proxy) = world.store_harmed(moment, Harm::Silence, 1, hasty).await;
        let error = within("the limit of a transaction", store.run(&Steps(vec![commits]))).await.expect_err("no answer comes");
        assert!(matches!(error, StoreError::CommitUnknown(_)), "{commits:?}: {error:?}");
        until("the COMMIT that had arrived", async || (recorded(&world).await == ["a"]).then_some(())).await;
    }
}

#[tokio::test]
async fn a_wrong_number_of_changed_rows_is_corruption() {
    let world = world_with_targets().await;
    let both = "/* test.touch_both */ UPDATE target SET version = version + 1";
    let error = world.try_run(&Steps(vec![Step::Write(INSERT_A), Step::Write(both)])).await.expect_err("two rows instead of one");
    assert!(
        matches!(&error, StoreError::Corrupt(what) if what.contains("test.touch_both of steps changed 2 rows instead of 1")),
        "{error}"
    );
    assert_eq!(recorded(&world).await, Vec::<String>::new());
}

#[tokio::test]
async fn an_unexpected_null_is_reported_as_corruption() {
    let world = World::new().await;
    let error = world.try_run(&Steps(vec![Step::Write(INSERT_A), Step::Read("/* test.null */ SELECT NULL")])).await.expect_err("no number");
    assert!(matches!(&error, StoreError::Corrupt(what) if what.contains("test.null")), "{error:?}");
    let error = world.store().first::<(i64,)>("/* test.text */ SELECT 'text'", ()).await.expect_err("no number");
    assert!(matches!(&error, StoreError::Corrupt(what) if what.contains("test.text")), "{error:?}");
    assert_eq!(recorded(&world).await, Vec::<String>::new());
}

#[tokio::test]
async fn a_deadlock_victim_is_rerun_from_the_start() {
    let world = world_with_targets().await;
    let mut rival = world.session().await;
    rival.query_drop("START TRANSACTION").await.expect("begun");
    // In a deadlock the server undoes the transaction with fewer changes.
    for number in 0..50 {
        let sql = format!("INSERT INTO audit_record (dedup_key, action, actor) VALUES ('rival-{number}', 'test', 'test')");
        rival.query_drop(sql).await.expect("written");
    }
    rival.query_drop(TOUCH_TWO).await.expect("written");
    let pause = Pause::new("steps", At::Named("test.touch_two"));
    let store = world.store_probed(pause.clone());
    let transaction = Steps(vec![Step::Write(INSERT_A), Step::Write(TOUCH_ONE), Step::Write(TOUCH_TWO)]);
    let running = tokio::spawn(async move { store.run(&transaction).await });
    pause.reached().await;
    let rivalling = tokio::spawn(async move {
        rival.query_drop(TOUCH_ONE).await.expect("the rival is never the victim");
        rival.query_drop("COMMIT").await.expect("committed");
    });
    world.until_a_lock_is_awaited().await;
    pause.release();
    within("the rival", rivalling).await.expect("no panic");
    let outcome = within("the transaction", running).await.expect("no panic").expect("the rerun commits");
    assert_eq!(outcome, ["written", "written", "written"]);
    assert_eq!(pause.met(), 2, "it was run again");
    assert_eq!(world.count("audit_record WHERE dedup_key = 'a'").await, 1);
    let versions: Vec<u64> = world.rows("SELECT version FROM target ORDER BY target_key", ()).await;
    assert_eq!(versions, [3, 3], "each of the two touched each target once");
}

fn undone() -> StoreError {
    StoreError::Undone { code: 1213 }
}

#[tokio::test]
async fn a_repeatedly_undone_transaction_fails_after_five_reruns() {
    let world = World::new().await;
    let transaction = Steps(vec![Step::Write(INSERT_A)]);
    let fault = Fault::new("steps", At::BeforeCommit, 6, undone);
    let error = world.store_probed(fault.clone()).run(&transaction).await.expect_err("undone six times");
    assert!(matches!(error, StoreError::Undone { code: 1213 }) && error.is_fault(), "{error:?}");
    assert_eq!(fault.met(), 6);
    assert_eq!(recorded(&world).await, Vec::<String>::new());
    let fault = Fault::new("steps", At::BeforeCommit, 5, undone);
    assert_eq!(world.store_probed(fault.clone()).run(&transaction).await.expect("the sixth run commits"), ["written"]);
    assert_eq!(fault.met(), 6);
    assert_eq!(recorded(&world).await, ["a"]);
}

#[tokio::test]
async fn a_lock_timeout_writes_nothing_and_keeps_the_connection() {
    let world = world_with_targets().await;
    let mut holder = world.session().await;
    holder.query_drop("START TRANSACTION").await.expect("begun");
    holder.query_drop(TOUCH_ONE).await.expect("written");
    let store = world.store_with(|options| options.session = vec!["innodb_lock_wait_timeout = 1".to_owned()]);
    let connection = connection_of(&store).await;
    let error = store.run(&Steps(vec![Step::Write(INSERT_A), Step::Write(TOUCH_ONE)])).await.expect_err("a held row");
    assert!(matches!(error, StoreError::LockWait) && error.is_fault(), "{error:?}");
    assert_eq!(recorded(&world).await, Vec::<String>::new());
    holder.query_drop("ROLLBACK").await.expect("rolled back");
    assert_eq!(store.run(&Steps(vec![Step::Write(INSERT_A), Step::Write(TOUCH_ONE)])).await.expect("committed").len(), 2);
    assert_eq!(connection_of(&store).await, connection);
}

#[tokio::test]
async fn a_killed_idle_connection_is_replaced() {
    let world = World::new().await;
    let count = Count::new();
    let store = world.store_with(|options| options.probe = Some(count.clone()));
    let dead = connection_of(&store).await;
    world.kill(dead).await;
    assert_eq!(store.run(&Steps(vec![Step::Write(INSERT_A)])).await.expect("committed"), ["written"]);
    assert_eq!(count.statements(), 1, "found at BEGIN, before any statement of the transaction");
    let dead = connection_of(&store).await;
    world.kill(dead).await;
    assert_ne!(connection_of(&store).await, dead, "a plain read finds it too");
}

#[tokio::test]
async fn a_transaction_is_rerun_after_its_connection_is_killed() {
    let world = World::new().await;
    let pause = Pause::new("steps", At::Statement(2));
    let store = world.store_with(|options| options.probe = Some(pause.clone()));
    let connection = connection_of(&store).await;
    let running = tokio::spawn({
        let store = store.clone();
        async move { store.run(&Steps(vec![Step::Write(INSERT_A), Step::Write(INSERT_B)])).await }
    });
    pause.reached().await;
    world.kill(connection).await;
    pause.release();
    assert_eq!(running.await.expect("no panic").expect("the rerun commits"), ["written", "written"]);
    assert_eq!(recorded(&world).await, ["a", "b"]);
    assert_ne!(connection_of(&store).await, connection);
}

#[tokio::test]
async fn a_transaction_over_its_time_limit_loses_its_locks() {
    let world = world_with_targets().await;
    let pause = Pause::new("steps", At::BeforeCommit);
    let store = world.store_with(|options| {
        options.transaction_limit = Duration::from_secs(2);
        options.probe = Some(pause);
    });
    let connection = connection_of(&store).await;
    let transaction = Steps(vec![Step::Write(INSERT_A), Step::Write(TOUCH_ONE)]);
    let error = within("the limit of a transaction", store.run(&transaction)).await.expect_err("it never ends");
    assert!(matches!(error, StoreError::TimeLimit { transaction: "steps", limit_ms: 2_000 }) && error.is_fault(), "{error:?}");
    // Another transaction can lock the row after the server has noticed the end of the connection.
    assert_eq!(world.run(&Steps(vec![Step::Write(TOUCH_ONE)])).await, ["written"]);
    assert_eq!(recorded(&world).await, Vec::<String>::new());
    assert_ne!(connection_of(&store).await, connection);
}

#[tokio::test]
async fn a_sandbox_frozen_after_its_response_holds_no_lock() {
    let world = world_with_targets().await;
    let store = world.store_with(|options| {
        options.transaction_limit = Duration::from_millis(200);
        options.probe = Some(Pause::new("steps", At::BeforeCommit));
    });
    let (answer, answered) = tokio::sync::oneshot::channel();
    let (thaw, thawed) = std::sync::mpsc::channel::<()>();
    let sandbox = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let transaction = Steps(vec![Step::Write(TOUCH_ONE)]);
        answer.send(runtime.block_on(store.run(&transaction)).is_err()).expect("the test waits for it");
        // From here on the runtime does none of its remaining work.
        let _ = thawed.recv();
        drop(runtime);
    });
    assert!(within("the limit of a transaction", answered).await.expect("an answer"), "it never ends");
    // The server would free a silent session's locks only after 10 s, but a lock wait ends after 3 s.
    assert_eq!(world.run(&Steps(vec![Step::Write(TOUCH_ONE)])).await, ["written"]);
    drop(thaw);
    sandbox.join().expect("no panic");
}

#[tokio::test]
async fn the_transaction_of_a_cancelled_caller_is_rolled_back() {
    let world = world_with_targets().await;
    let pause = Pause::new("steps", At::BeforeCommit);
    let store = world.store_with(|options| options.probe = Some(pause.clone()));
    let running = tokio::spawn({
        let store = store.clone();
        async move { store.run(&Steps(vec![Step::Write(INSERT_A), Step::Write(TOUCH_ONE)])).await.map(drop) }
    });
    pause.reached().await;
    running.abort();
    assert!(running.await.expect_err("aborted").is_cancelled());
    assert_eq!(store.run(&Steps(vec![Step::Write(INSERT_B), Step::Write(TOUCH_ONE)])).await.expect("committed").len(), 2);
    assert_eq!(recorded(&world).await, ["b"]);
}

/// Each answer must belong to its own query: an answer that was not read must not become that of the next query.
async fn assert_answers_are_its_own(store: &Store) {
    for number in 1..=3_i64 {
        let answer = store.first::<(i64,)>("/* test.echo */ SELECT CAST(? AS SIGNED)", (number,)).await.expect("an answer");
        assert_eq!(answer, Some((number,)));
    }
}

#[tokio::test]
async fn no_caller_gets_the_result_of_a_cancelled_statement() {
    let world = world_with_targets().await;
    let mut holder = world.session().await;
    holder.query_drop("START TRANSACTION").await.expect("begun");
    holder.query_drop(TOUCH_ONE).await.expect("written");
    let store = world.store_with(|_| {});
    let connection = connection_of(&store).await;
    let running = tokio::spawn({
        let store = store.clone();
        async move { store.run(&Steps(vec![Step::Write(INSERT_A), Step::Write(TOUCH_ONE)])).await.map(drop) }
    });
    world.until_a_lock_is_awaited().await;
    running.abort();
    assert!(running.await.expect_err("aborted").is_cancelled());
    // Now the server answers.
    holder.query_drop("ROLLBACK").await.expect("rolled back");
    assert_answers_are_its_own(&store).await;
    assert_eq!(store.run(&Steps(vec![Step::Write(INSERT_B), Step::Write(TOUCH_ONE)])).await.expect("committed"), ["written", "written"]);
    assert_ne!(connection_of(&store).await, connection);
    assert_eq!(recorded(&world).await, ["b"]);
}

#[tokio::test]
async fn no_caller_gets_the_result_of_a_cancelled_commit() {
    let world = World::new().await;
    let (store, _proxy) = world.store_harmed(Moment::Commit, Harm::Silence, 1, |_| {}).await;
    let connection = connection_of(&store).await;
    let running = tokio::spawn({
        let store = store.clone();
        async move { store.run(&Steps(vec![Step::Write(INSERT_A)])).await.map(drop) }
    });
    until("the COMMIT", async || (recorded(&world).await == ["a"]).then_some(())).await;
    running.abort();
    assert!(running.await.expect_err("aborted").is_cancelled());
    assert_answers_are_its_own(&store).await;
    let again = store.run(&Steps(vec![Step::InsertNew(INSERT_A), Step::InsertNew(INSERT_B)])).await.expect("committed");
    assert_eq!(again, ["duplicate of PRIMARY", "new"]);
    assert_ne!(connection_of(&store).await, connection);
}

#[tokio::test]
async fn a_reset_idle_connection_is_replaced() {
    let world = World::new().await;
    let count = Count::new();
    let probe = |options: &mut StoreOptions| options.probe = Some(count.clone());
    let (store, proxy) = world.store_harmed(Moment::Commit, Harm::Reset, 0, probe).await;
    let reset = connection_of(&store).await;
    proxy.reset_idle().await;
    assert_eq!(store.run(&Steps(vec![Step::Write(INSERT_A)])).await.expect("committed"), ["written"]);
    assert_eq!(count.statements(), 1, "found at BEGIN, before any statement of the transaction");
    proxy.reset_idle().await;
    assert_ne!(connection_of(&store).await, reset, "a plain read finds it too");
}

#[tokio::test]
async fn a_transaction_succeeds_after_all_idle_connections_were_reset() {
    let world = World::new().await;
    let (store, proxy) = world.store_harmed(Moment::Commit, Harm::Reset, 0, |options| options.connections = 8).await;
    let open = (0..8).map(|_| {
        let store = store.clone();
        tokio::spawn(async move { store.first::<(i64,)>("SELECT SLEEP(0.2)", ()).await.map(drop) })
    });
    for opened in open.collect::<Vec<_>>() {
        opened.await.expect("no panic").expect("an answer");
    }
    assert_eq!(world.connections().await.len(), 9, "and the test's own");
    proxy.reset_idle().await;
    assert_eq!(store.run(&Steps(vec![Step::End(&[INSERT_A])])).await.expect("committed"), ["committed"]);
}

#[tokio::test]
async fn a_read_only_server_is_a_fault_and_its_connection_is_closed() {
    let world = World::new().await;
    let count = Count::new();
    let store = world.store_with(|options| {
        options.session = vec!["/*!80016 transaction_read_only *//*M!100600 tx_read_only */ = 1".to_owned()];
        options.probe = Some(count.clone());
    });
    let connection = connection_of(&store).await;
    let error = store.run(&Steps(vec![Step::Write(INSERT_A)])).await.expect_err("a server that does not write");
    assert!(matches!(error, StoreError::Unreachable(_)) && error.is_fault(), "{error:?}");
    assert_eq!(count.of("test.insert_a"), 3, "tried on three connections");
    assert_ne!(connection_of(&store).await, connection);
}

#[tokio::test]
async fn an_unavailable_or_silent_server_is_a_fault_within_the_limit() {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a free port");
    let port = listener.local_addr().expect("bound").port();
    let options =
        StoreOptions { connect_limit: Duration::from_millis(100), ..StoreOptions::new(format!("mysql://root@127.0.0.1:{port}/x")) };
    let silent = Store::new(options.clone()).expect("a right address");
    let error = within("the answer", silent.run(&Steps(vec![]))).await.expect_err("the server is silent");
    assert!(matches!(error, StoreError::Unreachable(_)) && error.is_fault(), "{error:?}");
    drop(listener);
    let absent = Store::new(options).expect("a right address");
    let error = within("the answer", absent.first::<(i64,)>("SELECT 1", ())).await.expect_err("the port is closed");
    assert!(matches!(error, StoreError::Unreachable(_)) && error.is_fault(), "{error:?}");
}

#[tokio::test]
async fn an_invalid_database_address_is_refused_without_its_password() {
    for url in ["postgres://u:secret@h/db", "secret", "mysql://u:secret@h:port/db"] {
        let why = Store::new(StoreOptions::new(url)).err().expect("not an address of MySQL");
        assert!(!why.contains("secret") && why.contains("mysql://user:password@host:port/database"), "{why}");
    }
}

#[tokio::test]
async fn a_session_has_the_required_isolation_time_zone_and_limits() {
    let world = World::new().await;
    let store = world.store_in_production();
    let row: Option<(String, String, u64, u64, String)> = store
        .first(
            concat!("SELECT ", shared::isolation_of_session!(), ", @@time_zone, @@innodb_lock_wait_timeout, @@wait_timeout, @@sql_mode"),
            (),
        )
        .await
        .expect("an answer");
    let (isolation, zone, lock_wait, wait, mode) = row.expect("a row");
    assert_eq!((isolation.as_str(), zone.as_str(), lock_wait, wait), ("READ-COMMITTED", "+00:00", 3, 10));
    assert!(mode.contains("STRICT_ALL_TABLES"), "{mode}");
}

#[tokio::test]
async fn one_connection_serves_many_callers_in_turn() {
    let world = World::new().await;
    let store = world.store_with(|options| options.connections = 1);
    let connection = connection_of(&store).await;
    let callers: Vec<_> = (0..16)
        .map(|_| {
            let store = store.clone();
            tokio::spawn(async move { store.run(&Steps(vec![Step::InsertNew(INSERT_A), Step::Refuse])).await })
        })
        .collect();
    for caller in callers {
        assert_eq!(within("a caller", caller).await.expect("no panic").expect("an outcome"), ["new"]);
    }
    assert_eq!(connection_of(&store).await, connection);
    let count = async || world.count("performance_schema.threads WHERE processlist_db = DATABASE() AND processlist_id IS NOT NULL").await;
    // The world's own session, and that of this store.
    until("one connection", async || (count().await == 2).then_some(())).await;
}

#[tokio::test]
async fn a_read_over_its_time_limit_is_ended_on_the_server() {
    const ENDLESS: &str = "/* test.endless */ WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) \
        SELECT COUNT(*) FROM n a, n b, n c, n d WHERE a.i + b.i + c.i + d.i < 0";
    let world = World::new().await;
    let store = world.store_with(|options| options.transaction_limit = Duration::from_millis(300));
    let others = world.connections().await;
    let error = store.first::<(u64,)>(ENDLESS, ()).await.expect_err("it takes hours");
    assert!(matches!(error, StoreError::TimeLimit { .. }), "{error:?}");
    world.until_only(&others).await;
    let snapshot = world.store().snapshot::<(u64,)>(&[ENDLESS.to_owned()], Duration::from_millis(300)).await;
    assert!(matches!(snapshot, Err(StoreError::TimeLimit { .. })), "{snapshot:?}");
    world.until_only(&others).await;
}
