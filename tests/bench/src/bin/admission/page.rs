//! The result page.

use muster_bench::report::Table;

use crate::Results;
use crate::figures::RATE;
use crate::mode::Mode;

const INTRODUCTION: &str = "\
# Grants of one popular target

Written by `make bench-admission`. Callers ask for access to the same target, which has a capacity, through the real handler of the
API. Each grant is for a new subject, and the partition is busy and has no rules. All callers have one principal.
A caller asks again as soon as it is answered. Muster's code is built with the profile of `make package`.
A proxy adds a delay to each round trip to the database. The *source* is the primary MySQL server, and a *cell* is one mode with one number of callers.

- *one request a process*: each caller has a process, as with sandboxes that serve one request at a time
- *one process*, *four processes*: the callers share them
- *one call with all*: `POST /requests/batch` with as many requests as there are callers
- *plain transaction*: takes the seat, then writes the same rows, with one statement in each trip; 13 trips
- *one-row INSERT*: one row of one column on autocommit, without the target

Each value is the median of the rounds, with their range in brackets. A factor compares two cells of the same
round. If a figure covers several cells, the worst one counts. For P95, the factor says how many times shorter it is.
*POST to MERGED* comes from a separate run, `make bench-landing`. It is the median of five requests to `muster serve` with the GitLab stand-in; its
baseline is the pipeline's own time.
";

const LIMITS: &str = "\
The factors grow with the time of a commit and of a trip, because a group needs them only once. They shrink with few cores: here the source,
the replica and the callers share them. [SCALING.md](../reference/SCALING.md#what-limits-admissions) explains the limits.

The factors also vary between runs. To compare two versions, run them in turn on one machine.
";

const OTHER_CELLS: &str = "\
[admission.json](admission.json) has all cells with their latencies, and the source's processor time for each statement.
";

/// Has the grants a second at one delay. The other cells are in the JSON file.
pub fn page(results: &Results, figures: &Table, around: &[String], delay: u64, callers: &[usize]) -> String {
    let mut text = format!("{INTRODUCTION}\n");
    for line in around {
        text += &format!("- {line}\n");
    }
    text += &format!("\n## Results\n\n{}\n{LIMITS}", figures.text());

    let mut rates = Table::new(std::iter::once("callers").chain(Mode::ALL.map(Mode::name)));
    for callers in callers {
        let cells = Mode::ALL.map(|mode| RATE.spread(results.cells(delay, *callers, mode)).map_or("—".to_owned(), |all| all.text()));
        rates.row(std::iter::once(callers.to_string()).chain(cells));
    }
    text + &format!("\n## Grants a second, {delay} ms added to each trip\n\n{}\n{OTHER_CELLS}", rates.text())
}
