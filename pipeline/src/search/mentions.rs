//! Finds the mentions of a person in one file, and decides which of them may give an access.

use std::collections::BTreeSet;

use model::paths::{PLACES_FILE, file_name};
use places::{Entry, FileKind, Places, without_comments};

use super::Names;

const TEXT_CHARS_MAX: usize = 120;

/// A line or a path that names a person, and is not an entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mention {
    pub path: String,
    /// Counted from 1. 0: the name is in the path.
    pub line: usize,
    /// The start of the line.
    pub text: String,
    /// It is in data or configuration, outside of a comment, and the places do not explain it.
    pub may_give_access: bool,
}

/// The mentions that stay when the person's entries are removed. `places`: those that read this file.
pub(super) fn of(path: &str, text: &str, places: Option<&Places>, names: &Names) -> Vec<Mention> {
    let Some(places) = places else {
        // The lock-out ends the rights that the rules give, and the file of the places gives none.
        let is_of_muster = path == model::rules::FILE || file_name(path) == PLACES_FILE;
        let is_data = FileKind::of(path) == FileKind::Data && !is_of_muster;
        let mut mentions = all(path, text, names);
        mentions.iter_mut().for_each(|mention| mention.may_give_access &= is_data);
        return mentions;
    };
    let reading = places.read(path, text);
    let own = reading.entries.iter().filter(|entry| names.folded.contains(&edits::folded(&entry.access.subject)));
    let Some(removals) = own.map(|entry| Entry::removal(entry).map(|edit| vec![edit])).collect::<Option<Vec<_>>>() else {
        // The whole file is the access.
        return Vec::new();
    };
    let rest = places.rest_without(path, text, &names.folded);
    // The first way to read `billing-db-ann` gives the person `db-ann`, whose name must not hide `ann`.
    let names = if rest.is_ambiguous {
        names.alone()
    } else {
        names.beside(reading.entries.iter().map(|entry| &entry.access.subject).chain(&reading.targets))
    };
    let mut mentions = all(path, text, &names);
    if !removals.is_empty() {
        let after = edits::apply(path, Some(text), &removals).text.unwrap_or_default();
        let staying = staying_lines(text, &after, &names);
        mentions.retain(|mention| mention.line == 0 || staying.contains(&mention.line));
    }
    let is_unexplained = names.are_in(&rest.words);
    for mention in &mut mentions {
        mention.may_give_access &= if mention.line == 0 { !rest.is_bare_record } else { is_unexplained };
    }
    mentions
}

/// The numbers of the lines of `text` that still have the name in `after`, where the entries are removed.
fn staying_lines(text: &str, after: &str, names: &Names) -> BTreeSet<usize> {
    let named: Vec<(&str, usize)> = text.lines().map(str::trim).zip(1..).filter(|(line, _)| names.are_in(line)).collect();
    let mut staying = BTreeSet::new();
    for rest in after.lines().map(str::trim).filter(|line| names.are_in(line)) {
        let mut origins: Vec<&(&str, usize)> = named.iter().filter(|(line, _)| *line == rest).collect();
        if origins.is_empty() {
            origins.extend(named.iter().filter(|(line, _)| is_shortened(line, rest)));
        }
        if origins.is_empty() {
            origins.extend(&named);
        }
        staying.extend(origins.into_iter().map(|(_, number)| *number));
    }
    staying
}

/// Whether `rest` is the line without some of its characters.
fn is_shortened(line: &str, rest: &str) -> bool {
    let mut letters = line.chars();
    rest.chars().all(|wanted| letters.any(|letter| letter == wanted))
}

/// Each mention outside of a comment may give an access.
fn all(path: &str, text: &str, names: &Names) -> Vec<Mention> {
    let mut mentions = Vec::new();
    if names.are_in(path) {
        mentions.push(Mention { path: path.to_owned(), line: 0, text: String::new(), may_give_access: true });
    }
    for ((whole, data), line) in text.lines().zip(without_comments(path, text)).zip(1..) {
        if names.are_in(whole) {
            mentions.push(Mention { path: path.to_owned(), line, text: start_of(whole), may_give_access: names.are_in(data) });
        }
    }
    mentions
}

fn start_of(line: &str) -> String {
    line.trim().chars().take(TEXT_CHARS_MAX).collect()
}
