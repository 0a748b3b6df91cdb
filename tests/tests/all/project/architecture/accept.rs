//! Writes the table and the drawings of TRANSITIONS.md from the code, for `make accept`.

use std::collections::{BTreeMap, BTreeSet};

use muster_tests::statements::Statement;

use super::document::{self, NOTHING, Row};
use super::map::Transitions;
use super::{Edge, edge, statements};

/// Rows and arrows of existing transitions keep their text. Those of removed transitions are deleted, and new ones are added.
pub fn accepted(text: &str, seen: &Transitions) -> String {
    let known: Vec<(&str, Row)> = document::rows(text).map(|line| (line, document::row(line))).collect();
    let wordings: BTreeMap<&str, &str> =
        known.iter().filter_map(|(line, row)| Some((row.statement.as_str(), line.trim_end_matches(" |").split_once("`: ")?.1))).collect();
    let all = statements::all();
    let mut text = text.to_owned();
    for machine in ["batch", "operation", "binding"] {
        let of_machine = || known.iter().filter(|(_, row)| row.machine == machine);
        let written: BTreeSet<Edge> = of_machine().map(|(_, row)| edge(row)).collect();
        let new = seen.iter().filter(|(edge, _)| edge.0 == machine && !written.contains(*edge));
        let new: String = new.map(|(edge, by)| new_row(edge, guard(edge, by, &all), &wordings)).collect();
        for (line, row) in of_machine() {
            match seen.get(&edge(row)) {
                None => text = text.replacen(&format!("{line}\n"), "", 1),
                Some(by) if !by.contains(&row.statement) => {
                    text = text.replacen(&format!("{line}\n"), &new_row(&edge(row), guard(&edge(row), by, &all), &wordings), 1);
                }
                Some(_) => {}
            }
        }
        let last =
            document::rows(&text).filter(|line| line.starts_with(&format!("| {machine} |"))).last().expect("a row is left").to_owned();
        text = text.replacen(&format!("{last}\n"), &format!("{last}\n{new}"), 1);
        text = drawn(&text, machine, seen);
    }
    text
}

/// The statement that wrote the state.
fn guard<'s>(edge: &Edge, by: &BTreeSet<String>, all: &'s [Statement]) -> &'s Statement {
    let (machine, from, ..) = edge;
    let inserts = |one: &Statement| one.sql.contains("*/ INSERT ") == (from == NOTHING);
    let mut writing = all.iter().filter(|one| by.contains(&one.name) && statements::machine(one) == Some(machine) && inserts(one));
    writing.next().unwrap_or_else(|| panic!("no statement that writes a state makes {edge:?}: {by:?}"))
}

/// The guard's text from another row with the same statement, else from its SQL.
fn new_row((machine, from, to, transaction): &Edge, guard: &Statement, wordings: &BTreeMap<&str, &str>) -> String {
    let condition = guard.sql.rsplit_once(" WHERE ").map_or("the key is new", |(_, condition)| condition);
    let condition = condition.split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|");
    let words = wordings.get(guard.name.as_str()).map_or(condition, |words| (*words).to_owned());
    format!("| {machine} | {from} | {to} | `{transaction}` | `{}`: {words} |\n", guard.name)
}

fn drawn(text: &str, machine: &str, seen: &Transitions) -> String {
    let made: BTreeMap<(&str, &str), &str> = seen
        .keys()
        .filter(|edge| edge.0 == machine)
        .map(|(_, from, to, transaction)| ((from.as_str(), to.as_str()), transaction.as_str()))
        .collect();
    let drawn = document::drawn_in(text, machine);
    let (before, rest) = text.split_once(&format!("\n### {machine}\n")).expect("a heading");
    let (head, rest) = rest.split_once("stateDiagram-v2\n").expect("a drawing");
    let (arrows, after) = rest.split_once("```").expect("the end of a drawing");
    let is_made = |line: &&str| {
        let ends = document::arrow(line);
        ends.is_none_or(|(from, to)| to == "[*]" || made.contains_key(&(from, to)))
    };
    let (ends, kept): (Vec<&str>, Vec<&str>) = arrows.lines().filter(is_made).partition(|line| line.trim_end().ends_with("--> [*]"));
    let new = made.iter().filter(|((from, to), _)| !drawn.contains(&((*from).to_owned(), (*to).to_owned())));
    let new = new.map(|((from, to), transaction)| format!("    {} --> {to}: {transaction}", if *from == NOTHING { "[*]" } else { from }));
    let lines: String =
        kept.into_iter().map(str::to_owned).chain(new).chain(ends.into_iter().map(str::to_owned)).map(|line| line + "\n").collect();
    format!("{before}\n### {machine}\n{head}stateDiagram-v2\n{lines}```{after}")
}
