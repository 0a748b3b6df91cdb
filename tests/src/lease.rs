//! A migrated, empty database for one test, leased from a set that is kept between tests.
//!
//! Creating a database takes a second, emptying one a millisecond. The lease is a GET_LOCK on its own connection, so
//! it ends with the test, even if the test crashes.

use std::sync::LazyLock;
use std::time::Duration;

use local::migrations;
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Opts, OptsBuilder};

use crate::deadline::until;

/// More than the number of parallel tests on any machine; a database is created only when it is needed.
const DATABASES: u32 = 64;
/// A table with more rows is truncated, because deleting a long history takes minutes.
const DELETED_MAX: u64 = 10_000;
/// More than the number of tables, so that a session which reads all tables again prepares nothing again.
const KEPT_STATEMENTS: usize = 128;
/// Refinery's own table.
const HISTORY_TABLE: &str = "refinery_schema_history";

/// Names this run of the tests. Without nextest, a run is one process.
static RUN: LazyLock<String> =
    LazyLock::new(|| local::environment::variable("NEXTEST_RUN_ID").unwrap_or_else(|| rand::random::<u64>().to_string()));

/// The right to use one database, until this is dropped.
pub struct Lease {
    _session: Conn,
    /// `mysql://…/muster_test_07`.
    pub url: String,
}

/// The address of the server, to which the name of a database is added.
struct Server {
    address: String,
    query: String,
}

impl Server {
    fn given() -> Self {
        let url = local::environment::variable("DATABASE_URL").expect(
            "DATABASE_URL is not set: run `make test`, which starts a MySQL and sets it, \
             or set it to mysql://user:password@host:port/muster of a server whose databases muster_test_… may be emptied",
        );
        let (address, query) = url.split_once('?').unwrap_or((&url, ""));
        let (address, _) = address.rsplit_once('/').expect("DATABASE_URL is of the form mysql://user:password@host:port/database");
        Self { address: address.to_owned(), query: if query.is_empty() { String::new() } else { format!("?{query}") } }
    }

    fn url_of(&self, database: &str) -> String {
        format!("{}/{database}{}", self.address, self.query)
    }
}

/// Leases a database that no other test uses, migrates it to the newest schema, and empties it.
///
/// # Panics
/// When the server cannot be reached or does not allow what a test database needs.
pub async fn lease() -> Lease {
    let server = Server::given();
    // This session uses none of the leased databases, so every connection to one is left from an earlier test.
    let mut session = connect_without_database(&server.url_of("mysql")).await;
    let database = until("a free test database", async || take_free(&mut session).await).await;
    let url = server.url_of(&database);
    end_leftovers(&mut session, &database).await;
    if last_migrating_run(&mut session, &database).await.as_deref() != Some(RUN.as_str()) {
        migrate(&mut session, &database, &url, RUN.as_str()).await;
    }
    empty(&mut session, &database).await;
    Lease { _session: session, url }
}

/// A new database for this test only, besides the leased ones: for changes that must not reach other tests, and for tests that need a new
/// database. The next test with the same purpose creates it again.
///
/// # Panics
/// When the server cannot be reached or does not allow what a test database needs.
pub async fn spare(purpose: &str) -> Lease {
    spare_with(purpose, &[]).await
}

/// As [`spare`], but these statements run before the migration to the newest schema.
///
/// # Panics
/// When a statement fails.
pub async fn spare_with(purpose: &str, statements: &[&str]) -> Lease {
    let spare = unmigrated(purpose, statements).await;
    migrations::apply(&spare.url).await.expect("the migrations apply to a new database");
    spare
}

/// As [`spare_with`], but without the migrations.
///
/// # Panics
/// When a statement fails.
pub async fn unmigrated(purpose: &str, statements: &[&str]) -> Lease {
    let Lease { _session: mut session, url } = lease().await;
    let server = Server::given();
    let leased = url.strip_prefix(&format!("{}/", server.address)).and_then(|rest| rest.split('?').next()).expect("the URL of a lease");
    let name = format!("{leased}_{purpose}");
    session.query_drop(format!("DROP DATABASE IF EXISTS {name}")).await.expect("a test database can be dropped");
    session.query_drop(format!("CREATE DATABASE {name} CHARACTER SET utf8mb4")).await.expect("and created");
    let url = server.url_of(&name);
    let mut loading = connect(&url).await;
    for statement in statements {
        loading.query_drop(*statement).await.unwrap_or_else(|why| panic!("{why}: {statement}"));
    }
    Lease { _session: session, url }
}

/// A database on a server that belongs to this test alone.
pub async fn own(url: &str) -> Lease {
    Lease { _session: connect_without_database(url).await, url: url.to_owned() }
}

/// A session with the same clock and isolation level as Muster's own.
pub async fn connect(url: &str) -> Conn {
    open(options(url)).await
}

/// Like [`connect`], but the database of the URL need not exist.
pub async fn connect_without_database(url: &str) -> Conn {
    open(options(url).db_name(None::<String>)).await
}

fn options(url: &str) -> OptsBuilder {
    let opts = Opts::from_url(url).expect("DATABASE_URL is of the form mysql://user:password@host:port/database");
    OptsBuilder::from_opts(opts).prefer_socket(false).stmt_cache_size(KEPT_STATEMENTS)
}

async fn open(options: OptsBuilder) -> Conn {
    let mut conn = Conn::new(options).await.expect("the server of DATABASE_URL can be reached");
    let session = concat!("SET SESSION ", shared::isolation_variable!(), " = 'READ-COMMITTED', time_zone = '+00:00'");
    conn.query_drop(session).await.expect("a session can be set up");
    conn
}

/// The run of the tests that last migrated this database. Each test is a process, and a migration without work costs a process 40 ms.
async fn last_migrating_run(session: &mut Conn, database: &str) -> Option<String> {
    let sql = "SELECT CONCAT(table_comment) FROM information_schema.tables WHERE table_schema = ? AND table_name = ?";
    session.exec_first(sql, (database, HISTORY_TABLE)).await.expect("the comment of a table can be read")
}

async fn migrate(session: &mut Conn, database: &str, url: &str, run: &str) {
    let create = format!("CREATE DATABASE IF NOT EXISTS {database} CHARACTER SET utf8mb4");
    session.query_drop(&create).await.expect("the user of DATABASE_URL may create databases");
    if let Err(why) = migrations::apply(url).await {
        // The usual cause is a migration that changed during its development.
        eprintln!("{database} is created again: {why:#}");
        session.query_drop(format!("DROP DATABASE {database}")).await.expect("a test database can be dropped");
        session.query_drop(&create).await.expect("and created");
        migrations::apply(url).await.expect("the migrations apply to an empty database");
    }
    session.query_drop(format!("ALTER TABLE {database}.{HISTORY_TABLE} COMMENT '{run}'")).await.expect("a table takes a comment");
}

async fn take_free(session: &mut Conn) -> Option<String> {
    for number in 0..DATABASES {
        let name = format!("muster_test_{number:02}");
        let taken: Option<Option<i64>> = session.exec_first("SELECT GET_LOCK(?, 0)", (&name,)).await.expect("GET_LOCK can be asked");
        if taken.flatten() == Some(1) {
            return Some(name);
        }
    }
    None
}

/// A statement of a killed test may still wait for a lock. It must not affect the rows of the next test.
async fn end_leftovers(session: &mut Conn, database: &str) {
    // The process list is not used, because it also shows statements, and fails on binary parameters.
    const LEFTOVERS: &str = "SELECT processlist_id FROM performance_schema.threads WHERE processlist_db = ? AND processlist_id IS NOT NULL";
    let mut tries = 0;
    loop {
        let ids: Vec<u64> = session.exec(LEFTOVERS, (database,)).await.expect("the process list can be read");
        if ids.is_empty() {
            return;
        }
        for id in ids {
            // The connection may have ended already.
            let _ = session.query_drop(format!("KILL {id}")).await;
        }
        tries += 1;
        assert!(tries < 5_000, "connections to {database} do not end, although they were killed");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Deletes all rows. For a few rows DELETE is much faster than TRUNCATE, which creates the table again.
async fn empty(session: &mut Conn, database: &str) {
    let tables: Vec<String> = session
        .exec("SELECT CONCAT(table_name) FROM information_schema.tables WHERE table_schema = ? AND table_type = 'BASE TABLE' AND table_name <> ?", (database, HISTORY_TABLE))
        .await
        .expect("the tables can be listed");
    let looks: Vec<String> = tables.iter().map(|table| format!("(SELECT '{table}' FROM {database}.{table} LIMIT 1)")).collect();
    let filled: Vec<String> = session.query(looks.join(" UNION ALL ")).await.expect("the tables can be read");
    for table in filled {
        session.query_drop(format!("DELETE FROM {database}.{table} LIMIT {DELETED_MAX}")).await.expect("a table can be emptied");
        if session.affected_rows() == DELETED_MAX {
            session.query_drop(format!("TRUNCATE TABLE {database}.{table}")).await.expect("a large table can be emptied");
        }
    }
}
