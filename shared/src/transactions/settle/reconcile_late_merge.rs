//! Corrects a FAILED batch that was merged nevertheless.
//!
//! The batch stays FAILED and stores when it was found merged. Each member becomes MERGED from any state, unless it is `missing`, is in a later
//! batch, or was merged by one. Its access follows if the member is still the last request for it, and takes its seat again even above the
//! capacity.
//!
//! Guards: the batch is FAILED and not yet found merged; each row in the state and version read.
//! Refusals: `Known`, `NotFailed`, `UnknownBatch`.
//! Locks, in house order: gate, batch, waiting rows, operations, bindings, histories, outbox, targets.

use model::ids::{BatchId, OperationId};
use model::rows::FromRow;
use model::state::{AccessStatus, Action, BatchStatus, OperationStatus};
use serde_json::{Value, json};

use crate::access::Asked;
use crate::error::StoreError;
use crate::outbox::{CausingBatch, Effect, PublishedRequest};
use crate::packet::CHUNK;
use crate::sql::sql;
use crate::transactions::seats;
use crate::transactions::settle::batch_row::lock_gate_of;
use crate::transactions::settle::members::{HistoryEntry, record_history, renew};
use crate::tx::{Begin, Guarded, Tx, TxResult, outcomes, refuse, rerun};

#[derive(Debug, Clone)]
pub struct ReconcileLateMerge {
    pub batch: BatchId,
    pub by: String,
    /// The commit by which it is on the target branch.
    pub merge_sha: String,
    /// The members whose changes that commit lacks.
    pub missing: Vec<OperationId>,
}

outcomes! {
    pub enum ReconcileLateMergeOutcome {
        /// This many members became MERGED.
        Reconciled { members: usize } = "reconciled",
        /// It was reconciled before.
        Known = "known",
        NotFailed { status: BatchStatus } = "not_failed",
        UnknownBatch = "unknown_batch",
        Preempted = "preempted",
    }
}

const MARK_FAILED_BATCH_MERGED: &str = sql!(
    "/* reconcile_late_merge.mark_unmarked_failed_batch */ \
    UPDATE merge_batch SET late_merged_at = CURRENT_TIMESTAMP(6), merge_sha = ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Failed} AND late_merged_at IS NULL"
);

/// Members that were not expelled, with their present states and those of their accesses.
const READ_GONE_MEMBERS: &str = sql!(
    "/* reconcile_late_merge.read_gone_members */ \
    SELECT request.operation_id, request.subject_id, request.target_key, request.action, request.status, request.version, \
        waiting.id AS waiting_row, binding.status AS access_status, binding.version AS access_version, \
        binding.operation_id <=> request.operation_id AS is_last_request, request.changes, request.expires_at \
    FROM merge_batch_member membership \
    JOIN operation request ON request.operation_id = membership.operation_id \
    LEFT JOIN binding ON request.action <> {Action::Change} AND binding.subject_id = request.subject_id \
        AND binding.target_key = request.target_key \
    LEFT JOIN merge_batch_request waiting ON waiting.operation_id = request.operation_id AND waiting.batch_id IS NULL \
    WHERE membership.batch_id = ? AND membership.outcome <> {MemberOutcome::Expelled} \
        AND request.status NOT IN ({OperationStatus::InBatch}, {OperationStatus::Merged}) ORDER BY request.operation_id"
);

const DELETE_WAITING_ROWS: &str = "/* reconcile_late_merge.delete_waiting_rows */ \
    DELETE r FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id WHERE r.batch_id IS NULL";

const MERGE_READ_OPERATIONS: &str = sql!(
    "/* reconcile_late_merge.merge_read_operations */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation', version BIGINT UNSIGNED PATH '$.version', \
        from_status TINYINT PATH '$.from_status')) AS j \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = j.operation_id \
    SET o.status = {OperationStatus::Merged}, o.batch_id = ?, o.code = 'late_merge', o.message = NULL, o.superseded_by = NULL, \
        o.settled_at = CURRENT_TIMESTAMP(6), o.updated_at = CURRENT_TIMESTAMP(6), o.version = o.version + 1 \
    WHERE o.status = j.from_status AND o.version = j.version"
);

const MOVE_READ_BINDINGS: &str = sql!(
    "/* reconcile_late_merge.move_read_bindings */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation', \
        subject_id {NAME} PATH '$.subject', \
        target_key {NAME} PATH '$.target', \
        from_status TINYINT PATH '$.from', to_status TINYINT PATH '$.to', version BIGINT UNSIGNED PATH '$.version', \
        changes TINYINT PATH '$.changes', expires_at VARCHAR(26) PATH '$.expires_at')) AS j \
    STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = j.subject_id AND b.target_key = j.target_key \
    SET b.status = j.to_status, b.expiry_rejections = 0, \
        b.granted_by_operation_id = IF(j.to_status = {AccessStatus::Active}, j.operation_id, b.granted_by_operation_id), \
        b.confirmed_at = IF(j.changes = 0 AND j.to_status = {AccessStatus::Active}, CURRENT_TIMESTAMP(6), b.confirmed_at), \
        b.expires_at = IF(j.changes = 1, CAST(j.expires_at AS DATETIME(6)), b.expires_at), \
        b.updated_at = CURRENT_TIMESTAMP(6), b.version = b.version + 1 \
    WHERE b.status = j.from_status AND b.version = j.version AND b.operation_id = j.operation_id"
);

const INSERT_AUDIT: &str = "/* reconcile_late_merge.insert_audit */ \
    INSERT INTO audit_record (dedup_key, action, actor, partition_key, batch_id, after_state) VALUES (?, 'late_merge', ?, ?, ?, ?)";

#[derive(FromRow)]
struct GoneMember {
    #[mysql(rename = "operation_id")]
    operation: OperationId,
    subject_id: String,
    target_key: String,
    action: Action,
    status: OperationStatus,
    version: u64,
    waiting_row: Option<u64>,
    /// `None`: the request has no access.
    access_status: Option<AccessStatus>,
    access_version: Option<u64>,
    /// No other request for the access was admitted after it.
    is_last_request: bool,
    /// A grant that changes an access.
    changes: bool,
    #[mysql(deserialize_with = "model::columns::optional_sql_time")]
    expires_at: Option<String>,
}

impl GoneMember {
    /// The transition of its access: state before, state after, version. `None`: the access belongs to another request, or has this state already.
    fn access_move(&self) -> Option<(AccessStatus, AccessStatus, u64)> {
        let asked = Asked::of(self.action, self.changes)?;
        let to = asked.status(OperationStatus::Merged);
        let from = if self.changes { asked.status(OperationStatus::Waiting) } else { self.access_status? };
        (self.is_last_request && from != to).then_some((from, to, self.access_version?))
    }

    fn access_transition(&self) -> Option<seats::Transition<'_>> {
        self.access_move().map(|(from, to, _)| (self.target_key.as_str(), from, to))
    }

    fn event(&self, batch: &CausingBatch) -> Effect {
        let request = PublishedRequest {
            operation: &self.operation,
            version: self.version + 1,
            partition: &batch.partition,
            batch: Some(batch.id),
            subject_id: &self.subject_id,
            target_key: &self.target_key,
            action: self.action,
            status: OperationStatus::Merged,
        };
        Effect::publish_request("request.merged", &request)
    }
}

impl Guarded for ReconcileLateMerge {
    const NAME: &'static str = "reconcile_late_merge";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = ReconcileLateMergeOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<ReconcileLateMergeOutcome> {
        let Some(row) = lock_gate_of(tx, self.batch).await? else { return refuse(ReconcileLateMergeOutcome::UnknownBatch) };
        if tx.write(MARK_FAILED_BATCH_MERGED, (&self.merge_sha, self.batch)).await? == 0 {
            return refuse(match row.status {
                BatchStatus::Failed => ReconcileLateMergeOutcome::Known,
                status => ReconcileLateMergeOutcome::NotFailed { status },
            });
        }
        let batch = row.after_write();
        let mut members = tx.rows::<GoneMember>(READ_GONE_MEMBERS, (self.batch,)).await?;
        members.retain(|member| !self.missing.contains(&member.operation));
        if !merge_operations(tx, self.batch, &members).await? || !self.move_bindings(tx, &members).await? {
            return rerun(ReconcileLateMergeOutcome::Preempted);
        }
        let merged: Vec<&OperationId> = members.iter().map(|member| &member.operation).collect();
        let after = json!({ "merge_sha": self.merge_sha, "merged": merged }).to_string();
        let audit = (format!("late_merge:{}", row.token.hex()), &self.by, &batch.partition, batch.id, after);
        tx.record_once(INSERT_AUDIT, audit).await?;
        let events: Vec<Effect> = members.iter().map(|member| member.event(&batch)).collect();
        tx.emit(&events).await?;
        let transitions: Vec<_> = members.iter().filter_map(GoneMember::access_transition).collect();
        let ended = seats::end(tx, Vec::new(), &transitions).await?;
        ended.commit_or_rerun(ReconcileLateMergeOutcome::Reconciled { members: members.len() }, ReconcileLateMergeOutcome::Preempted)
    }
}

/// `false`: a member changed since it was read.
async fn merge_operations(tx: &mut Tx<'_>, batch: BatchId, members: &[GoneMember]) -> Result<bool, StoreError> {
    let mut waiting: Vec<u64> = members.iter().filter_map(|member| member.waiting_row).collect();
    waiting.sort_unstable();
    for chunk in waiting.chunks(CHUNK) {
        if tx.write_list(DELETE_WAITING_ROWS, chunk).await? != chunk.len() as u64 {
            return Ok(false);
        }
    }
    for chunk in members.chunks(CHUNK) {
        let rows: Vec<Value> = chunk
            .iter()
            .map(|member| json!({ "operation": member.operation, "version": member.version, "from_status": member.status.code() }))
            .collect();
        if tx.write(MERGE_READ_OPERATIONS, (json!(rows).to_string(), batch)).await? != chunk.len() as u64 {
            return Ok(false);
        }
    }
    Ok(true)
}

impl ReconcileLateMerge {
    async fn move_bindings(&self, tx: &mut Tx<'_>, members: &[GoneMember]) -> Result<bool, StoreError> {
        let mut moving: Vec<_> = members.iter().filter_map(|member| member.access_move().map(|to| (member, to))).collect();
        moving.sort_by(|(a, _), (b, _)| (&a.subject_id, &a.target_key).cmp(&(&b.subject_id, &b.target_key)));
        for chunk in moving.chunks(CHUNK) {
            let rows = chunk.iter().map(|(member, (from, to, version))| {
                json!({
                    "operation": member.operation, "subject": member.subject_id, "target": member.target_key, "from": from.stored(),
                    "to": to.code(), "version": version, "changes": i64::from(member.changes), "expires_at": member.expires_at,
                })
            });
            let rows = rows.collect::<Value>().to_string();
            if tx.write(MOVE_READ_BINDINGS, (rows,)).await? != chunk.len() as u64 {
                return Ok(false);
            }
            let history = chunk.iter().map(|(member, (from, to, _))| HistoryEntry {
                operation: &member.operation,
                subject: &member.subject_id,
                target: &member.target_key,
                from: *from,
                to: *to,
            });
            let (sql, params) = record_history(self.batch, &self.by, history);
            tx.write_exactly(chunk.len(), sql, params).await?;
        }
        let overtaken = members.iter().filter(|member| member.changes && !member.is_last_request);
        for (sql, params) in renew(overtaken.map(|one| (&one.operation, &one.subject_id, &one.target_key, &one.expires_at))) {
            tx.write(sql, params).await?;
        }
        Ok(true)
    }
}
