//! Ends the claims of a batch's members, table by table: waiting rows, operations, bindings, histories, effects, seats.
//!
//! Guards: each row is still claimed by this batch, each operation still IN_BATCH at the version read,
//! each binding still in the state that this request brought it to.
//! Locks, in house order: waiting rows, operations, bindings, histories, outbox, targets.

mod bindings;

use std::collections::BTreeSet;

use model::decide::claim::render::Idle;
use model::decide::settle::settlement::{FAILS_EVERYBODY, MEMBER_WITHDRAWN, PIPELINE_FAILED, SIBLING_MERGED, TARGET_RED, VALUE_REPLACED};
use model::decide::values::order::HELD;
use model::ids::{BatchId, OperationId, PartitionKey, Principal};
use model::rows::FromRow;
use model::state::{AccessStatus, Action, FILE_UNREAD, MemberOutcome, OperationStatus, TARGET_MOVED};
use serde_json::{Value, json};

use crate::access::{self, Asked};
use crate::error::StoreError;
use crate::outbox::{self, CausingBatch, Effect, PublishedRequest};
use crate::packet::{EXPECT_CHANGED, EXPECT_KEPT, Statement, in_chunks};
use crate::sql::sql;
use crate::transactions::deliveries::clip;
use crate::transactions::seats;
use crate::transactions::settle::fail::{COMMIT_TOO_SLOW, COMMIT_UNFINISHED};
use crate::tx::{Ended, RowsOf, Trip, Tx};
use bindings::move_bindings;
pub(super) use bindings::{HistoryEntry, record_history, renew};

/// After this many rejections of an expiry revoke its access is FAILED, and an operator must look at it.
const EXPIRY_REJECTIONS_MAX: u64 = 3;

/// One member of a batch, as read under the gate.
#[derive(Debug, Clone, FromRow)]
pub struct Member {
    #[mysql(rename = "id")]
    pub waiting_row: u64,
    #[mysql(rename = "operation_id")]
    pub operation: OperationId,
    pub subject_id: String,
    pub target_key: String,
    pub action: Action,
    pub requested_by: String,
    /// A person or a program has ordered it. For a request of the expiry: it ends a temporary role early.
    pub has_requester: bool,
    pub withdraw_requested: bool,
    pub version: u64,
    pub expiry_rejections: u64,
    pub content_attempts: u64,
    /// A batch with it failed by its content, and it may be the cause.
    pub is_suspect: bool,
    /// It had nothing to change when its batch was rendered. For a revoke: where the round looked for the entry, if that is known.
    pub idle: Option<String>,
    /// A grant that changes an access. The access stays as it is until this request is merged.
    pub changes: bool,
    /// A revoke of the same access was admitted after it.
    pub is_overtaken: bool,
    /// The partition to which its file has moved during the batch.
    pub next_partition: Option<PartitionKey>,
    #[mysql(deserialize_with = "model::columns::optional_sql_time")]
    pub expires_at: Option<String>,
}

/// How one member's claim ends.
#[derive(Debug, Clone)]
pub struct MemberEnd {
    pub member: Member,
    pub outcome: MemberOutcome,
    /// For a requeued suspect: most suspects that are claimed together with it. `None`: it is not a suspect.
    pub peer_limit: Option<u64>,
    pub code: Option<String>,
    /// Cut to the length of a message column.
    pub evidence: Option<String>,
}

const READ_MEMBERS: &str = sql!(
    "/* members.read */ \
    SELECT claimed.id, claimed.operation_id, request.subject_id, request.target_key, request.action, request.requested_by, \
        request.requester IS NOT NULL AS has_requester, request.withdraw_requested_at IS NOT NULL AS withdraw_requested, request.version, \
        COALESCE(binding.expiry_rejections, 0) AS expiry_rejections, claimed.content_attempts, \
        claimed.suspect_of IS NOT NULL AS is_suspect, \
        (SELECT SUBSTRING(membership.evidence, 6) FROM merge_batch_member membership \
            WHERE membership.batch_id = claimed.batch_id AND membership.operation_id = claimed.operation_id \
                AND membership.outcome IS NULL) AS idle, \
        request.changes, request.action = {Action::Grant} AND (request.changes = 1 OR request.withdraw_requested_at IS NOT NULL) \
            AND binding.operation_id <> request.operation_id AS is_overtaken, request.expires_at, \
        (SELECT NULLIF(membership.next_partition, claimed.partition_key) FROM merge_batch_member membership \
            WHERE membership.batch_id = claimed.batch_id AND membership.operation_id = claimed.operation_id) AS next_partition \
    FROM merge_batch_request claimed \
    JOIN operation request ON request.operation_id = claimed.operation_id \
    LEFT JOIN binding ON request.action <> {Action::Change} AND binding.subject_id = request.subject_id \
        AND binding.target_key = request.target_key \
    WHERE claimed.batch_id = ? AND request.status = {OperationStatus::InBatch} \
        AND (request.action = {Action::Change} OR binding.status IS NOT NULL) ORDER BY claimed.id"
);

/// A revoke is urgent after its first failed batch, and is claimed before all requests that have not been tried. A revoke that was tried
/// again automatically is not urgent, because it may fail each time.
const REQUEUE_CLAIMED_ROWS: &str = "/* members.requeue_claimed_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$.id', revokes TINYINT PATH '$.revokes', \
        counts TINYINT PATH '$.counts')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id \
    SET r.batch_id = NULL, r.infra_attempts = r.infra_attempts + j.counts, r.is_urgent = (j.revokes = 1 AND r.retries = 0), \
        r.rank_at = IF(j.revokes = 1 AND r.retries = 0, LEAST(r.rank_at, r.created_at - INTERVAL 1 YEAR), r.rank_at), \
        r.version = r.version + 1 WHERE r.batch_id = ?";

const REQUEUE_SUSPECT_ROWS: &str = "/* members.requeue_suspect_claimed_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$.id', peer_limit INT UNSIGNED PATH '$.peer_limit', \
        revokes TINYINT PATH '$.revokes')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id \
    SET r.batch_id = NULL, r.content_attempts = r.content_attempts + 1, r.suspect_of = ?, r.peer_limit = j.peer_limit, \
        r.is_urgent = (j.revokes = 1 AND r.retries = 0), \
        r.rank_at = IF(j.revokes = 1 AND r.retries = 0, LEAST(r.rank_at, r.created_at - INTERVAL 1 YEAR), r.rank_at), \
        r.version = r.version + 1 WHERE r.batch_id = ?";

const DELETE_CLAIMED_ROWS: &str = "/* members.delete_claimed_rows */ \
    DELETE r FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id WHERE r.batch_id = ?";

const PASS_ROW_ON: &str = "/* members.pass_row_on */ UPDATE merge_batch_request SET partition_key = ?, version = version + 1 WHERE id = ?";

const PASS_OPERATION_ON: &str =
    "/* members.pass_operation_on */ UPDATE operation SET partition_key = ?, version = version + 1 WHERE operation_id = ?";

const MOVE_BATCHED_OPERATIONS: &str = sql!(
    "/* members.move_batched_operations */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation', version BIGINT UNSIGNED PATH '$.version', \
        to_status TINYINT PATH '$.status', code VARCHAR(64) PATH '$.code', message VARCHAR(1024) PATH '$.message')) AS j \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = j.operation_id \
    SET o.status = j.to_status, o.code = j.code, o.message = j.message, \
        o.settled_at = IF(j.to_status IN ({OperationStatus::Merged}, {OperationStatus::Rejected}, {OperationStatus::Withdrawn}, \
            {OperationStatus::Closed}), CURRENT_TIMESTAMP(6), NULL), o.updated_at = CURRENT_TIMESTAMP(6), o.version = o.version + 1 \
    WHERE o.status = {OperationStatus::InBatch} AND o.batch_id = ? AND o.version = j.version"
);

const RECORD_OPEN_OUTCOMES: &str = sql!(
    "/* members.record_open_outcomes */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation', \
        outcome TINYINT PATH '$.outcome', evidence VARCHAR(1024) PATH '$.evidence')) AS j \
    STRAIGHT_JOIN merge_batch_member m FORCE INDEX (PRIMARY) ON m.batch_id = ? AND m.operation_id = j.operation_id \
    SET m.outcome = j.outcome, m.evidence = j.evidence WHERE m.outcome IS NULL"
);

/// No other member has evidence before its outcome.
const NOTE_IDLE_OPEN_MEMBERS: &str = sql!(
    "/* members.note_idle_open_members */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation', evidence VARCHAR(1024) PATH '$.evidence')) AS j \
    STRAIGHT_JOIN merge_batch_member m FORCE INDEX (PRIMARY) ON m.batch_id = ? AND m.operation_id = j.operation_id \
    SET m.evidence = j.evidence WHERE m.outcome IS NULL"
);

/// Reads the members that are still in the batch, ordered by their rows.
pub fn read(trip: &mut Trip, batch: BatchId) -> RowsOf<Member> {
    trip.read(READ_MEMBERS, (batch,))
}

/// The states after one end: that of the operation, and those of the binding before and after it (`None`: unchanged).
fn transition(member: &Member, outcome: MemberOutcome) -> (OperationStatus, Option<(AccessStatus, AccessStatus)>) {
    let to = match outcome {
        MemberOutcome::Requeued => return (OperationStatus::Waiting, None),
        MemberOutcome::Merged => OperationStatus::Merged,
        MemberOutcome::Rejected | MemberOutcome::Expelled => OperationStatus::Rejected,
        MemberOutcome::Withdrawn => OperationStatus::Withdrawn,
        // The access is in force with or without the change, so no operator has to look at a change that failed.
        // A grant that a revoke has overtaken must not be tried again.
        MemberOutcome::Failed if member.changes || member.is_overtaken => OperationStatus::Rejected,
        MemberOutcome::Failed => OperationStatus::Failed,
    };
    if member.is_overtaken {
        // The access belongs to the revoke.
        return (to, None);
    }
    (to, Asked::of(member.action, member.changes).map(|asked| access::transition(asked, OperationStatus::InBatch, to)))
}

/// An expiry revoke that is rejected for the third time becomes FAILED, so the sweep tries it again only after growing delays.
fn count_expiry_rejections(mut end: MemberEnd) -> MemberEnd {
    // A failed early end must not use up the attempts of the expiry, after which the whole access is revoked.
    let is_expiry = end.member.requested_by == Principal::expiry().as_str() && !end.member.has_requester;
    // The pipeline may fail for everybody, so the sweep judges its failures by the other batches.
    let is_failed_restore = end.member.changes && end.outcome == MemberOutcome::Failed && end.code.as_deref() != Some(PIPELINE_FAILED);
    if is_expiry && (is_failed_restore || matches!(end.outcome, MemberOutcome::Rejected | MemberOutcome::Expelled)) {
        end.member.expiry_rejections += 1;
        if end.member.expiry_rejections >= EXPIRY_REJECTIONS_MAX {
            tracing::error!(event = "alarm", alarm = "expiry_revoke_failed", operation = %end.member.operation, rejections = end.member.expiry_rejections);
            end.outcome = MemberOutcome::Failed;
        }
    }
    end
}

/// What the transaction writes beside the ends of members. The order of locks decides the place of each.
#[derive(Default)]
pub struct OfBatch<'i> {
    /// Writes of the batch, of contents and of waiting rows.
    pub writes: Vec<Statement>,
    /// Members that stay in the batch with nothing to change.
    pub idle: &'i [Idle],
    pub effects: Vec<Effect>,
    /// Its pipeline did not finish. Such runs have their own count.
    pub is_unfinished: bool,
}

/// Ends the claims of the given members, and with them the transaction. `batch` is the batch after its own guarded write. A guard is
/// lost if a member has changed since it was read.
pub async fn end(
    tx: &mut Tx<'_>,
    batch: &CausingBatch,
    actor: &str,
    ends: Vec<MemberEnd>,
    OfBatch { mut writes, idle, mut effects, is_unfinished }: OfBatch<'_>,
) -> Result<Ended, StoreError> {
    // An expelled member was never in the commit. Its membership keeps that outcome, also if the request is merged later.
    let expelled: BTreeSet<OperationId> =
        ends.iter().filter(|end| end.outcome == MemberOutcome::Expelled).map(|end| end.member.operation.clone()).collect();
    let mut ends: Vec<MemberEnd> = ends.into_iter().map(count_expiry_rejections).collect();
    writes.extend(leave_rows(batch.id, &ends, is_unfinished));
    // Within a table in ascending order of the key: operations first, then bindings.
    ends.sort_by(|a, b| a.member.operation.cmp(&b.member.operation));
    writes.extend(in_chunks(MOVE_BATCHED_OPERATIONS, ends.iter().map(operation_row), |rows| (rows, batch.id), Some(EXPECT_CHANGED)));
    for MemberEnd { member, .. } in &ends {
        if let Some(partition) = &member.next_partition {
            writes.push((PASS_ROW_ON, (partition, member.waiting_row).into()));
            writes.push((PASS_OPERATION_ON, (partition, &member.operation).into()));
        }
    }
    writes.extend(move_bindings(batch, actor, &ends));
    let outcome_row = |end: &MemberEnd| {
        let outcome = if expelled.contains(&end.member.operation) { MemberOutcome::Expelled } else { end.outcome };
        json!({ "operation": end.member.operation, "outcome": outcome.code(), "evidence": end.evidence.as_deref().map(clip) })
    };
    writes.extend(in_chunks(RECORD_OPEN_OUTCOMES, ends.iter().map(outcome_row), |rows| (rows, batch.id), Some(EXPECT_KEPT)));
    let idle_row = |one: &Idle| json!({ "operation": one.operation, "evidence": clip(format!("idle {}", one.looked_at).trim_end()) });
    writes.extend(in_chunks(NOTE_IDLE_OPEN_MEMBERS, idle.iter().map(idle_row), |rows| (rows, batch.id), Some(EXPECT_KEPT)));
    effects.extend(ends.iter().filter_map(|end| event(batch, end)));
    writes.extend(outbox::insert(&effects));
    let transitions: Vec<_> = ends.iter().filter_map(MemberEnd::access_transition).collect();
    seats::end(tx, writes, &transitions).await
}

fn operation_row(end: &MemberEnd) -> Value {
    let (to, _) = transition(&end.member, end.outcome);
    let message = end.evidence.as_deref().map(clip);
    json!({ "operation": end.member.operation, "version": end.member.version, "status": to.code(), "code": end.code, "message": message })
}

/// Halving ends by itself. A hold, a correction, a push of another writer, a red target branch, a trial and another member's error are no
/// faults. So none uses up an attempt.
fn uses_attempt(code: Option<&str>) -> bool {
    let is_correction = matches!(code, Some(HELD | MEMBER_WITHDRAWN | VALUE_REPLACED));
    let is_of_others = matches!(code, Some(TARGET_MOVED | SIBLING_MERGED | TARGET_RED | PIPELINE_FAILED | FAILS_EVERYBODY));
    let is_of_slow_forge = matches!(code, Some(COMMIT_TOO_SLOW | COMMIT_UNFINISHED | FILE_UNREAD));
    !is_correction && !is_of_others && !is_of_slow_forge
}

/// Requeues rows in place, or deletes them: deleting and inserting them again would lock the gaps of the unique key.
fn leave_rows(batch: BatchId, ends: &[MemberEnd], is_unfinished: bool) -> Vec<Statement> {
    let revokes = |end: &MemberEnd| i64::from(end.member.action == Action::Revoke);
    let is_requeued = |end: &&MemberEnd| end.outcome == MemberOutcome::Requeued;
    let requeued = ends.iter().filter(is_requeued).filter(|end| end.peer_limit.is_none());
    let counts = |end: &MemberEnd| i64::from(!is_unfinished && uses_attempt(end.code.as_deref()));
    let requeued = requeued.map(|end| json!({ "id": end.member.waiting_row, "revokes": revokes(end), "counts": counts(end) }));
    let dropped = ends.iter().filter(|end| end.drops_row()).map(|end| end.member.waiting_row);
    let suspect =
        |end: &MemberEnd| end.peer_limit.map(|limit| json!({ "id": end.member.waiting_row, "peer_limit": limit, "revokes": revokes(end) }));
    let suspects = ends.iter().filter(is_requeued).filter_map(suspect);
    let guard = Some(EXPECT_CHANGED);
    let mut writes = in_chunks(REQUEUE_CLAIMED_ROWS, requeued, |rows| (rows, batch), guard);
    writes.extend(in_chunks(DELETE_CLAIMED_ROWS, dropped, |rows| (rows, batch), guard));
    writes.extend(in_chunks(REQUEUE_SUSPECT_ROWS, suspects, |rows| (rows, batch, batch), guard));
    writes
}

fn event(batch: &CausingBatch, end: &MemberEnd) -> Option<Effect> {
    let (status, _) = transition(&end.member, end.outcome);
    let request = PublishedRequest {
        operation: &end.member.operation,
        version: end.member.version + 1,
        partition: &batch.partition,
        batch: Some(batch.id),
        subject_id: &end.member.subject_id,
        target_key: &end.member.target_key,
        action: end.member.action,
        status,
    };
    // The row of a merged request only says by which batch. Here it also says that there was nothing to change.
    let found_nothing = status == OperationStatus::Merged && end.code.is_some();
    let reason = if found_nothing { end.evidence.as_deref().map(clip) } else { None };
    Some(Effect::publish_status(&request)?.with_code(end.code.as_deref()).because(reason.as_deref()))
}

impl MemberEnd {
    fn access_transition(&self) -> Option<seats::Transition<'_>> {
        transition(&self.member, self.outcome).1.map(|(from, to)| (self.member.target_key.as_str(), from, to))
    }

    /// Whether the waiting row is deleted. The rows of MERGED and FAILED requests stay with their batch.
    fn drops_row(&self) -> bool {
        use OperationStatus::{Rejected, Withdrawn};
        matches!(transition(&self.member, self.outcome).0, Rejected | Withdrawn)
    }
}
