//! A MySQL or MariaDB server for this process: fetched if the machine has none, started empty, and ended with the process.

mod cluster;
mod replicated;
mod router;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Opts, OptsBuilder};
use own_mysql::program::Program;
use own_mysql::sources::Sources;
use own_mysql::{DATABASE, PID_FILE, START_LIMIT, conda, datadir};
use tokio::time::{Instant, sleep, timeout};

use crate::places::{RunFolder, free_port};
use crate::supervised::{LOG, Supervised};
pub use cluster::Cluster;
pub use own_mysql::program::Brand;
pub use replicated::{Replicated, start_replicated};

const OLDEST: conda::Package = conda::Package { name: "MySQL 8.0.19", spec: "mysql-server=8.0.19", program: "mysqld" };
/// Another program may take the port between our choice and the server's bind.
const PORT_TRIES: usize = 3;

/// A running server. It ends when this is dropped or its process dies, even by `kill -9`.
#[derive(Debug)]
pub struct Server {
    /// `mysql://root@127.0.0.1:PORT/muster`; the database exists and is empty.
    pub url: String,
    /// `9.7.4` and the like.
    pub version: String,
    server: Supervised,
    // Declared after the server, so that its folder is removed last.
    folder: RunFolder,
}

impl Server {
    /// Stops the server and removes its files.
    ///
    /// # Errors
    /// If waiting for the server's end fails.
    pub async fn stop(self) -> Result<()> {
        self.server.stop().await
    }
}

/// Starts a fresh server on a free port of 127.0.0.1, fetching it first if this machine has none.
///
/// # Errors
/// If no server can be found or fetched, or if it does not start: the message ends with its log.
pub async fn start(brand: Brand) -> Result<Server> {
    Ok(start_any(brand, &[FOR_TESTS, NOT_DURABLE].concat()).await?.1)
}

/// As [`start`], with the oldest MySQL that Muster supports.
///
/// # Errors
/// As [`start`].
pub async fn start_oldest() -> Result<Server> {
    start_with(&oldest().await?, &[FOR_TESTS, NOT_DURABLE].concat()).await
}

/// The program of [`start_oldest`]. The first call fetches it.
///
/// # Errors
/// If it cannot be fetched.
pub async fn oldest() -> Result<Program> {
    let fetched = tokio::task::spawn_blocking(|| conda::install(&OLDEST)).await.context("fetching a server was interrupted")?;
    Program::installed(
        Brand::MySql,
        fetched.context("start a MySQL 8.0.19 yourself, and run `make test` with its address in DATABASE_URL")?,
    )
}

/// As [`start`], but each commit is on the disk before its answer.
///
/// # Errors
/// As [`start`].
pub async fn start_durable(brand: Brand) -> Result<Server> {
    Ok(start_any(brand, FOR_TESTS).await?.1)
}

/// Starts a server from the first source that can.
async fn start_any(brand: Brand, options: &[&str]) -> Result<(Program, Server)> {
    let mut sources = Sources::of(brand);
    loop {
        let program = sources.next_program().await?;
        match start_with(&program, options).await {
            Ok(server) => return Ok((program, server)),
            Err(why) => sources.failed(&program, &why),
        }
    }
}

/// The first program that can start a server, for a caller that starts several.
async fn find(brand: Brand) -> Result<Program> {
    let (program, server) = start_any(brand, FOR_TESTS).await?;
    server.stop().await?;
    Ok(program)
}

async fn start_with(program: &Program, options: &[&str]) -> Result<Server> {
    for _ in 0..PORT_TRIES {
        if let Some(server) = start_on_free_port(program, options).await? {
            return Ok(server);
        }
    }
    bail!("other programs took the port of {} {PORT_TRIES} times in a row: try again on a quieter machine", program.brand)
}

/// `None` if another program took the port first.
async fn start_on_free_port(program: &Program, options: &[&str]) -> Result<Option<Server>> {
    let folder = RunFolder::create("mysql")?;
    let datadir = folder.path().join("data");
    datadir::fill(program, &datadir)?;
    let port = free_port().await?;
    let socket_folder = socket_folder(port)?;
    let mut command = program.command(&datadir);
    command
        .arg(format!("--port={port}"))
        .arg(format!("--socket={}", socket_folder.join("s").display()))
        .arg(format!("--pid-file={}", folder.path().join(PID_FILE).display()))
        .arg(format!("--log-error={}", folder.path().join(LOG).display()))
        .args(["--bind-address=127.0.0.1", "--skip-name-resolve"])
        .args(options);
    if program.brand == Brand::MySql {
        command.arg("--mysqlx=OFF");
    }
    let mut server = Supervised::start(&command, folder.path(), &socket_folder)?;
    let until = Instant::now() + START_LIMIT;
    while let Err(silence) = answers(port).await {
        if let Some(status) = server.exited()? {
            if server.log().contains("Bind on TCP/IP port") {
                return Ok(None);
            }
            bail!("{} ended while starting ({status}). Its log:\n{}", program.brand, server.log());
        }
        if Instant::now() > until {
            bail!("{} did not answer within {START_LIMIT:?}: {silence:#}. Its log:\n{}", program.brand, server.log());
        }
        sleep(Duration::from_millis(50)).await;
    }
    let url = create_database(port).await?;
    Ok(Some(Server { url, version: program.version.to_string(), server, folder }))
}

/// The server never waits for the disk, so a crash loses data. This is as fast as a folder in memory, which not each machine has.
const NOT_DURABLE: &[&str] = &[
    "--innodb-flush-log-at-trx-commit=0",
    "--innodb-flush-method=nosync",
    "--innodb-doublewrite=OFF",
    "--innodb-use-native-aio=OFF",
    // These threads use the processor while they wait.
    "--loose-innodb-log-writer-threads=OFF",
];

/// `performance_schema` stays on, because tests read locks there.
const FOR_TESTS: &[&str] = &[
    "--skip-log-bin",
    // With a file for each table, the migrations of a new database take much longer.
    "--loose-innodb-file-per-table=OFF",
    // Tests read only threads, locks and prepared statements from the performance schema.
    "--performance-schema-instrument=wait/%=OFF",
    "--performance-schema-instrument=memory/%=OFF",
    "--performance-schema-consumer-statements-digest=OFF",
    "--max-connections=500",
    "--innodb-buffer-pool-size=256M",
    "--innodb-fast-shutdown=2",
    "--loose-innodb-redo-log-capacity=128M",
];

async fn create_database(port: u16) -> Result<String> {
    let mut connection = Conn::new(root(port)).await.context("the server answered once and then no more")?;
    // The database is not written to the binary log, because a replica already has it.
    connection.query_drop("SET SESSION sql_log_bin = 0").await.context("the first connection cannot be set up")?;
    connection
        .query_drop(format!("CREATE DATABASE {DATABASE} CHARACTER SET utf8mb4"))
        .await
        .context("the first database cannot be created")?;
    connection.disconnect().await.context("the first connection to the server did not close")?;
    Ok(format!("mysql://root@127.0.0.1:{port}/{DATABASE}"))
}

fn root(port: u16) -> Opts {
    OptsBuilder::default().ip_or_hostname("127.0.0.1").tcp_port(port).user(Some("root")).prefer_socket(false).into()
}

async fn answers(port: u16) -> Result<()> {
    let connection = timeout(Duration::from_secs(2), Conn::new(root(port))).await.context("a connection takes longer than 2 s")??;
    Ok(connection.disconnect().await?)
}

/// The path of a socket may have at most 107 bytes. A checkout can be deeper than that, the system's own folder is not.
fn socket_folder(port: u16) -> Result<PathBuf> {
    let folder = std::env::temp_dir().join(format!("muster-{}-{port}", std::process::id()));
    std::fs::create_dir_all(&folder).with_context(|| format!("cannot create the folder {}", folder.display()))?;
    Ok(folder)
}
