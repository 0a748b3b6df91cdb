//! The database of a test: its initial state, and reads of its state.

use model::ids::{BatchId, OperationId};
use mysql_async::prelude::{FromRow, Queryable};
use mysql_async::{Conn, Opts, Params, Row};
use shared::read::access::access_list::{AccessFilter, accesses};
use shared::read::view::Page;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::claim::ClaimOutcome;
use shared::{Guarded, Store, StoreError, StoreOptions};
use tokio::sync::{Mutex, OnceCell};

use crate::commands::{admit, claim, grant};
use crate::deadline::{DEADLINE, until};
use crate::lease::{Lease, connect, lease};
use crate::mutated::Mutated;
use crate::probes::Stepwise;
use crate::proxy::{Cut, Harm, Moment, Proxy};

/// Connections of the store that [`World::run`] uses.
const CONNECTIONS: usize = 4;

/// A database for this test only, and a store on it.
pub struct World {
    store: Store,
    pub(crate) sql: Mutex<Conn>,
    /// Each table with its primary key. It is read once, because `information_schema` is slow.
    pub(crate) primary_keys: OnceCell<Vec<(String, String)>>,
    lease: Lease,
    /// Requests admitted by [`World::with_waiting`], oldest first.
    pub waiting: Vec<OperationId>,
}

impl World {
    /// An empty database: no partition yet.
    pub async fn empty() -> Self {
        Self::on(lease().await).await
    }

    /// An empty database that no other test gets afterwards, so it may be left in any state. Creating it takes a second.
    pub async fn spare(purpose: &str) -> Self {
        Self::on(crate::lease::spare(purpose).await).await
    }

    /// The data of a released version, migrated to the newest schema, with times as if that version had run until a
    /// minute ago. `dump` is a file of `tests/releases`; each of its statements ends with `;` at the end of a line.
    pub async fn released(dump: &str) -> Self {
        let statements: Vec<&str> = dump.split(";\n").filter(|one| !one.trim().is_empty()).collect();
        let world = Self::on(crate::lease::spare_with("release", &statements).await).await;
        let idle: i64 = world.scalar("SELECT TIMESTAMPDIFF(SECOND, MAX(created_at), CURRENT_TIMESTAMP) FROM outbox", ()).await;
        world.age_seconds(60 - idle).await;
        world
    }

    /// The migrated database at this address, as it is.
    pub async fn at(url: &str) -> Self {
        Self::on(crate::lease::own(url).await).await
    }

    /// Runs the statements of a file in one session, up to the first error.
    pub async fn load(&self, sql: &str) -> Result<(), mysql_async::Error> {
        let mut session = self.session().await;
        for statement in sql.split_terminator(";\n") {
            session.query_drop(statement).await?;
        }
        Ok(())
    }

    async fn on(lease: Lease) -> Self {
        let sql = Mutex::new(connect(&lease.url).await);
        let store = store_of(StoreOptions { connections: CONNECTIONS, ..patient(&lease.url) });
        Self { store, sql, primary_keys: OnceCell::new(), lease, waiting: Vec::new() }
    }

    /// Only the partition `default`.
    pub async fn new() -> Self {
        Self::empty().await.with_lockout_gate().await.with_partition("default").await
    }

    /// A migration inserts this row, but a lease deletes it.
    pub async fn with_lockout_gate(self) -> Self {
        self.sql("INSERT IGNORE INTO lockout_gate (id) VALUES (1)", ()).await;
        self.sql("INSERT IGNORE INTO seal_key (id, secret) VALUES (1, 'of a test')", ()).await;
        self
    }

    /// The partition `default` with this many waiting grants, each for its own subject.
    pub async fn with_waiting(count: usize) -> Self {
        let mut world = Self::new().await;
        for number in 1..=count {
            world.waiting.push(world.admitted(grant(&format!("subject-{number}"), "db")).await);
        }
        world
    }

    pub async fn with_partition(self, key: &str) -> Self {
        let branch = if key == "default" { "main" } else { key };
        self.sql(
            "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes) \
             VALUES (?, 'acme/access', ?, 'access/{target_key}/{subject_id}.json', '[\"access/\"]')",
            (key, branch),
        )
        .await;
        self
    }

    /// A target with this many seats; `None`: not counted.
    pub async fn with_target(self, key: &str, partition: &str, capacity: Option<u64>) -> Self {
        self.sql("INSERT INTO target (target_key, partition_key, capacity) VALUES (?, ?, ?)", (key, partition, capacity)).await;
        self.sql("INSERT INTO spelling (kind, folded, spelled) VALUES (2, LOWER(?), ?)", (key, key)).await;
        self
    }

    /// Runs a transaction that must have an outcome.
    ///
    /// # Panics
    /// On any fault or corruption.
    pub async fn run<G: Guarded>(&self, transaction: &G) -> G::Outcome {
        match self.store.run(transaction).await {
            Ok(outcome) => outcome,
            Err(error) => panic!("{} returned no outcome: {error} ({error:?})", G::NAME),
        }
    }

    pub async fn try_run<G: Guarded>(&self, transaction: &G) -> Result<G::Outcome, StoreError> {
        self.store.run(transaction).await
    }

    /// Admits a request that must be admitted.
    pub async fn admitted(&self, request: model::request::Request) -> OperationId {
        let transaction = admit(request);
        match self.run(&transaction).await {
            AdmitOutcome::Admitted(admission) => admission.operation,
            other => panic!("not admitted: {other:?}"),
        }
    }

    /// The subjects on the first page of the accesses in force.
    pub async fn listed_subjects(&self) -> Vec<String> {
        let page = accesses(&self.store, &AccessFilter::default(), &Page { after: None, limit: 100 }).await.expect("a list");
        page.items.iter().map(|access| access.subject_id.to_string()).collect()
    }

    /// Claims the waiting requests of `default`; there must be some.
    pub async fn claimed(&self, token: &str) -> BatchId {
        match self.run(&claim(token)).await {
            ClaimOutcome::Claimed { batch, .. } => batch,
            other => panic!("not claimed: {other:?}"),
        }
    }

    /// The store of [`World::run`].
    pub fn store(&self) -> Store {
        self.store.clone()
    }

    /// Another store: `world.store_with(|options| options.connections = 8)`. Its limits are so long that a slow machine
    /// keeps them; a test of a limit sets its own.
    pub fn store_with(&self, change: impl FnOnce(&mut StoreOptions)) -> Store {
        let mut options = patient(&self.lease.url);
        change(&mut options);
        store_of(options)
    }

    /// A store with the limits that the functions have.
    pub fn store_in_production(&self) -> Store {
        store_of(StoreOptions::new(&self.lease.url))
    }

    /// A store for many tasks, which opens its connections all at once.
    pub fn store_patient(&self, connections: usize) -> Store {
        self.store_with(|options| options.connections = connections)
    }

    /// A store with this probe.
    pub fn store_probed(&self, probe: std::sync::Arc<dyn shared::tx::Probe>) -> Store {
        self.store_with(|options| {
            options.connections = CONNECTIONS;
            options.probe = Some(probe);
        })
    }

    /// A store whose clock is this many seconds ahead.
    pub async fn store_in(&self, seconds: i64) -> Store {
        let clock = self.clock_in(seconds).await;
        self.store_with(|options| options.session.push(clock))
    }

    /// The assignment that sets a session's clock this many seconds ahead.
    pub async fn clock_in(&self, seconds: i64) -> String {
        let now: f64 = self.scalar("SELECT CAST(UNIX_TIMESTAMP(CURRENT_TIMESTAMP(6)) AS DOUBLE)", ()).await;
        format!("timestamp = {:.6}", now + seconds as f64)
    }

    /// A store behind a network that loses the next `times` COMMITs.
    pub async fn store_behind(&self, cut: Cut, times: u32) -> (Store, Proxy) {
        self.store_behind_with(cut, times, |_| {}).await
    }

    pub async fn store_behind_with(&self, cut: Cut, times: u32, change: impl FnOnce(&mut StoreOptions)) -> (Store, Proxy) {
        self.store_harmed(Moment::Commit, Harm::Cut(cut), times, change).await
    }

    /// A store behind a proxy that causes this fault in the next `times` transactions that reach this moment.
    pub async fn store_harmed(&self, moment: Moment, harm: Harm, times: u32, change: impl FnOnce(&mut StoreOptions)) -> (Store, Proxy) {
        let opts = Opts::from_url(&self.lease.url).expect("the URL of a lease");
        let proxy = Proxy::start(format!("{}:{}", opts.ip_or_hostname(), opts.tcp_port()), moment, harm, times).await;
        let (scheme, address) = self.lease.url.split_once("://").expect("the URL of a lease");
        let (user, rest) = address.split_once('@').map_or((String::new(), address), |(user, rest)| (format!("{user}@"), rest));
        let (_, database) = rest.split_once('/').expect("the URL of a lease");
        let mut options = patient(&format!("{scheme}://{user}127.0.0.1:{}/{database}", proxy.port));
        change(&mut options);
        if matches!(moment, Moment::Statement(_)) && options.probe.is_none() {
            options.probe = Some(std::sync::Arc::new(Stepwise));
        }
        (store_of(options), proxy)
    }

    /// The address of the database.
    pub fn url(&self) -> &str {
        &self.lease.url
    }

    /// Server-side numbers of all connections to this database.
    pub async fn connections(&self) -> Vec<u64> {
        self.rows("SELECT processlist_id FROM performance_schema.threads WHERE processlist_db = DATABASE()", ()).await
    }

    /// Returns when only these connections are left: the transactions of the others are committed or rolled back.
    pub async fn until_only(&self, connections: &[u64]) {
        until("the end of the other connections", async || {
            let others = self.connections().await.into_iter().any(|one| !connections.contains(&one));
            (!others).then_some(())
        })
        .await;
    }

    /// A session without any of the store's rules.
    pub async fn session(&self) -> Conn {
        connect(&self.lease.url).await
    }

    pub async fn sql(&self, sql: &str, params: impl Into<Params> + Send) {
        if let Err(why) = self.sql.lock().await.exec_drop(sql, params.into()).await {
            panic!("{sql}: {why}");
        }
    }

    /// Error number and message of a statement that must be refused.
    pub async fn sql_refused(&self, sql: &str, params: impl Into<Params> + Send) -> (u16, String) {
        match self.sql.lock().await.exec_drop(sql, params.into()).await {
            Err(mysql_async::Error::Server(error)) => (error.code, error.message),
            other => panic!("{sql}: was not refused: {other:?}"),
        }
    }

    pub async fn rows<T: FromRow + Send + 'static>(&self, sql: &str, params: impl Into<Params> + Send) -> Vec<T> {
        match self.sql.lock().await.exec(sql, params.into()).await {
            Ok(rows) => rows,
            Err(why) => panic!("{sql}: {why}"),
        }
    }

    /// The first column of the first row.
    pub async fn scalar<T: mysql_async::prelude::FromValue + Send + 'static>(&self, sql: &str, params: impl Into<Params> + Send) -> T {
        let rows: Vec<Row> = self.rows(sql, params).await;
        let mut row = rows.into_iter().next().unwrap_or_else(|| panic!("{sql}: no row"));
        row.take(0).unwrap_or_else(|| panic!("{sql}: no column"))
    }

    pub async fn count(&self, table_and_condition: &str) -> u64 {
        self.scalar(&format!("SELECT COUNT(*) FROM {table_and_condition}"), ()).await
    }

    /// Ends a connection as an administrator or a failing network would, and waits until it has ended.
    pub async fn kill(&self, connection: u64) {
        self.sql(&format!("KILL {connection}"), ()).await;
        until("the end of a killed connection", async || {
            // The process list is not used, because it fails on a statement with the bytes of a token.
            let left = format!("performance_schema.threads WHERE processlist_id = {connection}");
            (self.count(&left).await == 0).then_some(())
        })
        .await;
    }
}

fn store_of(mut options: StoreOptions) -> Store {
    if let Some(mutant) = crate::mutated::chosen() {
        options.probe = Some(Mutated::around(options.probe.take(), mutant));
    }
    Store::new(options).expect("the URL of a lease is well-formed")
}

/// Options with limits so long that time does not decide a test, even if the test stops a session for a while.
pub fn patient(url: &str) -> StoreOptions {
    let session = vec![format!("innodb_lock_wait_timeout = {}", DEADLINE.as_secs()), "wait_timeout = 600".to_owned()];
    StoreOptions { transaction_limit: DEADLINE, connect_limit: DEADLINE, session, ..StoreOptions::new(url) }
}
