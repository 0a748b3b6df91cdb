//! Ends an active batch as FAILED by an operator's order, if forge and Git contradict each other or do not answer.
//!
//! In all other cases `begin_fail` and `fail` end a batch, after Git was asked. Here an operator has checked that the batch is not on the
//! target branch. If it merges nevertheless, it is reconciled as a late merge.
//!
//! Guard: the batch is RUNNING or BLOCKED, failing or not, at the version that the operator was shown. No merge of it is uncertain.
//! Refusals: `Preempted`, `UnknownBatch`.
//! Locks, in house order: gate, batch, waiting rows, operations, bindings, histories, outbox, targets.

use model::decide::settle::settlement::MERGE_UNCERTAIN_S;
use model::ids::BatchId;
use model::state::FailCause;

use crate::outbox::Effect;
use crate::sql::sql;
use crate::transactions::settle::batch_row::SettleOutcome;
use crate::transactions::settle::fail::{Reason, end_members};
use crate::transactions::settle::settling;
use crate::tx::{Begin, Guarded, Tx, TxResult, refuse};

#[derive(Debug, Clone)]
pub struct FailAsOrdered {
    pub batch: BatchId,
    /// Version of the batch when the forge was asked.
    pub version: u64,
    /// Unique to this command, so that it recognises its own write after an unanswered COMMIT.
    pub by: String,
    /// Decides how the members end, also if the batch was already failing for another cause.
    pub cause: FailCause,
    /// Stable word, such as `aborted`.
    pub code: String,
    /// Text for the operator, at most 1,024 characters.
    pub message: String,
}

const FAIL_ACTIVE_BATCH_OF_VERSION: &str = sql!(
    "/* fail_as_ordered.fail_active_batch_of_version */ \
    UPDATE merge_batch SET status = {BatchStatus::Failed}, code = ?, fail_code = ?, fail_cause = ?, message = ?, \
        fail_at = COALESCE(fail_at, CURRENT_TIMESTAMP(6)), settled_at = CURRENT_TIMESTAMP(6), settled_by = ?, \
        step = '{BatchStep::Failed}', \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND version = ? \
      AND (merge_attempt_at IS NULL OR merge_attempt_at <= CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND)"
);

impl Guarded for FailAsOrdered {
    const NAME: &'static str = "fail_as_ordered";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = SettleOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SettleOutcome> {
        let columns = (&self.code, &self.code, self.cause, &self.message, &self.by, self.batch, self.version, MERGE_UNCERTAIN_S);
        let settling = match settling::begin(tx, self.batch, (FAIL_ACTIVE_BATCH_OF_VERSION, columns.into()), &self.by).await? {
            Ok(settling) => settling,
            Err(outcome) => return refuse(outcome),
        };
        let reason = Reason { cause: self.cause, code: Some(self.code.clone()), evidence: Some(self.message.clone()) };
        // If its merge request is open nevertheless, it is withdrawn.
        let withdraw = Effect::withdraw_merge_request(&settling.row.after_write(), settling.row.mr_iid);
        end_members(tx, settling, &self.by, &reason, vec![withdraw]).await
    }
}
