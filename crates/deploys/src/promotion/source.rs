//! Decides whether the source of a promotion has rolled its version back since the plan.
//!
//! A hold of another version counts too, because people set a hold when something is wrong. So does one that waits for an approval.
//! A lower version counts, and so does an inherited one that Muster does not know to be this one or a newer one.
//! A newer version does not count; with a hold, it must have a higher number. Nor does the rollback of a newer version, if it returns to
//! this one or to a later one, or the removal of an override, if the source then inherits such a version.

use std::cmp::Reverse;

use edits::Edit;
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::order::{Mark, Stage};
use model::moment::Moment;
use model::request::{FileEdit, PromotedVersion, PromotionPart, place_of};

use super::copied::{Copied, is_same_key, is_same_version};
use crate::app_version::{as_tag, is_empty};
use crate::file_names::is_chart;
use crate::versions::is_step_down;

/// Empty if the destination gets no new version by this key.
pub fn in_source(copied: &Copied) -> Vec<PromotedVersion> {
    if !copied.changes_version() {
        return Vec::new();
    }
    let mut sources = copied.in_source.clone();
    for list in sources.iter_mut().flat_map(|source| [&mut source.places, &mut source.layers]) {
        for FileEdit { path, edit } in std::mem::take(list) {
            let place = FileEdit { path, edit: place_of(edit) };
            if !list.contains(&place) {
                list.push(place);
            }
        }
    }
    sources
}

/// Says which version of the part was rolled back. `history` has the changes of the source's files, and `holds` the unmerged holds.
pub fn rolled_back_in_source(part: &PromotionPart, history: &[&Landed], holds: &[&Mark]) -> Option<String> {
    let PromotionPart { from, since, .. } = part;
    let (source, deed) = part.sources.iter().find_map(|source| Some((source, taking_back(source, *since, history, holds)?)))?;
    Some(format!("{deed} {} out of {from}", source.version))
}

fn is_among(places: &[FileEdit], path: &str, place: &Edit) -> bool {
    places.iter().any(|own| own.path == path && is_same_key(&own.edit, place))
}

/// The newest first.
fn changes_of<'h>(places: &[FileEdit], history: &[&'h Landed]) -> Vec<&'h Landed> {
    let mut changes: Vec<&Landed> = history.to_vec();
    changes.retain(|change| change.place.as_ref().is_some_and(|place| is_among(places, &change.path, place)));
    changes.sort_by_key(|change| Reverse((change.merged_at, change.position())));
    changes
}

/// Who has rolled the version back, as in `ann has taken`.
fn taking_back(source: &PromotedVersion, since: Moment, history: &[&Landed], holds: &[&Mark]) -> Option<String> {
    let mut changes = changes_of(&source.places, history);
    changes.retain(|change| !change.changes_nothing());
    let has_had = |earlier: &[&Landed], value: &Kept| earlier.iter().any(|change| change.old.is_same(value));
    let is_higher = |value: &Kept| value.in_words().is_some_and(|value| is_step_down(&value, &source.version));

    let version = Kept::Value(source.version.as_str().into());
    let later = changes.iter().take_while(|change| change.merged_at > since && !is_same_version(&change.new, &version)).count();

    // The version, and each one that has followed it.
    let mut not_older = vec![&version];
    let mut watched = source.places.clone();
    for at in (0..later).rev() {
        let change = changes[at];
        let is_inherited = change.new == Kept::Missing || is_empty(&change.new);
        let gets = if is_inherited { inherited(source, change, history) } else { Some(change.new.clone()) };
        if is_inherited && gets.as_ref().is_some_and(|value| has(&not_older, value) || is_higher(value) && !has_had(&changes, value)) {
            watched.extend(source.layers.iter().cloned());
            continue;
        }

        let is_lower = gets.and_then(|value| value.in_words()).is_some_and(|value| is_step_down(&source.version, &value));
        let returns = is_inherited || is_lower || change.is_hold && !is_higher(&change.new) || has_had(&changes[at + 1..], &change.new);
        if returns && !has(&not_older, &change.new) {
            return Some(format!("{} has taken", if change.asked_by.is_empty() { "a commit" } else { &change.asked_by }));
        }
        not_older.push(&change.new);
    }

    let is_older = |value: &Kept| !has(&not_older, value) && (!is_higher(value) || has_had(&changes, value));
    let hold = holds.iter().find(|hold| {
        let mut values = hold.places.iter().flatten().zip(&hold.new_values);
        values.any(|(place, value)| is_among(&watched, &hold.path, place) && is_older(value))
    })?;
    Some(format!("{} {}", hold.asked_by, if hold.stage() == Stage::Proposed { "has asked to take" } else { "has taken" }))
}

/// What the source gets now, after this change has removed its value or made it empty. So a later rollback in an earlier file counts too.
fn inherited(source: &PromotedVersion, change: &Landed, history: &[&Landed]) -> Option<Kept> {
    let earlier = &source.layers[..source.layers.iter().position(|layer| layer.path == change.path)?];
    let present = |layer: &FileEdit| changes_of(std::slice::from_ref(layer), history).first().map(|change| change.new.clone());

    let value = [change.new.clone()].into_iter().chain(earlier.iter().rev().filter_map(present)).find(|value| *value != Kept::Missing)?;
    if is_empty(&value) { earlier.first().filter(|layer| is_chart(&layer.path)).and_then(present).map(as_tag) } else { Some(value) }
}

fn has(versions: &[&Kept], value: &Kept) -> bool {
    versions.iter().any(|version| is_same_version(version, value))
}
