//! All rounds together: medians, ranges, and ratios of cells that were measured next to each other.

use muster_bench::numbers::{Spread, rounded};
use serde_json::{Value, json};

use crate::cell::Cell;
use crate::mode::Mode;

#[derive(Debug, Default)]
pub struct Results {
    /// The cells that count, by round.
    pub rounds: Vec<Vec<Cell>>,
    pub void: usize,
}

impl Results {
    pub fn add(&mut self, round: Vec<Cell>) {
        let measured = round.len();
        let valid: Vec<Cell> = round.into_iter().filter(|cell| cell.void.is_none()).collect();
        self.void += measured - valid.len();
        self.rounds.push(valid);
    }

    /// Numbers of clients, ascending.
    pub fn clients(&self) -> Vec<usize> {
        let mut clients: Vec<usize> = self.rounds.iter().flatten().map(|cell| cell.clients).collect();
        clients.sort_unstable();
        clients.dedup();
        clients
    }

    pub fn cells(&self, mode: Mode, clients: usize) -> impl Iterator<Item = &Cell> {
        self.rounds.iter().filter_map(move |round| find(round, mode, clients))
    }

    pub fn spread(&self, mode: Mode, clients: usize, value: impl Fn(&Cell) -> f64) -> Option<Spread> {
        Spread::of(self.cells(mode, clients).map(value))
    }

    /// The ratio within each round, because a busy machine slows both cells of a round.
    pub fn ratio(&self, mode: Mode, base: Mode, clients: usize, ratio: impl Fn(&Cell, &Cell) -> f64) -> Option<Spread> {
        let pairs = self.rounds.iter().filter_map(|round| Some((find(round, mode, clients)?, find(round, base, clients)?)));
        Spread::of(pairs.map(|(cell, base)| ratio(cell, base)))
    }

    pub fn json(&self) -> Value {
        let all = self.clients().into_iter().flat_map(|clients| Mode::ALL.map(|mode| (mode, clients)));
        let rows = all.filter_map(|(mode, clients)| {
            let median = |value: fn(&Cell) -> Option<f64>| Some(rounded(Spread::of(self.cells(mode, clients).filter_map(value))?.median));
            let sum = |value: fn(&Cell) -> u64| self.cells(mode, clients).map(value).sum::<u64>();
            Some(json!({
                "mode": mode.name(),
                "clients": clients,
                "processes": mode.processes(clients),
                "tps": self.spread(mode, clients, |cell| cell.tps)?.json(),
                "p95_ms": self.spread(mode, clients, |cell| cell.p95_ms)?.json(),
                "replica_delay_ms": self.spread(mode, clients, |cell| cell.lag_ms)?.json(),
                "p50_ms": median(|cell| Some(cell.p50_ms)),
                "p99_ms": median(|cell| Some(cell.p99_ms)),
                "max_ms": median(|cell| Some(cell.max_ms)),
                "group": median(|cell| Some(cell.group)),
                "statements": median(|cell| Some(cell.statements)),
                "server_us": median(|cell| cell.server_us),
                "client_us": median(|cell| Some(cell.client_us)),
                "errors": sum(|cell| cell.errors),
                "retries": sum(|cell| cell.retries),
                "tps_ratio": self.ratio(mode, Mode::Trips, clients, more_tps).map(|ratio| rounded(ratio.median)),
                "p95_ratio": self.ratio(mode, Mode::Trips, clients, less_waiting).map(|ratio| rounded(ratio.median)),
            }))
        });
        rows.collect()
    }
}

/// One merging process, whose operations arrive at a share of its peak, whether or not earlier ones were answered.
///
/// A latency counts from the moment at which the operation was due. A silence is a time in which operations waited and none was answered.
/// An operation waits for the group under way and then for its own, so the longest wait is at most twice the longest silence.
pub fn at_random_times(percent_of_peak: u32, cell: &Cell) -> Value {
    json!({
        "percent_of_peak": percent_of_peak,
        "tps": rounded(cell.tps),
        "p50_ms": rounded(cell.p50_ms),
        "p95_ms": rounded(cell.p95_ms),
        "p99_ms": rounded(cell.p99_ms),
        "max_ms": rounded(cell.max_ms),
        "longest_silence_ms": rounded(cell.longest_silence_ms),
    })
}

fn find(round: &[Cell], mode: Mode, clients: usize) -> Option<&Cell> {
    round.iter().find(|cell| cell.mode == mode && cell.clients == clients)
}

/// Ratio of the throughput to that of `base`.
pub fn more_tps(cell: &Cell, base: &Cell) -> f64 {
    cell.tps / base.tps
}

/// Ratio of the 95th percentile of `base` to this one.
pub fn less_waiting(cell: &Cell, base: &Cell) -> f64 {
    base.p95_ms / cell.p95_ms
}
