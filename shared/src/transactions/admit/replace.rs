//! Admits a grant or a revoke after a failed grant. The failed grant is CLOSED in the same transaction, so it is not tried again.
//!
//! If the failed grant is found on the target branch later, it becomes MERGED. The access still belongs to the new request.

use mysql_async::Params;
use serde_json::{Value, json};

use super::decide::Admitted;
use super::stored_state::Access;
use crate::ids::PartitionKey;
use crate::outbox::{Effect, PublishedRequest};
use crate::packet::{Statement, guarded_list, insert};
use crate::sql::sql;
use crate::state::{Action, OperationStatus};

/// A FAILED grant as it was read.
#[derive(Debug, Clone)]
pub(super) struct FailedGrant {
    pub version: u64,
    /// Its row in the waiting set, which is kept with its batch.
    pub row: u64,
    pub partition: PartitionKey,
}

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

fn replaced<'a, 'm>(admitted: &'a [Admitted<'m>]) -> impl Iterator<Item = (&'a Admitted<'m>, &'a Access, &'a FailedGrant)> {
    admitted.iter().filter_map(|one| {
        let old = one.from.as_ref()?;
        Some((one, old, old.failed_grant.as_ref()?))
    })
}

pub(super) fn waiting_rows(admitted: &[Admitted<'_>]) -> Vec<Statement> {
    let mut rows: Vec<u64> = replaced(admitted).map(|(.., failed)| failed.row).collect();
    rows.sort_unstable();
    guarded_list(DELETE_KEPT_ROWS, &rows)
}

pub(super) fn operations(admitted: &[Admitted<'_>]) -> Vec<Statement> {
    let mut sorted: Vec<_> = replaced(admitted).collect();
    sorted.sort_by_key(|(_, old, _)| &old.operation);
    let rows: Vec<Value> = sorted.iter().map(|(_, old, failed)| json!({ "operation": old.operation, "version": failed.version })).collect();
    guarded_list(CLOSE_FAILED_OPERATIONS, &rows)
}

pub(super) fn records(admitted: &[Admitted<'_>]) -> Vec<Statement> {
    let row = |(one, old, failed): (&Admitted<'_>, &Access, &FailedGrant)| -> Params {
        let state = |status: OperationStatus, version: u64| json!({ "status": status.name(), "version": version }).to_string();
        let before = state(OperationStatus::Failed, failed.version);
        let after = state(OperationStatus::Closed, failed.version + 1);
        let how = if one.member.request.action == Action::Grant { "sent again as" } else { "revoked by" };
        let key = format!("close_failed:{}", old.operation);
        let reason = format!("{how} {}", one.member.operation);
        (key, &one.member.principal, reason, &failed.partition, &old.operation, before, after).into()
    };
    insert(INSERT_CLOSINGS, replaced(admitted).map(row))
}

pub(super) fn effects(admitted: &[Admitted<'_>]) -> Vec<Effect> {
    let event = |(one, old, failed): (&Admitted<'_>, &Access, &FailedGrant)| {
        let closed = PublishedRequest {
            operation: &old.operation,
            version: failed.version + 1,
            partition: &failed.partition,
            action: Action::Grant,
            status: OperationStatus::Closed,
            ..one.published()
        };
        Effect::publish_request("request.withdrawn", &closed)
    };
    replaced(admitted).map(event).collect()
}
