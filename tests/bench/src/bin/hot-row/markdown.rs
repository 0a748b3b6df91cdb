//! The run as a page: first the document's two tables, then everything that explains them.

use muster_bench::numbers::{Spread, count, short};
use muster_bench::profile::{self, Profile};
use muster_bench::report::Table;

use crate::cell::Cell;
use crate::figures;
use crate::mode::Mode;
use crate::results::{Results, less_waiting, more_tps};

/// The machine of the run, and the measurements besides the cells.
pub struct Surroundings {
    pub date: String,
    pub machine: String,
    pub database: String,
    pub commits: String,
    pub acknowledgements: String,
    pub profiles: Vec<(String, Profile)>,
    pub open_loop: Option<(f64, Vec<(u32, Cell)>)>,
}

/// TPS ratio and P95 reduction that TXSQL's documentation reports for its own engine.
const DOCUMENT: [(usize, f64, f64); 5] = [(8, 1.0, 1.0), (32, 10.5, 9.5), (128, 24.1, 21.4), (512, 23.1, 23.4), (1_024, 23.5, 24.7)];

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

pub fn page(results: &Results, around: &Surroundings) -> String {
    let mut page = INTRODUCTION.to_owned();
    let mut section = |title: &str, text: &str| page += &format!("\n## {title}\n\n{text}");
    let facts = [&around.date, &around.machine, &around.database, &around.commits, &around.acknowledgements];
    let mut facts: String = facts.into_iter().map(|fact| format!("- {fact}\n")).collect();
    facts += &format!("- {} rounds, {} cells void\n", results.rounds.len(), results.void);
    section("This run", &facts);
    section("Results", &format!("{}\n{LIMITS}", figures::table(results).text()));
    section("Operations per second", &side_by_side(results, |cell| cell.tps, more_tps, |(_, tps, _)| tps).text());
    let p95 = side_by_side(results, |cell| cell.p95_ms, less_waiting, |(_, _, p95)| p95).text();
    section(
        "95th percentile of the latency, ms",
        &format!("{p95}\nThe factor says how many times shorter it is.\n\n![Both as a chart](hot-row.svg)\n"),
    );
    section("Each cell", &details(results).text());
    section("Processor time of the source for each statement, in µs", &profile::table(&around.profiles).text());
    section(
        "Delay of the replica",
        &format!("{}\nMilliseconds after the end of a cell until the replica has applied all of it.\n", delays(results).text()),
    );
    if let Some((peak, steps)) = &around.open_loop {
        section("Operations that arrive at random times", &open_loop(*peak, steps));
    }
    page
}

fn side_by_side(
    results: &Results,
    value: impl Fn(&Cell) -> f64 + Copy,
    ratio: impl Fn(&Cell, &Cell) -> f64 + Copy,
    of_document: impl Fn((usize, f64, f64)) -> f64,
) -> Table {
    let mut table = Table::new(["clients"].into_iter().chain(Mode::ALL.map(Mode::name)).chain(["TXSQL's own, by its document"]));
    for clients in results.clients() {
        let modes = Mode::ALL.map(|mode| {
            let Some(spread) = results.spread(mode, clients, value) else { return "—".to_owned() };
            match results.ratio(mode, Mode::Trips, clients, ratio) {
                Some(factor) if mode != Mode::Trips => format!("{} ({}×)", short(spread.median), short(factor.median)),
                _ => short(spread.median),
            }
        });
        let document = DOCUMENT.into_iter().find(|(its_clients, ..)| *its_clients == clients).map(&of_document);
        let document = document.map_or("—".to_owned(), |factor| format!("{}×", short(factor)));
        table.row([count(clients)].into_iter().chain(modes).chain([document]));
    }
    table
}

fn details(results: &Results) -> Table {
    let mut table = Table::new([
        "clients, mode",
        "processes",
        "TPS (min–max)",
        "p50 ms",
        "p95 ms (min–max)",
        "p99 ms",
        "max ms",
        "group",
        "statements/op",
        "server µs/op",
        "client µs/op",
        "errors",
        "retries",
    ]);
    for (clients, mode) in results.clients().into_iter().flat_map(|clients| Mode::ALL.map(|mode| (clients, mode))) {
        let median = |value: &dyn Fn(&Cell) -> Option<f64>| {
            let spread = Spread::of(results.cells(mode, clients).filter_map(value));
            spread.map_or("—".to_owned(), |spread| short(spread.median))
        };
        let range = |value: fn(&Cell) -> f64| results.spread(mode, clients, value).map_or("—".to_owned(), |spread| spread.text());
        let sum = |value: fn(&Cell) -> u64| results.cells(mode, clients).map(value).sum::<u64>().to_string();
        table.row([
            format!("{}, {}", count(clients), mode.name()),
            mode.processes(clients).to_string(),
            range(|cell| cell.tps),
            median(&|cell| Some(cell.p50_ms)),
            range(|cell| cell.p95_ms),
            median(&|cell| Some(cell.p99_ms)),
            median(&|cell| Some(cell.max_ms)),
            median(&|cell| Some(cell.group)),
            median(&|cell| Some(cell.statements)),
            median(&|cell| cell.server_us),
            median(&|cell| Some(cell.client_us)),
            sum(|cell| cell.errors),
            sum(|cell| cell.retries),
        ]);
    }
    table
}

fn delays(results: &Results) -> Table {
    let mut table = Table::new(["clients"].into_iter().chain(Mode::ALL.map(Mode::name)));
    for clients in results.clients() {
        let delays =
            Mode::ALL.map(|mode| results.spread(mode, clients, |cell| cell.lag_ms).map_or("—".to_owned(), |spread| spread.text()));
        table.row([count(clients)].into_iter().chain(delays));
    }
    table
}

fn open_loop(peak: f64, steps: &[(u32, Cell)]) -> String {
    let mut table =
        Table::new(["of the peak", "TPS", "p50 ms", "p95 ms", "p99 ms", "longest wait ms", "longest silence ms", "wait / silence"]);
    for (percent, cell) in steps {
        let times =
            [cell.tps, cell.p50_ms, cell.p95_ms, cell.p99_ms, cell.max_ms, cell.longest_silence_ms, cell.max_ms / cell.longest_silence_ms];
        table.row([format!("{percent} %")].into_iter().chain(times.map(short)));
    }
    format!(
        "One process, merged; operations arrive at a share of the peak of {} TPS, whether or not earlier ones were answered.\n\
         A latency counts from the moment at which the operation was due. *Silence* is a time in which operations waited and none was answered:\n\
         one group's transaction. An operation waits for the group under way and then for its own, so the longest wait is at most twice the longest\n\
         silence; an operation that the groups had skipped would wait much longer.\n\n{}",
        short(peak),
        table.text()
    )
}
