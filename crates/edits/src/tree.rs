//! The values of a file, with their places in its text. Edits first change this tree. Then the differences are written into the text.
//!
//! No node is deleted from the tree. A removed node is marked, and a new node has no place in the text. So the text can be written from the
//! tree, and every change can be undone.

use std::collections::{HashMap, HashSet};

/// The number of a node in its tree.
pub(crate) type Id = usize;

#[derive(Debug, Clone, Default)]
pub(crate) struct Tree {
    pub nodes: Vec<Node>,
    /// The root of each document. Only YAML has several.
    pub documents: Vec<Id>,
    /// The nodes that aliases refer to, by the number of their anchor.
    pub anchors: HashMap<usize, Id>,
    /// The anchors that have an alias.
    pub aliased: HashSet<usize>,
    /// The documents inside text values that edits have entered, by the node of the text.
    pub embedded: HashMap<Id, Embedded>,
    /// The text that the places refer to. Only YAML keeps it, to read embedded documents.
    pub text: String,
    /// The line with the column names of a table. It stays the first line.
    pub heading: Option<Id>,
    /// The YAML block text whose last line ends the file without a line end. Some programs add one to the text, and others do not.
    pub open_text: Option<Id>,
    /// The HCL blocks without labels. One such block alone is a map, and also a list of one item.
    pub blocks: HashSet<Id>,
    /// The names by which edits removed entries.
    pub removed_as: HashMap<Id, String>,
    /// The first byte of the last entry on the path of the present edit. A refusal names its line.
    pub reached: Option<usize>,
    /// The number of undone changes.
    pub undone: usize,
    done: Vec<Done>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Embedded {
    pub root: Id,
    pub writable: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct Node {
    pub kind: Kind,
    pub place: Option<NodeSpan>,
    pub tag: Option<String>,
    pub anchor: Option<usize>,
    /// An edit removed this list item, or the pair of this key.
    pub gone: bool,
    /// The node of the text that this one replaces.
    pub replaces: Option<Id>,
    /// The positions of the existing entries, in the order of the new text. A new entry always gets the last position, so no position
    /// changes. `None`: the order of the positions.
    pub sequence: Option<Vec<usize>>,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Kind {
    Text(String),
    /// A number, a boolean, a date or an expression, compared by its text.
    Plain(String),
    Null,
    Alias(usize),
    List(Vec<Id>),
    Map(Vec<Pair>),
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Pair {
    pub key: Id,
    pub value: Id,
}

/// Place of a node in the text, in bytes.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct NodeSpan {
    /// The first byte of the list item or pair: its dash, its key, its table's header.
    pub mark: usize,
    /// The end of the dash, colon, anchor or tag before the node. If the node is empty, its value is written here.
    pub after: usize,
    pub start: usize,
    pub end: usize,
    pub shape: Shape,
}

/// Form of a node in the text.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) enum Shape {
    #[default]
    Plain,
    SingleQuoted,
    DoubleQuoted,
    /// A text of several lines below its key.
    BlockText,
    /// A list or map between brackets.
    Brackets,
    /// A list or map with a line for each entry.
    Lines,
    /// A list of tables or blocks, each with its own header.
    Tables,
    /// A table or block that exists only as a part of other headers, or of dotted keys.
    Implied,
}

#[derive(Debug, Clone)]
enum Done {
    Pushed(Id),
    Sequenced(Id),
    Removed { id: Id, at: usize, rank: Option<usize> },
    Replaced { slot: Slot, old: Id },
}

/// The parent of a node.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Slot {
    Document(usize),
    Embedded { text: Id },
    Item { list: Id, index: usize },
    Value { map: Id, index: usize },
}

impl Tree {
    pub fn add(&mut self, kind: Kind, place: Option<NodeSpan>) -> Id {
        self.nodes.push(Node { kind, place, tag: None, anchor: None, gone: false, replaces: None, sequence: None });
        self.nodes.len() - 1
    }

    /// For a document inside a text, whose end is not that of the file.
    pub fn with_closed_texts(self) -> Self {
        Self { open_text: None, ..self }
    }

    /// The first byte of the node in the text, or of the node that it replaces.
    pub fn start(&self, id: Id) -> Option<usize> {
        let node = &self.nodes[id];
        node.place.or_else(|| self.nodes[node.replaces?].place).map(|place| place.start)
    }

    /// Notes that an edit has come to this node. A new node has no place, so the entry around it stays noted.
    pub fn reach(&mut self, id: Id) {
        self.reached = self.nodes[id].place.map(|place| place.mark).or(self.reached);
    }

    pub fn at(&self, slot: Slot) -> Id {
        match slot {
            Slot::Document(index) => self.documents[index],
            Slot::Embedded { text } => self.embedded[&text].root,
            Slot::Item { list, index } => self.items(list)[index],
            Slot::Value { map, index } => self.pairs(map)[index].value,
        }
    }

    /// The items of a list, including removed ones. Empty if the node is not a list.
    pub fn items(&self, list: Id) -> &[Id] {
        if let Kind::List(items) = &self.nodes[list].kind { items } else { &[] }
    }

    /// The pairs of a map, including removed ones. Empty if the node is not a map.
    pub fn pairs(&self, map: Id) -> &[Pair] {
        if let Kind::Map(pairs) = &self.nodes[map].kind { pairs } else { &[] }
    }

    /// The number of entries of a list or map, including removed ones.
    pub fn count(&self, id: Id) -> usize {
        self.items(id).len() + self.pairs(id).len()
    }

    /// The entry at a position of a list or map. A list item is its own key.
    pub fn entry(&self, id: Id, at: usize) -> Option<Pair> {
        self.items(id).get(at).map(|item| Pair { key: *item, value: *item }).or_else(|| self.pairs(id).get(at).copied())
    }

    /// The positions of the existing entries, in their order.
    pub fn sequence(&self, id: Id) -> impl DoubleEndedIterator<Item = usize> + '_ {
        let kept = self.nodes[id].sequence.as_deref();
        let all = 0..kept.map_or(self.count(id), |_| 0);
        let live = all.filter(move |at| self.entry(id, *at).is_some_and(|entry| !self.nodes[entry.key].gone));
        kept.unwrap_or_default().iter().copied().chain(live)
    }

    pub fn live_items(&self, list: Id) -> impl DoubleEndedIterator<Item = Id> + '_ {
        self.sequence(list).filter_map(move |at| self.items(list).get(at).copied())
    }

    pub fn live_pairs(&self, map: Id) -> impl Iterator<Item = Pair> + '_ {
        self.sequence(map).filter_map(move |at| self.pairs(map).get(at).copied())
    }

    /// Whether the text has neither this node nor one that it replaces.
    pub fn is_new(&self, id: Id) -> bool {
        self.nodes[id].place.is_none() && self.nodes[id].replaces.is_none()
    }

    /// The text of a key or another single value.
    pub fn text(&self, id: Id) -> Option<&str> {
        match &self.nodes[id].kind {
            Kind::Text(text) | Kind::Plain(text) => Some(text),
            Kind::Null => Some("~"),
            _ => None,
        }
    }

    /// Prepares a list or map for entries that do not go to its end.
    pub fn keep_sequence(&mut self, id: Id) {
        if self.nodes[id].sequence.is_none() {
            self.nodes[id].sequence = Some(self.sequence(id).collect());
            self.done.push(Done::Sequenced(id));
        }
    }

    /// Adds an entry behind `rank` others, or else at the end. A rank needs [`Tree::keep_sequence`].
    pub fn push(&mut self, id: Id, entry: Pair, rank: Option<usize>) {
        let at = self.count(id);
        match &mut self.nodes[id].kind {
            Kind::List(items) => items.push(entry.value),
            Kind::Map(pairs) => pairs.push(entry),
            _ => return,
        }
        if let Some(sequence) = &mut self.nodes[id].sequence {
            sequence.insert(rank.unwrap_or(sequence.len()), at);
        }
        self.done.push(Done::Pushed(id));
    }

    /// Marks an entry of a list or map as removed. Comments above it with this name go with it.
    pub fn remove(&mut self, id: Id, at: usize, name: String) {
        let Some(entry) = self.entry(id, at) else { return };
        self.nodes[entry.key].gone = true;
        self.removed_as.insert(entry.key, name);
        let rank = self.leave_sequence(id, at);
        self.done.push(Done::Removed { id, at, rank });
    }

    fn leave_sequence(&mut self, id: Id, at: usize) -> Option<usize> {
        let sequence = self.nodes[id].sequence.as_mut()?;
        let rank = sequence.iter().position(|held| *held == at)?;
        sequence.remove(rank);
        Some(rank)
    }

    pub fn replace(&mut self, slot: Slot, new: Id) {
        let old = self.at(slot);
        self.nodes[new].replaces = self.nodes[old].replaces.or(Some(old));
        self.hang(slot, new);
        self.done.push(Done::Replaced { slot, old });
    }

    /// Puts a node into a slot. Unlike [`Tree::replace`], this cannot be undone.
    pub fn hang(&mut self, slot: Slot, id: Id) {
        match slot {
            Slot::Document(index) => self.documents[index] = id,
            Slot::Embedded { text } => drop(self.embedded.entry(text).and_modify(|document| document.root = id)),
            Slot::Item { list, index } => {
                if let Kind::List(items) = &mut self.nodes[list].kind {
                    items[index] = id;
                }
            }
            Slot::Value { map, index } => {
                if let Kind::Map(pairs) = &mut self.nodes[map].kind {
                    pairs[index].value = id;
                }
            }
        }
    }

    /// A point for [`Tree::undo_to`].
    pub fn now(&self) -> usize {
        self.done.len()
    }

    pub fn undo_to(&mut self, now: usize) {
        while self.done.len() > now {
            self.undone += 1;
            match self.done.pop() {
                Some(Done::Pushed(id)) => {
                    self.leave_sequence(id, self.count(id) - 1);
                    match &mut self.nodes[id].kind {
                        Kind::List(items) => drop(items.pop()),
                        Kind::Map(pairs) => drop(pairs.pop()),
                        _ => {}
                    }
                }
                Some(Done::Sequenced(id)) => self.nodes[id].sequence = None,
                Some(Done::Removed { id, at, rank }) => {
                    if let Some(entry) = self.entry(id, at) {
                        self.nodes[entry.key].gone = false;
                    }
                    if let Some((sequence, rank)) = self.nodes[id].sequence.as_mut().zip(rank) {
                        sequence.insert(rank, at);
                    }
                }
                Some(Done::Replaced { slot, old }) => self.hang(slot, old),
                None => {}
            }
        }
    }
}
