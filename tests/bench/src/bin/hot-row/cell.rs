//! One measurement: a new counter, new processes, a common start, and a check of the counter at the end.

use std::process::Stdio;

use anyhow::{Context, Result, bail};
use muster_bench::machine;
use muster_bench::numbers::percentile;
use muster_bench::server::Servers;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::task::JoinSet;

use crate::merged::Merged;
use crate::mode::Mode;
use crate::worker::{Order, Tally};
use crate::{START, books};

#[derive(Debug, Clone)]
pub struct Cell {
    pub mode: Mode,
    pub clients: usize,
    pub tps: f64,
    pub p50_ms: f64,
    pub p95_ms: f64,
    pub p99_ms: f64,
    pub max_ms: f64,
    /// Operations per transaction.
    pub group: f64,
    /// Statements of the source, per operation.
    pub statements: f64,
    pub server_us: Option<f64>,
    pub client_us: f64,
    pub errors: u64,
    pub retries: u64,
    /// Time until the replica had applied everything.
    pub lag_ms: f64,
    pub longest_silence_ms: f64,
    /// Why the cell does not count.
    pub void: Option<String>,
}

/// `number` makes the counter's name unique. `rate`: see [`Order::rate`].
pub async fn measure(
    servers: &mut Servers,
    url: &str,
    number: usize,
    (mode, clients): (Mode, usize),
    seconds: f64,
    rate: Option<f64>,
) -> Result<Cell> {
    let counter = format!("bench-{number}");
    Merged::new(url, &counter, 1)?.create(START).await?;
    let processes = mode.processes(clients);
    let mut workers = Vec::new();
    for process in 0..processes {
        let share = clients / processes + usize::from(process < clients % processes);
        let order = Order { url: url.to_owned(), counter: counter.clone(), mode, clients: share, seconds, is_alone: processes == 1, rate };
        workers.push(Worker::start(&order).await?);
    }
    for worker in &mut workers {
        worker.says("ready").await?;
    }
    let before = servers.counts().await?;
    for worker in &mut workers {
        worker.input.write_all(b"go\n").await.context("a process of the benchmark went away")?;
    }
    for worker in &mut workers {
        worker.says("done").await?;
    }
    let after = servers.counts().await?;
    let lag = servers.catch_up().await?;
    let mut tally = Tally::default();
    let mut ending: JoinSet<Result<Tally>> = workers.into_iter().map(Worker::result).collect();
    while let Some(result) = ending.join_next().await {
        tally.add(result??);
    }
    let books = books::read(&mut servers.source, &counter, tally.applied, &tally.errors).await?;
    let asynchronous = after.unacknowledged - before.unacknowledged;
    let mut void = books.wrong;
    if void.is_none() && asynchronous > 0 {
        void = Some(format!("{asynchronous} commits did not wait for the replica"));
    }
    books::close(&mut servers.source).await?;

    tally.latencies.sort_unstable();
    let ms = |percent| f64::from(percentile(&tally.latencies, percent)) / 1_000.0;
    let each = |total: u64| total as f64 / tally.latencies.len().max(1) as f64;
    for (error, count) in &tally.errors {
        eprintln!("  {count} × {error}");
    }
    Ok(Cell {
        mode,
        clients,
        tps: tally.in_time as f64 / seconds,
        p50_ms: ms(50.0),
        p95_ms: ms(95.0),
        p99_ms: ms(99.0),
        max_ms: ms(100.0),
        group: books.group,
        statements: each(after.statements - before.statements),
        server_us: after.cpu_us.zip(before.cpu_us).map(|(after, before)| each(after - before)),
        client_us: each(tally.cpu_us),
        errors: tally.errors.values().sum(),
        retries: tally.retries,
        lag_ms: lag.as_secs_f64() * 1_000.0,
        longest_silence_ms: f64::from(tally.longest_silence_us) / 1_000.0,
        void,
    })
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
        let mut child = Command::new(program)
            .arg("worker")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .context("the benchmark cannot start a process of its own")?;
        let mut input = child.stdin.take().context("a process without an input")?;
        let output = BufReader::new(child.stdout.take().context("a process without an output")?).lines();
        input.write_all(format!("{}\n", serde_json::to_string(order)?).as_bytes()).await?;
        Ok(Self { child, input, output })
    }

    async fn says(&mut self, word: &str) -> Result<()> {
        match self.output.next_line().await? {
            Some(line) if line == word => Ok(()),
            _ => bail!("a process of the benchmark died before it was {word}; what it says stands above"),
        }
    }

    async fn result(mut self) -> Result<Tally> {
        let line = self.output.next_line().await?.context("a process of the benchmark died; what it says stands above")?;
        self.child.wait().await?;
        Ok(serde_json::from_str(&line)?)
    }
}

impl Cell {
    /// One line while the benchmark runs.
    pub fn progress(&self) -> String {
        let void = self.void.as_ref().map_or(String::new(), |why| format!("  VOID: {why}"));
        format!(
            "{:>5} at once  {:<33} {:>9.0} TPS  p95 {:>8.1} ms  {} errors, load {:.1}{void}",
            self.clients,
            self.mode.name(),
            self.tps,
            self.p95_ms,
            self.errors,
            machine::load().unwrap_or(0.0)
        )
    }
}
