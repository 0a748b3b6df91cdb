//! Uses `shared::hot_row` in a program, as shared/COUNTERS.md describes it: a counter, and a row of the program's own table.

use std::time::{Duration, Instant};

use model::ids::{CounterKey, OperationId};
use muster_tests::World;
use muster_tests::probes::{At, Pause};
use muster_tests::proxy::{Harm, Moment};
use mysql_async::prelude::Queryable;
use serde::{Deserialize, Serialize};
use shared::hot_row::{Applied, Counter, Counters, HotRow, Limits, Locked, Merger, Merging, Mode, Patience, Verdict};
use shared::{StoreError, Tx};
use tokio::task::JoinSet;

fn deadline() -> Instant {
    Instant::now() + Duration::from_secs(60)
}

#[tokio::test]
async fn a_counter_keeps_its_bounds_and_a_record_of_each_operation() {
    let world = World::empty().await;
    let counters = Counters::new(world.store(), Merging::default());
    let account = CounterKey::parse("account:1").expect("a key");
    counters.create(&account, Counter { value: 150, low: 0, high: i64::MAX, sequence: 0 }).await.expect("created");
    let first = OperationId::new();
    for (operation, delta, verdict) in [
        (first.clone(), -100, Verdict::Applied { sequence: 1, after: 50 }),
        (OperationId::new(), -100, Verdict::TooLow),
        (OperationId::new(), i64::MAX, Verdict::TooHigh),
        (first, -100, Verdict::Applied { sequence: 1, after: 50 }),
        (OperationId::new(), 25, Verdict::Applied { sequence: 2, after: 75 }),
    ] {
        assert_eq!(counters.add(&account, operation, delta, deadline()).await.expect("a verdict"), verdict);
    }
    assert_eq!(counters.read(&account).await.expect("read").map(|counter| (counter.value, counter.sequence)), Some((75, 2)));
    assert_eq!(world.count("hot_log WHERE counter_key = 'account:1'").await, 4);
}

#[tokio::test]
async fn a_single_counter_operation_takes_one_round_trip() {
    let world = World::empty().await;
    let (store, network) = world.store_harmed(Moment::Commit, Harm::Reset, 0, |_| {}).await;
    let counters = Counters::new(store, Merging::default());
    let stock = CounterKey::parse("stock").expect("a key");
    counters.create(&stock, Counter { value: 1, low: 0, high: 9, sequence: 0 }).await.expect("created");
    for verdict in [Verdict::Applied { sequence: 1, after: 0 }, Verdict::TooLow] {
        let before = network.trips();
        assert_eq!(counters.add(&stock, OperationId::new(), -1, deadline()).await.expect("a verdict"), verdict);
        assert_eq!(network.trips() - before, 1, "{verdict:?}");
    }
}

#[tokio::test]
async fn a_single_operation_returns_every_value_of_a_counter() {
    let world = World::empty().await;
    let counters = Counters::new(world.store(), Merging::default());
    let widest = CounterKey::parse("widest").expect("a key");
    counters.create(&widest, Counter { value: 1, low: i64::MIN, high: i64::MAX, sequence: 0 }).await.expect("created");
    let steps = [(-1, 0), (-1, -1), (i64::MIN + 1, i64::MIN), (0, i64::MIN), (i64::MAX, -1), (1, 0), (i64::MAX, i64::MAX)];
    for (sequence, (delta, after)) in (1..).zip(steps) {
        let verdict = counters.add(&widest, OperationId::new(), delta, deadline()).await.expect("a verdict");
        assert_eq!(verdict, Verdict::Applied { sequence, after });
    }
    assert_eq!(world.rows::<i64>("SELECT after_value FROM hot_log ORDER BY sequence", ()).await, steps.map(|(_, after)| after));
}

#[tokio::test]
async fn an_operation_is_logged_if_its_counter_is_created_during_it() {
    let world = World::empty().await;
    let pause = Pause::new("merge_additions", At::Named("counters.add_within_bounds"));
    let counters = Counters::new(world.store_probed(pause.clone()), Merging::default());
    let stock = CounterKey::parse("stock").expect("a key");
    let creating = async {
        pause.reached().await;
        world.sql("INSERT INTO hot_counter (counter_key, value, low, high) VALUES ('stock', 5, 0, 9)", ()).await;
        pause.release();
    };
    let (verdict, ()) = tokio::join!(counters.add(&stock, OperationId::new(), -1, deadline()), creating);
    assert_eq!(verdict.expect("a verdict"), Verdict::Applied { sequence: 1, after: 4 });
    assert_eq!((world.count("hot_log").await, world.count("hot_counter WHERE value = 4").await), (1, 1));
}

#[tokio::test]
async fn a_group_locks_its_counter_from_the_read_to_the_write() {
    let world = World::empty().await;
    let pause = Pause::new("merge_additions", At::Named("counters.set_read_counter"));
    let counters = Counters::new(world.store_probed(pause.clone()), Merging::default());
    let stock = CounterKey::parse("stock").expect("a key");
    counters.create(&stock, Counter { value: 2, low: 0, high: 9, sequence: 0 }).await.expect("created");
    let take = async || counters.add(&stock, OperationId::new(), -1, deadline()).await.expect("a verdict");
    let unlocked = async {
        pause.reached().await;
        let rows = world.rows::<i64>("SELECT value FROM hot_counter FOR UPDATE SKIP LOCKED", ()).await;
        pause.release();
        rows.len()
    };
    // The test has one thread, so both operations wait before the leader runs.
    let verdicts = tokio::join!(take(), take(), unlocked);
    assert_eq!(verdicts, (Verdict::Applied { sequence: 1, after: 1 }, Verdict::Applied { sequence: 2, after: 0 }, 0));
}

/// A bank account in its own table.
#[derive(Debug, Clone)]
struct Account(u64);

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Payment {
    id: String,
    amount: i64,
}

/// The balance after the payment, or the amount that it needs.
type Paid = Result<i64, i64>;

impl HotRow for Account {
    type Operation = Payment;
    type Verdict = Paid;
    type Ground = i64;

    const UNIT: &'static str = "pay";

    fn key(&self) -> String {
        format!("account:{}", self.0)
    }

    async fn lock(&self, tx: &mut Tx<'_>, patience: Patience) -> Result<Locked<Self>, StoreError> {
        let sql = match patience {
            Patience::None => "SELECT balance FROM account WHERE id = ? FOR UPDATE SKIP LOCKED",
            Patience::Wait => "SELECT balance FROM account WHERE id = ? FOR UPDATE",
        };
        Ok(tx.first::<(i64,)>(sql, (self.0,)).await?.map_or(Locked::Busy, |(balance,)| Locked::Held(balance)))
    }

    async fn apply(&self, _: &mut Tx<'_>, mut balance: i64, payments: &[Payment], _: bool) -> Result<Applied<Paid>, StoreError> {
        let mut verdicts = Vec::new();
        let mut records = Vec::new();
        for Payment { id, amount } in payments {
            if balance + amount < 0 {
                verdicts.push(Err(-balance - amount));
                continue;
            }
            balance += amount;
            verdicts.push(Ok(balance));
            records.push(("INSERT INTO account_log (id, account_id, amount) VALUES (?, ?, ?)", (id, self.0, amount).into()));
        }
        if records.is_empty() {
            return Ok(Applied::Nothing(verdicts));
        }
        records.push(("UPDATE account SET balance = ? WHERE id = ?", (balance, self.0).into()));
        Ok(Applied::Written(verdicts, records))
    }
}

#[tokio::test]
async fn operations_on_other_tables_can_be_merged() {
    let world = World::spare("library").await;
    let mut session = world.session().await;
    for sql in [
        "CREATE TABLE account (id BIGINT UNSIGNED PRIMARY KEY, balance BIGINT NOT NULL)",
        "CREATE TABLE account_log (id VARCHAR(36) PRIMARY KEY, account_id BIGINT UNSIGNED NOT NULL, amount BIGINT NOT NULL)",
        "INSERT INTO account VALUES (1, 10)",
    ] {
        session.query_drop(sql).await.expect("a table of its own");
    }
    for mode in [Mode::Off, Mode::Auto] {
        session.query_drop("UPDATE account SET balance = 10").await.expect("a balance");
        let merging = Merging { mode, limits: Limits { group_max: 64, waiting_max: 1_000 } };
        let bank: Merger<Account> = Merger::new(world.store(), merging);
        let mut payments = JoinSet::new();
        for number in 0..15 {
            let bank = bank.clone();
            let payment = Payment { id: format!("{mode:?}-{number}"), amount: -1 };
            payments.spawn(async move { bank.submit(Account(1), payment, deadline()).await.expect("a verdict") });
        }
        let mut paid = payments.join_all().await;
        paid.sort_unstable();
        assert_eq!(paid, (0..10).map(Ok).chain([Err(1); 5]).collect::<Vec<Paid>>(), "{mode:?}");
        bank.rest(Account(1)).await;
    }
    assert_eq!(world.count("account_log").await, 20);
}

#[tokio::test]
async fn a_counter_is_created_once() {
    let world = World::empty().await;
    let counters = Counters::new(world.store(), Merging::default());
    let stock = CounterKey::parse("stock").expect("a key");
    let first = Counter { value: 1, low: 0, high: 9, sequence: 0 };
    assert!(counters.create(&stock, first).await.expect("an outcome"));
    assert!(!counters.create(&stock, Counter { value: 5, ..first }).await.expect("an outcome"));
    assert_eq!(counters.read(&stock).await.expect("read"), Some(first));
}
