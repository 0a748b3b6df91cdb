//! What Muster must know to make a batch again: whether it has a withdrawn member, and which batch came before it.

use model::batch_step::BatchStep;
use model::decide::settle::settlement::VALUE_REPLACED;
use model::ids::{BatchId, PartitionKey};
use model::rows::FromRow;
use model::state::{BatchStatus, FailCause};

use crate::error::StoreError;
use crate::read::settle::batch::Batch;
use crate::store::Store;

/// A revoke also withdraws the grant that it overtakes.
const READ_ACTIVE_BATCH: &str = "/* corrections.read_active_batch */ SELECT batch.id, batch.step, EXISTS ( \
        SELECT 1 FROM merge_batch_request claimed FORCE INDEX (idx_batch) \
        STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = claimed.operation_id \
        WHERE claimed.batch_id = batch.id AND request.withdraw_requested_at IS NOT NULL) AS has_withdrawn_member \
    FROM merge_batch batch WHERE batch.partition_key = ? AND batch.active_slot = 1";

const READ_EARLIER_BATCHES: &str = "/* corrections.read_earlier_batches */ \
    SELECT earlier.id, earlier.status, earlier.fail_cause, earlier.code, earlier.mr_iid, \
        TIMESTAMPDIFF(SECOND, earlier.settled_at, CURRENT_TIMESTAMP(6)) AS ended_s, EXISTS ( \
            SELECT 1 FROM merge_batch_member own FORCE INDEX (PRIMARY) \
            STRAIGHT_JOIN merge_batch_member other FORCE INDEX (PRIMARY) ON other.operation_id = own.operation_id \
            WHERE own.batch_id = ? AND other.batch_id = earlier.id) AS shares_member \
    FROM merge_batch earlier FORCE INDEX (idx_partition_created) WHERE earlier.partition_key = ? AND earlier.id < ? \
    ORDER BY earlier.created_at DESC, earlier.id DESC LIMIT 3";

/// The batch that holds the slot of a partition.
#[derive(Debug, FromRow)]
pub struct Active {
    pub id: BatchId,
    pub step: BatchStep,
    pub has_withdrawn_member: bool,
}

#[derive(Debug, FromRow)]
struct Earlier {
    id: BatchId,
    status: BatchStatus,
    fail_cause: Option<FailCause>,
    code: Option<String>,
    mr_iid: Option<u64>,
    ended_s: Option<i64>,
    shares_member: bool,
}

impl Earlier {
    fn was_replaced(&self) -> bool {
        self.code.as_deref() == Some(VALUE_REPLACED)
    }
}

pub async fn active(store: &Store, partition: &PartitionKey) -> Result<Option<Active>, StoreError> {
    store.first(READ_ACTIVE_BATCH, (partition,)).await
}

/// Newest first.
async fn earlier(store: &Store, batch: &Batch) -> Result<Vec<Earlier>, StoreError> {
    store.rows(READ_EARLIER_BATCHES, (batch.id, &batch.partition, batch.id)).await
}

/// If the batch before this one was made again with a newer value: the seconds since its end.
pub async fn seconds_since_replacement(store: &Store, batch: &Batch) -> Result<Option<i64>, StoreError> {
    Ok(earlier(store, batch).await?.into_iter().next().filter(Earlier::was_replaced).and_then(|replaced| replaced.ended_s))
}

/// The failed batch with a merge request whose work this batch continues.
pub async fn predecessor(store: &Store, batch: &Batch) -> Result<Option<BatchId>, StoreError> {
    for (position, one) in earlier(store, batch).await?.iter().enumerate() {
        let has_given_way = one.status == BatchStatus::Failed && one.fail_cause != Some(FailCause::Rejected) && one.mr_iid.is_some();
        if has_given_way && (one.shares_member || position == 0 && one.was_replaced()) {
            return Ok(Some(one.id));
        }
    }
    Ok(None)
}
