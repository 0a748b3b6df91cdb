//! The members of a batch that waits for a red target branch, and the requests behind it.

use model::ids::OperationId;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::read::settle::batch::Batch;
use crate::store::Store;

#[derive(Debug, FromRow)]
pub struct Queued {
    pub operation_id: OperationId,
    /// It failed in an earlier batch while the target branch was red.
    pub failed_on_red: bool,
    /// It was admitted after the batch was claimed.
    pub is_new: bool,
}

const LIST_MEMBERS: &str = "/* red_target.list_members */ \
    SELECT operation_id, failed_on_red, 0 AS is_new \
    FROM merge_batch_request FORCE INDEX (idx_batch) WHERE batch_id = ?";

const LIST_LAST_WAITING: &str = "/* red_target.list_last_waiting */ \
    SELECT operation_id, failed_on_red, \
        COALESCE(admitted_at, created_at) >= (SELECT batch.created_at FROM merge_batch batch WHERE batch.id = ?) AS is_new \
    FROM merge_batch_request FORCE INDEX (idx_waiting_rank) WHERE partition_key = ? AND batch_id IS NULL \
    ORDER BY rank_at DESC, id DESC LIMIT 500";

pub async fn members(store: &Store, batch: &Batch) -> Result<Vec<Queued>, StoreError> {
    store.rows(LIST_MEMBERS, (batch.id,)).await
}

pub async fn waiting(store: &Store, batch: &Batch) -> Result<Vec<Queued>, StoreError> {
    store.rows(LIST_LAST_WAITING, (batch.id, &batch.partition)).await
}
