//! One process with its clients: it reads its order from stdin, reports when it is ready, starts on a signal, and answers with numbers.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use bench::machine;
use muster_bench as bench;
use serde::{Deserialize, Serialize};
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;

use crate::merged::{Merged, SHARED_CONNECTIONS};
use crate::mode::Mode;
use crate::naive::Naive;
use crate::open_loop;

/// The order for a process. It also contains the database's address, so that no process list shows the password.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Order {
    pub url: String,
    pub counter: String,
    pub mode: Mode,
    pub clients: usize,
    pub seconds: f64,
    pub is_alone: bool,
    /// Operations per second that arrive without waiting for earlier answers. `None`: each client sends one operation at a time.
    pub rate: Option<f64>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Tally {
    /// Latency of each operation that began within the time, in µs.
    pub latencies: Vec<u32>,
    /// Answered within the time.
    pub in_time: u64,
    /// All operations that were answered as applied, including those before the start.
    pub applied: u64,
    pub retries: u64,
    pub errors: BTreeMap<String, u64>,
    pub cpu_us: u64,
    /// The longest time between two answers while a client waited; only in an open loop.
    pub longest_silence_us: u32,
}

impl Tally {
    pub fn add(&mut self, other: Self) {
        self.latencies.extend(other.latencies);
        self.in_time += other.in_time;
        self.applied += other.applied;
        self.retries += other.retries;
        for (error, count) in other.errors {
            *self.errors.entry(error).or_default() += count;
        }
        self.cpu_us += other.cpu_us;
        self.longest_silence_us = self.longest_silence_us.max(other.longest_silence_us);
    }

    /// `due` and `ended`: start and end of the caller's waiting time.
    pub fn note(&mut self, answer: Result<u64, String>, due: Instant, ended: Instant, until: Instant) {
        match answer {
            Ok(retries) => {
                self.latencies.push(micros(ended.saturating_duration_since(due)));
                if ended <= until {
                    self.in_time += 1;
                }
                self.applied += 1;
                self.retries += retries;
            }
            Err(error) => *self.errors.entry(error).or_default() += 1,
        }
    }
}

pub fn micros(time: Duration) -> u32 {
    u32::try_from(time.as_micros()).unwrap_or(u32::MAX)
}

enum Client {
    Naive(Box<Naive>),
    Merged(Arc<Merged>),
}

impl Client {
    async fn take_one(&mut self) -> Result<u64, String> {
        match self {
            Self::Naive(naive) => naive.take_one().await,
            Self::Merged(merged) => merged.take_one().await.map(|()| 0),
        }
    }
}

pub fn run() -> Result<()> {
    let mut lines = io::stdin().lines();
    let mut next = || lines.next().context("the benchmark went away")?.context("the benchmark cannot be read");
    let order: Order = serde_json::from_str(&next()?)?;
    let runtime = runtime(&order)?;
    let mut tally = Tally::default();
    let clients = runtime.block_on(async { warmed(connect(&order).await?, &mut tally).await })?;
    println!("ready");
    next()?;
    let cpu_before = machine::own_cpu_us();
    let until = Instant::now() + Duration::from_secs_f64(order.seconds);
    tally.add(runtime.block_on(async {
        match (order.rate, clients.first()) {
            (Some(rate), Some(Client::Merged(merged))) => open_loop::run(merged, rate, until).await,
            _ => closed_loop(clients, until).await,
        }
    }));
    // Sent before the numbers, which take time to write, because the replica's delay is measured from this moment.
    println!("done");
    tally.cpu_us = machine::own_cpu_us().saturating_sub(cpu_before);
    serde_json::to_writer(io::stdout().lock(), &tally)?;
    Ok(io::stdout().flush()?)
}

/// All cores for the only process; if there are many, each has one thread.
fn runtime(order: &Order) -> Result<Runtime> {
    let mut builder = if order.is_alone { Builder::new_multi_thread() } else { Builder::new_current_thread() };
    Ok(builder.enable_all().build()?)
}

async fn connect(order: &Order) -> Result<Vec<Client>> {
    let Order { url, counter, mode, .. } = order;
    let mut clients = Vec::new();
    let mut shared = None;
    for _ in 0..order.clients {
        clients.push(match mode {
            Mode::Trips | Mode::Packet => Client::Naive(Box::new(Naive::connect(url, counter, *mode == Mode::Packet).await?)),
            Mode::OneEach => Client::Merged(connected(url, counter, 1).await?),
            Mode::OneProcess | Mode::FourProcesses => {
                if shared.is_none() {
                    shared = Some(connected(url, counter, SHARED_CONNECTIONS).await?);
                }
                Client::Merged(shared.clone().context("just made")?)
            }
        });
    }
    Ok(clients)
}

/// Connects by a read, which is fast: a thousand clients must be ready before the first connection has been idle for too long.
async fn connected(url: &str, counter: &str, connections: usize) -> Result<Arc<Merged>> {
    let merged = Merged::new(url, counter, connections)?;
    merged.look().await?;
    Ok(Arc::new(merged))
}

/// Lets each client take one, all at the same time. A connection's first use of a statement costs as much as a hundred later ones.
/// With a thousand clients, a wait for the row's lock may time out. That counts as an error of the cell.
async fn warmed(clients: Vec<Client>, tally: &mut Tally) -> Result<Vec<Client>> {
    let mut running = JoinSet::new();
    for mut client in clients {
        running.spawn(async move { (client.take_one().await, client) });
    }
    let mut clients = Vec::new();
    while let Some(done) = running.join_next().await {
        let (answer, client) = done?;
        match answer {
            Ok(_) => tally.applied += 1,
            Err(error) => *tally.errors.entry(error).or_default() += 1,
        }
        clients.push(client);
    }
    Ok(clients)
}

async fn closed_loop(clients: Vec<Client>, until: Instant) -> Tally {
    let mut running = JoinSet::new();
    for mut client in clients {
        running.spawn(async move {
            let mut tally = Tally::default();
            while Instant::now() < until {
                let begun = Instant::now();
                let answer = client.take_one().await;
                tally.note(answer, begun, Instant::now(), until);
            }
            tally
        });
    }
    let mut whole = Tally::default();
    while let Some(tally) = running.join_next().await {
        whole.add(tally.unwrap_or_else(|panic| Tally { errors: BTreeMap::from([(panic.to_string(), 1)]), ..Tally::default() }));
    }
    whole
}
