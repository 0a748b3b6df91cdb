//! Ends Muster's records of some accesses of a partition that is being removed.
//!
//! Their entries stay in the files, so no revoke is stored. The last request of each access is a CLOSED grant, which keeps its end.
//!
//! Guards: the partition is closed. Each access is ACTIVE in the version read, and no change of it is under way.
//! Locks, in house order: new requests, accesses, histories, outbox, targets.

use model::codes::PARTITION_REMOVED;
use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::rows::FromRow;
use model::state::{AccessStatus, Action, OperationStatus};

use crate::outbox::{self, Effect, PublishedRequest};
use crate::packet::{Statement, guarded, insert};
use crate::sql::sql;
use crate::transactions::command::Command;
use crate::transactions::seats::{self, Transition};
use crate::tx::{Guarded, Tx, TxResult, outcomes, refuse};

#[derive(Debug, Clone)]
pub struct DropAccesses {
    pub partition: PartitionKey,
    /// Ids for the stored requests, chosen before BEGIN. Their number limits the accesses of this transaction.
    pub operations: Vec<OperationId>,
    pub command: Command,
}

outcomes! {
    #[derive(Copy)]
    pub enum DropOutcome {
        Dropped = "dropped",
        NoneLeft = "none_left",
        /// An access or a target has changed during the transaction.
        Preempted = "preempted",
    }
}

const FIND_OWN_REQUEST: &str = "/* drop_accesses.find_own_request */ SELECT 1 FROM operation WHERE operation_id = ?";

const READ_ACTIVE_ACCESSES: &str = sql!(
    "/* drop_accesses.read_active_accesses */ SELECT binding.subject_id, binding.target_key, binding.expires_at, binding.version \
    FROM merge_partition settings STRAIGHT_JOIN target FORCE INDEX (idx_partition) ON target.partition_key = settings.partition_key \
    STRAIGHT_JOIN binding FORCE INDEX (idx_target_status) ON binding.target_key = target.target_key \
    STRAIGHT_JOIN operation newest FORCE INDEX (PRIMARY) ON newest.operation_id = binding.operation_id \
    WHERE settings.partition_key = ? AND settings.closed_at IS NOT NULL AND binding.status = {AccessStatus::Active} \
        AND newest.status NOT IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}) LIMIT ?"
);

const INSERT_OPERATIONS: &str = sql!(
    "/* drop_accesses.insert_operations */ \
    INSERT INTO operation (operation_id, partition_key, subject_id, target_key, action, status, requested_by, requester, reason, code, \
        expires_at, settled_at) \
    VALUES (?, ?, ?, ?, {Action::Grant}, {OperationStatus::Closed}, ?, ?, ?, ?, ?, CURRENT_TIMESTAMP(6))"
);

const CLOSE_READ_BINDING: &str = sql!(
    "/* drop_accesses.close_read_binding */ \
    UPDATE binding SET status = {AccessStatus::Closed}, operation_id = ?, expires_at = NULL, updated_at = CURRENT_TIMESTAMP(6), \
        version = version + 1 \
    WHERE subject_id = ? AND target_key = ? AND version = ?"
);

const INSERT_HISTORY: &str = sql!(
    "/* drop_accesses.insert_binding_history */ \
    INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, actor) \
    VALUES (?, ?, ?, {AccessStatus::Active}, {AccessStatus::Closed}, ?)"
);

const INSERT_RECORDS: &str = "/* drop_accesses.insert_records */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id) VALUES (?, 'drop_access', ?, ?, ?, ?)";

#[derive(FromRow)]
struct Access {
    subject_id: SubjectId,
    target_key: TargetKey,
    expires_at: Option<Moment>,
    version: u64,
}

impl Guarded for DropAccesses {
    const NAME: &'static str = "drop_accesses";
    type Outcome = DropOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<DropOutcome> {
        if tx.is_resumed() && tx.exists(FIND_OWN_REQUEST, (self.operations.first(),)).await? {
            // The COMMIT without an answer took effect.
            return refuse(DropOutcome::Dropped);
        }
        let mut accesses: Vec<Access> = tx.rows(READ_ACTIVE_ACCESSES, (&self.partition, self.operations.len())).await?;
        if accesses.is_empty() {
            return refuse(DropOutcome::NoneLeft);
        }
        accesses.sort_by(|a, b| (&a.subject_id, &a.target_key).cmp(&(&b.subject_id, &b.target_key)));
        let transitions: Vec<Transition<'_>> =
            accesses.iter().map(|one| (one.target_key.as_str(), AccessStatus::Active, AccessStatus::Closed)).collect();
        seats::end(tx, self.rows(&accesses), &transitions).await?.commit_or_rerun(DropOutcome::Dropped, DropOutcome::Preempted)
    }
}

impl DropAccesses {
    fn rows(&self, accesses: &[Access]) -> Vec<Statement> {
        let partition = &self.partition;
        let Command { actor, person, reason, .. } = &self.command;
        let all = || self.operations.iter().zip(accesses);
        let operations = all().map(|(id, one)| {
            let end = one.expires_at.map(Moment::to_sql);
            (id, partition, &one.subject_id, &one.target_key, actor, person, reason, PARTITION_REMOVED, end).into()
        });
        let mut rows = insert(INSERT_OPERATIONS, operations);
        rows.extend(all().flat_map(|(id, one)| guarded(CLOSE_READ_BINDING, (id, &one.subject_id, &one.target_key, one.version))));
        rows.extend(insert(INSERT_HISTORY, all().map(|(id, one)| (&one.subject_id, &one.target_key, id, actor).into())));
        rows.extend(insert(INSERT_RECORDS, all().map(|(id, _)| (format!("drop_access:{id}"), actor, reason, partition, id).into())));
        let events: Vec<Effect> = all().map(|(id, one)| self.event(id, one)).collect();
        rows.extend(outbox::insert(&events));
        rows
    }

    fn event(&self, operation: &OperationId, access: &Access) -> Effect {
        let request = PublishedRequest {
            operation,
            version: 1,
            partition: &self.partition,
            batch: None,
            subject_id: access.subject_id.as_str(),
            target_key: access.target_key.as_str(),
            action: Action::Grant,
            status: OperationStatus::Closed,
        };
        Effect::publish_request("request.admitted", &request)
    }
}
