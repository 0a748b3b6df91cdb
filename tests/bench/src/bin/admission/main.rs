//! Grants of one popular target: `make bench-admission`. docs/benchmarks/admission.md says what is measured and how.
//!
//! `--quick`: a few cells, and no file is written. `--rounds N`, `--seconds S`. `--landing FILE`: the result of
//! `make bench-landing`, which is added to the figures. `--lambda PROGRAM`: measures this binary of `admit` instead, see [`lambda`].

mod caller;
mod crowd;
mod figures;
mod lambda;
mod mode;
mod network;
mod page;

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use crowd::Cell;
use mode::Mode;
use muster_bench::machine;
use muster_bench::numbers::Spread;
use muster_bench::profile::{self, Profiling};
use muster_bench::report;
use muster_bench::server::{Servers, by_network};
use muster_bench::settings::{Addresses, Flags};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Opts};
use serde_json::json;

/// Added to each trip, in ms.
const DELAYS: [u64; 2] = [0, 1];
const CALLERS: [usize; 5] = [1, 2, 8, 20, 128];

/// The results, by delay, callers and mode.
#[derive(Default)]
pub struct Results(Vec<(u64, usize, Mode, Vec<Cell>)>);

impl Results {
    fn add(&mut self, at: (u64, usize, Mode), cell: Cell) {
        match self.0.iter_mut().find(|one| (one.0, one.1, one.2) == at) {
            Some(known) => known.3.push(cell),
            None => self.0.push((at.0, at.1, at.2, vec![cell])),
        }
    }

    /// The cells of each round, in their order.
    pub fn cells(&self, delay: u64, callers: usize, mode: Mode) -> &[Cell] {
        self.0.iter().find(|one| (one.0, one.1, one.2) == (delay, callers, mode)).map_or(&[], |one| &one.3)
    }
}

fn main() -> Result<()> {
    if std::env::args().nth(1).as_deref() == Some("worker") {
        return crowd::work();
    }
    tokio::runtime::Runtime::new()?.block_on(measure())
}

async fn measure() -> Result<()> {
    let mut flags = Flags::read();
    let program: String = flags.value("--lambda", String::new())?;
    if !program.is_empty() {
        return lambda::measure(program, flags).await;
    }
    let is_quick = flags.has("--quick");
    let rounds: usize = flags.value("--rounds", if is_quick { 1 } else { 5 })?;
    let seconds: f64 = flags.value("--seconds", if is_quick { 0.5 } else { 1.0 })?;
    let landing: String = flags.value("--landing", String::new())?;
    flags.end()?;
    let landings: Vec<figures::Landing> = match landing.as_str() {
        "" => Vec::new(),
        file => serde_json::from_slice(&std::fs::read(file).with_context(|| format!("{file} cannot be read"))?)?,
    };
    let (delays, callers) = if is_quick { (&DELAYS[1..2], &[1, 8, 128][..]) } else { (&DELAYS[..], &CALLERS[..]) };

    let addresses = Addresses::read()?;
    let mut servers = Servers::connect(&addresses).await?;
    prepare(&mut servers.source).await?;
    let load = machine::load_at_start();
    let mut networks = Vec::new();
    for delay in delays {
        let url = behind(&addresses.source, Duration::from_millis(*delay))?;
        networks.push((*delay, trip_ms(&url).await?, url));
    }
    let mut results = Results::default();
    for round in 1..=rounds {
        for (delay, _, url) in &networks {
            for (callers, mode) in callers.iter().flat_map(|callers| Mode::ALL.map(|mode| (*callers, mode))) {
                let cell = crowd::measure(&mut servers, url, mode, callers, seconds).await?;
                eprintln!(
                    "{round}/{rounds}  {delay} ms  {callers:>3} callers  {:<22} {:>7.0} grants/s  p95 {:>8.1} ms",
                    mode.name(),
                    cell.rate,
                    cell.p95_ms
                );
                results.add((*delay, callers, mode), cell);
            }
        }
    }
    let mut profiles = Vec::new();
    for (head, callers) in [("one grant", 1), ("a group of 128", 128)] {
        let profiling = Profiling::start(&mut servers.source).await?;
        crowd::measure(&mut servers, &addresses.source, Mode::One, callers, 3.0 * seconds).await?;
        profiles.push((head.to_owned(), profiling.end(&mut servers.source).await?));
    }
    let trips = networks.iter().map(|(delay, trip, _)| format!("{delay} ms: {trip:.2} ms")).collect::<Vec<_>>().join("; ");
    let around = [
        servers.today().await?,
        format!(
            "{} cores for servers, network and callers; load average {load:.1} before, {:.1} after",
            machine::cores(),
            machine::load().unwrap_or(0.0)
        ),
        servers.description().await?,
        format!("{rounds} rounds of {seconds} s a cell; measured round trip, by added delay: {trips}"),
    ];
    let (table, figures) = figures::of(&results, &landings);
    let text = page::page(&results, &around, delays[0], callers);
    println!("{text}{}\nProcessor time of the source in µs:\n\n{}", table.text(), profile::table(&profiles).text());
    if !is_quick {
        let json = json!({ "figures": figures, "cells": figures::cells(&results), "statement_us": profile::json(&profiles) });
        report::write_results("docs/benchmarks/admission.md", "bench-admission", &text)?;
        report::write("admission.json", &format!("{json:#}\n"))?;
    }
    Ok(())
}

/// The partition, the popular target, and the table of the bare INSERT.
async fn prepare(source: &mut Conn) -> Result<()> {
    let found: Option<u8> = source.query_first("SELECT 1 FROM operation LIMIT 1").await?;
    ensure!(found.is_none(), "the database holds requests: give the benchmark one of its own");
    for statement in [
        "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes) \
         VALUES ('default', 'acme/access', 'main', 'access/{target_key}/{subject_id}.json', '[\"access/\"]')",
        // One principal sends all grants, and no round takes them. A whole run can pass the default limit.
        "UPDATE merge_partition SET waiting_max = 10000000, version = version + 1",
        "INSERT INTO target (target_key, partition_key, capacity) VALUES ('popular', 'default', 1000000000)",
        "CREATE TABLE bench_row (operation_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY)",
    ] {
        source.query_drop(statement).await?;
    }
    Ok(())
}

/// The same database behind a slower network.
fn behind(url: &str, delay: Duration) -> Result<String> {
    let opts = Opts::from_url(url)?;
    let address = format!("{}:{}", opts.ip_or_hostname(), opts.tcp_port());
    let port = network::start(address.clone(), delay)?;
    ensure!(url.contains(&address), "the address of the database does not name its port");
    Ok(url.replace(&address, &format!("127.0.0.1:{port}")))
}

/// Median duration of a statement that does nothing.
async fn trip_ms(url: &str) -> Result<f64> {
    let mut conn = Conn::new(by_network(url)?).await?;
    let mut trips = Vec::new();
    for _ in 0..100 {
        let begun = Instant::now();
        conn.query_drop("DO 0").await?;
        trips.push(begun.elapsed().as_secs_f64() * 1_000.0);
    }
    Spread::of(trips).map(|trips| trips.median).context("no trip was measured")
}
