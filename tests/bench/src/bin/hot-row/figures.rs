//! The comparisons of a run.

use muster_bench::numbers::{Spread, count};
use muster_bench::report::Table;

use crate::mode::Mode::{self, FourProcesses, OneEach, OneProcess, Packet, Trips};
use crate::results::{Results, less_waiting, more_tps};

/// A name, and the measured factors.
type Figure = (String, Spread);

fn figures(results: &Results) -> Vec<Figure> {
    let tps = |mode, clients| results.ratio(mode, Trips, clients, more_tps);
    let merged = [
        ("one process, 128 clients: TPS against 4 trips", tps(OneProcess, 128)),
        ("one process, 128 clients: P95 lower than 4 trips", results.ratio(OneProcess, Trips, 128, less_waiting)),
        ("one process, 1,024 clients: TPS against 4 trips", tps(OneProcess, 1_024)),
        ("4 processes, 128 clients: TPS against 4 trips", tps(FourProcesses, 128)),
    ];
    let mut figures: Vec<Figure> = merged.into_iter().filter_map(|(name, ratio)| Some((name.to_owned(), ratio?))).collect();
    // Operations of different processes are not merged, so the slowest mode shows the cost without the gain.
    for clients in results.clients() {
        let measured = Mode::MERGED.into_iter().filter_map(|mode| Some((mode, tps(mode, clients)?)));
        let Some((mode, ratio)) = measured.min_by(|(_, one), (_, other)| one.median.total_cmp(&other.median)) else { continue };
        figures.push((format!("{} at once, slowest mode ({}): TPS against 4 trips", count(clients), mode.name()), ratio));
    }
    for (mode, clients) in [(OneProcess, 128), (OneProcess, 1_024), (FourProcesses, 128), (OneEach, 128)] {
        let name = format!("{}, {} clients: TPS against 1 packet", mode.name(), count(clients));
        figures.extend(results.ratio(mode, Packet, clients, more_tps).map(|ratio| (name, ratio)));
    }
    figures
}

pub fn table(results: &Results) -> Table {
    let mut table = Table::new(["figure", "factor (min–max)"]);
    for (name, ratio) in figures(results) {
        table.row([name, ratio.text()]);
    }
    table
}
