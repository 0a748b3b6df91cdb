//! The results for the page.

use muster_bench::numbers::{count, short};
use muster_bench::report::Table;

use crate::mode::Mode;
use crate::results::{Results, more_tps};

/// The machine of the run.
pub struct Surroundings {
    pub date: String,
    pub machine: String,
    pub database: String,
    pub commits: String,
    pub acknowledgements: String,
}

pub fn page(results: &Results, around: &Surroundings) -> String {
    let facts = [&around.date, &around.machine, &around.database, &around.commits, &around.acknowledgements];
    let mut facts: String = facts.into_iter().map(|fact| format!("- {fact}\n")).collect();
    facts += &format!("- {} rounds, {} cells void\n", results.rounds.len(), results.void);
    format!("{facts}\n{}\n", rates(results).text())
}

fn rates(results: &Results) -> Table {
    let mut table = Table::new(["clients"].into_iter().chain(Mode::ALL.map(Mode::name)));
    for clients in results.clients() {
        let modes = Mode::ALL.map(|mode| {
            let Some(spread) = results.spread(mode, clients, |cell| cell.tps) else { return "—".to_owned() };
            match results.ratio(mode, Mode::Trips, clients, more_tps) {
                Some(factor) if mode != Mode::Trips => format!("{} ({}×)", short(spread.median), short(factor.median)),
                _ => short(spread.median),
            }
        });
        table.row([count(clients)].into_iter().chain(modes));
    }
    table
}
