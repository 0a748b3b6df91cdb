//! Three servers in Group Replication with one primary, behind MySQL Router.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Opts};
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep};

use super::router::Router;
use super::{Brand, PID_FILE, Server, find, start_with};
use crate::places::free_port;

const MEMBERS: usize = 3;
/// Any UUID. The groups of two clusters do not meet, because their ports differ.
const GROUP: &str = "6d757374-6572-4000-8000-000000000001";
const JOIN_LIMIT: Duration = Duration::from_secs(120);
const JOIN: &str = "START GROUP_REPLICATION USER = 'root'";

/// A commit is on the disk before its answer. A new primary answers only after it has applied all commits of the old one. The time limits
/// of the group are MySQL's defaults.
const OPTIONS: [&str; 11] = [
    "--log-bin=binlog",
    "--gtid-mode=ON",
    "--enforce-gtid-consistency=ON",
    "--sync-binlog=1",
    "--innodb-flush-log-at-trx-commit=1",
    "--innodb-fast-shutdown=2",
    "--report-host=127.0.0.1",
    "--plugin-load-add=group_replication.so",
    "--group-replication-start-on-boot=OFF",
    "--group-replication-recovery-get-public-key=ON",
    "--group-replication-consistency=BEFORE_ON_PRIMARY_FAILOVER",
];

/// The servers and their router. They end when this is dropped or its process dies.
#[derive(Debug)]
pub struct Cluster {
    /// The address of an empty database at the router, which connects to the primary.
    pub url: String,
    /// `9.7.4` and the like.
    pub version: String,
    members: Vec<Server>,
    router: Router,
}

impl Cluster {
    /// # Errors
    /// If a program cannot be fetched or started, or a server does not join the group.
    pub async fn start() -> Result<Self> {
        let program = find(Brand::MySql).await?;
        let mut members = Vec::new();
        let mut seeds = Vec::new();
        for _ in 0..MEMBERS {
            seeds.push(format!("127.0.0.1:{}", free_port().await?));
        }
        for (place, address) in seeds.iter().enumerate() {
            let own = [
                format!("--server-id={}", place + 1),
                format!("--group-replication-group-name={GROUP}"),
                format!("--group-replication-local-address={address}"),
                format!("--group-replication-group-seeds={}", seeds.join(",")),
            ];
            let options: Vec<&str> = OPTIONS.into_iter().chain(own.iter().map(String::as_str)).collect();
            let member = start_with(&program, &options).await?;
            // The first member creates the group.
            run(&member, &format!("SET GLOBAL group_replication_bootstrap_group = {}", place == 0)).await?;
            run(&member, JOIN).await?;
            run(&member, "SET GLOBAL group_replication_bootstrap_group = OFF").await?;
            until_online(&member).await?;
            members.push(member);
        }
        run(&members[0], include_str!("cluster.sql").trim()).await?;
        let ports = members.iter().map(|member| Ok(Opts::from_url(&member.url)?.tcp_port())).collect::<Result<Vec<u16>>>()?;
        let router = Router::start(GROUP, &ports).await?;
        Ok(Self { url: router.url.clone(), version: program.version.to_string(), members, router })
    }

    /// Ends the process of the primary by SIGKILL.
    ///
    /// # Errors
    /// If the group has no primary, or its process cannot be found.
    pub async fn kill_primary(&mut self) -> Result<()> {
        let primary = self.members.remove(self.primary().await?);
        let file = primary.folder.path().join(PID_FILE);
        let pid = std::fs::read_to_string(&file).with_context(|| format!("cannot read {}", file.display()))?;
        let pid = pid.trim().parse().ok().and_then(Pid::from_raw).with_context(|| format!("{} names no process", file.display()))?;
        kill_process(pid, Signal::KILL).context("the primary cannot be killed")?;
        primary.stop().await
    }

    /// Lets the primary leave the group while its clients are connected, as for maintenance. It then joins again as a secondary.
    ///
    /// # Errors
    /// If the group has no primary, or the server does not join again.
    pub async fn demote_primary(&self) -> Result<()> {
        let primary = &self.members[self.primary().await?];
        run(primary, "STOP GROUP_REPLICATION").await?;
        run(primary, JOIN).await?;
        until_online(primary).await
    }

    /// Stops all programs and removes their files.
    ///
    /// # Errors
    /// If waiting for the end of one of them fails.
    pub async fn stop(self) -> Result<()> {
        self.router.stop().await?;
        for member in self.members {
            member.stop().await?;
        }
        Ok(())
    }

    async fn primary(&self) -> Result<usize> {
        for (place, member) in self.members.iter().enumerate() {
            if state(member).await? == "ONLINE PRIMARY" {
                return Ok(place);
            }
        }
        bail!("the group has no primary")
    }
}

async fn until_online(member: &Server) -> Result<()> {
    let until = Instant::now() + JOIN_LIMIT;
    loop {
        let state = state(member).await?;
        if state.starts_with("ONLINE") {
            return Ok(());
        }
        if Instant::now() > until {
            bail!("a server is {state} after {JOIN_LIMIT:?}. Its log:\n{}", member.server.log());
        }
        sleep(Duration::from_millis(100)).await;
    }
}

/// `ONLINE PRIMARY`, `RECOVERING SECONDARY` and the like.
async fn state(member: &Server) -> Result<String> {
    const READ_STATE: &str = "SELECT CONCAT_WS(' ', member_state, member_role) FROM performance_schema.replication_group_members WHERE member_id = @@server_uuid";
    let mut session = Conn::from_url(format!("{}?prefer_socket=false", member.url)).await?;
    let state: Option<String> = session.query_first(READ_STATE).await?;
    session.disconnect().await?;
    Ok(state.unwrap_or_default())
}

async fn run(member: &Server, statements: &str) -> Result<()> {
    let mut session = Conn::from_url(format!("{}?prefer_socket=false", member.url)).await?;
    session.query_drop(statements).await.with_context(|| format!("a server refused: {statements}\nIts log:\n{}", member.server.log()))?;
    Ok(session.disconnect().await?)
}
