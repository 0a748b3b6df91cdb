//! Reads the checkout with a proposed place, as `adopt` will read the branch.

use std::collections::BTreeSet;

use edits::folded;
use places::{Entry, Places};
use serde::Serialize;
use serde_json::{Value, json};

use super::checkout::Checkout;
use super::{notes, words};
use crate::commands::look::text;

const EXAMPLES: usize = 3;

/// A place and what it matches.
#[derive(Debug, Default, Serialize)]
pub struct Matches {
    pub place: Value,
    pub files: usize,
    pub targets: usize,
    pub entries: usize,
    pub examples: Vec<Value>,
    pub unreadable: Vec<String>,
    /// What the user should know about the place, or could add to it.
    pub notes: Vec<String>,
    #[serde(skip)]
    pub listed: Vec<Entry>,
}

/// Targets that look like lists of removed accounts become the place's `except`.
pub fn of(checkout: &Checkout, mut place: Value) -> Result<Matches, String> {
    let (found, targets) = read(checkout, &place)?;
    let removed: Vec<&String> = targets.iter().filter(|target| target.split('/').any(words::is_removed)).collect();
    if removed.is_empty() {
        return Ok(found);
    }
    place["except"] = json!(removed);
    read(checkout, &place).map(|(found, _)| found)
}

fn read(checkout: &Checkout, place: &Value) -> Result<(Matches, BTreeSet<String>), String> {
    // The place is read without the place that it requires.
    let mut alone = place.clone();
    alone.as_object_mut().and_then(|members| members.remove("requires"));
    let places = Places::parse(&json!([alone])).map_err(|problems| problems.join("; "))?;
    let (mut found, mut targets, mut entries) = (Matches { place: place.clone(), ..Matches::default() }, BTreeSet::new(), Vec::new());
    for path in checkout.paths.iter().filter(|path| places.is_source(path, None)) {
        match checkout.text(path).map(|text| places.read(path, &text)) {
            Ok(reading) => {
                found.files += usize::from(!reading.matched.is_empty());
                found.unreadable.extend(reading.unreadable);
                targets.extend(reading.targets.into_iter().chain(reading.entries.iter().map(|entry| entry.access.target.clone())));
                entries.extend(reading.entries);
            }
            Err(why) => found.unreadable.push(format!("{path}: {why}")),
        }
    }
    (found.entries, found.targets) = (entries.len(), targets.iter().map(|target| folded(target)).collect::<BTreeSet<_>>().len());
    for entry in entries.iter().step_by(entries.len().div_ceil(EXAMPLES).max(1)) {
        let (subject, target) = (&entry.access.subject, &entry.access.target);
        found.examples.push(json!({ "subject_id": subject, "target_key": target, "attributes": entry.attributes, "path": entry.path }));
    }
    found.notes.extend(notes::free_role(place, &entries));
    found.notes.extend(notes::refused_grant(checkout, &places, &entries));
    found.listed = entries;
    Ok((found, targets))
}

impl Matches {
    /// One sentence for each list that looks like removed accounts.
    pub fn removed(&self) -> Vec<String> {
        let except = self.place["except"].as_array().into_iter().flatten();
        let except = except.map(|target| format!("the target {target} looks like removed accounts, so `except` leaves it out"));
        let leavers = self.place["leavers"]["at"].as_array().and_then(|at| at.last()).map(text);
        except
            .chain(
                leavers.map(|key| format!("the list {key:?} looks like removed accounts, so `leavers` lets a revoke move the name there")),
            )
            .collect()
    }
}
