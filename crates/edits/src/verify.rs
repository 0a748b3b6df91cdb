//! Compares the written text with the expected value.

use std::collections::HashMap;

use crate::embedded;
use crate::tree::{Id, Kind, Pair, Shape, Tree};

/// Whether both trees have the same value. Anchors may have other numbers, but must connect the same nodes; the order
/// of keys does not matter.
pub(crate) fn say_the_same(wanted: &Tree, read: &Tree) -> bool {
    wanted.documents.len() == read.documents.len() && {
        let mut pairing = Pairing { wanted, read, anchors: HashMap::new() };
        wanted.documents.iter().zip(&read.documents).all(|(a, b)| pairing.equal(*a, *b))
    }
}

struct Pairing<'t> {
    wanted: &'t Tree,
    read: &'t Tree,
    anchors: HashMap<usize, usize>,
}

impl Pairing<'_> {
    fn equal(&mut self, a: Id, b: Id) -> bool {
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
            return Pairing { wanted: self.wanted, read: &read, anchors: HashMap::new() }.equal(document.root, read.documents[0]);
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
