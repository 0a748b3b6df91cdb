//! Stores what the comparisons of accesses with a branch tell each other. No access changes, and each note can be repeated.
//!
//! Guards: see [`NoteComparison`]. Locks: the position, then the rows of one table in the order of their keys.

use model::ids::OperationId;
use model::moment::Moment;
use model::state::HandChange;
use serde_json::json;

use super::by_hand::{ComparedHead, stored_author};
use crate::read::access::comparisons::Comparison;
use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

/// What a person has done to the entry of the request for which a comparison waits.
#[derive(Debug, Clone)]
pub struct PendingEdit {
    pub comparison: Comparison,
    /// `None`: the edit is undone.
    pub kind: Option<HandChange>,
    /// As JSON.
    pub role: Option<String>,
}

#[derive(Debug, Clone)]
pub enum NoteComparison {
    /// From now on, a reader of another head records no entry.
    Begun(ComparedHead),
    /// A comparison that is already stored keeps its commit.
    Due { comparisons: Vec<Comparison>, delay_s: u32 },
    /// A comparison stays if it has become due again after `read_at`. `None`: no caller waits for it any more.
    Made { comparisons: Vec<Comparison>, read_at: Option<Moment> },
    /// Nothing is written if a reader has begun with another head.
    Pending { compared: ComparedHead, edit: Box<PendingEdit> },
    /// An operator accepts the edits by hand for which these requests stand.
    Confirmed(Vec<OperationId>),
}

const SET_OTHER_HEAD: &str = "/* note_comparison.set_other_head */ \
    UPDATE branch_position SET compared_sha = ?, version = version + 1 WHERE project = ? AND target_branch = ? AND NOT compared_sha <=> ?";

const STORE_DUE: &str = "/* note_comparison.store_due */ \
    INSERT INTO due_comparison (operation_id, partition_key, target_key, commit_sha, author, due_at) \
    VALUES (?, ?, ?, ?, ?, CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND) \
    ON DUPLICATE KEY UPDATE author = IF(commit_sha IS NULL, ?, author), commit_sha = COALESCE(commit_sha, ?), \
        due_at = GREATEST(due_at, CURRENT_TIMESTAMP(6)), version = version + 1";

const PIN_SAME_HEAD: &str = "/* note_comparison.pin_same_head */ \
    SELECT 1 FROM branch_position FORCE INDEX (PRIMARY) WHERE project = ? AND target_branch = ? AND compared_sha = ? LOCK IN SHARE MODE";

const SET_PENDING_EDIT: &str = "/* note_comparison.set_pending_edit */ \
    UPDATE due_comparison SET edit_kind = ?, edit_role = ?, commit_sha = ?, author = ?, version = version + 1 \
    WHERE operation_id = ? AND partition_key = ? AND target_key = ?";

const DELETE_MADE: &str = "/* note_comparison.delete_made */ \
    DELETE FROM due_comparison WHERE operation_id = ? AND partition_key = ? AND target_key = ? \
        AND (? IS NULL OR due_at <= ?)";

pub(crate) const CONFIRM_OPEN_EDITS: &str = sql!(
    "/* note_comparison.confirm_open_edits */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN hand_edit edit FORCE INDEX (PRIMARY) ON edit.operation_id = asked.operation_id \
    SET edit.is_confirmed = 1, edit.version = edit.version + 1 WHERE edit.is_confirmed = 0"
);

fn sorted<T: Ord>(items: &[T]) -> Vec<&T> {
    let mut all = Vec::from_iter(items);
    all.sort();
    all
}

impl Guarded for NoteComparison {
    const NAME: &'static str = "note_comparison";
    /// Whether a row has changed.
    type Outcome = bool;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<bool> {
        let mut changed = 0;
        match self {
            Self::Begun(ComparedHead { project, branch, head }) => {
                changed += tx.write(SET_OTHER_HEAD, (head, project, branch, head)).await?
            }
            Self::Due { comparisons, delay_s } => {
                for Comparison { operation_id, partition_key, target_key, commit_sha, author } in sorted(comparisons) {
                    let author = stored_author(author.as_deref());
                    let row = (operation_id, partition_key, target_key, commit_sha, &author, delay_s, &author, commit_sha);
                    changed += tx.write(STORE_DUE, row).await?;
                }
            }
            Self::Made { comparisons, read_at } => {
                for one in sorted(comparisons) {
                    changed += tx.write(DELETE_MADE, (&one.operation_id, &one.partition_key, &one.target_key, *read_at, *read_at)).await?;
                }
            }
            Self::Pending { compared: ComparedHead { project, branch, head }, edit } => {
                let pinned: Vec<i64> = tx.rows(PIN_SAME_HEAD, (project, branch, head)).await?;
                if pinned.is_empty() {
                    return refuse(false);
                }
                let Comparison { operation_id, partition_key, target_key, commit_sha, author } = &edit.comparison;
                let row = (edit.kind, &edit.role, commit_sha, stored_author(author.as_deref()), operation_id, partition_key, target_key);
                changed += tx.write(SET_PENDING_EDIT, row).await?;
            }
            Self::Confirmed(edits) => changed += tx.write(CONFIRM_OPEN_EDITS, (json!(sorted(edits)).to_string(),)).await?,
        }
        if changed > 0 { commit(true) } else { refuse(false) }
    }

    fn outcome_name(is_noted: &bool) -> &'static str {
        if *is_noted { "noted" } else { "unchanged" }
    }
}
