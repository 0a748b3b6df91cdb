//! Reads the tables and drawings of TRANSITIONS.md.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use muster_tests::reviewed::reviewed;

pub const FILE: &str = "tests/tests/all/project/architecture/TRANSITIONS.md";
static TEXT: LazyLock<String> = LazyLock::new(|| reviewed(FILE));
const HEAD: &str = "| machine | from | to | transaction | guard |";

/// The state of a row that does not exist yet.
pub const NOTHING: &str = "(none)";

/// One row of the table of transitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    pub machine: String,
    pub from: String,
    pub to: String,
    /// Name of the guarded transaction.
    pub transaction: String,
    /// Name of the SQL text whose WHERE is the guard.
    pub statement: String,
}

/// The table below [`HEAD`].
pub fn table() -> Vec<Row> {
    rows(&TEXT).map(row).collect()
}

/// The lines of the table, without its head.
pub fn rows(text: &str) -> impl Iterator<Item = &str> {
    let mut lines = text.lines().skip_while(|line| *line != HEAD).skip(1);
    assert_eq!(lines.next(), Some("|---|---|---|---|---|"), "the table of transitions is missing in TRANSITIONS.md");
    lines.take_while(|line| line.starts_with('|'))
}

pub fn row(line: &str) -> Row {
    let cells: Vec<&str> = line.trim_matches('|').split('|').map(str::trim).collect();
    let [machine, from, to, transaction, guard] = cells[..] else { panic!("not a row of five cells: {line}") };
    let code = |text: &str| text.split('`').nth(1).unwrap_or_else(|| panic!("nothing in back quotes in {text:?} of {line}")).to_owned();
    Row { machine: machine.to_owned(), from: from.to_owned(), to: to.to_owned(), transaction: code(transaction), statement: code(guard) }
}

/// Arrows of the state diagram after the heading `### MACHINE`, without its start and end.
pub fn drawn(machine: &str) -> BTreeSet<(String, String)> {
    drawn_in(&TEXT, machine)
}

pub fn drawn_in(text: &str, machine: &str) -> BTreeSet<(String, String)> {
    let heading = format!("### {machine}");
    let mut lines = text.lines().skip_while(|line| *line != heading).skip_while(|line| *line != "stateDiagram-v2").skip(1).peekable();
    assert!(lines.peek().is_some(), "TRANSITIONS.md draws no state diagram below {heading:?}");
    let arrows = lines.take_while(|line| *line != "```").filter_map(arrow).filter(|(_, to)| *to != "[*]");
    arrows.map(|(from, to)| (from.to_owned(), to.to_owned())).collect()
}

/// `    WAITING --> IN_BATCH: claim`
pub fn arrow(line: &str) -> Option<(&str, &str)> {
    let (from, to) = line.split(':').next()?.split_once("-->")?;
    let from = from.trim();
    Some((if from == "[*]" { NOTHING } else { from }, to.trim()))
}
