//! Finds the lists in one file that may be accesses.

use std::collections::{BTreeMap, BTreeSet};

use edits::{Format, Refusal, documents, documents_as_written};
use serde_json::{Map, Value, json};

use super::checkout::split;
use super::tables;
use super::words::{self, NAME_KEYS, ROLE_KEYS, is_address, is_name, most};

/// Stands for a part of the target's name in `at` and in `forms`.
pub const NAME: &str = "\0name";
pub const PERSON: &str = "{subject_id}";
pub const ROLE: &str = "{role}";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The items are persons.
    #[default]
    Persons,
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
    /// The entries are the keys of a map.
    pub is_map: bool,
    /// In the order of the file. A list of targets has the person to whom it belongs.
    pub persons: Vec<String>,
    /// A word or the addresses say that the list has persons.
    pub is_named: bool,
    /// The team whose members these are.
    pub team: Option<String>,
    /// The e-mail address of that team.
    pub address: Option<String>,
    /// Its target has rights beside the list.
    pub has_rights: bool,
    /// In a table: the heading of the persons.
    pub heading: Option<String>,
    /// For a team inside a team: the position at which `at` has lost the repeated steps.
    pub nested: Option<usize>,
}

/// Whether a file can have lists, by its name.
pub fn is_candidate(path: &str) -> bool {
    !words::is_manifest(path) && (Format::of(path).is_some() || split(path).2.is_empty())
}

pub fn of(path: &str, text: &str) -> Result<Vec<List>, Refusal> {
    if text.starts_with("#!") {
        return Ok(Vec::new());
    }
    let (folders, stem, extension) = split(path);
    let folder = folders.last().copied().unwrap_or_default();
    let is_map = |all: Vec<Value>| all.iter().any(Value::is_object);
    let named = Format::of(path);
    let format =
        named.unwrap_or_else(|| if documents(path, text, Some(Format::Yaml)).is_ok_and(is_map) { Format::Yaml } else { Format::Lines });
    let is_in_team = folders.iter().rev().nth(1).is_some_and(|above| words::is_groups(above));
    let team = if words::is_groups(folder) {
        Some(stem.to_owned())
    } else if is_in_team {
        Some(folder.to_owned())
    } else {
        None
    };
    let root = List { path: path.to_owned(), format: named.is_none().then_some(format), team, ..List::default() };
    let is_named = words::is_people(stem) || words::is_people(folder) || words::is_groups(folder);
    let mut found = Vec::new();
    for document in documents(path, text, Some(format))? {
        let person = List { kind: Kind::OwnFile, is_named: words::is_people(folder), ..root.clone() };
        let own = document.as_object().map(|map| targets(&person, stem, map)).unwrap_or_default();
        let is_own = person.is_named && !own.is_empty();
        found.extend(own);
        match &document {
            _ if is_own => {}
            Value::Array(lines) if extension == ".csv" => {
                found.extend(tables::rows(&root, &texts(lines), is_named || words::is_targets(stem)))
            }
            Value::Array(lines) if format == Format::Lines => {
                // A file without an extension may be a script or a build file, with some lines that look like names.
                let is_list = named.is_some() || texts(lines).iter().all(|line| is_name(line));
                let names = if is_list { persons(&root, lines, is_named) } else { None };
                found.extend(tables::statements(&root, &texts(lines)).or(names));
            }
            Value::Array(items) if is_named && !items.iter().any(Value::is_object) => found.extend(persons(&root, items, is_named)),
            // The keys at the top of HCL are words of the language.
            _ if format == Format::Hcl => walk(&root, "", &document, &mut found),
            _ => walk(&root, stem, &document, &mut found),
        }
    }
    found.iter_mut().for_each(List::flatten);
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
        let mut next = Self { team: None, has_rights: false, ..self.then(step) };
        next.names.push(name.to_owned());
        next
    }

    fn keyed(&self, key: &str) -> Self {
        let mut next = self.clone();
        next.at.extend(next.key.replace(key.to_owned()).map(Value::from));
        next
    }

    /// Gives a team inside a team the steps of a team at the top.
    fn flatten(&mut self) {
        let is_target =
            |step: &Value| step == NAME || step.as_object().is_some_and(|selector| selector.values().any(|value| value == NAME));
        while let Some(start) = self.at.windows(4).position(|steps| steps[..2] == steps[2..] && is_target(&steps[1])) {
            self.names.remove(self.at[..start].iter().filter(|step| is_target(step)).count());
            self.at.drain(start..start + 2);
            self.nested = Some(start);
        }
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

/// A list whose items may be persons.
fn persons(here: &List, items: &[Value], is_named: bool) -> Option<List> {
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
    (is_named && persons.is_empty() || most(&persons, is_name)).then(|| List { forms, persons, is_named, ..here.clone() })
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
fn keys(here: &List, word: &str, map: &Map<String, Value>) -> Option<List> {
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
fn targets(here: &List, person: &str, own: &Map<String, Value>) -> Vec<List> {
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
fn person(map: &Map<String, Value>, is_named: bool) -> Option<(&str, &str)> {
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

fn text_key<'m>(map: &'m Map<String, Value>, keys: &[&'static str]) -> Option<(&'static str, &'m str)> {
    keys.iter().find_map(|key| Some((*key, map.get(*key)?.as_str()?)))
}

fn texts(items: &[Value]) -> Vec<String> {
    items.iter().filter_map(|item| Some(item.as_str()?.to_owned())).collect()
}
