//! Sets a BLOCKED batch to RUNNING. Its attempts count from 0 again, and its merge request is opened and armed again.
//!
//! Guard: the batch is BLOCKED and it is not failing. Refusals: `Preempted`, `UnknownBatch`.
//! Locks: gate, batch, waiting rows, outbox.

use model::ids::BatchId;

use crate::outbox::{Effect, kind};
use crate::sql::sql;
use crate::transactions::settle::batch_row::{SettleOutcome, lock_gate_of};
use crate::tx::{Begin, Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub struct Unblock {
    pub batch: BatchId,
}

const UNBLOCK_BLOCKED_BATCH: &str = sql!(
    "/* unblock.run_blocked_unfailing_batch */ \
    UPDATE merge_batch SET status = {BatchStatus::Running}, code = NULL, message = NULL, step = '{BatchStep::Unblocked}', \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), runs_since = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Blocked} AND fail_code IS NULL"
);

const READ_CLAIMED_ROWS: &str = "/* unblock.read_claimed_rows */ SELECT id FROM merge_batch_request WHERE batch_id = ? ORDER BY id";

const FORGIVE_CLAIMED_ROWS: &str = "/* unblock.forgive_claimed_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id \
    SET r.infra_attempts = 0, r.version = r.version + 1 WHERE r.batch_id = ?";

impl Guarded for Unblock {
    const NAME: &'static str = "unblock";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = SettleOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SettleOutcome> {
        let Some(row) = lock_gate_of(tx, self.batch).await? else { return refuse(SettleOutcome::UnknownBatch) };
        if tx.write(UNBLOCK_BLOCKED_BATCH, (self.batch,)).await? == 0 {
            return refuse(SettleOutcome::Preempted { status: row.status });
        }
        let batch = row.after_write();
        let rows = tx.rows::<u64>(READ_CLAIMED_ROWS, (self.batch,)).await?;
        tx.write_exactly(rows.len(), FORGIVE_CLAIMED_ROWS, (serde_json::json!(rows).to_string(), self.batch)).await?;
        tx.emit(&[Effect::on_batch(kind::OPEN_MERGE_REQUEST, &batch), Effect::on_batch(kind::ARM_MERGE, &batch)]).await?;
        commit(SettleOutcome::Settled)
    }
}
