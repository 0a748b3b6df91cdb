//! First step of failing: says why, keeps the slot, and has the merge request withdrawn.
//!
//! Guard: the batch is RUNNING or BLOCKED and it is not failing yet.
//! Refusals: `Preempted`, `UnknownBatch`. Locks: gate, batch, waiting rows, audit, outbox.

use model::decide::settle::job_output::Findings;
use model::ids::{BatchId, OperationId};
use model::state::FailCause;
use serde_json::{Value, json};

use crate::outbox::Effect;
use crate::sql::sql;
use crate::transactions::settle::batch_row::{SettleOutcome, lock_gate_of};
use crate::tx::{Begin, Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub struct BeginFail {
    pub batch: BatchId,
    pub by: String,
    pub cause: FailCause,
    /// Stable word, such as `pipeline_failed`.
    pub code: String,
    /// What a person reads: at most 1,024 characters.
    pub message: String,
    pub findings: Findings,
    /// Its pipeline hung, was cancelled or lost its runner.
    pub is_unfinished: bool,
    /// The members that no round takes again until a row of `unread_work` is done, each with the id of that row.
    pub awaited_work: Vec<(OperationId, u64)>,
}

const BEGIN_FAIL_OF_ACTIVE_BATCH: &str = sql!(
    "/* begin_fail.mark_active_unfailing_batch */ \
    UPDATE merge_batch SET fail_code = ?, fail_cause = ?, message = ?, named_requests = ?, failed_job = ?, is_unfinished = ?, \
        fail_at = CURRENT_TIMESTAMP(6), \
        step = '{BatchStep::Failing}', updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND fail_code IS NULL"
);

const POSTPONE_CLAIMED_ROWS: &str = sql!(
    "/* begin_fail.postpone_claimed_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation', work_id BIGINT UNSIGNED PATH '$.work')) AS asked \
    STRAIGHT_JOIN merge_batch_request claimed FORCE INDEX (uk_operation_id) ON claimed.operation_id = asked.operation_id \
    SET claimed.unread_work_id = asked.work_id, claimed.version = claimed.version + 1 WHERE claimed.batch_id = ?"
);

const RECORD_AUDIT: &str = "/* audit.record */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, batch_id, before_state, after_state) \
    VALUES (?, ?, ?, ?, ?, ?, ?, ?)";

const WAS_OURS: &str = "/* begin_fail.was_ours */ SELECT 1 FROM audit_record WHERE dedup_key = ?";

impl Guarded for BeginFail {
    const NAME: &'static str = "begin_fail";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = SettleOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SettleOutcome> {
        let Some(row) = lock_gate_of(tx, self.batch).await? else { return refuse(SettleOutcome::UnknownBatch) };
        let key = format!("begin_fail:{}:{}", row.token.hex(), self.by);
        let Findings { named, job } = &self.findings;
        let named = (!named.is_empty()).then(|| json!(named).to_string());
        let job = job.as_ref().map(|job| json!(job).to_string());
        let columns = (&self.code, self.cause, &self.message, named, job, self.is_unfinished, self.batch);
        if tx.write(BEGIN_FAIL_OF_ACTIVE_BATCH, columns).await? == 0 {
            if tx.is_resumed() && tx.exists(WAS_OURS, (&key,)).await? {
                return refuse(SettleOutcome::Settled);
            }
            return refuse(SettleOutcome::Preempted { status: row.status });
        }
        if !self.awaited_work.is_empty() {
            let rows: Value = self.awaited_work.iter().map(|(operation, work)| json!({ "operation": operation, "work": work })).collect();
            tx.write(POSTPONE_CLAIMED_ROWS, (rows.to_string(), self.batch)).await?;
        }
        let batch = row.after_write();
        let before = json!({ "status": row.status.name(), "version": row.version }).to_string();
        let after = json!({ "fail_code": self.code, "fail_cause": self.cause.name(), "version": batch.version }).to_string();
        let audit = (&key, "begin_fail", &self.by, &self.message, &batch.partition, batch.id, before, after);
        tx.record_once(RECORD_AUDIT, audit).await?;
        tx.emit(&[Effect::withdraw_merge_request(&batch, row.mr_iid)]).await?;
        commit(SettleOutcome::Settled)
    }

    fn outcome_name(outcome: &SettleOutcome) -> &'static str {
        match outcome {
            SettleOutcome::Settled => "begun",
            other => other.name(),
        }
    }
}
