//! Takes the data of Kubernetes Secrets out of the texts that describe a batch.

use std::collections::{BTreeMap, BTreeSet};

use edits::{Action, Edit};
use serde_json::Value;

use super::{has_secret, is_single, may_be_secret};
use crate::decide::render::{BaseFiles, Members, RenderedFile};
use crate::request::Change;
use crate::state;

/// What people read instead of a value.
pub const NOT_SHOWN: &str = "(not shown)";

/// The paths of the edited files that have a Secret before or after a batch.
#[derive(Debug, Default)]
pub struct SecretFiles(BTreeSet<String>);

impl SecretFiles {
    pub fn of_batch(members: &Members, base: &BaseFiles, rendered: &[RenderedFile]) -> Self {
        let mut edited = BTreeMap::new();
        for (_, change) in members {
            let files = change.edits().iter().filter(|file| change.sets_values() || may_be_secret(&file.edit));
            edited.extend(files.map(|file| (file.path.as_str(), &file.edit)));
        }
        let written: BTreeMap<&str, &str> =
            rendered.iter().filter_map(|file| Some((file.path.as_str(), file.content.as_deref()?))).collect();
        let mut paths = BTreeSet::new();
        for (path, edit) in edited {
            let before = base.get(path).and_then(|file| file.text.as_ref()?.as_deref().ok());
            let after = written.get(path).copied();
            if [before, after].into_iter().flatten().any(|text| has_secret(path, text, edit)) {
                paths.insert(path.to_owned());
            }
        }
        Self(paths)
    }

    /// Whether people must not read this old or new value of the edit.
    pub fn hides(&self, path: &str, edit: &Edit, value: &Value) -> bool {
        self.0.contains(path) && may_be_data(edit, value)
    }

    /// Replaces the values that people must not read. The edits then only serve to describe the batch.
    pub fn hide_in_files(&self, files: &mut [RenderedFile]) {
        for file in files {
            for edit in &mut file.edits {
                self.hide_in_edit(&file.path, edit);
            }
        }
    }

    /// A copy of a change that sets values, without those that people must not read.
    pub fn shown_change(&self, change: &Change) -> Change {
        let mut writes = change.writes().clone();
        for file in &mut writes.edits {
            self.hide_in_edit(&file.path, &mut file.edit);
        }
        Change::of(state::Action::Change, writes)
    }

    fn hide_in_edit(&self, path: &str, edit: &mut Edit) {
        let mut action = edit.action.clone();
        if let Action::Set(value) | Action::Add { value, .. } | Action::Remove { value, .. } = &mut action
            && self.hides(path, edit, value)
        {
            *value = Value::from(NOT_SHOWN);
            edit.action = action;
        }
    }
}

/// Whether the change has a value that people must not read if its file has a Secret.
pub fn may_set_data(change: &Change) -> bool {
    change.edits().iter().any(|file| match &file.edit.action {
        Action::Set(value) | Action::Add { value, .. } | Action::Remove { value, .. } => may_be_data(&file.edit, value),
        Action::Unset => false,
    })
}

/// A whole list or map may contain the data.
fn may_be_data(edit: &Edit, value: &Value) -> bool {
    may_be_secret(edit) || !is_single(value)
}
