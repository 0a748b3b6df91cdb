//! Finds the lists in one file that look like accesses.

use std::collections::BTreeSet;

use edits::{Format, Refusal, documents, documents_as_written};
use serde_json::{Map, Value, json};

use super::checkout::split;
use super::words::{self, NAME_KEYS, PERSON_KEYS, ROLE_KEYS, is_address, is_name, most};

/// Stands for a part of the target's name in `at` and in `forms`.
pub const NAME: &str = "\0name";
const PERSON: &str = "{subject_id}";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The items are persons.
    #[default]
    Persons,
    /// The keys of a map are persons.
    Keys,
    /// The items are the targets of the person in `at`.
    Targets,
    /// The items are the targets of the person whose file it is.
    OwnFile,
}

#[derive(Debug, Clone, Default)]
pub struct List {
    pub path: String,
    /// Only if the file's name does not show it.
    pub format: Option<Format>,
    pub kind: Kind,
    /// The steps to the list, without `key`.
    pub at: Vec<Value>,
    /// The text for each [`NAME`].
    pub names: Vec<String>,
    /// The list's own key, such as `members`, unless it is the name of a target.
    pub key: Option<String>,
    /// The form of each entry, or of each value of a map.
    pub forms: Vec<Value>,
    /// The persons or targets in the list.
    pub items: BTreeSet<String>,
}

/// Whether a file can have lists, by its name.
pub fn is_candidate(path: &str) -> bool {
    !words::is_manifest(path) && (Format::of(path).is_some() || split(path).2.is_empty())
}

pub fn of(path: &str, text: &str) -> Result<Vec<List>, Refusal> {
    if text.starts_with("#!") {
        return Ok(Vec::new());
    }
    let (folders, stem, _) = split(path);
    let folder = folders.last().copied().unwrap_or_default();
    let is_map = |all: Vec<Value>| all.iter().any(Value::is_object);
    let named = Format::of(path);
    let format =
        named.unwrap_or_else(|| if documents(path, text, Some(Format::Yaml)).is_ok_and(is_map) { Format::Yaml } else { Format::Lines });
    let root = List { path: path.to_owned(), format: named.is_none().then_some(format), ..List::default() };
    let mut found = Vec::new();
    for document in documents(path, text, Some(format))? {
        let is_named = words::is_people(stem) || words::is_people(folder) || words::is_groups(folder);
        let own = document.as_object().filter(|_| words::is_people(folder));
        let own = own.map(|map| targets(&List { kind: Kind::OwnFile, ..root.clone() }, map)).unwrap_or_default();
        match &document {
            _ if !own.is_empty() => found.extend(own),
            Value::Array(items) if format == Format::Lines => {
                found.extend(statements(&root, items).or_else(|| persons(&root, items, is_named)))
            }
            Value::Array(items) if is_named && !items.iter().any(Value::is_object) => found.extend(persons(&root, items, true)),
            // The keys at the top of HCL are words of the language.
            _ if format == Format::Hcl => walk(&root, "", &document, &mut found),
            _ => walk(&root, stem, &document, &mut found),
        }
    }
    Ok(found)
}

impl List {
    fn then(&self, step: Value) -> Self {
        let mut next = self.clone();
        next.at.extend(next.key.take().map(Value::from));
        next.at.push(step);
        next
    }

    fn named(&self, step: Value, name: &str) -> Self {
        let mut next = self.then(step);
        next.names.push(name.to_owned());
        next
    }

    fn keyed(&self, key: &str) -> Self {
        let mut next = self.clone();
        next.at.extend(next.key.replace(key.to_owned()).map(Value::from));
        next
    }
}

/// `word` says what the value is: its key, or the file's name. It is empty below the name of a target.
fn walk(here: &List, word: &str, value: &Value, found: &mut Vec<List>) {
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

fn walk_map(here: &List, word: &str, map: &Map<String, Value>, found: &mut Vec<List>) {
    if most(map.keys(), is_address) || words::is_people(word) && most(map.keys(), is_name) {
        let below = List { kind: Kind::Targets, ..here.then(json!(PERSON)) };
        let before = found.len();
        found.extend(map.values().filter_map(Value::as_object).flat_map(|person| targets(&below, person)));
        if found.len() == before {
            found.extend(keys(here, map));
        }
        if found.len() > before {
            return;
        }
    }
    // `members` is a word. `web-admins` is the name of a team.
    let is_role = |key: &str| words::is_people(key) && !key.contains('-');
    let has_people = |value: &Value| value.as_object().is_some_and(|map| map.iter().any(|(key, list)| is_role(key) && list.is_array()));
    let has_addresses = |value: &Value| value.as_array().is_some_and(|items| most(&texts(items), is_address));
    let are_alike = map.values().filter(|value| has_people(value)).count() > 1
        || map.len() > 1 && map.values().all(has_addresses) && !map.keys().any(|key| words::is_people(key));
    let is_root = here.at.is_empty() && here.key.is_none();
    for (key, value) in map.iter().filter(|(key, value)| !(words::is_contacts(key) && value.is_object())) {
        // A file named teams.yaml may have the key `teams` or `members`. Below the key `teams`, every key is the name of a team.
        let is_word = (is_root || !words::is_groups(word)) && (words::is_targets(key) || is_role(key)) && !has_people(value);
        if (words::is_targets(word) || are_alike) && !is_word {
            let below = here.named(json!(NAME), key);
            match value.as_array().filter(|items| words::is_groups(word) && !items.iter().any(Value::is_object)) {
                Some(items) => found.extend(persons(&below, items, !is_root || words::is_people(key))),
                None => walk(&below, "", value, found),
            }
        } else {
            walk(&here.keyed(key), key, value, found);
        }
    }
}

fn walk_list(here: &List, word: &str, items: &[Value], found: &mut Vec<List>) {
    let is_named = words::is_people(word) || words::is_removed(word);
    let before = found.len();
    for map in items.iter().filter_map(Value::as_object) {
        let person = person_key(map, is_named).filter(|_| !words::is_targets(word));
        match (person, text_key(map, &NAME_KEYS)) {
            (Some((key, _)), _) => found.extend(targets(&List { kind: Kind::Targets, ..here.then(json!({ key: PERSON })) }, map)),
            (None, Some((key, name))) => walk_map(&here.named(json!({ key: NAME }), name), "", map, found),
            (None, None) => {}
        }
    }
    // In the list of a team, the roles of a person are no targets.
    let is_of_team = is_named && (word == "members" || !here.names.is_empty() || items.iter().any(Value::is_string));
    if is_of_team {
        let below = found.split_off(before);
        found.extend(below.into_iter().filter(|list| list.at.last() != Some(&json!("roles"))));
    }
    if is_of_team || found.len() == before && !words::is_targets(word) {
        found.extend(persons(here, items, is_named));
    }
}

/// A list of persons. Unless its name says so, they must have e-mail addresses.
fn persons(here: &List, items: &[Value], is_named: bool) -> Option<List> {
    let entry = |item: &Value| match item {
        Value::String(text) if text.starts_with("user:") => Some((text.clone(), json!(format!("user:{PERSON}")))),
        Value::String(text) => Some((text.clone(), json!(PERSON))),
        Value::Object(map) => person_key(map, is_named).map(|(key, name)| (name.to_owned(), with_role(json!({ key: PERSON }), map))),
        _ => None,
    };
    let (names, forms): (Vec<String>, Vec<Value>) = items.iter().filter_map(entry).unzip();
    let is_list = most(&names, is_address) || is_named && (items.is_empty() || most(&names, is_name));
    is_list.then(|| List { forms, items: names.into_iter().collect(), ..here.clone() })
}

/// A map from persons to their roles.
fn keys(here: &List, map: &Map<String, Value>) -> Option<List> {
    let form = |value: &Value| match value {
        Value::String(role) if is_name(role) && !role.contains([' ', '@']) => Some(json!("{role}")),
        Value::Object(map) => text_key(map, &ROLE_KEYS).map(|_| with_role(json!({}), map)),
        _ => None,
    };
    // `user: {name: ann}` describes one person.
    let is_one = map.keys().any(|key| NAME_KEYS.iter().chain(&PERSON_KEYS).chain(&ROLE_KEYS).any(|known| known == key));
    let forms = map.values().map(form).collect::<Option<Vec<Value>>>().filter(|_| !is_one)?;
    Some(List { kind: Kind::Keys, forms, items: map.keys().cloned().collect(), ..here.then(json!(PERSON)) })
}

/// One list for each target that the object of a person names.
fn targets(here: &List, person: &Map<String, Value>) -> Vec<List> {
    let lists = person.iter().filter(|(key, _)| words::is_targets(key) && !key.ends_with("aliases"));
    let items = lists.flat_map(|(key, list)| list.as_array().into_iter().flatten().map(move |item| (key, item)));
    let list = |(key, item): (&String, &Value)| {
        let (name, form) = match item {
            Value::Object(map) => text_key(map, &NAME_KEYS).map(|(key, name)| (name, with_role(json!({ key: NAME }), map)))?,
            other => (other.as_str()?, json!(NAME)),
        };
        Some(List { forms: vec![form], items: BTreeSet::from([name.to_owned()]), ..here.named(json!(key), name) })
    };
    items.filter_map(list).collect()
}

/// Lines such as `username = ann; expiration = 2099-01-01`.
fn statements(here: &List, lines: &[Value]) -> Option<List> {
    let mut list = here.clone();
    for line in texts(lines) {
        let Some((key, rest)) = line.split_once('=').filter(|(key, _)| PERSON_KEYS.contains(&key.trim())) else { continue };
        let more = rest.find([';', ',']);
        let name = rest[..more.unwrap_or(rest.len())].trim();
        if is_name(name) {
            list.items.insert(name.to_owned());
            list.forms.push(json!(format!("{}={PERSON}", key.trim())));
            list.forms.extend(more.map(|at| json!(format!("{}={PERSON}{}*", key.trim(), &rest[at..=at]))));
        }
    }
    (!list.items.is_empty()).then_some(list)
}

/// In a list of persons, `name` and `id` are also keys of a person.
fn person_key(map: &Map<String, Value>, is_named: bool) -> Option<(&'static str, &str)> {
    text_key(map, &PERSON_KEYS).or_else(|| text_key(map, &["name", "id"]).filter(|(_, name)| is_named || is_address(name)))
}

fn text_key<'m>(map: &'m Map<String, Value>, keys: &[&'static str]) -> Option<(&'static str, &'m str)> {
    keys.iter().find_map(|key| Some((*key, map.get(*key)?.as_str()?)))
}

fn with_role(mut form: Value, map: &Map<String, Value>) -> Value {
    if let Some((key, _)) = text_key(map, &ROLE_KEYS) {
        form[key] = json!("{role}");
    }
    form
}

fn texts(items: &[Value]) -> Vec<String> {
    items.iter().filter_map(|item| Some(item.as_str()?.to_owned())).collect()
}
