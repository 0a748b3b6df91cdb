//! `change.keep_type`: the edits whose texts get the type that their keys have. Only a round reads the files, so it decides.

use std::collections::BTreeMap;

use edits::{Edit, Refusal};

use super::{Change, ValueChange};
use crate::files::BaseFiles;

impl Change {
    /// The positions of these edits. Empty after [`keep_types`].
    pub fn keep_type(&self) -> &[usize] {
        match self {
            Self::Value(value) => &value.keep_type,
            Self::Grant(_) | Self::Revoke(_) => &[],
        }
    }

    /// # Errors
    /// If it is no change of values, or has no edit at one of the positions.
    pub fn set_keep_type(&mut self, positions: Vec<usize>) -> Result<(), String> {
        let value = self.with_edits_at("keep_type", &positions)?;
        value.keep_type = positions;
        Ok(())
    }

    /// The change of values, if its `member` may list these positions.
    pub(super) fn with_edits_at(&mut self, member: &str, positions: &[usize]) -> Result<&mut ValueChange, String> {
        let count = self.edits().len();
        let has_edits = positions.len() <= count && positions.iter().all(|position| *position < count);
        match self {
            Self::Value(value) if has_edits && value.written_in.is_empty() => Ok(value),
            _ => Err(format!("change.{member} lists positions in change.edits, from 0; a grant, a revoke and a rollback cannot have it")),
        }
    }
}

/// Gives these edits their final values. Returns the changes with a text that has two readings, by their positions.
///
/// A text stays if its file cannot be read, or is missing and not created. The rendering refuses these edits.
#[must_use]
pub fn keep_types<'c>(changes: impl IntoIterator<Item = &'c mut Change>, files: &BaseFiles) -> BTreeMap<usize, Refusal> {
    let mut by_path: BTreeMap<&str, Vec<(usize, &mut Edit)>> = BTreeMap::new();
    for (member, change) in changes.into_iter().enumerate() {
        let Change::Value(change) = change else { continue };
        let positions = std::mem::take(&mut change.keep_type);
        for (position, file) in change.writes.edits.iter_mut().enumerate() {
            if positions.contains(&position) {
                by_path.entry(file.path.as_str()).or_default().push((member, &mut file.edit));
            }
        }
    }

    let mut refused = BTreeMap::new();
    for (path, mut asked) in by_path {
        match files.get(path).map(|file| &file.text) {
            Some(Some(Ok(text))) => refused.extend(fit_to_file(path, text, &mut asked)),
            Some(_) => {}
            None => {
                let created = asked.iter().filter(|(_, edit)| edit.create);
                refused.extend(created.filter_map(|(member, edit)| Some((*member, edits::two_readings(path, edit, None)?))));
            }
        }
    }
    refused
}

fn fit_to_file(path: &str, text: &str, asked: &mut [(usize, &mut Edit)]) -> Vec<(usize, Refusal)> {
    let typed = edits::with_kept_types(path, text, &asked.iter().map(|(_, edit)| &**edit).collect::<Vec<_>>());
    let mut parsed = edits::Parsed::default();
    let mut unclear = Vec::new();
    for ((member, edit), typed) in asked.iter_mut().zip(typed) {
        **edit = typed;
        if edits::may_keep_type(edit)
            && let Ok(present) = parsed.value_at(path, text, edit)
            && let Some(refusal) = edits::two_readings(path, edit, present.as_ref())
        {
            unclear.push((*member, std::slice::from_ref(&**edit), refusal));
        }
    }

    // A misspelled key is new too. Its own refusal helps more.
    let mistakes = edits::mistakes(path, text, &unclear.iter().map(|(_, edits, _)| *edits).collect::<Vec<_>>());
    unclear.into_iter().zip(mistakes).map(|((member, _, refusal), mistake)| (member, mistake.unwrap_or(refusal))).collect()
}
