//! Finds the entries of the text whose layout a new entry copies.

use std::collections::HashMap;

use crate::rewrite::{Change, Parent};
use crate::tree::{Id, Kind, Pair, Shape, Tree};

/// Most entries on each side of a new entry that can be its model.
const MAX_DISTANCE: usize = 64;

/// A new entry, and the nodes of the text that it imitates.
#[derive(Debug, Clone, Copy)]
pub(crate) struct New {
    /// `None` for a list item.
    pub key: Option<Id>,
    pub value: Id,
    /// A neighbour. It shows how to write the key and the separator, or the dash.
    pub beside: Option<Pair>,
    /// A value of the same kind.
    pub model: Option<Id>,
}

/// For each key of a file, the first list (`false`) and the first map (`true`) with entries.
pub(crate) type Namesakes<'t> = HashMap<(&'t str, bool), Id>;

impl Change<'_> {
    /// Finds the models of an entry among the entries of `around`: the nearest before its position, or else the nearest behind it.
    pub fn imitate(&self, entry: Pair, around: Option<Parent>) -> New {
        let tree = self.tree;
        let near = around.into_iter().flat_map(|Parent { id, at }| {
            let positions = (0..=at).rev().take(MAX_DISTANCE).chain(at + 1..at + MAX_DISTANCE);
            positions.filter_map(move |at| old_entry(tree, id, at))
        });
        let key = (entry.key != entry.value).then_some(entry.key);
        let name = key.and_then(|key| tree.text(key));
        let same = name.and_then(|name| near.clone().find(|pair| tree.text(pair.key) == Some(name)));
        let values = same.into_iter().chain(near.clone()).map(|pair| pair.value);
        let model = match &tree.nodes[entry.value].kind {
            Kind::Text(text) => self.quoted_like(text, values, self.dialect.needs_quotes),
            kind @ (Kind::List(_) | Kind::Map(_)) => {
                let is_map = matches!(kind, Kind::Map(_));
                let fits = |id: &Id| has_entries(tree, *id) == Some(is_map);
                let namesake = || self.namesakes.get_or_init(|| namesakes(tree)).get(&(name?, is_map)).copied();
                same.map(|pair| pair.value).filter(fits).or_else(namesake).or_else(|| values.clone().find(fits))
            }
            _ => None,
        };
        let by_key = || {
            let key = self.quoted_like(name?, near.clone().map(|pair| pair.key), self.dialect.key_needs_quotes)?;
            near.clone().find(|pair| pair.key == key)
        };
        New { key, value: entry.value, beside: same.or_else(by_key).or_else(|| near.clone().next()), model }
    }

    /// The entries of a new list or map. The keys that its model has, too, follow the order of the model.
    pub fn children(&self, id: Id, model: Option<Id>) -> Vec<New> {
        let tree = self.tree;
        let mut entries: Vec<Pair> = tree.sequence(id).filter_map(|at| tree.entry(id, at)).collect();
        let keys = model.map_or(&[][..], |model| tree.pairs(model));
        let rank = |entry: &Pair| keys.iter().take(MAX_DISTANCE).position(|pair| tree.text(pair.key) == tree.text(entry.key));
        let mut known: Vec<Pair> = entries.iter().copied().filter(|entry| rank(entry).is_some()).collect();
        known.sort_by_key(rank);
        entries.iter_mut().filter(|entry| rank(entry).is_some()).zip(known).for_each(|(entry, known)| *entry = known);
        entries.into_iter().map(|entry| self.imitate(entry, model.map(|id| Parent { id, at: 0 }))).collect()
    }

    /// The models of a value that replaces the one at this place, or fills it.
    pub fn instead(&self, parent: Option<Parent>, value: Id) -> New {
        let old = parent.and_then(|Parent { id, at }| old_entry(self.tree, id, at));
        let key = old.filter(|old| old.key != old.value).map_or(value, |old| old.key);
        let new = self.imitate(Pair { key, value }, parent);
        let is_text = |id: &Id| matches!(self.tree.nodes[*id].kind, Kind::Text(_));
        New { model: old.map(|old| old.value).filter(|old| is_text(old) && is_text(&value)).or(new.model), ..new }
    }

    /// The first text that shows which quotes the authors prefer. A text that needs quotes shows at most their kind.
    fn quoted_like(&self, new: &str, others: impl Iterator<Item = Id>, needs_quotes: fn(&str) -> bool) -> Option<Id> {
        let needed = needs_quotes(new);
        others.filter(|id| self.place(*id).shape != Shape::BlockText).find(|id| match &self.tree.nodes[*id].kind {
            Kind::Text(_) if self.quotes(Some(*id)) == Shape::Plain => !needed,
            Kind::Text(text) => !needs_quotes(text) || needed && self.quotes(Some(*id)) == Shape::SingleQuoted,
            _ => false,
        })
    }

    /// The quotes of a key or value of the text.
    pub fn quotes(&self, id: Option<Id>) -> Shape {
        match id.and_then(|id| self.source.byte(self.place(id).start)) {
            Some(b'"') => Shape::DoubleQuoted,
            Some(b'\'') => Shape::SingleQuoted,
            _ => Shape::Plain,
        }
    }
}

/// An entry as the text has it, also if an edit removed it or replaced its value.
pub(crate) fn old_entry(tree: &Tree, id: Id, at: usize) -> Option<Pair> {
    let old = |id: Id| Some(tree.nodes[id].replaces.unwrap_or(id)).filter(|old| tree.nodes[*old].place.is_some());
    let entry = tree.entry(id, at)?;
    Some(Pair { key: old(entry.key)?, value: old(entry.value)? })
}

/// Whether a node with entries in the text is a map. `None`: it has no entries, or no text of its own.
fn has_entries(tree: &Tree, id: Id) -> Option<bool> {
    old_entry(tree, id, 0)?;
    matches!(tree.nodes[id].place?.shape, Shape::Brackets | Shape::Lines).then(|| matches!(tree.nodes[id].kind, Kind::Map(_)))
}

fn namesakes(tree: &Tree) -> Namesakes<'_> {
    let pairs = (0..tree.nodes.len()).flat_map(|id| tree.pairs(id)).rev();
    pairs.filter_map(|pair| Some(((tree.text(pair.key)?, has_entries(tree, pair.value)?), pair.value))).collect()
}
