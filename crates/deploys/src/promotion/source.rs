//! Decides whether the source of a promotion has rolled its version back since the plan.
//!
//! A hold of another version counts too, because people set a hold when something is wrong.
//! A newer version without a hold does not count. Nor does the rollback of a newer version, if it returns to this one or to a later one.

use std::cmp::Reverse;

use edits::Edit;
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::order::Mark;
use model::moment::Moment;
use model::request::{FileEdit, PromotedVersion, PromotionPart, place_of};

use super::copied::{Copied, is_same_key, is_same_version};

/// Empty if the destination gets no new version by this key.
pub fn in_source(copied: &Copied) -> Vec<PromotedVersion> {
    if !copied.changes_version() {
        return Vec::new();
    }
    let mut sources = copied.in_source.clone();
    for source in &mut sources {
        let mut places = Vec::new();
        for FileEdit { path, edit } in source.places.drain(..) {
            let place = FileEdit { path, edit: place_of(edit) };
            if !places.contains(&place) {
                places.push(place);
            }
        }
        source.places = places;
    }
    sources
}

/// Says which version of the part was rolled back. `history` has the changes of the source's files, and `holds` the unmerged holds.
pub fn rolled_back_in_source(part: &PromotionPart, history: &[&Landed], holds: &[&Mark]) -> Option<String> {
    let PromotionPart { from, since, .. } = part;
    let (source, who) = part.sources.iter().find_map(|source| Some((source, taken_back_by(source, *since, history, holds)?)))?;
    Some(format!("{} has taken {} out of {from}", if who.is_empty() { "a commit" } else { who }, source.version))
}

/// Who has rolled the version back. Empty: a commit without a known author.
fn taken_back_by<'h>(source: &PromotedVersion, since: Moment, history: &[&'h Landed], holds: &[&'h Mark]) -> Option<&'h str> {
    let is_at_source = |path: &str, place: &Edit| source.places.iter().any(|own| own.path == path && is_same_key(&own.edit, place));
    let mut changes: Vec<&Landed> = history.to_vec();
    changes.retain(|change| !change.changes_nothing() && change.place.as_ref().is_some_and(|place| is_at_source(&change.path, place)));
    changes.sort_by_key(|change| Reverse((change.merged_at, change.position())));

    let version = Kept::Value(source.version.as_str().into());
    let later = changes.iter().take_while(|change| change.merged_at > since && !is_same_version(&change.new, &version)).count();

    // The version, and each one that has followed it.
    let mut not_older = vec![&version];
    for at in (0..later).rev() {
        let change = changes[at];
        let returns = change.is_hold || changes[at + 1..].iter().any(|earlier| earlier.old.is_same(&change.new));
        if returns && !has(&not_older, &change.new) {
            return Some(&change.asked_by);
        }
        not_older.push(&change.new);
    }

    let goes_back = |hold: &&&Mark| {
        let mut values = hold.places.iter().flatten().zip(&hold.new_values);
        values.any(|(place, value)| is_at_source(&hold.path, place) && !has(&not_older, value))
    };
    holds.iter().find(goes_back).map(|hold| hold.asked_by.as_str())
}

fn has(versions: &[&Kept], value: &Kept) -> bool {
    versions.iter().any(|version| is_same_version(version, value))
}
