//! Looks up the entries and lists of many files by person and target.

use std::collections::{BTreeMap, HashMap};

use edits::folded;

use crate::place::{Place, Purpose};
use crate::scan::{Node, Problem, Scan, ScannedEntry};
use crate::sources::Scope;
use crate::text::{Marks, SUBJECT, agree, mentions, scalar};
use crate::{Access, Attributes, Places};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WishKind {
    Grant,
    Revoke,
}

/// Most locations that one message names.
const LOCATIONS_MAX: usize = 3;

/// A folded person and a folded target. An empty text stands for one that is not known.
pub(crate) type Key = (String, String);

pub(crate) fn key(access: &Access) -> Key {
    (folded(&access.subject), folded(&access.target))
}

pub(crate) struct Survey<'s> {
    pub places: &'s Places,
    scans: &'s BTreeMap<String, Scan>,
    entries: HashMap<Key, Vec<&'s ScannedEntry>>,
    /// By the person, and then by the target that the entry requires.
    dependents: HashMap<String, BTreeMap<String, Vec<&'s ScannedEntry>>>,
    /// The number of accesses of each person.
    counts: HashMap<String, usize>,
    /// Leavers and records, by place and person.
    beside: HashMap<(usize, String), Vec<&'s ScannedEntry>>,
    nodes: HashMap<Key, Vec<&'s Node>>,
    files: HashMap<Key, Vec<(&'s str, &'s Scope)>>,
    problems: HashMap<Key, Vec<&'s Problem>>,
    /// The problems of places whose target depends on another one.
    dependent_problems: Vec<&'s Problem>,
}

fn key_of(place: &Place, marks: &Marks) -> Key {
    (folded(&marks.get(SUBJECT).and_then(scalar).unwrap_or_default()), folded(&place.target.fill(marks).unwrap_or_default()))
}

/// The values that may belong to an access.
fn near<'m, T>(map: &'m HashMap<Key, Vec<T>>, access: &Access) -> impl Iterator<Item = &'m T> + use<'m, T> {
    let (subject, target) = key(access);
    let any = String::new;
    let keys = [(subject.clone(), target.clone()), (subject, any()), (any(), target), (any(), any())];
    keys.into_iter().filter_map(|key| map.get(&key)).flatten()
}

impl<'s> Survey<'s> {
    pub fn new(places: &'s Places, scans: &'s BTreeMap<String, Scan>) -> Self {
        let mut survey = Self {
            places,
            scans,
            entries: HashMap::new(),
            dependents: HashMap::new(),
            counts: HashMap::new(),
            beside: HashMap::new(),
            nodes: HashMap::new(),
            files: HashMap::new(),
            problems: HashMap::new(),
            dependent_problems: Vec::new(),
        };
        for (path, scan) in scans {
            scan.found.iter().for_each(|found| survey.note(found));
            for node in scan.nodes.iter().filter(|node| node.ends.len() >= places.all[node.place].needed_steps()) {
                survey.nodes.entry(key_of(&places.all[node.place], &node.marks)).or_default().push(node);
            }
            for scope in scan.matches.iter().filter(|(place, _)| places.all[*place].purpose == Purpose::Accesses) {
                survey.files.entry(key_of(&places.all[scope.0], &scope.1)).or_default().push((path, scope));
            }
            for problem in &scan.problems {
                let place = &places.all[problem.place];
                survey.problems.entry(key_of(place, &problem.marks)).or_default().push(problem);
                survey.dependent_problems.extend((place.requires.is_some() && !place.requires_own_target()).then_some(problem));
            }
        }
        survey
    }

    fn note(&mut self, found: &'s ScannedEntry) {
        let place = &self.places.all[found.node.place];
        let (subject, target) = key(&found.access);
        if place.purpose != Purpose::Accesses {
            return self.beside.entry((place.index, subject)).or_default().push(found);
        }
        if let Some(required) = place.required(&found.marks) {
            self.dependents.entry(subject.clone()).or_default().entry(required).or_default().push(found);
        }
        let entries = self.entries.entry((subject.clone(), target)).or_default();
        if entries.is_empty() {
            *self.counts.entry(subject).or_default() += 1;
        }
        entries.push(found);
    }

    pub fn place(&self, found: &ScannedEntry) -> &'s Place {
        &self.places.all[found.node.place]
    }

    pub fn entries(&self, access: &Access) -> &[&'s ScannedEntry] {
        self.entries.get(&key(access)).map_or(&[], Vec::as_slice)
    }

    /// The person's entries that require a target, by that target.
    pub fn dependents(&self, subject: &str) -> impl Iterator<Item = (&String, &Vec<&'s ScannedEntry>)> {
        self.dependents.get(&folded(subject)).into_iter().flatten()
    }

    pub fn count_accesses(&self, subject: &str) -> usize {
        self.counts.get(&folded(subject)).copied().unwrap_or_default()
    }

    /// The person's entries in a list of leavers, or among records.
    pub fn beside(&self, place: usize, subject: &str) -> &[&'s ScannedEntry] {
        self.beside.get(&(place, folded(subject))).map_or(&[], Vec::as_slice)
    }

    /// The merged attributes of entries. `None`: there are no entries.
    pub fn attributes(&self, entries: &[&ScannedEntry]) -> Option<Attributes> {
        (!entries.is_empty()).then(|| self.places.merged(entries.iter().map(|found| (found.node.place, &found.attributes))))
    }

    /// The locations from which a grant of this access may go on.
    pub fn nodes(&self, access: &Access) -> impl Iterator<Item = &'s Node> {
        near(&self.nodes, access).copied()
    }

    /// All locations in a file. `None`: the file does not exist.
    pub fn nodes_in(&self, path: &str) -> Option<impl Iterator<Item = &'s Node>> {
        self.scans.get(path).map(|scan| scan.nodes.iter().map(|node| &**node))
    }

    pub fn cannot_parse(&self, path: &str) -> bool {
        self.scans.get(path).is_some_and(|scan| scan.problems.iter().any(|problem| problem.location.is_empty()))
    }

    /// The files of a place that may have this access.
    pub fn files(&self, access: &Access, (place, marks): &Scope) -> impl Iterator<Item = &'s str> {
        near(&self.files, access).filter(move |(_, (of, known))| of == place && agree(known, marks)).map(|(path, _)| *path)
    }

    /// Something that cannot be read and may hide an entry of this access. For a revoke, a file with an unknown text may always hide one.
    pub fn obstacle(&self, access: &Access, wish: WishKind) -> Option<&'s Problem> {
        let mut problems = near(&self.problems, access).peekable();
        problems.peek()?;
        let scopes = self.places.scopes_of(access);
        problems.copied().find(|problem| self.may_hide(problem, &scopes, access, wish))
    }

    /// Something that cannot be read and may hide an entry that requires this access.
    pub fn dependent_obstacle(&self, access: &Access) -> Option<&'s Problem> {
        self.dependent_problems.first()?;
        let scopes = self.places.with_dependents(access);
        self.dependent_problems.iter().copied().find(|problem| self.may_hide(problem, &scopes, access, WishKind::Revoke))
    }

    fn may_hide(&self, problem: &Problem, scopes: &[Scope], access: &Access, wish: WishKind) -> bool {
        if !scopes.iter().any(|(place, marks)| *place == problem.place && agree(marks, &problem.marks)) {
            return false;
        }
        let (person, target) = key_of(&self.places.all[problem.place], &problem.marks);
        let (subject, own_target) = key(access);
        let is_of_person = !person.is_empty();
        let is_of_target = target == own_target;
        match &problem.text {
            _ if problem.location.is_empty() && (is_of_person || is_of_target) => true,
            None => wish == WishKind::Revoke,
            Some(text) if text.is_empty() => false,
            Some(text) if is_of_person => is_of_target || mentions(text, &own_target),
            Some(text) => mentions(text, &subject),
        }
    }

    /// A file that cannot be read and may have the list of this target.
    pub fn broken_file(&self, access: &Access) -> Option<&'s Problem> {
        let scopes = self.places.scopes_of(access);
        let is_near = |problem: &&Problem| scopes.iter().any(|(place, marks)| *place == problem.place && agree(marks, &problem.marks));
        near(&self.problems, access).copied().filter(is_near).find(|problem| problem.location.is_empty())
    }

    /// Where the entries of an access would be.
    pub fn looked_at(&self, access: &Access) -> String {
        let mut locations: Vec<String> = Vec::new();
        for (place, marks) in self.places.scopes_of(access) {
            let lists = self.nodes(access).filter(|node| node.place == place && node.is_list && agree(&node.marks, &marks));
            let before = locations.len();
            locations
                .extend(lists.map(|node| format!("{}: {}", node.path, edits::place(&node.at)).trim_end_matches([':', ' ']).to_owned()));
            if locations.len() == before {
                locations.push(self.places.all[place].show(&marks));
            }
        }
        locations.dedup();
        let more = locations.len().saturating_sub(LOCATIONS_MAX);
        locations.truncate(LOCATIONS_MAX);
        match more {
            _ if locations.is_empty() => format!("no place can have the target {:?}", access.target),
            0 => locations.join(", "),
            more => format!("{} and {more} more", locations.join(", ")),
        }
    }
}
