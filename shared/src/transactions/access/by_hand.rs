//! What `adopt` and `end_absent` store about a person's edit, and their guard against a reader of an older head.

use model::ids::{OperationId, TargetKey};
use model::moment::Moment;
use model::state::HandChange;

use crate::packet::{Statement, insert};
use crate::sql::{require, sql};

/// Width of the columns `author`, in characters.
const AUTHOR_MAX: usize = 255;

/// The commit that has made an edit. Without an author, it is only a commit that has the edit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Committed {
    pub commit: String,
    pub author: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HandEdit {
    pub kind: HandChange,
    /// `None`: an operator's order has found the edit, and confirms it.
    pub by: Option<Committed>,
    /// The grant whose access the entry continues.
    pub carried_from: Option<OperationId>,
    /// Since when nobody has reviewed that access.
    pub unreviewed_since: Option<Moment>,
}

/// The head that a reader of the branch compares with the accesses.
#[derive(Debug, Clone)]
pub struct ComparedHead {
    pub project: String,
    pub branch: String,
    pub head: String,
}

const PIN_COMPARED_HEAD: &str = sql!(
    "/* by_hand.pin_compared_head */ SELECT ",
    require!("compared_sha = ?"),
    " FROM branch_position FORCE INDEX (PRIMARY) WHERE project = ? AND target_branch = ? LOCK IN SHARE MODE"
);

const INSERT_EDITS: &str = "/* by_hand.insert_edits */ \
    INSERT INTO hand_edit (operation_id, target_key, kind, commit_sha, author, carried_from, is_confirmed) VALUES (?, ?, ?, ?, ?, ?, ?)";

impl ComparedHead {
    /// Fails if a reader has begun to compare another head. Such a reader waits for this lock, and then sees what was written.
    pub(super) fn guard(&self) -> Statement {
        (PIN_COMPARED_HEAD, (&self.head, &self.project, &self.branch).into())
    }
}

pub(super) fn stored_author(author: Option<&str>) -> Option<String> {
    author.map(|name| name.chars().take(AUTHOR_MAX).collect())
}

pub(super) fn insert_edits<'e>(edits: impl Iterator<Item = (&'e OperationId, &'e TargetKey, &'e HandEdit)>) -> Vec<Statement> {
    let rows = edits.map(|(operation, target, HandEdit { kind, by, carried_from, .. })| {
        let commit = by.as_ref().map(|by| by.commit.clone());
        let author = stored_author(by.as_ref().and_then(|by| by.author.as_deref()));
        (operation, target, *kind, commit, author, carried_from, by.is_none()).into()
    });
    insert(INSERT_EDITS, rows)
}
