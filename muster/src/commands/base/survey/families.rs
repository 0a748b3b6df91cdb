//! Groups the lists that one place can describe: they have the same steps, in files with similar paths.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::checkout::split;
use super::lists::{Kind, List};
use super::words;

pub struct Family {
    pub lists: Vec<List>,
    /// The steps of all lists, with `**` if they are nested.
    pub at: Vec<Value>,
    /// All files have the same name, such as `org.yaml`, and it is not the name of a target.
    pub has_general_name: bool,
}

/// The families with the most entries come first.
pub fn of(lists: Vec<List>) -> Vec<Family> {
    let mut shapes: BTreeMap<(String, Kind, bool), Vec<List>> = BTreeMap::new();
    for list in lists {
        shapes.entry((json!([list.at, list.format]).to_string(), list.kind, list.key.is_some())).or_default().push(list);
    }
    let mut families = Vec::new();
    for lists in shapes.into_values().flat_map(apart) {
        let general = general_paths(&lists.iter().map(|list| list.path.as_str()).collect());
        let mut groups: BTreeMap<(bool, String), Vec<List>> = BTreeMap::new();
        for list in lists {
            let (folders, stem, extension) = split(&list.path);
            let is_general = list.kind != Kind::OwnFile && general.contains(&list.path);
            let similar = match folders.first() {
                None if is_general => format!("/{stem}{extension}"),
                Some(_) if is_general => format!("{stem}{extension}"),
                first => format!("{first:?} {} {extension}", folders.len()),
            };
            groups.entry((is_general, similar)).or_default().push(list);
        }
        for ((has_general_name, _), lists) in groups {
            let mut at = lists[0].at.clone();
            if let Some(start) = lists.iter().find_map(|list| list.nested) {
                at.insert(start, json!("**"));
            }
            families.push(Family { lists, at, has_general_name });
        }
    }
    let entries = |family: &Family| family.lists.iter().map(|list| list.persons.len()).sum::<usize>();
    families.retain(|family| entries(family) > 0);
    families.sort_by_cached_key(|family| std::cmp::Reverse(entries(family)));
    families
}

/// Separates files such as `admins.yaml`, whose only list has their name, from files with other lists. Their keys are no roles.
fn apart(lists: Vec<List>) -> Vec<Vec<List>> {
    let stem = |list: &List| split(&list.path).1.to_owned();
    let mixed: BTreeSet<String> = lists.iter().filter(|list| list.key != Some(stem(list))).map(stem).collect();
    let has_one_key = lists.iter().all(|list| list.key == lists[0].key);
    let mut parts: BTreeMap<Option<String>, Vec<List>> = BTreeMap::new();
    for list in lists {
        parts.entry(Some(stem(&list)).filter(|stem| !has_one_key && !mixed.contains(stem))).or_default().push(list);
    }
    parts.into_values().collect()
}

/// The files whose name is a general word or is also used in another folder, if each file of this name is alone in its folder.
fn general_paths(paths: &BTreeSet<&str>) -> BTreeSet<String> {
    let (mut in_folder, mut with_name): (BTreeMap<Vec<&str>, usize>, BTreeMap<&str, usize>) = Default::default();
    for (folders, stem, _) in paths.iter().map(|path| split(path)) {
        *in_folder.entry(folders).or_default() += 1;
        *with_name.entry(stem).or_default() += 1;
    }
    let crowded: BTreeSet<&str> =
        paths.iter().map(|path| split(path)).filter(|(folders, ..)| in_folder[folders] > 1).map(|one| one.1).collect();
    let is_general = |path: &&&str| {
        let (folders, stem, _) = split(path);
        let folder = folders.last().copied().unwrap_or_default();
        // In teams/data.yaml and in repos/core.yaml, the name is that of a target.
        let is_word = words::is_targets(stem) || words::is_general(stem) && !words::is_groups(folder);
        let is_repeated = with_name[stem] > 1 && !words::is_targets(folder);
        !crowded.contains(stem) && (is_word || is_repeated || folders.is_empty())
    };
    paths.iter().filter(is_general).map(|path| (*path).to_owned()).collect()
}
