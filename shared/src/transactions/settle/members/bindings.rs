//! Moves the accesses of members whose claims end.

use model::ids::{BatchId, OperationId};
use model::state::{AccessStatus, Action, MemberOutcome};
use serde::Serialize;
use serde_json::{Value, json};

use super::{MemberEnd, transition};
use crate::outbox::CausingBatch;
use crate::packet::{CHUNK, EXPECT_KEPT, Statement, in_chunks};
use crate::sql::sql;

/// Each `IF` chooses between a new value and the stored one, which the transaction has not read.
///
/// A changed access gets the `expires_at` of its change. If the change was not merged, the access belongs to its earlier grant again.
/// The time until a review starts when a new access merges. A grant without a merge must not delay the review of an entry that comes back.
const MOVE_APPLIED_BINDINGS: &str = sql!(
    "/* members.move_applied_bindings */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation', \
        subject_id {NAME} PATH '$.subject', \
        target_key {NAME} PATH '$.target', \
        from_status TINYINT PATH '$.from_status', \
        to_status TINYINT PATH '$.to_status', \
        is_granted TINYINT PATH '$.is_granted', \
        ends_now TINYINT PATH '$.ends_now', \
        rejections INT UNSIGNED PATH '$.rejections', \
        changes TINYINT PATH '$.changes', \
        expires_at VARCHAR(26) PATH '$.expires_at')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key \
    SET binding.status = asked.to_status, binding.expiry_rejections = asked.rejections, \
        binding.granted_by_operation_id = IF(asked.is_granted = 1, asked.operation_id, binding.granted_by_operation_id), \
        binding.operation_id = IF(asked.changes = 1 AND asked.is_granted = 0, binding.granted_by_operation_id, binding.operation_id), \
        binding.confirmed_at = IF(asked.changes = 0 AND asked.is_granted = 1, CURRENT_TIMESTAMP(6), binding.confirmed_at), \
        binding.expires_at = IF(asked.ends_now = 1, CURRENT_TIMESTAMP(6), \
            IF(asked.changes = 1 AND asked.is_granted = 1, CAST(asked.expires_at AS DATETIME(6)), binding.expires_at)), \
        binding.updated_at = CURRENT_TIMESTAMP(6), binding.version = binding.version + 1 \
    WHERE binding.status = asked.from_status AND binding.operation_id = asked.operation_id"
);

/// A row of the list in [`MOVE_APPLIED_BINDINGS`]. The flags are 0 or 1, as in their columns.
#[derive(Serialize)]
struct BindingMove<'m> {
    operation: &'m OperationId,
    subject: &'m str,
    target: &'m str,
    from_status: i64,
    to_status: i64,
    /// The member is a grant, and it was merged.
    is_granted: u8,
    /// The requester withdrew the grant too late. Its access expires now, so the sweep restores the earlier state.
    ends_now: u8,
    rejections: u64,
    /// The member is a grant that changes an access in force.
    changes: u8,
    expires_at: Option<&'m str>,
}

impl<'m> BindingMove<'m> {
    fn of(end: &'m MemberEnd, from: AccessStatus, to: AccessStatus) -> Self {
        let member = &end.member;
        let is_granted = member.action == Action::Grant && end.outcome == MemberOutcome::Merged;
        Self {
            operation: &member.operation,
            subject: &member.subject_id,
            target: &member.target_key,
            from_status: from.stored(),
            to_status: to.code(),
            is_granted: u8::from(is_granted),
            ends_now: u8::from(is_granted && member.withdraw_requested),
            rejections: if is_granted { 0 } else { member.expiry_rejections },
            changes: u8::from(member.changes),
            expires_at: member.expires_at.as_deref(),
        }
    }
}

/// A change that was merged although its access has a newer request: the access now belongs to the change. An access whose grant was merged
/// later stays.
const RENEW_OLDER_GRANTS: &str = sql!(
    "/* members.renew_older_grants */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation', \
        subject_id {NAME} PATH '$.subject', \
        target_key {NAME} PATH '$.target', \
        expires_at VARCHAR(26) PATH '$.expires_at')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = asked.subject_id AND binding.target_key = asked.target_key \
    SET binding.granted_by_operation_id = asked.operation_id, binding.expires_at = CAST(asked.expires_at AS DATETIME(6)), \
        binding.updated_at = CURRENT_TIMESTAMP(6), binding.version = binding.version + 1 \
    WHERE binding.status IN ({AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed}) \
        AND binding.granted_by_operation_id < asked.operation_id"
);

const RECORD_BINDING_HISTORY: &str = "/* members.record_binding_history */ \
    INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, batch_id, actor) \
    SELECT asked.subject_id, asked.target_key, asked.operation_id, asked.from_status, asked.to_status, ?, ? \
    FROM JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id VARCHAR(36) PATH '$.operation', subject_id VARCHAR(128) PATH '$.subject', target_key VARCHAR(128) PATH '$.target', \
        from_status TINYINT PATH '$.from_status', to_status TINYINT PATH '$.to_status')) AS asked";

/// The transition of an access, for its history.
pub(in crate::transactions) struct HistoryEntry<'m> {
    pub operation: &'m OperationId,
    pub subject: &'m str,
    pub target: &'m str,
    pub from: AccessStatus,
    pub to: AccessStatus,
}

/// Moves the access of each member, unless the end leaves it as it is.
pub(super) fn move_bindings(batch: &CausingBatch, actor: &str, ends: &[MemberEnd]) -> Vec<Statement> {
    let mut moving: Vec<(&MemberEnd, AccessStatus, AccessStatus)> =
        ends.iter().filter_map(|end| transition(&end.member, end.outcome).1.map(|(from, to)| (end, from, to))).collect();
    moving.sort_by(|(a, ..), (b, ..)| (&a.member.subject_id, &a.member.target_key).cmp(&(&b.member.subject_id, &b.member.target_key)));
    let mut writes: Vec<Statement> = Vec::new();
    for chunk in moving.chunks(CHUNK) {
        let rows: Vec<_> = chunk.iter().map(|(end, from, to)| BindingMove::of(end, *from, *to)).collect();
        // The access belongs to the member until the member ends.
        writes.extend([(MOVE_APPLIED_BINDINGS, (json!(rows).to_string(),).into()), (EXPECT_KEPT, (chunk.len(),).into())]);
        let history = chunk.iter().map(|(end, from, to)| HistoryEntry {
            operation: &end.member.operation,
            subject: &end.member.subject_id,
            target: &end.member.target_key,
            from: *from,
            to: *to,
        });
        writes.push(record_history(batch.id, actor, history));
    }
    let landed = ends.iter().filter(|end| end.member.is_overtaken && end.outcome == MemberOutcome::Merged).map(|end| &end.member);
    writes.extend(renew(landed.map(|one| (&one.operation, &one.subject_id, &one.target_key, &one.expires_at))));
    writes
}

pub(in crate::transactions) fn record_history<'m>(
    batch: BatchId,
    actor: &str,
    entries: impl Iterator<Item = HistoryEntry<'m>>,
) -> Statement {
    let rows = entries.map(|entry| {
        json!({
            "operation": entry.operation, "subject": entry.subject, "target": entry.target,
            "from_status": entry.from.code(), "to_status": entry.to.code(),
        })
    });
    (RECORD_BINDING_HISTORY, (batch, actor, rows.collect::<Value>().to_string()).into())
}

/// Stores merged changes of accesses that have a newer request.
pub(in crate::transactions) fn renew<'m>(
    changes: impl Iterator<Item = (&'m OperationId, &'m String, &'m String, &'m Option<String>)>,
) -> Vec<Statement> {
    let mut changes: Vec<_> = changes.collect();
    changes.sort_by_key(|(_, subject, target, _)| (*subject, *target));
    let rows = changes.iter().map(
        |(operation, subject, target, ends)| json!({ "operation": operation, "subject": subject, "target": target, "expires_at": ends }),
    );
    // For an access that is revoked there is nothing to store.
    in_chunks(RENEW_OLDER_GRANTS, rows, |rows| (rows,), None)
}
