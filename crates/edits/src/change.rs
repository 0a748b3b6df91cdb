//! Applies one edit to a tree.

use serde_json::Value;

use crate::expand::expanded;
use crate::index::Index;
use crate::locate::{Spot, keys_in_use, locate, name, push_item, push_pair, refuse_shared_within};
use crate::number::{rounded, written};
use crate::tree::{Id, Kind, Slot, Tree};
use crate::values::{fits, plant, same, value_of};
use crate::{Action, Cause, Edit, Order, Step, describe, folded, hcl, parts};

/// Applies one edit. Returns the edits that undo it, in the order in which to apply them; none if nothing had to change.
pub(crate) fn change(tree: &mut Tree, index: &mut Index, document: usize, edit: &Edit) -> Result<Vec<Edit>, Cause> {
    edit.check_steps()?;
    keeps_selector(edit)?;
    let (spot, around) = locate(tree, index, document, edit)?;
    let back = match &edit.action {
        Action::Add { value, by } => {
            let values = spellings(tree, index, spot, edit, value, by.as_deref());
            let has = |value: &&Value| matches!(spot, Spot::There(slot) if !index.items(tree, tree.at(slot), value).is_empty());
            let value = values.iter().find(has).unwrap_or(&values[0]);
            add(tree, index, spot, edit, value, by.as_deref())?
        }
        Action::Remove { value, by } => {
            let values = spellings(tree, index, spot, edit, value, by.as_deref());
            let removed = values.iter().map(|value| remove(tree, index, spot, value, by.as_deref()));
            removed.collect::<Result<Vec<_>, _>>()?.concat()
        }
        Action::Set(value) => set(tree, index, spot, edit, value)?,
        Action::Unset => unset(tree, spot, edit)?,
    };
    if around.read_only && !back.is_empty() {
        return Err(Cause::NotWritable { reason: "a document inside a text can be changed only in a YAML block text with \"|\"".into() });
    }
    if let Some((list, at)) = around.item
        && !back.is_empty()
    {
        index.changed_item(tree, list, at);
    }
    let document = (tree.documents.len() > 1).then_some(document);
    let at = way_back(tree, edit, around.item);
    let removes = matches!(edit.action, Action::Remove { .. } | Action::Unset);
    // The removed entry may have been the last one that named the tables around it.
    let create = around.may_vanish && removes;
    let order = if removes { edit.order } else { None };
    let inverse = |(action, was)| Edit { at: at.clone(), action, was, document, named: None, create, order, ..*edit };
    Ok(back.into_iter().map(inverse).collect())
}

/// Refuses to change the pair by which `at` selects an item: a repeated edit would not find the item.
fn keeps_selector(edit: &Edit) -> Result<(), Cause> {
    let mut keys: Vec<&str> =
        edit.at.iter().rev().map_while(|step| if let Step::Key(key) = step { Some(key.as_str()) } else { None }).collect();
    keys.reverse();
    let key = keys.join(".");
    match (&edit.at[..edit.at.len() - keys.len()], &edit.action) {
        ([.., Step::Item(pairs)], Action::Set(value)) if pairs.get(&key).is_some_and(|selects| selects != value) => {
            Err(Cause::Selector { key })
        }
        ([.., Step::Item(pairs)], Action::Set(value)) if keys.is_empty() => match parts::beginning(pairs).zip(value.as_str()) {
            Some((beginning, new)) if new.starts_with(beginning) => Ok(()),
            _ => Err(Cause::NotWritable { reason: "the new item must have the beginning that selects the old one".into() }),
        },
        _ => Ok(()),
    }
}

/// The path for the edit that undoes this one. If this edit removed the pair that selected an item, the path selects the item by all its
/// remaining pairs.
fn way_back(tree: &Tree, edit: &Edit, around: Option<(Id, usize)>) -> Vec<Step> {
    let mut at = edit.at.clone();
    if let ([.., Step::Item(pairs), Step::Key(key)], Action::Unset, Some((list, item))) = (&mut at[..], &edit.action, around)
        && pairs.contains_key(key)
        && let Ok(Value::Object(left)) = expanded(tree, tree.items(list)[item])
    {
        *pairs = left;
    }
    at
}

/// The value as the list there spells it, with the exact spelling first. At least one value: if the list has none of them, the given one.
pub(crate) fn spellings(tree: &Tree, index: &mut Index, spot: Spot, edit: &Edit, value: &Value, by: Option<&str>) -> Vec<Value> {
    let name = by.map_or(Some(value), |key| value.get(key)).and_then(Value::as_str);
    let mut found = match (spot, name) {
        (Spot::There(slot), Some(name)) if edit.any_case && tree.blocks.contains(&tree.at(slot)) => {
            let block = value_of(tree, tree.at(slot));
            by.and_then(|key| block[key].as_str()).filter(|has| folded(has) == folded(name)).map(str::to_owned).into_iter().collect()
        }
        (Spot::There(slot), Some(name)) if edit.any_case => index.spellings(tree, tree.at(slot), by, name),
        _ => Vec::new(),
    };
    found.sort_by_key(|one| Some(one.as_str()) != name);
    let spelled = |name: String| match (value, by) {
        (Value::Object(pairs), Some(key)) => {
            let mut pairs = pairs.clone();
            pairs.insert(key.to_owned(), name.into());
            Value::Object(pairs)
        }
        _ => name.into(),
    };
    if found.is_empty() { vec![value.clone()] } else { found.into_iter().map(spelled).collect() }
}

type Back = Vec<(Action, Option<Option<Value>>)>;

fn add(tree: &mut Tree, index: &mut Index, spot: Spot, edit: &Edit, value: &Value, by: Option<&str>) -> Result<Back, Cause> {
    let back = vec![(Action::Remove { value: value.clone(), by: by.map(str::to_owned) }, None)];
    let first = |tree: &mut Tree| {
        let item = plant(tree, value, &by.map(str::to_owned).into_iter().collect::<Vec<_>>());
        tree.add(Kind::List(vec![item]), None)
    };
    match spot {
        Spot::There(slot) => {
            let id = tree.at(slot);
            match &tree.nodes[id].kind {
                Kind::Null => {
                    let list = first(tree);
                    tree.replace(slot, list);
                }
                Kind::List(_) => {
                    let mut known = index.items(tree, id, &identity(value, by));
                    // A name counts only where it is written: an alias may stand for another name tomorrow.
                    known.retain(|at| value.is_object() || !matches!(tree.nodes[tree.items(id)[*at]].kind, Kind::Alias(_)));
                    if known.iter().any(|at| fits(tree, tree.items(id)[*at], value)) {
                        return Ok(Vec::new());
                    }
                    if let Some(at) = known.first() {
                        return Err(Cause::OtherValues {
                            found: describe::value(&expanded(tree, tree.items(id)[*at])?),
                            expected: describe::value(value),
                        });
                    }
                    let mut order = if value.is_object() { keys_in_use(tree, id) } else { Vec::new() };
                    order.extend(by.filter(|key| !order.iter().any(|known| known == key)).map(str::to_owned));
                    let item = plant(tree, value, &order);
                    push_item(tree, index, id, item, by, edit.order.unwrap_or(Order::Kept));
                }
                Kind::Map(_) if value.is_object() && tree.blocks.contains(&id) => {
                    return if fits(tree, id, value) { Ok(Vec::new()) } else { Err(hcl::new_block()) };
                }
                found => return Err(Cause::WrongType { expected: "a list", found: name(found) }),
            }
        }
        Spot::NoKey(map) if edit.create => {
            let list = first(tree);
            if let Some(Step::Key(key)) = edit.at.last() {
                // A list in brackets must not replace a block that an earlier edit has removed.
                if tree.pairs(map).iter().any(|pair| tree.blocks.contains(&pair.value) && tree.text(pair.key) == Some(key)) {
                    return Err(hcl::new_block());
                }
                push_pair(tree, index, map, key, list, Order::Append);
            }
        }
        Spot::NoKey(_) | Spot::Nowhere => return Err(Cause::Missing { what: describe::place(&edit.at) }),
    }
    Ok(back)
}

fn remove(tree: &mut Tree, index: &mut Index, spot: Spot, value: &Value, by: Option<&str>) -> Result<Back, Cause> {
    let Spot::There(slot) = spot else { return Ok(Vec::new()) };
    let list = tree.at(slot);
    let is_block = value.is_object() && tree.blocks.contains(&list);
    if !is_block && !matches!(tree.nodes[list].kind, Kind::List(_) | Kind::Null) {
        return Err(Cause::WrongType { expected: "a list", found: name(&tree.nodes[list].kind) });
    }
    let mut back = Vec::new();
    let identity = identity(value, by);
    let name = identity.as_object().filter(|pairs| pairs.len() == 1).and_then(|pairs| pairs.values().next()).unwrap_or(&identity);
    let name = name.as_str().map_or_else(|| name.to_string(), str::to_owned);
    if is_block && let Slot::Value { map, index: at } = slot {
        if fits(tree, list, &identity) {
            back.push((Action::Add { value: value_of(tree, list), by: by.map(str::to_owned) }, None));
            tree.remove(map, at, name);
        }
        return Ok(back);
    }
    for at in index.items(tree, list, &identity) {
        let item = tree.items(list)[at];
        refuse_shared_within(tree, item)?;
        back.push((Action::Add { value: expanded(tree, item)?, by: by.map(str::to_owned) }, None));
        tree.remove(list, at, name.clone());
    }
    // The undo adds an entry once, even if the list contained it twice.
    back.dedup();
    Ok(back)
}

fn set(tree: &mut Tree, index: &mut Index, spot: Spot, edit: &Edit, value: &Value) -> Result<Back, Cause> {
    match spot {
        Spot::There(slot) => {
            let id = tree.at(slot);
            if same(tree, id, value) {
                return Ok(Vec::new());
            }
            let old = expanded(tree, id)?;
            expect(edit, Some(&old))?;
            let is_whole = tree.live_items(id).next().is_some() || tree.live_pairs(id).next().is_some();
            if is_whole && edit.was.is_none() {
                return Err(Cause::WholeBlock { found: name(&tree.nodes[id].kind) });
            }
            let new = plant(tree, value, &[]);
            // The anchor of a single value stays in the text. `locate` has checked that its aliases may change.
            let is_single = |id: Id| tree.text(id).is_some() || edit.anchored_value && tree.nodes[id].kind == Kind::Null;
            if is_single(id) && is_single(new) {
                tree.nodes[new].anchor = tree.nodes[id].anchor;
            } else {
                refuse_shared_within(tree, id)?;
            }
            tree.replace(slot, new);
            Ok(vec![(Action::Set(old), Some(some(value)))])
        }
        Spot::NoKey(map) => {
            expect(edit, None)?;
            let new = plant(tree, value, &[]);
            if let Some(Step::Key(key)) = edit.at.last() {
                push_pair(tree, index, map, key, new, edit.order.unwrap_or(Order::Append));
            }
            Ok(vec![(Action::Unset, None)])
        }
        Spot::Nowhere => Err(Cause::Missing { what: describe::place(&edit.at) }),
    }
}

fn unset(tree: &mut Tree, spot: Spot, edit: &Edit) -> Result<Back, Cause> {
    let (map, index) = match spot {
        Spot::There(Slot::Value { map, index }) => (map, index),
        Spot::There(slot) => return Err(Cause::WrongType { expected: "a key", found: name(&tree.nodes[tree.at(slot)].kind) }),
        Spot::NoKey(_) | Spot::Nowhere => return Ok(Vec::new()),
    };
    let pair = tree.pairs(map)[index];
    refuse_shared_within(tree, pair.key)?;
    refuse_shared_within(tree, pair.value)?;
    let old = expanded(tree, pair.value)?;
    expect(edit, Some(&old))?;
    let key = tree.text(pair.key).unwrap_or_default().to_owned();
    tree.remove(map, index, key);
    Ok(vec![(Action::Set(old), Some(None))])
}

/// Compares the value at the place with `was`. A text also matches a number or a boolean with the same characters.
pub(crate) fn expect(edit: &Edit, found: Option<&Value>) -> Result<(), Cause> {
    let Some(was) = &edit.was else { return Ok(()) };
    let read = |value: Option<&Value>| value.map(rounded);
    let bare = found.filter(|found| found.is_number() || found.is_boolean()).map(Value::to_string);
    let bare = found.and_then(written).or(bare.as_deref());
    if read(found.and_then(some).as_ref()) == read(was.as_ref()) || bare.is_some() && bare == was.as_ref().and_then(Value::as_str) {
        return Ok(());
    }
    let words = |value: Option<&Value>| value.map_or_else(|| "absent".to_owned(), describe::value);
    let found = words(found);
    let expected = words(was.as_ref());
    Err(Cause::Changed { found: if found == expected { format!("the text {found:?}") } else { found }, expected })
}

fn some(value: &Value) -> Option<Value> {
    (!value.is_null()).then(|| value.clone())
}

/// The part of this item that distinguishes it from the other items of its list.
pub(crate) fn identity(value: &Value, by: Option<&str>) -> Value {
    match by.and_then(|key| value.as_object()?.get_key_value(key)) {
        Some((key, value)) => Value::Object([(key.clone(), value.clone())].into_iter().collect()),
        None => value.clone(),
    }
}
