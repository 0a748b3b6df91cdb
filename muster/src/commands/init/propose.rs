//! Proposes places for the lists of a checkout. Lists of removed accounts and of contacts are left out, each with a sentence.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::checkout::{Checkout, split};
use super::families::{self, Family};
use super::lists::{self, Kind, List, NAME};
use super::naming::{self, Naming};
use super::words;
use crate::commands::look::text;

#[derive(Default)]
pub struct Proposed {
    /// A place with `requires` follows the place that it requires.
    pub places: Vec<Value>,
    /// The files that look like accesses and have no place, by the reason.
    pub left_out: BTreeMap<String, BTreeSet<String>>,
}

pub fn places(checkout: &Checkout) -> Proposed {
    let mut proposed = Proposed::default();
    let mut found = Vec::new();
    for path in &checkout.paths {
        let (folders, stem, extension) = split(path);
        let is_table = matches!(extension, ".csv" | ".tsv");
        let text = if is_table || lists::is_candidate(path) { checkout.text(path).unwrap_or_default() } else { String::new() };
        let lists = if is_table || text.is_empty() { Ok(Vec::new()) } else { lists::of(path, &text) };
        // Many files are no valid YAML, such as templates. Only a valid one that is too large is worth a note.
        if let Some(why) = lists.as_ref().err().filter(|_| edits::documents_as_written(path, &text, None).is_ok()) {
            proposed.leave_out(why.cause.to_string(), path);
        }
        let lists = lists.unwrap_or_default();
        if is_table && text.split([',', ';', '\t', '"', '\r', '\n']).any(|cell| words::is_address(cell.trim())) {
            proposed.leave_out("a table with e-mail addresses; if its rows are accesses, write its place by hand".to_owned(), path);
        } else if let ([start @ .., _], true) = (&folders[..], lists.is_empty() && words::is_address(&stem.replace("%40", "@"))) {
            let template = [start, &["{target_key}/{subject_id}"]].concat().join("/");
            proposed.leave_out(format!("a file for each access needs no place; use --path-template '{template}{extension}'"), path);
        }
        for list in lists {
            match objection(&list) {
                Some(why) if !list.items.is_empty() => proposed.leave_out(why, path),
                Some(_) => {}
                None => found.push(list),
            }
        }
    }
    let mut taken = BTreeSet::new();
    let mut named = Vec::new();
    for family in families::of(found) {
        let naming = naming::of(&family, &taken);
        taken.extend(naming.targets.iter().cloned());
        named.push((family, naming));
    }
    let with_roles: Vec<&Family> =
        named.iter().filter(|(family, naming)| keys(family).len() > 1 && !are_among_members(family, naming)).map(|one| &one.0).collect();
    for (family, naming) in &named {
        proposed.add(family, naming, &roles(family, &with_roles));
    }
    proposed
}

/// The names of a family's lists, without those of removed accounts.
fn keys(family: &Family) -> BTreeSet<&str> {
    family.lists.iter().filter_map(|list| list.key.as_deref()).filter(|key| !words::is_removed(key)).collect()
}

/// The names of a family's lists, and the roles that other families have below the same keys. Its files may get those lists later.
fn roles<'f>(family: &'f Family, with_roles: &[&'f Family]) -> BTreeSet<&'f str> {
    let (own, at) = (keys(family), &family.lists[0].at);
    // Lists at the root of different files have no key in common.
    let alike = with_roles.iter().filter(|other| !at.is_empty() && other.lists[0].at == *at);
    let all: BTreeSet<&str> = alike.flat_map(|other| keys(other)).collect();
    let has_role_in_entry = family.lists.iter().flat_map(|list| &list.forms).any(|form| text(form).contains("{role}"));
    if !own.is_empty() && own.is_subset(&all) && !has_role_in_entry { all } else { own }
}

/// Why a list gets no place.
fn objection(list: &List) -> Option<String> {
    let mut fixed = split(&list.path).0.into_iter().chain(list.at.iter().filter_map(Value::as_str));
    if let Some(name) = fixed.find(|name| words::is_removed(name)) {
        return Some(format!("the lists below {name:?} look like removed accounts"));
    }
    if let Some(key) = list.key.as_ref().filter(|key| words::is_contacts(key)) {
        return Some(format!("the list {key:?} looks like contacts"));
    }
    shared::paths::check_path(&list.path).err().map(|_| "Muster never changes this file".to_owned())
}

impl Proposed {
    fn leave_out(&mut self, why: String, path: &str) {
        self.left_out.entry(why).or_default().insert(path.to_owned());
    }

    fn add(&mut self, family: &Family, naming: &Naming, roles: &BTreeSet<&str>) {
        let (removed, current): (Vec<&List>, Vec<&List>) =
            family.lists.iter().partition(|list| list.key.as_deref().is_some_and(words::is_removed));
        let keys = keys(family);
        let mut names = naming.names.iter();
        let at: Vec<Value> = family.at.iter().map(|step| filled(step, &mut names)).collect();
        let at_key = |key: Option<&str>| at.iter().cloned().chain(key.map(Value::from)).collect::<Value>();
        let place = |key: Option<&str>, lists: &[&List]| place(naming, at_key(key), lists);
        let with_key = |key: &str| current.iter().filter(|list| list.key.as_deref() == Some(key)).copied().collect::<Vec<&List>>();
        let start = self.places.len();
        if current.iter().all(|list| list.items.is_empty()) {
            // The family has only lists of removed accounts.
        } else if roles.len() <= 1 {
            self.places.push(place(keys.first().copied(), &current));
        } else if are_among_members(family, naming) {
            self.places.push(place(Some("members"), &with_key("members")));
            for key in keys.iter().filter(|key| **key != "members") {
                let mut place = place(Some(key), &with_key(key));
                (place["role"], place["requires"]) = (json!(key), json!(naming.target));
                self.places.push(place);
            }
        } else {
            self.places.push(place(Some(&format!("{{role:{}}}", Vec::from_iter(roles.iter().copied()).join("|"))), &current));
        }
        // Only a team's own list of former members is certain to be where a revoke moves a name.
        let is_for_leavers = |key: &&str| ["alumni", "former", "emeritus", "former_members"].contains(key) && !at.contains(&json!("**"));
        let mut leavers = removed.iter().filter_map(|list| list.key.as_deref()).find(is_for_leavers);
        match (self.places.get_mut(start), leavers) {
            (Some(place), Some(_)) => place["leavers"] = json!({ "at": at_key(leavers) }),
            _ => leavers = None,
        }
        for list in removed.iter().filter(|list| list.key.as_deref() != leavers && !list.items.is_empty()) {
            self.leave_out(format!("the list {:?} looks like removed accounts", list.key.as_deref().unwrap_or_default()), &list.path);
        }
    }
}

/// Whether each person in the other lists of a target is also in its list `members`.
fn are_among_members(family: &Family, naming: &Naming) -> bool {
    let current = family.lists.iter().zip(&naming.targets).filter(|(list, _)| !list.key.as_deref().is_some_and(words::is_removed));
    let (members, others): (Vec<_>, Vec<_>) = current.partition(|(list, _)| list.key.as_deref() == Some("members"));
    let members: BTreeMap<&String, &List> = members.into_iter().map(|(list, target)| (target, list)).collect();
    others.iter().any(|(list, _)| !list.items.is_empty())
        && others.iter().all(|(list, target)| members.get(target).is_some_and(|members| list.items.is_subset(&members.items)))
}

fn place(naming: &Naming, at: Value, lists: &[&List]) -> Value {
    let mut place = json!({ "path": naming.path, "at": at });
    let mut counts: Vec<(&Value, usize)> = Vec::new();
    for form in lists.iter().flat_map(|list| &list.forms) {
        match counts.iter_mut().find(|(known, _)| *known == form) {
            Some((_, count)) => *count += 1,
            None => counts.push((form, 1)),
        }
    }
    // The first form is written. One with a role comes before the same form without it, which would match it too.
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let is_object_first = counts.first().is_some_and(|(form, _)| form.is_object());
    counts.sort_by_key(|(form, _)| (form.is_object() != is_object_first, form.is_object() && !text(form).contains("{role}")));
    let forms: Vec<Value> = counts.iter().map(|(form, _)| filled(form, &mut naming.names.last().into_iter())).collect();
    match (lists.first().map(|list| list.kind), &forms[..]) {
        (_, []) => {}
        (Some(Kind::Keys), [form, ..]) => place["value"] = form.clone(),
        (_, [only]) if only == "{subject_id}" => {}
        _ => place["entry"] = json!(forms),
    }
    if naming.target != "{target_key}" {
        place["target"] = json!(naming.target);
    }
    if let Some(format) = lists.first().and_then(|list| list.format) {
        place["format"] = json!(format);
    }
    place
}

/// Puts the next name in the place of [`NAME`].
fn filled<'n>(step: &Value, names: &mut impl Iterator<Item = &'n String>) -> Value {
    match step {
        Value::Object(map) => Value::Object(map.iter().map(|(key, value)| (key.clone(), filled(value, names))).collect()),
        _ if step == NAME => json!(names.next()),
        _ => step.clone(),
    }
}
