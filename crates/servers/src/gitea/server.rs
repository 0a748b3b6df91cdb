//! Gitea's process: finds the program, starts it, kills it, and starts it again.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use own_mysql::conda;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout};

use super::home::{Folder, Home};
use super::{Gitea, User, users};
use crate::environment;
use crate::places::free_port;
use crate::supervised::{LOG, Supervised};

const PACKAGE: conda::Package = conda::Package { name: "Gitea", spec: "gitea=1.25", program: "gitea" };
/// Time limit from the start to the first answer, on a loaded machine.
const START_LIMIT: Duration = Duration::from_secs(120);
/// A program that took the port may never answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);
/// Another program may take the port between our choice and the server's bind.
const PORT_TRIES: usize = 3;
const LOOK_EVERY: Duration = Duration::from_millis(50);
const PID_FILE: &str = "gitea.pid";

/// A running Gitea. It ends when this is dropped or its process dies, even by `kill -9`.
#[derive(Debug)]
pub struct Server {
    pub gitea: Gitea,
    /// `1.25.5` and the like.
    pub version: String,
    /// The password of [`User::Person`], for a browser.
    pub password: String,
    process: Supervised,
    // Declared after the process, so that its folder is removed last.
    _folder: Folder,
}

impl Server {
    /// Starts a fresh server on a free port of 127.0.0.1. The program comes from PATH, else from conda-forge.
    ///
    /// # Errors
    /// If the program cannot be found or fetched, or if it does not start: the message ends with its log.
    pub async fn start() -> Result<Self> {
        let program = tokio::task::spawn_blocking(find_or_fetch).await.context("looking for Gitea was interrupted")??;
        for _ in 0..PORT_TRIES {
            if let Some(server) = Self::start_on_free_port(&program).await? {
                return Ok(server);
            }
        }
        bail!("other programs took the port of Gitea {PORT_TRIES} times in a row: try again on a quieter machine")
    }

    async fn start_on_free_port(program: &Path) -> Result<Option<Self>> {
        let port = free_port().await?;
        let (home, folder) = Home::create(program, port).await?;
        let token = users::create_admin(&home).await.context("Gitea's database cannot be created")?;
        let mut gitea = Gitea::new(port, home, token)?;
        let Some(process) = serve(&gitea).await? else { return Ok(None) };
        let password = users::create_writers(&mut gitea).await.context("Gitea's users cannot be created")?;
        let about = gitea.call(User::Admin, "GET", "/version", Value::Null).await?.ok()?;
        let version = about["version"].as_str().unwrap_or("?").to_owned();
        Ok(Some(Self { gitea, version, password, process, _folder: folder }))
    }

    /// Ends the server with `kill -9`, and waits for its end. Its files stay. As after a real crash, its Git commands run on.
    ///
    /// # Errors
    /// If the server does not run.
    pub async fn kill(&mut self) -> Result<()> {
        ensure!(self.process.exited()?.is_none(), "Gitea has ended already. Its log:\n{}", self.log());
        let text = std::fs::read_to_string(self.gitea.home().path.join(PID_FILE)).context("Gitea has not written its process id")?;
        let pid = text.trim().parse().ok().and_then(Pid::from_raw).with_context(|| format!("{text:?} is no process id"))?;
        kill_process(pid, Signal::KILL).context("Gitea cannot be killed")?;
        while self.process.exited()?.is_none() {
            sleep(LOOK_EVERY).await;
        }
        Ok(())
    }

    /// Starts a killed server again, with the same port and the same data.
    ///
    /// # Errors
    /// If the server still runs, or does not start.
    pub async fn restart(&mut self) -> Result<()> {
        ensure!(self.process.exited()?.is_some(), "Gitea still runs: kill it first");
        let until = Instant::now() + START_LIMIT;
        // The system may give the free port to an outgoing connection for a while.
        while Instant::now() < until {
            if let Some(process) = serve(&self.gitea).await? {
                self.process = process;
                return Ok(());
            }
        }
        bail!("another program has taken the port of {}", self.gitea.url())
    }

    /// Gitea's warnings and errors since its last start.
    #[must_use]
    pub fn log(&self) -> String {
        self.process.log()
    }

    /// Stops the server and removes its files.
    ///
    /// # Errors
    /// If waiting for the server's end fails.
    pub async fn stop(self) -> Result<()> {
        self.process.stop().await
    }
}

fn find_or_fetch() -> Result<PathBuf> {
    ensure!(environment::program("git").is_some(), "Gitea needs `git` on PATH: install it, for example with `apt-get install git`");
    let found = environment::program(PACKAGE.program).map_or_else(|| conda::install(&PACKAGE), Ok);
    found.context("install Gitea so that `gitea` is on PATH, for example with `brew install gitea` or `pixi global install gitea`")
}

/// Starts the process, and waits for its first answer. `None` if another program has the port.
async fn serve(gitea: &Gitea) -> Result<Option<Supervised>> {
    let home = gitea.home();
    // The log of an earlier start must not explain the end of this one.
    let _ = std::fs::remove_file(home.path.join(LOG));
    let web = home.gitea(&["web", "--pid", &home.path.join(PID_FILE).to_string_lossy()]);
    let mut process = Supervised::start_in(home.command("sh"), &web, &home.path, &home.path.join("data/tmp"))?;
    let until = Instant::now() + START_LIMIT;
    while !answers(gitea).await {
        if let Some(status) = process.exited()? {
            if process.log().contains("address already in use") {
                return Ok(None);
            }
            bail!("Gitea ended while starting ({status}). Its log:\n{}", process.log());
        }
        ensure!(Instant::now() < until, "Gitea did not answer within {START_LIMIT:?}. Its log:\n{}", process.log());
        sleep(LOOK_EVERY).await;
    }
    Ok(Some(process))
}

/// The call needs our token, so another Gitea on the same port does not count.
async fn answers(gitea: &Gitea) -> bool {
    matches!(timeout(ANSWER_LIMIT, gitea.call(User::Admin, "GET", "/user", Value::Null)).await, Ok(Ok(answer)) if answer.status == 200)
}
