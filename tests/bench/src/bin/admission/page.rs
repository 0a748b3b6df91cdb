//! The results for the page.

use muster_bench::report::Table;

use crate::Results;
use crate::figures::RATE;
use crate::mode::Mode;

/// Has the grants a second at one delay. The other cells are in the JSON file.
pub fn page(results: &Results, around: &[String], delay: u64, callers: &[usize]) -> String {
    let mut rates = Table::new(std::iter::once("callers").chain(Mode::ALL.map(Mode::name)));
    for callers in callers {
        let cells = Mode::ALL.map(|mode| RATE.spread(results.cells(delay, *callers, mode)).map_or("—".to_owned(), |all| all.text()));
        rates.row(std::iter::once(callers.to_string()).chain(cells));
    }
    format!("- {}\n\nGrants a second, with {delay} ms added to each trip:\n\n{}\n", around.join("\n- "), rates.text())
}
