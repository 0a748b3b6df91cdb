//! One hot row, with and without merging: `make bench-hot-row`. shared/COUNTERS.md says what is measured and how.
//!
//! `--quick`: three numbers of clients, one round. `--rounds N`, `--seconds S`. `--clients
//! 128,512` and `--modes trips,each` measure a part. A partial run is printed, but not written to a file.

mod books;
mod cell;
mod chart;
mod figures;
mod idle;
mod markdown;
mod merged;
mod mode;
mod naive;
mod open_loop;
mod results;
mod worker;

use anyhow::Result;
use markdown::Surroundings;
use mode::Mode;
use muster_bench::profile::{self, Profiling};
use muster_bench::server::Servers;
use muster_bench::settings::{Addresses, Flags};
use muster_bench::{machine, report};
use results::Results;
use serde_json::json;

/// Initial value of every counter: more than is ever taken.
const START: i64 = 1_000_000_000_000;
const CLIENTS: [usize; 8] = [1, 2, 4, 8, 32, 128, 512, 1_024];
const CLIENTS_QUICK: [usize; 3] = [1, 8, 128];
/// Loads in per cent of the peak.
const LOADS: [u32; 5] = [10, 30, 50, 70, 90];
/// Number of clients for the peak.
const PEAK_CLIENTS: usize = 128;

fn main() -> Result<()> {
    if std::env::args().nth(1).as_deref() == Some("worker") {
        return worker::run();
    }
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(benchmark())
}

async fn benchmark() -> Result<()> {
    let mut flags = Flags::read();
    let is_quick = flags.has("--quick");
    let rounds: usize = flags.value("--rounds", if is_quick { 1 } else { 5 })?;
    let seconds: f64 = flags.value("--seconds", 1.0)?;
    let clients = flags.some_of("--clients", if is_quick { &CLIENTS_QUICK } else { &CLIENTS }, usize::to_string)?;
    let modes = flags.some_of("--modes", &Mode::ALL, |mode| mode.word().to_owned())?;
    let is_whole = clients.len() == CLIENTS.len() && modes.len() == Mode::ALL.len();
    flags.end()?;
    let addresses = Addresses::read()?;
    let mut servers = Servers::connect(&addresses).await?;
    books::are_empty(&mut servers.source).await?;

    let before = servers.counts().await?;
    let commit_before = idle::commit_ms(&mut servers).await?;
    let load_before = machine::load_at_start();
    let mut results = Results::default();
    let mut number = 0;
    for round in 1..=rounds {
        eprintln!("round {round} of {rounds}");
        let mut cells = Vec::new();
        for (clients, mode) in clients.iter().flat_map(|clients| modes.iter().map(|mode| (*clients, *mode))) {
            number += 1;
            let cell = cell::measure(&mut servers, &addresses.source, number, (mode, clients), seconds, None).await?;
            eprintln!("{}", cell.progress());
            cells.push(cell);
        }
        results.add(cells);
    }
    let mut at_random_times = Vec::new();
    if let Some(peak) = results.spread(Mode::OneProcess, PEAK_CLIENTS, |cell| cell.tps).map(|peak| peak.median) {
        for load in LOADS {
            number += 1;
            let rate = peak * f64::from(load) / 100.0;
            let cell = cell::measure(&mut servers, &addresses.source, number, (Mode::OneProcess, 1), seconds, Some(rate)).await?;
            eprintln!("{load} % of the peak: {}", cell.progress());
            at_random_times.push(results::at_random_times(load, &cell));
        }
    }
    let mut profiles = Vec::new();
    for (head, clients) in [("one operation", 1), ("a group of 128", PEAK_CLIENTS)] {
        number += 1;
        let profiling = Profiling::start(&mut servers.source).await?;
        cell::measure(&mut servers, &addresses.source, number, (Mode::OneProcess, clients), seconds, None).await?;
        profiles.push((head.to_owned(), profiling.end(&mut servers.source).await?));
    }
    let commit_after = idle::commit_ms(&mut servers).await?;
    let load_after = machine::load();
    let after = servers.counts().await?;

    let around = Surroundings {
        date: servers.today().await?,
        machine: format!(
            "{} cores for both servers and all clients; load average {:.1} before, {:.1} after",
            machine::cores(),
            load_before,
            load_after.unwrap_or(0.0)
        ),
        database: servers.description().await?,
        commits: format!(
            "one commit of one idle client: {:.2} ms (p95 {:.2}) before, {:.2} ms (p95 {:.2}) after; ratios grow with it",
            commit_before.0, commit_before.1, commit_after.0, commit_after.1
        ),
        acknowledgements: format!(
            "commits acknowledged by the replica: {} before, {} after; not acknowledged: {} before, {} after",
            before.acknowledged, after.acknowledged, before.unacknowledged, after.unacknowledged
        ),
    };
    let page = markdown::page(&results, &around);
    println!("{page}{}", figures::table(&results).text());
    println!("Processor time of the source in µs:\n\n{}", profile::table(&profiles).text());
    if is_whole {
        let json = json!({ "cells": results.json(), "at_random_times": at_random_times, "statement_us": profile::json(&profiles) });
        report::write_results("shared/COUNTERS.md", "bench-hot-row", &page)?;
        report::write("hot-row.svg", &chart::svg(&results))?;
        report::write("hot-row.json", &format!("{json:#}\n"))?;
    }
    Ok(())
}
