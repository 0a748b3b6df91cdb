//! Tells the user what a proposed place cannot do, and which members would improve it.

use std::collections::{BTreeMap, BTreeSet};

use admit::csv::words;
use edits::{Format, folded};
use places::{Access, Entry, Files, Places, Wish};
use serde_json::{Value, json};

use super::checkout::{Checkout, split};
use super::draft::Draft;
use super::matches::Matches;

/// The person of a grant that is tried in memory.
const NEW_PERSON: &str = "new-person";
/// The attribute that `{role}` captures.
const ROLE: &str = "role";

/// `{role}` accepts any text. The files may lack a valid role, so only the user can restrict it.
pub fn free_role(place: &Draft, entries: &[Entry]) -> Option<String> {
    let (member, _) =
        [("value", &place.value), ("entry", &place.entry)].into_iter().find(|(_, form)| json!(form).to_string().contains("{role}"))?;
    let roles: BTreeSet<String> = entries.iter().filter_map(|entry| entry.attributes.get(ROLE)).map(words).collect();
    let roles = Some(Vec::from_iter(roles)).filter(|roles| !roles.is_empty())?;
    Some(format!(
        "`{{role}}` accepts any role, also a mistyped one. The files have: {}. To refuse other roles, write `{{role:{}}}` in `{member}`",
        roles.join(", "),
        roles.join("|")
    ))
}

/// Muster adds no HCL blocks. A document shows blocks like any other list, so this tries one grant in each HCL file.
pub fn refused_grant(checkout: &Checkout, places: &Places, entries: &[Entry]) -> Option<String> {
    let in_hcl = entries.iter().filter(|entry| Format::of(&entry.path) == Some(Format::Hcl));
    let by_file: BTreeMap<&String, &Entry> = in_hcl.map(|entry| (&entry.path, entry)).collect();
    by_file.into_iter().find_map(|(path, entry)| {
        let access = Access { subject: NEW_PERSON.to_owned(), target: entry.access.target.clone() };
        let wish = Wish { access, attributes: Some(entry.attributes.clone()), skips_unreadable: false };
        let why = places.write(&Files::from([(path.clone(), checkout.text(path))]), &[wish]).outcomes.pop()?.err()?;
        Some(format!("Muster will refuse to add a person to {:?}: {why}", entry.access.target))
    })
}

/// A place that others may require.
struct Outer<'m> {
    /// Its position among all places.
    at: usize,
    place: &'m Draft,
    /// The folded person and target of each entry.
    listed: BTreeSet<(String, String)>,
}

/// For each place, suggests `requires` if each of its persons is also in the target of a folder above the entry.
pub fn requirements(all: &[Matches]) -> Vec<Option<String>> {
    let has_folders = |outer: &Matches| split(&outer.place.path).0.last().is_some_and(|folder| folder.starts_with('{'));
    let mut outers = Vec::new();
    for (at, outer) in all.iter().enumerate().filter(|(_, outer)| outer.place.requires.is_none() && has_folders(outer)) {
        let listed = outer.listed.iter().map(|entry| (folded(&entry.access.subject), folded(&entry.access.target))).collect();
        outers.push(Outer { at, place: &outer.place, listed });
    }

    let mut by_person: BTreeMap<&str, Vec<&Outer<'_>>> = BTreeMap::new();
    for outer in &outers {
        for person in outer.listed.iter().map(|(person, _)| person.as_str()).collect::<BTreeSet<_>>() {
            by_person.entry(person).or_default().push(outer);
        }
    }

    // A required place has each of the persons, so the places of one person are enough.
    let with_person = |entry: &Entry| by_person.get(folded(&entry.access.subject).as_str()).map_or(&[][..], Vec::as_slice);
    let note =
        |(at, inner): (usize, &Matches)| requirement(inner, at, inner.listed.iter().map(with_person).min_by_key(|outers| outers.len())?);
    all.iter().enumerate().map(note).collect()
}

fn requirement(inner: &Matches, at: usize, outers: &[&Outer<'_>]) -> Option<String> {
    if inner.place.requires.is_some() {
        return None;
    }
    outers.iter().filter(|outer| outer.at != at).find_map(|outer| {
        let members: Vec<String> = requiring(inner, outer)?.iter().map(|(name, value)| format!("`{name}: {value}`")).collect();
        Some(format!(
            "each person here is also in place {}. To let a grant add the person there, and a revoke there remove these entries, set {}",
            outer.at + 1,
            members.join(", ")
        ))
    })
}

/// Members of a place, by their names.
type Members = Vec<(&'static str, Value)>;

/// The members with which `inner` requires `outer`. The path of `outer` is like `orgs/{target_key}/org.yaml`.
fn requiring(inner: &Matches, outer: &Outer<'_>) -> Option<Members> {
    let (outer_folders, ..) = split(&outer.place.path);
    let (capture, above) = outer_folders.split_last().filter(|(last, _)| last.starts_with('{'))?;
    let depth = above.len();
    let required = |folder: &str| target_of(outer.place).replace(capture, folder);

    let (inner_folders, ..) = split(&inner.place.path);
    let folder = *inner_folders.strip_prefix(above)?.first()?;

    let is_listed = |entry: &Entry| {
        let folder = split(&entry.path).0.get(depth).copied();
        folder.is_some_and(|folder| outer.listed.contains(&(folded(&entry.access.subject), folded(&required(folder)))))
    };
    if !inner.listed.iter().all(is_listed) {
        return None;
    }

    if !folder.contains('*') {
        return Some(vec![("requires", json!(required(folder)))]);
    }
    let mut members = capturing_wildcard(&inner.place, depth)?;
    members.push(("requires", json!(required("{org}"))));
    Some(members)
}

/// A wildcard gives its folder no name. With these members it becomes the capture `{org}`, and so a part of the target.
fn capturing_wildcard(place: &Draft, depth: usize) -> Option<Members> {
    let mut path: Vec<&str> = place.path.split('/').collect();
    path[depth] = match path[depth] {
        "*" => "{org}",
        "**" => "{org}/**",
        _ => return None,
    };
    let mut members = vec![("path", json!(with_team(&path.join("/"))))];

    for (name, old) in [("at", json!(place.at)), ("entry", json!(place.entry)), ("leavers", json!(place.leavers))] {
        let new = with_team_in_texts(&old);
        if new != old {
            members.push((name, new));
        }
    }

    if let Some(except) = &place.except {
        members.push(("except", except.iter().map(|target| format!("*/{target}")).collect()));
    }
    members.push(("target", json!(format!("{{org}}/{}", with_team(target_of(place))))));
    Some(members)
}

fn target_of(place: &Draft) -> &str {
    place.target.as_deref().unwrap_or("{target_key}")
}

/// What was the whole target is now only its second part.
fn with_team(text: &str) -> String {
    text.replace("{target_key}", "{team}")
}

fn with_team_in_texts(value: &Value) -> Value {
    match value {
        Value::String(text) => with_team(text).into(),
        Value::Array(items) => items.iter().map(with_team_in_texts).collect(),
        Value::Object(members) => members.iter().map(|(name, value)| (with_team(name), with_team_in_texts(value))).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
    }
}
