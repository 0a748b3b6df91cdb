//! Finds list items and keys without reading all of them, so that a thousand edits of one long list stay fast.

use std::collections::HashMap;

use serde_json::{Map, Value};

use crate::names::folded;
use crate::number::{rounded, written};
use crate::order::Orders;
use crate::tree::{Id, Kind, Tree};
use crate::values::{as_map, fits, holds_pairs, value_of};

/// The positions at which a word was in a list or map. An entry may be outdated, so each one is checked again.
type Positions = HashMap<String, Vec<usize>>;

#[derive(Debug, Default)]
pub(crate) struct Index {
    lists: HashMap<Id, Positions>,
    maps: HashMap<Id, Positions>,
    /// By list, and by the key whose value is the item's name. Its words are folded names.
    names: HashMap<(Id, Option<String>), Positions>,
    pub orders: Orders,
}

impl Index {
    /// The existing items of a list that match `wanted`.
    pub fn items(&mut self, tree: &Tree, list: Id, wanted: &Value) -> Vec<usize> {
        self.candidates(tree, list, word_of(wanted)).into_iter().filter(|at| fits(tree, tree.items(list)[*at], wanted)).collect()
    }

    /// All spellings of this name in a list. The name of an object is the value of `key`.
    pub fn spellings(&mut self, tree: &Tree, list: Id, key: Option<&str>, name: &str) -> Vec<String> {
        let positions = self.names.entry((list, key.map(str::to_owned))).or_insert_with(|| {
            let mut positions = Positions::new();
            for (at, item) in tree.items(list).iter().enumerate() {
                note_name(tree, *item, key, at, &mut positions);
            }
            positions
        });
        let wanted = folded(name);
        let mut found: Vec<String> = positions
            .get(&wanted)
            .into_iter()
            .flatten()
            .filter_map(|at| tree.items(list).get(*at))
            .filter(|item| !tree.nodes[**item].gone)
            .filter_map(|item| name_of(tree, *item, key))
            .filter(|found| folded(found) == wanted)
            .collect();
        found.sort_unstable();
        found.dedup();
        found
    }

    /// The existing items of a list that have these pairs.
    pub fn holders(&mut self, tree: &Tree, list: Id, pairs: &Map<String, Value>) -> Vec<usize> {
        self.possible_holders(tree, list, pairs).into_iter().filter(|at| holds_pairs(tree, tree.items(list)[*at], pairs)).collect()
    }

    /// The existing items of a list that may have these pairs, also through an alias.
    pub fn possible_holders(&mut self, tree: &Tree, list: Id, pairs: &Map<String, Value>) -> Vec<usize> {
        let word = if crate::parts::beginning(pairs).is_none() { word_of_pairs(pairs) } else { None };
        self.candidates(tree, list, word)
    }

    /// The existing pair of a map with this key.
    pub fn key(&mut self, tree: &Tree, map: Id, key: &str) -> Option<usize> {
        self.pairs_with_key(tree, map, key).first().copied()
    }

    /// The existing pairs of a map with this key. There are several if the file repeats the key.
    pub fn pairs_with_key(&mut self, tree: &Tree, map: Id, key: &str) -> Vec<usize> {
        let positions = self.maps.entry(map).or_insert_with(|| {
            let mut positions = Positions::new();
            for (at, pair) in tree.pairs(map).iter().enumerate() {
                if let Some(key) = tree.text(pair.key) {
                    positions.entry(key.to_owned()).or_default().push(at);
                }
            }
            positions
        });
        let is_key =
            |at: &usize| tree.pairs(map).get(*at).is_some_and(|pair| !tree.nodes[pair.key].gone && tree.text(pair.key) == Some(key));
        positions.get(key).into_iter().flatten().copied().filter(is_key).collect()
    }

    /// Adds the last pair of a map to the index.
    pub fn added_key(&mut self, tree: &Tree, map: Id, key: &str) {
        self.orders.changed(map, tree.count(map) - 1);
        if let Some(positions) = self.maps.get_mut(&map) {
            positions.entry(key.to_owned()).or_default().push(tree.pairs(map).len() - 1);
        }
    }

    /// Adds a new or changed list item to the index.
    pub fn changed_item(&mut self, tree: &Tree, list: Id, at: usize) {
        self.orders.changed(list, at);
        if let Some(positions) = self.lists.get_mut(&list) {
            note(tree, tree.items(list)[at], at, positions);
        }
        for ((_, key), positions) in self.names.iter_mut().filter(|((of, _), _)| *of == list) {
            note_name(tree, tree.items(list)[at], key.as_deref(), at, positions);
        }
    }

    fn candidates(&mut self, tree: &Tree, list: Id, word: Option<String>) -> Vec<usize> {
        let items = tree.items(list);
        let live = |at: &usize| items.get(*at).is_some_and(|item| !tree.nodes[*item].gone);
        let Some(word) = word else { return (0..items.len()).filter(live).collect() };
        let positions = self.lists.entry(list).or_insert_with(|| {
            let mut positions = Positions::new();
            items.iter().enumerate().for_each(|(at, item)| note(tree, *item, at, &mut positions));
            positions
        });
        let mut found: Vec<usize> = positions.get(&word).into_iter().flatten().copied().filter(live).collect();
        found.sort_unstable();
        found.dedup();
        found
    }
}

fn note(tree: &Tree, item: Id, at: usize, positions: &mut Positions) {
    for word in words(tree, item) {
        positions.entry(word).or_default().push(at);
    }
    for pair in tree.live_pairs(resolved(tree, item)) {
        if let Some(key) = tree.text(pair.key) {
            for word in words(tree, pair.value) {
                positions.entry(pair_word(key, &word)).or_default().push(at);
            }
        }
    }
}

fn note_name(tree: &Tree, item: Id, key: Option<&str>, at: usize, positions: &mut Positions) {
    if let Some(name) = name_of(tree, item, key) {
        positions.entry(folded(&name)).or_default().push(at);
    }
}

/// The text of an item, or of its value for the key.
pub(crate) fn name_of(tree: &Tree, item: Id, key: Option<&str>) -> Option<String> {
    let item = resolved(tree, item);
    let named = match key {
        Some(key) => tree.live_pairs(item).find(|pair| tree.text(pair.key) == Some(key)).map(|pair| resolved(tree, pair.value))?,
        None => item,
    };
    match &tree.nodes[named].kind {
        Kind::Text(text) | Kind::Plain(text) => Some(text.clone()),
        _ => None,
    }
}

pub(crate) fn resolved(tree: &Tree, id: Id) -> Id {
    match tree.nodes[id].kind {
        Kind::Alias(anchor) => tree.anchors.get(&anchor).copied().unwrap_or(id),
        _ => id,
    }
}

/// The forms in which a request can name a single value: `1.10` as it is written, and as the number 1.1.
fn words(tree: &Tree, id: Id) -> Vec<String> {
    let id = resolved(tree, id);
    match &tree.nodes[id].kind {
        Kind::Text(text) => vec![text.clone()],
        Kind::Plain(text) => {
            let mut words = vec![text.clone()];
            words.extend(word_of(&rounded(&value_of(tree, id))).filter(|word| word != text));
            words
        }
        _ => Vec::new(),
    }
}

fn word_of(wanted: &Value) -> Option<String> {
    if let Some(text) = written(wanted) {
        return Some(text.to_owned());
    }
    match wanted {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(wanted.to_string()),
        Value::Object(pairs) => word_of_pairs(pairs),
        Value::Null | Value::Array(_) => None,
    }
}

/// The word of the first pair with a single value. The index has no words for the maps inside an item.
fn word_of_pairs(pairs: &Map<String, Value>) -> Option<String> {
    pairs.iter().filter(|(_, value)| as_map(value).is_none()).find_map(|(key, value)| Some(pair_word(key, &word_of(value)?)))
}

fn pair_word(key: &str, word: &str) -> String {
    format!("{key}\0{word}")
}
