//! Many operations on one popular row: one lock and one commit for all, and a verdict for each.
//!
//! Each `Counters` represents a process: it shares only the database with other processes.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use model::ids::{CounterKey, OperationId};
use muster_tests::mutated::Mutated;
use muster_tests::proxy::{Cut, Harm, Moment};
use muster_tests::*;
use mysql_async::prelude::Queryable;
use shared::hot_row::{Counter, Counters, Limits, Merging, Mode, Unanswered, Verdict};
use shared::{Store, StoreError};
use tokio::task::JoinSet;

/// Longer than any test.
const PATIENCE: Duration = Duration::from_secs(120);

type Answer = Result<Verdict, Unanswered<StoreError>>;

fn stock() -> CounterKey {
    CounterKey::parse("stock").expect("a counter's key")
}

fn merging_in(mode: Mode) -> Merging {
    Merging { mode, ..Merging::default() }
}

async fn with_stock(value: i64, high: i64) -> World {
    let world = World::empty().await;
    let created = Counters::new(world.store(), Merging::default()).create(&stock(), Counter { value, low: 0, high, sequence: 0 }).await;
    assert!(created.expect("created"));
    world
}

/// A separate process, as far as the database can see.
fn process(store: Store, merging: Merging) -> Counters {
    Counters::new(store, merging)
}

async fn add(counters: &Counters, operation: &OperationId, delta: i64) -> Answer {
    counters.add(&stock(), operation.clone(), delta, Instant::now() + PATIENCE).await
}

/// Checks every counter: the value is the sum, the bounds hold, and the applied operations form a chain without a gap.
async fn assert_chains(world: &World, start: i64) {
    let broken: Vec<String> = world
        .rows(
            "SELECT CONCAT('value ', c.value, ', sum ', s.total, ', sequence ', c.sequence, ', applied ', s.applied) \
             FROM hot_counter c JOIN (SELECT counter_key, COALESCE(SUM(IF(verdict = 1, delta, 0)), 0) AS total, \
                 COALESCE(SUM(verdict = 1), 0) AS applied, MAX(sequence) AS last FROM hot_log GROUP BY counter_key) AS s USING (counter_key) \
             WHERE c.value <> ? + s.total OR c.sequence <> s.applied OR s.last <> s.applied",
            (start,),
        )
        .await;
    assert_eq!(broken, Vec::<String>::new());
    let links: Vec<String> = world
        .rows(
            "SELECT CONCAT('sequence ', l.sequence, ': ', before_it.after_value, ' and ', l.delta, ' made ', l.after_value) \
             FROM hot_log l JOIN hot_counter c USING (counter_key) \
             LEFT JOIN hot_log before_it ON before_it.counter_key = l.counter_key AND before_it.sequence = l.sequence - 1 \
             WHERE l.verdict = 1 AND (l.after_value <> COALESCE(before_it.after_value, ?) + l.delta \
                 OR l.after_value NOT BETWEEN c.low AND c.high OR (l.sequence > 1 AND before_it.sequence IS NULL))",
            (start,),
        )
        .await;
    assert_eq!(links, Vec::<String>::new());
}

async fn stored(world: &World, operation: &OperationId) -> Verdict {
    stored_by(&world.store(), operation).await
}

async fn stored_by(store: &Store, operation: &OperationId) -> Verdict {
    const READ: &str = "SELECT verdict, sequence, after_value FROM hot_log WHERE operation_id = ?";
    let rows = store.rows::<(i64, Option<u64>, Option<i64>)>(READ, (operation,)).await.expect("the log can be read");
    match rows[..] {
        [(1, Some(sequence), Some(after))] => Verdict::Applied { sequence, after },
        [(2, None, None)] => Verdict::TooLow,
        [(3, None, None)] => Verdict::TooHigh,
        ref other => panic!("{operation}: {other:?}"),
    }
}

const STOCK: &str = "hot_counter WHERE counter_key = 'stock'";

/// Locks a row until the session ends.
async fn holding(world: &World, row: &str) -> mysql_async::Conn {
    let mut session = world.session().await;
    for statement in ["SET SESSION wait_timeout = 600", "START TRANSACTION", &format!("SELECT version FROM {row} FOR UPDATE")] {
        session.query_drop(statement).await.expect("the row can be locked");
    }
    session
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operations_of_many_processes_form_one_ordered_chain() {
    for mode in [Mode::Off, Mode::Auto] {
        let world = with_stock(40, 60).await;
        let mut tasks = JoinSet::new();
        for number in 0..16 {
            let process = process(world.store_patient(1), merging_in(mode));
            for turn in 0..8 {
                let process = process.clone();
                let reader = world.store();
                let delta = if (number + turn) % 5 == 0 { 2 } else { -1 };
                tasks.spawn(async move {
                    let operation = OperationId::new();
                    let begun = Instant::now();
                    let verdict = add(&process, &operation, delta).await.unwrap_or_else(|why| panic!("{mode:?}: {why}"));
                    let ended = Instant::now();
                    // Once a caller has a verdict, all others can read it.
                    assert_eq!(verdict, stored_by(&reader, &operation).await, "{mode:?}");
                    (begun, ended, verdict)
                });
            }
        }
        let mut applied = BTreeMap::new();
        while let Some(done) = tasks.join_next().await {
            let (begun, ended, verdict) = done.expect("no panic");
            if let Verdict::Applied { sequence, .. } = verdict {
                applied.insert(sequence, (begun, ended));
            }
        }
        assert_eq!(world.count("hot_log WHERE verdict = 1").await as usize, applied.len(), "{mode:?}");
        assert!(applied.len() > 40, "{mode:?}: {}", applied.len());
        assert_chains(&world, 40).await;
        // If one operation ended before another began, it comes first.
        let mut latest: Option<Instant> = None;
        for (sequence, (begun, ended)) in applied {
            assert!(latest.is_none_or(|latest| latest <= ended), "{mode:?}: {sequence} had ended when an earlier one began");
            latest = latest.max(Some(begun));
        }
    }
}

#[tokio::test]
async fn an_unknown_counter_is_reported_in_every_mode() {
    let world = with_stock(0, 10).await;
    let none = CounterKey::parse("nobody-made-it").expect("a key");
    for mode in [Mode::Off, Mode::Auto] {
        let process = process(world.store_patient(1), merging_in(mode));
        let verdict = process.add(&none, OperationId::new(), 1, Instant::now() + PATIENCE).await;
        assert!(matches!(verdict, Ok(Verdict::NoCounter)), "{mode:?}: {verdict:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operation_id_sent_by_eight_processes_is_applied_once() {
    let world = with_stock(10, 100).await;
    let operation = OperationId::new();
    let mut tasks = JoinSet::new();
    for number in 0..8 {
        let process = process(world.store_patient(1), merging_in(Mode::Auto));
        let operation = operation.clone();
        tasks.spawn(async move {
            let first = add(&process, &operation, -3).await;
            let again = add(&process, &operation, -3).await;
            let other = add(&process, &operation, if number % 2 == 0 { -4 } else { 3 }).await;
            (first, again, other)
        });
    }
    while let Some(done) = tasks.join_next().await {
        let expected = Verdict::Applied { sequence: 1, after: 7 };
        let (first, again, other) = done.expect("no panic");
        assert!(matches!((&first, &again), (Ok(a), Ok(b)) if *a == expected && *b == expected), "{first:?} {again:?}");
        assert!(matches!(other, Ok(Verdict::IdReused)), "{other:?}");
    }
    // The id cannot be used for another counter either.
    let counters = process(world.store(), Merging::default());
    let other = CounterKey::parse("other").expect("a key");
    assert!(matches!(counters.add(&other, operation.clone(), -3, Instant::now() + PATIENCE).await, Ok(Verdict::NoCounter)));
    assert!(counters.create(&other, Counter { value: 5, low: 0, high: 9, sequence: 0 }).await.expect("created"));
    assert!(matches!(counters.add(&other, operation, -3, Instant::now() + PATIENCE).await, Ok(Verdict::IdReused)));
    assert_eq!(world.count("hot_log").await, 1);
    assert_chains(&world, 10).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_operation_does_not_affect_its_group() {
    let world = World::spare("poison").await;
    let counters = Counters::new(world.store(), Merging::default());
    assert!(counters.create(&stock(), Counter { value: 0, low: 0, high: 1_000, sequence: 0 }).await.expect("created"));
    let trigger = "CREATE TRIGGER poison BEFORE INSERT ON hot_log FOR EACH ROW \
                   BEGIN IF NEW.delta = 13 THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'unlucky'; END IF; END";
    world.session().await.query_drop(trigger).await.expect("the user of DATABASE_URL may create triggers");
    for mode in [Mode::Off, Mode::Auto] {
        let mut tasks = JoinSet::new();
        let together = process(world.store_patient(1), merging_in(mode));
        let holder = holding(&world, STOCK).await;
        for number in 0..24 {
            // Half of the operations share one process. Each other operation has its own.
            let process = if number % 2 == 0 { together.clone() } else { process(world.store_patient(1), merging_in(mode)) };
            let delta = if number % 8 < 2 { 13 } else { 1 };
            tasks.spawn(async move { (delta, add(&process, &OperationId::new(), delta).await) });
        }
        drop(holder);
        while let Some(done) = tasks.join_next().await {
            match done.expect("no panic") {
                (13, Err(Unanswered::Failed(_))) | (1, Ok(Verdict::Applied { .. })) => {}
                other => panic!("{mode:?}: {other:?}"),
            }
        }
        assert_chains(&world, 0).await;
    }
    assert_eq!(world.count("hot_log").await, 2 * 18);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refusals_and_failures_on_one_row_do_not_delay_another_row() {
    let world = World::spare("poison").await;
    let counters = process(world.store_patient(4), merging_in(Mode::Auto));
    assert!(counters.create(&stock(), Counter { value: 0, low: 0, high: 10_000, sequence: 0 }).await.expect("created"));
    let [sold_out, poisoned] = ["sold-out", "poisoned"].map(|key| CounterKey::parse(key).expect("a key"));
    for key in [&sold_out, &poisoned] {
        assert!(counters.create(key, Counter { value: 0, low: 0, high: 0, sequence: 0 }).await.expect("created"));
    }
    let trigger = "CREATE TRIGGER poison BEFORE INSERT ON hot_log FOR EACH ROW \
                   BEGIN IF NEW.counter_key = 'poisoned' THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'unlucky'; END IF; END";
    world.session().await.query_drop(trigger).await.expect("the user of DATABASE_URL may create triggers");
    let mut tasks = JoinSet::new();
    for number in 0..200 {
        let counters = counters.clone();
        let sold_out = sold_out.clone();
        let poisoned = poisoned.clone();
        tasks.spawn(async move {
            let deadline = Instant::now() + PATIENCE;
            let refused = counters.add(&sold_out, OperationId::new(), if number % 2 == 0 { 1 } else { -1 }, deadline).await;
            let failed = if number % 8 == 0 { Some(counters.add(&poisoned, OperationId::new(), 1, deadline).await) } else { None };
            (refused, failed, add(&counters, &OperationId::new(), 1).await)
        });
    }
    while let Some(done) = tasks.join_next().await {
        let (refused, failed, applied) = done.expect("no panic");
        assert!(matches!(refused, Ok(Verdict::TooLow | Verdict::TooHigh)), "{refused:?}");
        assert!(matches!(failed, None | Some(Err(Unanswered::Failed(_)))), "{failed:?}");
        assert!(matches!(applied, Ok(Verdict::Applied { .. })), "{applied:?}");
    }
    assert_eq!(world.scalar::<i64>("SELECT value FROM hot_counter WHERE counter_key = 'stock'", ()).await, 200);
    assert_chains(&world, 0).await;
}

/// Two groups can share rows of the log: those of an id that was sent to two counters.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn groups_with_shared_rows_in_opposite_orders_both_succeed() {
    const IDS: usize = 40;
    let world = with_stock(0, 10_000).await;
    let counters = process(world.store_patient(4), merging_in(Mode::Auto));
    let other = CounterKey::parse("other").expect("a key");
    assert!(counters.create(&other, Counter { value: 0, low: 0, high: 10_000, sequence: 0 }).await.expect("created"));
    let mut applied = 0;
    for _ in 0..10 {
        let ids: Vec<OperationId> = (0..IDS).map(|_| OperationId::new()).collect();
        let mut tasks = JoinSet::new();
        for (counter, ids) in [(stock(), ids.clone()), (other.clone(), ids.into_iter().rev().collect())] {
            for id in ids {
                let counters = counters.clone();
                let counter = counter.clone();
                tasks.spawn(async move { (id.clone(), counters.add(&counter, id, 1, Instant::now() + PATIENCE).await) });
            }
        }
        while let Some(done) = tasks.join_next().await {
            match done.expect("no panic") {
                (_, Ok(Verdict::Applied { .. })) => applied += 1,
                (_, Ok(Verdict::IdReused)) => {}
                other => panic!("{other:?}"),
            }
        }
    }
    assert_eq!(applied, 10 * IDS, "each id belongs to one of the two");
    assert_chains(&world, 0).await;
}

/// Two operations form a group here. Another statement logs a single operation.
#[tokio::test]
async fn an_operation_is_logged_only_if_its_counter_changed() {
    let world = with_stock(5, 10).await;
    let never = Mutated::statement("counters.set_read_counter", " AND sequence = ?", " AND sequence = ? + 1");
    let process = process(world.store_with(|options| options.probe = Some(never)), Merging::default());
    let one = OperationId::new();
    let other = OperationId::new();
    let (one, other) = tokio::join!(add(&process, &one, 1), add(&process, &other, 2));
    // Their group fails each time, and then each is applied alone.
    assert!(matches!((one, other), (Ok(Verdict::Applied { .. }), Ok(Verdict::Applied { .. }))));
    assert_eq!((world.count("hot_log").await, world.scalar::<i64>(&format!("SELECT value FROM {STOCK}"), ()).await), (2, 8));
    assert_chains(&world, 5).await;
}

#[tokio::test]
async fn an_operation_is_applied_once_after_a_lost_commit_response() {
    for cut in [Cut::BeforeServer, Cut::AfterServer] {
        let world = with_stock(5, 10).await;
        let (store, _proxy) = world.store_harmed(Moment::Commit, Harm::Cut(cut), 1, |_| {}).await;
        let process = process(store, Merging::default());
        let verdict = add(&process, &OperationId::new(), 2).await;
        assert!(matches!(verdict, Ok(Verdict::Applied { sequence: 1, after: 7 })), "{cut:?}: {verdict:?}");
        assert_chains(&world, 5).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_result_agrees_with_the_log_under_heavy_load() {
    let world = with_stock(500, 1_000).await;
    let mut tasks = JoinSet::new();
    for process_number in 0..4 {
        let merging = Merging { limits: Limits { group_max: 8, waiting_max: 64 }, ..merging_in(Mode::Auto) };
        let process = process(world.store_patient(2), merging);
        for number in 0..100_u32 {
            let process = process.clone();
            tasks.spawn(async move {
                let operation = OperationId::new();
                // Some operations have no time left, and some are dropped while they wait.
                let deadline = Instant::now() + if number % 4 == 0 { Duration::ZERO } else { PATIENCE };
                let counter = stock();
                let submitted = process.add(&counter, operation.clone(), -1, deadline);
                let answer = if number % 5 == process_number { futures_timeout(submitted).await } else { Some(submitted.await) };
                (operation, answer)
            });
        }
    }
    let mut answered = 0;
    while let Some(done) = tasks.join_next().await {
        let (operation, answer) = done.expect("no panic");
        match answer {
            Some(Ok(verdict)) => {
                answered += 1;
                assert_eq!(verdict, stored(&world, &operation).await);
            }
            Some(Err(Unanswered::TooLate | Unanswered::Full)) => {
                assert_eq!(world.count(&format!("hot_log WHERE operation_id = '{operation}'")).await, 0);
            }
            Some(Err(Unanswered::Unknown)) | None => {}
            Some(Err(why)) => panic!("{why}"),
        }
    }
    assert!(answered > 0);
    assert_chains(&world, 500).await;
}

/// Drops the future after its first steps.
async fn futures_timeout<T>(future: impl Future<Output = T>) -> Option<T> {
    tokio::time::timeout(Duration::from_millis(1), future).await.ok()
}
