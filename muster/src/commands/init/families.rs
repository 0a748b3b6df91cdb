//! Groups the lists that one place can describe: they have the same steps, in files with similar paths.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::checkout::split;
use super::lists::{Kind, List, NAME};
use super::words;

/// A list, and the position of its repeated steps if it was nested.
type Flattened = (List, Option<usize>);

pub struct Family {
    pub lists: Vec<List>,
    /// The steps of all lists, with `**` if they are nested.
    pub at: Vec<Value>,
    /// All files have the same name, such as `org.yaml`, and it is not the name of a target.
    pub has_general_name: bool,
}

/// The families with the most entries come first.
pub fn of(lists: Vec<List>) -> Vec<Family> {
    let mut shapes: BTreeMap<(String, Kind, bool), Vec<Flattened>> = BTreeMap::new();
    for mut list in lists {
        let nested = flatten(&mut list);
        shapes.entry((json!([list.at, list.format]).to_string(), list.kind, list.key.is_some())).or_default().push((list, nested));
    }
    let mut families = Vec::new();
    for lists in shapes.into_values() {
        let general = general_paths(&lists.iter().map(|(list, _)| list.path.as_str()).collect());
        let mut groups: BTreeMap<(bool, String), Vec<Flattened>> = BTreeMap::new();
        for (list, nested) in lists {
            let (folders, stem, extension) = split(&list.path);
            let is_general = list.kind != Kind::OwnFile && general.contains(&list.path);
            let similar = match folders.first() {
                None if is_general => format!("/{stem}{extension}"),
                Some(_) if is_general => format!("{stem}{extension}"),
                first => format!("{first:?} {} {extension}", folders.len()),
            };
            groups.entry((is_general, similar)).or_default().push((list, nested));
        }
        for ((has_general_name, _), group) in groups {
            let mut at = group[0].0.at.clone();
            if let Some(start) = group.iter().find_map(|(_, nested)| *nested) {
                at.insert(start, json!("**"));
            }
            families.push(Family { lists: group.into_iter().map(|(list, _)| list).collect(), at, has_general_name });
        }
    }
    let entries = |family: &Family| family.lists.iter().map(|list| list.items.len()).sum::<usize>();
    families.retain(|family| entries(family) > 0);
    families.sort_by_cached_key(|family| std::cmp::Reverse(entries(family)));
    families
}

/// Gives a team inside a team the steps of a team at the top. Returns the position of the repeated steps.
fn flatten(list: &mut List) -> Option<usize> {
    let mut nested = None;
    while let Some(start) = list.at.windows(4).position(|steps| steps[..2] == steps[2..] && is_name(&steps[1])) {
        list.names.remove(list.at[..start].iter().filter(|step| is_name(step)).count());
        list.at.drain(start..start + 2);
        nested = Some(start);
    }
    nested
}

fn is_name(step: &Value) -> bool {
    step == NAME || step.as_object().is_some_and(|selector| selector.values().any(|value| value == NAME))
}

/// The files that are alone in their folder, and whose name is a general word or is also used in another folder.
fn general_paths(paths: &BTreeSet<&str>) -> BTreeSet<String> {
    let (mut in_folder, mut with_name): (BTreeMap<Vec<&str>, usize>, BTreeMap<&str, usize>) = Default::default();
    for (folders, stem, _) in paths.iter().map(|path| split(path)) {
        *in_folder.entry(folders).or_default() += 1;
        *with_name.entry(stem).or_default() += 1;
    }
    let is_general = |path: &&&str| {
        let (folders, stem, _) = split(path);
        let folder = folders.last().copied().unwrap_or_default();
        // In teams/data.yaml and in repos/core.yaml, the name is that of a target.
        let is_word = words::is_targets(stem) || words::is_general(stem) && !words::is_groups(folder);
        let is_repeated = with_name[stem] > 1 && !words::is_targets(folder);
        in_folder[&folders] == 1 && (is_word || is_repeated || folders.is_empty())
    };
    paths.iter().filter(is_general).map(|path| (*path).to_owned()).collect()
}
