//! Moves the position of a target branch to a head, or confirms it. Stores the new commits, and the work that they leave.
//!
//! Guard: the position has not moved since it was read. Outcome: whether that is so. Locks: position, commits, heads, unread work.

use std::collections::BTreeMap;

use model::ids::BatchId;
use model::moment::{Moment, Span};
use serde_json::{Value, json};

use super::note_work;
use crate::error::StoreError;
use crate::read::sweep::branches::KEPT_COMMITS;
use crate::read::sweep::unread::Work;
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone, Default)]
pub struct AdvanceBranch {
    pub project: String,
    pub branch: String,
    /// `last_number` of the position that was read.
    pub read_number: u64,
    pub head_sha: String,
    /// Just before the forge was asked for the head.
    pub read_at: Moment,
    /// The new commits with their parents, the head first. Empty only if the branch has not moved.
    pub commits: Vec<(String, Vec<String>)>,
    /// The batches that some of them bring, by the id of the commit.
    pub batches: BTreeMap<String, BatchId>,
    /// They follow the stored commits without a gap.
    pub is_complete: bool,
    pub has_skipped: bool,
    pub is_sweep: bool,
    /// Batches that the database has lost follow this commit.
    pub lost_after: Option<String>,
    pub work: Vec<Work>,
}

/// An UPDATE assigns from left to right, so `covered_skip_at` gets the new `skipped_at`. Otherwise 0.7.0 reads all files again.
const MOVE_READ_POSITION: &str = "/* advance_branch.move_read_position */ \
    UPDATE branch_position SET head_sha = ?, last_number = ?, read_at = ?, failures = 0, swept_at = COALESCE(?, swept_at), \
        skipped_at = IF(?, CURRENT_TIMESTAMP(6), skipped_at), covered_skip_at = skipped_at, lost_after = COALESCE(?, lost_after), \
        failing_since = NULL, last_error = NULL, version = version + 1 \
    WHERE project = ? AND target_branch = ? AND last_number = ?";

const INSERT_COMMITS: &str = "/* advance_branch.insert_commits */ \
    INSERT INTO branch_commit (project, target_branch, number, commit_sha, parents, batch_id) \
    SELECT ?, ?, listed.number, listed.commit_sha, listed.parents, NULLIF(listed.batch_id, 0) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (number BIGINT UNSIGNED PATH '$.number', commit_sha VARCHAR(64) CHARACTER SET ascii PATH '$.id', \
        parents TEXT CHARACTER SET ascii PATH '$.parents', batch_id BIGINT UNSIGNED PATH '$.batch')) AS listed";

const READ_EARLIER_HEAD: &str =
    "/* advance_branch.read_earlier_head */ SELECT head_sha, read_at FROM branch_position WHERE project = ? AND target_branch = ?";

const INSERT_HEAD: &str = "/* advance_branch.insert_head */ \
    INSERT INTO branch_head (project, target_branch, head_sha, at, earlier_sha, earlier_at, is_unwatched) VALUES (?, ?, ?, ?, ?, ?, ?)";

/// A running Muster reads each branch about once a minute.
const UNWATCHED_AFTER: Span = Span(5 * 60);

const DELETE_OLD_COMMITS: &str =
    "/* advance_branch.delete_old_commits */ DELETE FROM branch_commit WHERE project = ? AND target_branch = ? AND number <= ?";

impl AdvanceBranch {
    /// `earlier`: the head and the time of the position before.
    async fn record_head(&self, tx: &mut Tx<'_>, earlier: Option<(Option<String>, Moment)>) -> Result<(), StoreError> {
        let (earlier_sha, earlier_at) = earlier.and_then(|(head, at)| Some((head?, at))).unzip();
        // Another reader may have begun later, and still got the earlier head.
        let at = earlier_at.map_or(self.read_at, |earlier| self.read_at.max(earlier.plus_us(1)));
        let is_unwatched = earlier_at.is_some_and(|earlier| self.lost_after.is_some() || earlier.plus(UNWATCHED_AFTER) < at);
        tx.write(INSERT_HEAD, (&self.project, &self.branch, &self.head_sha, at, earlier_sha, earlier_at, is_unwatched)).await.map(drop)
    }
}

impl Guarded for AdvanceBranch {
    const NAME: &'static str = "advance_branch";
    type Outcome = bool;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<bool> {
        let Self { project, branch, read_number, head_sha, read_at, has_skipped, lost_after, .. } = self;
        let last_number = read_number + self.commits.len() as u64;
        let swept_at = self.is_sweep.then_some(*read_at);
        let earlier = if self.commits.is_empty() { None } else { tx.first(READ_EARLIER_HEAD, (project, branch)).await? };
        let row = (head_sha, last_number, *read_at, swept_at, has_skipped, lost_after, project, branch, read_number);
        if tx.write(MOVE_READ_POSITION, row).await? == 0 {
            return refuse(false);
        }
        if !self.commits.is_empty() {
            let last_deleted = if self.is_complete { last_number.saturating_sub(KEPT_COMMITS) } else { *read_number };
            tx.write(DELETE_OLD_COMMITS, (project, branch, last_deleted)).await?;
            let numbered = self.commits.iter().rev().zip(read_number + 1..);
            let row = |((id, parents), number): (&(String, Vec<String>), u64)| {
                let batch = self.batches.get(id).map_or(0, |batch| batch.0);
                json!({ "number": number, "id": id, "parents": parents.join(" "), "batch": batch })
            };
            let listed: Value = numbered.map(row).collect();
            tx.write_exactly(self.commits.len(), INSERT_COMMITS, (project, branch, listed.to_string())).await?;
            self.record_head(tx, earlier).await?;
        }
        note_work::insert(tx, project, branch, &self.work).await?;
        commit(true)
    }

    fn outcome_name(has_advanced: &bool) -> &'static str {
        if *has_advanced { "advanced" } else { "read_is_old" }
    }
}
