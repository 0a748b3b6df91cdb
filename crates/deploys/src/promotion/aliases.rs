//! Finds the other keys that change with a value, because they are YAML aliases of it.

use edits::Edit;
use model::decide::values::values_of;
use model::request::ChangedPlace;
use model::request::FileEdit;

use super::Direction;
use super::copied::{is_same_version, is_set};
use super::files::read_last;
use crate::file::{File, Files};
use crate::leaves;

/// The edits of one file.
pub(super) struct FileEdits<'f> {
    pub file: &'f File<'f>,
    pub written: Vec<Edit>,
    /// No request can make these, because their keys are aliases. They must follow from the written ones.
    pub repeated: Vec<Edit>,
    /// The files of the source and of the destination.
    pub sides: &'f [Vec<String>; 2],
}

/// A note for each alias that the edits change. An error if an alias would not have the source's value.
pub(super) fn changed(own: &FileEdits<'_>, files: &Files<'_>, Direction { from, .. }: Direction<'_>) -> Result<Vec<String>, String> {
    let FileEdits { file, written, repeated, sides } = own;
    let path = file.path;
    let Some(text) = edits::apply(path, Some(file.text), std::slice::from_ref(written)).text else { return Ok(Vec::new()) };
    // Each of many services can have only aliases in this file, so it is not parsed again for them.
    let with_edits = (text != file.text).then(|| file.with_text(&text));
    let new_value = |place: &Edit| with_edits.as_ref().map_or_else(|| file.value(place), |edited| edited.value(place));

    for edit in repeated {
        let new = new_value(edit);
        let wanted = values_of(edit).1;
        if !is_same_version(&wanted, &new) && (is_set(&wanted) || is_set(&new)) {
            let named = ChangedPlace(Some(edit)).in_words(path);
            let wanted = wanted.in_words().unwrap_or_default();
            return Err(format!("{named} is a YAML alias, so no request can set it to {wanted}; change it by a commit"));
        }
    }

    let Some(edited) = &with_edits else { return Ok(Vec::new()) };
    let mut others = Vec::new();
    leaves::visit(edited.documents().unwrap_or_default(), file.format, &mut |leaf| {
        let place = leaf.place(None);
        if leaf.is_reachable && !written.iter().any(|edit| edits::collide(edit, &place)) {
            others.push(place);
        }
    });

    let mut notes = Vec::new();
    for alias in others {
        let [old, new] = [file.value(&alias), edited.value(&alias)];
        if old == new {
            continue;
        }

        let named = ChangedPlace(Some(&alias)).in_words(path);
        let place = FileEdit { path: path.to_owned(), edit: alias };
        let later = sides[1].iter().position(|other| other == path).map_or(&[][..], |position| &sides[1][position + 1..]);
        let is_overridden = read_last(&place, later, files).is_some();

        let in_source = read_last(&place, &sides[0], files).map(|(_, value)| value).unwrap_or_default();
        let is_planned = || repeated.iter().any(|edit| edits::collide(edit, &place.edit));
        if !is_overridden && is_set(&in_source) && !is_same_version(&in_source, &new) && !is_planned() {
            let [wanted, old] = [in_source, old].map(|value| value.in_words().unwrap_or_default());
            return Err(format!("{named} is an alias with the value {old}, and would change too, but {from} has {wanted} there"));
        }
        notes.push(format!("{named} is an alias, and changes too."));
    }
    Ok(notes)
}
