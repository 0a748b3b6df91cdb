//! The real `admit` program behind a Runtime API: `make bench-lambda`. docs/benchmarks/admission.md says what is measured and how.

mod runtime_api;
mod sandboxes;

use std::time::Duration;

use anyhow::{Context, Result};
use muster_bench::machine;
use muster_bench::numbers::{Spread, count};
use muster_bench::report::{self, Table};
use muster_bench::server::Servers;
use muster_bench::settings::{Addresses, Flags};

use sandboxes::{AT_ONCE, Callers, Cell, Sandboxes};

struct Round {
    plain: Cell,
    merged: Cell,
}

pub async fn measure(program: String, mut flags: Flags) -> Result<()> {
    let is_quick = flags.has("--quick");
    let rounds: usize = flags.value("--rounds", if is_quick { 1 } else { 5 })?;
    let seconds: f64 = flags.value("--seconds", if is_quick { 1.0 } else { 3.0 })?;
    flags.end()?;
    let time = Duration::try_from_secs_f64(seconds).context("--seconds is not a time")?;
    let addresses = Addresses::read()?;
    let mut servers = Servers::connect(&addresses).await?;
    crate::prepare(&mut servers.source).await?;
    let load = machine::load_at_start();

    let mut sandboxes = Sandboxes { program, database_url: addresses.source, time, granted: Vec::new() };
    let mut results = [Callers::Program, Callers::Person].map(|callers| (callers, Vec::new()));
    let mut failures = 0;
    for round in 1..=rounds {
        for (callers, measured) in &mut results {
            let plain = sandboxes.measure(&mut servers, *callers, AT_ONCE).await?;
            let merged = sandboxes.measure(&mut servers, *callers, 1).await?;
            eprintln!("{round}/{rounds}  {:<10} {:>5.0} against {:>4.0} grants/s", callers.name(), merged.rate, plain.rate);
            failures += plain.failures + merged.failures;
            measured.push(Round { plain, merged });
        }
    }
    sandboxes.verify(&mut servers.source, failures).await?;

    let around = [
        servers.today().await?,
        format!("{} cores for the servers, `admit` and the Runtime API; load average {load:.1} before", machine::cores()),
        servers.description().await?,
        format!("{rounds} rounds of {seconds} s a measurement, each after a warm-up"),
        format!(
            "{} grants and {failures} failed invocations. At the end, each grant had one waiting request, one access and one seat",
            count(sandboxes.granted.len())
        ),
    ];
    let mut text = format!("- {}\n\n", around.join("\n- "));
    for (callers, measured) in &results {
        text += &section(*callers, measured).context("--rounds must be 1 or more")?;
    }
    println!("{text}");
    if !is_quick {
        report::write_results("docs/benchmarks/admission.md", "bench-lambda", &text)?;
    }
    Ok(())
}

fn section(callers: Callers, rounds: &[Round]) -> Option<String> {
    let mut table = Table::new(["figure", "64 sandboxes", "one process"]);
    let mut row = |name: &str, figure: fn(&Cell) -> f64| {
        let plain = Spread::of(rounds.iter().map(|round| figure(&round.plain)))?;
        let merged = Spread::of(rounds.iter().map(|round| figure(&round.merged)))?;
        table.row([name.to_owned(), plain.text(), merged.text()]);
        Some(())
    };
    row("grants a second", |cell| cell.rate)?;
    row("95th percentile of an invocation, in ms", |cell| cell.p95_ms)?;
    row("grants for each commit", |cell| cell.grants_a_commit)?;
    row("processor time for a grant, in ms: primary MySQL", |cell| cell.source_ms)?;
    row("the same: `admit`", |cell| cell.admit_ms)?;
    row("the same: Runtime API", |cell| cell.driver_ms)?;
    let factor = Spread::of(rounds.iter().map(|round| round.merged.rate / round.plain.rate))?;
    Some(format!("For {}, one process admits **{} times** as many grants.\n\n{}\n", callers.name(), factor.text(), table.text()))
}
