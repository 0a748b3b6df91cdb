//! Reads the values of a file, for code that looks for unknown entries.

use serde_json::{Map, Value, json};

use crate::change::{change, identity};
use crate::index::Index;
use crate::locate::follow_by;
use crate::tree::{Id, Kind, Pair, Tree};
use crate::values::{fits, value_of};
use crate::{Action, Cause, Edit, Format, Refusal, describe, expand, folded, parts, syntax};

/// Name of the only member of an object that represents an alias. It contains a control character, so no file uses it by chance.
const ALIAS: &str = "\u{1f}alias";

/// The value of each document of a file; only YAML has several. Dates, expressions and numbers that JSON cannot write are text.
///
/// # Errors
/// If the file cannot be read. The message is written for a requester who wants to edit the file.
pub fn documents(path: &str, text: &str, format: Option<Format>) -> Result<Vec<Value>, Refusal> {
    read_with(path, text, format, |tree| expand::within_limits(tree, &tree.documents), value_of)
}

/// Like [`documents`], but only with what is written at each place. A YAML alias is a marker: see [`is_alias`]. A value without quotes is
/// text if a number or a boolean would be written in another way: `0123`, `1e3`, `1.10`, `True`.
///
/// # Errors
/// If the file cannot be read.
pub fn documents_as_written(path: &str, text: &str, format: Option<Format>) -> Result<Vec<Value>, Refusal> {
    read_with(path, text, format, |_| Ok(()), as_written)
}

/// Like [`documents_as_written`], with each YAML alias and each merge key replaced by what it repeats.
///
/// # Errors
/// If the file cannot be read, or its aliases stand for too many values.
pub fn documents_resolved(path: &str, text: &str, format: Option<Format>) -> Result<Vec<Value>, Refusal> {
    read_with(path, text, format, |tree| expand::within_limits(tree, &tree.documents), resolved)
}

/// Whether the place gets its value through a YAML alias or a merge key. Then only an edit of the anchor can change it.
pub fn is_repeated(path: &str, text: &str, edit: &Edit) -> bool {
    Parsed::default().is_repeated(path, text, edit)
}

/// The value at the place of an edit, whatever its action is. `None`: the file does not have the place.
///
/// # Errors
/// If the file cannot be read, or the edit does not select one document or one item.
pub fn value_at(path: &str, text: &str, edit: &Edit) -> Result<Option<Value>, Refusal> {
    Parsed::default().value_at(path, text, edit)
}

/// As [`value_at`] for many edits. It reads the file once, unless the edits name different formats.
pub fn values_at(path: &str, text: &str, edits: &[&Edit]) -> Vec<Result<Option<Value>, Refusal>> {
    let mut parsed = Parsed::default();
    edits.iter().map(|edit| parsed.value_at(path, text, edit)).collect()
}

/// As [`values_at`], but an edit that adds or removes an item gets that item, and not its list. That is an error if several different
/// items or an alias match.
pub fn entries_at(path: &str, text: &str, edits: &[&Edit]) -> Vec<Result<Option<Value>, Refusal>> {
    let mut parsed = Parsed::default();
    edits.iter().map(|edit| parsed.entry_at(path, text, edit)).collect()
}

/// Keeps a file between several reads, so that it is parsed once. Each call must give the same text.
#[derive(Default)]
pub struct Parsed(Option<(Format, Tree, Index)>);

impl Parsed {
    /// As [`value_at`].
    ///
    /// # Errors
    /// As [`value_at`].
    pub fn value_at(&mut self, path: &str, text: &str, edit: &Edit) -> Result<Option<Value>, Refusal> {
        value_in(self, path, text, edit, whole_value)
    }

    /// As [`entries_at`], for one edit.
    ///
    /// # Errors
    /// As [`entries_at`].
    pub fn entry_at(&mut self, path: &str, text: &str, edit: &Edit) -> Result<Option<Value>, Refusal> {
        value_in(self, path, text, edit, entry)
    }

    /// As [`is_repeated`].
    pub fn is_repeated(&mut self, path: &str, text: &str, edit: &Edit) -> bool {
        if self.0.is_none() && !text.contains('*') {
            return false;
        }
        let Ok((tree, index)) = self.tree(path, text, edit.format) else { return false };

        let action = Action::Set("any".into());
        let edit = Edit { action, was: None, create: true, anchors: true, anchored_value: true, ..edit.clone() };
        let Ok(Some(document)) = crate::documents::choose(tree, &edit) else { return false };

        let now = tree.now();
        let outcome = parts::of_whole_text(tree, index, document, &edit)
            .and_then(|whole| change(tree, index, document, whole.as_ref().unwrap_or(&edit)));
        tree.undo_to(now);
        matches!(outcome, Err(Cause::Shared | Cause::Inherited { .. }))
    }

    /// Whether the file has a YAML alias. A file that cannot be read has none.
    pub fn has_aliases(&mut self, path: &str, text: &str, format: Option<Format>) -> bool {
        self.tree(path, text, format).is_ok_and(|(tree, _)| !tree.aliased.is_empty())
    }

    fn tree(&mut self, path: &str, text: &str, format: Option<Format>) -> Result<(&mut Tree, &mut Index), Cause> {
        let format = format.or_else(|| Format::of(path)).ok_or(Cause::UnknownFormat)?;
        let (_, tree, index) = match self.0.take() {
            Some(known) if known.0 == format => self.0.insert(known),
            _ => self.0.insert((format, syntax::read(format, text)?, Index::default())),
        };
        Ok((tree, index))
    }
}

/// Takes a value from the node at the end of an edit's path.
type Take = fn(&Tree, Id, &Edit) -> Result<Option<Value>, Cause>;

fn whole_value(tree: &Tree, id: Id, _: &Edit) -> Result<Option<Value>, Cause> {
    expand::expanded(tree, id).map(Some)
}

fn entry(tree: &Tree, id: Id, edit: &Edit) -> Result<Option<Value>, Cause> {
    if matches!(edit.action, Action::Set(_) | Action::Unset) {
        return whole_value(tree, id, edit);
    }
    let mut found = None;
    for item in items_of(tree, id, edit) {
        let value = expand::expanded(tree, item)?;
        if matches!(tree.nodes[item].kind, Kind::Alias(_)) || found.is_some_and(|first| first != value) {
            return Err(Cause::Ambiguous { what: describe::place(&edit.at) });
        }
        found = Some(value);
    }
    Ok(found)
}

/// The items of a list that the edit adds or removes. A rollback can also name a text by its beginning.
pub(crate) fn items_of(tree: &Tree, list: Id, edit: &Edit) -> Vec<Id> {
    let (Action::Add { value, by } | Action::Remove { value, by }) = &edit.action else { return Vec::new() };
    let wanted = identity(value, by.as_deref());
    let name = by.as_ref().map_or(value, |key| &value[key]).as_str().map(folded);
    let has_name = |item: Id| name.is_some() && crate::index::name_of(tree, item, by.as_deref()).map(|own| folded(&own)) == name;
    let items = tree.live_items(list).chain(tree.blocks.get(&list).copied());
    let beginning = wanted.as_object().and_then(parts::beginning);
    let begins = |item: Id| tree.text(item).zip(beginning).is_some_and(|(text, beginning)| text.starts_with(beginning));
    items.filter(|item| fits(tree, *item, &wanted) || begins(*item) || edit.any_case && has_name(*item)).collect()
}

fn value_in(parsed: &mut Parsed, path: &str, text: &str, edit: &Edit, take: Take) -> Result<Option<Value>, Refusal> {
    let mut read = || {
        let (tree, index) = parsed.tree(path, text, edit.format)?;
        let (at, part) = parts::split(&edit.at);
        let Some(document) = crate::documents::choose(tree, edit)? else { return Ok(None) };
        let (id, []) = follow_by(tree, Some(index), document, at)? else { return Ok(None) };
        let Some(part) = part else { return take(tree, id, edit) };
        Ok(tree.text(id).and_then(|text| Some(text[parts::range(text, part)?].into())))
    };
    read().map_err(|cause| Refusal { file: path.to_owned(), place: describe::place(&edit.at), cause, line: None })
}

/// Whether a value of [`documents_as_written`] stands for a YAML alias.
pub fn is_alias(value: &Value) -> bool {
    value.get(ALIAS).is_some()
}

fn as_written(tree: &Tree, id: Id) -> Value {
    match &tree.nodes[id].kind {
        Kind::Alias(_) => json!({ ALIAS: true }),
        Kind::Plain(text) => {
            let value = value_of(tree, id);
            let again = value.to_string();
            if again == *text { value } else { text.as_str().into() }
        }
        Kind::List(items) => items.iter().map(|item| as_written(tree, *item)).collect(),
        Kind::Map(pairs) => {
            let pair = |pair: &Pair| Some((tree.text(pair.key)?.to_owned(), as_written(tree, pair.value)));
            Value::Object(pairs.iter().filter_map(pair).collect())
        }
        Kind::Text(_) | Kind::Null => value_of(tree, id),
    }
}

fn resolved(tree: &Tree, id: Id) -> Value {
    match &tree.nodes[id].kind {
        Kind::Alias(anchor) => tree.anchors.get(anchor).map_or(Value::Null, |id| resolved(tree, *id)),
        Kind::List(items) => items.iter().map(|item| resolved(tree, *item)).collect(),
        Kind::Map(pairs) => {
            let pair = |pair: &Pair| Some((tree.text(pair.key)?.to_owned(), resolved(tree, pair.value)));
            Value::Object(merged(pairs.iter().filter_map(pair).collect()))
        }
        Kind::Plain(_) | Kind::Text(_) | Kind::Null => as_written(tree, id),
    }
}

/// The pairs of a map, with those of its merge key that it does not override.
pub fn merged(mut members: Map<String, Value>) -> Map<String, Value> {
    let defaults = match members.remove("<<") {
        Some(Value::Array(several)) => several,
        one => Vec::from_iter(one),
    };
    for map in defaults {
        let Value::Object(map) = map else { continue };
        for (key, value) in merged(map) {
            members.entry(key).or_insert(value);
        }
    }
    members
}

fn read_with(
    path: &str,
    text: &str,
    format: Option<Format>,
    check: fn(&Tree) -> Result<(), Cause>,
    value: fn(&Tree, Id) -> Value,
) -> Result<Vec<Value>, Refusal> {
    let read = || {
        let tree = syntax::read(format.or_else(|| Format::of(path)).ok_or(Cause::UnknownFormat)?, text)?;
        check(&tree)?;
        Ok(tree.documents.iter().map(|root| value(&tree, *root)).collect())
    };
    read().map_err(|cause| Refusal { file: path.to_owned(), place: String::new(), cause, line: None })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn every_format_is_read_into_the_same_data() {
        let core = json!({ "members": ["ann", "ben"] });
        for (path, text) in [
            ("a.yaml", "members:\n  - ann\n  - ben # since May\n"),
            ("a.json", "{\"members\": [\"ann\", \"ben\"]}"),
            ("a.toml", "members = [\"ann\", \"ben\"]\n"),
            ("a.tf", "members = [\"ann\", \"ben\"]\n"),
        ] {
            assert_eq!(documents(path, text, None).unwrap(), std::slice::from_ref(&core), "{path}");
        }
        assert_eq!(documents("OWNERS", "ann\n# others\nben\n", Some(Format::Lines)).unwrap(), [json!(["ann", "ben"])]);
        assert_eq!(documents("a.yaml", "--- 1\n--- 2\n", None).unwrap(), [json!(1), json!(2)]);
        assert!(documents("a.bin", "", None).unwrap_err().to_string().contains("format"));
        assert!(documents("a.json", "{", None).is_err());
    }

    #[test]
    fn both_readers_follow_aliases_and_nested_merge_keys() {
        let text = "a: &a {tag: 1.10, size: 1}\nb: &b {<<: *a, size: 2}\nc: {<<: [*b]}\nd: *a\n";
        let read = documents_resolved("a.yaml", text, None).unwrap();
        assert_eq!(json!([read[0]["c"], read[0]["d"]]), json!([{ "tag": "1.10", "size": 2 }, { "tag": "1.10", "size": 1 }]));

        let place = |map: &str, key: &str| serde_json::from_value::<Edit>(json!({ "at": [map, key], "unset": true })).unwrap();
        assert_eq!(value_at("a.yaml", text, &place("c", "tag")).unwrap(), crate::number("1.10"));
        assert_eq!(value_at("a.yaml", text, &place("c", "size")).unwrap(), Some(json!(2)));
        let repeated =
            [("a", "tag"), ("b", "size"), ("b", "tag"), ("d", "tag")].map(|(map, key)| is_repeated("a.yaml", text, &place(map, key)));
        assert_eq!(repeated, [false, false, true, true]);
    }

    #[test]
    fn values_as_written_keep_their_text_and_do_not_follow_aliases() {
        let read = documents_as_written("a.yaml", "a: &a [0123, 1e3, 1.10, True, true, 7]\nb: [*a, eve]\n", None).unwrap();
        assert_eq!(read[0]["a"], json!(["0123", "1e3", "1.10", "True", true, 7]));
        assert!(is_alias(&read[0]["b"][0]) && !is_alias(&read[0]["b"][1]) && !is_alias(&read[0]));
    }
}
