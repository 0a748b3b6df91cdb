//! YAML.

mod block;
mod emit;
mod lines;
mod place;
mod quote;
mod read;
pub(crate) mod spaces;

use crate::layout::{self, Dialect, Line};
use crate::rewrite::{Change, Parent, Writer};
use crate::tree::{Id, Kind, Shape};
use crate::{Cause, Format, brackets};
pub(crate) use read::read;

pub(crate) struct Yaml;

impl Writer for Yaml {
    fn dialect(&self) -> Dialect {
        let text = |text: &str, like| quote::quote(text, like, quote::Context::Brackets);
        let needs_quotes = quote::needs_quotes;
        Dialect { format: Format::Yaml, text, key: text, needs_quotes, key_needs_quotes: needs_quotes }
    }

    fn entries(&self, change: &mut Change<'_>, parent: Option<Parent>, id: Id) -> Result<(), Cause> {
        let place = change.place(id);
        if place.shape == Shape::Lines {
            lines::rewrite(change, id);
        } else if change.old_entries(id).is_empty() && change.source.is_blank(place.start + 1, place.end.saturating_sub(1)) {
            // Writes each entry on its own line, so that a later change affects one line only.
            fill(change, parent, id, id);
        } else {
            brackets::rewrite(change, parent, id);
        }
        Ok(())
    }

    fn value(&self, change: &mut Change<'_>, parent: Option<Parent>, old: Id, new: Id) -> Result<(), Cause> {
        fill(change, parent, old, new);
        Ok(())
    }
}

/// Replaces the root of a document. `text`: the text value that contains the document.
fn fill_root(change: &mut Change<'_>, text: Option<Id>, old: Id, new: Id) {
    let source = change.source;
    let place = change.place(old);
    let new = change.instead(None, new);
    change.splice.cut(place.start..place.end);
    if place.start < place.end {
        let indent = text.map_or(0, |_| source.line_indent(place.start).len());
        // The first key must start its line: a tab or `---` may precede brackets, but no key.
        if text.is_none() {
            change.splice.cut(source.spaces_before(place.start)..place.start);
            if !source.starts_line(place.start) {
                change.splice.put(place.start, source.line_end);
            }
        }
        return change.splice.put(place.start, emit::entries(change, new, indent));
    }
    let (at, indent) = match text.map(|text| change.place(text)) {
        Some(text) if source.next_line(text.start) < text.end => (text.end, source.line_indent(text.end).len()),
        Some(text) => (text.end, source.indent_of(text.mark).len() + 2),
        None => (place.start, 0),
    };
    change.splice.put_lines_after(source, at, " ".repeat(indent) + &emit::entries(change, new, indent));
}

/// Replaces `old` with `new`.
fn fill(change: &mut Change<'_>, parent: Option<Parent>, old: Id, new: Id) {
    let tree = change.tree;
    let source = change.source;
    let place = change.place(old);
    let Some(Parent { id: around, .. }) = parent.filter(|parent| !tree.embedded.contains_key(&parent.id)) else {
        return fill_root(change, parent.map(|text| text.id), old, new);
    };
    let new = change.instead(parent, new);
    let in_lines = change.place(around).shape == Shape::Lines;
    let below_key = in_lines && matches!(tree.nodes[around].kind, Kind::Map(_));
    if below_key && let Some((header, lines)) = emit::below(change, new, source.indent_of(place.mark).len()) {
        change.splice.cut(place.after..place.end);
        change.splice.put(place.after, header);
        return change.splice.put_lines_after(source, place.end, lines);
    }
    if let (Shape::BlockText, Kind::Text(text)) = (place.shape, &tree.nodes[new.value].kind)
        && let Some((old, block)) = block::replaced(source, place, text)
    {
        change.splice.cut(old);
        return change.splice.put(place.start, block);
    }
    let text = if in_lines {
        emit::inline(change, new, source.indent_of(place.mark).len())
    } else {
        layout::value(change, new, Line { indent: source.line_indent(place.mark), is_own: false })
    };
    if place.start == place.end || place.shape == Shape::Lines {
        change.splice.cut(place.after..place.end);
        return change.splice.put(place.after, format!(" {text}"));
    }
    change.splice.cut(place.start..place.end);
    change.splice.put(place.start, text);
    if place.shape == Shape::BlockText {
        let header = &source.text[place.start..source.line_stop(place.start)];
        let comment = header.find([' ', '\t']).map_or("", |end| &header[end..]);
        change.splice.put(place.start, comment);
    }
}
