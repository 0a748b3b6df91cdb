//! Moves the accesses of members whose claims end.

use serde_json::{Value, json};

use super::{MemberEnd, transition};
use crate::ids::{BatchId, OperationId};
use crate::outbox::CausingBatch;
use crate::packet::{CHUNK, EXPECT_KEPT, Statement, in_chunks};
use crate::sql::sql;
use crate::state::{AccessStatus, Action, MemberOutcome};

/// A changed access gets the `expires_at` of its change. If the change was not merged, the access belongs to its earlier grant again.
const MOVE_APPLIED_BINDINGS: &str = sql!(
    "/* members.move_applied_bindings */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.o', \
        subject_id {NAME} PATH '$.u', \
        target_key {NAME} PATH '$.t', \
        from_status TINYINT PATH '$.f', to_status TINYINT PATH '$.s', \
        is_granted TINYINT PATH '$.g', ends_now TINYINT PATH '$.e', rejections INT UNSIGNED PATH '$.r', \
        changes TINYINT PATH '$.c', expires_at VARCHAR(26) PATH '$.x')) AS j \
    STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = j.subject_id AND b.target_key = j.target_key \
    SET b.status = j.to_status, b.expiry_rejections = j.rejections, \
        b.granted_by_operation_id = IF(j.is_granted = 1, j.operation_id, b.granted_by_operation_id), \
        b.operation_id = IF(j.changes = 1 AND j.is_granted = 0, b.granted_by_operation_id, b.operation_id), \
        b.expires_at = IF(j.ends_now = 1, CURRENT_TIMESTAMP(6), \
            IF(j.changes = 1 AND j.is_granted = 1, CAST(j.expires_at AS DATETIME(6)), b.expires_at)), \
        b.updated_at = CURRENT_TIMESTAMP(6), b.version = b.version + 1 \
    WHERE b.status = j.from_status AND b.operation_id = j.operation_id"
);

/// A change that was merged although its access has a newer request: the access now belongs to the change. An access whose grant was merged
/// later stays.
const RENEW_OLDER_GRANTS: &str = sql!(
    "/* members.renew_older_grants */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.o', \
        subject_id {NAME} PATH '$.u', \
        target_key {NAME} PATH '$.t', expires_at VARCHAR(26) PATH '$.x')) AS j \
    STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = j.subject_id AND b.target_key = j.target_key \
    SET b.granted_by_operation_id = j.operation_id, b.expires_at = CAST(j.expires_at AS DATETIME(6)), \
        b.updated_at = CURRENT_TIMESTAMP(6), b.version = b.version + 1 \
    WHERE b.status IN ({AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed}) \
        AND b.granted_by_operation_id < j.operation_id"
);

const RECORD_BINDING_HISTORY: &str = "/* members.record_binding_history */ \
    INSERT INTO binding_history (subject_id, target_key, operation_id, from_status, to_status, batch_id, actor) \
    SELECT j.subject_id, j.target_key, j.operation_id, j.from_status, j.to_status, ?, ? \
    FROM JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id VARCHAR(36) PATH '$.o', subject_id VARCHAR(128) PATH '$.u', target_key VARCHAR(128) PATH '$.t', \
        from_status TINYINT PATH '$.h', to_status TINYINT PATH '$.s')) AS j";

/// Moves the access of each member, unless the end leaves it as it is.
pub(super) fn move_bindings(batch: &CausingBatch, actor: &str, ends: &[MemberEnd]) -> Vec<Statement> {
    let mut moving: Vec<(&MemberEnd, AccessStatus, AccessStatus)> =
        ends.iter().filter_map(|end| transition(&end.member, end.outcome).1.map(|(from, to)| (end, from, to))).collect();
    moving.sort_by(|(a, ..), (b, ..)| (&a.member.subject_id, &a.member.target_key).cmp(&(&b.member.subject_id, &b.member.target_key)));
    let mut writes: Vec<Statement> = Vec::new();
    for chunk in moving.chunks(CHUNK) {
        let rows = chunk.iter().map(|(end, from, to)| {
            let is_granted = end.member.action == Action::Grant && end.outcome == MemberOutcome::Merged;
            // Its requester withdrew it too late: its access expires now, so the sweep restores the earlier state.
            let ends_now = is_granted && end.member.withdraw_requested;
            json!({
                "o": end.member.operation, "u": end.member.subject_id, "t": end.member.target_key,
                "f": from.stored(), "h": from.code(), "s": to.code(), "g": i64::from(is_granted), "e": i64::from(ends_now),
                "r": if is_granted { 0 } else { end.member.expiry_rejections },
                "c": i64::from(end.member.changes), "x": end.member.expires_at,
            })
        });
        let rows = rows.collect::<Value>().to_string();
        // The access belongs to the member until the member ends.
        writes.extend([(MOVE_APPLIED_BINDINGS, (&rows,).into()), (EXPECT_KEPT, (chunk.len(),).into())]);
        writes.push(record_history(batch.id, actor, rows));
    }
    let landed = ends.iter().filter(|end| end.member.is_overtaken && end.outcome == MemberOutcome::Merged).map(|end| &end.member);
    writes.extend(renew(landed.map(|one| (&one.operation, &one.subject_id, &one.target_key, &one.expires_at))));
    writes
}

/// Records transitions of accesses. `rows` is a JSON list of objects with operation (`o`), subject (`u`), target (`t`), and the states
/// before (`h`) and after (`s`).
pub(in crate::transactions) fn record_history(batch: BatchId, actor: &str, rows: String) -> Statement {
    (RECORD_BINDING_HISTORY, (batch, actor, rows).into())
}

/// Stores merged changes of accesses that have a newer request.
pub(in crate::transactions) fn renew<'m>(
    changes: impl Iterator<Item = (&'m OperationId, &'m String, &'m String, &'m Option<String>)>,
) -> Vec<Statement> {
    let mut changes: Vec<_> = changes.collect();
    changes.sort_by_key(|(_, subject, target, _)| (*subject, *target));
    let rows = changes.iter().map(|(operation, subject, target, ends)| json!({ "o": operation, "u": subject, "t": target, "x": ends }));
    // For an access that is revoked there is nothing to store.
    in_chunks(RENEW_OLDER_GRANTS, rows, |rows| (rows,), None)
}
