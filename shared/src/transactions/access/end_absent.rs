//! Ends accesses that the target branch does not have any more, as if a revoke for each had merged.
//!
//! Guard: the access is ACTIVE by the grant that was compared with the branch, and no change of it is under way. Other accesses are left out.
//! For the reader of the branch: no reader has begun with another head.
//! Refusal: `Preempted`.
//! Locks, in house order: position, new requests, accesses, histories, outbox, targets.

use model::ids::{OperationId, PartitionKey, Principal, SubjectId, TargetKey};
use model::moment::Moment;
use model::state::{AccessStatus, Action, OperationStatus};
use serde_json::json;

use super::by_hand::{ComparedHead, HandEdit, insert_edits};
use crate::access::Asked;
use crate::outbox::{self, Effect, PublishedRequest};
use crate::packet::{Statement, guarded, insert};
use crate::sql::sql;
use crate::transactions::seats::{self, Transition};
use crate::tx::{Ended, Guarded, Tx, TxResult, commit, outcomes, refuse};

/// Accesses of one transaction, at most.
pub const ACCESSES_MAX: usize = 200;

/// A recorded access that was not found on the target branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Absent {
    pub subject: SubjectId,
    pub target: TargetKey,
    /// Its grant, as it was read before the branch.
    pub granted_by: OperationId,
    /// Id of the revoke that is stored for it, chosen before BEGIN.
    pub operation: OperationId,
    pub by_hand: Option<HandEdit>,
    /// Only after a restore: a lost revoke of Muster has removed the entry, so it must not come back.
    pub is_revoked: bool,
}

#[derive(Debug, Clone)]
pub struct EndAbsent {
    pub partition: PartitionKey,
    /// At most [`ACCESSES_MAX`], each access once.
    pub accesses: Vec<Absent>,
    pub actor: Principal,
    /// The person behind `actor`.
    pub person: Option<SubjectId>,
    pub reason: String,
    /// `None`: it is not the reader of the branch that asks.
    pub compared: Option<ComparedHead>,
    /// Only after a restore: since when the branch lacks these accesses.
    pub landed_at: Option<Moment>,
}

outcomes! {
    pub enum EndAbsentOutcome {
        /// The stored revokes. An access that does not meet the guard has none.
        Ended { revokes: Vec<OperationId> } = "ended",
        /// An access or a target has changed during the transaction.
        Preempted = "preempted",
    }
}

const READ_OWN_REVOKES: &str = sql!(
    "/* end_absent.read_own_revokes */ SELECT operation.operation_id \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation')) AS asked \
    STRAIGHT_JOIN operation FORCE INDEX (PRIMARY) ON operation.operation_id = asked.operation_id"
);

const READ_UNCHANGED_ACCESSES: &str = sql!(
    "/* end_absent.read_unchanged_accesses */ SELECT asked.operation_id, binding.version \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target', \
        granted_by {UUID} PATH '$.granted_by', operation_id {UUID} PATH '$.operation')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key \
    STRAIGHT_JOIN operation newest FORCE INDEX (PRIMARY) ON newest.operation_id = binding.operation_id \
    WHERE binding.status = {AccessStatus::Active} AND binding.granted_by_operation_id = asked.granted_by \
        AND newest.status NOT IN ({OperationStatus::Waiting}, {OperationStatus::InBatch})"
);

const CLOSE_READ_BINDING: &str = "/* end_absent.close_read_binding */ \
    UPDATE binding SET status = ?, operation_id = ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE subject_id = ? AND target_key = ? AND version = ?";

const INSERT_OPERATIONS: &str = sql!(
    "/* end_absent.insert_operations */ \
    INSERT INTO operation (operation_id, partition_key, subject_id, target_key, action, status, requested_by, requester, reason, code, \
        settled_at) \
    VALUES (?, ?, ?, ?, {Action::Revoke}, {OperationStatus::Merged}, ?, ?, ?, IF(?, 'lost_revoke', 'absent'), COALESCE(?, CURRENT_TIMESTAMP(6)))"
);

const INSERT_HISTORY: &str = "/* end_absent.insert_binding_history */ \
    INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, actor, at) \
    VALUES (?, ?, ?, ?, ?, ?, COALESCE(?, CURRENT_TIMESTAMP(6)))";

/// An operator's statement that the target branch has the result of the revoke.
const INSERT_RECORDS: &str = "/* end_absent.insert_records */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id) VALUES (?, 'recover', ?, ?, ?, ?)";

/// The status of an access before and after its end. The last request was a merged grant, and is then a merged revoke.
fn statuses() -> (AccessStatus, AccessStatus) {
    (Asked::Grant.status(OperationStatus::Merged), Asked::Revoke.status(OperationStatus::Merged))
}

impl Guarded for EndAbsent {
    const NAME: &'static str = "end_absent";
    type Outcome = EndAbsentOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<EndAbsentOutcome> {
        let row = |one: &Absent| {
            json!({
                "subject": one.subject, "target": one.target, "granted_by": one.granted_by, "operation": one.operation,
            })
        };
        let asked = json!(self.accesses.iter().map(row).collect::<Vec<_>>()).to_string();
        if tx.is_resumed() {
            let revokes: Vec<OperationId> = tx.rows(READ_OWN_REVOKES, (&asked,)).await?;
            if !revokes.is_empty() {
                // The COMMIT without an answer took effect.
                return refuse(EndAbsentOutcome::Ended { revokes });
            }
        }
        let versions: Vec<(OperationId, u64)> = tx.rows(READ_UNCHANGED_ACCESSES, (&asked,)).await?;
        let version_of = |one: &Absent| versions.iter().find(|(operation, _)| *operation == one.operation).map(|(_, version)| *version);
        let mut ending: Vec<(&Absent, u64)> = self.accesses.iter().filter_map(|one| Some((one, version_of(one)?))).collect();
        ending.sort_by_key(|(one, _)| (&one.subject, &one.target));
        let revokes: Vec<OperationId> = ending.iter().map(|(one, _)| one.operation.clone()).collect();
        if revokes.is_empty() {
            return refuse(EndAbsentOutcome::Ended { revokes });
        }
        let (from, to) = statuses();
        let transitions: Vec<Transition<'_>> = ending.iter().map(|(one, _)| (one.target.as_str(), from, to)).collect();
        match seats::end(tx, self.rows(&ending), &transitions).await? {
            Ended::Committed => commit(EndAbsentOutcome::Ended { revokes }),
            Ended::Duplicate(_) | Ended::GuardLost => refuse(EndAbsentOutcome::Preempted),
        }
    }
}

impl EndAbsent {
    fn rows(&self, ending: &[(&Absent, u64)]) -> Vec<Statement> {
        let partition = &self.partition;
        let actor = &self.actor;
        let reason = &self.reason;
        let landed_at = self.landed_at;
        let (from, to) = statuses();
        let mut rows = Vec::from_iter(self.compared.as_ref().map(ComparedHead::guard));
        let all = || ending.iter().map(|(one, _)| *one);
        let operation = |one: &Absent| {
            (&one.operation, partition, &one.subject, &one.target, actor, &self.person, reason, one.is_revoked, landed_at).into()
        };
        rows.extend(insert(INSERT_OPERATIONS, all().map(operation)));
        for (one, version) in ending {
            rows.extend(guarded(CLOSE_READ_BINDING, (to, &one.operation, &one.subject, &one.target, version)));
        }
        rows.extend(insert(
            INSERT_HISTORY,
            all().map(|one| (&one.subject, &one.target, &one.operation, from, to, actor, landed_at).into()),
        ));
        let record = |one: &Absent| (format!("absent:{}", one.operation), actor, reason, partition, &one.operation).into();
        rows.extend(insert(INSERT_RECORDS, all().map(record)));
        rows.extend(insert_edits(all().filter_map(|one| Some((&one.operation, &one.target, one.by_hand.as_ref()?)))));
        let events: Vec<Effect> = all().map(|one| self.event(one)).collect();
        rows.extend(outbox::insert(&events));
        rows
    }

    fn event(&self, access: &Absent) -> Effect {
        let request = PublishedRequest {
            operation: &access.operation,
            version: 1,
            partition: &self.partition,
            batch: None,
            subject_id: access.subject.as_str(),
            target_key: access.target.as_str(),
            action: Action::Revoke,
            status: OperationStatus::Merged,
        };
        Effect::publish_request("request.admitted", &request)
    }
}
