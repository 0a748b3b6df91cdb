//! Reads values with their YAML aliases replaced. A few aliases that repeat one another can stand for billions of values, so this has limits.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::tree::{Id, Kind, Node, Shape, Tree};
use crate::values::value_of;
use crate::{Cause, Format, MAX_ENTRIES, MAX_FILE_BYTES, rounded, syntax};

/// A key and its value count as two values.
const VALUES_MAX: usize = 2 * MAX_ENTRIES;
const BYTES_MAX: usize = 2 * MAX_FILE_BYTES;
const LEVELS_MAX: usize = 255;

/// The one value of a file of settings, with aliases and merge keys replaced. JSON counts as YAML.
///
/// # Errors
/// If the file cannot be read, exceeds a limit, or has something that JSON cannot express.
pub fn settings(text: &str, format: Format) -> Result<Value, Cause> {
    let as_json = if format == Format::Yaml { syntax::read(Format::Json, text).ok() } else { None };
    let tree = as_json.map_or_else(|| syntax::read(format, text), Ok)?;
    within_limits(&tree, &tree.documents)?;
    let value = if let [root] = tree.documents[..] { merged(&tree, root) } else { Err("it has more than one document".to_owned()) };
    value.map_err(|reason| Cause::Unreadable { format, reason })
}

/// The texts that a YAML file writes without quotes. YAML joins the words and the lines of such a text.
pub fn unquoted(yaml: &str) -> BTreeSet<String> {
    let Ok(tree) = syntax::read(Format::Yaml, yaml) else { return BTreeSet::new() };
    let text = |node: Node| match (node.kind, node.place?.shape) {
        (Kind::Text(text), Shape::Plain | Shape::BlockText) => Some(text),
        _ => None,
    };
    tree.nodes.into_iter().filter_map(text).collect()
}

/// The value of one node. The rest of its file may exceed the limits.
pub(crate) fn expanded(tree: &Tree, id: Id) -> Result<Value, Cause> {
    within_limits(tree, &[id]).map(|()| value_of(tree, id))
}

/// Counts the values that the aliases stand for, and stops at the first limit.
pub(crate) fn within_limits(tree: &Tree, roots: &[Id]) -> Result<(), Cause> {
    if tree.aliased.is_empty() {
        return Ok(());
    }
    let mut open: Vec<(Id, usize)> = roots.iter().map(|root| (*root, 0)).collect();
    let mut values = 0;
    let mut bytes = 0;
    while let Some((id, level)) = open.pop() {
        let repeated = if let Kind::Alias(anchor) = &tree.nodes[id].kind { tree.anchors.get(anchor) } else { None };
        let inner = tree.items(id).iter().chain(repeated).chain(tree.pairs(id).iter().flat_map(|pair| [&pair.key, &pair.value]));
        open.extend(inner.map(|inner| (*inner, level + 1)));
        values += 1;
        bytes += tree.text(id).map_or(0, str::len);
        if values + open.len() > VALUES_MAX || bytes > BYTES_MAX || level > LEVELS_MAX {
            let reason =
                format!("with its aliases replaced, it has more than {VALUES_MAX} values, {BYTES_MAX} bytes or {LEVELS_MAX} levels");
            return Err(Cause::Unreadable { format: Format::Yaml, reason });
        }
    }
    Ok(())
}

fn merged(tree: &Tree, id: Id) -> Result<Value, String> {
    let node = &tree.nodes[id];
    match (&node.kind, node.tag.as_deref().map(|tag| tag.strip_prefix("tag:yaml.org,2002:").ok_or(tag))) {
        (_, Some(Err(tag))) => Err(format!("{tag} is a YAML tag, and this file has no tags; put a text that starts with ! in quotes")),
        (Kind::Plain(text), Some(Ok("str"))) => Ok(text.as_str().into()),
        (Kind::Plain(text), _) => Ok(whole_number(text).map_or_else(|| rounded(&value_of(tree, id)), Value::from)),
        (Kind::Alias(anchor), _) => tree.anchors.get(anchor).map_or(Ok(Value::Null), |id| merged(tree, *id)),
        (Kind::List(items), _) => items.iter().map(|item| merged(tree, *item)).collect(),
        (Kind::Map(pairs), _) => {
            let mut members = Map::new();
            let mut defaults = Vec::new();
            for pair in pairs {
                let key = merged(tree, pair.key)?;
                let key =
                    tree.text(pair.key).or(key.as_str()).ok_or("a key is not a text; put a text that starts with { or [ in quotes")?;
                match merged(tree, pair.value)? {
                    Value::Array(several) if key == "<<" => defaults.extend(several),
                    one if key == "<<" => defaults.push(one),
                    _ if members.contains_key(key) => return Err(format!("the key {key:?} appears twice in one map")),
                    value => drop(members.insert(key.to_owned(), value)),
                }
            }
            for map in defaults {
                let Value::Object(map) = map else { return Err("the value of a key << is not a map".to_owned()) };
                for (key, value) in map {
                    members.entry(key).or_insert(value);
                }
            }
            Ok(members.into())
        }
        _ => Ok(value_of(tree, id)),
    }
}

/// Also reads the forms that JSON lacks, such as `+5` and `0x1F`. `007` is a text.
fn whole_number(text: &str) -> Option<i64> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.split_at_checked(2) {
        Some(("0x", digits)) => (16, digits),
        Some(("0o", digits)) => (8, digits),
        Some(("0b", digits)) => (2, digits),
        Some(_) if unsigned.starts_with('0') => return None,
        _ => (10, unsigned),
    };
    i64::from_str_radix(&format!("{}{digits}", &text[..text.len() - unsigned.len()]), radix).ok()
}
