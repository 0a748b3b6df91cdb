//! A grant or a revoke follows its file to a new path, and to the target of that path.

use serde::{Deserialize, Serialize};

use super::change::{Change, GrantChange};
use super::writes::{FileEdit, Writes};
use crate::ids::TargetKey;

/// A file, and the target to which it gives accesses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TargetFile {
    pub target: TargetKey,
    pub path: String,
}

/// The target stays the same if only the folder has changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rename {
    pub from: TargetFile,
    pub to: TargetFile,
}

impl Rename {
    #[must_use]
    pub fn reversed(&self) -> Self {
        Self { from: self.to.clone(), to: self.from.clone() }
    }

    /// A change of values keeps its path, because its caller has named that path.
    pub fn apply(&self, change: &mut Change) {
        let purpose = match change {
            Change::Value(_) => return,
            Change::Grant(grant) => {
                self.move_grant(grant);
                &mut grant.purpose
            }
            Change::Revoke(revoke) => {
                self.move_writes(&mut revoke.writes);
                self.move_edits(&mut revoke.undo);
                &mut revoke.purpose
            }
        };

        if let Some(purpose) = purpose {
            purpose.access.target = self.to.target.to_string();
            self.move_edits(&mut purpose.shared);
        }
    }

    fn move_grant(&self, grant: &mut GrantChange) {
        self.move_writes(&mut grant.writes);
        self.move_edits(&mut grant.undo);
        if let Some(instead_of) = &mut grant.instead_of {
            self.move_writes(instead_of);
        }
        if let Some(earlier) = &mut grant.earlier {
            self.move_grant(&mut earlier.granted);
        }
    }

    fn move_writes(&self, writes: &mut Writes) {
        for file in &mut writes.files {
            self.move_path(&mut file.path);
        }
        self.move_edits(&mut writes.edits);
    }

    fn move_edits(&self, edits: &mut [FileEdit]) {
        for file in edits {
            self.move_path(&mut file.path);
        }
    }

    fn move_path(&self, path: &mut String) {
        if *path == self.from.path {
            path.clone_from(&self.to.path);
        }
    }
}
