//! Prints the lines and paths that name a person, and that Muster does not edit.

use std::collections::BTreeSet;

use shared::answers::ops::persons::{Mention, Offboarded};

use super::{section, without_default};
use crate::screen::Screen;

/// Mentions without an access that are printed.
const HARMLESS_MAX: usize = 20;

pub fn show(found: &Offboarded, subject: &str, screen: &Screen) {
    let unexplained: BTreeSet<&String> = found.unexplained.iter().collect();
    let (open, harmless): (Vec<&Mention>, Vec<&Mention>) = found.mentions.iter().partition(|one| unexplained.contains(&one.location()));

    let mut lines: Vec<String> = harmless.iter().copied().take(HARMLESS_MAX).map(line).collect();
    if harmless.len() > HARMLESS_MAX {
        lines.push(format!("and {} more; --json lists them", harmless.len() - HARMLESS_MAX));
    }
    section("These mentions give no access, and can stay:", lines.into_iter(), screen);

    // A long answer has some mentions only as their location, or as a number.
    let listed: BTreeSet<String> = open.iter().map(|one| one.location()).collect();
    let unlisted = found.unexplained.iter().filter(|location| !listed.contains(*location)).map(|location| without_default(location));
    section(&format!("These mentions may give {subject} access:"), open.into_iter().map(line).chain(unlisted), screen);
    if !found.unexplained.is_empty() {
        screen.say("Remove each with a commit, or add a place for its list. If it is another name of the person, offboard that name too.");
        screen.say("If a whole file gives no access, list it under `no_access` in the places.");
    }
}

fn line(mention: &Mention) -> String {
    without_default(&match mention.line {
        0 => format!("partition {}: {}: the name is in the path", mention.partition, mention.path),
        _ => format!("{}: {}", mention.location(), mention.text),
    })
}
