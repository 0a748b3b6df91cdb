//! MySQL Router from Debian, which passes each connection to the primary of a group.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use serde_json::json;
use tokio::time::{Duration, Instant, sleep};

use super::{DATABASE, START_LIMIT, answers};
use crate::apt::{self, Suite};
use crate::places::{RunFolder, free_port};
use crate::supervised::Supervised;

const SOURCE: apt::Source =
    apt::Source { name: "MySQL Router", folder: "mysql-router", suite: Suite::Debian("sid"), wanted: &["mysql-router", "libc6"] };
/// Name and password of the database user that cluster.sql creates.
const USER: &str = "router";

#[derive(Debug)]
pub struct Router {
    pub url: String,
    process: Supervised,
    // Declared after the process, so that its folder is removed last.
    _folder: RunFolder,
}

impl Router {
    /// Starts a router for the group whose servers listen on these ports.
    pub async fn start(group: &str, ports: &[u16]) -> Result<Self> {
        let root = tokio::task::spawn_blocking(|| apt::fetch(&SOURCE)).await.context("fetching MySQL Router was interrupted")??;
        let folder = RunFolder::create("router")?;
        let port = free_port().await?;
        let here = folder.path();
        let servers: Vec<String> = ports.iter().map(|port| format!("mysql://127.0.0.1:{port}")).collect();
        let state = json!({ "version": "1.0.0", "metadata-cache": { "group-replication-id": group, "cluster-metadata-servers": servers } });
        fs::write(here.join("state.json"), state.to_string())?;
        fs::write(here.join("router.conf"), configuration(&root, here, port))?;
        keyring(&root, here, "init", &[])?;
        keyring(&root, here, "set", &[USER, "password", USER])?;
        let mut command = program(&root, "mysqlrouter")?;
        command.arg("--config").arg(here.join("router.conf"));
        let mut process = Supervised::start(&command, here, &here.join("scratch"))?;
        let until = Instant::now() + START_LIMIT;
        while let Err(silence) = answers(port).await {
            if process.exited()?.is_some() || Instant::now() > until {
                bail!("MySQL Router does not reach the primary: {silence:#}. Its log:\n{}", process.log());
            }
            sleep(Duration::from_millis(100)).await;
        }
        Ok(Self { url: format!("mysql://root@127.0.0.1:{port}/{DATABASE}?prefer_socket=false"), process, _folder: folder })
    }

    pub async fn stop(self) -> Result<()> {
        self.process.stop().await
    }
}

/// The program has its own C library, so it is started through its own loader.
fn program(root: &Path, name: &str) -> Result<Command> {
    let libraries = apt::libraries(root).into_iter().chain([root.join("usr/lib/mysql-router")]);
    let mut command = Command::new(apt::loader(root)?);
    command.arg("--library-path").arg(std::env::join_paths(libraries)?).arg(root.join("usr/bin").join(name));
    Ok(command)
}

/// The router reads the password of its user only from a keyring.
fn keyring(root: &Path, folder: &Path, verb: &str, entry: &[&str]) -> Result<()> {
    let mut command = program(root, "mysqlrouter_keyring")?;
    command.arg(verb).arg(format!("--master-key-file={}", folder.join("key").display())).arg(folder.join("keyring")).args(entry);
    let output = command.output().context("mysqlrouter_keyring cannot be started")?;
    ensure!(output.status.success(), "mysqlrouter_keyring {verb} failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

/// The route for writes, as `mysqlrouter --bootstrap` sets it up, but without a certificate of the router.
fn configuration(root: &Path, folder: &Path, port: u16) -> String {
    let root = root.display();
    let folder = folder.display();
    format!(
        "[DEFAULT]
plugin_folder = {root}/usr/lib/mysqlrouter/plugin
logging_folder =
runtime_folder = {folder}
data_folder = {folder}
keyring_path = {folder}/keyring
master_key_path = {folder}/key
dynamic_state = {folder}/state.json

[metadata_cache:muster]
cluster_type = gr
router_id = 1
user = {USER}
ttl = 0.5

[routing:primary]
bind_address = 127.0.0.1
bind_port = {port}
destinations = metadata-cache://muster/?role=PRIMARY
routing_strategy = first-available
protocol = classic
client_ssl_mode = PASSTHROUGH
server_ssl_mode = AS_CLIENT
"
    )
}
