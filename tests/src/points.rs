//! The number of statements of each command, as the fault sweep counts them, and the results of long runs.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::catalog::Command;
use crate::reviewed::{assert_reviewed, reviewed};

const REVIEWED: &str = "tests/points.txt";
static POINTS: LazyLock<String> = LazyLock::new(|| reviewed(REVIEWED));
/// At each statement: five faults of the network, and a pause.
const FAULTS_AT_A_STATEMENT: u32 = 6;
/// Besides the statements of a command: seven at its COMMIT, and one reset in the middle.
const FAULTS_BESIDES: u32 = FAULTS_AT_A_STATEMENT + 2;
/// At each statement of a transaction that refuses: only the five faults.
const FAULTS_AT_A_REFUSAL: u32 = 5;
/// Besides the statements of a command: a death before COMMIT, and one after it.
const DEATHS_BESIDES: u32 = 2;

/// Number of statements of a command in the state in which it does the most work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Points {
    pub statements: u32,
    /// Statements of the refusal that another runner gets for the same command afterwards; 0 if there is no refusal.
    pub refusal: u32,
}

/// `None` if the file has no line for it.
pub fn points(command: Command) -> Option<Points> {
    let name = format!("{command:?} ");
    let (statements, refusal) = POINTS.lines().find_map(|line| line.strip_prefix(&name))?.split_once(' ').expect("two numbers");
    let number = |text: &str| text.parse().expect("a number");
    Some(Points { statements: number(statements), refusal: number(refusal) })
}

/// Asserts that tests/points.txt has this line for the command.
///
/// # Panics
/// When it has another line, or none.
pub fn assert_points(command: Command, counted: Points) {
    assert_reviewed(REVIEWED, |text| {
        let mut lines: BTreeMap<&str, String> = text.lines().filter_map(|line| Some((line.split(' ').next()?, line.to_owned()))).collect();
        let names: Vec<String> = Command::ALL.iter().map(|one| format!("{one:?}")).collect();
        lines.retain(|name, _| names.iter().any(|known| known == name));
        let name = format!("{command:?}");
        lines.insert(&name, format!("{name} {} {}", counted.statements, counted.refusal));
        lines.into_values().map(|line| line + "\n").collect()
    });
}

/// Prints the result of a long run, and stores it in `.muster/NAME.txt` for `make`.
///
/// # Panics
/// When it cannot be written.
pub fn tell_verdict(name: &str, verdict: &str) {
    println!("counted: {name}: {verdict}");
    let path = local::places::muster().expect("a folder of our own").join(format!("{name}.txt"));
    std::fs::write(path, format!("{name}: {verdict}\n")).expect("a line can be written");
}

/// Number of tries at all points of some commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Totals {
    pub faults: u32,
    pub faults_of_refusals: u32,
    pub deaths: u32,
    /// For each ordered pair with one of these commands: the second runs before each statement and before the COMMIT of the first.
    pub interleavings: u32,
}

pub fn totals(chosen: &[Command]) -> Totals {
    let all: Vec<Points> = chosen.iter().copied().filter_map(points).collect();
    let statements = all.iter().map(|one| one.statements).sum::<u32>();
    let refusals = all.iter().map(|one| one.refusal).sum::<u32>();
    let commands = all.len() as u32;
    let others = Command::ALL.iter().copied().filter(|one| !chosen.contains(one));
    let stops_of_others = others.filter_map(points).map(|one| one.statements + 1).sum::<u32>();
    Totals {
        faults: FAULTS_AT_A_STATEMENT * statements + FAULTS_BESIDES * commands,
        faults_of_refusals: FAULTS_AT_A_REFUSAL * refusals,
        deaths: statements + DEATHS_BESIDES * commands,
        interleavings: (statements + commands) * Command::ALL.len() as u32 + stops_of_others * commands,
    }
}
