//! Small parts of the sentences for operators.

use api::ops::Outcome;

use super::repository::is_in_checkout;
use crate::screen::Screen;

/// `1 request`, `2 accesses`
pub fn counted(count: usize, noun: &str) -> String {
    match noun.strip_suffix('y') {
        _ if count == 1 => format!("1 {noun}"),
        Some(stem) => format!("{count} {stem}ies"),
        None if noun.ends_with(['s', 'h']) => format!("{count} {noun}es"),
        None => format!("{count} {noun}s"),
    }
}

/// The form of a word that fits the count.
pub fn form<'w>(count: usize, one: &'w str, several: &'w str) -> &'w str {
    if count == 1 { one } else { several }
}

/// `` `default`, `eu` ``
pub fn quoted(names: &[String]) -> String {
    names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
}

/// The option that names this partition, with a blank before it. Outside a checkout, the partition `default` needs none.
pub fn partition_option(partition: &str) -> String {
    if partition == "default" && !is_in_checkout() { String::new() } else { format!(" --partition {partition}") }
}

/// The first sentence after an order: `done`, `would` after "The command would", or `already`.
pub fn result(outcome: Outcome, done: String, would: String, already: String) -> String {
    match outcome {
        Outcome::DryRun => format!("Nothing was changed. The command would {would}"),
        Outcome::Already => already,
        Outcome::Done | Outcome::Refused | Outcome::Unknown => done,
    }
}

/// Prints each sentence of a list after the same words.
pub fn sentences(start: &str, list: &[String], screen: &Screen) {
    list.iter().for_each(|sentence| screen.say(&format!("{start}: {sentence}")));
}

/// A sentence about a list. A program that reads the list does not get it.
pub fn beside_list(sentence: &str, screen: &Screen) {
    if screen.is_terminal() { screen.say(sentence) } else { screen.progress(sentence) }
}

pub fn ended_proposals(ids: &[String], outcome: Outcome, screen: &Screen) {
    let ends = if outcome == Outcome::DryRun { "would end" } else { "has ended" };
    ids.iter().for_each(|id| screen.say(&format!("The open proposal {} {ends}.", screen.id(id))));
}

/// Warns that the rules of these partitions still name a person.
pub fn named_in_rules(partitions: &[String], screen: &Screen) {
    for partition in partitions {
        let file = model::rules::FILE;
        screen.say(&format!("Warning: {file} of the partition {partition} names the person. Remove the name with a commit."));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_written_for_people() {
        let all = [counted(1, "access"), counted(0, "access"), counted(2, "batch"), counted(2, "entry"), counted(2, "row")];
        assert_eq!(all, ["1 access", "0 accesses", "2 batches", "2 entries", "2 rows"]);
    }
}
