//! What a partition still has when an operator removes it.

use api::ops::partitions::LostEnd;
use model::ids::{BatchId, OperationId, PartitionKey};
use model::moment::Moment;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// A FAILED request has not ended: it can be tried again.
pub(crate) const LIST_OPEN_REQUESTS: &str = sql!(
    "/* removal.list_open_requests */ SELECT operation_id FROM operation FORCE INDEX (idx_status_operation) \
    WHERE status IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}, {OperationStatus::Failed}) AND partition_key = ?"
);

const READ_ACTIVE_BATCH: &str = "/* removal.read_active_batch */ SELECT id FROM merge_batch WHERE partition_key = ? AND active_slot = 1";

const LIST_ACCESSES: &str = sql!(
    "/* removal.list_accesses */ SELECT binding.subject_id, binding.target_key, binding.expires_at, binding.status <> {AccessStatus::Active} \
    FROM target FORCE INDEX (idx_partition) \
    STRAIGHT_JOIN binding FORCE INDEX (idx_target_status) ON binding.target_key = target.target_key \
    STRAIGHT_JOIN operation newest FORCE INDEX (PRIMARY) ON newest.operation_id = binding.operation_id \
    WHERE target.partition_key = ? AND binding.status IN ({AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed}) \
        AND (binding.status = {AccessStatus::Active} OR newest.action = {Action::Revoke})"
);

const LIST_UNCLOSED_MERGE_REQUESTS: &str = "/* removal.list_unclosed_merge_requests */ \
    SELECT DISTINCT batch.mr_url FROM outbox effect FORCE INDEX (idx_due) \
    STRAIGHT_JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = effect.batch_id \
    WHERE effect.delivered_at IS NULL AND effect.partition_key = ? AND effect.kind = 'withdraw_merge_request' \
        AND batch.mr_url IS NOT NULL AND batch.merge_sha IS NULL";

pub async fn open_requests(store: &Store, partition: &PartitionKey) -> Result<Vec<OperationId>, StoreError> {
    store.rows(LIST_OPEN_REQUESTS, (partition,)).await
}

pub async fn active_batch(store: &Store, partition: &PartitionKey) -> Result<Option<BatchId>, StoreError> {
    Ok(store.first::<u64>(READ_ACTIVE_BATCH, (partition,)).await?.map(BatchId))
}

/// The number of accesses in force, and those that have an end or an open revoke. The revokes come first, then the nearest ends.
pub async fn accesses(store: &Store, partition: &PartitionKey) -> Result<(usize, Vec<LostEnd>), StoreError> {
    let all = store.rows::<(String, String, Option<Moment>, bool)>(LIST_ACCESSES, (partition,)).await?;
    let count = all.len();
    let mut ends = Vec::new();
    for (subject_id, target_key, end, is_being_revoked) in all {
        if is_being_revoked || end.is_some() {
            let expires_at = if is_being_revoked { None } else { end.map(Moment::to_rfc3339) };
            ends.push(LostEnd { expires_at, subject_id, target_key });
        }
    }
    ends.sort();
    Ok((count, ends))
}

/// The addresses of the merge requests that Muster has tried to close in vain.
pub async fn unclosed_merge_requests(store: &Store, partition: &PartitionKey) -> Result<Vec<String>, StoreError> {
    store.rows(LIST_UNCLOSED_MERGE_REQUESTS, (partition,)).await
}
