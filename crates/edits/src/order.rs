//! Finds the place of a new list item or key among the others.

use std::borrow::Cow;
use std::collections::HashMap;

use crate::Order;
use crate::names::folded;
use crate::tree::{Id, Kind, Tree};

/// Fewer entries are often sorted by chance.
const MIN_SORTED_ENTRIES: usize = 3;

/// Most entries that a new name is compared with one by one. A longer list is halved first.
const MAX_COMPARED_ENTRIES: usize = 128;

/// Entries on each side of the middle that decide on the half, so that a few misplaced entries do not mislead.
const VOTERS: usize = 7;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Rule {
    Caseless,
    Bytes,
    Numbers,
}

#[derive(Debug, PartialEq, PartialOrd)]
enum Name<'t> {
    Number(f64),
    Text(Cow<'t, str>),
}

/// What is known about the order of each list and map, so that a thousand additions read it only once.
#[derive(Debug, Default)]
pub(crate) struct Orders {
    known: HashMap<Id, HashMap<(Rule, Option<String>), Known>>,
    /// [`Tree::undone`] at the time of that knowledge.
    undone: usize,
}

#[derive(Debug)]
enum Known {
    /// Sorted, except perhaps for the entries at these positions, which are new or changed.
    Sorted { unchecked: Vec<usize> },
    /// The entries at these two positions are in the wrong order.
    Unsorted(usize, usize),
}

impl Orders {
    /// Notes a new or changed entry.
    pub fn changed(&mut self, id: Id, at: usize) {
        for known in self.known.get_mut(&id).into_iter().flat_map(HashMap::values_mut) {
            if let Known::Sorted { unchecked } = known {
                unchecked.push(at);
            }
        }
    }

    /// How many entries of a list or map come before the `new` item or key. `None`: all. The name of an object is its value for `by`.
    pub fn rank(&mut self, tree: &mut Tree, id: Id, new: Id, by: Option<&str>, order: Order) -> Option<usize> {
        let rules: &[Rule] = match order {
            Order::Append => return None,
            Order::Caseless => &[Rule::Caseless],
            Order::Bytes => &[Rule::Bytes],
            Order::Kept if matches!(name(tree, new, by, Rule::Numbers)?, Name::Number(_)) => &[Rule::Numbers],
            Order::Kept => &[Rule::Caseless, Rule::Bytes],
        };
        tree.keep_sequence(id);
        let tree = &*tree;
        let sequence = tree.nodes[id].sequence.as_deref()?;
        let mut lists = rules.iter().map(|rule| Names { tree, id, sequence, by, rule: *rule });
        let names = lists.find(|names| order != Order::Kept || self.is_sorted(names))?;
        Some(names.best_rank(&name(tree, new, by, names.rule)?))
    }

    fn is_sorted(&mut self, names: &Names<'_>) -> bool {
        if names.named(names.sequence.iter()).take(MIN_SORTED_ENTRIES).count() < MIN_SORTED_ENTRIES {
            return false;
        }
        // Options sort before other words, so a command line is often sorted by chance.
        if matches!(names.named(names.sequence.iter()).next(), Some((_, Name::Text(first))) if first.starts_with('-') && first.trim_start_matches('-').starts_with(char::is_alphabetic))
        {
            return false;
        }
        if std::mem::replace(&mut self.undone, names.tree.undone) != names.tree.undone {
            self.known.clear();
        }
        let known = self.known.entry(names.id).or_default();
        let key = (names.rule, names.by.map(str::to_owned));
        let wrong = match known.get(&key) {
            Some(Known::Sorted { unchecked }) => unchecked.iter().find_map(|at| names.wrong_pair_around(*at)),
            Some(Known::Unsorted(a, b)) if names.wrong_pair([a, b].into_iter()).is_some() => Some((*a, *b)),
            _ => names.wrong_pair(names.sequence.iter()),
        };
        known.insert(key, wrong.map_or(Known::Sorted { unchecked: Vec::new() }, |(a, b)| Known::Unsorted(a, b)));
        wrong.is_none()
    }
}

/// The names of the entries of a list or map. Entries without a name, such as aliases, do not count.
struct Names<'t> {
    tree: &'t Tree,
    id: Id,
    sequence: &'t [usize],
    by: Option<&'t str>,
    rule: Rule,
}

impl<'t> Names<'t> {
    fn at(&self, at: usize) -> Option<Name<'t>> {
        let entry = self.tree.entry(self.id, at)?.key;
        if self.tree.nodes[entry].gone || self.tree.heading == Some(entry) {
            return None;
        }
        name(self.tree, entry, self.by, self.rule)
    }

    fn named<'p>(&self, positions: impl Iterator<Item = &'p usize>) -> impl Iterator<Item = (usize, Name<'t>)> {
        positions.filter_map(|at| Some((*at, self.at(*at)?)))
    }

    /// The first two entries that follow each other in the wrong order.
    fn wrong_pair<'p>(&self, positions: impl Iterator<Item = &'p usize>) -> Option<(usize, usize)> {
        let mut named = self.named(positions);
        let mut before = named.next()?;
        for next in named {
            if before.1 > next.1 {
                return Some((before.0, next.0));
            }
            before = next;
        }
        None
    }

    fn wrong_pair_around(&self, at: usize) -> Option<(usize, usize)> {
        let rank = self.sequence.iter().position(|held| *held == at)?;
        let before = self.named(self.sequence[..rank].iter().rev()).next();
        let after = self.named(self.sequence[rank + 1..].iter()).next();
        self.wrong_pair(before.iter().map(|(at, _)| at).chain([&at]).chain(after.iter().map(|(at, _)| at)))
    }

    /// The last rank at which the fewest entries are on the wrong side of the new name.
    fn best_rank(&self, new: &Name<'_>) -> usize {
        let side = |at: &usize| self.at(*at).map_or(0, |name| if name <= *new { 1_isize } else { -1 });
        let mut from = 0;
        let mut to = self.sequence.len();
        while to - from > MAX_COMPARED_ENTRIES {
            let middle = from.midpoint(to);
            match self.sequence[middle - VOTERS..=middle + VOTERS].iter().map(side).sum() {
                0 => break,
                1.. => from = middle - VOTERS,
                _ => to = middle + VOTERS + 1,
            }
        }
        let mut sum = 0;
        let mut best = (0, from);
        for rank in from..to {
            sum += side(&self.sequence[rank]);
            best = best.max((sum, rank + 1));
        }
        best.1
    }
}

fn name<'t>(tree: &'t Tree, entry: Id, by: Option<&str>, rule: Rule) -> Option<Name<'t>> {
    let id = by.and_then(|by| tree.live_pairs(entry).find(|pair| tree.text(pair.key) == Some(by))).map_or(entry, |pair| pair.value);
    let text = tree.text(id)?;
    Some(match (rule, &tree.nodes[id].kind) {
        (Rule::Caseless, _) => Name::Text(folded(text).into()),
        (Rule::Numbers, Kind::Plain(_)) => text.parse().map_or(Name::Text(text.into()), Name::Number),
        _ => Name::Text(text.into()),
    })
}
