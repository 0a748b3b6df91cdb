//! A source and its semi-synchronous replica: each commit waits for the replica, as in production.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Opts};
use tokio::time::{Instant, sleep};

use super::{Brand, Program, Server, find, start_with};

/// Options of both servers. A commit is on the disk before its answer, and there are connections for more than a thousand clients.
const DURABLE: [&str; 12] = [
    "--log-bin=binlog",
    "--gtid-mode=ON",
    "--enforce-gtid-consistency=ON",
    "--sync-binlog=1",
    "--innodb-flush-log-at-trx-commit=1",
    "--max-connections=3000",
    "--back-log=3000",
    "--innodb-buffer-pool-size=1G",
    "--loose-innodb-redo-log-capacity=1G",
    "--innodb-fast-shutdown=2",
    "--loose-replica-parallel-workers=4",
    "--loose-replica-preserve-commit-order=ON",
];

/// Ten minutes: with a slow replica commits become slow, but never asynchronous.
const ACK_TIMEOUT_MS: u32 = 600_000;
const CONNECT_LIMIT: Duration = Duration::from_secs(30);

/// The pair of servers. They end when this is dropped or its process dies.
#[derive(Debug)]
pub struct Replicated {
    pub source: Server,
    pub replica: Server,
}

impl Replicated {
    /// Stops both servers and removes their files.
    ///
    /// # Errors
    /// If waiting for the end of one of them fails.
    pub async fn stop(self) -> Result<()> {
        // The replica first, because otherwise it would search for its source.
        let replica = self.replica.stop().await;
        self.source.stop().await.and(replica)
    }
}

/// Starts two new servers on free ports, one as the replica of the other; both have the same empty database.
///
/// # Errors
/// If a server does not start, or if semi-synchronous replication does not become active.
pub async fn start_replicated() -> Result<Replicated> {
    let program = find(Brand::MySql).await?;
    let source = start_numbered(&program, 1).await?;
    let replica = start_numbered(&program, 2).await?;
    connect(&source, &replica).await.context("semi-synchronous replication cannot be set up; it needs MySQL 8.0.26 or later")?;
    Ok(Replicated { source, replica })
}

async fn start_numbered(program: &Program, number: u8) -> Result<Server> {
    let number = format!("--server-id={number}");
    let options: Vec<&str> = DURABLE.into_iter().chain([number.as_str()]).collect();
    start_with(program, &options).await
}

async fn connect(source: &Server, replica: &Server) -> Result<()> {
    let port = Opts::from_url(&source.url)?.tcp_port();
    let mut on_source = Conn::new(Opts::from_url(&source.url)?).await?;
    let mut on_replica = Conn::new(Opts::from_url(&replica.url)?).await?;
    for statement in [
        "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'".to_owned(),
        format!("SET GLOBAL rpl_semi_sync_source_timeout = {ACK_TIMEOUT_MS}"),
        "SET GLOBAL rpl_semi_sync_source_wait_point = AFTER_SYNC".to_owned(),
        "SET GLOBAL rpl_semi_sync_source_enabled = ON".to_owned(),
    ] {
        on_source.query_drop(&statement).await.with_context(|| format!("the source refused: {statement}"))?;
    }
    for statement in [
        "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'".to_owned(),
        "SET GLOBAL rpl_semi_sync_replica_enabled = ON".to_owned(),
        format!(
            "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {port}, SOURCE_USER = 'root', \
             SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1"
        ),
        "START REPLICA".to_owned(),
        "SET GLOBAL super_read_only = ON".to_owned(),
    ] {
        on_replica.query_drop(&statement).await.with_context(|| format!("the replica refused: {statement}"))?;
    }
    until_active(&mut on_source, &mut on_replica).await?;
    on_source.disconnect().await?;
    Ok(on_replica.disconnect().await?)
}

/// Waits until the source waits for the acknowledgements of one replica.
async fn until_active(on_source: &mut Conn, on_replica: &mut Conn) -> Result<()> {
    const READ_STATE: &str = "SELECT VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.global_status \
        WHERE VARIABLE_NAME IN ('Rpl_semi_sync_source_clients', 'Rpl_semi_sync_source_status') ORDER BY VARIABLE_NAME";
    let until = Instant::now() + CONNECT_LIMIT;
    loop {
        let state: Vec<(String, String)> = on_source.query(READ_STATE).await?;
        if state.iter().map(|(_, value)| value.as_str()).eq(["1", "ON"]) {
            return Ok(());
        }
        if Instant::now() > until {
            let why: Option<(String,)> =
                on_replica.query_first("SELECT LAST_ERROR_MESSAGE FROM performance_schema.replication_connection_status").await?;
            let why = why.map(|(message,)| message).filter(|message| !message.is_empty()).unwrap_or("it names no error".to_owned());
            bail!("the source does not wait for its replica after {CONNECT_LIMIT:?} ({state:?}). The replica: {why}");
        }
        sleep(Duration::from_millis(50)).await;
    }
}
