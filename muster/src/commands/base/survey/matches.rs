//! Reads the checkout with a proposed place, as `adopt` will read the branch, and corrects the place by what it finds.

use std::collections::BTreeSet;

use edits::{Cause, Edit, folded};
use places::{Attributes, Entry, Places, without_comments};
use serde::Serialize;
use serde_json::json;

use super::checkout::Checkout;
use super::draft::Draft;
use super::evidence::Evidence;
use super::notes;
use super::sources::Sources;
use super::words::most;

const EXAMPLES: usize = 3;
const HEADER_LINES: usize = 10;

/// A place and what it matches.
#[derive(Debug, Default, Serialize)]
pub struct Matches {
    pub place: Draft,
    pub files: usize,
    pub targets: usize,
    pub entries: usize,
    pub examples: Vec<Example>,
    pub unreadable: Vec<String>,
    /// What the user should know about the place, or could add to it.
    pub notes: Vec<String>,
    /// Why `--yes` does not take the place.
    pub doubts: Vec<String>,
    #[serde(skip)]
    pub listed: Vec<Entry>,
    /// Also those without an entry.
    #[serde(skip)]
    names: BTreeSet<String>,
    /// The targets that have something else where the place expects a list.
    #[serde(skip)]
    foreign: BTreeSet<String>,
}

#[derive(Debug, Serialize)]
pub struct Example {
    pub subject_id: String,
    pub target_key: String,
    pub attributes: Attributes,
    pub path: String,
}

/// `taken` has the entries of the earlier places, and gets those of this one. `Err`: why the place is left out.
pub fn of(sources: &mut Sources<'_>, evidence: &Evidence, taken: &mut BTreeSet<String>, mut place: Draft) -> Result<Matches, String> {
    let checkout = sources.checkout;
    let mut found = read(sources, evidence, &place)?;
    let is_wanted = |entry: &&Entry| evidence.files.contains(&entry.path) && !taken.contains(&location(entry));
    let wanted: BTreeSet<&String> = found.listed.iter().filter(is_wanted).map(|entry| &entry.access.target).collect();
    let unwanted = found.listed.iter().map(|entry| &entry.access.target).chain(&found.foreign).filter(|target| !wanted.contains(target));
    let removed = found.names.iter().filter(|target| target.split('/').any(|part| evidence.is_removed(part)));
    let except: BTreeSet<String> = unwanted.chain(removed).cloned().collect();
    let names = not_persons(evidence, &found.listed);
    let mut notes = Vec::new();
    if !except.is_empty() {
        notes.push("`except`: these targets are left out, have no list, or belong to another place".to_owned());
        place.except = Some(Vec::from_iter(except));
    }
    if !names.is_empty() {
        notes.push("`not_persons`: these names are teams or headings".to_owned());
        place.not_persons = Some(Vec::from_iter(names));
    }
    if !notes.is_empty() {
        found = read(sources, evidence, &place)?;
    }
    match found.unreadable.first() {
        Some(why) if found.unreadable.len() * 2 > found.entries => return Err(format!("it cannot read its files: {why}")),
        _ if found.entries == 0 => return Err("it has no entry of a person that another place lacks".to_owned()),
        _ if found.listed.iter().any(|entry| taken.contains(&location(entry))) => return Err("it reads lists of another place".to_owned()),
        _ => taken.extend(found.listed.iter().map(location)),
    }
    if found.listed.chunk_by(|a, b| a.path == b.path).any(|entries| has_anchor(checkout, entries)) {
        found.place.anchors = Some("edit");
        notes.push("`anchors`: YAML aliases repeat some lists, so a change of such a list also changes the others".to_owned());
    }
    notes.extend(place.leavers.map(|_| "`leavers`: a revoke moves the name to this list".to_owned()));
    found.notes.extend(notes);
    found.doubts = doubts(checkout, &found);
    Ok(found)
}

fn read(sources: &mut Sources<'_>, evidence: &Evidence, place: &Draft) -> Result<Matches, String> {
    let checkout = sources.checkout;
    // The place is read without the place that it requires.
    let alone = Draft { requires: None, ..place.clone() };
    let places = Places::parse(&json!([alone])).map_err(|problems| problems.join("; "))?;
    let mut found = Matches { place: place.clone(), ..Matches::default() };
    let mut entries = Vec::new();
    for path in sources.of(place).into_iter().filter(|path| places.is_source(path, None)) {
        let Ok(text) = checkout.text(path).map_err(|why| found.unreadable.push(format!("{path}: {why}"))) else { continue };
        let reading = places.read(path, &text);
        // A part with a known person may hide an access. It stays in the place, so that a maintainer repairs it.
        let parts = reading.unreadable_parts.into_iter();
        found.foreign.extend(parts.filter(|(_, words)| !evidence.names_person(words)).map(|(target, _)| target));
        // A path without an extension also matches files of other kinds.
        if place.format.is_some() && reading.matched.is_empty() && !reading.unreadable.is_empty() && !evidence.names_person(&text) {
            found.foreign.extend(places.target_of_path(path));
        }
        found.files += usize::from(!reading.matched.is_empty());
        found.unreadable.extend(reading.unreadable);
        found.names.extend(reading.targets);
        entries.extend(reading.entries);
    }
    found.entries = entries.len();
    found.targets = found.names.iter().map(|target| folded(target)).collect::<BTreeSet<_>>().len();
    for entry in entries.iter().step_by(entries.len().div_ceil(EXAMPLES).max(1)) {
        found.examples.push(Example {
            subject_id: entry.access.subject.clone(),
            target_key: entry.access.target.clone(),
            attributes: entry.attributes.clone(),
            path: entry.path.clone(),
        });
    }
    found.notes.extend(notes::free_role(place, &entries));
    found.notes.extend(notes::refused_grant(checkout, &places, &entries));
    Ok(Matches { listed: entries, ..found })
}

fn doubts(checkout: &Checkout, found: &Matches) -> Vec<String> {
    let mut doubts = Vec::new();
    if let Some(first) = found.unreadable.first() {
        doubts.push(format!("it cannot read all of {}", first.split(':').next().unwrap_or(first)));
    }
    let paths: BTreeSet<&String> = found.listed.iter().map(|entry| &entry.path).collect();
    if let Some(path) = paths.into_iter().find(|path| is_generated(path, &checkout.text(path).unwrap_or_default())) {
        doubts.push(format!("{path} says that it is generated, or must not be edited"));
    }
    doubts
}

/// Whether the first lines say so.
fn is_generated(path: &str, text: &str) -> bool {
    text.lines().zip(without_comments(path, text)).take(HEADER_LINES).any(|(line, data)| {
        let forbids = ["edit", "change", "modify"].iter().any(|verb| line.to_lowercase().contains(&format!("do not {verb}")));
        forbids || line.strip_prefix(data).unwrap_or(line).to_lowercase().contains("generated")
    })
}

fn location(entry: &Entry) -> String {
    format!("{} {:?} {}", entry.path, entry.removal().map(|edit| (edit.document, edit.at)), entry.access.subject)
}

/// Patterns for the names that are no persons. If a mark such as `@` shows the teams, all names without it are persons.
fn not_persons(evidence: &Evidence, entries: &[Entry]) -> BTreeSet<String> {
    let names: BTreeSet<String> = entries.iter().map(|entry| folded(&entry.access.subject)).collect();
    let is_mark = |mark: &&str| {
        let marked: Vec<&String> = names.iter().filter(|name| name.starts_with(mark)).collect();
        let has_unmarked = marked.len() < names.len();
        most(marked, |name| *mark != "@" || has_unmarked && (evidence.is_team(name) || name.contains('/')))
    };
    let marks: Vec<String> =
        ["@", "group:", "team:", "serviceaccount:", "system:"].into_iter().filter(is_mark).map(|mark| format!("{mark}*")).collect();
    let others = names.iter().filter(|name| evidence.headings.contains(*name) || marks.is_empty() && evidence.is_team(name));
    others.chain(&marks).cloned().collect()
}

/// Whether the editor refuses to remove one of these entries of a file because of a YAML anchor.
fn has_anchor(checkout: &Checkout, entries: &[Entry]) -> bool {
    let path = &entries[0].path;
    let Some(text) = checkout.text(path).ok().filter(|text| text.contains('&') && text.contains('*')) else { return false };
    let mut removals: Vec<Vec<Edit>> = entries.iter().filter_map(Entry::removal).map(|edit| vec![edit]).collect();
    removals.dedup_by(|a, b| a[0].at == b[0].at);
    edits::apply(path, Some(&text), &removals).outcomes.iter().any(|outcome| outcome.as_ref().is_err_and(|why| why.cause == Cause::Shared))
}
