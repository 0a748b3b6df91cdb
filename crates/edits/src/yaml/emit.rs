//! Writes new lists, maps and values, with a line for each entry unless their model has brackets.

use super::quote::{Context, quote};
use crate::layout::{self, Line};
use crate::models::{New, old_entry};
use crate::rewrite::Change;
use crate::tree::{Id, Kind, Shape};

/// Indentation below a key, if the file has no example.
pub(super) const USUAL_STEP: usize = 2;

/// A list item from its dash on, or a pair from its key on.
pub(super) fn entry(change: &Change<'_>, new: New, indent: usize) -> String {
    let Some(key) = new.key else { return item(change, new, indent) };
    let key = quote(change.tree.text(key).unwrap_or_default(), layout::key_quotes(change, new), Context::Lines);
    match below(change, new, indent) {
        Some((header, lines)) => format!("{key}:{header}{}{lines}", change.source.line_end),
        None => format!("{key}: {}", inline(change, new, indent)),
    }
}

fn item(change: &Change<'_>, new: New, indent: usize) -> String {
    let beside = new.beside.map(|item| change.place(item.value)).filter(|item| change.source.byte(item.mark) == Some(b'-'));
    let behind_dash = beside.and_then(|item| change.source.text.get(item.mark + 1..item.end)).unwrap_or_default();
    let spaces = behind_dash.len() - behind_dash.trim_start_matches(' ').len();
    let gap = if spaces == 0 || behind_dash[spaces..].starts_with(['\r', '\n', '#']) { " " } else { &behind_dash[..spaces] };
    if has_lines(change, new) && matches!(change.tree.nodes[new.value].kind, Kind::Map(_)) {
        format!("-{gap}{}", entries(change, new, indent + 1 + gap.len()))
    } else {
        format!("-{gap}{}", inline(change, new, indent))
    }
}

/// A value that starts on the line of its key or dash, outside of brackets.
pub(super) fn inline(change: &Change<'_>, new: New, indent: usize) -> String {
    match &change.tree.nodes[new.value].kind {
        Kind::Text(text) => quote(text, change.quotes(new.model), Context::Lines),
        _ => layout::value(change, new, Line { indent: &" ".repeat(indent), is_own: true }),
    }
}

pub(super) fn has_lines(change: &Change<'_>, new: New) -> bool {
    change.tree.sequence(new.value).next().is_some() && new.model.is_none_or(|model| change.place(model).shape != Shape::Brackets)
}

/// A value as lines below its key at `indent`, and what stands behind the key. `None`: the value starts on the line of the key.
pub(super) fn below(change: &Change<'_>, new: New, indent: usize) -> Option<(&'static str, String)> {
    let (header, new, step) = match change.tree.embedded.get(&new.value) {
        Some(document) => (" |", change.instead(None, document.root), USUAL_STEP),
        None if has_lines(change, new) => ("", new, step(change, new)),
        None => return None,
    };
    Some((header, format!("{}{}", " ".repeat(indent + step), entries(change, new, indent + step))))
}

/// The entries of a list or map that starts at `indent`. The first line comes without its indent.
pub(super) fn entries(change: &Change<'_>, new: New, indent: usize) -> String {
    if !has_lines(change, new) {
        return inline(change, new, indent);
    }
    let entries: Vec<String> = change.children(new.value, new.model).into_iter().map(|new| entry(change, new, indent)).collect();
    entries.join(&format!("{}{}", change.source.line_end, " ".repeat(indent)))
}

/// Indentation of a list or map relative to its key: that of its model, or else of the first one in the file.
fn step(change: &Change<'_>, new: New) -> usize {
    let tree = change.tree;
    let is_map = |id: Id| matches!(tree.nodes[id].kind, Kind::Map(_));
    let column = |id: Id| change.place(id).mark - change.source.line_start(change.place(id).mark);
    let of = |id: Id| {
        let first = old_entry(tree, id, 0)?;
        if change.place(id).shape != Shape::Lines || is_map(id) != is_map(new.value) {
            return None;
        }
        column(first.key).checked_sub(column(id))
    };
    let in_file = || {
        let first = || (0..tree.nodes.len()).flat_map(|id| tree.pairs(id)).find_map(|pair| of(pair.value));
        let step = if is_map(new.value) { &change.yaml_map_step } else { &change.yaml_list_step };
        *step.get_or_init(first)
    };
    new.model.and_then(of).or_else(in_file).unwrap_or(USUAL_STEP)
}
