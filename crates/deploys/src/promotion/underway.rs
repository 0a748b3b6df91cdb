//! What the open changes would give to the destination, and the conditions under which a plan is still right.

use edits::{Action, Edit};
use model::decide::values::Kept;
use model::decide::values::order::Mark;
use model::request::FileEdit;

use super::copied::{Copied, is_same_version};
use super::files::read;
use crate::file::Files;

/// The value that each open change would leave at this place. `open` has their marks, the oldest first.
fn values_at(place: &FileEdit, open: &[&Mark], files: &Files<'_>) -> Vec<Kept> {
    let Some(Ok(file)) = files.get(place.path.as_str()) else { return Vec::new() };
    let touches = |edit: &Edit| edits::collide(edit, &place.edit);
    let as_edit = |(edit, value): (&Edit, &Kept)| {
        let action = match value {
            Kept::Value(value) => Action::Set(value.clone()),
            Kept::Missing => Action::Unset,
            Kept::Unknown | Kept::Digest(_) => return None,
        };
        // The place may be an alias of the key that changes.
        (touches(edit) || edit.anchors).then(|| Edit { action, create: true, ..edit.clone() })
    };

    let mut values = Vec::new();
    for mark in open.iter().filter(|mark| mark.path == place.path) {
        let own: Vec<Edit> = mark.places.iter().flatten().zip(&mark.new_values).filter_map(as_edit).collect();
        if own.is_empty() {
            continue;
        }
        let is_touched = own.iter().any(touches);
        let edited = edits::apply(&place.path, Some(file.text), &[own]).text;
        let value = edited.map_or(Kept::Missing, |text| file.with_text(&text).value(&place.edit));
        if value.is_known() && (is_touched || read(place, files).is_ok_and(|present| present != value)) {
            values.push(value);
        }
    }
    values
}

/// The newest value that an open change would leave at this place, unless it is the promoted one.
pub(super) fn other_value(place: &FileEdit, copied: &Copied, open: &[&Mark], files: &Files<'_>) -> Option<Kept> {
    // Both environments get that change.
    if *place == copied.pair.from {
        return None;
    }
    values_at(place, open, files).into_iter().rfind(|value| !is_same_version(value, &copied.new))
}

/// The place must keep its present value, or get that of a change which the plan has seen.
pub(super) fn conditions(place: &FileEdit, open: &[&Mark], files: &Files<'_>) -> Vec<FileEdit> {
    let Some(present) = read(place, files).ok().filter(Kept::is_known) else { return Vec::new() };
    let condition = |value: Kept| {
        let action = if let Kept::Value(value) = value { Action::Set(value) } else { Action::Unset };
        FileEdit { path: place.path.clone(), edit: Edit { action, ..place.edit.clone() } }
    };
    std::iter::once(present).chain(values_at(place, open, files)).map(condition).collect()
}
