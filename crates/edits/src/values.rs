//! Compares nodes with JSON values, and converts between them.

use serde_json::{Map, Value};

use crate::number::{number, rounded, written};
use crate::tree::{Id, Kind, Pair, Tree};

/// Adds a value to the tree, without a place in the text. The keys of an object follow the order in `like`. The other keys come after them,
/// in their own order.
pub(crate) fn plant(tree: &mut Tree, value: &Value, like: &[String]) -> Id {
    if let Some(text) = written(value) {
        return tree.add(Kind::Plain(text.to_owned()), None);
    }
    let kind = match value {
        Value::Null => Kind::Null,
        Value::String(text) => Kind::Text(text.clone()),
        Value::Bool(_) | Value::Number(_) => Kind::Plain(value.to_string()),
        Value::Array(items) => Kind::List(items.iter().map(|item| plant(tree, item, &[])).collect()),
        Value::Object(pairs) => {
            let known = like.iter().filter_map(|key| pairs.get_key_value(key));
            let others = pairs.iter().filter(|(key, _)| !like.contains(key));
            let ordered: Vec<_> = known.chain(others).collect();
            let plant_pair =
                |(key, value): (&String, &Value)| Pair { key: tree.add(Kind::Text(key.clone()), None), value: plant(tree, value, &[]) };
            Kind::Map(ordered.into_iter().map(plant_pair).collect())
        }
    };
    tree.add(kind, None)
}

/// A node's value as JSON. Dates, expressions and numbers that JSON cannot write become text.
pub(crate) fn value_of(tree: &Tree, id: Id) -> Value {
    match &tree.nodes[id].kind {
        Kind::Null => Value::Null,
        Kind::Text(text) => Value::String(text.clone()),
        Kind::Plain(text) => match text.as_str() {
            "true" | "True" | "TRUE" => Value::Bool(true),
            "false" | "False" | "FALSE" => Value::Bool(false),
            text => number(text).unwrap_or_else(|| Value::String(text.to_owned())),
        },
        // An anchor always comes before its aliases, so this recursion ends.
        Kind::Alias(anchor) => tree.anchors.get(anchor).map_or(Value::Null, |id| value_of(tree, *id)),
        Kind::List(_) => tree.live_items(id).map(|item| value_of(tree, item)).collect(),
        Kind::Map(_) => {
            let pair = |pair: Pair| Some((tree.text(pair.key)?.to_owned(), value_of(tree, pair.value)));
            Value::Object(tree.live_pairs(id).filter_map(pair).collect())
        }
    }
}

/// The pairs of an object. `None` also for an object that stands for a number as it is written.
pub(crate) fn as_map(value: &Value) -> Option<&Map<String, Value>> {
    if written(value).is_none() { value.as_object() } else { None }
}

/// Whether a node matches `wanted`: an object matches a map that contains its pairs. A text matches every value that
/// is written with the same characters, because people write `0123` without quotes and mean the text.
pub(crate) fn fits(tree: &Tree, id: Id, wanted: &Value) -> bool {
    match (&tree.nodes[id].kind, wanted) {
        (Kind::Alias(anchor), _) => tree.anchors.get(anchor).is_some_and(|id| fits(tree, *id, wanted)),
        (Kind::Map(_), Value::Object(pairs)) => holds_pairs(tree, id, pairs),
        (Kind::Text(text) | Kind::Plain(text), Value::String(wanted)) => text == wanted,
        _ => same(tree, id, wanted),
    }
}

pub(crate) fn holds_pairs(tree: &Tree, map: Id, pairs: &Map<String, Value>) -> bool {
    if let (Some(beginning), Kind::Text(text)) = (crate::parts::beginning(pairs), &tree.nodes[map].kind) {
        return text.starts_with(beginning);
    }
    let holds = |key: &str, value| tree.live_pairs(map).any(|pair| tree.text(pair.key) == Some(key) && fits(tree, pair.value, value));
    matches!(tree.nodes[map].kind, Kind::Map(_)) && pairs.iter().all(|(key, value)| holds(key, value))
}

/// Whether a node has exactly this value.
pub(crate) fn same(tree: &Tree, id: Id, value: &Value) -> bool {
    if let (Kind::Plain(text), Some(wanted)) = (&tree.nodes[id].kind, written(value)) {
        return text == wanted;
    }
    match (&tree.nodes[id].kind, value) {
        (Kind::Null, Value::Null) => true,
        (Kind::Text(text), Value::String(value)) => text == value,
        (Kind::Plain(_), Value::Bool(_) | Value::Number(_)) => rounded(&value_of(tree, id)) == *value,
        (Kind::List(_), Value::Array(values)) => {
            tree.live_items(id).count() == values.len() && tree.live_items(id).zip(values).all(|(item, value)| same(tree, item, value))
        }
        (Kind::Map(_), Value::Object(pairs)) => {
            tree.live_pairs(id).count() == pairs.len()
                && tree
                    .live_pairs(id)
                    .all(|pair| tree.text(pair.key).and_then(|key| pairs.get(key)).is_some_and(|value| same(tree, pair.value, value)))
        }
        _ => false,
    }
}
