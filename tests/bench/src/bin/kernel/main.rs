//! Cost of the guarded transactions, each compared with the minimum that the database needs for the same: `make bench-kernel`.
//!
//! `--quick`: short, and nothing written. `--settled N`: settled requests behind the last claims. `--rounds N`, `--seconds S`.

mod admissions;
mod claims;
mod held_claim;
mod requests;
mod settled;

use std::time::Duration;

use anyhow::{Context, Result};
use held_claim::HeldClaim;
use muster_bench::machine;
use muster_bench::numbers::{Spread, count, short};
use muster_bench::report::Table;
use muster_bench::server::Servers;
use muster_bench::settings::{Addresses, Flags};
use mysql_async::prelude::Queryable;
use shared::Store;

const INTRODUCTION: &str = "\
# The guarded transactions

Each figure is a ratio of two things that were measured in turn, in one run on one machine; medians, with the range of the rounds.
";

#[tokio::main]
async fn main() -> Result<()> {
    let mut flags = Flags::read();
    let is_quick = flags.has("--quick");
    let rounds: usize = flags.value("--rounds", if is_quick { 2 } else { 5 })?;
    let seconds: f64 = flags.value("--seconds", if is_quick { 1.0 } else { 4.0 })?;
    let settled: u64 = flags.value("--settled", if is_quick { 20_000 } else { 1_000_000 })?;
    flags.end()?;
    let addresses = Addresses::read()?;
    let mut run = Run::begin(addresses, rounds, Duration::from_secs_f64(seconds)).await?;

    let load = machine::load_at_start();
    let claims = run.claims().await?;
    settled::add(&mut run.servers.source, settled).await?;
    // Before other requests are admitted, so that the same number waits as the first time.
    let later = run.claims().await?;
    let beside = run.beside_a_claim().await?;
    let grouped = run.grouped().await?;

    let flat = later.one.median / claims.one.median;
    let mut table = Table::new(["figure", "to reach", "measured", "reached", "", "against"]);
    beside.row(&mut table, "single admissions, p99 in ms: beside an open claim of 1,000, against none", Wanted::AtMost(1.2));
    grouped.row(
        &mut table,
        "admissions in groups at 128 concurrent, against one-row autocommit INSERTs at 128, per second",
        Wanted::AtLeast(1.0),
    );
    claims.row(&mut table, "claim of 1,000 with all its writes, against the bare UPDATE of its rows, ms", Wanted::AtMost(3.0));
    later.row(&mut table, &format!("the same behind {} settled requests", count(settled as usize)), Wanted::AtMost(3.0));
    let flat_text = format!("{}×", short(flat));
    let behind = format!("a claim behind {} settled requests, against none, ms", count(settled as usize));
    table.row([behind, "flat".to_owned(), flat_text, "—".to_owned(), later.one.text(), claims.one.text()]);
    let page = format!(
        "{INTRODUCTION}\n- {}\n- {} cores for both servers and all clients; load average {load:.1} before, {:.1} after\n- {}\n\n{}",
        run.servers.today().await?,
        machine::cores(),
        machine::load().unwrap_or(0.0),
        run.servers.description().await?,
        table.text()
    );
    println!("{page}");
    Ok(())
}

struct Run {
    addresses: Addresses,
    servers: Servers,
    store: Store,
    rounds: usize,
    time: Duration,
}

/// Two things measured in turn.
struct Pair {
    one: Spread,
    other: Spread,
    ratio: Spread,
}

enum Wanted {
    AtMost(f64),
    AtLeast(f64),
}

impl Pair {
    fn of(rounds: &[(f64, f64)]) -> Result<Self> {
        let spread = |value: fn(&(f64, f64)) -> f64| Spread::of(rounds.iter().map(value)).context("no round was measured");
        Ok(Self { one: spread(|pair| pair.0)?, other: spread(|pair| pair.1)?, ratio: spread(|pair| pair.0 / pair.1)? })
    }

    fn row(&self, table: &mut Table, figure: &str, wanted: Wanted) {
        let (text, reached) = match wanted {
            Wanted::AtMost(most) => (format!("≤ {most}×"), self.ratio.median <= most),
            Wanted::AtLeast(least) => (format!("≥ {least}×"), self.ratio.median >= least),
        };
        let reached = if reached { "yes" } else { "**no**" };
        table.row([figure, &text, &format!("{}×", self.ratio.text()), reached, &self.one.text(), &self.other.text()]);
    }
}

impl Run {
    async fn begin(addresses: Addresses, rounds: usize, time: Duration) -> Result<Self> {
        let mut servers = Servers::connect(&addresses).await?;
        requests::create_partition(&mut servers.source).await?;
        servers
            .source
            .query_drop("CREATE TABLE bench_row (operation_id VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY)")
            .await?;
        let store = admissions::store(&addresses.source, 8)?;
        // A few more than one claim takes.
        for _ in 0..2 {
            let members = (0..claims::MEMBERS).map(|_| requests::member()).collect::<Result<_>>()?;
            requests::admit_many(&store, members).await?;
        }
        Ok(Self { addresses, servers, store, rounds, time })
    }

    async fn claims(&mut self) -> Result<Pair> {
        let mut rounds = Vec::new();
        // A claim is fast, so there are more rounds. The first does not count, because it reads the tables from the disk.
        for _ in 0..=self.rounds * 3 {
            let whole = claims::whole_claim(&self.store, &mut self.servers.source).await?;
            let bare = claims::bare_update(&mut self.servers.source).await?;
            rounds.push((whole.as_secs_f64() * 1_000.0, bare.as_secs_f64() * 1_000.0));
            self.servers.catch_up().await?;
        }
        progress("claims", &rounds);
        Pair::of(&rounds[1..])
    }

    async fn beside_a_claim(&mut self) -> Result<Pair> {
        let mut rounds = Vec::new();
        for _ in 0..self.rounds {
            let held = HeldClaim::open(&self.addresses.source).await?;
            let beside = admissions::single_p99_ms(&self.store, self.time).await?;
            held.undo().await?;
            rounds.push((beside, admissions::single_p99_ms(&self.store, self.time).await?));
        }
        progress("admissions beside a claim", &rounds);
        Pair::of(&rounds)
    }

    async fn grouped(&mut self) -> Result<Pair> {
        let mut rounds = Vec::new();
        for _ in 0..self.rounds {
            let grouped = admissions::grouped_tps(&self.store, self.time).await?;
            self.servers.catch_up().await?;
            rounds.push((grouped, admissions::insert_tps(&self.addresses.source, self.time).await?));
            self.servers.catch_up().await?;
        }
        progress("admissions in groups", &rounds);
        Pair::of(&rounds)
    }
}

fn progress(what: &str, rounds: &[(f64, f64)]) {
    let rounds: Vec<String> = rounds.iter().map(|(one, other)| format!("{}/{}", short(*one), short(*other))).collect();
    eprintln!("{what}: {}", rounds.join("  "));
}
