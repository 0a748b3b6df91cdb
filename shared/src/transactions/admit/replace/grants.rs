//! A new request for an access replaces its grant that has not merged. Guard: that grant has the status and the version read.

use model::state::{Action, OperationStatus};
use mysql_async::Params;
use serde_json::{Value, json};

use crate::outbox::{Effect, PublishedRequest};
use crate::packet::{guarded, guarded_list, insert};
use crate::sql::sql;
use crate::transactions::admit::decide::Admitted;
use crate::transactions::admit::stored_state::{Access, FailedGrant, Underway};
use crate::transactions::admit::write::Beside;

const DELETE_KEPT_ROWS: &str = "/* admit.delete_kept_rows */ \
    DELETE waiting FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (PRIMARY) ON waiting.id = asked.id WHERE waiting.batch_id IS NOT NULL";

const CLOSE_FAILED_OPERATIONS: &str = sql!(
    "/* admit.close_failed_operations */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation', version BIGINT UNSIGNED PATH '$.version')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    SET request.status = {OperationStatus::Closed}, request.settled_at = CURRENT_TIMESTAMP(6), \
        request.updated_at = CURRENT_TIMESTAMP(6), request.version = request.version + 1 \
    WHERE request.status = {OperationStatus::Failed} AND request.version = asked.version"
);

const INSERT_CLOSINGS: &str = "/* admit.insert_closings */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id, before_state, after_state) \
    VALUES (?, 'close_failed', ?, ?, ?, ?, ?, ?)";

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

/// A failed grant is CLOSED, so it is not tried again. If it is found on the target branch later, it becomes MERGED, but the access
/// still belongs to the new request.
pub(super) fn close_failed(admitted: &[Admitted<'_>], writes: &mut Beside) {
    let mut rows = Vec::new();
    let mut operations = Vec::new();
    let mut records: Vec<Params> = Vec::new();
    for one @ Admitted { member, .. } in admitted {
        let Some(Access { operation, failed_grant: Some(FailedGrant { version, row, partition }), .. }) = &one.from else { continue };
        rows.push(*row);
        operations.push((operation, *version));
        let state = |status: OperationStatus, version: u64| json!({ "status": status.name(), "version": version }).to_string();
        let before = state(OperationStatus::Failed, *version);
        let after = state(OperationStatus::Closed, version + 1);
        let how = if member.request.action == Action::Grant { "sent again as" } else { "revoked by" };
        let reason = format!("{how} {}", member.operation);
        records.push((format!("close_failed:{operation}"), &member.principal, reason, partition, operation, before, after).into());
        let status = OperationStatus::Closed;
        let grant = PublishedRequest { operation, version: version + 1, partition, action: Action::Grant, status, ..one.published() };
        writes.effects.extend(Effect::publish_status(&grant));
    }
    rows.sort_unstable();
    operations.sort_unstable();
    let operations: Vec<Value> = operations.iter().map(|(id, version)| json!({ "operation": id, "version": version })).collect();
    writes.waiting_rows.extend(guarded_list(DELETE_KEPT_ROWS, &rows));
    writes.operations.extend(guarded_list(CLOSE_FAILED_OPERATIONS, &operations));
    writes.records.extend(insert(INSERT_CLOSINGS, records));
}

/// A revoke withdraws a waiting grant. For a grant in a batch it stores that wish, and a round makes the batch again without it. The
/// revoke is claimed after it, because that batch holds the partition's slot.
pub(super) fn withdraw_underway(admitted: &[Admitted<'_>], writes: &mut Beside) {
    let mut rows = Vec::new();
    let mut operations = Vec::new();
    let mut records: Vec<Params> = Vec::new();
    for one @ Admitted { member, partition, .. } in admitted {
        let Some(Access { operation, underway: Some(Underway { version, waiting_row, .. }), .. }) = &one.from else { continue };
        let reason = format!("{} revokes the access", member.operation);
        records.push((format!("overtake:{operation}:{}", member.operation), &member.principal, reason, partition, operation).into());
        if let Some(row) = waiting_row {
            rows.push(*row);
            operations.push((operation, *version, WITHDRAW_WAITING_CHANGE));
            let status = OperationStatus::Withdrawn;
            let grant = PublishedRequest { operation, version: version + 1, action: Action::Grant, status, ..one.published() };
            writes.effects.extend(Effect::publish_status(&grant));
        } else {
            operations.push((operation, *version, STOP_BATCHED_CHANGE));
        }
    }
    rows.sort_unstable();
    operations.sort_unstable();
    writes.waiting_rows.extend(rows.into_iter().flat_map(|row| guarded(DELETE_WAITING_CHANGE, (row,))));
    writes.operations.extend(operations.into_iter().flat_map(|(id, version, sql)| guarded(sql, (id, version))));
    writes.records.extend(insert(INSERT_OVERTAKEN, records));
}
