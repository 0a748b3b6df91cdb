//! Gives a text from a command line the type that its key has in the file.

use serde_json::Value;

use super::EditSite;
use super::values::{ends, is_boolean, is_tag_or_version};
use crate::images::KeyKind;
use crate::locate::follow;
use crate::tree::{Id, Kind, Tree};
use crate::{Action, Advice, Cause, Edit, Format, Refusal, Step, describe, documents, number, syntax};

/// Whether the edit writes a text that can be a number, a boolean or null. A tag and a version always stay texts.
pub fn may_keep_type(edit: &Edit) -> bool {
    let (Some(Step::Key(key)), Some(text)) = (edit.at.last(), new_text(edit)) else { return false };
    let is_part = key.starts_with('|');
    !is_part && !is_tag_or_version(key) && (number(text).is_some() || text.parse::<i64>().is_ok() || is_boolean(text) || is_null(text))
}

fn is_null(text: &str) -> bool {
    matches!(text, "null" | "Null" | "NULL" | "~")
}

/// Refuses a text that [`with_kept_types`] has left, if it may also mean a number, a boolean or null. For example, Helm reads the text
/// `"false"` as true. `present`: the value at the place of the edit.
pub fn two_readings(path: &str, edit: &Edit, present: Option<&Value>) -> Option<Refusal> {
    let has_types = matches!(edit.format.or_else(|| Format::of(path)), Some(Format::Yaml | Format::Json | Format::Toml | Format::Hcl));
    if !has_types || !may_keep_type(edit) {
        return None;
    }

    let text = new_text(edit)?;
    let is_word = is_boolean(text) || is_null(text);
    if !is_word && KeyKind::names_build(&edit.at) {
        return None;
    }

    let has_leading_zero = !is_word && number(text).is_none();
    let shows_no_type = present.is_none_or(|value| value.is_null() || value.as_array().is_some_and(Vec::is_empty));
    let why = if has_leading_zero && present.is_some_and(Value::is_number) {
        "the new value begins with 0 or +"
    } else if shows_no_type && !has_leading_zero {
        "the file has no value here that shows the type"
    } else {
        return None;
    };

    let (other, advice) = if is_boolean(text) {
        ("a boolean", Advice::SendBoolean.to_string())
    } else if is_null(text) {
        ("null", "insist on a JSON null, as KEY:=null does".to_owned())
    } else {
        ("a number", Advice::SendNumber.to_string())
    };
    let cause = format!("{why}, so you may mean {other} or a text; for {other}, {advice}; for a text, {}", Advice::Insist);
    Some(Refusal { file: path.to_owned(), place: describe::place(&edit.at), cause: Cause::Mistake(cause), line: None })
}

/// The edits, with a number or a boolean instead of each text that fits the value at its place. It reads the file once.
pub fn with_kept_types(path: &str, text: &str, edits: &[&Edit]) -> Vec<Edit> {
    let format = edits.first().and_then(|edit| edit.format.or_else(|| Format::of(path)));
    let mut tree = format.and_then(|format| syntax::read(format, text).ok());

    let mut typed = Vec::new();
    for &edit in edits {
        let value = tree.as_mut().and_then(|tree| typed_value(tree, edit));
        let action = match (value, &edit.action) {
            (Some(value), Action::Set(_)) => Action::Set(value),
            (Some(value), Action::Add { .. }) => Action::Add { value, by: None },
            (_, action) => action.clone(),
        };
        typed.push(Edit { action, ..edit.clone() });
    }
    typed
}

fn typed_value(tree: &mut Tree, edit: &Edit) -> Option<Value> {
    if !may_keep_type(edit) {
        return None;
    }
    let document = documents::choose(tree, edit).ok()??;
    let (old, []) = follow(tree, document, &edit.at).ok()? else { return None };
    let tree = &*tree;
    let site = EditSite {
        tree,
        edit,
        all: &[],
        members: &[],
        at: &edit.at,
        part: None,
        root: tree.documents[document],
        parent: None,
        old: Some(old),
    };
    let new = new_text(edit)?;

    if let Action::Set(_) = edit.action {
        return site.typed_like(old, new);
    }

    // A new item gets a type only if all items have it.
    let like_each: Option<Vec<Value>> = tree.live_items(old).map(|item| site.typed_like(item, new)).collect();
    like_each?.pop()
}

impl EditSite<'_> {
    fn typed_like(&self, old: Id, new: &str) -> Option<Value> {
        let Kind::Plain(old) = &self.tree.nodes[old].kind else { return None };
        if is_boolean(old) {
            return boolean(new);
        }

        let key = self.key();
        // Under another key, a leading zero can have a meaning, as in a file's mode or a postal code.
        let is_counted = ends(&key, "count replicas port") && !ends(&key, "account");
        let value = number(new).or_else(|| if is_counted { new.parse::<i64>().ok().map(Value::from) } else { None })?;
        if self.loses_number(&key, old, new) {
            return Some(value);
        }

        // A reader takes the number `3.10` for `3.1`, so such a text is probably a version.
        let keeps_digits = value.is_number();
        let is_quantity = number(old).is_some() && !KeyKind::names_build(self.at);
        (is_quantity && keeps_digits && !self.expects_number()).then_some(value)
    }
}

fn new_text(edit: &Edit) -> Option<&str> {
    match &edit.action {
        Action::Set(value) | Action::Add { value, .. } => value.as_str(),
        Action::Remove { .. } | Action::Unset => None,
    }
}

fn boolean(text: &str) -> Option<Value> {
    text.to_lowercase().parse::<bool>().ok().map(Value::Bool)
}
