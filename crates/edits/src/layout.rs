//! Writes new values with brackets and quotes, laid out like their models. All formats share this code.

use crate::Format;
use crate::models::{New, old_entry};
use crate::rewrite::Change;
use crate::tree::{Id, Kind, Shape};

/// How a format writes keys and texts.
pub(crate) struct Dialect {
    pub format: Format,
    /// Writes a text, with the given quotes if possible.
    pub text: fn(&str, Shape) -> String,
    pub key: fn(&str, Shape) -> String,
    /// Whether the authors have no free choice of quotes for this text.
    pub needs_quotes: fn(&str) -> bool,
    pub key_needs_quotes: fn(&str) -> bool,
}

/// The line on which a new value starts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Line<'i> {
    pub indent: &'i str,
    /// Whether the entry has this line for itself.
    pub is_own: bool,
}

/// The white space and commas between two brackets.
struct Spacing<'t> {
    /// The indentation of the entries relative to the brackets, if each has its own line.
    step: Option<&'t str>,
    /// On one line: the space inside each bracket.
    padding: &'t str,
    /// On one line: the space behind a comma.
    gap: &'t str,
    comma: &'t str,
    trailing: bool,
}

/// A list item, or a pair from its key on.
pub(crate) fn entry(change: &Change<'_>, new: New, line: Line<'_>) -> String {
    match new.key {
        Some(_) => format!("{}{}{}", key(change, new), separator(change, new), value(change, new, line)),
        None => value(change, new, line),
    }
}

pub(crate) fn key(change: &Change<'_>, new: New) -> String {
    (change.dialect.key)(new.key.and_then(|key| change.tree.text(key)).unwrap_or_default(), key_quotes(change, new))
}

pub(crate) fn key_quotes(change: &Change<'_>, new: New) -> Shape {
    let needs_quotes = |key: Id| change.tree.text(key).is_some_and(change.dialect.key_needs_quotes);
    change.quotes(new.beside.map(|pair| pair.key).filter(|key| !needs_quotes(*key) || new.key.is_some_and(needs_quotes)))
}

/// The colon or equals sign with its spaces. Spaces that align a value are copied only from the same key.
fn separator<'t>(change: &Change<'t>, new: New) -> &'t str {
    let source = change.source;
    let format = change.dialect.format;
    let copied = new.beside.and_then(|beside| {
        if format == Format::Yaml {
            return None;
        }
        let place = change.place(beside.value);
        let sign = source.spaces_before(place.start).checked_sub(1).filter(|at| matches!(source.byte(*at), Some(b':' | b'=')))?;
        let text = &source.text[source.spaces_before(sign)..place.start];
        (!text.contains("  ") || change.tree.text(beside.key) == change.tree.text(new.key?)).then_some(text)
    });
    copied.unwrap_or(if matches!(format, Format::Yaml | Format::Json) { ": " } else { " = " })
}

pub(crate) fn value(change: &Change<'_>, new: New, line: Line<'_>) -> String {
    let (open, close) = match &change.tree.nodes[new.value].kind {
        Kind::Text(text) => return (change.dialect.text)(text, change.quotes(new.model)),
        Kind::Plain(text) => return text.clone(),
        Kind::Null | Kind::Alias(_) => return "null".to_owned(),
        Kind::List(_) => ('[', ']'),
        Kind::Map(_) => ('{', '}'),
    };
    let Spacing { step, padding, gap, comma, trailing } =
        new.model.and_then(|model| copied(change, model)).unwrap_or_else(|| usual(change, new, line));
    let indent = format!("{}{}", line.indent, step.unwrap_or_default());
    let inner = Line { indent: &indent, is_own: step.is_some() };
    let entries: Vec<String> = change.children(new.value, new.model).into_iter().map(|new| entry(change, new, inner)).collect();
    let last = if trailing { comma } else { "" };
    let line_end = change.source.line_end;
    match step {
        _ if entries.is_empty() => format!("{open}{close}"),
        Some(_) => {
            let lines = entries.join(&format!("{comma}{line_end}{indent}"));
            format!("{open}{line_end}{indent}{lines}{last}{line_end}{}{close}", line.indent)
        }
        None => format!("{open}{padding}{}{last}{padding}{close}", entries.join(&format!(",{gap}"))),
    }
}

/// The spacing of a model, if it has brackets.
fn copied<'t>(change: &Change<'t>, model: Id) -> Option<Spacing<'t>> {
    let tree = change.tree;
    let source = change.source;
    let place = change.place(model);
    if place.shape != Shape::Brackets {
        return None;
    }
    let first = old_entry(tree, model, 0)?;
    let last = (0..tree.count(model)).rev().find_map(|at| old_entry(tree, model, at))?;
    let comma_behind = |value: Id| Some(source.skip(change.place(value).end)).filter(|at| source.byte(*at) == Some(b','));
    let start = change.place(first.key).mark;
    let comma = comma_behind(first.value);
    let step = source.starts_line(start).then(|| {
        let own = source.line_indent(start).strip_prefix(source.line_indent(place.start));
        own.filter(|step| !step.is_empty()).unwrap_or_else(|| change.indent_step())
    });
    let is_bare = change.dialect.format == Format::Hcl && source.byte(place.start) == Some(b'{') && step.is_some() && comma.is_none();
    let is_tight = first != last && comma.is_some_and(|at| source.byte(at + 1).is_some_and(|next| !next.is_ascii_whitespace()));
    Some(Spacing {
        step,
        padding: if source.byte(place.start + 1) == Some(b' ') { " " } else { "" },
        gap: if is_tight { "" } else { " " },
        comma: if is_bare { "" } else { "," },
        trailing: comma_behind(last.value).is_some(),
    })
}

/// The spacing without a model.
fn usual<'t>(change: &Change<'t>, new: New, line: Line<'_>) -> Spacing<'t> {
    let format = change.dialect.format;
    let is_map = matches!(change.tree.nodes[new.value].kind, Kind::Map(_));
    let has_lines = line.is_own && (format == Format::Json || format == Format::Hcl && is_map && new.key.is_none());
    Spacing {
        step: has_lines.then(|| change.indent_step()),
        padding: if is_map && matches!(format, Format::Toml | Format::Hcl) { " " } else { "" },
        gap: " ",
        comma: if has_lines && format == Format::Hcl { "" } else { "," },
        trailing: false,
    }
}
