//! Blocks a batch until an operator decides about it: it keeps its members and its slot, and auto-merge is cancelled.
//!
//! Guard: the batch is RUNNING and it is not failing. Or it is failing, but the code says that it was merged, so it cannot be withdrawn.
//! Refusals: `Preempted`, `UnknownBatch`. Locks: gate, batch, outbox.

use model::decide::settle::settlement::is_after_merge;
use model::ids::BatchId;
use model::state::BatchStatus;

use crate::outbox::{Effect, kind};
use crate::sql::sql;
use crate::transactions::settle::batch_row::{SettleOutcome, lock_gate_of};
use crate::tx::{Begin, Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub struct Block {
    pub batch: BatchId,
    pub code: String,
    /// Text for the operator, at most 1,024 characters.
    pub message: String,
}

/// The last parameter says whether the batch was merged.
const BLOCK_BATCH: &str = sql!(
    "/* block.block_running_or_merged_batch */ \
    UPDATE merge_batch SET status = {BatchStatus::Blocked}, code = ?, message = ?, step = '{BatchStep::Blocked}', \
        fail_code = NULL, fail_cause = NULL, fail_at = NULL, \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? \
        AND IF(fail_code IS NULL, status = {BatchStatus::Running}, ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked}))"
);

impl Guarded for Block {
    const NAME: &'static str = "block";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = SettleOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SettleOutcome> {
        let Some(row) = lock_gate_of(tx, self.batch).await? else { return refuse(SettleOutcome::UnknownBatch) };
        if tx.write(BLOCK_BATCH, (&self.code, &self.message, self.batch, is_after_merge(&self.code))).await? == 0 {
            return refuse(SettleOutcome::Preempted { status: row.status });
        }
        let batch = row.after_write();
        tx.emit(&[Effect::on_batch(kind::DISARM_MERGE, &batch), Effect::publish_batch("batch.blocked", &batch, BatchStatus::Blocked)])
            .await?;
        commit(SettleOutcome::Settled)
    }
}
