//! First trip of a transaction that ends a batch. It locks and writes the batch, and reads everything that decides how its members end.

use model::ids::BatchId;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::packet::Statement;
use crate::read::siblings::shares_branch;
use crate::transactions::settle::batch_row::{BatchRow, SettleOutcome, lock_and_write};
use crate::transactions::settle::members::{self, Member};
use crate::tx::{Trip, Tx};

/// MariaDB may read all waiting requests for an EXISTS, but not for a LIMIT.
const READ_PARTITION: &str = concat!(
    "/* settling.read_partition */ \
    SELECT p.content_attempts, \
        (SELECT 1 FROM merge_batch_request r FORCE INDEX (idx_waiting_rank) \
            WHERE r.partition_key = p.partition_key AND r.batch_id IS NULL LIMIT 1) IS NOT NULL \
        OR (SELECT 1 FROM place_mark mark FORCE INDEX (idx_may_return) \
            WHERE mark.may_return = 1 AND mark.partition_key = p.partition_key LIMIT 1) IS NOT NULL AS requests_wait, \
        (SELECT 1 FROM merge_batch_request r FORCE INDEX (idx_suspects_rank) \
            WHERE r.partition_key = p.partition_key AND r.batch_id IS NULL AND r.suspect_of IS NOT NULL LIMIT 1) IS NOT NULL AS suspects_wait, \
        EXISTS (SELECT 1 FROM merge_partition sibling WHERE sibling.partition_key <> p.partition_key AND ",
    shares_branch!("p"),
    ") AS has_siblings FROM merge_batch b JOIN merge_partition p ON p.partition_key = b.partition_key WHERE b.id = ?"
);

/// The partition of a batch. The batch's own members do not wait.
#[derive(Debug, Clone, Copy, FromRow)]
pub struct Partition {
    /// Most batches that fail by their content before a member is tried alone.
    pub content_attempts: u64,
    /// Requests wait, or replaced values may return.
    pub requests_wait: bool,
    pub suspects_wait: bool,
    /// Other partitions share its branch, and may wait for their turn.
    pub has_siblings: bool,
}

/// A batch after the write that ends it. Its members are still claimed.
pub struct Settling {
    /// As it was before the write.
    pub row: BatchRow,
    pub members: Vec<Member>,
    pub partition: Partition,
}

/// Ends the batch by this guarded write. The error is the outcome of a transaction that has lost its guard. `by` is what the write stores as
/// `settled_by`.
pub async fn begin(tx: &mut Tx<'_>, batch: BatchId, write: Statement, by: &str) -> Result<Result<Settling, SettleOutcome>, StoreError> {
    let reads = |trip: &mut Trip| (members::read(trip, batch), trip.read::<Partition>(READ_PARTITION, (batch,)));
    let Some(mut written) = lock_and_write(tx, batch, [write], reads).await? else { return Ok(Err(SettleOutcome::UnknownBatch)) };
    if !written.is_changed {
        return Ok(Err(SettleOutcome::guard_lost(&written.row, tx.is_resumed(), by)));
    }

    let (members, partition) = written.reads;
    let members = written.answers.take(members)?;
    let partition = written.answers.take(partition)?.pop();
    let partition = partition.ok_or_else(|| StoreError::corrupt(format!("the partition {} does not exist", written.row.partition)))?;
    Ok(Ok(Settling { row: written.row, members, partition }))
}
