//! Moves a FAILED operation on: it waits again, is CLOSED, or becomes MERGED. A REJECTED operation can also wait again.
//!
//! The caller asks Git first whether the operation is on the target branch, and gives the version that it asked about.
//!
//! Guards: the operation is FAILED at the version read; its row is still kept by its batch; the access is FAILED
//! by this request. [`rejected`] has the guards for a REJECTED operation. No request waits again after a newer one for its places ([`order`]).
//! Refusals: `Unknown`, `NotFailed`, `WithdrawalWanted`, `PartitionClosed`, `TooLate`, `Outdated`, `RelationshipTaken`, `NoSeat`, `Preempted`.
//! Locks, in house order: gate (for a request that sets values), waiting row, operation, binding, histories, outbox, target.

mod order;
mod rejected;

use model::ids::{OperationId, PartitionKey, Principal};
use model::rows::FromRow;
use model::state::{AccessStatus, Action, OperationStatus};

use self::order::{Gate, Obstacle};
use crate::access::Asked;
use crate::error::StoreError;
use crate::outbox::{Effect, PublishedRequest};
use crate::sql::sql;
use crate::store::Store;
use crate::transactions::seats;
use crate::tx::{Guarded, Tx, TxResult, outcomes, refuse, rerun};

/// Code of an operation that an operator found merged.
pub const RECOVERED: &str = "recovered";

/// Code of a FAILED operation that was not tried again, because a newer request has set one of its places.
pub const OUTDATED_BY_NEWER: &str = "outdated";

/// The new state of a FAILED operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RecoverTo {
    /// Its attempts count from 0 again, and it keeps its place in the waiting set.
    Waiting,
    /// As `Waiting`, because an outage of the pipeline explains its failure. It has had its own run, so its next trial is a repetition.
    WaitingInOutage,
    /// Muster lets it wait again, and it is claimed alone. If a newer request for one of its places is merged, it is closed instead.
    Retried,
    /// A grant is not on the target branch. After a revoke the access stays.
    Closed,
    /// It is on the target branch, by this commit.
    Merged { commit: String },
    /// It is CLOSED, because this newer request for one of its places is merged.
    Outdated { by: OperationId },
}

impl RecoverTo {
    pub fn status(&self) -> OperationStatus {
        match self {
            Self::Waiting | Self::WaitingInOutage | Self::Retried => OperationStatus::Waiting,
            Self::Closed | Self::Outdated { .. } => OperationStatus::Closed,
            Self::Merged { .. } => OperationStatus::Merged,
        }
    }
}

#[derive(Debug, Clone)]
pub struct Recover {
    pub operation: OperationId,
    /// Version of the operation when Git was asked.
    pub version: u64,
    pub to: RecoverTo,
    pub actor: Principal,
}

outcomes! {
    pub enum RecoverOutcome {
        Recovered = "recovered",
        Unknown = "unknown",
        NotFailed { status: OperationStatus } = "not_failed",
        /// Its requester has withdrawn it, so it cannot wait again.
        WithdrawalWanted = "withdrawal_wanted",
        /// No request can wait in a closed partition.
        PartitionClosed { partition: PartitionKey } = "partition_closed",
        /// The request was REJECTED. Since then it has expired, or its content was deleted. Or it sets values, and failed 29 days ago.
        TooLate = "too_late",
        /// This newer request for one of its places is merged or in a batch.
        Outdated { by: OperationId } = "outdated",
        /// It was REJECTED, and another request has changed its access since.
        RelationshipTaken = "relationship_taken",
        /// It was REJECTED, and its target is closed or has no free seat.
        NoSeat = "no_seat",
        /// It changed since Git was asked.
        Preempted = "preempted",
    }
}

const READ_OPERATION: &str = "/* recover.read_operation */ \
    SELECT o.partition_key, o.subject_id, o.target_key, o.action, o.status, o.version, o.batch_id, \
           o.withdraw_requested_at IS NOT NULL AS is_withdrawn, p.closed_at IS NOT NULL AS is_closed, o.changes, \
           o.updated_at < CURRENT_TIMESTAMP(6) - INTERVAL 29 DAY AS is_old \
    FROM operation o JOIN merge_partition p ON p.partition_key = o.partition_key WHERE o.operation_id = ?";

const READ_KEPT_ROW: &str = "/* recover.read_kept_row */ \
    SELECT id, batch_id FROM merge_batch_request WHERE operation_id = ? AND batch_id IS NOT NULL";

const RESET_KEPT_ROW: &str = "/* recover.reset_kept_row */ \
    UPDATE merge_batch_request SET batch_id = NULL, content_attempts = 0, infra_attempts = 0, suspect_of = NULL, peer_limit = NULL, \
        retries = 0, lone_failures = ?, failed_on_red = 0, unfinished_runs = 0, version = version + 1 WHERE id = ? AND batch_id = ?";

/// It gets the rank of a request that has never failed, and it is a suspect. So it takes turns with the other requests.
const RETRY_KEPT_ROW: &str = "/* recover.retry_kept_row */ \
    UPDATE merge_batch_request SET suspect_of = batch_id, peer_limit = 1, batch_id = NULL, infra_attempts = 0, rank_at = created_at, \
        is_urgent = 0, retries = retries + 1, version = version + 1 WHERE id = ? AND batch_id = ?";

const DELETE_KEPT_ROW: &str = "/* recover.delete_kept_row */ DELETE FROM merge_batch_request WHERE id = ? AND batch_id = ?";

const MOVE_FAILED_OPERATION: &str = sql!(
    "/* recover.move_failed_operation */ \
    UPDATE operation SET status = ?, code = ?, message = ?, settled_at = IF(?, CURRENT_TIMESTAMP(6), NULL), \
        updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
        WHERE operation_id = ? AND status = {OperationStatus::Failed} AND version = ?"
);

/// An operator has looked at it, so the rejections of an expiry revoke count from 0 again.
const MOVE_FAILED_BINDING: &str = sql!(
    "/* recover.move_failed_binding */ \
    UPDATE binding SET status = ?, granted_by_operation_id = IF(?, operation_id, granted_by_operation_id), expiry_rejections = 0, \
        confirmed_at = IF(?, CURRENT_TIMESTAMP(6), confirmed_at), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE subject_id = ? AND target_key = ? AND status = {AccessStatus::Failed} AND operation_id = ?"
);

const INSERT_BINDING_HISTORY: &str = "/* recover.insert_binding_history */ \
    INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, batch_id, actor) VALUES (?, ?, ?, ?, ?, ?, ?)";

/// The operation as it was read.
#[derive(FromRow)]
struct Known {
    #[mysql(rename = "partition_key")]
    partition: PartitionKey,
    subject_id: String,
    target_key: String,
    action: Action,
    status: OperationStatus,
    version: u64,
    #[mysql(rename = "batch_id")]
    batch: Option<u64>,
    /// Its requester has withdrawn it.
    is_withdrawn: bool,
    /// Its partition is closed.
    is_closed: bool,
    /// A grant that changes an access. Such a grant is never FAILED.
    changes: bool,
    /// The places of changes that were merged after it may have been purged.
    is_old: bool,
}

impl Known {
    fn refusal_to_wait(&self) -> Option<RecoverOutcome> {
        if self.is_withdrawn {
            return Some(RecoverOutcome::WithdrawalWanted);
        }
        self.is_closed.then(|| RecoverOutcome::PartitionClosed { partition: self.partition.clone() })
    }
}

impl From<Obstacle> for RecoverOutcome {
    fn from(obstacle: Obstacle) -> Self {
        match obstacle {
            Obstacle::Merged(by) | Obstacle::InBatch(by) => Self::Outdated { by },
            Obstacle::Unknown => Self::TooLate,
        }
    }
}

/// The refusal that this FAILED request would get now if it should wait again. It takes no lock.
pub async fn refusal_to_wait(store: &Store, operation: &OperationId) -> Result<Option<RecoverOutcome>, StoreError> {
    let Some(known) = store.first::<Known>(READ_OPERATION, (operation,)).await? else { return Ok(Some(RecoverOutcome::Unknown)) };
    if let Some(refusal) = known.refusal_to_wait() {
        return Ok(Some(refusal));
    }
    Ok(order::obstacle(&mut &*store, operation, &known, Gate::Unlocked).await?.map(RecoverOutcome::from))
}

impl Guarded for Recover {
    const NAME: &'static str = "recover";
    type Outcome = RecoverOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RecoverOutcome> {
        let Some(known) = tx.first::<Known>(READ_OPERATION, (&self.operation,)).await? else { return refuse(RecoverOutcome::Unknown) };
        let is_rejected = known.status == OperationStatus::Rejected && self.to == RecoverTo::Waiting;
        if known.status != OperationStatus::Failed && !is_rejected {
            return refuse(RecoverOutcome::NotFailed { status: known.status });
        }
        if known.version != self.version {
            return refuse(RecoverOutcome::Preempted);
        }
        if self.to.status() == OperationStatus::Waiting {
            if let Some(refusal) = known.refusal_to_wait() {
                return refuse(refusal);
            }
            match order::obstacle(tx, &self.operation, &known, Gate::Locked).await? {
                Some(Obstacle::Merged(by)) if self.to == RecoverTo::Retried => {
                    return Self { to: RecoverTo::Outdated { by }, ..self.clone() }.move_all(tx, &known).await;
                }
                Some(obstacle) => return refuse(obstacle.into()),
                None => {}
            }
        }
        if is_rejected { rejected::reopen(self, tx, &known).await } else { self.move_all(tx, &known).await }
    }
}

impl Recover {
    async fn move_all(&self, tx: &mut Tx<'_>, failed: &Known) -> TxResult<RecoverOutcome> {
        let status = self.to.status();
        let access = Asked::of(failed.action, failed.changes).map(|asked| asked.status(status));
        if !self.leave_row(tx).await? || !self.move_operation(tx, failed.version).await? {
            return rerun(RecoverOutcome::Preempted); // The sweep closed it, or another operator recovered it first.
        }
        if let Some(access) = access {
            // The access belongs to the FAILED operation until that ends, so a lost guard here is corruption, not a race.
            let is_granted = failed.action == Action::Grant && access == AccessStatus::Active;
            let columns = (access, is_granted, is_granted, &failed.subject_id, &failed.target_key, &self.operation);
            tx.write_exactly(1, MOVE_FAILED_BINDING, columns).await?;
            self.record_history(tx, failed, AccessStatus::Failed, access).await?;
        }
        let request = PublishedRequest {
            operation: &self.operation,
            version: failed.version + 1,
            partition: &failed.partition,
            batch: None,
            subject_id: &failed.subject_id,
            target_key: &failed.target_key,
            action: failed.action,
            status,
        };
        tx.emit(Effect::publish_status(&request).as_slice()).await?;
        let transition = access.map(|to| (failed.target_key.as_str(), AccessStatus::Failed, to));
        let ended = seats::end(tx, Vec::new(), transition.as_slice()).await?;
        ended.commit_or_rerun(RecoverOutcome::Recovered, RecoverOutcome::Preempted)
    }

    async fn record_history(&self, tx: &mut Tx<'_>, known: &Known, from: AccessStatus, to: AccessStatus) -> Result<(), StoreError> {
        let history = (&known.subject_id, &known.target_key, &self.operation, from, to, known.batch, &self.actor);
        tx.write_exactly(1, INSERT_BINDING_HISTORY, history).await
    }

    /// Resets the waiting row in place, or deletes it. The row of a merged operation stays with its batch.
    async fn leave_row(&self, tx: &mut Tx<'_>) -> Result<bool, StoreError> {
        let (sql, lone_failures) = match self.to {
            RecoverTo::Waiting => (RESET_KEPT_ROW, Some(0)),
            RecoverTo::WaitingInOutage => (RESET_KEPT_ROW, Some(1)),
            RecoverTo::Retried => (RETRY_KEPT_ROW, None),
            RecoverTo::Closed | RecoverTo::Outdated { .. } => (DELETE_KEPT_ROW, None),
            RecoverTo::Merged { .. } => return Ok(true),
        };
        let Some((row, batch)) = tx.first::<(u64, u64)>(READ_KEPT_ROW, (&self.operation,)).await? else { return Ok(false) };
        let params: Vec<u64> = lone_failures.into_iter().chain([row, batch]).collect();
        Ok(tx.write(sql, params).await? == 1)
    }

    async fn move_operation(&self, tx: &mut Tx<'_>, version: u64) -> Result<bool, StoreError> {
        let status = self.to.status();
        let (code, message) = match &self.to {
            RecoverTo::Merged { commit } => (Some(RECOVERED), Some(format!("commit {commit} on the target branch contains the change"))),
            RecoverTo::Outdated { by } => (Some(OUTDATED_BY_NEWER), Some(format!("the newer request is {by}"))),
            RecoverTo::Waiting | RecoverTo::WaitingInOutage | RecoverTo::Retried | RecoverTo::Closed => (None, None),
        };
        let columns = (status, code, message, status.is_terminal(), &self.operation, version);
        Ok(tx.write(MOVE_FAILED_OPERATION, columns).await? == 1)
    }
}
