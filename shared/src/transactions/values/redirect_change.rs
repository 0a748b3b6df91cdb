//! Gives a change the new paths of its files, because they have moved while it waited.
//!
//! Guards: its batch is RUNNING without a start, the request is in that batch, and its marks still have the old paths.
//! Refusals: `Preempted`. Locks, in house order: batch, marks, contents, paths, members.

use std::collections::BTreeMap;

use model::ids::{BatchId, OperationId, PartitionKey};
use model::request::Change;
use serde_json::json;

use crate::sql::sql;
use crate::tx::{Guarded, Inserted, Tx, TxResult, commit, outcomes, refuse, rerun};

#[derive(Debug, Clone)]
pub struct RedirectChange {
    pub batch: BatchId,
    pub operation: OperationId,
    /// The new paths, by the old ones.
    pub paths: BTreeMap<String, String>,
    /// With the new paths.
    pub change: Change,
    /// Up to this commit, no commit of others has changed its keys in these files.
    pub head_sha: String,
    /// Another partition of the branch that has all new paths. The request goes there when its batch ends.
    pub next_partition: Option<PartitionKey>,
}

outcomes! {
    pub enum RedirectChangeOutcome {
        Redirected = "redirected",
        Preempted = "preempted",
    }
}

const LOCK_UNRENDERED_BATCH: &str = sql!(
    "/* redirect_change.lock_unrendered_batch */ \
    SELECT 1 FROM merge_batch WHERE id = ? AND status = {BatchStatus::Running} AND start_sha IS NULL FOR UPDATE"
);

const FIND_MARK_OF_MEMBER: &str = sql!(
    "/* redirect_change.find_mark_of_member */ SELECT 1 FROM place_mark mark FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = mark.operation_id \
    WHERE mark.operation_id = ? AND mark.path = ? AND request.batch_id = ? AND request.status = {OperationStatus::InBatch}"
);

const READ_NEXT_POSITION: &str = "/* redirect_change.read_next_position */ \
    SELECT CAST(COALESCE(MAX(position) + 1, 0) AS UNSIGNED) FROM place_mark FORCE INDEX (uk_mark_position) WHERE path = ?";

const MOVE_MARK: &str = "/* redirect_change.move_mark */ \
    UPDATE place_mark SET path = ?, partition_key = COALESCE(?, partition_key), position = ?, head_sha = ?, version = version + 1 \
    WHERE operation_id = ? AND path = ?";

const STORE_CONTENT: &str = "/* redirect_change.store_content */ UPDATE operation_content SET content = ? WHERE operation_id = ?";

const MOVE_PATH: &str = "/* redirect_change.move_path */ \
    UPDATE request_path SET path = ?, partition_key = COALESCE(?, partition_key) WHERE operation_id = ? AND path = ?";

/// No round renders a batch with a member that has `renames`.
const NOTE_LEAVING_MEMBER: &str = "/* redirect_change.note_leaving_member */ \
    UPDATE merge_batch_member SET renames = '[]', next_partition = ? WHERE batch_id = ? AND operation_id = ?";

impl Guarded for RedirectChange {
    const NAME: &'static str = "redirect_change";
    type Outcome = RedirectChangeOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RedirectChangeOutcome> {
        let Self { batch, operation, paths, change, head_sha, next_partition } = self;
        if !tx.exists(LOCK_UNRENDERED_BATCH, (*batch,)).await? {
            return refuse(RedirectChangeOutcome::Preempted);
        }

        for (old, new) in paths {
            if !tx.exists(FIND_MARK_OF_MEMBER, (operation, old, *batch)).await? {
                return refuse(RedirectChangeOutcome::Preempted);
            }
            let position = tx.first::<u64>(READ_NEXT_POSITION, (new,)).await?.unwrap_or(0);
            if let Inserted::Duplicate(_) =
                tx.insert_new(MOVE_MARK, (new, next_partition.as_ref(), position, head_sha, operation, old)).await?
            {
                return rerun(RedirectChangeOutcome::Preempted);
            }
        }

        tx.write(STORE_CONTENT, (json!(change).to_string(), operation)).await?;
        for (old, new) in paths {
            tx.write(MOVE_PATH, (new, next_partition.as_ref(), operation, old)).await?;
        }
        if let Some(partition) = next_partition {
            tx.write(NOTE_LEAVING_MEMBER, (partition, *batch, operation)).await?;
        }
        commit(RedirectChangeOutcome::Redirected)
    }
}
