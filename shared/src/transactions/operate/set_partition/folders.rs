//! Moves the requests for some folders to the partition that owns these folders now. The gates of both partitions are locked.
//!
//! Open proposals stay: the branch has one rules file, and the last approval finds the partition by the paths.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::{OperationId, PartitionKey};
use model::paths::{is_allowed, overlap};
use model::state::OperationStatus;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::sql::sql;
use crate::tx::Tx;

/// The paths with this beginning, also of requests that have ended. Then whether an access that has not ended rests on the request, and
/// whether it is a rejected change, which an operator may let wait again. It leaves out the markers, which name no file.
const READ_PATHS: &str = sql!(
    "/* folders.read_paths */ SELECT p.operation_id, p.path, binding.operation_id IS NOT NULL, \
        request.action = {Action::Change} AND request.status = {OperationStatus::Rejected} \
    FROM request_path p FORCE INDEX (idx_partition_path) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = p.operation_id \
    LEFT JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = request.subject_id AND binding.target_key = request.target_key \
        AND binding.status NOT IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) \
        AND p.operation_id IN (binding.operation_id, binding.granted_by_operation_id) \
    WHERE p.partition_key = ? AND p.path LIKE ? AND p.path NOT LIKE '.git/%'"
);

const READ_OPEN_CHANGES: &str = sql!(
    "/* folders.read_open_changes */ SELECT request.operation_id, request.status, waiting.id, p.path \
    FROM operation request FORCE INDEX (idx_status_operation) \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = request.operation_id \
    STRAIGHT_JOIN request_path p FORCE INDEX (PRIMARY) ON p.operation_id = request.operation_id \
    WHERE request.status IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}, {OperationStatus::Failed}) \
        AND request.action = {Action::Change} AND request.partition_key = ?"
);

/// The files of the replaced changes whose values may return.
const READ_REPLACED_CHANGES: &str = "/* folders.read_replaced_changes */ \
    SELECT operation_id, path FROM place_mark FORCE INDEX (idx_may_return) WHERE may_return = 1 AND partition_key = ?";

const MOVE_ROWS: &str = "/* folders.move_rows */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id SET r.partition_key = ?, r.version = r.version + 1";

const MOVE_OPERATIONS: &str = sql!(
    "/* folders.move_operations */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = j.operation_id SET o.partition_key = ?, o.version = o.version + 1"
);

/// The paths of merged requests move too, because `recover` looks for newer values in the partition of its request.
const MOVE_PATHS: &str = sql!(
    "/* folders.move_paths */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation', \
        path {FILE_PATH} PATH '$.path')) AS j \
    STRAIGHT_JOIN request_path p FORCE INDEX (PRIMARY) ON p.operation_id = j.operation_id AND p.path = j.path SET p.partition_key = ?"
);

/// With their new positions: after the marks that the new owner has for the same file. The condition on `holds` is always true. Without
/// it, MySQL plans a scan of the index while the table is almost empty.
pub(super) const READ_MARKS: &str = "/* folders.read_marks */ \
    SELECT m.operation_id, m.path, m.position + (SELECT COALESCE(MAX(own.position) + 1, 0) FROM place_mark own FORCE INDEX (uk_mark_position) \
        WHERE own.path = m.path AND own.partition_key = ?) \
    FROM place_mark m FORCE INDEX (uk_mark_position) WHERE m.path LIKE ? AND m.partition_key = ? AND m.holds >= 0";

pub(super) const MOVE_MARKS: &str = sql!(
    "/* folders.move_marks */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation', \
        path {FILE_PATH} PATH '$.path', position BIGINT UNSIGNED PATH '$.position')) AS j \
    STRAIGHT_JOIN place_mark m FORCE INDEX (PRIMARY) ON m.operation_id = j.operation_id AND m.path = j.path \
    SET m.partition_key = ?, m.position = j.position, m.version = m.version + 1"
);

/// `prefixes` are those of `to`. Returns the number of moved changes, or why the folders cannot move.
pub(super) async fn take(
    tx: &mut Tx<'_>,
    from: &PartitionKey,
    to: &PartitionKey,
    prefixes: &[String],
) -> Result<Result<usize, String>, StoreError> {
    let mut changes = BTreeMap::<_, Vec<String>>::new();
    for (operation, status, row, path) in tx.rows::<(OperationId, OperationStatus, u64, String)>(READ_OPEN_CHANGES, (from,)).await? {
        changes.entry((operation, status == OperationStatus::InBatch, row)).or_default().push(path);
    }
    let mut rows = BTreeSet::new();
    let mut operations = BTreeSet::new();
    let mut paths = BTreeSet::new();
    let mut marks = BTreeSet::new();
    for prefix in prefixes {
        let start = format!("{}%", prefix.replace('%', "\\%").replace('_', "\\_"));
        let marked = tx.rows::<(OperationId, String, u64)>(READ_MARKS, (to, &start, from)).await?;
        marks.extend(marked.into_iter().filter(|(_, path, _)| is_allowed(path, prefixes)));
        let found = tx.rows::<(OperationId, String, bool, bool)>(READ_PATHS, (from, start)).await?;
        for (operation, path, has_access, is_rejected) in found.into_iter().filter(|(_, path, ..)| is_allowed(path, prefixes)) {
            if has_access {
                return Ok(Err(format!("{path:?} has an access of the partition {from}, and accesses cannot move; revoke them first")));
            }
            operations.extend(is_rejected.then(|| operation.clone()));
            paths.insert((operation, path));
        }
    }
    for ((operation, is_in_batch, row), files) in changes.into_iter().filter(|(_, files)| overlap(files, prefixes).is_some()) {
        let obstacle = match files.iter().find(|path| !is_allowed(path, prefixes)) {
            _ if is_in_batch => format!("is in the active batch of {from}; wait until that batch has ended"),
            Some(path) => format!("also changes {path:?}, which would not move; let it land first, or withdraw it"),
            None => {
                rows.insert(row);
                operations.insert(operation);
                continue;
            }
        };
        return Ok(Err(format!("the request {operation} changes these folders and {obstacle}")));
    }
    let replaced = tx.rows::<(OperationId, String)>(READ_REPLACED_CHANGES, (from,)).await?;
    let moving: BTreeSet<&OperationId> = marks.iter().map(|(operation, ..)| operation).collect();
    if let Some((operation, path)) = replaced.iter().find(|(operation, path)| moving.contains(operation) && !is_allowed(path, prefixes)) {
        return Ok(Err(format!(
            "the value of the replaced request {operation} may return, and it also changes {path:?}, which would not move; run a round first"
        )));
    }
    let moved = rows.len();
    let operations = operations.into_iter().map(|operation| json!(operation)).collect();
    let rows: Vec<Value> = rows.into_iter().map(Value::from).collect();
    let paths = paths.into_iter().map(|(operation, path)| json!({ "operation": operation, "path": path })).collect();
    let marks = marks
        .into_iter()
        .map(|(operation, path, position)| json!({ "operation": operation, "path": path, "position": position }))
        .collect();
    for (sql, items) in [(MOVE_MARKS, marks), (MOVE_ROWS, rows), (MOVE_OPERATIONS, operations), (MOVE_PATHS, paths)] {
        for chunk in items.chunks(CHUNK) {
            tx.write(sql, (json!(chunk).to_string(), to)).await?; // A request that was withdrawn meanwhile has no waiting row.
        }
    }
    Ok(Ok(moved))
}
