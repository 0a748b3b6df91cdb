//! `change.keep_form`: the edits whose texts are a mistake, unless the key's present value has the same form.
//!
//! `a.qcow2,format=qcow2` looks like two keys in one value. But if `diskImage` has such a value already, it is meant.

use edits::{Advice, Edit, TextMistake};
use serde_json::Value;

use super::{Change, FileEdit, text_mistake};
use crate::files::BaseFiles;

impl Change {
    /// The positions of these edits. Empty after [`check_forms`] has accepted them.
    pub fn keep_form(&self) -> &[usize] {
        match self {
            Self::Value(value) => &value.keep_form,
            Self::Grant(_) | Self::Revoke(_) => &[],
        }
    }

    pub(super) fn set_keep_form(&mut self, positions: Vec<usize>) -> Result<(), String> {
        let value = self.with_edits_at("keep_form", &positions)?;
        value.keep_form = positions;
        Ok(())
    }
}

/// Compares the text of an edit with the present value of its key, or with the items of its list.
///
/// # Errors
/// The mistake, if no present text has the same form.
pub fn check_form(edit: &Edit, present: Option<&Value>) -> Result<(), TextMistake> {
    let Some(mistake) = text_mistake(edit).filter(|mistake| mistake.is_guess(&edit.at)) else { return Ok(()) };
    let values = match present {
        Some(Value::Array(items)) => items.as_slice(),
        Some(value) => std::slice::from_ref(value),
        None => &[],
    };
    let has_form = values.iter().filter_map(Value::as_str).any(|text| TextMistake::of(&edit.at, text).as_ref() == Some(&mistake));
    if has_form { Ok(()) } else { Err(mistake) }
}

/// Checks these edits against the files. The rendering refuses a file or a place that cannot be read, so this passes over it.
///
/// # Errors
/// The reason for the rejection of the change. It quotes no value.
pub fn check_forms(change: &mut Change, files: &BaseFiles) -> Result<(), String> {
    let Change::Value(change) = change else { return Ok(()) };
    for FileEdit { path, edit } in change.keep_form.iter().filter_map(|position| change.writes.edits.get(*position)) {
        let present = match files.get(path).map(|file| &file.text) {
            None => None,
            Some(Some(Ok(text))) => match edits::value_at(path, text, edit) {
                Ok(present) => present,
                Err(_) => continue,
            },
            Some(_) => continue,
        };
        if let Err(mistake) = check_form(edit, present.as_ref()) {
            return Err(format!("{path}: {}; to keep this value, {}", mistake.in_words(&edit.at), Advice::Insist));
        }
    }
    change.keep_form.clear();
    Ok(())
}
