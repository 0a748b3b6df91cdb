//! TOML.

mod read;

use serde_json::Value;

use crate::assignments::{body, cut_table, key_needs_quotes, lines, replace};
use crate::layout::{self, Dialect};
use crate::models::{New, old_entry};
use crate::rewrite::{Change, Entry, Parent, Writer};
use crate::tree::{Id, Kind, Shape};
use crate::{Cause, Format, brackets};
pub(crate) use read::read;

pub(crate) struct Toml;

impl Writer for Toml {
    fn dialect(&self) -> Dialect {
        let key = |name: &str, like| if like == Shape::Plain && !key_needs_quotes(name) { name.to_owned() } else { quote(name, like) };
        Dialect { format: Format::Toml, text: quote, key, needs_quotes: needs_escapes, key_needs_quotes }
    }

    fn entries(&self, change: &mut Change<'_>, parent: Option<Parent>, id: Id) -> Result<(), Cause> {
        match change.place(id).shape {
            Shape::Tables => return tables(change, id),
            Shape::Lines | Shape::Implied => return table(change, id),
            _ => brackets::rewrite(change, parent, id),
        }
        Ok(())
    }

    fn value(&self, change: &mut Change<'_>, parent: Option<Parent>, old: Id, new: Id) -> Result<(), Cause> {
        replace(change, parent, old, new)
    }
}

fn needs_escapes(text: &str) -> bool {
    text.contains(|c: char| c == '\'' || c.is_control())
}

fn quote(text: &str, like: Shape) -> String {
    if like == Shape::SingleQuoted && !needs_escapes(text) {
        return format!("'{text}'");
    }
    // JSON's escapes are also valid in TOML, but JSON does not escape DEL.
    Value::from(text).to_string().replace('\u{7f}', "\\u007F")
}

/// Writes the removed and added entries of a table. If it contains only tables with headers, a new object gets a header, too.
fn table(change: &mut Change<'_>, id: Id) -> Result<(), Cause> {
    let source = change.source;
    let entries = change.old_entries(id);
    let added = change.added(id);
    let only_tables = !entries.is_empty() && entries.iter().all(|entry| change.place(entry.value).shape == Shape::Lines);
    let is_object = |new: &New| change.tree.live_pairs(new.value).next().is_some();
    if !only_tables || !added.iter().flat_map(|group| &group.entries).all(is_object) {
        return body(change, id, &added);
    }
    put_tables(change, id, &entries, |change, beside, new| {
        format!("{}{}]", &source.text[source.line_start(beside.start)..change.place(beside.key).start], layout::key(change, new))
    });
    body(change, id, &[])
}

/// Writes the removed and added entries of a list of `[[tables]]`.
fn tables(change: &mut Change<'_>, id: Id) -> Result<(), Cause> {
    let tree = change.tree;
    let source = change.source;
    let entries = change.old_entries(id);
    if tree.live_items(id).any(|item| !matches!(tree.nodes[item].kind, Kind::Map(_))) {
        return Err(Cause::NotWritable { reason: "a list of [[tables]] can contain only objects".into() });
    }
    put_tables(change, id, &entries, |change, beside, _| {
        source.text[source.line_start(beside.start)..change.place(beside.value).after].to_owned()
    });
    entries.iter().filter(|entry| entry.gone).for_each(|entry| cut_table(change, entry.top, entry.end));
    Ok(())
}

/// Writes each new entry as a table beside the old `entries`, with a blank line between tables unless the old ones have none.
fn put_tables(change: &mut Change<'_>, id: Id, entries: &[Entry], header: impl Fn(&Change<'_>, &Entry, New) -> String) {
    let source = change.source;
    let Some(last) = entries.last() else { return };
    let gap = if entries.len() == 1 || source.follows_blank_line(change.above(last)) { source.line_end } else { "" };
    let first = entries.iter().find(|entry| !entry.gone);
    for group in change.added(id) {
        let next = if group.after.is_none() { first } else { None };
        let beside = next.or(group.after.map(|at| &entries[at])).unwrap_or(last);
        let key = old_entry(change.tree, beside.value, 0).map_or(beside.start, |pair| change.place(pair.key).mark);
        for new in group.entries {
            let keys = lines(change, &change.children(new.value, new.model), source.line_indent(key));
            let text = format!("{}{}{keys}", header(change, beside, new), if keys.is_empty() { "" } else { source.line_end });
            match next {
                Some(next) => change.splice.put_lines(change.above(next), format!("{text}{gap}")),
                None => change.splice.put_lines_after(source, beside.end, format!("{gap}{text}")),
            }
        }
    }
}
