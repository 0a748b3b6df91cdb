//! Stores what the readers of a target branch tell each other. The position stays where it is.
//!
//! Guards: see [`BranchNote`]. Outcome: whether the guard held. Lock: position.

use crate::tx::{Guarded, Inserted, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub enum BranchNote {
    /// Creates the row, unless it exists.
    Followed,
    /// This process reads the head for all new changes, unless another one does. The lease only saves calls; no result depends on it.
    Leased,
    Released,
    /// A read has got the head, and has then failed. Reads that began with the same count are counted once.
    Failed {
        read_failures: u32,
    },
    /// A read has ended with this error of the forge, which is not the stored one. The time of the first error stays.
    Behind {
        error: String,
    },
}

#[derive(Debug, Clone)]
pub struct NoteBranch {
    pub project: String,
    pub branch: String,
    pub note: BranchNote,
}

const INSERT_UNKNOWN_BRANCH: &str =
    "/* note_branch.insert_unknown_branch */ INSERT INTO branch_position (project, target_branch) VALUES (?, ?)";

/// The lease is as long as the time limit of one call.
const LEASE_FREE_BRANCH: &str = "/* note_branch.lease_free_branch */ \
    UPDATE branch_position SET leased_until = CURRENT_TIMESTAMP(6) + INTERVAL 15 SECOND, version = version + 1 \
    WHERE project = ? AND target_branch = ? AND (leased_until IS NULL OR leased_until <= CURRENT_TIMESTAMP(6))";

const RELEASE_BRANCH: &str = "/* note_branch.release_branch */ \
    UPDATE branch_position SET leased_until = NULL, version = version + 1 WHERE project = ? AND target_branch = ?";

const RAISE_READ_FAILURES: &str = "/* note_branch.raise_read_failures */ \
    UPDATE branch_position SET failures = failures + 1, version = version + 1 WHERE project = ? AND target_branch = ? AND failures = ?";

const STORE_NEW_ERROR: &str = "/* note_branch.store_new_error */ \
    UPDATE branch_position SET failing_since = COALESCE(failing_since, CURRENT_TIMESTAMP(6)), last_error = LEFT(?, 500), version = version + 1 \
    WHERE project = ? AND target_branch = ? AND NOT last_error <=> LEFT(?, 500)";

impl Guarded for NoteBranch {
    const NAME: &'static str = "note_branch";
    type Outcome = bool;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<bool> {
        let Self { project, branch, note } = self;
        let is_noted = match note {
            BranchNote::Followed => matches!(tx.insert_new(INSERT_UNKNOWN_BRANCH, (project, branch)).await?, Inserted::New(_)),
            BranchNote::Leased => tx.write(LEASE_FREE_BRANCH, (project, branch)).await? == 1,
            BranchNote::Released => tx.write(RELEASE_BRANCH, (project, branch)).await? == 1,
            BranchNote::Failed { read_failures } => tx.write(RAISE_READ_FAILURES, (project, branch, read_failures)).await? == 1,
            BranchNote::Behind { error } => tx.write(STORE_NEW_ERROR, (error, project, branch, error)).await? == 1,
        };
        if is_noted { commit(true) } else { refuse(false) }
    }

    fn outcome_name(is_noted: &bool) -> &'static str {
        if *is_noted { "noted" } else { "unchanged" }
    }
}
