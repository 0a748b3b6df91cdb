//! Keeps the lines and comments of the unchanged entries when an edit sets a whole list or map.
//!
//! The edit replaces one node. Before the text is written, this replacement becomes changes of single entries. A list item that moves
//! stays in its old order at first, and `moves` then exchanges the texts of such items.

mod matching;
pub(crate) mod moves;

use std::collections::{HashMap, HashSet};

use crate::tree::{Id, Kind, Pair, Slot, Tree};
use crate::values::{same, value_of};

/// A tree with the same value, whose lists and maps are changed entry by entry.
pub(crate) struct ByEntry {
    pub tree: Tree,
    /// For each list with moved items, the positions of its items in the wanted order.
    pub orders: HashMap<Id, Vec<usize>>,
}

impl ByEntry {
    /// `None`: no edit has replaced a list by a list, or a map by a map.
    pub fn of(tree: &Tree) -> Option<Self> {
        let mut slots = Vec::new();
        for document in 0..tree.documents.len() {
            find_replaced(tree, Slot::Document(document), &mut slots);
        }
        if slots.is_empty() {
            return None;
        }
        let mut by_entry = Self { tree: tree.clone(), orders: HashMap::new() };
        for (slot, old) in slots {
            let new = tree.at(slot);
            by_entry.tree.hang(slot, old);
            by_entry.change(slot, new);
        }
        Some(by_entry)
    }

    /// Gives the node in the slot the value of `new`.
    fn change(&mut self, slot: Slot, new: Id) {
        let old = self.tree.at(slot);
        if same(&self.tree, old, &value_of(&self.tree, new)) {
            return;
        }
        match self.tree.nodes[old].kind {
            Kind::List(_) if has_entries_to_keep(&self.tree, old, new) => self.change_list(old, new),
            Kind::Map(_) if has_entries_to_keep(&self.tree, old, new) => self.change_map(old, new),
            _ => self.tree.replace(slot, new),
        }
    }

    fn change_map(&mut self, map: Id, new: Id) {
        let name = |tree: &Tree, pair: Pair| tree.text(pair.key).unwrap_or_default().to_owned();
        let wanted: Vec<(String, Pair)> = self.tree.live_pairs(new).map(|pair| (name(&self.tree, pair), pair)).collect();
        let mut missing: HashMap<String, Pair> = wanted.iter().cloned().collect();
        for index in self.tree.sequence(map).collect::<Vec<_>>() {
            let old = self.tree.pairs(map)[index];
            let key = name(&self.tree, old);
            let kept = if self.tree.is_new(old.key) { None } else { missing.remove(&key) };
            match kept {
                Some(pair) => self.change(Slot::Value { map, index }, pair.value),
                None => self.tree.remove(map, index, key),
            }
        }
        for (_, pair) in wanted.iter().filter(|(key, _)| missing.contains_key(key)) {
            self.tree.push(map, *pair, None);
        }
    }

    fn change_list(&mut self, list: Id, new: Id) {
        let wanted: Vec<Id> = self.tree.live_items(new).collect();
        let present: Vec<usize> = self.tree.sequence(list).collect();
        let in_text: Vec<usize> = present.iter().copied().filter(|at| !self.tree.is_new(self.tree.items(list)[*at])).collect();
        let items: Vec<Id> = in_text.iter().map(|at| self.tree.items(list)[*at]).collect();
        let origins = matching::origins(&self.tree, &items, &wanted);
        let mut kept: Vec<usize> = origins.iter().flatten().map(|origin| in_text[*origin]).collect();
        kept.sort_unstable();
        self.tree.nodes[list].sequence = None;
        let staying: HashSet<usize> = kept.iter().copied().collect();
        for at in present.into_iter().filter(|at| !staying.contains(at)) {
            let name = matching::name(&self.tree, self.tree.items(list)[at]);
            self.tree.remove(list, at, name);
        }
        let mut old_order = kept.into_iter();
        let mut written_order = Vec::new();
        let mut wanted_order = Vec::new();
        for (item, origin) in wanted.into_iter().zip(origins) {
            if let Some(origin) = origin {
                self.change(Slot::Item { list, index: in_text[origin] }, item);
                written_order.extend(old_order.next());
                wanted_order.push(in_text[origin]);
            } else {
                written_order.push(self.tree.count(list));
                wanted_order.push(self.tree.count(list));
                self.tree.push(list, Pair { key: item, value: item }, None);
            }
        }
        if written_order != wanted_order {
            self.orders.insert(list, wanted_order);
        }
        self.tree.nodes[list].sequence = Some(written_order);
    }
}

/// Collects each slot whose list or map was replaced, with the node that the text has there.
fn find_replaced(tree: &Tree, slot: Slot, found: &mut Vec<(Slot, Id)>) {
    let id = tree.at(slot);
    if let Some(old) = tree.nodes[id].replaces {
        if has_entries_to_keep(tree, old, id) && !has_embedded(tree, old) && !has_embedded(tree, id) {
            found.push((slot, old));
        }
    } else if tree.embedded.get(&id).is_some_and(|document| document.writable) {
        find_replaced(tree, Slot::Embedded { text: id }, found);
    } else {
        let is_list = matches!(tree.nodes[id].kind, Kind::List(_));
        for index in tree.sequence(id) {
            find_replaced(tree, if is_list { Slot::Item { list: id, index } } else { Slot::Value { map: id, index } }, found);
        }
    }
}

/// Whether both nodes are lists or both are maps, and the text has entries of `old`.
fn has_entries_to_keep(tree: &Tree, old: Id, new: Id) -> bool {
    let is_alike = matches!((&tree.nodes[old].kind, &tree.nodes[new].kind), (Kind::List(_), Kind::List(_)) | (Kind::Map(_), Kind::Map(_)));
    is_alike && tree.nodes[old].place.is_some() && tree.sequence(old).next().is_some()
}

/// Whether an edit has entered a document inside a text. The value of such a node does not show the changes of the document.
fn has_embedded(tree: &Tree, id: Id) -> bool {
    let mut entries = tree.sequence(id).filter_map(|at| tree.entry(id, at));
    tree.embedded.contains_key(&id) || entries.any(|entry| has_embedded(tree, entry.value))
}
