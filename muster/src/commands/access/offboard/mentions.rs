//! Prints the lines and paths that name a person, and that Muster does not edit.

use std::collections::BTreeSet;

use api::ops::persons::{Mention, Offboarded, ProbableEntry};

use super::{in_partition, section};
use crate::commands::base::shell::quoted;
use crate::screen::Screen;

/// The lines that are printed of a list that does not change the exit code.
const LINES_MAX: usize = 20;

pub fn show(found: &Offboarded, subject: &str, screen: &Screen) {
    let unexplained: BTreeSet<&String> = found.unexplained.iter().collect();
    let (open, harmless): (Vec<&Mention>, Vec<&Mention>) = found.mentions.iter().partition(|one| unexplained.contains(&one.location()));

    short_section("These mentions give no access, and can stay:", harmless.into_iter().map(line).collect(), screen);

    // A long answer has some mentions only as their location, or as a number.
    let listed: BTreeSet<String> = open.iter().map(|one| one.location()).collect();
    let unlisted = found.unexplained.iter().filter(|location| !listed.contains(*location)).cloned();
    section(&format!("These mentions may give {subject} access:"), open.into_iter().map(line).chain(unlisted), screen);
    if !found.unexplained.is_empty() {
        screen.say("Remove each with a commit, or add a place for its list. If it is another name of the person, offboard that name too.");
        screen.say("If it is the person's own record, delete the record, or all in it but the name and the empty lists of the places.");
        screen.say("If a whole file gives no access, list it under `no_access` in the places.");
    }
}

pub fn show_probable(found: &Offboarded, subject: &str, screen: &Screen) {
    let line = |ProbableEntry { entry, .. }: &ProbableEntry| {
        in_partition(&entry.partition, format!("{} (target {})", entry.path, entry.target_key))
    };
    for name in found.probable.iter().map(|one| &one.name).collect::<BTreeSet<_>>() {
        let entries = found.probable.iter().filter(|one| one.name == *name).map(line);
        section(&format!("{name} is probably a login of {subject}. It is not linked, so these entries stay:"), entries, screen);
        screen.say(&format!("If it is this person, run `muster link {subject} {name} -m REASON`, and offboard again."));
        screen.say(&format!("If it is another person, offboard again with `--not {name}`."));
    }
}

pub fn show_similar(found: &Offboarded, subject: &str, screen: &Screen) {
    if found.similar.is_empty() {
        return;
    }
    let commands = found.similar.iter().map(|name| format!("muster offboard {} -m REASON", quoted(name)));
    section(&format!("{subject} is unknown, but a similar name has access. If you meant that one, run:"), commands, screen);
    let others: Vec<String> = found.similar.iter().map(|name| format!("--not {}", quoted(name))).collect();
    screen.say(&format!("If {subject} is another person, run:\n  muster offboard {} {} -m REASON", quoted(subject), others.join(" ")));
}

fn short_section(heading: &str, mut lines: Vec<String>, screen: &Screen) {
    if lines.len() > LINES_MAX {
        let more = lines.len() - LINES_MAX;
        lines.truncate(LINES_MAX);
        lines.push(format!("and {more} more; --json lists them"));
    }
    section(heading, lines.into_iter(), screen);
}

fn line(mention: &Mention) -> String {
    let Mention { partition, path, line, text, .. } = mention;
    in_partition(partition, if *line == 0 { format!("{path}: the name is in the path") } else { format!("{path}:{line}: {text}") })
}
