//! Moves list items within a text, each with its comments. Commas, indentation and blank lines stay where they are.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use super::ByEntry;
use crate::source::Source;
use crate::tree::{Id, Kind, Shape, Tree};
use crate::{comments, embedded};

/// The parts of the text that belong to a list item.
#[derive(Debug, Clone)]
struct Item {
    /// The comment lines above it. `None`: the item does not start its line.
    above: Option<Range<usize>>,
    body: Range<usize>,
    /// The comment behind it and its comma, and the deeper indented comment lines below. `None`: the item does not end its line.
    behind: Option<Range<usize>>,
}

/// The items that leave their place, by the start of their body, each with the item that comes there.
type Moves = BTreeMap<usize, (Item, Item)>;

/// Gives the lists of a text their wanted order. `source` was written from `by_entry`, and `read` is its tree.
pub(crate) fn reorder(by_entry: &ByEntry, source: &Source<'_>, mut read: Tree) -> String {
    let mut moves = Moves::new();
    for (written, root) in by_entry.tree.documents.iter().zip(read.documents.clone()) {
        collect(by_entry, source, &mut read, *written, root, &mut moves);
    }
    let mut text = String::with_capacity(source.text.len());
    copy(source, &moves, 0..source.text.len(), 0, &mut text);
    text
}

/// Walks through both trees. `written` and `id` are the same node in `by_entry` and in `read`.
fn collect(by_entry: &ByEntry, source: &Source<'_>, read: &mut Tree, written: Id, id: Id, moves: &mut Moves) {
    let tree = &by_entry.tree;
    if let Some(order) = by_entry.orders.get(&written) {
        let items = items(source, read, id);
        let by_position: HashMap<usize, &Item> = tree.sequence(written).zip(&items).collect();
        for (leaving, position) in items.iter().zip(order) {
            if let Some(coming) = by_position.get(position).filter(|coming| coming.body != leaving.body) {
                moves.insert(leaving.body.start, (leaving.clone(), (*coming).clone()));
            }
        }
    }
    let inner: Vec<(Id, Id)> = match (&tree.nodes[written].kind, tree.embedded.get(&written)) {
        (_, Some(document)) if embedded::enter(read, id).is_ok_and(|is_writable| is_writable) => {
            vec![(document.root, read.embedded[&id].root)]
        }
        // The last block of a list is read as a map.
        (Kind::List(_), _) if read.blocks.contains(&id) => tree.live_items(written).map(|block| (block, id)).collect(),
        (Kind::List(_), _) => tree.live_items(written).zip(read.live_items(id)).collect(),
        _ => {
            let values: HashMap<_, _> = read.live_pairs(id).map(|pair| (read.text(pair.key), pair.value)).collect();
            tree.live_pairs(written).filter_map(|pair| Some((pair.value, *values.get(&tree.text(pair.key))?))).collect()
        }
    };
    for (written, id) in inner {
        collect(by_entry, source, read, written, id, moves);
    }
}

fn items(source: &Source<'_>, tree: &Tree, list: Id) -> Vec<Item> {
    let has_brackets = tree.nodes[list].place.is_some_and(|place| place.shape == Shape::Brackets);
    let mut items: Vec<Item> = Vec::new();
    for place in tree.live_items(list).filter_map(|item| tree.nodes[item].place) {
        let floor = items.last().map_or(0, Item::end);
        let mut item =
            Item { above: above(source, place.mark, floor), body: place.mark..place.end, behind: behind(source, place.mark, place.end) };
        // Without brackets, that comment may belong to the last item of an inner list, which can move too.
        if !has_brackets {
            item.body.end = item.end();
            item.behind = Some(item.body.end..item.body.end);
        }
        items.push(item);
    }
    items
}

fn above(source: &Source<'_>, start: usize, floor: usize) -> Option<Range<usize>> {
    if !source.starts_line(start) {
        return None;
    }
    let line = source.line_start(start);
    // A comment at the top of the file is about the file.
    let top = comments::above(source, start, floor).last().filter(|top| !matches!(source.text[..*top].trim(), "" | "---"));
    Some(top.unwrap_or(line)..line)
}

fn behind(source: &Source<'_>, start: usize, end: usize) -> Option<Range<usize>> {
    let mut stop = source.line_stop(end);
    let next = source.skip(end);
    let tail = if next < stop && source.byte(next) == Some(b',') { next + 1 } else { end };
    if !source.ends_line(tail) {
        return None;
    }
    let next_token = source.skip(tail);
    let column = source.indent_of(start).len();
    loop {
        let line = source.next_line(stop);
        let text = &source.text[line..source.line_stop(line)];
        let comment = text.trim_start();
        if comment.is_empty() || line + text.len() > next_token || text.len() - comment.len() <= column {
            return Some(tail..stop);
        }
        stop = line + text.len();
    }
}

impl Item {
    fn start(&self) -> usize {
        self.above.as_ref().map_or(self.body.start, |above| above.start)
    }

    fn end(&self) -> usize {
        self.behind.as_ref().map_or(self.body.end, |behind| behind.end)
    }
}

/// Copies a range of the text, with the moves of the items in it that start at `first` or later.
fn copy(source: &Source<'_>, moves: &Moves, range: Range<usize>, mut first: usize, to: &mut String) {
    let mut at = range.start;
    while let Some((_, (leaving, coming))) = moves.range(first..).next().filter(|(start, _)| **start < range.end) {
        to.push_str(source.text.get(at..leaving.start()).unwrap_or_default());
        put(source, moves, leaving, coming, to);
        at = leaving.end();
        first = at;
    }
    to.push_str(source.text.get(at..range.end).unwrap_or_default());
}

/// Writes `coming` in the place of `leaving`. A comment gets new lines if the place shares its line with other entries.
fn put(source: &Source<'_>, moves: &Moves, leaving: &Item, coming: &Item, to: &mut String) {
    let text = |range: &Option<Range<usize>>| range.clone().map_or("", |range| &source.text[range]);
    let indent = || source.indent_of(leaving.body.start);
    let above = text(&coming.above);
    match &leaving.above {
        Some(lines) => to.extend([above, &source.text[lines.end..leaving.body.start]]),
        None if above.is_empty() => {}
        None => to.extend([source.line_end, above, &indent()]),
    }
    copy(source, moves, coming.body.clone(), coming.body.start + 1, to);
    let behind = text(&coming.behind);
    match &leaving.behind {
        Some(comment) => to.extend([&source.text[leaving.body.end..comment.start], behind]),
        None if behind.trim().is_empty() => {}
        None => to.extend([behind, source.line_end, &indent()]),
    }
}
