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

/// Suggests `requires` for the place with this index, if each of its persons is also in the target of a folder above the entry.
pub fn requirement(all: &[Matches], at: usize) -> Option<String> {
    let inner = all.get(at).filter(|inner| inner.place.requires.is_none())?;
    let mut others = all.iter().enumerate().filter(|(other, outer)| *other != at && outer.place.requires.is_none());
    others.find_map(|(other, outer)| {
        let members: Vec<String> = requiring(inner, outer)?.iter().map(|(name, value)| format!("`{name}: {value}`")).collect();
        Some(format!(
            "each person here is also in place {}. To let a grant add the person there, and a revoke there remove these entries, set {}",
            other + 1,
            members.join(", ")
        ))
    })
}

/// The members with which `inner` requires `outer`. The path of `outer` is like `orgs/{target_key}/org.yaml`.
fn requiring(inner: &Matches, outer: &Matches) -> Option<Vec<(&'static str, Value)>> {
    let target_of = |place: &Draft| place.target.as_deref().unwrap_or("{target_key}").to_owned();
    let inner_path = &inner.place.path;
    let outer_path = &outer.place.path;
    let outer_target = target_of(&outer.place);
    let (outer_folders, ..) = split(outer_path);
    let (capture, above) = outer_folders.split_last().filter(|(last, _)| last.starts_with('{'))?;
    let (inner_folders, ..) = split(inner_path);
    let folder = *inner_folders.strip_prefix(above)?.first()?;
    let required = |folder: &str| outer_target.replace(capture, folder);
    let listed: BTreeSet<_> = outer.listed.iter().map(|entry| (folded(&entry.access.subject), folded(&entry.access.target))).collect();
    let is_listed = |entry: &Entry| {
        let folder = split(&entry.path).0.get(above.len()).copied();
        folder.is_some_and(|folder| listed.contains(&(folded(&entry.access.subject), folded(&required(folder)))))
    };
    if !inner.listed.iter().all(is_listed) {
        return None;
    }
    if !folder.contains('*') {
        return Some(vec![("requires", json!(required(folder)))]);
    }
    // A wildcard gives the folder no name. It becomes a capture, and so a part of the target.
    let capture = match folder {
        "*" => "{org}",
        "**" => "{org}/**",
        _ => return None,
    };
    let renamed = |text: &str| text.replace("{target_key}", "{team}");
    let mut path: Vec<&str> = inner_path.split('/').collect();
    path[above.len()] = capture;
    let mut members = vec![("path", json!(renamed(&path.join("/"))))];
    for (name, old) in [("at", json!(inner.place.at)), ("entry", json!(inner.place.entry)), ("leavers", json!(inner.place.leavers))] {
        let old = old.to_string();
        if old.contains("{target_key}") {
            members.push((name, serde_json::from_str(&renamed(&old)).ok()?));
        }
    }
    if let Some(except) = &inner.place.except {
        members.push(("except", except.iter().map(|target| format!("*/{target}")).collect()));
    }
    members.push(("target", json!(format!("{{org}}/{}", renamed(&target_of(&inner.place))))));
    members.push(("requires", json!(required("{org}"))));
    Some(members)
}
