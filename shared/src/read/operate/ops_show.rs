//! All data about one batch or one request, for an operator.

use model::decide::claim::words::asked;
use model::ids::{BatchId, OperationId, branch_name};
use model::secrets::{Audience, Patterns, stored};
use serde_json::{Value, json};

use crate::access::{has_open_grant, in_force, shown_status, state_of};
use crate::error::StoreError;
use crate::read::claim::plan;
use crate::read::secrets::AllPatterns;
use crate::read::settle::batch;
use crate::sql::sql;
use crate::store::Store;

/// Rows of one kind in one answer; a batch has at most 1,000 members.
const ROWS_MAX: u32 = 1_000;
const EFFECTS_MAX: u32 = 200;

const READ_BATCH: &str = sql!(
    "/* ops_show.read_batch */ SELECT JSON_OBJECT('batch_id', CAST(id AS CHAR), 'partition', partition_key, \
     'status', ELT(status, 'RUNNING', 'SUCCEEDED', 'FAILED', 'BLOCKED'), \
     'trigger', ELT(trigger_kind, 'scheduled', 'manual', 'follow_up'), 'requested_by', requested_by, \
     'mr_iid', CAST(mr_iid AS CHAR), 'mr_url', mr_url, 'start_sha', start_sha, 'head_sha', head_sha, 'merge_sha', merge_sha, \
     'fail_code', fail_code, 'fail_cause', ELT(fail_cause, 'content', 'infrastructure', 'rejected'), 'code', code, 'message', message, \
     'step', step, 'suspect_of', CAST(suspect_of AS CHAR), 'settled_by', settled_by, 'version', version, \
     'created_at', DATE_FORMAT(created_at, {RFC_3339}), \
     'updated_at', DATE_FORMAT(updated_at, {RFC_3339}), \
     'progress_at', DATE_FORMAT(progress_at, {RFC_3339}), 'fail_at', DATE_FORMAT(fail_at, {RFC_3339}), \
     'settled_at', DATE_FORMAT(settled_at, {RFC_3339}), \
     'late_merged_at', DATE_FORMAT(late_merged_at, {RFC_3339})), claim_token, partition_key FROM merge_batch WHERE id = ?"
);

const READ_MEMBERS: &str = "/* ops_show.read_members */ \
    SELECT JSON_OBJECT('operation_id', m.operation_id, 'position', m.position, \
        'outcome', ELT(m.outcome, 'merged', 'requeued', 'rejected', 'failed', 'withdrawn', 'expelled'), 'evidence', m.evidence, \
        'subject_id', o.subject_id, 'target_key', o.target_key, 'action', ELT(o.action, 'grant', 'revoke', 'change'), \
        'status', ELT(o.status, 'WAITING', 'IN_BATCH', 'MERGED', 'REJECTED', 'FAILED', 'WITHDRAWN', 'CLOSED')) \
    FROM merge_batch_member m JOIN operation o ON o.operation_id = m.operation_id WHERE m.batch_id = ? ORDER BY m.position LIMIT ?";

macro_rules! select_effects {
    ($name:literal, $rest:literal) => {
        sql!(
            "/* ops_show.",
            $name,
            " */ SELECT JSON_OBJECT('key', dedup_key, 'kind', kind, 'attempts', attempts, 'last_error', last_error, \
             'created_at', DATE_FORMAT(created_at, {RFC_3339}), 'due_at', DATE_FORMAT(due_at, {RFC_3339}), \
             'leased_until', DATE_FORMAT(leased_until, {RFC_3339}), \
             'delivered_at', DATE_FORMAT(delivered_at, {RFC_3339}), \
             'given_up_at', DATE_FORMAT(given_up_at, {RFC_3339})), payload FROM outbox ",
            $rest
        )
    };
}

/// Effects on the forge before events, the latest first.
const READ_EFFECTS_OF_BATCH: &str = select_effects!(
    "read_effects_of_batch",
    "FORCE INDEX (idx_batch) WHERE batch_id = ? ORDER BY kind = 'publish', created_at DESC, dedup_key LIMIT ?"
);

/// A request's own effects are its events. Their keys begin with their type and the request's id.
const READ_EFFECTS_OF_OPERATION: &str = select_effects!(
    "read_effects_of_operation",
    "FORCE INDEX (PRIMARY) WHERE dedup_key LIKE ? OR dedup_key LIKE ? OR dedup_key LIKE ? OR dedup_key LIKE ? OR dedup_key LIKE ? \
     OR dedup_key LIKE ? ORDER BY created_at DESC, dedup_key LIMIT ?"
);

const REQUEST_EVENTS: [&str; 6] =
    ["request.admitted", "request.merged", "request.rejected", "request.failed", "request.withdrawn", "request.superseded"];

macro_rules! select_audit {
    ($name:literal, $rest:literal) => {
        sql!(
            "/* ops_show.",
            $name,
            " */ SELECT JSON_OBJECT('audit_id', dedup_key, 'action', action, 'actor', actor, 'reason', reason, \
             'at', DATE_FORMAT(at, {RFC_3339})), before_state, after_state FROM audit_record ",
            $rest
        )
    };
}

const READ_AUDIT_OF_BATCH: &str =
    select_audit!("read_audit_of_batch", "FORCE INDEX (idx_batch) WHERE batch_id = ? ORDER BY at, dedup_key LIMIT ?");

const READ_AUDIT_OF_OPERATION: &str =
    select_audit!("read_audit_of_operation", "FORCE INDEX (idx_operation) WHERE operation_id = ? ORDER BY at, dedup_key LIMIT ?");

const READ_OPERATION: &str = sql!(
    "/* ops_show.read_operation */ SELECT JSON_OBJECT('operation_id', operation_id, 'partition', partition_key, \
     'subject_id', subject_id, 'target_key', target_key, 'action', ELT(action, 'grant', 'revoke', 'change'), \
     'status', ELT(status, 'WAITING', 'IN_BATCH', 'MERGED', 'REJECTED', 'FAILED', 'WITHDRAWN', 'CLOSED'), \
     'requested_by', requested_by, 'approval_ref', approval_ref, 'priority', priority, 'batch_id', CAST(batch_id AS CHAR), \
     'code', code, 'message', message, 'version', version, \
     'expires_at', DATE_FORMAT(expires_at, {RFC_3339}), \
     'withdraw_requested_at', DATE_FORMAT(withdraw_requested_at, {RFC_3339}), \
     'created_at', DATE_FORMAT(created_at, {RFC_3339}), 'updated_at', DATE_FORMAT(updated_at, {RFC_3339}), \
     'settled_at', DATE_FORMAT(settled_at, {RFC_3339})), subject_id, target_key FROM operation WHERE operation_id = ?"
);

const READ_BINDING: &str = sql!(
    "/* ops_show.read_binding */ SELECT JSON_OBJECT('status', ",
    state_of!("binding"),
    ", 'operation_id', operation_id, \
     'granted_by_operation_id', granted_by_operation_id, 'expiry_rejections', expiry_rejections, 'version', version, \
     'expires_at', DATE_FORMAT(expires_at, {RFC_3339}), 'updated_at', DATE_FORMAT(updated_at, {RFC_3339})) \
     FROM binding WHERE subject_id = ? AND target_key = ?"
);

const READ_WAITING_ROW: &str = sql!(
    "/* ops_show.read_waiting_row */ \
     SELECT JSON_OBJECT('id', CAST(id AS CHAR), 'batch_id', CAST(batch_id AS CHAR), 'bytes', bytes, \
     'content_attempts', content_attempts, 'infra_attempts', infra_attempts, 'suspect_of', CAST(suspect_of AS CHAR), \
     'peer_limit', peer_limit, 'version', version, \
     'rank_at', DATE_FORMAT(rank_at, {RFC_3339}), 'expires_at', DATE_FORMAT(expires_at, {RFC_3339})) \
     FROM merge_batch_request WHERE operation_id = ?"
);

const READ_PATHS: &str = "/* ops_show.read_paths */ \
    SELECT JSON_OBJECT('path', CONVERT(path USING utf8mb4), 'deletes', deletes) FROM request_path \
    WHERE operation_id = ? AND path NOT LIKE '.git/%' ORDER BY path LIMIT ?";

/// History of the access, which includes the time before and after this request.
const READ_HISTORY: &str = sql!(
    "/* ops_show.read_history */ SELECT JSON_OBJECT('operation_id', operation_id, \
     'from', ELT(from_status, 'APPLYING', 'ACTIVE', 'REVOKING', 'REJECTED', 'FAILED', 'CLOSED', 'CHANGING'), \
     'to', ELT(to_status, 'APPLYING', 'ACTIVE', 'REVOKING', 'REJECTED', 'FAILED', 'CLOSED', 'CHANGING'), \
     'batch_id', CAST(batch_id AS CHAR), 'actor', actor, 'at', DATE_FORMAT(at, {RFC_3339})) \
     FROM binding_history FORCE INDEX (idx_relationship) WHERE subject_id = ? AND target_key = ? ORDER BY id DESC LIMIT ?"
);

const READ_MEMBERSHIPS: &str = "/* ops_show.read_memberships */ \
    SELECT JSON_OBJECT('batch_id', CAST(m.batch_id AS CHAR), 'position', m.position, \
        'outcome', ELT(m.outcome, 'merged', 'requeued', 'rejected', 'failed', 'withdrawn', 'expelled'), 'evidence', m.evidence, \
        'batch_status', ELT(b.status, 'RUNNING', 'SUCCEEDED', 'FAILED', 'BLOCKED'), 'mr_url', b.mr_url) \
    FROM merge_batch_member m FORCE INDEX (idx_operation) JOIN merge_batch b ON b.id = m.batch_id \
    WHERE m.operation_id = ? ORDER BY m.batch_id LIMIT ?";

/// One batch: its row, and the name of its branch as `branch`; `None` if there is none.
pub async fn batch_row(store: &Store, batch: BatchId) -> Result<Option<Value>, StoreError> {
    let Some((mut shown, token, partition)) = store.first::<(Value, _, _)>(READ_BATCH, (batch,)).await? else { return Ok(None) };
    shown["branch"] = json!(branch_name(&partition, token));
    Ok(Some(shown))
}

/// One batch: its row, members in order, their changes, effects and audit.
pub async fn batch(store: &Store, batch: BatchId) -> Result<Option<Value>, StoreError> {
    let Some(mut shown) = batch_row(store, batch).await? else { return Ok(None) };
    let patterns = patterns_of(store, &shown).await?;
    shown["members"] = Value::Array(store.rows(READ_MEMBERS, (batch, ROWS_MAX)).await?);
    shown["changes"] = json!(asked(batch::kept_contents(store, batch).await?.iter().map(|(_, change)| change), &patterns));
    shown["effects"] = effects(store.rows(READ_EFFECTS_OF_BATCH, (batch, EFFECTS_MAX)).await?);
    shown["audit"] = audit(store.rows(READ_AUDIT_OF_BATCH, (batch, ROWS_MAX)).await?, &patterns);
    Ok(Some(shown))
}

/// One request's row; `None` if there is none.
pub async fn operation_row(store: &Store, operation: &OperationId) -> Result<Option<Value>, StoreError> {
    let Some((row, ..)) = store.first::<(Value, String, String)>(READ_OPERATION, (operation,)).await? else { return Ok(None) };
    let patterns = patterns_of(store, &row).await?;
    Ok(Some(stored::record(row, &patterns, Audience::Trusted)))
}

async fn patterns_of(store: &Store, row: &Value) -> Result<Patterns, StoreError> {
    Ok(AllPatterns::read(store).await?.of(row["partition"].as_str().unwrap_or_default()).clone())
}

/// One request: its row, its access with its history, its changes, files, waiting row, memberships, effects and audit.
pub async fn operation(store: &Store, operation: &OperationId) -> Result<Option<Value>, StoreError> {
    let row = store.first::<(Value, String, String)>(READ_OPERATION, (operation,)).await?;
    let Some((mut shown, subject, target)) = row else { return Ok(None) };
    // A change may have the subject and the target of an access, but has nothing to do with it.
    shown["binding"] = Value::Null;
    let patterns = patterns_of(store, &shown).await?;
    shown = stored::record(shown, &patterns, Audience::Trusted);
    shown["history"] = json!([]);
    if shown["action"] != "change" {
        if let Some(mut binding) = store.first::<Value>(READ_BINDING, (&subject, &target)).await? {
            binding["status"] = json!(shown_status(&binding["status"])?);
            shown["binding"] = binding;
        }
        shown["history"] = Value::Array(store.rows(READ_HISTORY, (&subject, &target, EFFECTS_MAX)).await?);
    }
    shown["changes"] = json!(plan::asked(store, operation, shown["partition"].as_str().unwrap_or_default()).await?);
    shown["paths"] = Value::Array(store.rows(READ_PATHS, (operation, EFFECTS_MAX)).await?);
    shown["waiting_row"] = store.first::<Value>(READ_WAITING_ROW, (operation,)).await?.unwrap_or_default();
    shown["memberships"] = Value::Array(store.rows(READ_MEMBERSHIPS, (operation, ROWS_MAX)).await?);
    let [admitted, merged, rejected, failed, withdrawn, superseded] = REQUEST_EVENTS.map(|event| format!("{event}:{operation}:%"));
    let keys = (admitted, merged, rejected, failed, withdrawn, superseded, EFFECTS_MAX);
    shown["effects"] = effects(store.rows(READ_EFFECTS_OF_OPERATION, keys).await?);
    shown["audit"] = audit(store.rows(READ_AUDIT_OF_OPERATION, (operation, ROWS_MAX)).await?, &patterns);
    Ok(Some(shown))
}

fn effects(rows: Vec<(Value, Value)>) -> Value {
    let shown = |(mut row, payload): (Value, Value)| {
        row["payload"] = payload;
        row
    };
    rows.into_iter().map(shown).collect()
}

fn audit(rows: Vec<(Value, Option<Value>, Option<Value>)>, patterns: &Patterns) -> Value {
    let shown = |(mut row, before, after): (Value, Option<Value>, Option<Value>)| {
        row["before"] = before.unwrap_or_default();
        row["after"] = after.unwrap_or_default();
        stored::record(row, patterns, Audience::Trusted)
    };
    rows.into_iter().map(shown).collect()
}
