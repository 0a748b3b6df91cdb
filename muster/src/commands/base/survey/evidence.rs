//! Decides which lists are accesses. The large lists that a word names show the persons and the teams. All others are compared with them.

use std::collections::{BTreeMap, BTreeSet};

use edits::folded;
use model::decide::access::role_bindings::binds_role;
use places::{FileKind, without_comments};
use serde_json::{Value, json};

use super::annotations;
use super::checkout::{Checkout, split};
use super::lists::{self, Kind, List, PERSON, ROLE};
use super::words::{self, most};

/// A name in a list of this length is a person, even if a team has the same name.
const ROSTER_NAMES: usize = 50;
/// Lists show who is a person if they have at least this part of the names of the largest ones.
const LARGE_PART: usize = 10;
/// Fewer names in the settings of a deployment are probably the accounts of programs.
const DEPLOYED_PERSONS: usize = 5;

/// All names are folded.
#[derive(Default)]
pub struct Evidence {
    /// The files that have accesses.
    pub files: BTreeSet<String>,
    persons: BTreeSet<String>,
    teams: BTreeSet<String>,
    pub headings: BTreeSet<String>,
    /// Targets that give rights, whatever their name says.
    in_use: BTreeSet<String>,
    /// The files of Helm, Kubernetes and Compose.
    deployments: BTreeSet<String>,
    /// The files that give roles in a cluster, to persons or to others.
    pub role_bindings: BTreeSet<String>,
    pub leavers: Vec<List>,
    /// The files that look like accesses and have no place, by the reason.
    pub left_out: BTreeMap<String, BTreeSet<String>>,
}

/// Lists with the same steps and key, in files with similar paths. They are judged together.
#[derive(Default)]
struct Group {
    lists: Vec<List>,
    objection: Option<String>,
    names: BTreeSet<String>,
    is_named: bool,
    has_teams: bool,
}

/// Returns the lists that are accesses.
pub fn gather(checkout: &Checkout) -> (Vec<List>, Evidence) {
    let mut evidence = Evidence::default();
    let all: Vec<List> = checkout.paths.iter().flat_map(|path| evidence.read(checkout, path)).collect();
    evidence.learn(&all);
    let groups = evidence.groups(all);
    let named: Vec<&Group> = groups.iter().filter(|group| group.is_named && !group.has_teams && group.objection.is_none()).collect();
    let least = named.iter().map(|group| group.names.len()).max().unwrap_or_default() / LARGE_PART;
    let large = || named.iter().filter(|group| group.names.len() >= least);
    evidence.persons = large().flat_map(|group| &group.names).filter(|name| !evidence.is_team(name)).cloned().collect();
    let near: BTreeSet<String> = large().flat_map(|group| &group.lists).flat_map(surroundings).collect();
    let parent = |list: &List| json!([split(&list.path).0, list.at]).to_string();
    let parents: BTreeSet<String> = named.iter().flat_map(|group| &group.lists).map(parent).collect();
    let mut accepted: Vec<List> = Vec::new();
    for Group { lists, objection, names, is_named, has_teams } in groups {
        let first = &lists[0];
        let known = names.intersection(&evidence.persons).count();
        let is_sibling = first.key.is_some() && lists.iter().any(|list| parents.contains(&parent(list)));
        let has_persons = if is_named {
            known * 3 >= names.len().max(1) || lists.iter().flat_map(surroundings).any(|one| near.contains(&one))
        } else {
            let known_min = if is_sibling { 1 } else { 2 };
            known >= known_min && known * 2 >= names.len().min(evidence.persons.len())
                || is_sibling && first.key.as_deref().is_some_and(words::is_role)
        };
        let why = match objection {
            Some(why) => (is_named || is_sibling || known > 0).then_some(why),
            None if has_teams => (first.kind != Kind::OwnFile).then(|| format!("the lists {:?} have teams, not persons", label(first))),
            None if has_persons => {
                accepted.extend(lists);
                continue;
            }
            None => (is_named || is_sibling || known > 0 || first.heading.is_some())
                .then(|| format!("too few names in {:?} are known persons", label(first))),
        };
        for list in lists.iter().filter(|list| !list.persons.is_empty()) {
            why.iter().for_each(|why| evidence.leave_out(why, &list.path));
        }
        evidence.leavers.extend(lists.into_iter().filter(|list| list.key.as_deref().is_some_and(words::is_leavers)));
    }
    evidence.files = accepted.iter().map(|list| list.path.clone()).collect();
    (accepted, evidence)
}

impl Evidence {
    /// Also `@web` and `acme/web` name the team `web`.
    pub fn is_team(&self, name: &str) -> bool {
        name.rsplit('/').next().is_some_and(|last| self.teams.contains(&folded(last.trim_start_matches('@'))))
    }

    pub fn is_removed(&self, target: &str) -> bool {
        words::is_removed(target) && !self.in_use.contains(&folded(target))
    }

    /// Whether a word of the text is a known person, also as the start of an address or of a file's name.
    pub fn names_person(&self, text: &str) -> bool {
        let is_person = |word: &str| {
            let starts = [word.split_once('@'), word.rsplit_once('.')].into_iter().flatten().map(|(start, _)| start);
            starts.chain([word]).any(|name| self.persons.contains(name))
        };
        folded(text)
            .split(|one: char| !one.is_alphanumeric() && !"@.-_+".contains(one))
            .any(|word| is_person(word.trim_matches(['@', '.'])))
    }

    /// Leaves out each other file of data that names a known person. `read`: the files in which the places find entries.
    pub fn leave_out_others(&mut self, checkout: &Checkout, read: &BTreeSet<&String>) {
        let named: BTreeSet<String> = self.left_out.values().flatten().cloned().collect();
        for path in checkout.paths.iter().filter(|path| !read.contains(path) && !named.contains(*path)) {
            if self.persons.is_empty() || FileKind::of(path) != FileKind::Data {
                continue;
            }
            let text = checkout.text(path).unwrap_or_default();
            let is_named = without_comments(path, &text).into_iter().any(|line| self.names_person(line))
                && annotations::other_texts(path, &text).is_none_or(|texts| texts.iter().any(|text| self.names_person(text)));
            if is_named || self.names_person(path) {
                self.leave_out("known persons are named, but not in a list that Muster recognizes", path);
            }
        }
    }

    fn leave_out(&mut self, why: &str, path: &str) {
        self.left_out.entry(why.to_owned()).or_default().insert(path.to_owned());
    }

    fn read(&mut self, checkout: &Checkout, path: &str) -> Vec<List> {
        let (folders, stem, extension) = split(path);
        let text = if extension == ".tsv" || lists::is_candidate(path) { checkout.text(path).unwrap_or_default() } else { String::new() };
        let lists = if text.is_empty() { Ok(Vec::new()) } else { lists::of(path, &text) };
        // Many files are no valid YAML, such as templates. Only a valid one that is too large is worth a note.
        if let Err(why) = &lists
            && edits::documents_as_written(path, &text, None).is_ok()
        {
            self.leave_out(&why.cause.to_string(), path);
        }
        let lists = lists.unwrap_or_default();
        if words::is_deployment(stem, &text) {
            self.deployments.insert(path.to_owned());
        }
        if text.lines().any(binds_role) {
            self.role_bindings.insert(path.to_owned());
        }
        let has_address = || text.split([',', ';', '\t', '"', '\r', '\n']).any(|cell| words::is_address(cell.trim()));
        if matches!(extension, ".csv" | ".tsv") && lists.iter().all(|list| !list.is_named && list.heading.is_none()) && has_address() {
            self.leave_out("a table with e-mail addresses; if its rows are accesses, write its place by hand", path);
        } else if let [start @ .., _] = &folders[..]
            && lists.is_empty()
            && words::is_address(&stem.replace("%40", "@"))
        {
            let template = [start, &["{target_key}/{subject_id}"]].concat().join("/");
            self.leave_out(&format!("a file for each access needs no place; use --path-template '{template}{extension}'"), path);
        }
        lists
    }

    fn learn(&mut self, all: &[List]) {
        let mut persons: BTreeSet<String> = BTreeSet::new();
        for list in all {
            let names = list.persons.iter().map(|name| folded(name));
            let team = if list.is_named { list.team.as_deref().map(folded) } else { None };
            let own = list.names.last().map_or(split(&list.path).1, String::as_str);
            if list.has_rights {
                self.in_use.insert(folded(own));
            }
            if list.is_map || words::is_permission(list.key.as_deref().unwrap_or(own)) {
                self.in_use.extend(names.clone());
            }
            // A person may have a team of the same name.
            persons.extend(names.filter(|name| list.is_named && list.persons.len() >= ROSTER_NAMES || team.as_ref() == Some(name)));
            self.teams.extend(team.into_iter().chain(list.address.as_deref().map(folded)));
            self.headings.extend(list.heading.as_deref().map(folded));
        }
        self.teams.retain(|team| !persons.contains(team));
    }

    fn groups(&self, all: Vec<List>) -> Vec<Group> {
        let samples = samples(&all);
        let mut groups: BTreeMap<String, Group> = BTreeMap::new();
        for list in all {
            let sample = || samples.contains(&list.path).then(|| "the lists look like examples or the data of tests".to_owned());
            let objection = sample().or_else(|| self.objection(&list));
            let (folders, stem, _) = split(&list.path);
            // A list without steps has nothing in common with those of other files.
            let file = (list.at.is_empty() && list.key.is_none()).then_some(stem);
            let above = &folders[..if list.kind == Kind::OwnFile { folders.len() } else { folders.len().min(1) }];
            let group = groups.entry(json!([above, folders.len(), file, list.at, list.key, objection]).to_string()).or_default();
            group.names.extend(list.persons.iter().map(|name| folded(name)));
            group.objection = objection;
            group.lists.push(list);
        }
        for group in groups.values_mut() {
            group.is_named = group.lists.iter().filter(|list| list.is_named).count() * 2 >= group.lists.len();
            // A list of `approvers` may have mostly teams, and still some persons.
            let is_for_persons = group.lists[0].key.as_deref().is_some_and(words::is_several);
            group.has_teams = !is_for_persons && most(&group.names, |name| self.is_team(name));
            let is_deployed = group.lists.iter().all(|list| self.deployments.contains(&list.path));
            let has_persons = most(&group.names, words::is_address) && !group.lists.iter().all(has_only_contact_addresses);
            if is_deployed && group.names.len() < DEPLOYED_PERSONS && !has_persons {
                group.objection.get_or_insert_with(|| "the lists look like the accounts of programs".to_owned());
            }
        }
        groups.into_values().collect()
    }

    /// Why a list of persons gives no access.
    fn objection(&self, list: &List) -> Option<String> {
        let (folders, stem, _) = split(&list.path);
        let mut fixed = folders.into_iter().chain(list.at.iter().filter_map(Value::as_str)).chain(list.key.as_deref());
        let mut targets = list.names.iter().map(String::as_str).chain((list.kind != Kind::OwnFile).then_some(stem));
        if let Some(name) = fixed.find(|name| words::is_removed(name)).or_else(|| targets.find(|name| self.is_removed(name))) {
            return Some(format!("{name:?} looks like removed accounts"));
        }
        if words::is_contacts(label(list)) && list.team.as_deref() != Some(label(list)) || !list.is_named && stem.starts_with('.') {
            return Some(format!("{:?} looks like contacts", label(list)));
        }
        if list.is_ranking {
            return Some("the table looks like a ranking or a vote".to_owned());
        }
        let top = list.at.first().and_then(Value::as_str).unwrap_or_default();
        if matches!((top, label(list)), ("rules", "approvers") | ("body" | "payload" | "pull_request", _)) {
            return Some("the lists look like parts of rules or of a recorded message".to_owned());
        }
        model::paths::check_path(&list.path).err().map(|_| "Muster never changes this file".to_owned())
    }
}

/// Whether the items are things with an `email`, such as the issuers of certificates. Neither a word nor a role shows persons.
fn has_only_contact_addresses(list: &List) -> bool {
    let is_thing = |form: &Value| {
        let Some(pairs) = form.as_object() else { return false };
        let has_address = pairs.iter().any(|(key, capture)| capture == PERSON && key.to_lowercase().contains("mail"));
        has_address && pairs.values().all(|capture| capture != ROLE)
    };
    !words::is_role(label(list)) && list.forms.iter().all(is_thing)
}

/// The files that a word in their path marks as samples. `teams/docs.yaml` is none if other teams are beside it.
fn samples(all: &[List]) -> BTreeSet<String> {
    fn parts(path: &str) -> Vec<&str> {
        let (folders, stem, _) = split(path);
        [folders, vec![stem]].concat()
    }
    let around = |parts: &[&str], at: usize| [&parts[..at], &["*"], &parts[at + 1..]].concat().join("/");
    let (marked, others): (Vec<&List>, Vec<&List>) = all.iter().partition(|list| parts(&list.path).into_iter().any(words::is_sample));
    let others = || others.iter().filter(|list| list.is_named);
    let persons: BTreeSet<&String> = others().flat_map(|list| &list.persons).collect();
    let mut beside: BTreeMap<String, usize> = BTreeMap::new();
    for parts in others().map(|list| parts(&list.path)).collect::<BTreeSet<_>>() {
        (0..parts.len()).for_each(|at| *beside.entry(around(&parts, at)).or_default() += 1);
    }
    let is_real = |list: &&&List| {
        let parts = parts(&list.path);
        let is_known = list.persons.iter().any(|name| persons.contains(name));
        (0..parts.len()).filter(|at| words::is_sample(parts[*at])).all(|at| {
            let is_one_of_many = beside.get(&around(&parts, at)).is_some_and(|count| at > 0 || *count > 1);
            is_one_of_many && (is_known || at > 0 && !words::is_example(parts[at]))
        })
    };
    let real: BTreeSet<&String> = marked.iter().filter(is_real).map(|list| &list.path).collect();
    marked.iter().map(|list| &list.path).filter(|path| !real.contains(path)).cloned().collect()
}

/// Two lists are near each other if they have the same folder, or the same steps in files of the same name.
fn surroundings(list: &List) -> [String; 2] {
    let (folders, stem, _) = split(&list.path);
    [folders.join("/"), json!([stem, list.at, list.key]).to_string()]
}

/// The last key above the entries, or the name of the file.
fn label(list: &List) -> &str {
    let keys = list.at.iter().filter_map(Value::as_str).chain(list.key.as_deref());
    keys.rev().find(|key| key.starts_with(char::is_alphabetic)).unwrap_or(split(&list.path).1)
}
