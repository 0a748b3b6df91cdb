//! Stores the result of one look at the checks of a partition, with an event for each new status.
//!
//! Guard: each row has the version that the look has read. Another server has changed the others, and they stay as they are.
//! Outcome: the number of changed rows. Locks, in house order: apply states, the look, outbox.

use std::collections::BTreeMap;

use model::decide::values::apply::{Expected, Verdict};
use model::ids::{BatchId, OperationId, PartitionKey};
use model::rows::FromRow;
use model::state::{Action, ApplyStatus, OperationStatus};
use mysql_async::Value;
use serde_json::json;

use crate::outbox::{self, Effect, PublishedRequest};
use crate::packet::{Statement, guarded};
use crate::sql::sql;
use crate::transactions::deliveries::clip;
use crate::tx::{Guarded, Tx, TxResult};

#[derive(Debug, Clone)]
pub struct RecordApply {
    pub partition: PartitionKey,
    pub requests: Vec<Judged>,
    /// JSON for the next look.
    pub progress: String,
    /// Least time until the next look.
    pub pause_s: u64,
}

#[derive(Debug, Clone)]
pub struct Judged {
    pub operation: OperationId,
    pub read_version: u64,
    /// The first commit that has its change.
    pub commit: Option<String>,
    /// `None` deletes the row: no check applies its files any more, or the request was never merged.
    pub state: Option<(Verdict, Expected)>,
}

const READ_REQUESTS: &str = sql!(
    "/* record_apply.read_requests */ SELECT state.operation_id, state.version, state.status, request.batch_id, request.subject_id, \
        request.target_key, request.action \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN apply_state state FORCE INDEX (PRIMARY) ON state.operation_id = asked.operation_id \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = state.operation_id"
);

const MOVE_READ_STATE: &str = "/* record_apply.move_read_state */ \
    UPDATE apply_state SET changed_at = IF(?, CURRENT_TIMESTAMP(6), changed_at), status = ?, expected = ?, commit_sha = ?, check_name = ?, \
        check_url = ?, result_sha = ?, found_checks = ?, had_failed = ?, watched = ?, is_watched = ?, version = version + 1 \
    WHERE operation_id = ? AND version = ?";

const DELETE_READ_STATE: &str = "/* record_apply.delete_read_state */ DELETE FROM apply_state WHERE operation_id = ? AND version = ?";

const NOTE_LOOK: &str = "/* record_apply.note_look */ \
    INSERT INTO apply_look (partition_key, looked_at, pause_s, progress) VALUES (?, CURRENT_TIMESTAMP(6), ?, ?) \
    ON DUPLICATE KEY UPDATE looked_at = CURRENT_TIMESTAMP(6), pause_s = ?, progress = ?";

#[derive(FromRow)]
struct Row {
    operation_id: OperationId,
    version: u64,
    status: ApplyStatus,
    batch_id: Option<BatchId>,
    subject_id: String,
    target_key: String,
    action: Action,
}

impl Guarded for RecordApply {
    const NAME: &'static str = "record_apply";
    type Outcome = usize;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<usize> {
        let judged: BTreeMap<&OperationId, &Judged> = self.requests.iter().map(|one| (&one.operation, one)).collect();
        let mut rows = tx.rows::<Row>(READ_REQUESTS, (json!(judged.keys().collect::<Vec<_>>()).to_string(),)).await?;
        rows.retain(|row| row.version == judged[&row.operation_id].read_version);
        rows.sort_by(|a, b| a.operation_id.cmp(&b.operation_id));
        let mut writes: Vec<Statement> = rows.iter().flat_map(|row| write(row, judged[&row.operation_id])).collect();
        writes.push((NOTE_LOOK, (&self.partition, self.pause_s, &self.progress, self.pause_s, &self.progress).into()));
        let events: Vec<Effect> = rows.iter().filter_map(|row| self.event(row, &judged[&row.operation_id].state.as_ref()?.0)).collect();
        writes.extend(outbox::insert(&events));
        tx.end(writes).await?.commit_or_rerun(rows.len(), 0)
    }

    fn outcome_name(_: &usize) -> &'static str {
        "recorded"
    }
}

fn write(row: &Row, judged: &Judged) -> [Statement; 2] {
    let operation = &row.operation_id;
    let version = judged.read_version;
    let Some((verdict, expected)) = &judged.state else { return guarded(DELETE_READ_STATE, (operation, version)) };
    let is_watched = verdict.status == ApplyStatus::Applied && !expected.passed.is_empty();
    let stored = || json!(expected).to_string();
    let values: Vec<Value> = vec![
        (verdict.status != row.status).into(),
        verdict.status.into(),
        (!verdict.status.is_final()).then(stored).into(),
        judged.commit.clone().into(),
        clip(&verdict.check).into(),
        verdict.url.as_deref().map(clip).into(),
        verdict.commit.clone().into(),
        verdict.found_checks.as_ref().map(|names| json!(names).to_string()).into(),
        verdict.had_failed.into(),
        is_watched.then(stored).into(),
        is_watched.into(),
        operation.into(),
        version.into(),
    ];
    guarded(MOVE_READ_STATE, values)
}

impl RecordApply {
    fn event(&self, row: &Row, verdict: &Verdict) -> Option<Effect> {
        let request = PublishedRequest {
            operation: &row.operation_id,
            version: row.version + 1,
            partition: &self.partition,
            batch: row.batch_id,
            subject_id: &row.subject_id,
            target_key: &row.target_key,
            action: row.action,
            status: OperationStatus::Merged,
        };
        if verdict.status == row.status { None } else { Effect::publish_apply(&request, verdict) }
    }
}
