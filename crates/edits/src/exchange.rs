//! Changes an entry of a list in place, if one request removes it and adds it again with other values.

use serde_json::{Map, Value};

use crate::change::{change, identity, spellings};
use crate::collide::collide;
use crate::expand::expanded;
use crate::index::Index;
use crate::locate::{Spot, locate};
use crate::names::same_name;
use crate::tree::{Id, Kind, Tree};
use crate::values::{as_map, fits};
use crate::{Action, Edit, Step};

/// The position of the later edit that adds the entry again, if the edit at `removed_at` removes one. `None` also if any other edit touches
/// the entry: then the order of the edits counts, and a revoke could confuse their inverses.
pub(crate) fn again(edits: &[Edit], removed_at: usize) -> Option<usize> {
    let removal = &edits[removed_at];
    if !matches!(removal.action, Action::Remove { .. }) {
        return None;
    }
    let (_, _, pairs) = entry(removal)?;
    let mut touching = edits.iter().enumerate().filter(|(at, edit)| *at != removed_at && collide(edit, removal));
    let (Some((at, edit)), None) = (touching.next(), touching.next()) else { return None };
    // A removal that gives only the name means the whole entry.
    (adds_again(edit, removal) && at > removed_at && pairs.len() > 1).then_some(at)
}

/// Whether `edit` adds an entry with the name that `removal` removes, in the same list.
pub(crate) fn adds_again(edit: &Edit, removal: &Edit) -> bool {
    let Some(((list, name, _), (other_list, other, _))) = entry(removal).zip(entry(edit)) else { return false };
    let is_same =
        list == other_list && edit.named == removal.named && edit.any_case == removal.any_case && same_name(name, other, edit.any_case);
    is_same && matches!((&removal.action, &edit.action), (Action::Remove { .. }, Action::Add { .. }))
}

type EntryAddress<'e> = (&'e [Step], Option<usize>, &'e str);

/// The list, the name and the pairs of an entry with `by`.
fn entry(edit: &Edit) -> Option<(EntryAddress<'_>, &Value, &Map<String, Value>)> {
    let (Action::Add { value, by } | Action::Remove { value, by }) = &edit.action else { return None };
    let key = by.as_deref()?;
    let pairs = value.as_object()?;
    Some(((&edit.at, edit.document, key), pairs.get(key)?, pairs))
}

/// Gives the entry in the file the pairs of the added entry. Comments and other pairs of the entry stay. Returns the edits that
/// undo this. `None`: the file does not have exactly one such entry that can be changed, and nothing was done.
pub(crate) fn exchange(tree: &mut Tree, index: &mut Index, document: usize, removal: &Edit, addition: &Edit) -> Option<Vec<Edit>> {
    let ((_, _, key), _, old) = entry(removal)?;
    let (_, _, new) = entry(addition)?;
    let (Spot::There(slot), _) = locate(tree, index, document, removal).ok()? else { return None };
    let list = tree.at(slot);
    let spelled = spellings(tree, index, Spot::There(slot), removal, &Value::Object(old.clone()), Some(key));
    let names = spelled.iter().map(|value| identity(value, Some(key)));
    let found = names.flat_map(|name| index.items(tree, list, &name).into_iter().map(|at| (name.clone(), at)).collect::<Vec<_>>());
    let [(Value::Object(name), at)] = &found.collect::<Vec<_>>()[..] else { return None };
    let item = tree.items(list)[*at];
    if !is_own_map(tree, index, item) {
        return None;
    }
    // The name keeps the spelling that it has in the file.
    let mut old = old.clone();
    let mut new = new.clone();
    old.remove(key);
    new.remove(key);
    let at = [&removal.at[..], &[Step::Item(name.clone())]].concat();
    let place = Edit { at, create: false, any_case: false, ..removal.clone() };
    let now = tree.now();
    let mut back = Vec::new();
    for edit in differences(tree, index, item, &place, &old, &new) {
        match change(tree, index, document, &edit) {
            Ok(undo) => back.splice(0..0, undo).for_each(drop),
            Err(_) => {
                tree.undo_to(now);
                return None;
            }
        }
    }
    Some(back)
}

/// The edits that change the map at `place` from the `old` pairs to the `new` pairs. Keys that neither names stay, also in inner maps.
///
/// A pair that is the same in both is still compared with the file: a person may have raised a right by hand.
fn differences(tree: &Tree, index: &mut Index, map: Id, place: &Edit, old: &Map<String, Value>, new: &Map<String, Value>) -> Vec<Edit> {
    let no_pairs = Map::new();
    let mut edits = Vec::new();
    for key in old.keys().filter(|key| !new.contains_key(*key)).chain(new.keys()) {
        let old = old.get(key);
        let new = new.get(key);
        let present = index.key(tree, map, key).map(|at| tree.pairs(map)[at].value);
        if old == new && present.zip(new).is_some_and(|(present, new)| fits(tree, present, new)) {
            continue;
        }
        let at = [&place.at[..], &[Step::Key(key.clone())]].concat();
        let was = Some(present.and_then(|id| expanded(tree, id).ok()).filter(|value| !value.is_null()));
        let edit = Edit { at, action: new.cloned().map_or(Action::Unset, Action::Set), was, ..place.clone() };
        match (present, old.map_or(Some(&no_pairs), as_map), new.and_then(as_map)) {
            // A change to an empty map means that no right in it stays.
            (Some(inner), Some(old), Some(new)) if !new.is_empty() && is_own_map(tree, index, inner) => {
                edits.extend(differences(tree, index, inner, &edit, old, new));
            }
            _ => edits.push(edit),
        }
    }
    edits
}

/// Whether a node is a map that gets no pairs through a merge key. A merge key could supply a removed right again.
fn is_own_map(tree: &Tree, index: &mut Index, id: Id) -> bool {
    matches!(tree.nodes[id].kind, Kind::Map(_)) && index.key(tree, id, "<<").is_none()
}
