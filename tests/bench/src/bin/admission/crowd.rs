//! One measurement: callers in their own processes start together, and each sends its next request after the answer.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use muster_bench::numbers::percentile;
use muster_bench::server::Servers;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::runtime::Builder;
use tokio::task::JoinSet;

use crate::caller::Caller;
use crate::mode::Mode;

/// Order for a process. It contains the database's address, too, so that no process list shows the password.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Order {
    url: String,
    mode: Mode,
    callers: usize,
    seconds: f64,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Tally {
    /// Latency of each call that began within the time, in µs.
    latencies: Vec<u32>,
    /// Requests that these calls admitted.
    admitted: u64,
    /// From the start to the last answer.
    took: Duration,
    errors: BTreeMap<String, u64>,
}

impl Tally {
    fn add(&mut self, other: Self) {
        self.latencies.extend(other.latencies);
        self.admitted += other.admitted;
        self.took = self.took.max(other.took);
        for (error, count) in other.errors {
            *self.errors.entry(error).or_default() += count;
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Cell {
    /// Grants a second.
    pub rate: f64,
    pub p95_ms: f64,
    /// Processor time of the source for one grant. `None`: the source runs on another machine.
    pub server_ms: Option<f64>,
}

pub async fn measure(servers: &mut Servers, url: &str, mode: Mode, callers: usize, seconds: f64) -> Result<Cell> {
    let processes = mode.processes(callers);
    let mut workers = Vec::new();
    for process in 0..processes {
        let share = callers / processes + usize::from(process < callers % processes);
        workers.push(Worker::start(&Order { url: url.to_owned(), mode, callers: share, seconds }).await?);
    }
    for worker in &mut workers {
        worker.is_ready().await?;
    }
    // Otherwise the replica would take processor time from this cell for the work of the cell before.
    servers.catch_up().await?;
    let before = servers.counts().await?.cpu_us;
    for worker in &mut workers {
        worker.input.write_all(b"go\n").await.context("a process of the benchmark went away")?;
    }
    let mut tally = Tally::default();
    for worker in workers {
        tally.add(worker.result().await?);
    }
    if let Some((error, count)) = tally.errors.first_key_value() {
        eprintln!("  {count} × {error}");
    }
    tally.latencies.sort_unstable();
    let admitted = tally.admitted as f64;
    let server_ms = servers.counts().await?.cpu_us.zip(before).map(|(after, before)| (after - before) as f64 / 1_000.0 / admitted);
    Ok(Cell { rate: admitted / tally.took.as_secs_f64(), p95_ms: f64::from(percentile(&tally.latencies, 95.0)) / 1_000.0, server_ms })
}

/// This program, started again as another process.
struct Worker {
    child: Child,
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
}

impl Worker {
    async fn start(order: &Order) -> Result<Self> {
        let program = std::env::current_exe().context("the benchmark does not find itself")?;
        let mut command = Command::new(program);
        let mut child = command.arg("worker").stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        let mut input = child.stdin.take().context("a process without an input")?;
        let output = BufReader::new(child.stdout.take().context("a process without an output")?).lines();
        input.write_all(format!("{}\n", serde_json::to_string(order)?).as_bytes()).await?;
        Ok(Self { child, input, output })
    }

    async fn is_ready(&mut self) -> Result<()> {
        match self.output.next_line().await? {
            Some(line) if line == "ready" => Ok(()),
            _ => bail!("a process of the benchmark ended before it was ready; its reason stands above"),
        }
    }

    async fn result(mut self) -> Result<Tally> {
        let line = self.output.next_line().await?.context("a process of the benchmark ended; its reason stands above")?;
        self.child.wait().await?;
        Ok(serde_json::from_str(&line)?)
    }
}

/// The work of a `Worker` process.
pub fn work() -> Result<()> {
    let mut lines = io::stdin().lines();
    let mut next = || lines.next().context("the benchmark went away")?.context("the benchmark cannot be read");
    let order: Order = serde_json::from_str(&next()?)?;
    // A function has one thread; callers with their own statements get all cores.
    let is_by_hand = matches!(order.mode, Mode::Plain | Mode::Insert);
    let mut builder = if is_by_hand { Builder::new_multi_thread() } else { Builder::new_current_thread() };
    let runtime = builder.enable_all().build()?;
    let callers = runtime.block_on(async { warmed(Caller::connect(&order.url, order.mode, order.callers).await?).await })?;
    println!("ready");
    next()?;
    let tally = runtime.block_on(run(callers, Duration::from_secs_f64(order.seconds)));
    serde_json::to_writer(io::stdout().lock(), &tally)?;
    println!();
    Ok(io::stdout().flush()?)
}

/// Each caller has sent one request: it is connected, and its statements are prepared.
async fn warmed(callers: Vec<Caller>) -> Result<Vec<Caller>> {
    let mut asking = JoinSet::new();
    for mut caller in callers {
        asking.spawn(async move { caller.ask().await.map(|_| caller) });
    }
    asking.join_all().await.into_iter().map(|caller| caller.map_err(anyhow::Error::msg)).collect()
}

async fn run(callers: Vec<Caller>, time: Duration) -> Tally {
    let start = Instant::now();
    let mut running = JoinSet::new();
    for mut caller in callers {
        running.spawn(async move {
            let mut tally = Tally::default();
            while start.elapsed() < time {
                let begun = Instant::now();
                match caller.ask().await {
                    Ok(admitted) => {
                        tally.latencies.push(u32::try_from(begun.elapsed().as_micros()).unwrap_or(u32::MAX));
                        tally.admitted += admitted;
                    }
                    Err(error) => *tally.errors.entry(error).or_default() += 1,
                }
            }
            Tally { took: start.elapsed(), ..tally }
        });
    }
    let mut whole = Tally::default();
    while let Some(tally) = running.join_next().await {
        whole.add(tally.unwrap_or_default());
    }
    whole
}
