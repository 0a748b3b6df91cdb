//! Lists and maps with a line for each entry.

use super::emit;
use crate::rewrite::{Change, Entry, Group};
use crate::tree::{Id, Kind};

/// Removes the deleted entries of a list or map, and writes the new ones.
pub(super) fn rewrite(change: &mut Change<'_>, id: Id) {
    let entries = change.old_entries(id);
    let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return };
    let source = change.source;
    let indent = source.indent_of(last.start);
    let is_map = |id: Id| matches!(change.tree.nodes[id].kind, Kind::Map(_));
    // If blank lines separate all objects, a new object gets one, too.
    let is_spaced =
        entries.len() > 1 && entries[1..].iter().all(|entry| is_map(entry.value) && source.follows_blank_line(change.above(entry)));
    let gap = if is_spaced { source.line_end } else { "" };
    let between = format!("{}{gap}{indent}", source.line_end);
    let text = |group: &Group| group.entries.iter().map(|new| emit::entry(change, *new, indent.len())).collect::<Vec<_>>().join(&between);
    let added: Vec<_> = change.added(id).iter().map(|group| (group.after, text(group))).collect();
    let Some(next) = entries.iter().find(|entry| !entry.gone) else {
        return match added.first() {
            Some((_, new)) => replace_all(change, &entries, new),
            None => empty(change, id, &entries),
        };
    };
    // A line behind an open text would add a line end to that text. The order of keys has no meaning, so they go above it.
    let has_open_text =
        change.tree.open_text.map(|text| change.place(text)).is_some_and(|text| last.start < text.start && last.end == text.end);
    let above_last = (has_open_text && is_map(id) && source.starts_line(last.start)).then(|| change.above(last));
    for (after, new) in added {
        if let Some(above) = above_last
            && after == Some(entries.len() - 1)
        {
            change.splice.put_lines(above, format!("{indent}{new}{gap}"));
            continue;
        }
        match after {
            Some(at) => change.splice.put_lines_after(source, entries[at].end, format!("{gap}{indent}{new}")),
            None if source.starts_line(first.start) => change.splice.put_lines(change.above(next), format!("{indent}{new}{gap}")),
            None => change.splice.put(next.start, new + &between),
        }
    }
    if is_spaced && source.starts_line(first.start) {
        let loses_gap = |entry: &&Entry| if entry.start > next.start { entry.gone } else { entry.start > first.start };
        for entry in entries.iter().filter(loses_gap) {
            let top = change.above(entry);
            change.splice.cut(source.line_start(top - 1)..top);
        }
    }
    let mut gone = entries.iter().filter(|entry| entry.gone).peekable();
    if first.gone && !source.starts_line(first.start) {
        // The next remaining entry moves to the place of the first one, behind the dash of the surrounding list item.
        if source.text.get(source.line_stop(first.end)..next.start).is_some_and(|between| between.contains('#')) {
            change.splice.cut(first.start..source.line_stop(first.end));
            gone.next();
        } else {
            change.splice.cut(first.start..next.start);
            while gone.next_if(|entry| entry.start < next.start).is_some() {}
        }
    }
    gone.for_each(|entry| change.splice.cut_lines(source, entry.start..entry.end));
}

/// Writes brackets for a list or map that lost all entries. Without brackets it would be read as null.
fn empty(change: &mut Change<'_>, id: Id, entries: &[Entry]) {
    let source = change.source;
    let brackets = if matches!(change.tree.nodes[id].kind, Kind::List(_)) { "[]" } else { "{}" };
    let after = change.place(id).after;
    let before = &source.text[source.line_start(after)..after];
    let below_key = source.starts_line(entries[0].start) && !before.trim().is_empty() && !before.starts_with("---");
    if !below_key {
        return replace_all(change, entries, brackets);
    }
    change.splice.put(after, format!(" {brackets}"));
    entries.iter().for_each(|entry| change.splice.cut_lines(source, entry.start..entry.end));
}

/// Writes `new` at the start of the first entry, and removes all entries.
fn replace_all(change: &mut Change<'_>, entries: &[Entry], new: &str) {
    let source = change.source;
    change.splice.put(entries[0].start, new);
    change.splice.cut(entries[0].start..source.line_stop(entries[0].end));
    entries[1..].iter().for_each(|entry| change.splice.cut_lines(source, entry.start..entry.end));
}
