//! Closes a FAILED request that its requester has withdrawn. The caller has asked Git, and the change of the request is not on the target
//! branch. After a revoke the access stays in force.
//!
//! Guards: the operation is FAILED with a wish to withdraw, at the version read; the access is FAILED by this operation.
//! Refusal: `Preempted`. Locks, in house order: waiting row, operation, binding, histories, outbox, target.

use model::ids::{OperationId, PartitionKey, Principal};
use model::rows::FromRow;
use model::state::{Action, OperationStatus};
use serde_json::json;

use crate::access::{self, Asked};
use crate::outbox::{Effect, PublishedRequest};
use crate::sql::sql;
use crate::transactions::seats;
use crate::tx::{Guarded, Tx, TxResult, outcomes, refuse, rerun};

#[derive(Debug, Clone)]
pub struct CloseFailed {
    pub operation: OperationId,
    pub actor: Principal,
}

outcomes! {
    #[derive(Copy)]
    pub enum CloseFailedOutcome {
        Closed = "closed",
        /// The request is not FAILED, or its requester has not withdrawn it.
        Preempted = "preempted",
    }
}

const READ_FAILED_REQUEST: &str = sql!(
    "/* close_failed.read_failed_request */ SELECT partition_key, subject_id, target_key, action, changes, version, batch_id FROM operation \
    WHERE operation_id = ? AND status = {OperationStatus::Failed} AND withdraw_requested_at IS NOT NULL"
);

const READ_KEPT_ROW: &str = "/* close_failed.read_kept_row */ SELECT id, batch_id FROM merge_batch_request WHERE operation_id = ?";

const DELETE_KEPT_ROW: &str = "/* close_failed.delete_kept_row */ DELETE FROM merge_batch_request WHERE id = ? AND batch_id = ?";

const CLOSE_FAILED_OPERATION: &str = sql!(
    "/* close_failed.close_failed_operation */ \
    UPDATE operation SET status = {OperationStatus::Closed}, settled_at = CURRENT_TIMESTAMP(6), updated_at = CURRENT_TIMESTAMP(6), \
        version = version + 1 \
    WHERE operation_id = ? AND status = {OperationStatus::Failed} AND version = ? AND withdraw_requested_at IS NOT NULL"
);

const CLOSE_FAILED_BINDING: &str = sql!(
    "/* close_failed.close_failed_binding */ UPDATE binding SET status = ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE subject_id = ? AND target_key = ? AND status = {AccessStatus::Failed} AND operation_id = ?"
);

const INSERT_BINDING_HISTORY: &str = "/* close_failed.insert_binding_history */ \
    INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, batch_id, actor) VALUES (?, ?, ?, ?, ?, ?, ?)";

const INSERT_AUDIT: &str = "/* close_failed.insert_audit */ \
    INSERT INTO audit_record (dedup_key, action, actor, partition_key, operation_id, batch_id, before_state, after_state) \
    VALUES (?, 'close_failed', ?, ?, ?, ?, ?, ?)";

const WAS_OURS: &str = "/* close_failed.was_ours */ SELECT 1 FROM audit_record WHERE dedup_key = ? AND actor = ?";

/// The key needs no version, because an operation is closed only once.
fn audit_key(operation: &OperationId) -> String {
    format!("close_failed:{operation}")
}

#[derive(FromRow)]
struct FailedRequest {
    #[mysql(rename = "partition_key")]
    partition: PartitionKey,
    subject_id: String,
    target_key: String,
    action: Action,
    changes: bool,
    version: u64,
    #[mysql(rename = "batch_id")]
    batch: Option<u64>,
}

impl FailedRequest {
    /// `None`: the request has no access.
    fn access_transition(&self) -> Option<seats::Transition<'_>> {
        let (from, to) = access::transition(Asked::of(self.action, self.changes)?, OperationStatus::Failed, OperationStatus::Closed);
        Some((self.target_key.as_str(), from, to))
    }
}

impl Guarded for CloseFailed {
    const NAME: &'static str = "close_failed";
    type Outcome = CloseFailedOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<CloseFailedOutcome> {
        if tx.is_resumed() && tx.exists(WAS_OURS, (audit_key(&self.operation), &self.actor)).await? {
            return refuse(CloseFailedOutcome::Closed);
        }
        let Some(failed) = tx.first::<FailedRequest>(READ_FAILED_REQUEST, (&self.operation,)).await? else {
            return refuse(CloseFailedOutcome::Preempted);
        };
        let Some((row, batch)) = tx.first::<(u64, Option<u64>)>(READ_KEPT_ROW, (&self.operation,)).await? else {
            return rerun(CloseFailedOutcome::Preempted);
        };
        if tx.write(DELETE_KEPT_ROW, (row, batch)).await? == 0
            || tx.write(CLOSE_FAILED_OPERATION, (&self.operation, failed.version)).await? == 0
        {
            return rerun(CloseFailedOutcome::Preempted); // An operator recovered it first.
        }
        let transition = failed.access_transition();
        if let Some((_, from, to)) = transition {
            // The access belongs to the FAILED operation until that ends, so a lost guard here is corruption, not a race.
            tx.write_exactly(1, CLOSE_FAILED_BINDING, (to, &failed.subject_id, &failed.target_key, &self.operation)).await?;
            let history = (&failed.subject_id, &failed.target_key, &self.operation, from, to, failed.batch, &self.actor);
            tx.write_exactly(1, INSERT_BINDING_HISTORY, history).await?;
        }
        let before = json!({ "status": OperationStatus::Failed.name(), "version": failed.version }).to_string();
        let after = json!({ "status": OperationStatus::Closed.name(), "version": failed.version + 1 }).to_string();
        let audit = (audit_key(&self.operation), &self.actor, &failed.partition, &self.operation, failed.batch, before, after);
        tx.record_once(INSERT_AUDIT, audit).await?;
        let request = PublishedRequest {
            operation: &self.operation,
            version: failed.version + 1,
            partition: &failed.partition,
            batch: None,
            subject_id: &failed.subject_id,
            target_key: &failed.target_key,
            action: failed.action,
            status: OperationStatus::Closed,
        };
        tx.emit(&[Effect::publish_request("request.withdrawn", &request)]).await?;
        let ended = seats::end(tx, Vec::new(), transition.as_slice()).await?;
        ended.commit_or_rerun(CloseFailedOutcome::Closed, CloseFailedOutcome::Preempted)
    }
}
