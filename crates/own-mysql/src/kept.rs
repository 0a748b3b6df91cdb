//! A MySQL whose data stay in a folder. It has no TCP port, so only users who can enter that folder reach it.

pub mod backup;
pub mod dump;
mod upgrade;

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, OptsBuilder};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use rustix::process::{FlockType, Signal, fcntl_getlk, kill_process};
use tempfile::TempDir;
use tokio::time::{Instant, sleep, timeout};

use crate::places::RunFolder;
use crate::program::{Brand, Program};
use crate::sources::Sources;
use crate::supervised::Supervised;
use crate::{DATABASE, PID_FILE, START_LIMIT, datadir};
pub use upgrade::Upgrade;

const DATA: &str = "mysql";
const SOCKET: &str = "mysql.sock";
/// While this file exists, the data are incomplete, and the next start makes them again.
const UNFINISHED: &str = "mysql.unfinished";
/// The limit of macOS. Linux allows four bytes more.
const SOCKET_BYTES_MAX: usize = 103;
/// Time for a clean end of the server of an earlier start.
const STOP_LIMIT: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(100);
const OPTIONS: [&str; 5] =
    ["--skip-networking", "--mysqlx=OFF", "--skip-log-bin", "--performance-schema=OFF", "--innodb-file-per-table=OFF"];

type Running = (Supervised, RunFolder);

/// A running server. It ends when this is dropped or its process dies.
#[derive(Debug)]
pub struct Kept {
    /// The address stays the same when the server starts again.
    pub url: String,
    /// The folder of the data files.
    pub data: PathBuf,
    folder: PathBuf,
    socket: PathBuf,
    running: Running,
    _link: Option<TempDir>,
}

impl Kept {
    /// Starts the server of `folder`. For a new database, `prepare` gets the address; if it does not end, the next start begins again.
    /// The caller must be the only user of the folder, and must keep other users of the machine out of it.
    ///
    /// # Errors
    /// If no server can be found or fetched, if it does not start, or if `prepare` fails.
    pub async fn start(folder: &Path, upgrade: Upgrade, prepare: impl AsyncFnOnce(&str) -> Result<()>) -> Result<Self> {
        let unfinished = folder.join(UNFINISHED);
        let is_new = unfinished.exists() || !folder.join(DATA).try_exists()?;
        let (socket, link) = short_socket(folder)?;
        let running = if is_new {
            File::create(&unfinished).with_context(|| format!("cannot write in {}", folder.display()))?;
            launch_new(folder, &socket).await?
        } else {
            launch_again(folder, &socket, upgrade).await?
        };
        let url = format!("mysql://root@localhost/{DATABASE}?socket={}", utf8_percent_encode(&socket.to_string_lossy(), NON_ALPHANUMERIC));
        let kept = Self { url, data: folder.join(DATA), folder: folder.to_owned(), socket, running, _link: link };
        if is_new {
            let mut connection = connect(&kept.socket).await?;
            connection.query_drop(format!("CREATE DATABASE {DATABASE} CHARACTER SET utf8mb4 COLLATE utf8mb4_bin")).await?;
            connection.disconnect().await?;
            prepare(&kept.url).await?;
            fs::remove_file(&unfinished)?;
            // The file must not return after a power failure.
            File::open(folder)?.sync_all()?;
        }
        Ok(kept)
    }

    /// Starts the server again each time that it ends. Returns only if that fails.
    pub async fn keep_running(&mut self) -> anyhow::Error {
        loop {
            sleep(LOOK_EVERY * 5).await;
            if let Ok(Some(status)) = self.running.0.exited() {
                tracing::warn!(event = "database_restarted", %status, "MySQL has ended, and Muster starts it again");
                // An update of a package may have replaced the program.
                match launch_again(&self.folder, &self.socket, Upgrade::NotAsked).await {
                    Ok(running) => self.running = running,
                    Err(error) => return error,
                }
            }
        }
    }

    /// # Errors
    /// If waiting for the server's end fails.
    pub async fn stop(self) -> Result<()> {
        self.running.0.stop().await
    }
}

/// Starts a server on new data, from the first source that can.
async fn launch_new(folder: &Path, socket: &Path) -> Result<Running> {
    let data = folder.join(DATA);
    let mut sources = Sources::of(Brand::MySql);
    loop {
        let program = sources.next_program().await?;
        stop_earlier(&data).await?;
        if data.exists() {
            fs::remove_dir_all(&data).with_context(|| format!("cannot remove the unfinished {}", data.display()))?;
        }
        let launched = match datadir::fill(&program, &data) {
            Ok(()) => launch(&program, folder, socket).await,
            Err(why) => Err(why),
        };
        match launched {
            Ok(running) => return Ok(running),
            Err(why) => sources.failed(&program, &why),
        }
    }
}

/// Starts a server on existing data. A later version gets them only after a copy was made.
async fn launch_again(folder: &Path, socket: &Path, upgrade: Upgrade) -> Result<Running> {
    let data = folder.join(DATA);
    let mut sources = upgrade::sources(&data);
    let (program, version) = upgrade::choose(&mut sources, &data, upgrade).await?;
    stop_earlier(&data).await?;
    if program.version == version {
        return launch_same_version(program, sources, folder, socket).await;
    }
    let copy = upgrade::keep_copy(&data, version)?;
    // The version changes first. So a second try after a failure does not replace the copy by data that are half upgraded.
    upgrade::record_version(&data, program.version)?;
    eprintln!("MySQL: upgrading the data from {version} to {}. A copy from before is in {}", program.version, copy.display());
    launch(&program, folder, socket).await.with_context(|| {
        format!("MySQL {} did not take the data. To go back, replace {} by {}", program.version, data.display(), copy.display())
    })
}

/// A system can forbid its own server to use the folder, as AppArmor does on Ubuntu. So each server of this version on the machine is tried.
async fn launch_same_version(mut program: Program, mut sources: Sources, folder: &Path, socket: &Path) -> Result<Running> {
    let version = program.version;
    loop {
        let why = match launch(&program, folder, socket).await {
            Ok(running) => return Ok(running),
            Err(why) => why,
        };
        let Some(next) = sources.next_on_machine(version).await else {
            let data = folder.join(DATA);
            let advice = upgrade::newest_copy(folder)
                .map(|copy| format!(". After a failed upgrade, replace {} by {}", data.display(), copy.display()));
            return Err(why.context(format!("MySQL {version} ({program}) does not start{}", advice.unwrap_or_default())));
        };
        sources.failed(&program, &why);
        program = next;
    }
}

/// The socket is always in the folder. If its path is too long, it is reached through a link in a temporary folder.
fn short_socket(folder: &Path) -> Result<(PathBuf, Option<TempDir>)> {
    let socket = folder.join(SOCKET);
    if socket.as_os_str().len() <= SOCKET_BYTES_MAX {
        return Ok((socket, None));
    }
    let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
    let temporary =
        tempfile::Builder::new().prefix("muster-").permissions(private).tempdir().context("cannot create a temporary folder")?;
    let link = temporary.path().join("d");
    std::os::unix::fs::symlink(folder, &link).with_context(|| format!("cannot create {}", link.display()))?;
    Ok((link.join(SOCKET), Some(temporary)))
}

/// Records the program when its server answers.
async fn launch(program: &Program, folder: &Path, socket: &Path) -> Result<Running> {
    let data = folder.join(DATA);
    stop_earlier(&data).await?;
    // A killed server leaves this file. It names a process id, which another program may have now.
    let _ = fs::remove_file(folder.join(format!("{SOCKET}.lock")));
    let run = RunFolder::create("mysql")?;
    let mut command = program.command(&data);
    command.arg(format!("--socket={}", socket.display())).arg(format!("--pid-file={}", run.path().join(PID_FILE).display())).args(OPTIONS);
    let mut server = Supervised::start(&command, run.path(), &run.path().join("scratch"))?;
    let until = Instant::now() + START_LIMIT;
    loop {
        let silence = match connect(socket).await {
            Ok(connection) => {
                connection.disconnect().await?;
                upgrade::record(&data, program)?;
                return Ok((server, run));
            }
            Err(silence) => silence,
        };
        if let Some(status) = server.exited()? {
            bail!("MySQL ended while starting on {} ({status}). Its log:\n{}", data.display(), server.log());
        }
        ensure!(Instant::now() < until, "MySQL did not answer within {START_LIMIT:?}: {silence:#}. Its log:\n{}", server.log());
        sleep(LOOK_EVERY).await;
    }
}

async fn connect(socket: &Path) -> Result<Conn> {
    let options = OptsBuilder::default().socket(Some(socket.to_string_lossy())).user(Some("root"));
    Ok(timeout(Duration::from_secs(2), Conn::new(options)).await.context("a connection takes longer than 2 s")??)
}

/// Ends the server of a process that was killed. A server locks its first data file, so the system knows its process id.
async fn stop_earlier(data: &Path) -> Result<()> {
    let first = match File::open(data.join("ibdata1")) {
        Err(why) if why.kind() == ErrorKind::NotFound => return Ok(()),
        opened => opened.with_context(|| format!("cannot read {}", data.display()))?,
    };
    let started = Instant::now();
    while let Some(lock) = fcntl_getlk(&first, &FlockType::WriteLock.into())? {
        ensure!(started.elapsed() < STOP_LIMIT * 2, "another MySQL uses {}; stop it", data.display());
        if let Some(pid) = lock.pid {
            let _ = kill_process(pid, if started.elapsed() < STOP_LIMIT { Signal::TERM } else { Signal::KILL });
        }
        sleep(LOOK_EVERY).await;
    }
    Ok(())
}
