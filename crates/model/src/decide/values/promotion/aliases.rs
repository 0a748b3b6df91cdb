//! Finds the other keys that change with a value, because they are YAML aliases of it.

use edits::Edit;

use super::Direction;
use super::copied::{is_same_version, is_set};
use super::files::{Files, read};
use crate::decide::order::ChangedPlace;
use crate::decide::values::{found, leaves};
use crate::request::FileEdit;

/// A note for each alias that these edits change. An error if the file `source` has another value there.
pub(super) fn changed(
    path: &str,
    own: Vec<Edit>,
    source: &str,
    files: &Files<'_>,
    direction: Direction<'_>,
) -> Result<Vec<String>, String> {
    let Some(Ok(file)) = files.get(path) else { return Ok(Vec::new()) };
    let Some(edited) = edits::apply(path, Some(file.text), &[own]).text else { return Ok(Vec::new()) };

    let mut aliases = Vec::new();
    leaves::visit(path, file.text, &mut |leaf| {
        if leaf.is_reachable && edits::is_alias(leaf.value) {
            aliases.push(leaf.place(None));
        }
    });
    let [before, after] =
        [file.text, edited.as_str()].map(|text| found(file.layout, path, Some(text), &Vec::from_iter(&aliases), file.patterns));

    let mut notes = Vec::new();
    for ((alias, old), new) in aliases.into_iter().zip(before).zip(after).filter(|((_, old), new)| old != new) {
        let named = ChangedPlace(Some(&alias)).in_words(path);
        let in_source = read(&FileEdit { path: source.to_owned(), edit: alias }, files).unwrap_or_default();
        if is_set(&in_source) && !is_same_version(&in_source, &new) {
            let [wanted, old] = [in_source, old].map(|value| value.in_words().unwrap_or_default());
            return Err(format!(
                "{named} is an alias with the value {old}, and would change too, but {} has {wanted} there",
                direction.from
            ));
        }
        notes.push(format!("{named} is an alias, and changes too."));
    }
    Ok(notes)
}
