//! Connections and plain reads; [`runner`] runs guarded transactions on them.

mod address;
mod options;
mod runner;
mod snapshot;

use std::collections::VecDeque;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use mysql_async::prelude::{FromRow, Queryable};
use mysql_async::{Conn, Params, Row};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;

use crate::dialect::statement_limit;
use crate::error::{Failure, StoreError, classify};
use crate::json_rows::without_nulls;
use crate::tx::Probe;

use address::Address;
pub use address::{AddressSource, Looking, Tls, addressed};
pub(crate) use options::STATEMENTS;
pub use options::{STATEMENTS_OF_ADMISSION, StoreOptions};

/// One SET per connection: an isolation level without gap locks, the clock in UTC, a short limit on lock waits, and
/// `wait_timeout`, after which the server ends the session of a client that froze or vanished. The character set repeats that of the
/// handshake, because the server's `init_connect` can change it afterwards.
const SESSION: &str = concat!(
    "SET SESSION ",
    crate::isolation_variable!(),
    " = 'READ-COMMITTED', time_zone = '+00:00', innodb_lock_wait_timeout = 3, wait_timeout = 10, \
     character_set_client = utf8mb4, character_set_results = utf8mb4, collation_connection = utf8mb4_general_ci, \
     sql_mode = 'STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION,ONLY_FULL_GROUP_BY'"
);

/// Below the server's `wait_timeout`, with room for the checkout itself.
const IDLE_LIMIT: Duration = Duration::from_secs(8);
/// A ROLLBACK that takes longer is left to the server, which rolls back when the connection ends.
const ROLL_BACK_LIMIT: Duration = Duration::from_secs(1);
const CLOSE_LIMIT: Duration = Duration::from_millis(100);
/// If this process stops waiting for a statement, the server ends the statement within this time. Closing the connection does not end it.
const SERVER_GOES_ON: Duration = Duration::from_millis(500);

/// Handle on one MySQL writer. Connects at first use, so that a cold start does not wait for it.
#[derive(Clone)]
pub struct Store {
    inner: Arc<Inner>,
}

struct Inner {
    address: Address,
    fleet: Option<u32>,
    transaction_limit: Duration,
    connect_limit: Duration,
    probe: Option<Arc<dyn Probe>>,
    /// Shared by the admissions of this process.
    has_seen_rules: AtomicBool,
    /// When a transaction of this process last met a full disk.
    disk_full_at: Mutex<Option<Instant>>,
    permits: Semaphore,
    /// Not the driver's pool, which would reset and reuse a connection after a failed or cancelled call.
    idle: Mutex<VecDeque<(Conn, Instant)>>,
}

/// A connection with its permit. It is closed unless `keep` returns it: after a cancelled or failed call its state is unknown.
struct Held<'s> {
    conn: Conn,
    reused: bool,
    permit: SemaphorePermit<'s>,
}

impl Store {
    /// # Errors
    /// A sentence that says what is wrong with the address. It never quotes the address, which contains a password.
    pub fn new(options: StoreOptions) -> Result<Self, String> {
        let limit = statement_limit(options.transaction_limit + SERVER_GOES_ON);
        let session = options.session.iter().fold(format!("{SESSION}, {limit}"), |all, one| all + ", " + one);
        let address = Address::new(&options.url, session, options.tls, options.statements, options.source)?;
        Ok(Self {
            inner: Arc::new(Inner {
                address,
                fleet: options.fleet,
                transaction_limit: options.transaction_limit,
                connect_limit: options.connect_limit,
                probe: options.probe,
                has_seen_rules: AtomicBool::new(false),
                disk_full_at: Mutex::new(None),
                permits: Semaphore::new(options.connections.max(1)),
                idle: Mutex::new(VecDeque::new()),
            }),
        })
    }

    /// Connections that all functions together may hold, if there is a limit.
    pub fn fleet(&self) -> Option<u32> {
        self.inner.fleet
    }

    /// Takes a connection, and runs a statement that is harmless to repeat. So a dead idle connection is found and replaced here.
    async fn checkout_with(&self, sql: &'static str) -> Result<Held<'_>, StoreError> {
        let mut held = self.checkout().await?;
        if let Err(error) = held.conn.query_drop(sql).await {
            if !held.reused {
                return Err(StoreError::Unreachable(error));
            }
            close(held.conn).await;
            held = self.connect(held.permit).await?;
            held.conn.query_drop(sql).await.map_err(StoreError::Unreachable)?;
        }
        Ok(held)
    }

    /// The time since a transaction of this process last met a full disk.
    pub(crate) fn since_disk_full(&self) -> Option<Duration> {
        self.inner.disk_full_at.lock().unwrap_or_else(PoisonError::into_inner).map(|at| at.elapsed())
    }

    pub(crate) fn has_seen_rules(&self) -> &AtomicBool {
        &self.inner.has_seen_rules
    }

    /// Waits for the ROLLBACK on every path: a transaction that is only dropped keeps its locks while the process is frozen.
    async fn roll_back(&self, mut held: Held<'_>) {
        match timeout(ROLL_BACK_LIMIT, held.conn.query_drop("ROLLBACK")).await {
            Ok(Ok(())) => self.keep(held),
            Ok(Err(_)) | Err(_) => close(held.conn).await,
        }
    }

    fn keep(&self, held: Held<'_>) {
        let mut idle = self.inner.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.push_back((held.conn, Instant::now()));
    }

    /// The cause that broke one connection has often broken the idle ones, too.
    async fn close_idle(&self) {
        let idle = std::mem::take(&mut *self.inner.idle.lock().unwrap_or_else(PoisonError::into_inner));
        for (conn, _) in idle {
            close(conn).await;
        }
    }

    async fn checkout(&self) -> Result<Held<'_>, StoreError> {
        let permit = self.inner.permits.acquire().await.map_err(|_| StoreError::corrupt("the store was closed while in use"))?;
        let (fresh_enough, stale) = {
            let mut idle = self.inner.idle.lock().unwrap_or_else(PoisonError::into_inner);
            let fresh = idle.iter().position(|(_, since)| since.elapsed() < IDLE_LIMIT).unwrap_or(idle.len());
            let stale: Vec<_> = idle.drain(..fresh).collect();
            (idle.pop_back(), stale)
        };
        for (conn, _) in stale {
            close(conn).await;
        }
        match fresh_enough {
            Some((conn, _)) => Ok(Held { conn, reused: true, permit }),
            None => self.connect(permit).await,
        }
    }

    async fn connect<'s>(&'s self, permit: SemaphorePermit<'s>) -> Result<Held<'s>, StoreError> {
        let opts = self.inner.address.now();
        let conn = match self.dial(opts.clone()).await {
            Err(error) => match self.inner.address.after_refusal(&opts, &error).await {
                Some(fresh) => self.dial(fresh).await,
                None => Err(error),
            },
            dialled => dialled,
        };
        let conn = conn.map_err(StoreError::Unreachable)?;
        Ok(Held { conn, reused: false, permit })
    }

    async fn dial(&self, opts: mysql_async::Opts) -> Result<Conn, mysql_async::Error> {
        timeout(self.inner.connect_limit, Conn::new(opts)).await.unwrap_or_else(|_| {
            let what = format!("no connection within {} ms", self.inner.connect_limit.as_millis());
            Err(std::io::Error::new(std::io::ErrorKind::TimedOut, what).into())
        })
    }

    /// One plain SELECT on autocommit, without locks. It is repeated once if the connection was dead.
    pub async fn rows<T: FromRow + Send + 'static>(&self, sql: &'static str, params: impl Into<Params>) -> Result<Vec<T>, StoreError> {
        crate::tx::typed(sql, self.read(sql, params.into()).await?)
    }

    async fn read(&self, sql: &'static str, params: Params) -> Result<Vec<Row>, StoreError> {
        let sql = self.inner.probe.as_ref().map_or(sql, |probe| probe.text(sql));
        let params = without_nulls(sql, params);
        let reading = async {
            let mut held = self.checkout().await?;
            let mut answer = held.conn.exec(sql, params.clone()).await;
            if answer.as_ref().is_err_and(|error| held.reused && classify(error) == Failure::Connection) {
                close(held.conn).await;
                held = self.connect(held.permit).await?;
                answer = held.conn.exec(sql, params).await;
            }
            let rows = answer.map_err(|error| crate::tx::statement_error("read", sql, error))?;
            self.keep(held);
            Ok(rows)
        };
        let limit = self.inner.transaction_limit;
        let timed_out = |_| Err(StoreError::TimeLimit { transaction: "read", limit_ms: limit.as_millis() as u64 });
        timeout(limit, reading).await.unwrap_or_else(timed_out)
    }

    pub async fn first<T: FromRow + Send + 'static>(&self, sql: &'static str, params: impl Into<Params>) -> Result<Option<T>, StoreError> {
        Ok(self.rows(sql, params).await?.into_iter().next())
    }
}

/// Ends a connection and its transaction. If a connection is only dropped, a task of the driver closes it. That task
/// does not run while the sandbox is frozen, so the locks would stay until the server's `wait_timeout`. If the driver
/// does not close it in time, the socket is closed directly.
async fn close(conn: Conn) {
    let _ = timeout(CLOSE_LIMIT, conn.disconnect()).await;
}
