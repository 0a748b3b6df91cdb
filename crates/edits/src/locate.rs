//! Finds the place that an edit names, from the root of a document.

use std::collections::BTreeSet;

use crate::index::{Index, resolved};
use crate::tree::{Id, Kind, Pair, Shape, Slot, Tree};
use crate::{Action, Cause, Edit, Order, Step, describe, embedded, parts, selector};

/// Where the path of an edit ends.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Spot {
    There(Slot),
    /// All steps exist except the last key, which this map does not have.
    NoKey(Id),
    /// A part of the path does not exist, and the edit only removes.
    Nowhere,
}

/// The surroundings of the place of an edit.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Around {
    /// The innermost list item: its list and its position.
    pub item: Option<(Id, usize)>,
    /// Whether a table between that item and the place exists only in the headers of its subtables. Such a table disappears with its last
    /// subtable.
    pub may_vanish: bool,
    /// Whether the place is in an embedded document that can only be read.
    pub read_only: bool,
}

/// Finds the place of an edit and its surroundings. Creates missing parts of the path if the edit says so.
pub(crate) fn locate(tree: &mut Tree, index: &mut Index, document: usize, edit: &Edit) -> Result<(Spot, Around), Cause> {
    let takes_away = matches!(edit.action, Action::Remove { .. } | Action::Unset);
    let mut around = Around::default();
    let mut slot = Slot::Document(document);
    for (done, step) in edit.at.iter().enumerate() {
        let last = done + 1 == edit.at.len();
        let missing = || Cause::Missing { what: describe::place(&edit.at[..=done]) };
        let id = tree.at(slot);
        tree.reach(id);
        refuse_shared(tree, id, edit)?;
        let enters = matches!(step, Step::Key(key) if key == embedded::STEP);
        let is_empty_text = tree.text(id) == Some("") && tree.nodes[id].place.is_some_and(|place| place.shape != Shape::BlockText);
        if matches!(tree.nodes[id].kind, Kind::Null) || enters && is_empty_text {
            if takes_away {
                return Ok((Spot::Nowhere, around));
            }
            let may_make = edit.create || last && matches!(edit.action, Action::Set(_));
            if !may_make {
                return Err(missing());
            }
            let empty = empty_for(tree, step);
            tree.replace(slot, empty);
        }
        let id = tree.at(slot);
        slot = match (&tree.nodes[id].kind, step) {
            (Kind::Map(_), Step::Key(key)) => match index.key(tree, id, key) {
                Some(at) => Slot::Value { map: id, index: at },
                None if let Some(merge) = index.key(tree, id, "<<") => {
                    tree.reach(tree.pairs(id)[merge].key);
                    return Err(Cause::Inherited { what: describe::place(&edit.at[..=done]) });
                }
                None if last => return Ok((Spot::NoKey(id), around)),
                None if takes_away => return Ok((Spot::Nowhere, around)),
                None if !edit.create => return Err(missing()),
                None => {
                    let value = empty_for(tree, &edit.at[done + 1]);
                    push_pair(tree, index, id, key, value, Order::Append);
                    Slot::Value { map: id, index: tree.pairs(id).len() - 1 }
                }
            },
            (Kind::List(_), Step::Item(pairs)) => match index.holders(tree, id, &selector::as_in_list(tree, id, pairs))[..] {
                [at] => Slot::Item { list: id, index: at },
                [] if takes_away => return Ok((Spot::Nowhere, around)),
                [] if parts::beginning(pairs).is_some() => return Err(Cause::Absent { what: describe::place(&edit.at[..=done]) }),
                [] if !edit.create => return Err(missing()),
                [] => {
                    let value = selector::as_in_list(tree, id, pairs).into_owned().into();
                    let item = crate::values::plant(tree, &value, &keys_in_use(tree, id));
                    let by = if pairs.len() == 1 { pairs.keys().next().map(String::as_str) } else { None };
                    push_item(tree, index, id, item, by, edit.order.filter(|order| *order == Order::Append).unwrap_or(Order::Kept));
                    Slot::Item { list: id, index: tree.items(id).len() - 1 }
                }
                [..] => return Err(Cause::Ambiguous { what: describe::place(&edit.at[..=done]) }),
            },
            (Kind::Map(_), Step::Item(pairs)) if !last && tree.blocks.contains(&id) => {
                match crate::values::holds_pairs(tree, id, &selector::as_in_list(tree, id, pairs)) {
                    true => slot,
                    false if takes_away => return Ok((Spot::Nowhere, around)),
                    false => return Err(if edit.create { crate::hcl::new_block() } else { missing() }),
                }
            }
            (Kind::Text(_), _) if enters => {
                around.read_only |= !embedded::enter(tree, id)?;
                Slot::Embedded { text: id }
            }
            (found, Step::Key(_)) => return Err(Cause::WrongType { expected: "a map", found: name(found) }),
            (found, Step::Item(_)) => return Err(Cause::WrongType { expected: "a list", found: name(found) }),
        };
        if let Slot::Item { list, index } = slot {
            around = Around { item: Some((list, index)), may_vanish: false, ..around };
        } else if !last || edit.action != Action::Unset {
            let shape = tree.nodes[tree.at(slot)].place.map(|place| place.shape);
            around.may_vanish |= matches!(shape, Some(Shape::Tables | Shape::Implied));
        }
    }
    tree.reach(tree.at(slot));
    refuse_shared(tree, tree.at(slot), edit)?;
    Ok((Spot::There(slot), around))
}

/// A value that an anchor shares with another place cannot be changed at one place alone. With `anchors`, the edit means all places.
fn refuse_shared(tree: &Tree, id: Id, edit: &Edit) -> Result<(), Cause> {
    let node = &tree.nodes[id];
    let allowed = edit.anchored_value || edit.anchors && matches!(node.kind, Kind::List(_) | Kind::Map(_));
    let shared = matches!(node.kind, Kind::Alias(_)) || !allowed && node.anchor.is_some_and(|anchor| tree.aliased.contains(&anchor));
    if shared { Err(Cause::Shared) } else { Ok(()) }
}

/// Refuses to remove a node that an alias elsewhere refers to, or that contains such a node.
pub(crate) fn refuse_shared_within(tree: &Tree, id: Id) -> Result<(), Cause> {
    if tree.aliased.is_empty() {
        return Ok(());
    }
    if tree.nodes[id].anchor.is_some_and(|anchor| tree.aliased.contains(&anchor)) {
        return Err(Cause::Shared);
    }
    tree.live_items(id).try_for_each(|item| refuse_shared_within(tree, item))?;
    tree.live_pairs(id).try_for_each(|pair| {
        refuse_shared_within(tree, pair.key)?;
        refuse_shared_within(tree, pair.value)
    })
}

fn empty_for(tree: &mut Tree, step: &Step) -> Id {
    match step {
        Step::Key(key) if key == embedded::STEP => embedded::plant(tree),
        Step::Key(_) => tree.add(Kind::Map(Vec::new()), None),
        Step::Item(_) => tree.add(Kind::List(Vec::new()), None),
    }
}

pub(crate) fn push_pair(tree: &mut Tree, index: &mut Index, map: Id, name: &str, value: Id, order: Order) {
    let key = tree.add(Kind::Text(name.to_owned()), None);
    let rank = index.orders.rank(tree, map, key, None, order);
    tree.push(map, Pair { key, value }, rank);
    index.added_key(tree, map, name);
}

pub(crate) fn push_item(tree: &mut Tree, index: &mut Index, list: Id, item: Id, by: Option<&str>, order: Order) {
    let rank = index.orders.rank(tree, list, item, by, order);
    tree.push(list, Pair { key: item, value: item }, rank);
    index.changed_item(tree, list, tree.items(list).len() - 1);
}

/// The keys of the last map in a list, in their order.
pub(crate) fn keys_in_use(tree: &Tree, list: Id) -> Vec<String> {
    let last = tree.live_items(list).rfind(|item| !tree.pairs(*item).is_empty());
    last.into_iter().flat_map(|item| tree.live_pairs(item)).filter_map(|pair| tree.text(pair.key).map(str::to_owned)).collect()
}

pub(crate) fn name(kind: &Kind) -> &'static str {
    match kind {
        Kind::Text(_) => "text",
        Kind::Plain(_) => "a single value",
        Kind::Null => "nothing",
        Kind::Alias(_) => "an alias",
        Kind::List(_) => "a list",
        Kind::Map(_) => "a map",
    }
}

/// Follows a path as far as it exists, also through aliases and merge keys. Returns the last node, and the steps that are left.
pub(crate) fn follow<'s>(tree: &mut Tree, document: usize, at: &'s [Step]) -> Result<(Id, &'s [Step]), Cause> {
    follow_by(tree, None, document, at)
}

/// As [`follow`], with an index if many paths are followed. For one path, an index costs more than it saves.
pub(crate) fn follow_by<'s>(
    tree: &mut Tree,
    mut index: Option<&mut Index>,
    document: usize,
    at: &'s [Step],
) -> Result<(Id, &'s [Step]), Cause> {
    let mut id = tree.documents[document];
    for (done, step) in at.iter().enumerate() {
        let found: Vec<Id> = match step {
            Step::Key(key) if key == embedded::STEP && matches!(tree.nodes[id].kind, Kind::Text(_)) => {
                embedded::enter(tree, id)?;
                vec![tree.embedded[&id].root]
            }
            Step::Key(key) => values_by(tree, index.as_deref_mut(), id, key),
            Step::Item(pairs) => {
                let pairs = selector::as_in_list(tree, id, pairs);
                let possible: Vec<Id> = match &mut index {
                    Some(index) => index.possible_holders(tree, id, &pairs).into_iter().map(|at| tree.items(id)[at]).collect(),
                    None => tree.live_items(id).collect(),
                };
                let items = possible.into_iter().map(|item| resolved(tree, item)).chain(tree.blocks.get(&id).copied());
                items.filter(|item| crate::values::holds_pairs(tree, *item, &pairs)).collect()
            }
        };
        if let Some(last) = found.last() {
            tree.reach(*last);
        }
        id = match (&found[..], step) {
            ([], _) => return Ok((id, &at[done..])),
            ([one], _) => *one,
            (_, Step::Key(key)) => return Err(Cause::Repeated { what: key.clone() }),
            (_, Step::Item(_)) => return Err(Cause::Ambiguous { what: describe::place(&at[..=done]) }),
        };
    }
    Ok((id, &[]))
}

/// The values of a key in a map, or else in the first map of its merge key that has the key.
pub(crate) fn values_of(tree: &Tree, map: Id, key: &str) -> Vec<Id> {
    values_by(tree, None, map, key)
}

fn values_by(tree: &Tree, mut index: Option<&mut Index>, map: Id, key: &str) -> Vec<Id> {
    let mut own = |map: Id, key: &str| -> Vec<Id> {
        let map = resolved(tree, map);
        let pairs: Vec<Pair> = match &mut index {
            Some(index) => index.pairs_with_key(tree, map, key).into_iter().map(|at| tree.pairs(map)[at]).collect(),
            None => tree.live_pairs(map).filter(|pair| tree.text(pair.key) == Some(key)).collect(),
        };
        pairs.into_iter().map(|pair| resolved(tree, pair.value)).collect()
    };

    // A merged map can have a merge key too, and can be merged several times.
    let mut open = vec![map];
    let mut seen = BTreeSet::new();
    while let Some(map) = open.pop() {
        let found = own(map, key);
        if !found.is_empty() {
            return found;
        }
        let merged: Vec<Id> = own(map, "<<").into_iter().flat_map(|merged| tree.live_items(merged).chain([merged])).collect();
        if !merged.is_empty() && seen.insert(resolved(tree, map)) {
            open.extend(merged.into_iter().rev());
        }
    }
    Vec::new()
}
