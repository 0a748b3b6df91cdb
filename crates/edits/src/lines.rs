//! Plain lists: one entry on each line, with comments and blank lines between the entries.

use serde_json::Value;

use crate::layout::Dialect;
use crate::rewrite::{Change, Parent, Writer};
use crate::tree::{Id, Kind, NodeSpan, Shape, Tree};
use crate::unfit::Unfit;
use crate::{Cause, Format};

pub(crate) struct Lines;

pub(crate) fn read(text: &str) -> Result<Tree, String> {
    let mut tree = Tree::default();
    let mut items = Vec::new();
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        let end = start + line.trim_end_matches(['\r', '\n']).len();
        let found = entry(line);
        if !found.is_empty() {
            let place = NodeSpan { mark: start, after: start, start, end, shape: Shape::Plain };
            items.push(tree.add(Kind::Text(found.to_owned()), Some(place)));
        }
        start += line.len();
    }
    let whole = NodeSpan { end: text.len(), shape: Shape::Lines, ..NodeSpan::default() };
    let root = tree.add(Kind::List(items), Some(whole));
    tree.documents.push(root);
    Ok(tree)
}

/// The entry on a line, without its comment; empty if the line has none.
fn entry(line: &str) -> &str {
    let line = line.trim();
    let comment = line.char_indices().find(|(at, c)| *c == '#' && (*at == 0 || line[..*at].ends_with([' ', '\t'])));
    comment.map_or(line, |(at, _)| &line[..at]).trim_end()
}

/// The first line of a table, if it looks like column names: it has no address, no digit, and no value that a line below repeats.
pub(crate) fn heading(tree: &Tree) -> Option<Id> {
    let (first, others) = tree.items(*tree.documents.first()?).split_first()?;
    let fields = |line: &Id| tree.text(*line).unwrap_or_default().split([',', ';', '\t']).map(str::trim);
    let is_repeated = others.iter().any(|line| fields(line).zip(fields(first)).any(|(a, b)| a == b));
    (!is_repeated && !tree.text(*first)?.contains(|c: char| c == '@' || c.is_ascii_digit())).then_some(*first)
}

impl Writer for Lines {
    fn dialect(&self) -> Dialect {
        let bare = |text: &str, _| text.to_owned();
        Dialect { format: Format::Lines, text: bare, key: bare, needs_quotes: |_| false, key_needs_quotes: |_| false }
    }

    fn entries(&self, change: &mut Change<'_>, _: Option<Parent>, id: Id) -> Result<(), Cause> {
        let source = change.source;
        let old = change.old_entries(id);
        for gone in old.iter().filter(|entry| entry.gone) {
            change.splice.cut_lines(source, gone.start..gone.end);
        }
        let first = old.iter().find(|entry| !entry.gone);
        for group in change.added(id) {
            let at = match (group.after, first) {
                (None, Some(first)) => change.above(first),
                // New entries go directly after an entry, so that the text behind the list stays behind it.
                (after, _) => after.map(|at| &old[at]).or(old.last()).map_or(source.text.len(), |last| source.next_line(last.end)),
            };
            let lines: Vec<&str> = group.entries.iter().filter_map(|new| change.tree.text(new.value)).collect();
            change.splice.put_lines(at, lines.join(source.line_end));
        }
        Ok(())
    }

    fn value(&self, _: &mut Change<'_>, _: Option<Parent>, _: Id, _: Id) -> Result<(), Cause> {
        Err(Cause::WrongType { expected: "a map", found: "a list" })
    }
}

/// Refuses a value that would not be read back as one entry.
pub(crate) fn check(value: &Value) -> Result<(), Cause> {
    match value {
        Value::String(text) if !text.is_empty() && entry(text) == text && !text.contains(char::is_control) => Ok(()),
        _ => Err(Unfit::InvalidLine.of(value.clone())),
    }
}
