//! Reads HCL into a tree. The type and labels of a block are keys on the path to it.

use std::collections::HashMap;
use std::ops::Range;

use hcl_edit::Span;
use hcl_edit::expr::{Expression, ObjectKey};
use hcl_edit::structure::{Block, Body, Structure};

use crate::tree::{Id, Kind, NodeSpan, Pair, Shape, Tree};

/// Each label is one level of the tree. The limit is the parser's own limit for other levels.
const MAX_LABELS: usize = 64;

pub(crate) fn read(text: &str) -> Result<Tree, String> {
    let body = hcl_edit::parser::parse_body(text).map_err(|error| format!("line {}: {}", error.location().line(), error.message()))?;
    let mut reader = Reader { tree: Tree::default(), text, names: HashMap::new() };
    let whole = NodeSpan { end: text.len(), shape: Shape::Lines, ..NodeSpan::default() };
    let root = reader.body(&body, whole)?;
    reader.tree.documents.push(root);
    Ok(reader.tree)
}

struct Reader<'t> {
    tree: Tree,
    text: &'t str,
    /// The values of maps by their keys.
    names: HashMap<(Id, String), Id>,
}

impl Reader<'_> {
    fn body(&mut self, body: &Body, place: NodeSpan) -> Result<Id, String> {
        let map = self.tree.add(Kind::Map(Vec::new()), Some(place));
        for structure in body {
            match structure {
                Structure::Attribute(attribute) => {
                    let start = place_of(attribute.key.span())?.start;
                    let value = self.expression(&attribute.value, start)?;
                    self.pair(map, attribute.key.as_str(), start, value);
                }
                Structure::Block(block) => self.block(map, block)?,
            }
        }
        Ok(map)
    }

    fn block(&mut self, mut map: Id, block: &Block) -> Result<(), String> {
        let Range { start, end } = place_of(block.span())?;
        let header = self.text[start..end].find('{').map_or(end, |brace| start + brace + 1);
        let place = NodeSpan { mark: start, after: header, start, end, shape: Shape::Lines };
        let value = self.body(&block.body, place)?;
        self.tree.blocks.extend(block.labels.is_empty().then_some(value));
        let labels = block.labels.iter().map(|label| label.as_str());
        let names: Vec<&str> = std::iter::once(block.ident.as_str()).chain(labels).collect();
        let Some((last, outer)) = names.split_last().filter(|(_, outer)| outer.len() <= MAX_LABELS) else {
            return Err(format!("a block has more than {MAX_LABELS} labels"));
        };
        let implied = NodeSpan { mark: start, after: start, start, end, shape: Shape::Implied };
        for name in outer {
            map = match self.find(map, name) {
                Some(value) => {
                    self.extend(value, end);
                    value
                }
                None => {
                    let value = self.tree.add(Kind::Map(Vec::new()), Some(implied));
                    self.pair(map, name, start, value);
                    value
                }
            };
        }
        // Several blocks of one name are a list.
        match self.find(map, last) {
            None => self.pair(map, last, start, value),
            Some(known) if self.is_tables(known) => {
                self.extend(known, end);
                if let Kind::List(items) = &mut self.tree.nodes[known].kind {
                    items.push(value);
                }
            }
            Some(known) => {
                let first = self.tree.nodes[known].place.map_or(start, |place| place.mark);
                let tables = NodeSpan { mark: first, after: first, start: first, end, shape: Shape::Tables };
                let list = self.tree.add(Kind::List(vec![known, value]), Some(tables));
                self.names.insert((map, (*last).to_owned()), list);
                if let Kind::Map(pairs) = &mut self.tree.nodes[map].kind {
                    pairs.iter_mut().filter(|pair| pair.value == known).for_each(|pair| pair.value = list);
                }
            }
        }
        Ok(())
    }

    fn is_tables(&self, id: Id) -> bool {
        self.tree.nodes[id].place.is_some_and(|place| place.shape == Shape::Tables)
    }

    fn extend(&mut self, id: Id, end: usize) {
        if let Some(place) = self.tree.nodes[id].place.as_mut() {
            place.end = end;
        }
    }

    fn find(&self, map: Id, name: &str) -> Option<Id> {
        self.names.get(&(map, name.to_owned())).copied()
    }

    fn pair(&mut self, map: Id, name: &str, start: usize, value: Id) {
        let place = NodeSpan { mark: start, after: start, start, end: start + name.len(), shape: Shape::Plain };
        let key = self.tree.add(Kind::Text(name.to_owned()), Some(place));
        self.names.insert((map, name.to_owned()), value);
        if let Kind::Map(pairs) = &mut self.tree.nodes[map].kind {
            pairs.push(Pair { key, value });
        }
    }

    fn expression(&mut self, expression: &Expression, mark: usize) -> Result<Id, String> {
        let Range { start, end } = place_of(expression.span())?;
        let place = |shape| Some(NodeSpan { mark, after: start, start, end, shape });
        match expression {
            Expression::String(text) => Ok(self.tree.add(Kind::Text(text.to_string()), place(Shape::DoubleQuoted))),
            Expression::Null(_) => Ok(self.tree.add(Kind::Null, place(Shape::Plain))),
            Expression::Array(items) => {
                let item = |item: &Expression| {
                    let start = place_of(item.span())?.start;
                    self.expression(item, start)
                };
                let items = items.iter().map(item).collect::<Result<_, String>>()?;
                Ok(self.tree.add(Kind::List(items), place(Shape::Brackets)))
            }
            Expression::Object(object) => {
                let map = self.tree.add(Kind::Map(Vec::new()), place(Shape::Brackets));
                for (key, value) in object {
                    let (name, span) = match key {
                        ObjectKey::Ident(name) => (name.as_str().to_owned(), name.span()),
                        ObjectKey::Expression(name) => (name.as_str().map_or_else(|| name.to_string(), str::to_owned), name.span()),
                    };
                    let start = place_of(span)?.start;
                    let value = self.expression(value.expr(), start)?;
                    self.pair(map, &name, start, value);
                }
                Ok(map)
            }
            _ => Ok(self.tree.add(Kind::Plain(self.text[start..end].to_owned()), place(Shape::Plain))),
        }
    }
}

fn place_of(span: Option<Range<usize>>) -> Result<Range<usize>, String> {
    span.ok_or_else(|| "the parser does not report all positions".to_owned())
}
