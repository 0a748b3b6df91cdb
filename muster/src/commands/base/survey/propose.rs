//! Writes the places for the lists that are accesses.

use std::collections::{BTreeMap, BTreeSet};

use edits::folded;
use serde_json::{Value, json};

use super::checkout::split;
use super::draft::{Draft, Leavers};
use super::families::{self, Family};
use super::lists::{List, NAME, PERSON, ROLE};
use super::naming::{self, Naming};
use super::words;

const MEMBERS: &str = "members";

/// How the lists of one target belong together.
#[derive(PartialEq)]
enum Lists {
    /// A person is in one of them.
    Roles,
    /// The persons of the other lists are also in `members`.
    AmongMembers,
    /// A person may be in several, so each is a target.
    Separate,
}

/// A place with `requires` follows the place that it requires.
pub fn places(lists: Vec<List>, all_leavers: Vec<List>) -> Vec<Draft> {
    let mut taken = BTreeSet::new();
    let mut named = Vec::new();
    let mut all = Vec::new();
    let at_root = lists.iter().map(|list| list.path.clone()).filter(|path| !path.contains('/')).collect();
    for family in families::of(lists) {
        let naming = naming::of(&family, &taken, &at_root);
        taken.extend(naming.targets.iter().cloned());
        named.push((relation(&family, &naming), family, naming));
    }

    let mut known_roles: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for (_, family, _) in named.iter().filter(|one| one.0 == Lists::Roles && keys(&one.1).len() > 1) {
        known_roles.entry(steps(&family.lists[0])).or_default().extend(keys(family));
    }
    let mut leavers: BTreeMap<String, Vec<List>> = BTreeMap::new();
    for list in all_leavers {
        leavers.entry(steps(&list)).or_default().push(list);
    }

    for (relation, family, naming) in &named {
        let mut names = naming.names.iter();
        let at: Vec<Value> = family.at.iter().map(|step| filled(step, &mut names)).collect();
        let at_key = |key: Option<String>| at.iter().cloned().chain(key.map(Value::from)).collect::<Value>();
        // The place of the lists with these sorted keys. Several keys become a capture.
        let place = |capture: &str, keys: &[&str]| {
            let key =
                if keys.len() > 1 { Some(format!("{{{capture}:{}}}", keys.join("|"))) } else { keys.first().map(|key| (*key).to_owned()) };
            let lists: Vec<&List> =
                family.lists.iter().filter(|list| list.key.as_deref().is_none_or(|key| keys.binary_search(&key).is_ok())).collect();
            place(naming, at_key(key), &lists)
        };
        let has_members = *relation == Lists::AmongMembers || naming.target.contains('{');
        let (members, others): (Vec<&str>, Vec<&str>) = keys(family).into_iter().partition(|key| has_members && *key == MEMBERS);
        let mut places = match relation {
            Lists::Roles => vec![place("role", &Vec::from_iter(roles(family, &known_roles)))],
            _ => Vec::from_iter(members.iter().map(|key| place("", &[*key]))),
        };
        if let Some((first, list)) = places.first_mut().and_then(|first| Some((first, leavers_of(family, &mut leavers)?))) {
            let has_own_file = family.lists.iter().all(|own| own.path != list.path);
            first.leavers = Some(Leavers { at: at_key(list.key), path: has_own_file.then_some(list.path) });
        }
        if *relation == Lists::Separate {
            let mut place = place("list", &others);
            place.target = Some(format!("{}/{}", naming.target, if let [only] = others[..] { only } else { "{list}" }));
            places.push(place);
        }
        if *relation == Lists::AmongMembers {
            for key in &others {
                let mut place = place("", &[*key]);
                place.role = Some((*key).to_owned());
                place.requires = Some(naming.target.clone());
                places.push(place);
            }
        }
        all.extend(places);
    }
    all
}

fn steps(list: &List) -> String {
    json!(list.at).to_string()
}

fn keys(family: &Family) -> BTreeSet<&str> {
    family.lists.iter().filter_map(|list| list.key.as_deref()).collect()
}

fn has_role_in_entry(family: &Family) -> bool {
    family.lists.iter().flat_map(|list| &list.forms).any(|form| form.to_string().contains(ROLE))
}

/// The names of a family's lists, and the roles that other families have below the same keys. Its files may get those lists later.
fn roles<'f>(family: &'f Family, known_roles: &BTreeMap<String, BTreeSet<&'f str>>) -> BTreeSet<&'f str> {
    let own = keys(family);
    let first = &family.lists[0];
    // Lists at the root of different files have no key in common.
    match known_roles.get(&steps(first)).filter(|_| !first.at.is_empty()) {
        Some(all) if !own.is_empty() && own.is_subset(all) && !has_role_in_entry(family) => all.clone(),
        _ => own,
    }
}

/// Compares the persons in the lists of each target. One entry in twenty may be a mistake.
fn relation(family: &Family, naming: &Naming) -> Lists {
    let mut entries: BTreeMap<&str, BTreeSet<(&String, String)>> = BTreeMap::new();
    for (list, target) in family.lists.iter().zip(&naming.targets) {
        entries.entry(list.key.as_deref().unwrap_or_default()).or_default().extend(list.persons.iter().map(|name| (target, folded(name))));
    }
    let mut keys_of_entry: BTreeMap<&(&String, String), Vec<&str>> = BTreeMap::new();
    for (key, listed) in &entries {
        for entry in listed {
            keys_of_entry.entry(entry).or_default().push(*key);
        }
    }
    let overlaps = |key: &str, ignored: Option<&str>| {
        let mut shared: BTreeMap<&str, usize> = BTreeMap::new();
        for other in entries[key].iter().flat_map(|entry| &keys_of_entry[entry]) {
            *shared.entry(*other).or_default() += 1;
        }
        shared.into_iter().any(|(other, count)| other != key && Some(other) != ignored && count * 20 > entries[key].len())
    };

    let all: Vec<&str> = entries.keys().copied().collect();
    let others: Vec<&str> = all.iter().copied().filter(|key| *key != MEMBERS).collect();
    let is_below_people = family.at.last().and_then(Value::as_str).is_some_and(words::is_people);
    let is_among = |key: &&str| {
        let own = &entries[*key];
        entries.get(MEMBERS).is_some_and(|members| own.intersection(members).count() * 20 >= own.len() * 19)
            && !overlaps(key, Some(MEMBERS))
    };
    match all.len() {
        1 => Lists::Roles,
        _ if has_role_in_entry(family) => Lists::Separate,
        _ if others.iter().all(is_among) && others.iter().any(|key| !entries[*key].is_empty()) => Lists::AmongMembers,
        _ if all.iter().all(|key| (is_below_people || words::is_role(key)) && !overlaps(key, None)) => Lists::Roles,
        _ => Lists::Separate,
    }
}

/// The former members in the same files. Those in a file of their own belong to the largest single list beside it, if nobody is in both.
fn leavers_of(family: &Family, by_steps: &mut BTreeMap<String, Vec<List>>) -> Option<List> {
    let first = family.lists.first().filter(|first| first.at == family.at)?;
    let all = by_steps.get_mut(&steps(first))?;
    let is_alike = |list: &List| list.format == first.format;
    let paths: BTreeSet<&String> = family.lists.iter().map(|list| &list.path).collect();
    let own = all.iter().find(|list| is_alike(list) && paths.contains(&list.path));
    if own.is_some() || family.lists.len() > 1 || !first.names.is_empty() {
        return own.cloned();
    }
    let is_beside = |list: &List| split(&list.path).0 == split(&first.path).0 && words::is_removed(split(&list.path).1);
    let list = all.remove(all.iter().position(|list| is_alike(list) && is_beside(list))?);
    Some(list).filter(|list| !list.persons.iter().any(|name| first.persons.contains(name)))
}

fn place(naming: &Naming, at: Value, lists: &[&List]) -> Draft {
    let forms: Vec<Value> = forms(lists).iter().map(|form| filled(form, &mut naming.names.last().into_iter())).collect();
    let is_map = lists.iter().any(|list| list.is_map);
    let mut place = Draft { path: naming.path.clone(), format: lists.first().and_then(|list| list.format), at, ..Draft::default() };
    if naming.target != "{target_key}" {
        place.target = Some(naming.target.clone());
    }
    if is_map {
        place.value = forms.into_iter().next();
    } else {
        place.entry = forms.iter().any(|form| form != PERSON).then(|| json!(forms));
        place.order = order(lists);
    }
    place
}

/// The forms of the entries, with the keys that most objects have. The first form that fits a grant is written.
fn forms(lists: &[&List]) -> Vec<Value> {
    let all = || lists.iter().flat_map(|list| &list.forms);
    let mut usual: BTreeMap<&String, usize> = BTreeMap::new();
    all().filter_map(Value::as_object).flat_map(|form| form.keys()).for_each(|key| *usual.entry(key).or_default() += 1);
    let objects = all().filter(|form| form.is_object()).count();
    let mut counts: Vec<(Value, usize)> = Vec::new();
    for mut form in all().cloned() {
        if let Some(pairs) = form.as_object_mut() {
            pairs.retain(|key, capture| usual[key] * 2 > objects || [PERSON, NAME, ROLE].iter().any(|known| *capture == *known));
        }
        match counts.iter_mut().find(|(known, _)| *known == form) {
            Some((_, count)) => *count += 1,
            None => counts.push((form, 1)),
        }
    }
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    counts.into_iter().map(|(form, _)| form).collect()
}

/// Muster sees no order in a short list. Several lists show it, if nine of ten neighbours are in order.
fn order(lists: &[&List]) -> Option<&'static str> {
    let pairs = || lists.iter().flat_map(|list| list.persons.windows(2));
    let caseless = pairs().filter(|two| folded(&two[0]) <= folded(&two[1])).count();
    let bytes = pairs().filter(|two| two[0] <= two[1]).count();
    let is_sorted = lists.len() > 1 && pairs().count() > 2 && caseless.max(bytes) * 10 >= pairs().count() * 9;
    is_sorted.then_some(if bytes > caseless { "bytes" } else { "caseless" })
}

/// Puts the next name in the place of [`NAME`].
fn filled<'n>(step: &Value, names: &mut impl Iterator<Item = &'n String>) -> Value {
    match step {
        Value::Object(map) => Value::Object(map.iter().map(|(key, value)| (key.clone(), filled(value, names))).collect()),
        Value::String(text) if text.contains(NAME) => json!(names.next().map(|name| text.replace(NAME, name))),
        _ => step.clone(),
    }
}
