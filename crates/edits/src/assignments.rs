//! Writes lines with `key = value`, and the tables or blocks behind them, for TOML and HCL.

use crate::layout::{self, Line};
use crate::models::New;
use crate::rewrite::{Change, Entry, Group, Parent};
use crate::tree::{Id, Shape};
use crate::{Cause, brackets, comments};

pub(crate) fn key_needs_quotes(name: &str) -> bool {
    !name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-'))
}

/// Replaces the single value `old` with `new`.
pub(crate) fn replace(change: &mut Change<'_>, parent: Option<Parent>, old: Id, new: Id) -> Result<(), Cause> {
    if matches!(change.place(old).shape, Shape::Lines | Shape::Tables | Shape::Implied) {
        return Err(Cause::NotWritable { reason: "the place has a table or block with its own header".into() });
    }
    brackets::replace(change, parent, old, new);
    Ok(())
}

/// A line for each new pair. `before` is the text before each key: its indent, or the other parts of a dotted key.
pub(crate) fn lines(change: &Change<'_>, new: &[New], before: &str) -> String {
    let line = Line { indent: &before[..before.len() - before.trim_start().len()], is_own: true };
    new.iter().map(|new| format!("{before}{}", layout::entry(change, *new, line))).collect::<Vec<_>>().join(change.source.line_end)
}

/// Writes the removed entries of a table, a block or the whole file, and the `added` ones. New keys stay above the tables.
pub(crate) fn body(change: &mut Change<'_>, id: Id, added: &[Group]) -> Result<(), Cause> {
    let source = change.source;
    let entries = change.old_entries(id);
    for entry in entries.iter().filter(|entry| entry.gone) {
        if is_table(change, entry) {
            cut_table(change, entry.top, entry.end)
        } else {
            change.splice.cut_lines(source, entry.start..entry.end)
        }
    }
    let Some(last) = entries.iter().rfind(|entry| !is_table(change, entry)) else {
        let new: Vec<New> = added.iter().flat_map(|group| group.entries.iter().copied()).collect();
        return if new.is_empty() { Ok(()) } else { first_keys(change, id, &entries, &new) };
    };
    let first = entries.iter().find(|entry| !entry.gone && !is_table(change, entry));
    for group in added {
        let next = if group.after.is_none() { first } else { None };
        let beside = next.or(group.after.map(|at| &entries[at]).filter(|entry| !is_table(change, entry))).unwrap_or(last);
        let at = next.map_or(source.next_line(beside.end), |next| change.above(next));
        let text = lines(change, &group.entries, &source.text[source.line_start(beside.start)..beside.start]);
        change.splice.put_lines(at, text);
    }
    Ok(())
}

/// Writes new keys into a table, block or file that has none.
fn first_keys(change: &mut Change<'_>, id: Id, tables: &[Entry], new: &[New]) -> Result<(), Cause> {
    let source = change.source;
    let place = change.place(id);
    let first_table = tables.first().map(|entry| entry.start);
    if place.shape == Shape::Implied {
        let header = tables.first().and_then(|first| implied_header(change, first.key));
        let Some((at, header)) = header else {
            return Err(Cause::NotWritable { reason: "this table or block has no lines of its own".into() });
        };
        change.splice.put_lines(at, [header, lines(change, new, ""), String::new()].join(source.line_end));
    } else if place.after > place.start {
        let indent = source.indent_of(place.start) + if source.text[place.start..place.after].ends_with('{') { "  " } else { "" };
        change.splice.put_lines_after(source, place.after, lines(change, new, &indent));
    } else {
        // The root contains only tables: new keys go before the first one and its comments.
        let at = first_table.map_or(source.text.len(), |table| above_comments(change, table));
        let gap = if first_table.is_some() { source.line_end } else { "" };
        change.splice.put_lines(at, lines(change, new, "") + gap);
    }
    Ok(())
}

fn is_table(change: &Change<'_>, entry: &Entry) -> bool {
    matches!(change.place(entry.value).shape, Shape::Lines | Shape::Tables | Shape::Implied)
}

/// Removes a table with the blank lines behind it. At the end of the file, also removes the blank lines before it.
pub(crate) fn cut_table(change: &mut Change<'_>, start: usize, end: usize) {
    let source = change.source;
    let mut from = source.line_start(start);
    let mut to = source.next_line(end);
    while to < source.text.len() && source.is_blank(to, source.next_line(to)) {
        to = source.next_line(to);
    }
    while to == source.text.len() && from > 0 && source.is_blank(source.line_start(from - 1), from) {
        from = source.line_start(from - 1);
    }
    change.splice.cut(from..to);
}

/// Returns a header for a TOML table that exists only in the headers of its subtables, and the place for this header: above the first
/// subtable.
fn implied_header(change: &Change<'_>, first: Id) -> Option<(usize, String)> {
    let source = change.source;
    let key = change.place(first).start;
    let start = source.line_start(key);
    let outer = source.text[start..key].trim_start().strip_prefix('[')?.trim_start_matches('[').trim_end();
    Some((above_comments(change, start), format!("[{}]", outer.strip_suffix('.')?.trim_end())))
}

fn above_comments(change: &Change<'_>, at: usize) -> usize {
    let source = change.source;
    let start = source.line_start(at);
    comments::above(source, start, 0).last().unwrap_or(start)
}
