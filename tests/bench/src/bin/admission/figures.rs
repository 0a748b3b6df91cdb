//! The comparisons of a run.

use muster_bench::numbers::{Spread, rounded, short};
use muster_bench::report::Table;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::crowd::Cell;
use crate::mode::Mode::{self, Batch, Each, Four, One, Plain};
use crate::{CALLERS, DELAYS, Results};

/// The time from a POST to MERGED, as `make bench-landing` writes it.
#[derive(Deserialize)]
pub struct Landing {
    name: String,
    median_s: f64,
    pipeline_s: f64,
}

/// A value of a cell, and how it is compared with that of the baseline.
#[derive(Clone, Copy)]
pub struct Measure {
    pub value: fn(&Cell) -> Option<f64>,
    ratio: fn(f64, f64) -> f64,
    better: Better,
}

/// Which ratio is the better one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Better {
    Higher,
    Lower,
}

pub const RATE: Measure = Measure { value: |cell| Some(cell.rate), ratio: |value, base| value / base, better: Better::Higher };
const P95: Measure = Measure { value: |cell| Some(cell.p95_ms), ratio: |value, base| base / value, better: Better::Higher };
const SERVER: Measure = Measure { value: |cell| cell.server_ms, ratio: |value, base| value / base, better: Better::Lower };

/// The cell with the worst ratio counts.
struct Figure {
    name: &'static str,
    measure: Measure,
    /// Modes, delays and numbers of callers.
    cells: (&'static [Mode], &'static [u64], &'static [usize]),
    baseline: Mode,
}

const FIGURES: [Figure; 8] = [
    Figure {
        name: "processor time of the source for a single grant in ms, against plain",
        measure: SERVER,
        cells: (&[One], &[0], &[1]),
        baseline: Plain,
    },
    Figure {
        name: "grants/s, one request a process, any number of callers, against plain",
        measure: RATE,
        cells: (&[Each], &DELAYS, &CALLERS),
        baseline: Plain,
    },
    Figure {
        name: "grants/s, shared processes or one call, any number of callers, against plain",
        measure: RATE,
        cells: (&[One, Four, Batch], &DELAYS, &CALLERS),
        baseline: Plain,
    },
    Figure { name: "grants/s, one process, 128 callers, against plain", measure: RATE, cells: (&[One], &[0], &[128]), baseline: Plain },
    Figure { name: "P95 in ms, one process, 128 callers, against plain", measure: P95, cells: (&[One], &[0], &[128]), baseline: Plain },
    Figure { name: "grants/s, four processes, 128 callers, against plain", measure: RATE, cells: (&[Four], &[0], &[128]), baseline: Plain },
    Figure {
        name: "grants/s, one process, 128 callers, against one request a process",
        measure: RATE,
        cells: (&[One], &[0], &[128]),
        baseline: Each,
    },
    Figure {
        name: "grants/s, one process, 128 callers at 1 ms a trip, against plain",
        measure: RATE,
        cells: (&[One], &[1], &[128]),
        baseline: Plain,
    },
];

impl Measure {
    pub fn spread(self, cells: &[Cell]) -> Option<Spread> {
        Spread::of(cells.iter().filter_map(self.value))
    }
}

impl Figure {
    /// The value, the baseline's value and the ratios of the worst cell.
    fn worst(&self, results: &Results) -> Option<(f64, f64, Spread)> {
        let Measure { value, ratio, better } = self.measure;
        let (modes, delays, callers) = self.cells;
        let all =
            modes.iter().flat_map(|mode| delays.iter().flat_map(move |delay| callers.iter().map(move |callers| (*mode, *delay, *callers))));
        let measured = all.filter_map(|(mode, delay, callers)| {
            let cells = results.cells(delay, callers, mode);
            let base = results.cells(delay, callers, self.baseline);
            let ratios = Spread::of(cells.iter().zip(base).filter_map(|(cell, base)| Some(ratio(value(cell)?, value(base)?))))?;
            Some((self.measure.spread(cells)?.median, self.measure.spread(base)?.median, ratios))
        });
        let rank = |ratios: &Spread| if better == Better::Lower { -ratios.median } else { ratios.median };
        measured.min_by(|one, other| rank(&one.2).total_cmp(&rank(&other.2)))
    }
}

/// The table for the page, and one JSON entry for each figure.
pub fn of(results: &Results, landings: &[Landing]) -> (Table, Value) {
    let mut table = Table::new(["figure", "factor", "value", "baseline"]);
    let mut list = Vec::new();
    let mut entry = |name: &str, (value, baseline, ratio): (f64, f64, f64)| {
        let value = rounded(value);
        let baseline = rounded(baseline);
        let ratio = rounded(ratio);
        list.push(json!({ "name": name, "value": value, "baseline": baseline, "ratio": ratio }));
    };
    for figure in &FIGURES {
        let Some((value, baseline, ratios)) = figure.worst(results) else { continue };
        table.row([figure.name, &ratios.text(), &short(value), &short(baseline)]);
        entry(figure.name, (value, baseline, ratios.median));
    }
    for Landing { name, median_s, pipeline_s } in landings {
        table.row([name, &short(median_s / pipeline_s), &short(*median_s), &short(*pipeline_s)]);
        entry(name, (*median_s, *pipeline_s, median_s / pipeline_s));
    }
    (table, Value::from(list))
}

/// One JSON entry for each cell.
pub fn cells(results: &Results) -> Value {
    let entries = results.0.iter().map(|(delay, callers, mode, cells)| {
        let spread = |measure: Measure| measure.spread(cells).map(|spread| spread.json());
        json!({
            "added_delay_ms": delay,
            "callers": callers,
            "mode": mode.name(),
            "grants_per_s": spread(RATE),
            "p95_ms": spread(P95),
            "server_ms": spread(SERVER),
        })
    });
    entries.collect()
}
