//! Compares the written text with the expected value.

use std::collections::HashMap;

use crate::embedded;
use crate::source::line_of;
use crate::tree::{Id, Kind, Pair, Shape, Tree};

/// Whether both trees have the same value. Anchors may have other numbers, but must connect the same nodes; the order
/// of keys does not matter.
pub(crate) fn say_the_same(wanted: &Tree, read: &Tree) -> bool {
    compare(wanted, read).is_ok()
}

/// As [`say_the_same`]. The error says where and why `read` differs. `text` is the one that `wanted` was read from.
pub(crate) fn check(wanted: &Tree, read: &Tree, text: &str) -> Result<(), String> {
    let Err(nodes) = compare(wanted, read) else { return Ok(()) };
    let line = nodes.iter().find_map(|(id, _)| wanted.start(*id)).map_or(1, |at| line_of(text, at));
    let innermost = nodes.first().copied();

    let other_tag = innermost.and_then(|(a, b)| read.nodes[b].tag.as_ref().filter(|tag| wanted.nodes[a].tag.as_ref() != Some(tag)));
    Err(if let Some(tag) = other_tag {
        format!("line {line} has the YAML tag {tag}, which would also apply to the new value; edit the file by hand")
    } else if innermost.is_some_and(|(id, _)| wanted.open_text == Some(id)) {
        format!("the block text in line {line} ends the file without a line end, and would get one; add it by hand first")
    } else if innermost.is_some_and(|(a, b)| has_grown(wanted, a, read.text(b))) {
        format!("comments or blank lines below the edit would join the block text in line {line}; remove them by hand first")
    } else {
        format!("the file would have a different content, because of the way in which line {line} is written; edit the file by hand")
    })
}

/// Whether an unchanged block text is read with more lines.
fn has_grown(wanted: &Tree, id: Id, read: Option<&str>) -> bool {
    let is_block = wanted.nodes[id].place.is_some_and(|place| place.shape == Shape::BlockText);
    is_block && wanted.text(id).zip(read).is_some_and(|(old, new)| new.len() > old.len() && new.starts_with(old.trim_end()))
}

/// The error has the first nodes that differ, and then the nodes around them.
fn compare(wanted: &Tree, read: &Tree) -> Result<(), Vec<(Id, Id)>> {
    let mut pairing = Pairing::of(wanted, read);
    let is_same =
        wanted.documents.len() == read.documents.len() && wanted.documents.iter().zip(&read.documents).all(|(a, b)| pairing.equal(*a, *b));
    if is_same { Ok(()) } else { Err(pairing.different) }
}

struct Pairing<'t> {
    wanted: &'t Tree,
    read: &'t Tree,
    anchors: HashMap<usize, usize>,
    different: Vec<(Id, Id)>,
}

impl<'t> Pairing<'t> {
    fn of(wanted: &'t Tree, read: &'t Tree) -> Self {
        Self { wanted, read, anchors: HashMap::new(), different: Vec::new() }
    }

    fn equal(&mut self, a: Id, b: Id) -> bool {
        let is_equal = (self.wanted.open_text == Some(a)) == (self.read.open_text == Some(b)) && self.has_same_value(a, b);
        if !is_equal {
            self.different.push((a, b));
        }
        is_equal
    }

    fn has_same_value(&mut self, a: Id, b: Id) -> bool {
        let x = &self.wanted.nodes[a];
        let y = &self.read.nodes[b];
        if x.tag != y.tag || x.anchor.is_some() != y.anchor.is_some() {
            return false;
        }
        if let (Some(a), Some(b)) = (x.anchor, y.anchor) {
            self.anchors.insert(a, b);
        }
        if let (Some(document), Kind::Text(text)) = (self.wanted.embedded.get(&a).filter(|document| document.writable), &y.kind) {
            let Ok(read) = embedded::read(text) else { return false };
            return Pairing::of(self.wanted, &read).equal(document.root, read.documents[0]);
        }
        match (&x.kind, &y.kind) {
            (Kind::Alias(a), Kind::Alias(b)) => self.anchors.get(a) == Some(b),
            (Kind::List(_), Kind::List(_)) => {
                let a: Vec<_> = self.wanted.live_items(a).collect();
                let b: Vec<_> = self.read.live_items(b).collect();
                a.len() == b.len() && a.into_iter().zip(b).all(|(a, b)| self.equal(a, b))
            }
            // The last block of a list is read as a map.
            (Kind::List(_), Kind::Map(_)) if self.read.blocks.contains(&b) => {
                matches!(self.wanted.live_items(a).collect::<Vec<_>>()[..], [block] if self.equal(block, b))
            }
            (Kind::Map(_), Kind::Map(_)) => {
                let mut a: Vec<_> = self.wanted.live_pairs(a).filter(|pair| !lost_all_tables(self.wanted, pair.value)).collect();
                let mut b: Vec<_> = self.read.live_pairs(b).collect();
                if !a.iter().zip(&b).all(|(a, b)| self.wanted.text(a.key) == self.read.text(b.key)) {
                    sort(self.wanted, &mut a);
                    sort(self.read, &mut b);
                }
                a.len() == b.len() && a.into_iter().zip(b).all(|(a, b)| self.equal(a.key, b.key) && self.equal(a.value, b.value))
            }
            (a, b) => a == b,
        }
    }
}

fn sort(tree: &Tree, pairs: &mut [Pair]) {
    pairs.sort_by(|a, b| tree.text(a.key).cmp(&tree.text(b.key)));
}

/// An empty list of tables or blocks cannot be written: its name disappears with the last table or block.
fn lost_all_tables(tree: &Tree, id: Id) -> bool {
    match tree.nodes[id].place.map(|place| place.shape) {
        Some(Shape::Tables) => tree.live_items(id).next().is_none(),
        Some(Shape::Implied) => tree.live_pairs(id).all(|pair| lost_all_tables(tree, pair.value)),
        _ => false,
    }
}
