//! Where Git keeps the earlier text of a key. A rollback names a commit, so the database stores no text, and a caller can send none.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Change, FileEdit};
use crate::request::ChangedPlace;

const BETWEEN_COMMITS: &str = "..";
const BEFORE_PATH: char = ':';

/// An item of `change.written_in`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WrittenIn {
    pub path: String,
    /// As the history names it.
    pub key: String,
    /// `EARLIER`, or `EARLIER..REPLACED` if the edit does not have the values. Requests are stored in these forms, so they stay.
    ///
    /// `EARLIER:PATH` if the file lacked the key in that commit, and inherited its value from PATH.
    pub commit: String,
    #[serde(skip)]
    pub file: EarlierFile,
    /// The file with the value that the rollback expects.
    #[serde(skip)]
    pub replaced: EarlierFile,
    /// The newest change of the key is a commit by hand. Known only at the first rendering.
    #[serde(skip)]
    pub follows_commit: bool,
}

/// The file in that commit. It is read for each rendering.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum EarlierFile {
    #[default]
    Unread,
    Absent,
    Text(std::sync::Arc<str>),
}

impl WrittenIn {
    pub fn earlier_commit(&self) -> &str {
        self.commits().split(BETWEEN_COMMITS).next().unwrap_or_default()
    }

    fn commits(&self) -> &str {
        self.commit.split(BEFORE_PATH).next().unwrap_or_default()
    }

    /// The file whose value the key overrides after the rollback. `None`: the key gets its own earlier text.
    pub fn inherited_from(&self) -> Option<&str> {
        self.commit.split_once(BEFORE_PATH).map(|(_, path)| path)
    }

    pub fn inherited(file: &FileEdit, commit: &str, from: &str) -> Self {
        let key = ChangedPlace(Some(&file.edit)).key();
        Self { path: file.path.clone(), key, commit: format!("{commit}{BEFORE_PATH}{from}"), ..Self::default() }
    }

    /// Gives the file of [`Self::inherited_from`] its new path. `paths`: by the old ones.
    pub(super) fn move_source(&mut self, paths: &BTreeMap<String, String>) {
        if let Some(new) = self.inherited_from().and_then(|from| paths.get(from)) {
            self.commit = format!("{}{BEFORE_PATH}{new}", self.commits());
        }
    }

    /// `None`: the edit has both values itself.
    pub fn replaced_commit(&self) -> Option<&str> {
        self.commits().split_once(BETWEEN_COMMITS).map(|(_, replaced)| replaced)
    }

    pub fn replace(&mut self, commit: &str) {
        self.commit.extend([BETWEEN_COMMITS, commit]);
    }

    pub fn is_for(&self, file: &FileEdit) -> bool {
        self.path == file.path && self.key == ChangedPlace(Some(&file.edit)).key_with_item()
    }
}

impl Change {
    /// Empty unless it is a rollback.
    pub fn written_in(&self) -> &[WrittenIn] {
        match self {
            Self::Value(value) => &value.written_in,
            Self::Grant(_) | Self::Revoke(_) => &[],
        }
    }

    pub fn written_in_for(&self, file: &FileEdit) -> Option<&WrittenIn> {
        let key = ChangedPlace(Some(&file.edit)).key_with_item();
        self.written_in().iter().find(|one| one.path == file.path && one.key == key)
    }

    /// Whether it is a rollback of a value that only Git has.
    pub fn has_values_in_git(&self) -> bool {
        self.written_in().iter().any(|one| one.replaced_commit().is_some())
    }

    pub fn is_rollback(&self) -> bool {
        !self.written_in().is_empty()
    }

    pub(super) fn set_written_in(&mut self, all: Vec<WrittenIn>) -> Result<(), String> {
        let has_one_each = all.len() == self.edits().len() && all.iter().zip(self.edits()).all(|(one, file)| one.is_for(file));
        match self {
            Self::Value(value) if has_one_each && value.writes.files.is_empty() => {
                value.written_in = all;
                Ok(())
            }
            _ => Err("change.written_in does not fit the request; send the change as GET /values/rollback gives it".to_owned()),
        }
    }
}
