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
            Some(json!({
                "mode": mode.name(),
                "clients": clients,
                "processes": mode.processes(clients),
                "tps": rounded(self.spread(mode, clients, |cell| cell.tps)?.median),
                "p95_ms": rounded(self.spread(mode, clients, |cell| cell.p95_ms)?.median),
                "tps_ratio": self.ratio(mode, Mode::Trips, clients, more_tps).map(|ratio| rounded(ratio.median)),
                "p95_ratio": self.ratio(mode, Mode::Trips, clients, less_waiting).map(|ratio| rounded(ratio.median)),
            }))
        });
        rows.collect()
    }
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
