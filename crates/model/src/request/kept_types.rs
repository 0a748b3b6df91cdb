//! `change.keep_type`: the edits whose texts get the type that their keys have. Only a round reads the files, so it decides.

use std::collections::BTreeMap;

use edits::Edit;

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

/// Gives these edits their final values. A text stays if its file is missing, or cannot be read.
pub fn keep_types<'c>(changes: impl IntoIterator<Item = &'c mut Change>, files: &BaseFiles) {
    let mut by_path: BTreeMap<&str, Vec<&mut Edit>> = BTreeMap::new();
    for change in changes {
        let Change::Value(change) = change else { continue };
        let positions = std::mem::take(&mut change.keep_type);
        for (position, file) in change.writes.edits.iter_mut().enumerate() {
            if positions.contains(&position) {
                by_path.entry(file.path.as_str()).or_default().push(&mut file.edit);
            }
        }
    }

    for (path, asked) in by_path {
        let Some(Ok(text)) = files.get(path).and_then(|file| file.text.as_ref()) else { continue };
        let typed = edits::with_kept_types(path, text, &asked.iter().map(|edit| &**edit).collect::<Vec<_>>());
        for (edit, typed) in asked.into_iter().zip(typed) {
            *edit = typed;
        }
    }
}
