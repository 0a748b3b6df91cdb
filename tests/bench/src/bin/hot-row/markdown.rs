//! The run as a page: its result, its plot, its method and its limits.

use muster_bench::numbers::{count, short};
use muster_bench::report::Table;

use crate::figures;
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

/// The TPS ratio that TXSQL's documentation reports for its own engine, by the number of clients.
const DOCUMENT: [(usize, f64); 5] = [(8, 1.0), (32, 10.5), (128, 24.1), (512, 23.1), (1_024, 23.5)];

const INTRODUCTION: &str = "\
# Operations on one popular row, merged and plain

Written by `make bench-hot-row`. Each client decreases the same counter by one, again and again, in a transaction of four statements: `BEGIN`; an
`UPDATE` of the row by its primary key, with the lower bound in its `WHERE`; an `INSERT` of the operation's log row; `COMMIT`.
The clients are built with the profile of `make package`.

- *naive, 4 trips*: each client has a connection, and sends one statement a trip.
- *naive, 1 packet*: the same, with all four statements in one packet.
- *merged, one process*: all clients share one process and call `shared::hot_row`, which writes the same rows.
- *merged, 4 processes*: the clients are divided among four processes.
- *merged, one operation per process*: as with sandboxes that serve one request at a time. Up to 128 clients have a process each. More clients share
  128 processes, and each client has its own `Counters` with one connection.

For each number of clients, the modes are measured one after the other, for one second each, in several rounds. The tables show medians. A ratio compares a mode with
`naive, 4 trips` of the same round. After each measurement (a *cell*), SQL statements compare the value of the counter, the sum of its log, the sequence numbers and
the number of answered operations. A cell is void if they do not agree, or if a commit did not wait for the replica.
";

const LIMITS: &str = "\
The factors grow with the time of a commit, because a group needs only one. [HOT_ROW.md](../HOT_ROW.md) explains the limits.
";

const OTHER_CELLS: &str = "\
![Operations per second, and the 95th percentile of the latency](hot-row.svg)

[hot-row.json](hot-row.json) has all cells with their latencies, the source's processor time for each statement, and operations that arrive at random times.
";

pub fn page(results: &Results, around: &Surroundings) -> String {
    let mut page = INTRODUCTION.to_owned();
    let mut section = |title: &str, text: &str| page += &format!("\n## {title}\n\n{text}");
    let facts = [&around.date, &around.machine, &around.database, &around.commits, &around.acknowledgements];
    let mut facts: String = facts.into_iter().map(|fact| format!("- {fact}\n")).collect();
    facts += &format!("- {} rounds, {} cells void\n", results.rounds.len(), results.void);
    section("This run", &facts);
    section("Results", &format!("{}\n{LIMITS}", figures::table(results).text()));
    section("Operations per second", &format!("{}\n{OTHER_CELLS}", rates(results).text()));
    page
}

fn rates(results: &Results) -> Table {
    let mut table = Table::new(["clients"].into_iter().chain(Mode::ALL.map(Mode::name)).chain(["TXSQL's own, by its document"]));
    for clients in results.clients() {
        let modes = Mode::ALL.map(|mode| {
            let Some(spread) = results.spread(mode, clients, |cell| cell.tps) else { return "—".to_owned() };
            match results.ratio(mode, Mode::Trips, clients, more_tps) {
                Some(factor) if mode != Mode::Trips => format!("{} ({}×)", short(spread.median), short(factor.median)),
                _ => short(spread.median),
            }
        });
        let document = DOCUMENT.into_iter().find(|(its_clients, _)| *its_clients == clients);
        let document = document.map_or("—".to_owned(), |(_, factor)| format!("{}×", short(factor)));
        table.row([count(clients)].into_iter().chain(modes).chain([document]));
    }
    table
}
