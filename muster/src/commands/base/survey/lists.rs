//! Finds the lists in one file that may be accesses.

mod entries;
mod walk;

use edits::{Format, Refusal, documents};
use serde_json::Value;

use super::checkout::split;
use super::tables;
use super::words::{self, is_name};
pub use entries::attribute;
use entries::{persons, targets, texts};
use walk::walk;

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
    /// It is a table with a column such as `score`, and without roles.
    pub is_ranking: bool,
    /// For a team inside a team: the position at which `at` has lost the repeated steps.
    pub nested: Option<usize>,
}

/// Whether a file can have lists, by its name.
pub fn is_candidate(path: &str) -> bool {
    !words::is_manifest(path) && !words::is_version_file(path) && (Format::of(path).is_some() || split(path).2.is_empty())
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
