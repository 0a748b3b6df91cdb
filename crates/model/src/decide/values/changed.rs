//! Changes of one key.

use edits::Edit;
use serde::{Deserialize, Serialize};

use super::Kept;
use super::environments::Location;
use crate::ids::{BatchId, OperationId, PartitionKey, TargetKey};
use crate::moment::Moment;
use crate::rows::FromRow;
use crate::secrets::{Audience, Patterns, stored};
use crate::state::ApplyStatus;

/// What a request or a proposal does to one key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ChangedValue {
    pub path: String,
    /// Empty for a whole file, and for a file with one value.
    pub key: String,
    /// `None`: Muster has not read the value, or does not keep it.
    pub old: Option<String>,
    pub new: Option<String>,
    /// Only before the change is rendered: when Muster merged the old value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub old_since: Option<String>,
    /// Only if the team has declared the file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub declared: Option<Location>,
    /// Only if the file lacks the key before the change: what its environment has run instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub old_inherited: Option<InheritedValue>,
    /// The same after a change that removes the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_inherited: Option<InheritedValue>,
}

/// The value of an earlier file of an environment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InheritedValue {
    pub path: String,
    pub value: String,
}

impl ChangedValue {
    /// `apps/shop.yaml image.tag`
    pub fn file_and_key(&self) -> String {
        format!("{} {}", self.path, self.key).trim_end().to_owned()
    }

    /// What the environment runs before the change.
    pub fn runs_before(&self) -> Option<&str> {
        self.old_inherited.as_ref().map(|inherited| inherited.value.as_str()).or(self.old.as_deref())
    }

    pub fn runs_after(&self) -> Option<&str> {
        self.new_inherited.as_ref().map(|inherited| inherited.value.as_str()).or(self.new.as_deref())
    }

    /// Whether a search for this folded text finds it.
    pub fn has_text(&self, text: &str) -> bool {
        let parts = [Some(self.path.as_str()), Some(self.key.as_str()), self.runs_before(), self.runs_after()];
        parts.into_iter().flatten().any(|part| edits::folded(part).contains(text))
    }

    /// `v41 → v42`, or `v41 (inherited) → v42`
    pub fn arrow(&self) -> String {
        let marked = |inherited: &InheritedValue| format!("{} (inherited)", inherited.value);
        let old = self.old_inherited.as_ref().map(marked).or_else(|| self.old.clone());
        let new = self.new_inherited.as_ref().map(marked).or_else(|| self.new.clone());
        match (old, new) {
            (Some(old), Some(new)) if old == new => format!("stays {new}"),
            (Some(old), Some(new)) => format!("{old} → {new}"),
            (None, Some(new)) => format!("→ {new}"),
            (_, None) => "(not shown)".to_owned(),
        }
    }

    /// `apps/shop.yaml image.tag v41 → v42`
    pub fn in_words(&self) -> String {
        format!("{} {}", self.file_and_key(), self.arrow())
    }
}

/// What one request does to one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValueChange {
    pub operation: OperationId,
    pub path: String,
    pub key: String,
    /// `None`: a whole file, or an item of a list that has no place of its own.
    pub place: Option<Edit>,
    pub old: Kept,
    pub new: Kept,
}

impl ValueChange {
    pub fn changes_nothing(&self) -> bool {
        self.old.is_same(&self.new)
    }
}

/// A change of one key on the target branch, by a request or by a commit of others.
#[derive(Debug, Clone, PartialEq, Eq, FromRow)]
pub struct Landed {
    /// For a commit: the batch that it follows.
    pub batch_id: BatchId,
    /// Orders the requests of that batch, and the commits after it.
    pub entry: String,
    /// Orders the keys of the request or the commit.
    pub number: u32,
    /// `None`: a commit of others.
    pub operation_id: Option<OperationId>,
    pub path: String,
    /// The path in the commits of this change. `None`: the file has not moved since.
    pub first_path: Option<String>,
    pub partition_key: PartitionKey,
    pub target_key: TargetKey,
    #[mysql(rename = "key_name")]
    pub key: String,
    #[mysql(json)]
    pub place: Option<Edit>,
    #[mysql(json, rename = "old_value")]
    pub old: Kept,
    #[mysql(json, rename = "new_value")]
    pub new: Kept,
    pub is_hold: bool,
    /// The person who asked, or else the caller. For a commit: its author, or empty if that is unknown.
    pub asked_by: String,
    pub reason: Option<String>,
    pub sequence: Option<u64>,
    /// For a commit: when Muster found it.
    pub merged_at: Moment,
    /// A commit that has `new`.
    pub merge_sha: Option<String>,
    /// A commit that has `old`. `None`: a commit of others has created the file.
    pub old_sha: Option<String>,
    /// `None`: no check applies the request, or it is a commit.
    pub apply_status: Option<ApplyStatus>,
    /// Its check had failed when a later change replaced it.
    pub had_failed: bool,
}

impl Landed {
    /// Orders the changes of a file. It is equal for all keys of one request, or of one commit.
    pub fn position(&self) -> (BatchId, &str) {
        (self.batch_id, &self.entry)
    }

    pub fn changes_nothing(&self) -> bool {
        self.old.is_same(&self.new)
    }

    /// Removes what a wide audience may not read. The place of an item has its value, so no rollback can name that item any more.
    pub fn keep_only_harmless(&mut self, patterns: &Patterns) {
        self.old = self.old.read_by(Audience::Wide, &self.path, self.place.as_ref(), patterns);
        let new = self.new.read_by(Audience::Wide, &self.path, self.place.as_ref(), patterns);
        // A rollback takes a hidden value from its commit. But a forgotten name must not return.
        if self.old == Kept::Unknown && new != self.new {
            self.old_sha = None;
        }
        self.new = new;

        let key = stored::key(&self.key, &self.path, patterns);
        if key != self.key {
            self.key = key;
            self.place = None;
        }
    }

    /// It only says what the file had when Muster found the key.
    pub fn is_first_value(&self) -> bool {
        self.operation_id.is_none() && self.changes_nothing()
    }

    /// The request or the commit, for a person.
    pub fn origin(&self) -> String {
        match &self.operation_id {
            Some(id) => format!("request {id}"),
            None => format!("commit {:.8}", self.merge_sha.as_deref().unwrap_or_default()),
        }
    }

    pub fn by(&self) -> Option<String> {
        (!self.asked_by.is_empty()).then(|| self.asked_by.clone())
    }
}

/// The path that a file had at a commit of its history.
pub fn path_at<'h>(history: &'h [Landed], path: &'h str, commit: &str) -> &'h str {
    let own = || history.iter().filter(|change| change.path == path);
    // The first change after a move can name an older commit for its old value.
    let made = own().find(|change| change.merge_sha.as_deref() == Some(commit));
    let change = made.or_else(|| own().rfind(|change| change.old_sha.as_deref() == Some(commit)));
    change.and_then(|change| change.first_path.as_deref()).unwrap_or(path)
}
