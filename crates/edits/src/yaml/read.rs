//! Reads YAML into a tree.

use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, ScanError, StructureStyle, Tag};

use super::place::find_places;
use super::quote::reads_as_other_than_text;
use crate::tree::{Id, Kind, NodeSpan, Pair, Shape, Tree};

pub(crate) fn read(text: &str) -> Result<Tree, String> {
    let mut reader = Reader::default();
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| in_words(&error, text))?;
        let range = span.byte_range().ok_or("the parser does not report all positions")?;
        reader.event(event, NodeSpan { start: range.start, end: range.end, ..NodeSpan::default() });
    }
    let Reader { mut tree, starts, .. } = reader;
    for (document, start) in tree.documents.clone().into_iter().zip(starts) {
        find_places(&mut tree, text, document, start)?;
    }
    if tree.documents.is_empty() {
        let end = NodeSpan { after: text.len(), start: text.len(), end: text.len(), ..NodeSpan::default() };
        let root = tree.add(Kind::Null, Some(end));
        tree.documents.push(root);
    }
    text.clone_into(&mut tree.text);
    Ok(tree)
}

/// For a tab below a plain value, the parser names the line of that value.
fn in_words(error: &ScanError, text: &str) -> String {
    let has_tab = |line: &str| line.trim_start_matches(' ').starts_with('\t') && line.trim_start().starts_with(|first| first != '#');
    let above = error.marker().line();
    match text.lines().skip(above).position(has_tab) {
        Some(between) if *error.kind() == ErrorKind::TabInPlainScalar => {
            format!("line {} is indented by a tab; replace it by spaces", above + between + 1)
        }
        _ => error.to_string(),
    }
}

#[derive(Default)]
struct Reader {
    tree: Tree,
    /// The lists and maps around the next node, each with its children so far.
    open: Vec<(Id, Vec<Id>)>,
    /// Where the content of each document starts.
    starts: Vec<usize>,
}

impl Reader {
    fn event(&mut self, event: Event<'_>, place: NodeSpan) {
        match event {
            Event::DocumentStart { explicit, .. } => self.starts.push(if explicit { place.end } else { place.start }),
            Event::Alias { anchor_id, .. } => {
                self.tree.aliased.insert(anchor_id);
                let alias = self.tree.add(Kind::Alias(anchor_id), Some(place));
                self.hang(alias);
            }
            Event::Scalar { value, style, anchor_id, tag, .. } => {
                let (kind, shape) = scalar(value.into_owned(), style);
                let node = self.node(kind, NodeSpan { shape, ..place }, anchor_id, tag.as_deref());
                self.hang(node);
            }
            Event::SequenceStart { style, anchor_id, tag, .. } => {
                self.open(Kind::List(Vec::new()), style, place, anchor_id, tag.as_deref());
            }
            Event::MappingStart { style, anchor_id, tag, .. } => {
                self.open(Kind::Map(Vec::new()), style, place, anchor_id, tag.as_deref());
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => self.close(place.end),
            _ => {}
        }
    }

    fn node(&mut self, kind: Kind, place: NodeSpan, anchor: usize, tag: Option<&Tag>) -> Id {
        let id = self.tree.add(kind, Some(place));
        self.tree.nodes[id].tag = tag.map(ToString::to_string);
        if anchor > 0 {
            self.tree.nodes[id].anchor = Some(anchor);
            self.tree.anchors.insert(anchor, id);
        }
        id
    }

    fn open(&mut self, kind: Kind, style: StructureStyle, place: NodeSpan, anchor: usize, tag: Option<&Tag>) {
        let shape = if style == StructureStyle::Flow { Shape::Brackets } else { Shape::Lines };
        let id = self.node(kind, NodeSpan { shape, ..place }, anchor, tag);
        self.open.push((id, Vec::new()));
    }

    fn close(&mut self, end: usize) {
        let Some((id, children)) = self.open.pop() else { return };
        let node = &mut self.tree.nodes[id];
        if let Some(place) = node.place.as_mut().filter(|place| place.shape == Shape::Brackets) {
            place.end = end;
        }
        node.kind = match node.kind {
            Kind::Map(_) => Kind::Map(children.chunks_exact(2).map(|pair| Pair { key: pair[0], value: pair[1] }).collect()),
            _ => Kind::List(children),
        };
        self.hang(id);
    }

    fn hang(&mut self, id: Id) {
        match self.open.last_mut() {
            Some((_, children)) => children.push(id),
            None => self.tree.documents.push(id),
        }
    }
}

fn scalar(text: String, style: ScalarStyle) -> (Kind, Shape) {
    match style {
        ScalarStyle::Plain { implicit: true, .. } => (Kind::Null, Shape::Plain),
        ScalarStyle::Plain { .. } if matches!(text.as_str(), "~" | "null" | "Null" | "NULL") => (Kind::Null, Shape::Plain),
        ScalarStyle::Plain { .. } if reads_as_other_than_text(&text) => (Kind::Plain(text), Shape::Plain),
        ScalarStyle::Plain { .. } => (Kind::Text(text), Shape::Plain),
        ScalarStyle::SingleQuoted { .. } => (Kind::Text(text), Shape::SingleQuoted),
        ScalarStyle::DoubleQuoted { .. } => (Kind::Text(text), Shape::DoubleQuoted),
        _ => (Kind::Text(text), Shape::BlockText),
    }
}
