//! Revokes an access that has a grant which waits or is in a batch. A waiting grant is withdrawn. A grant in a batch is not tried again if
//! it fails, and the revoke is claimed after it, because that batch holds the partition's slot.

use super::decide::Admitted;
use super::stored_state::Underway;
use crate::ids::OperationId;
use crate::outbox::{Effect, PublishedRequest};
use crate::packet::{Statement, guarded, insert};
use crate::sql::sql;
use crate::state::{Action, OperationStatus};

const DELETE_WAITING_CHANGE: &str = "/* admit.delete_waiting_change */ DELETE FROM merge_batch_request WHERE id = ? AND batch_id IS NULL";

const WITHDRAW_WAITING_CHANGE: &str = sql!(
    "/* admit.withdraw_waiting_change */ \
    UPDATE operation SET status = {OperationStatus::Withdrawn}, code = 'revoked', message = 'the access is revoked', \
        settled_at = CURRENT_TIMESTAMP(6), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE operation_id = ? AND status = {OperationStatus::Waiting} AND version = ?"
);

const STOP_BATCHED_CHANGE: &str = sql!(
    "/* admit.stop_batched_change */ \
    UPDATE operation SET withdraw_requested_at = COALESCE(withdraw_requested_at, CURRENT_TIMESTAMP(6)), \
        updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE operation_id = ? AND status = {OperationStatus::InBatch} AND version = ?"
);

const INSERT_OVERTAKEN: &str = "/* admit.insert_overtaken */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id) VALUES (?, 'withdraw', ?, ?, ?, ?)";

/// Each admitted revoke of an access that is being changed, with that change.
fn overtaken<'a, 'm>(admitted: &'a [Admitted<'m>]) -> impl Iterator<Item = (&'a Admitted<'m>, &'a OperationId, &'a Underway)> {
    admitted.iter().filter_map(|one| one.from.as_ref().and_then(|from| Some((one, &from.operation, from.underway.as_ref()?))))
}

pub(super) fn waiting_rows(admitted: &[Admitted<'_>]) -> Vec<Statement> {
    let mut rows: Vec<u64> = overtaken(admitted).filter_map(|(_, _, change)| change.waiting_row).collect();
    rows.sort_unstable();
    rows.into_iter().flat_map(|row| guarded(DELETE_WAITING_CHANGE, (row,))).collect()
}

pub(super) fn operations(admitted: &[Admitted<'_>]) -> Vec<Statement> {
    let mut changes: Vec<_> = overtaken(admitted).map(|(_, operation, change)| (operation, change)).collect();
    changes.sort_by_key(|(operation, _)| *operation);
    let end = |(operation, change): (&OperationId, &Underway)| {
        let sql = if change.waiting_row.is_some() { WITHDRAW_WAITING_CHANGE } else { STOP_BATCHED_CHANGE };
        guarded(sql, (operation, change.version))
    };
    changes.into_iter().flat_map(end).collect()
}

pub(super) fn records(admitted: &[Admitted<'_>]) -> Vec<Statement> {
    let row = |(one, operation, _): (&Admitted<'_>, &OperationId, &Underway)| {
        let reason = format!("{} revokes the access", one.member.operation);
        (format!("overtake:{operation}:{}", one.member.operation), &one.member.principal, reason, &one.partition, operation).into()
    };
    insert(INSERT_OVERTAKEN, overtaken(admitted).map(row))
}

/// Events of the withdrawn changes. A change in a batch gets its event when the batch ends.
pub(super) fn effects(admitted: &[Admitted<'_>]) -> Vec<Effect> {
    let event = |(one, operation, change): (&Admitted<'_>, &OperationId, &Underway)| {
        let version = change.version + 1;
        let status = OperationStatus::Withdrawn;
        let grant = PublishedRequest { operation, version, action: Action::Grant, status, ..one.published() };
        Effect::publish_request("request.withdrawn", &grant)
    };
    overtaken(admitted).filter(|(_, _, change)| change.waiting_row.is_some()).map(event).collect()
}
