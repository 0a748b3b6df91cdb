//! Withdraws a request. A waiting request ends at once. For a request that is in a batch or FAILED, the wish is stored. So it is
//! for a replaced request whose value may return.
//!
//! Guards: the waiting row is unclaimed, the operation is in the state and version read, the binding belongs to this operation.
//! Refusals: `Ended`, `Unknown`, `Preempted`.
//! Locks, in house order: waiting row, operation, binding, histories, outbox, target.

use model::ids::{OperationId, PartitionKey, Principal};
use model::rows::FromRow;
use model::state::{Action, OperationStatus};
use serde_json::json;

use crate::access::{self, Asked};
use crate::error::StoreError;
use crate::outbox::{Effect, PublishedRequest};
use crate::sql::sql;
use crate::transactions::seats;
use crate::tx::{Guarded, Tx, TxResult, commit, outcomes, refuse, rerun};

#[derive(Debug, Clone)]
pub struct Withdraw {
    pub operation: OperationId,
    pub actor: Principal,
    /// The final state of a waiting request: WITHDRAWN, or REJECTED if Muster ends it.
    pub ending: WaitingEnd,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaitingEnd {
    Withdrawn,
    /// The request ends only if its `expires_at` has passed, by the database's clock.
    Expired,
    /// It promotes a version that its source has rolled back.
    SourceRolledBack,
}

outcomes! {
    #[derive(Copy)]
    pub enum WithdrawOutcome {
        Withdrawn = "withdrawn",
        /// The request is in a batch or FAILED. A round then makes its batch again without it, unless the batch has merged. Otherwise it ends after the sweep has asked Git about the FAILED request.
        /// If it is CLOSED, its value does not return.
        Noted { status: OperationStatus } = "noted",
        /// The request has ended already.
        Ended { status: OperationStatus } = "ended",
        Unknown = "unknown",
        /// The request has changed since it was read.
        Preempted = "preempted",
    }
}

const READ_OPERATION: &str = "/* withdraw.read_operation */ \
    SELECT partition_key, subject_id, target_key, action, status, version, \
           withdraw_requested_at IS NOT NULL AS is_noted, COALESCE(expires_at <= CURRENT_TIMESTAMP(6), 0) AS is_expired, changes, \
           EXISTS (SELECT 1 FROM place_mark mark WHERE mark.operation_id = operation.operation_id AND mark.may_return = 1) AS may_return \
    FROM operation WHERE operation_id = ?";

const READ_WAITING_ROW: &str =
    "/* withdraw.read_waiting_row */ SELECT id FROM merge_batch_request WHERE operation_id = ? AND batch_id IS NULL";

const DELETE_WAITING_ROW: &str = "/* withdraw.delete_waiting_row */ DELETE FROM merge_batch_request WHERE id = ? AND batch_id IS NULL";

/// A change in a batch that the revoke has overtaken.
const FIND_OVERTAKEN_CHANGE: &str = sql!(
    "/* withdraw.find_overtaken_change */ SELECT operation_id FROM operation FORCE INDEX (idx_subject_target) \
    WHERE subject_id = ? AND target_key = ? AND changes = 1 AND status = {OperationStatus::InBatch}"
);

/// Locks the change, so that its batch cannot end before this transaction does.
const HOLD_OVERTAKEN_CHANGE: &str = sql!(
    "/* withdraw.hold_batched_change */ \
    SELECT operation_id FROM operation FORCE INDEX (PRIMARY) WHERE operation_id = ? AND status = {OperationStatus::InBatch} FOR UPDATE"
);

const END_WAITING_OPERATION: &str = sql!(
    "/* withdraw.end_waiting_operation */ \
    UPDATE operation SET status = ?, code = ?, settled_at = CURRENT_TIMESTAMP(6), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE operation_id = ? AND status = {OperationStatus::Waiting} AND version = ?"
);

const NOTE_WISH: &str = "/* withdraw.note_wish_of_unended_operation */ \
    UPDATE operation SET withdraw_requested_at = CURRENT_TIMESTAMP(6), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE operation_id = ? AND status = ? AND version = ? AND withdraw_requested_at IS NULL";

/// If the request was to change the access, the access belongs to its grant again. If the request is a revoke that had overtaken a change,
/// the access belongs to that change again.
const MOVE_APPLIED_BINDING: &str = "/* withdraw.move_applied_binding */ \
    UPDATE binding SET status = ?, operation_id = IF(?, granted_by_operation_id, COALESCE(?, operation_id)), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE subject_id = ? AND target_key = ? AND operation_id = ? AND status = ?";

const INSERT_BINDING_HISTORY: &str = "/* withdraw.insert_binding_history */ \
    INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, actor) VALUES (?, ?, ?, ?, ?, ?)";

const INSERT_AUDIT: &str = "/* withdraw.insert_audit */ \
    INSERT INTO audit_record (dedup_key, action, actor, partition_key, operation_id, before_state, after_state) VALUES (?, ?, ?, ?, ?, ?, ?)";

#[allow(clippy::struct_excessive_bools)]
#[derive(FromRow)]
struct Operation {
    #[mysql(rename = "partition_key")]
    partition: PartitionKey,
    subject_id: String,
    target_key: String,
    action: Action,
    status: OperationStatus,
    version: u64,
    /// A withdrawal was requested before.
    is_noted: bool,
    /// Its access would have ended by now.
    is_expired: bool,
    /// A grant that changes an access.
    changes: bool,
    /// It was replaced, and its value may return.
    may_return: bool,
}

impl Guarded for Withdraw {
    const NAME: &'static str = "withdraw";
    type Outcome = WithdrawOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<WithdrawOutcome> {
        let Some(operation) = tx.first::<Operation>(READ_OPERATION, (&self.operation,)).await? else {
            return refuse(WithdrawOutcome::Unknown);
        };
        match (operation.status, self.ending) {
            (OperationStatus::Waiting, WaitingEnd::Expired) if !operation.is_expired => refuse(WithdrawOutcome::Preempted),
            (OperationStatus::Waiting, _) => self.end_waiting(tx, &operation).await,
            // The earlier COMMIT without an answer took effect.
            (OperationStatus::Withdrawn, WaitingEnd::Withdrawn) | (OperationStatus::Rejected, WaitingEnd::Expired) if tx.is_resumed() => {
                refuse(WithdrawOutcome::Withdrawn)
            }
            (_, WaitingEnd::Expired | WaitingEnd::SourceRolledBack) => refuse(WithdrawOutcome::Preempted),
            (OperationStatus::InBatch | OperationStatus::Failed, _) if operation.is_noted => {
                refuse(WithdrawOutcome::Noted { status: operation.status })
            }
            (OperationStatus::InBatch | OperationStatus::Failed, _) => self.note(tx, &operation).await,
            (OperationStatus::Closed, _) if operation.may_return && operation.is_noted => {
                refuse(WithdrawOutcome::Noted { status: operation.status })
            }
            (OperationStatus::Closed, _) if operation.may_return => self.note(tx, &operation).await,
            (status, _) => refuse(WithdrawOutcome::Ended { status }),
        }
    }
}

impl Withdraw {
    async fn note(&self, tx: &mut Tx<'_>, operation: &Operation) -> TxResult<WithdrawOutcome> {
        if tx.write(NOTE_WISH, (&self.operation, operation.status, operation.version)).await? == 0 {
            return rerun(WithdrawOutcome::Preempted);
        }
        self.record(tx, operation, "withdraw_requested", operation.status).await?;
        commit(WithdrawOutcome::Noted { status: operation.status })
    }

    async fn end_waiting(&self, tx: &mut Tx<'_>, operation: &Operation) -> TxResult<WithdrawOutcome> {
        let (to, code, action) = match self.ending {
            WaitingEnd::Withdrawn => (OperationStatus::Withdrawn, None, "withdraw"),
            WaitingEnd::Expired => (OperationStatus::Rejected, Some("expired"), "expire"),
            WaitingEnd::SourceRolledBack => (OperationStatus::Rejected, Some(model::codes::SOURCE_ROLLED_BACK), "withdraw"),
        };
        let Some((row,)) = tx.first::<(u64,)>(READ_WAITING_ROW, (&self.operation,)).await? else {
            return rerun(WithdrawOutcome::Preempted);
        };
        if tx.write(DELETE_WAITING_ROW, (row,)).await? == 0 {
            return rerun(WithdrawOutcome::Preempted); // A round claimed it first.
        }
        let subject = operation.subject_id.as_str();
        let target = operation.target_key.as_str();
        let overtaken = match operation.action {
            Action::Grant | Action::Change => None,
            Action::Revoke => overtaken_change(tx, subject, target).await?,
        };
        if tx.write(END_WAITING_OPERATION, (to, code, &self.operation, operation.version)).await? == 0 {
            return rerun(WithdrawOutcome::Preempted);
        }
        let access = Asked::of(operation.action, operation.changes).map(|asked| match overtaken {
            Some(_) => (asked.status(OperationStatus::Waiting), Asked::Change.status(OperationStatus::InBatch)),
            None => access::transition(asked, OperationStatus::Waiting, to),
        });
        if let Some((before, after)) = access {
            let moved = (after.stored(), operation.changes, overtaken, subject, target, &self.operation, before.stored());
            tx.write_exactly(1, MOVE_APPLIED_BINDING, moved).await?;
            tx.write_exactly(1, INSERT_BINDING_HISTORY, (subject, target, &self.operation, before, after, &self.actor)).await?;
        }
        self.record(tx, operation, action, to).await?;
        let request = PublishedRequest {
            operation: &self.operation,
            version: operation.version + 1,
            partition: &operation.partition,
            batch: None,
            subject_id: subject,
            target_key: target,
            action: operation.action,
            status: to,
        };
        tx.emit(Effect::publish_status(&request).as_slice()).await?;
        let transition = access.map(|(before, after)| (target, before, after));
        let ended = seats::end(tx, Vec::new(), transition.as_slice()).await?;
        ended.commit_or_rerun(WithdrawOutcome::Withdrawn, WithdrawOutcome::Preempted)
    }

    async fn record(&self, tx: &mut Tx<'_>, operation: &Operation, action: &'static str, to: OperationStatus) -> Result<(), StoreError> {
        let key = format!("{action}:{}:{}", self.operation, operation.version + 1);
        let before = json!({ "status": operation.status.name() }).to_string();
        let after = json!({ "status": to.name() }).to_string();
        tx.record_once(INSERT_AUDIT, (key, action, &self.actor, &operation.partition, &self.operation, before, after)).await
    }
}

async fn overtaken_change(tx: &mut Tx<'_>, subject: &str, target: &str) -> Result<Option<String>, StoreError> {
    let Some(change) = tx.first::<String>(FIND_OVERTAKEN_CHANGE, (subject, target)).await? else { return Ok(None) };
    tx.first(HOLD_OVERTAKEN_CHANGE, (change,)).await
}
