//! Locks a batch for a transaction that settles it: the gate first, then the batch.

use model::ids::{BatchId, ClaimToken, PartitionKey};
use model::rows::FromRow;
use model::state::{BatchStatus, FailCause};

use crate::error::StoreError;
use crate::outbox::CausingBatch;
use crate::packet::{COUNT_CHANGED, Statement};
use crate::tx::{Answers, Trip, Tx, outcomes};

/// The columns of a batch that a settling transaction needs.
#[derive(Debug, Clone, FromRow)]
pub struct BatchRow {
    pub id: BatchId,
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
    #[mysql(rename = "claim_token")]
    pub token: ClaimToken,
    pub status: BatchStatus,
    pub fail_cause: Option<FailCause>,
    pub fail_code: Option<String>,
    pub message: Option<String>,
    pub mr_iid: Option<u64>,
    pub mr_url: Option<String>,
    pub settled_by: Option<String>,
    /// The failed batch from which this batch got its suspects.
    pub suspect_of: Option<u64>,
    /// JSON: the members whose files the errors of the pipeline name.
    pub named_requests: Option<String>,
    /// Its pipeline hung, was cancelled or lost its runner.
    pub is_unfinished: bool,
    pub version: u64,
}

impl BatchRow {
    /// The batch after one guarded write of this transaction, which raises its version by one.
    pub fn after_write(&self) -> CausingBatch {
        CausingBatch { id: self.id, partition: self.partition.clone(), token: self.token, version: self.version + 1 }
    }
}

const LOCK_GATE: &str = "/* batch.lock_gate */ \
    SELECT partition_key FROM merge_partition FORCE INDEX (PRIMARY) \
    WHERE partition_key = (SELECT partition_key FROM merge_batch WHERE id = ?) FOR UPDATE";

const FIND_PARTITION: &str = "/* batch.find_partition */ SELECT 1 FROM merge_partition WHERE partition_key = ?";

/// Locks the batch, because `note_progress` does not lock the gate. Without this lock it could raise the version between this read and the
/// write.
const LOCK_BATCH: &str = "/* batch.lock */ \
    SELECT id, partition_key, claim_token, status, fail_cause, fail_code, message, mr_iid, mr_url, settled_by, suspect_of, named_requests, \
        is_unfinished, version \
    FROM merge_batch FORCE INDEX (PRIMARY) WHERE id = ? FOR UPDATE";

/// Begins the transaction, and locks the gate of the batch's partition, and then the batch. Waits for both locks. `None`: there is no such
/// batch.
///
/// The guard in the caller's write still decides. The columns that are read here only give versions and members.
pub async fn lock_gate_of(tx: &mut Tx<'_>, batch: BatchId) -> Result<Option<BatchRow>, StoreError> {
    Ok(lock_gate_and(tx, batch, |_| ()).await?.map(|(row, ..)| row))
}

/// A batch whose gate is locked, after the transaction's guarded write of it.
pub struct Written<R> {
    /// As it was before the write.
    pub row: BatchRow,
    /// Whether the guard held.
    pub is_changed: bool,
    /// The handles of the caller's reads.
    pub reads: R,
    pub answers: Answers,
}

/// Locks as [`lock_gate_of`] does. In the same trip it writes and reads. The last write is the guarded one of the batch.
/// `None`: no such batch.
pub async fn lock_and_write<R>(
    tx: &mut Tx<'_>,
    batch: BatchId,
    writes: impl IntoIterator<Item = Statement>,
    add_reads: impl FnOnce(&mut Trip) -> R,
) -> Result<Option<Written<R>>, StoreError> {
    let add_further = |trip: &mut Trip| {
        for write in writes {
            trip.write(write);
        }
        let changed = trip.read::<i64>(COUNT_CHANGED, ());
        (changed, add_reads(trip))
    };
    let Some((row, (changed, reads), mut answers)) = lock_gate_and(tx, batch, add_further).await? else { return Ok(None) };
    let is_changed = answers.take(changed)? == [1];
    Ok(Some(Written { row, is_changed, reads, answers }))
}

async fn lock_gate_and<R>(
    tx: &mut Tx<'_>,
    batch: BatchId,
    add_further: impl FnOnce(&mut Trip) -> R,
) -> Result<Option<(BatchRow, R, Answers)>, StoreError> {
    let mut trip = Trip::default();
    let gate = trip.read(LOCK_GATE, (batch,));
    let row = trip.read::<BatchRow>(LOCK_BATCH, (batch,));
    let further = add_further(&mut trip);
    let mut answers = tx.together(trip).await?;

    let Some(row) = answers.take(row)?.pop() else { return Ok(None) };
    if !answers.exists(gate)? {
        if tx.exists(FIND_PARTITION, (&row.partition,)).await? {
            return Ok(None); // The claim of the batch was committed after the gate was looked for.
        }
        return Err(StoreError::corrupt(format!("batch {batch} belongs to the partition {}, which does not exist", row.partition)));
    }
    Ok(Some((row, further, answers)))
}

outcomes! {
    /// Outcome of a transaction that ends or blocks a batch.
    pub enum SettleOutcome {
        /// This call changed the state.
        Settled = "settled",
        /// Another process changed the state first, to this status.
        Preempted { status: BatchStatus } = "preempted",
        UnknownBatch = "unknown_batch",
    }
}

impl SettleOutcome {
    /// Outcome if the guard did not hold. A transaction that was resumed after an unanswered COMMIT may find its own signature: then its
    /// first attempt took effect.
    pub fn guard_lost(row: &BatchRow, resumed: bool, by: &str) -> Self {
        if resumed && row.settled_by.as_deref() == Some(by) { Self::Settled } else { Self::Preempted { status: row.status } }
    }
}
