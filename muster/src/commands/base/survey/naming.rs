//! Chooses the pattern for the files of a family, and the parts of path and steps that name a target.

use std::collections::{BTreeMap, BTreeSet};

use super::checkout::split;
use super::families::Family;
use super::lists::{Kind, List};
use super::words;

pub struct Naming {
    pub path: String,
    /// The capture or wildcard for each name in the steps.
    pub names: Vec<String>,
    pub target: String,
    /// The target of each list of the family.
    pub targets: Vec<String>,
}

/// A folder, the file's name or a name in the steps.
struct Part {
    capture: String,
    /// Its text for each list.
    values: Vec<String>,
    is_fixed: bool,
    /// It spans several folders.
    is_deep: bool,
    is_in_target: bool,
}

impl Part {
    fn of(family: &Family, capture: &str, value: impl Fn(&List) -> String) -> Self {
        let values: Vec<String> = family.lists.iter().map(value).collect();
        Self {
            capture: capture.to_owned(),
            is_fixed: values.iter().all(|value| *value == values[0]),
            values,
            is_deep: false,
            is_in_target: false,
        }
    }

    fn pattern(&self) -> String {
        match (self.is_in_target, self.is_deep) {
            (true, true) => format!("{{{}:**}}", self.capture),
            (true, false) => format!("{{{}}}", self.capture),
            (false, true) => "**".to_owned(),
            (false, false) if self.is_fixed => self.values[0].clone(),
            (false, false) => "*".to_owned(),
        }
    }
}

/// `taken` has the targets of other families. Equal names would join different accesses, so these targets get a prefix.
/// `at_root` has the files with lists at the root of the repository.
pub fn of(family: &Family, taken: &BTreeSet<String>, at_root: &BTreeSet<String>) -> Naming {
    let first = &family.lists[0];
    let (folders, stem, extension) = split(&first.path);
    let mut parts = folder_parts(family);
    let file = parts.len();
    parts.push(Part::of(family, "file", |list| split(&list.path).1.to_owned()));
    let is_attribute = family.lists.iter().flat_map(|list| &list.forms).any(|form| form.to_string().contains("{name}"));
    for at in 0..first.names.len() {
        let name = Part::of(family, if is_attribute { "group" } else { "name" }, |list| list.names[at].clone());
        // A module is often named like its file.
        let is_file = !family.has_general_name
            && name.values.iter().zip(&parts[file].values).all(|(a, b)| a.replace('_', "-") == b.replace('_', "-"));
        parts.push(Part { is_fixed: false, is_in_target: !is_file || first.kind == Kind::Targets, ..name });
    }
    if first.kind != Kind::OwnFile {
        choose(family, &mut parts, file);
    }

    // A target named `OWNERS` must not stand for `docs/OWNERS`.
    let is_like_owners = extension.is_empty() && words::is_people(stem) && !stem.contains(char::is_lowercase);
    let describes_folder = is_like_owners || at_root.contains(&format!("{stem}{extension}"));
    let own_name = match folders.last() {
        Some(folder) if describes_folder => *folder,
        _ => stem,
    };

    let mut prefix = if parts.iter().any(|part| part.is_in_target) { Vec::new() } else { vec![own_name.to_owned()] };
    let keys = family.at.iter().rev().filter_map(|step| step.as_str()).filter(|key| key.starts_with(char::is_alphabetic));
    let mut labels = keys.take(1).chain(folders.first().copied()).chain([stem]);
    while targets(family, &parts, &prefix).iter().any(|target| taken.contains(target)) {
        prefix.insert(0, labels.next().unwrap_or("other").to_owned());
    }
    let mut chosen: Vec<&mut Part> = parts.iter_mut().filter(|part| part.is_in_target).collect();
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for part in &mut chosen {
        let count = counts.entry(part.capture.clone()).and_modify(|count| *count += 1).or_insert(1);
        if *count > 1 {
            part.capture += &count.to_string();
        }
    }
    if let ([only], []) = (&mut chosen[..], &prefix[..]) {
        "target_key".clone_into(&mut only.capture);
    }
    let target: Vec<String> = prefix.iter().cloned().chain(chosen.iter().map(|part| format!("{{{}}}", part.capture))).collect();
    let mut path: Vec<String> = parts.iter().map(Part::pattern).collect();
    let names = path.split_off(file + 1);
    if first.kind == Kind::OwnFile {
        "{subject_id}".clone_into(&mut path[file]);
    }
    Naming { path: path.join("/") + extension, names, target: target.join("/"), targets: targets(family, &parts, &prefix) }
}

fn folder_parts(family: &Family) -> Vec<Part> {
    let depths: BTreeSet<usize> = family.lists.iter().map(|list| split(&list.path).0.len()).collect();
    let folder = |at: usize| Part::of(family, "folder", |list| split(&list.path).0[at].to_owned());
    let least = depths.first().copied().unwrap_or_default();
    if depths.len() == 1 {
        return (0..least).map(folder).collect();
    }
    let mut parts: Vec<Part> = (0..least.saturating_sub(1)).map(folder).take_while(|part| part.is_fixed).collect();
    let rest = Part::of(family, "folders", |list| split(&list.path).0[parts.len()..].join("/"));
    parts.push(Part { is_deep: true, ..rest });
    parts
}

/// Takes parts of the path into the target's name, until no two files have the same target.
fn choose(family: &Family, parts: &mut [Part], file: usize) {
    if !parts.iter().any(|part| part.is_in_target) {
        let varying = parts[..file].iter().rposition(|part| !part.is_fixed);
        // In orgs/acme/org.yaml, the folder names the target.
        let at = if family.has_general_name { varying.or((file > 1).then(|| file - 1)) } else { Some(file) };
        at.into_iter().for_each(|at| parts[at].is_in_target = true);
    }
    for at in 0..=file {
        let mut files: BTreeMap<String, &str> = BTreeMap::new();
        let mut lists = targets(family, parts, &[]).into_iter().zip(&family.lists);
        if lists.all(|(target, list)| *files.entry(target).or_insert(&list.path) == list.path) {
            return;
        }
        parts[at].is_in_target |= !parts[at].is_fixed;
    }
}

/// Without letter case, as Muster compares them.
fn targets(family: &Family, parts: &[Part], prefix: &[String]) -> Vec<String> {
    let chosen = |list: usize| parts.iter().filter(|part| part.is_in_target).map(move |part| &part.values[list]);
    (0..family.lists.len()).map(|list| edits::folded(&prefix.iter().chain(chosen(list)).cloned().collect::<Vec<_>>().join("/"))).collect()
}
