//! Takes the members of a map one by one, and collects their problems.

use serde_json::{Map, Value};

use super::{Read, wrong};
use crate::slips::Slip;

pub struct Members {
    unread: Map<String, Value>,
    known: Vec<&'static str>,
    /// Each problem with the name of its member.
    problems: Vec<(&'static str, String)>,
}

impl Members {
    pub fn new(members: Map<String, Value>) -> Self {
        Self { unread: members, known: Vec::new(), problems: Vec::new() }
    }

    /// `None`: the member is missing or wrong. A key without a value is wrong: an empty `approvers:` must not remove the approval.
    pub fn optional<T>(&mut self, name: &'static str, read: impl FnOnce(&Value) -> Read<T>) -> Option<T> {
        self.known.push(name);
        let read = match self.unread.remove(name)? {
            Value::Null => wrong("it has no value".to_owned()),
            value => read(&value),
        };
        read.map_err(|problems| self.problems.extend(problems.iter().map(|problem| (name, format!("{name}: {problem}"))))).ok()
    }

    pub fn required<T>(&mut self, name: &'static str, read: impl FnOnce(&Value) -> Read<T>) -> Option<T> {
        if !self.unread.contains_key(name) {
            self.problems.push((name, format!("the key {name} is missing")));
        }
        self.optional(name, read)
    }

    /// A member that could not be read has its own problem already.
    pub fn add_unless_wrong(&mut self, mut problems: Vec<(&'static str, String)>) {
        problems.retain(|(name, _)| !self.is_wrong(name));
        self.problems.extend(problems.into_iter().map(|(name, problem)| (name, format!("{name}: {problem}"))));
    }

    pub fn is_wrong(&self, name: &str) -> bool {
        self.problems.iter().any(|(member, _)| *member == name)
    }

    /// All problems. A member that was not taken is one, too.
    pub fn problems(self) -> Vec<String> {
        let unknown = self.unread.keys().map(|name| format!("the key {name:?} is unknown; the keys are {}", self.known.join(", ")));
        unknown.chain(self.problems.into_iter().map(|(_, problem)| problem)).collect()
    }
}

/// One text, without the spaces around it.
pub fn text(value: &Value) -> Read<&str> {
    match value {
        Value::String(text) if text.trim().is_empty() => wrong("a text is empty".to_owned()),
        Value::String(text) if text.trim().contains(char::is_control) => wrong(format!("{text:?} contains a control character")),
        Value::String(text) => match Slip::in_text(text) {
            Some(slip) => wrong(format!("{text:?} {slip}")),
            None => Ok(text.trim()),
        },
        Value::Null => wrong("an item has no value".to_owned()),
        Value::Number(number) => wrong(format!("YAML reads a value as the number {number}, which may lose digits; put it in quotes")),
        other => wrong(format!("{other} is not one text")),
    }
}

/// A single item counts as a list. The items of an inner list, which an alias makes, belong to the outer list.
pub fn list<T>(value: &Value, item: fn(&Value) -> Read<T>) -> Read<Vec<T>> {
    let inner = |value: &Value| if value.is_array() { list(value, item) } else { item(value).map(|one| vec![one]) };
    match value {
        Value::Array(items) if items.is_empty() => wrong("the list is empty".to_owned()),
        Value::Array(items) => Ok(all(items.iter().map(inner))?.into_iter().flatten().collect()),
        Value::String(text) if text.contains(',') => {
            wrong(format!("{text:?} {}", if text.contains('{') { Slip::Braces } else { Slip::Comma }))
        }
        one => inner(one),
    }
}

/// All values, or the problems of all.
pub fn all<T>(results: impl Iterator<Item = Read<T>>) -> Read<Vec<T>> {
    let mut problems = Vec::new();
    let values = results.filter_map(|result| result.map_err(|more| problems.extend(more)).ok()).collect();
    if problems.is_empty() { Ok(values) } else { Err(problems) }
}
