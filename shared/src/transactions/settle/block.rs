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

const BLOCK_RUNNING_BATCH: &str = sql!(
    "/* block.block_running_unfailing_batch */ \
    UPDATE merge_batch SET status = {BatchStatus::Blocked}, code = ?, message = ?, step = '{BatchStep::Blocked}', \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running} AND fail_code IS NULL"
);

const BLOCK_FAILING_BATCH: &str = sql!(
    "/* block.block_failing_batch */ \
    UPDATE merge_batch SET status = {BatchStatus::Blocked}, code = ?, message = ?, step = '{BatchStep::Blocked}', \
        fail_code = NULL, fail_cause = NULL, fail_at = NULL, \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND fail_code IS NOT NULL"
);

impl Guarded for Block {
    const NAME: &'static str = "block";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = SettleOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SettleOutcome> {
        let Some(row) = lock_gate_of(tx, self.batch).await? else { return refuse(SettleOutcome::UnknownBatch) };
        let statement = if is_after_merge(&self.code) && row.fail_code.is_some() { BLOCK_FAILING_BATCH } else { BLOCK_RUNNING_BATCH };
        if tx.write(statement, (&self.code, &self.message, self.batch)).await? == 0 {
            return refuse(SettleOutcome::Preempted { status: row.status });
        }
        let batch = row.after_write();
        tx.emit(&[Effect::on_batch(kind::DISARM_MERGE, &batch), Effect::publish_batch("batch.blocked", &batch, BatchStatus::Blocked)])
            .await?;
        commit(SettleOutcome::Settled)
    }
}
