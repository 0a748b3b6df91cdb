//! Reads TOML into a tree.

use std::ops::Range;

use toml_edit::{Document, Item, Key, Table, Value};

use crate::tree::{Id, Kind, NodeSpan, Pair, Shape, Tree};

pub(crate) fn read(text: &str) -> Result<Tree, String> {
    let document = Document::parse(text).map_err(|error| {
        let line = error.span().map_or(0, |span| text[..span.start].matches('\n').count()) + 1;
        format!("line {line}: {}", error.message())
    })?;
    let mut reader = Reader { tree: Tree::default(), text };
    let root = reader.table(document.as_table(), 0)?;
    if let Some(place) = reader.tree.nodes[root].place.as_mut() {
        *place = NodeSpan { end: text.len(), shape: Shape::Lines, ..NodeSpan::default() };
    }
    reader.tree.documents.push(root);
    Ok(reader.tree)
}

struct Reader<'t> {
    tree: Tree,
    text: &'t str,
}

impl Reader<'_> {
    fn table(&mut self, table: &Table, mark: usize) -> Result<Id, String> {
        let mut pairs = Vec::new();
        for (name, item) in table {
            let start = place_of(table.key(name).and_then(Key::span)).map_or(mark, |key| key.start);
            let value = match item {
                Item::Value(value) => self.value(value, start)?,
                Item::Table(table) => self.table(table, start)?,
                Item::ArrayOfTables(tables) => {
                    let items = tables.iter().map(|table| self.table(table, start)).collect::<Result<Vec<_>, _>>()?;
                    let end = items.last().map_or(start, |last| self.end(*last));
                    self.tree.add(Kind::List(items), Some(NodeSpan { mark: start, after: start, start, end, shape: Shape::Tables }))
                }
                Item::None => continue,
            };
            let shape = self.tree.nodes[value].place.map_or(Shape::Plain, |place| place.shape);
            // A table starts with its header, not with its name in the header.
            let mark = if shape == Shape::Lines { self.tree.nodes[value].place.map_or(start, |place| place.start) } else { start };
            pairs.push((self.key(name, start, mark), value));
        }
        pairs.sort_by_key(|(key, _)| self.tree.nodes[*key].place.map(|place| place.mark));
        let end = pairs.iter().map(|(_, value)| self.end(*value)).max();
        let pairs = pairs.into_iter().map(|(key, value)| Pair { key, value }).collect();
        let own = if table.is_implicit() || table.is_dotted() { None } else { table.span() };
        let place = match own {
            Some(span) => {
                let after = span.start + self.text[span.start..].find('\n').unwrap_or(self.text.len() - span.start);
                let after = span.start + self.text[span.start..after].rfind(']').map_or(0, |bracket| bracket + 1);
                NodeSpan { mark: span.start, after, start: span.start, end: end.unwrap_or(after).max(after), shape: Shape::Lines }
            }
            None => NodeSpan { mark, after: mark, start: mark, end: end.unwrap_or(mark), shape: Shape::Implied },
        };
        Ok(self.tree.add(Kind::Map(pairs), Some(place)))
    }

    fn value(&mut self, value: &Value, mark: usize) -> Result<Id, String> {
        let Range { start, end } = place_of(value.span())?;
        let (kind, shape) = match value {
            Value::String(text) if self.text[start..].starts_with('\'') => (Kind::Text(text.value().clone()), Shape::SingleQuoted),
            Value::String(text) => (Kind::Text(text.value().clone()), Shape::DoubleQuoted),
            Value::Array(items) => {
                let item = |item: &Value| {
                    let start = place_of(item.span())?.start;
                    self.value(item, start)
                };
                (Kind::List(items.iter().map(item).collect::<Result<_, _>>()?), Shape::Brackets)
            }
            Value::InlineTable(table) => {
                let pair = |(name, value): (&str, &Value)| {
                    let start = place_of(table.key(name).and_then(Key::span))?.start;
                    Ok(Pair { key: self.key(name, start, start), value: self.value(value, start)? })
                };
                (Kind::Map(table.iter().map(pair).collect::<Result<_, String>>()?), Shape::Brackets)
            }
            _ => (Kind::Plain(self.text[start..end].to_owned()), Shape::Plain),
        };
        Ok(self.tree.add(kind, Some(NodeSpan { mark, after: start, start, end, shape })))
    }

    fn key(&mut self, name: &str, start: usize, mark: usize) -> Id {
        self.tree.add(Kind::Text(name.to_owned()), Some(NodeSpan { mark, after: start, start, end: start, shape: Shape::Plain }))
    }

    fn end(&self, id: Id) -> usize {
        self.tree.nodes[id].place.map_or(0, |place| place.end)
    }
}

fn place_of(span: Option<Range<usize>>) -> Result<Range<usize>, String> {
    span.ok_or_else(|| "the parser does not report all positions".to_owned())
}
