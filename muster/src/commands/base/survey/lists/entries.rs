//! Reads the entries of one list or map: their persons, and the form in which they are written.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::{List, NAME, PERSON, ROLE};
use crate::commands::base::survey::words::{self, NAME_KEYS, ROLE_KEYS, is_address, is_name, most};

/// A list whose items may be persons.
pub(super) fn persons(here: &List, items: &[Value], is_named: bool) -> Option<List> {
    let entry = |item: &Value| match item {
        Value::String(text) if !text.trim().is_empty() => Some(match text.strip_prefix("user:") {
            Some(name) => (name.to_owned(), json!(format!("user:{PERSON}"))),
            None => (text.clone(), json!(PERSON)),
        }),
        Value::Object(map) => person(map, is_named).map(|(key, name)| (name.to_owned(), object_form(map, key, PERSON))),
        _ => None,
    };
    let (persons, forms): (Vec<String>, Vec<Value>) = items.iter().filter_map(entry).unzip();
    let is_named = is_named || most(&persons, is_address);
    (is_named && persons.is_empty() || most(&persons, |name| is_name(name) && !words::is_version(name))).then(|| List {
        forms,
        persons,
        is_named,
        ..here.clone()
    })
}

/// The role in the value of a map, and the form of that value.
fn role(value: &Value) -> Option<(String, Value)> {
    match value {
        Value::String(role) if is_name(role) && !role.contains([' ', '@']) => Some((role.clone(), json!(ROLE))),
        Value::Object(map) => text_key(map, &ROLE_KEYS).map(|(key, role)| (role.to_owned(), json!({ key: ROLE }))),
        _ => None,
    }
}

/// A map that may lead from persons to their roles. Settings have the same shape, so a word alone does not decide.
pub(super) fn keys(here: &List, word: &str, map: &Map<String, Value>) -> Option<List> {
    let (roles, forms): (Vec<String>, Vec<Value>) = map.values().map(role).collect::<Option<_>>()?;
    // `user: {name: ann}` describes one person.
    let is_one = text_key(map, &NAME_KEYS).or(text_key(map, &ROLE_KEYS)).is_some();
    let are_roles = most(&roles, words::is_role);
    let are_repeated = BTreeSet::from_iter(&roles).len() < roles.len() || forms.iter().all(Value::is_object);
    let is_named = most(map.keys(), is_address) || words::is_several(word) && (are_roles || are_repeated);
    let list = || List { is_map: true, is_named, forms, persons: map.keys().cloned().collect(), ..here.then(json!(PERSON)) };
    (!is_one && !map.is_empty() && (is_named || are_roles || words::is_people(word))).then(list)
}

/// One list for each target that the object of a person names: in a list, or as the key of a role.
pub(super) fn targets(here: &List, person: &str, own: &Map<String, Value>) -> Vec<List> {
    let mut found = Vec::new();
    for (key, inner) in own.iter().filter(|(key, _)| words::is_targets(key) && !key.ends_with("aliases")) {
        let one = |form: Value, below: List| List { forms: vec![form], persons: vec![person.to_owned()], ..below };
        for item in inner.as_array().into_iter().flatten() {
            let object = item.as_object().and_then(|map| text_key(map, &NAME_KEYS).map(|(key, name)| (name, object_form(map, key, NAME))));
            let entry = object.or(item.as_str().map(|name| (name, json!(NAME))));
            found.extend(entry.map(|(name, form)| one(form, here.named(json!(key), name))));
        }
        let pairs = || inner.as_object().into_iter().flatten().filter_map(|(name, value)| Some((name, role(value)?)));
        if pairs().any(|(_, (role, _))| words::is_role(&role)) {
            found.extend(pairs().map(|(name, (_, form))| one(form, List { is_map: true, ..here.keyed(key).named(json!(NAME), name) })));
        }
    }
    found
}

/// The key that names the person, and the name.
pub(super) fn person(map: &Map<String, Value>, is_named: bool) -> Option<(&str, &str)> {
    let keys = map.iter().filter(|(_, value)| value.is_string()).map(|(key, _)| key.as_str());
    let key = words::person_key(keys, is_named || text_key(map, &["name", "id"]).is_some_and(|(_, name)| is_address(name)))?;
    Some((key, map[key].as_str()?))
}

/// A form with each single value of an object. The key `by` gets `capture`.
fn object_form(map: &Map<String, Value>, by: &str, capture: &str) -> Value {
    let role = text_key(map, &ROLE_KEYS).map(|(key, _)| key);
    let keys = map.iter().filter(|(_, value)| value.is_string() || value.is_number() || value.is_boolean()).map(|(key, _)| key);
    keys.map(|key| (key.clone(), if key == by { capture.to_owned() } else { attribute(key, role) })).collect()
}

/// The capture for a key or a column. It never has the name of a part of the target.
pub fn attribute(key: &str, role: Option<&str>) -> String {
    let name = key.replace(|letter: char| !letter.is_alphanumeric() && letter != '-', "_");
    let is_taken = ["file", "folder", "folders", "group", "list", "role", "subject_id", "target_key"].contains(&name.as_str());
    match name {
        _ if Some(key) == role => ROLE.to_owned(),
        name if is_taken || !name.starts_with(char::is_alphabetic) => format!("{{entry_{name}}}"),
        name => format!("{{{name}}}"),
    }
}

pub(super) fn text_key<'m>(map: &'m Map<String, Value>, keys: &[&'static str]) -> Option<(&'static str, &'m str)> {
    keys.iter().find_map(|key| Some((*key, map.get(*key)?.as_str()?)))
}

pub(super) fn texts(items: &[Value]) -> Vec<String> {
    items.iter().filter_map(|item| Some(item.as_str()?.to_owned())).collect()
}
