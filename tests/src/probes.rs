//! Probes that stop, fail or count transactions at a point of their course.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use shared::StoreError;
use shared::tx::{Point, Probe};
use tokio::sync::Semaphore;

use crate::deadline::within;

/// A point in the course of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum At {
    /// Before statement n, counted from 1.
    Statement(u32),
    /// Before the statement with this name, such as `claim.take_free_slot`.
    Named(&'static str),
    /// After the last statement.
    BeforeCommit,
    /// After COMMIT, before the answer.
    AfterCommit,
}

impl At {
    fn is(self, transaction: &str, point: Point<'_>) -> bool {
        match (self, point) {
            (Self::Statement(wanted), Point::Statement { transaction: here, n, .. }) => here == transaction && n == wanted,
            (Self::Named(name), Point::Statement { transaction: here, sql, .. }) => here == transaction && name_of(sql) == name,
            (Self::BeforeCommit, Point::BeforeCommit { transaction: here, .. })
            | (Self::AfterCommit, Point::AfterCommit { transaction: here, .. }) => here == transaction,
            _ => false,
        }
    }
}

pub(crate) fn name_of(sql: &str) -> &str {
    sql.trim_start().strip_prefix("/*").and_then(|rest| rest.split_once("*/")).map_or("", |(name, _)| name.trim())
}

pub(crate) type Reached<'a> = Pin<Box<dyn Future<Output = Result<(), StoreError>> + Send + 'a>>;

/// Stops the first transaction with this name that reaches a point, until it is released.
pub struct Pause {
    transaction: &'static str,
    at: At,
    passing: u32,
    used: AtomicU32,
    standing: Semaphore,
    released: Semaphore,
}

impl Pause {
    pub fn new(transaction: &'static str, at: At) -> Arc<Self> {
        Self::after(0, transaction, at)
    }

    /// Lets so many transactions pass the point, and stops the next one.
    pub fn after(passing: u32, transaction: &'static str, at: At) -> Arc<Self> {
        Arc::new(Self { transaction, at, passing, used: AtomicU32::new(0), standing: Semaphore::new(0), released: Semaphore::new(0) })
    }

    /// Returns when the transaction has reached the point.
    pub async fn reached(&self) {
        let what = format!("{} standing at {:?}", self.transaction, self.at);
        within(&what, self.standing.acquire()).await.expect("the semaphore is never closed").forget();
    }

    pub fn release(&self) {
        self.released.add_permits(1);
    }

    /// How often the point was reached: more than once if the transaction was run again.
    pub fn met(&self) -> u32 {
        self.used.load(Ordering::SeqCst)
    }
}

impl Probe for Pause {
    fn reached<'a>(&'a self, point: Point<'a>) -> Reached<'a> {
        Box::pin(async move {
            if self.at.is(self.transaction, point) && self.used.fetch_add(1, Ordering::SeqCst) == self.passing {
                self.standing.add_permits(1);
                self.released.acquire().await.expect("the semaphore is never closed").forget();
            }
            Ok(())
        })
    }
}

/// Fails transactions at a point, up to this many times.
pub struct Fault {
    transaction: &'static str,
    at: At,
    times: u32,
    met: AtomicU32,
    error: fn() -> StoreError,
}

impl Fault {
    pub fn new(transaction: &'static str, at: At, times: u32, error: fn() -> StoreError) -> Arc<Self> {
        Arc::new(Self { transaction, at, times, met: AtomicU32::new(0), error })
    }

    /// How often the point was reached, failed or not.
    pub fn met(&self) -> u32 {
        self.met.load(Ordering::SeqCst)
    }
}

impl Probe for Fault {
    fn reached<'a>(&'a self, point: Point<'a>) -> Reached<'a> {
        Box::pin(async move {
            if self.at.is(self.transaction, point) && self.met.fetch_add(1, Ordering::SeqCst) < self.times {
                return Err((self.error)());
            }
            Ok(())
        })
    }
}

/// Changes rows from another session each time that a transaction reaches a point.
pub struct Meddle {
    transaction: &'static str,
    at: At,
    met: AtomicU32,
    session: tokio::sync::Mutex<Conn>,
    sql: &'static str,
}

impl Meddle {
    pub fn new(transaction: &'static str, at: At, session: Conn, sql: &'static str) -> Arc<Self> {
        Arc::new(Self { transaction, at, met: AtomicU32::new(0), session: tokio::sync::Mutex::new(session), sql })
    }

    /// How often it changed rows.
    pub fn met(&self) -> u32 {
        self.met.load(Ordering::SeqCst)
    }
}

impl Probe for Meddle {
    fn reached<'a>(&'a self, point: Point<'a>) -> Reached<'a> {
        Box::pin(async move {
            if self.at.is(self.transaction, point) {
                self.met.fetch_add(1, Ordering::SeqCst);
                self.session.lock().await.query_drop(self.sql).await.expect("the meddling statement runs");
            }
            Ok(())
        })
    }
}

/// Sends each statement alone, so that the network can fault a single one.
pub struct Stepwise;

impl Probe for Stepwise {
    fn reached<'a>(&'a self, _: Point<'a>) -> Reached<'a> {
        Box::pin(async { Ok(()) })
    }
}

/// Counts the statements of transactions, by name, and their COMMITs.
#[derive(Default)]
pub struct Count {
    statements: Mutex<BTreeMap<String, u32>>,
    commits: AtomicU32,
}

impl Count {
    pub fn new() -> Arc<Self> {
        Arc::default()
    }

    /// All statements so far, reruns included.
    pub fn statements(&self) -> u32 {
        self.statements.lock().expect("no holder panics").values().sum()
    }

    /// How often the statement of this name ran.
    pub fn of(&self, name: &str) -> u32 {
        self.statements.lock().expect("no holder panics").get(name).copied().unwrap_or(0)
    }

    pub fn commits(&self) -> u32 {
        self.commits.load(Ordering::SeqCst)
    }
}

impl Probe for Count {
    fn reached<'a>(&'a self, point: Point<'a>) -> Reached<'a> {
        match point {
            Point::Statement { sql, .. } => {
                *self.statements.lock().expect("no holder panics").entry(name_of(sql).to_owned()).or_default() += 1;
            }
            Point::BeforeCommit { .. } => {}
            Point::AfterCommit { .. } => {
                self.commits.fetch_add(1, Ordering::SeqCst);
            }
        }
        Box::pin(async { Ok(()) })
    }
}

/// Reads the locks of a database's only transaction at each of its points.
pub struct Footprint {
    session: tokio::sync::Mutex<Conn>,
    seen: Mutex<Vec<Lock>>,
    most: Mutex<BTreeMap<String, u64>>,
}

/// One kind of lock, with the names of `performance_schema.data_locks`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lock {
    pub table: String,
    /// `None` for the table's own intention lock.
    pub index: Option<String>,
    pub mode: String,
}

impl Footprint {
    pub fn new(session: Conn) -> Arc<Self> {
        Arc::new(Self { session: tokio::sync::Mutex::new(session), seen: Mutex::default(), most: Mutex::default() })
    }

    /// The largest number of record locks of each table that were held at once. Locks on the slot's unique key are not counted: the entry
    /// of a settled batch stays there until the server purges it, and no transaction waits for that.
    pub fn counted(&self) -> BTreeMap<String, u64> {
        self.most.lock().expect("no holder panics").clone()
    }

    /// The kinds of locks, in the order in which they first appeared.
    pub fn seen(&self) -> Vec<Lock> {
        self.seen.lock().expect("no holder panics").clone()
    }
}

impl Probe for Footprint {
    fn reached<'a>(&'a self, point: Point<'a>) -> Reached<'a> {
        Box::pin(async move {
            if matches!(point, Point::AfterCommit { .. }) {
                return Ok(());
            }
            let held = "SELECT object_name, index_name, lock_mode FROM performance_schema.data_locks WHERE object_schema = DATABASE() \
                        ORDER BY lock_type = 'RECORD', object_name, index_name, lock_mode";
            let rows: Vec<(String, Option<String>, String)> = self.session.lock().await.query(held).await.expect("the locks can be read");
            let mut seen = self.seen.lock().expect("no holder panics");
            let mut now: BTreeMap<String, u64> = BTreeMap::new();
            for (table, index, mode) in rows {
                let lock = Lock { table, index, mode };
                if lock.index.as_ref().is_some_and(|index| index != "uk_active_slot") {
                    *now.entry(lock.table.clone()).or_default() += 1;
                }
                if !seen.contains(&lock) {
                    seen.push(lock);
                }
            }
            let mut most = self.most.lock().expect("no holder panics");
            for (table, count) in now {
                let known = most.entry(table).or_default();
                *known = count.max(*known);
            }
            Ok(())
        })
    }
}
