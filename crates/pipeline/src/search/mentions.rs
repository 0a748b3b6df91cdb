//! Finds the mentions of a person in one file, and decides which of them may give an access.

use std::collections::BTreeSet;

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
        // The lock-out ends the rights that the rules give.
        let is_data = FileKind::of(path) == FileKind::Data && path != shared::rules::FILE;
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
    let names = names.beside(reading.entries.iter().map(|entry| &entry.access.subject).chain(&reading.targets));
    let mut mentions = all(path, text, &names);
    if !removals.is_empty() {
        let after = edits::apply(path, Some(text), &removals).text.unwrap_or_default();
        let staying: BTreeSet<String> = after.lines().filter(|line| names.are_in(line)).map(start_of).collect();
        mentions.retain(|mention| mention.line == 0 || staying.contains(&mention.text));
    }
    let is_unexplained = names.are_in(&places.words_beside(path, text, &names.folded));
    for mention in &mut mentions {
        mention.may_give_access &= if mention.line == 0 { !places.is_own_file(path, &names.folded) } else { is_unexplained };
    }
    mentions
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
