//! Finds the old item of a list that each new item continues.

use std::collections::{HashMap, VecDeque};

use crate::tree::{Id, Kind, Tree};
use crate::values::value_of;

/// For each new item, the position of its old item. Each old item is used at most once. The first rule that fits decides:
///
/// 1. The items are equal.
/// 2. They are maps with a pair, such as `name: shop`, that no other item of either list has.
/// 3. They have the same position in two equally long runs of remaining items.
pub(super) fn origins(tree: &Tree, old: &[Id], new: &[Id]) -> Vec<Option<usize>> {
    let mut matching = Matching { tree, old, new, origins: vec![None; new.len()], is_taken: vec![false; old.len()] };
    matching.equal_items();
    matching.maps_with_a_unique_pair();
    matching.runs_of_equal_length();
    matching.origins
}

/// The name by which a comment can mention an item: its text, or the first text of a map.
pub(super) fn name(tree: &Tree, item: Id) -> String {
    tree.text(item).or_else(|| single_pairs(tree, item).next().map(|(_, text)| text)).unwrap_or_default().to_owned()
}

struct Matching<'t> {
    tree: &'t Tree,
    old: &'t [Id],
    new: &'t [Id],
    origins: Vec<Option<usize>>,
    is_taken: Vec<bool>,
}

impl Matching<'_> {
    /// Does nothing if one of the items already has a partner.
    fn join(&mut self, old: usize, new: usize) {
        if !self.is_taken[old] && self.origins[new].is_none() {
            self.is_taken[old] = true;
            self.origins[new] = Some(old);
        }
    }

    /// Items that keep their position come first, so that a repeated value does not seem to move.
    fn equal_items(&mut self) {
        let values = |items: &[Id]| items.iter().map(|item| value_of(self.tree, *item).to_string()).collect::<Vec<_>>();
        let old = values(self.old);
        let new = values(self.new);
        let same_start = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
        let same_end = old[same_start..].iter().rev().zip(new[same_start..].iter().rev()).take_while(|(old, new)| old == new).count();
        for back in 1..=same_end {
            self.join(old.len() - back, new.len() - back);
        }
        let aligned = if old.len() == new.len() { old.len() } else { same_start };
        for at in (0..aligned).filter(|at| old[*at] == new[*at]) {
            self.join(at, at);
        }
        let mut free: HashMap<&str, VecDeque<usize>> = HashMap::new();
        for at in (0..old.len()).filter(|at| !self.is_taken[*at]) {
            free.entry(&old[at]).or_default().push_back(at);
        }
        for (at, value) in new.iter().enumerate() {
            if self.origins[at].is_none()
                && let Some(origin) = free.get_mut(value.as_str()).and_then(VecDeque::pop_front)
            {
                self.join(origin, at);
            }
        }
    }

    /// The first pair of a map usually names it, so all first pairs are tried before any other.
    fn maps_with_a_unique_pair(&mut self) {
        let old = holders(self.tree, self.old);
        let new = holders(self.tree, self.new);
        let mut candidates = Vec::new();
        for (at, item) in self.old.iter().enumerate() {
            for (rank, pair) in single_pairs(self.tree, *item).enumerate() {
                if let ([_], Some([partner])) = (old[&pair].as_slice(), new.get(&pair).map(Vec::as_slice)) {
                    candidates.push((rank, at, *partner));
                }
            }
        }
        candidates.sort_unstable();
        for (_, old, new) in candidates {
            self.join(old, new);
        }
    }

    /// A run of new items is compared with the run of old items behind the same neighbour.
    fn runs_of_equal_length(&mut self) {
        let mut start = 0;
        while start < self.new.len() {
            let length = self.origins[start..].iter().take_while(|origin| origin.is_none()).count();
            let old_start = self.origins[..start].last().copied().flatten().map_or(0, |origin| origin + 1);
            if self.is_taken[old_start..].iter().take_while(|is_taken| !**is_taken).count() == length {
                for step in 0..length {
                    if can_become(self.tree, self.old[old_start + step], self.new[start + step]) {
                        self.join(old_start + step, start + step);
                    }
                }
            }
            start += length + 1;
        }
    }
}

/// A YAML tag or anchor stays in the text when the value behind it changes, so such an item is removed instead.
fn can_become(tree: &Tree, old: Id, new: Id) -> bool {
    let node = &tree.nodes[old];
    let is_alike = match (&node.kind, &tree.nodes[new].kind) {
        (Kind::List(_), Kind::List(_)) | (Kind::Map(_), Kind::Map(_)) => true,
        (Kind::List(_) | Kind::Map(_), _) | (_, Kind::List(_) | Kind::Map(_)) => false,
        _ => true,
    };
    is_alike && node.tag.is_none() && node.anchor.is_none()
}

/// The pairs of a map whose value is neither a list nor a map.
fn single_pairs(tree: &Tree, map: Id) -> impl Iterator<Item = (&str, &str)> {
    tree.live_pairs(map).filter_map(move |pair| tree.text(pair.key).zip(tree.text(pair.value)))
}

/// For each single pair, the positions of the items that have it.
fn holders<'t>(tree: &'t Tree, items: &[Id]) -> HashMap<(&'t str, &'t str), Vec<usize>> {
    let mut holders: HashMap<_, Vec<usize>> = HashMap::new();
    for (at, item) in items.iter().enumerate() {
        for pair in single_pairs(tree, *item) {
            holders.entry(pair).or_default().push(at);
        }
    }
    holders
}
