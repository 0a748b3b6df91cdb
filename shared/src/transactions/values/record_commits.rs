//! Adds what commits of others have done to the history of values.
//!
//! Guards: the branch has the position read, and nobody has recorded another commit in these files since the read.
//! Refusals: `PositionMoved`, `Preempted`. Locks, in house order: position, values.

use std::collections::BTreeSet;

use model::decide::values::Kept;
use model::ids::BatchId;
use model::moment::Moment;
use serde_json::{Value, json};

use crate::packet::CHUNK;
use crate::read::values::current::{CurrentRow, RowId};
use crate::sql::sql;
use crate::transactions::outdated_values;
use crate::tx::{Guarded, Inserted, Tx, TxResult, commit, outcomes, refuse, rerun};

#[derive(Debug, Clone)]
pub struct RecordCommits {
    pub project: String,
    pub branch: String,
    pub read_head: Option<String>,
    /// The rows of these files that were not outdated at the read.
    pub read_rows: BTreeSet<RowId>,
    /// For each file, the oldest first.
    pub commits: Vec<FileCommit>,
    /// When Muster saw them on the branch. `None`: now.
    pub seen_at: Option<Moment>,
}

/// What one commit has done to one file.
#[derive(Debug, Clone)]
pub struct FileCommit {
    pub path: String,
    pub sha: String,
    pub author: Option<String>,
    /// The last batch that has changed the file before.
    pub after: BatchId,
    pub keys: Vec<ChangedKey>,
}

#[derive(Debug, Clone)]
pub struct ChangedKey {
    /// An earlier row of the key. The new row takes its name, its place, its partition and its target.
    pub earlier: RowId,
    pub old_sha: Option<String>,
    pub old: Kept,
    pub new: Kept,
    /// Only in a commit of Muster that the database had lost.
    pub is_hold: bool,
}

outcomes! {
    pub enum RecordCommitsOutcome {
        Recorded = "recorded",
        PositionMoved = "position_moved",
        Preempted = "preempted",
    }
}

pub(super) const LOCK_READ_POSITION: &str = "/* record_commits.lock_read_position */ \
    SELECT 1 FROM branch_position WHERE project = ? AND target_branch = ? AND head_sha <=> ? FOR UPDATE";

const READ_LAST_ENTRY: &str = "/* record_commits.read_last_entry */ \
    SELECT CAST(SUBSTRING_INDEX(operation_id, '-', -1) AS UNSIGNED) FROM value_change FORCE INDEX (PRIMARY) \
    WHERE batch_id = ? AND operation_id > 'outside' ORDER BY operation_id DESC LIMIT 1";

const INSERT_VALUES: &str = sql!(
    "/* record_commits.insert_values */ \
    INSERT INTO value_change (batch_id, operation_id, number, path, partition_key, target_key, key_name, place, left_on, old_value, new_value, \
        is_hold, old_sha, commit_sha, author, seen_at) \
    SELECT ?, ?, listed.number, earlier.path, earlier.partition_key, earlier.target_key, earlier.key_name, earlier.place, earlier.left_on, \
        NULLIF(listed.old_value, 'null'), NULLIF(listed.new_value, 'null'), listed.is_hold, NULLIF(listed.old_sha, ''), ?, LEFT(?, 200), \
        COALESCE(CAST(? AS DATETIME(6)), CURRENT_TIMESTAMP(6)) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (number INT UNSIGNED PATH '$.number', batch_id BIGINT UNSIGNED PATH '$.batch', \
        operation_id {UUID} PATH '$.id', earlier_number INT UNSIGNED PATH '$.earlier_number', old_sha {KEY} PATH '$.old_sha', \
        is_hold TINYINT PATH '$.is_hold', \
        old_value TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.old', \
        new_value TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.new')) AS listed \
    STRAIGHT_JOIN value_change earlier FORCE INDEX (PRIMARY) \
        ON earlier.batch_id = listed.batch_id AND earlier.operation_id = listed.operation_id AND earlier.number = listed.earlier_number"
);

impl Guarded for RecordCommits {
    const NAME: &'static str = "record_commits";
    type Outcome = RecordCommitsOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RecordCommitsOutcome> {
        if !tx.exists(LOCK_READ_POSITION, (&self.project, &self.branch, &self.read_head)).await? {
            return refuse(RecordCommitsOutcome::PositionMoved);
        }
        let paths = self.commits.iter().map(|one| one.path.as_str()).collect();
        let current = outdated_values::read_current(tx, &paths).await?;
        if let Some(outcome) = self.recorded_meanwhile(&current) {
            return refuse(outcome);
        }
        outdated_values::mark(tx, &current).await?;
        for FileCommit { sha, author, after, keys, .. } in &self.commits {
            let last = tx.first::<u64>(READ_LAST_ENTRY, (*after,)).await?.unwrap_or(0);
            let entry = format!("outside-{:010}", last + 1);
            let rows: Vec<Value> = keys.iter().enumerate().map(|(number, key)| row_of(number, key)).collect();
            for chunk in rows.chunks(CHUNK) {
                // All branches share the counter of the batch 0.
                if let Inserted::Duplicate(_) =
                    tx.insert_new(INSERT_VALUES, (*after, &entry, sha, author, self.seen_at, json!(chunk).to_string())).await?
                {
                    return rerun(RecordCommitsOutcome::Preempted);
                }
            }
        }
        commit(RecordCommitsOutcome::Recorded)
    }
}

impl RecordCommits {
    /// `Recorded`: another reader has stored the same commits, or our own COMMIT had no answer.
    fn recorded_meanwhile(&self, current: &[CurrentRow]) -> Option<RecordCommitsOutcome> {
        let new = current.iter().filter(|row| !self.read_rows.contains(&row.id()));
        let new: BTreeSet<(&String, &String)> = new.filter_map(|row| Some((&row.path, row.commit_sha.as_ref()?))).collect();
        if new.is_empty() {
            return None;
        }
        let has_all = self.commits.iter().all(|one| new.contains(&(&one.path, &one.sha)));
        Some(if has_all { RecordCommitsOutcome::Recorded } else { RecordCommitsOutcome::Preempted })
    }
}

fn row_of(number: usize, key: &ChangedKey) -> Value {
    let (batch, id, earlier_number) = &key.earlier;
    json!({
        "number": number, "batch": batch.0, "id": id, "earlier_number": earlier_number,
        "old_sha": key.old_sha.as_deref().unwrap_or_default(), "is_hold": u8::from(key.is_hold),
        "old": json!(key.old).to_string(), "new": json!(key.new).to_string(),
    })
}
