//! Lists settled batches with a result that can be compared with Git, newest first.

use model::ids::BatchId;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// A batch that was rendered, has ended, and has no effect left to perform.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Landed {
    pub batch: BatchId,
    /// It SUCCEEDED by a merge, or was merged late, so its commit must be on the target branch. Otherwise it must not be there.
    pub on_target: bool,
}

/// Reads by PRIMARY from the newest batch down, so the length of the history does not matter. Leaves out batches without a commit, because
/// their changes were already on the branch. Leaves out FAILED batches with a due effect: before their branch is deleted, Muster asks Git
/// once more, and may find a late merge. Leaves out the batches from before the removal of their partition.
const LIST_LANDED_BATCHES: &str = sql!(
    "/* landed.list_landed_batches */ \
    SELECT b.id, b.status = {BatchStatus::Succeeded} OR b.late_merged_at IS NOT NULL FROM merge_batch b FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = b.partition_key \
        AND (settings.removed_at IS NULL OR b.created_at > settings.removed_at) \
    WHERE b.id < ? AND b.status IN ({BatchStatus::Succeeded}, {BatchStatus::Failed}) AND b.start_sha IS NOT NULL \
        AND b.head_sha IS NOT NULL AND NOT (b.code <=> 'already_applied') \
      AND (b.status = {BatchStatus::Succeeded} OR NOT EXISTS (SELECT 1 FROM outbox e FORCE INDEX (idx_batch) \
          WHERE e.batch_id = b.id AND e.delivered_at IS NULL AND e.given_up_at IS NULL)) \
    ORDER BY b.id DESC LIMIT ?"
);

/// At most `limit` batches before `before`.
pub async fn landed(store: &Store, before: Option<BatchId>, limit: u32) -> Result<Vec<Landed>, StoreError> {
    let before = before.map_or(i64::MAX as u64, |batch| batch.0);
    let rows = store.rows::<(u64, bool)>(LIST_LANDED_BATCHES, (before, limit)).await?;
    Ok(rows.into_iter().map(|(id, on_target)| Landed { batch: BatchId(id), on_target }).collect())
}
