//! Walks through a document, and tells the names of targets from the words of its structure.

use std::collections::{BTreeMap, BTreeSet};

use edits::{Format, documents_as_written};
use serde_json::{Map, Value, json};

use super::entries::{keys, person, persons, targets, text_key, texts};
use super::{Kind, List, NAME, PERSON};
use crate::commands::base::survey::words::{self, NAME_KEYS, is_address, is_name, most};

/// `word` says what the value is: its key, or the file's name. It is empty below the name of a target.
pub(super) fn walk(here: &List, word: &str, value: &Value, found: &mut Vec<List>) {
    match value {
        Value::Object(map) => walk_map(here, word, map, found),
        Value::Array(items) => walk_list(here, word, items, found),
        Value::String(text) if text.trim().contains('\n') => {
            for inner in documents_as_written("", text, Some(Format::Yaml)).unwrap_or_default().iter().filter(|inner| !inner.is_string()) {
                walk(&here.then(json!("|yaml")), word, inner, found);
            }
        }
        _ => {}
    }
}

/// `members` is a word. `web-admins` is the name of a team.
fn is_members(key: &str) -> bool {
    words::is_people(key) && !key.contains('-')
}

fn has_members(value: &Value) -> bool {
    value.as_object().is_some_and(|map| map.iter().any(|(key, list)| is_members(key) && list.is_array()))
}

fn walk_map(here: &List, word: &str, map: &Map<String, Value>, found: &mut Vec<List>) {
    let is_people = words::is_people(word);
    let is_groups = words::is_groups(word);
    let is_root = here.at.is_empty() && here.key.is_none();
    let has_teams = map.values().any(has_members);
    if most(map.keys(), is_address) || is_people && most(map.keys(), is_name) && !has_teams {
        let below = List { kind: Kind::Targets, is_named: true, ..here.then(json!(PERSON)) };
        let lists: Vec<List> = map.iter().filter_map(|(person, own)| Some(targets(&below, person, own.as_object()?))).flatten().collect();
        if !lists.is_empty() {
            return found.extend(lists);
        }
    }
    found.extend(keys(here, word, map));
    let is_empty = |value: &Value| value.is_null() || *value == json!([]) || *value == json!({});
    let has_rights = here.has_rights || map.iter().any(|(key, value)| words::is_rights(key) && !is_empty(value));
    let here = List { has_rights, ..here.clone() };
    let has_targets = words::is_targets(word) || are_alike(map);
    for (key, value) in map.iter().filter(|(key, value)| !(value.is_object() && words::is_contacts(key))) {
        let is_permission = value.is_array() && words::is_permission(key);
        // A file named teams.yaml may have the key `teams` or `members`. Below the key `teams`, every key is the name of a team.
        let may_be_word = is_root || !is_groups && !key.contains('-');
        let is_word = || may_be_word && (words::is_targets(key) || is_members(key) || is_permission) && !has_members(value);
        if has_targets && !is_word() {
            let below = List { team: is_groups.then(|| key.clone()), ..here.named(json!(NAME), key) };
            // `teams: {push: [web]}` gives a permission to a team.
            let is_named = if is_root { words::is_people(key) } else { !has_teams && (!is_permission || word.ends_with("roles")) };
            match value.as_array().filter(|items| is_groups && !items.iter().any(Value::is_object)) {
                Some(items) => found.extend(persons(&below, items, is_named)),
                None => walk(&below, "", value, found),
            }
        } else {
            walk(&here.keyed(key), if is_people && is_permission { word } else { key }, value, found);
        }
    }
}

/// Whether the keys of a map are names of targets: several values have the same list, or all are lists of addresses.
fn are_alike(map: &Map<String, Value>) -> bool {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for inner in map.iter().filter(|(key, _)| !words::is_targets(key)).filter_map(|(_, value)| value.as_object()) {
        let lists = inner.iter().filter(|(_, list)| list.is_array()).map(|(key, _)| if is_members(key) { "" } else { key.as_str() });
        lists.collect::<BTreeSet<_>>().into_iter().for_each(|key| *counts.entry(key).or_default() += 1);
    }
    let has_addresses = |value: &Value| value.as_array().is_some_and(|items| most(&texts(items), is_address));
    counts.values().any(|count| *count > 1) && !map.values().any(Value::is_array)
        || map.len() > 1 && map.values().all(has_addresses) && !map.keys().any(|key| words::is_people(key))
}

fn walk_list(here: &List, word: &str, items: &[Value], found: &mut Vec<List>) {
    let is_named = words::is_people(word) || words::is_leavers(word);
    let has_targets = words::is_targets(word);
    let before = found.len();
    for map in items.iter().filter_map(Value::as_object) {
        let named_person = if has_targets { None } else { person(map, is_named) };
        match (named_person, text_key(map, &NAME_KEYS)) {
            (Some((key, name)), _) => {
                found.extend(targets(&List { kind: Kind::Targets, is_named: true, ..here.then(json!({ key: PERSON })) }, name, map));
            }
            (None, Some((key, name))) => {
                let team = words::is_groups(word).then(|| name.to_owned());
                let is_own = |text: &&str| team.is_some() && text.split_once('@').is_some_and(|(user, _)| user == name);
                let address = map.values().filter_map(Value::as_str).find(is_own).map(str::to_owned);
                walk_map(&List { team, address, ..here.named(json!({ key: NAME }), name) }, "", map, found);
            }
            (None, None) => {}
        }
    }
    // In the list of a team, the roles of a person are no targets.
    let is_of_team = is_named && (word == "members" || !here.names.is_empty() || items.iter().any(Value::is_string));
    if is_of_team {
        let below = found.split_off(before);
        found.extend(below.into_iter().filter(|list| list.at.last() != Some(&json!("roles"))));
    }
    if is_of_team || !has_targets && !found[before..].iter().any(|list| list.is_named) {
        found.extend(persons(here, items, is_named));
    }
}
