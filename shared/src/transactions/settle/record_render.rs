//! Stores the start commit of a batch, and expels the members that cannot be rendered on it.
//!
//! Guard: the batch is RUNNING, it is not failing, and its start is not stored yet.
//! Refusals: `Preempted`, `UnknownBatch`.
//! Locks, in house order: gate, batch, marks, values, waiting rows, operations, bindings, histories, outbox, targets.

use model::decide::claim::render::{Idle, Members};
use model::decide::values::Kept;
use model::decide::values::changed::ValueChange;
use model::decide::values::order::Mark;
use model::ids::{BatchId, OperationId};
use model::state::{BatchStatus, MemberOutcome};
use serde_json::json;

use crate::error::StoreError;
use crate::outbox::{CausingBatch, Effect};
use crate::packet::{CHUNK, EXPECT_KEPT, Statement};
use crate::sql::sql;
use crate::transactions::outdated_values;
use crate::transactions::settle::batch_row::lock_and_write;
use crate::transactions::settle::members::{self, MemberEnd, OfBatch};
use crate::tx::{Begin, Guarded, Tx, TxResult, outcomes, refuse};
pub use model::decide::claim::render::Expelled;

/// Code of a batch whose members were all expelled.
pub const EMPTY: &str = "empty";

#[derive(Debug, Clone)]
pub struct RecordRender {
    pub batch: BatchId,
    pub by: String,
    pub start_sha: String,
    pub expelled: Vec<Expelled>,
    /// Members without anything to change. Their records say so after the merge.
    pub idle: Vec<Idle>,
    /// Changes completed with the present content of the files, so that they can be undone.
    pub learnt: Members,
    /// The marks of the members that leave some of their places as they are.
    pub skipping: Vec<Mark>,
    /// The old and the new values of the members that stay.
    pub values: Vec<ValueChange>,
}

outcomes! {
    pub enum RecordRenderOutcome {
        /// The start is stored; this many members are left.
        Recorded { left: usize } = "recorded",
        /// No member was left: the batch ended as FAILED with code `empty`.
        Emptied = "emptied",
        Preempted = "preempted",
        UnknownBatch = "unknown_batch",
    }
}

const STORE_START_OF_UNRENDERED_BATCH: &str = sql!(
    "/* record_render.start_running_unrendered_batch */ UPDATE merge_batch SET start_sha = ?, step = '{BatchStep::Rendered}', \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running} AND fail_code IS NULL AND start_sha IS NULL"
);

const STORE_LEARNT: &str = sql!(
    "/* record_render.store_learnt */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation', \
        content LONGTEXT CHARACTER SET utf8mb4 PATH '$.content')) AS j \
    STRAIGHT_JOIN operation_content c FORCE INDEX (PRIMARY) ON c.operation_id = j.operation_id SET c.content = j.content"
);

const STORE_SKIPPED_PLACES: &str = sql!(
    "/* record_render.store_skipped_places */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', path {FILE_PATH} PATH '$.path', \
        terms LONGTEXT PATH '$.terms')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id AND mark.path = asked.path \
    SET mark.terms = asked.terms, mark.version = mark.version + 1"
);

/// A text of JSON stands for NULL if it is empty.
const INSERT_VALUES: &str = sql!(
    "/* record_render.insert_values */ \
    INSERT INTO value_change (batch_id, operation_id, number, path, partition_key, target_key, key_name, place, old_value, new_value, is_hold) \
    SELECT request.batch_id, listed.operation_id, listed.number, listed.path, request.partition_key, request.target_key, listed.key_name, \
        listed.place, NULLIF(listed.old_value, ''), NULLIF(listed.new_value, ''), COALESCE(mark.began_as_hold OR mark.holds, 0) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', number INT UNSIGNED PATH '$.number', path {FILE_PATH} PATH '$.path', \
        key_name {FILE_PATH} PATH '$.key', place TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.place', \
        old_value TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.old', \
        new_value TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.new')) AS listed \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id \
    LEFT JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = listed.operation_id AND mark.path = listed.path \
    WHERE request.batch_id = ?"
);

/// Contents in one statement.
const LEARNT_AT_ONCE: usize = 50;

const FAIL_EMPTY_BATCH: &str = sql!(
    "/* record_render.fail_running_empty_batch */ \
    UPDATE merge_batch SET status = {BatchStatus::Failed}, code = 'empty', settled_at = CURRENT_TIMESTAMP(6), settled_by = ?, \
        step = '{BatchStep::Failed}', updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running} AND version = ?"
);

const READ_START: &str = "/* record_render.read_start */ SELECT start_sha FROM merge_batch WHERE id = ?";

impl Guarded for RecordRender {
    const NAME: &'static str = "record_render";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = RecordRenderOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RecordRenderOutcome> {
        let write = (STORE_START_OF_UNRENDERED_BATCH, (&self.start_sha, self.batch).into());
        let Some(mut written) = lock_and_write(tx, self.batch, [write], |trip| members::read(trip, self.batch)).await? else {
            return refuse(RecordRenderOutcome::UnknownBatch);
        };
        let present = written.answers.take(written.reads)?;
        if !written.is_changed {
            return refuse(self.guard_lost(tx, present.len()).await?);
        }
        let mut batch = written.row.after_write();
        let mut skipping: Vec<&Mark> = self.skipping.iter().collect();
        skipping.sort_by_key(|mark| (&mark.operation_id, &mark.path));
        let terms = |mark: &Mark| json!({ "id": mark.operation_id, "path": mark.path, "terms": json!(mark.terms).to_string() });
        tx.write_list(STORE_SKIPPED_PLACES, &skipping.into_iter().map(terms).collect::<Vec<_>>()).await?;
        let paths = self.values.iter().map(|change| change.path.as_str()).collect();
        let current = outdated_values::read_current(tx, &paths).await?;
        outdated_values::mark(tx, &current).await?;
        let values: Vec<_> = self.values.iter().enumerate().map(|(number, change)| row_of(number, change)).collect();
        for chunk in values.chunks(CHUNK) {
            tx.write(INSERT_VALUES, (json!(chunk).to_string(), self.batch)).await?;
        }
        for chunk in self.learnt.chunks(LEARNT_AT_ONCE) {
            let rows: Vec<_> =
                chunk.iter().map(|(operation, change)| json!({ "operation": operation, "content": json!(change).to_string() })).collect();
            // These contents may be large, and a packet of text would double their quotes. Rows with an equal content do not change.
            tx.write(STORE_LEARNT, (json!(rows).to_string(),)).await?;
        }
        let left = present.iter().filter(|member| self.reason_for(&member.operation).is_none()).count();
        let ends: Vec<MemberEnd> = present
            .into_iter()
            .filter_map(|member| {
                let expelled = self.reason_for(&member.operation)?;
                let code = Some(expelled.code.to_owned());
                let evidence = Some(expelled.reason.clone());
                Some(MemberEnd { member, outcome: MemberOutcome::Expelled, peer_limit: None, code, evidence })
            })
            .collect();
        let mut writes: Vec<Statement> = Vec::new();
        let mut effects = Vec::new();
        if left == 0 {
            writes.extend([(FAIL_EMPTY_BATCH, (&self.by, self.batch, batch.version).into()), (EXPECT_KEPT, (1,).into())]);
            batch = CausingBatch { version: batch.version + 1, ..batch };
            effects.push(Effect::publish_batch("batch.failed", &batch, BatchStatus::Failed));
        }
        let ended = members::end(tx, &batch, &self.by, ends, OfBatch { writes, idle: &self.idle, effects, is_unfinished: false }).await?;
        ended.commit_or_rerun(recorded(left), RecordRenderOutcome::Preempted)
    }
}

impl RecordRender {
    fn reason_for(&self, operation: &OperationId) -> Option<&Expelled> {
        self.expelled.iter().find(|one| one.operation == *operation)
    }

    /// After an unanswered COMMIT our own start may already be stored. Another runner that read the same head stores
    /// the same start. Rendering is a pure function of it, so its result is also ours.
    async fn guard_lost(&self, tx: &mut Tx<'_>, left: usize) -> Result<RecordRenderOutcome, StoreError> {
        let stored = tx.first::<(Option<String>,)>(READ_START, (self.batch,)).await?.and_then(|(sha,)| sha);
        Ok(if tx.is_resumed() && stored.as_ref() == Some(&self.start_sha) { recorded(left) } else { RecordRenderOutcome::Preempted })
    }
}

fn row_of(number: usize, change: &ValueChange) -> serde_json::Value {
    let stored = |value: &Kept| if *value == Kept::Unknown { String::new() } else { json!(value).to_string() };
    json!({
        "id": change.operation, "number": number, "path": change.path, "key": change.key, "place": json!(change.place).to_string(),
        "old": stored(&change.old), "new": stored(&change.new),
    })
}

fn recorded(left: usize) -> RecordRenderOutcome {
    if left == 0 { RecordRenderOutcome::Emptied } else { RecordRenderOutcome::Recorded { left } }
}
