//! Earlier failures of requests: consecutive convictions without a success between them, and drops from a merge train.

use model::decide::settlement::{DROPPED_FROM_TRAIN, PIPELINE_FAILED};
use model::ids::OperationId;
use model::rows::FromRow;
use model::state::{ALREADY_APPLIED, Action, BatchStatus};
use serde_json::json;

use crate::error::StoreError;
use crate::read::settle::batch::Batch;
use crate::read::sweep::expiry::Page;
use crate::sql::sql;
use crate::store::Store;

/// Code of the batch that showed that the pipeline is broken.
pub const FAILS_EVERYBODY: &str = "pipeline_fails_everybody";

/// A search among 1,000 requests takes 11 batches and the retries of the last one, and new requests take turns with them.
const BATCHES_FOR_CONVICTION: u64 = 30;
const BATCHES_MIN: u64 = 200;

/// Newest first. Only these batches are searched for a success.
const READ_NEWEST_BATCHES: &str = "/* convictions.read_newest_batches */ \
    SELECT id, status, code FROM merge_batch FORCE INDEX (idx_partition_created) \
    WHERE partition_key = ? ORDER BY created_at DESC, id DESC LIMIT ?";

#[derive(FromRow)]
struct EndedBatch {
    id: u64,
    status: BatchStatus,
    code: Option<String>,
}

/// Leaves out requests that were already convicted before: they were tried twice, so they say nothing about the pipeline.
const READ_CONVICTED: &str = sql!(
    "/* convictions.read_convicted */ \
    SELECT request.operation_id, request.version, request.action FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_member membership FORCE INDEX (PRIMARY) \
        ON membership.batch_id = asked.id AND membership.outcome = {MemberOutcome::Failed} \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = membership.operation_id \
        AND (request.status = {OperationStatus::Failed} OR (request.status = {OperationStatus::Rejected} AND request.changes = 1)) \
    WHERE NOT EXISTS (SELECT 1 FROM merge_batch_member earlier FORCE INDEX (idx_operation) \
        WHERE earlier.operation_id = membership.operation_id AND earlier.batch_id < membership.batch_id \
            AND earlier.outcome = {MemberOutcome::Failed})"
);

/// FAILED grants that are tried again, because the pipeline may be to blame. A change is not, because its job has reported the failure. In
/// the order of the conditions:
///
/// 1. The request failed in the pipeline, nobody has withdrawn it, and its partition is open.
/// 2. Its row names the caller, which a row of release 858aef2 does not. It failed less than a day ago: later, its requester has acted.
/// 3. The pipeline passed no batch between the request's failures.
/// 4. The pipeline has passed a batch since. Or one hour has passed without a retry, because there may be no other request.
///
/// `passed.code` is compared with `ALREADY_APPLIED`: a batch with that code had no pipeline.
const LIST_DOUBTFUL_GRANTS: &str = sql!(
    "/* convictions.list_doubtful_grants */ \
    SELECT request.operation_id, request.version FROM operation request FORCE INDEX (idx_status_operation) \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = request.operation_id \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = request.partition_key \
    STRAIGHT_JOIN merge_batch last_failure FORCE INDEX (PRIMARY) ON last_failure.id = request.batch_id \
    WHERE request.status = {OperationStatus::Failed} AND request.action = {Action::Grant} \
        AND request.withdraw_requested_at IS NULL AND settings.closed_at IS NULL AND last_failure.code = ? \
        AND waiting.requested_by IS NOT NULL AND request.updated_at > CURRENT_TIMESTAMP(6) - INTERVAL 1 DAY \
        AND NOT EXISTS (SELECT 1 FROM merge_batch passed FORCE INDEX (idx_partition_created) \
            WHERE passed.partition_key = request.partition_key AND passed.status = {BatchStatus::Succeeded} \
                AND COALESCE(passed.code, '') <> ? AND passed.created_at < last_failure.created_at \
                AND passed.created_at > (SELECT MIN(failure.created_at) FROM merge_batch_member membership FORCE INDEX (idx_operation) \
                    STRAIGHT_JOIN merge_batch failure FORCE INDEX (PRIMARY) ON failure.id = membership.batch_id \
                    WHERE membership.operation_id = request.operation_id AND failure.code = last_failure.code)) \
        AND ((waiting.retries = 0 AND request.updated_at <= CURRENT_TIMESTAMP(6) - INTERVAL 1 HOUR) \
            OR EXISTS (SELECT 1 FROM merge_batch passed FORCE INDEX (idx_partition_created) \
                WHERE passed.partition_key = request.partition_key AND passed.status = {BatchStatus::Succeeded} \
                    AND COALESCE(passed.code, '') <> ? AND passed.created_at > last_failure.created_at)) \
    ORDER BY request.operation_id LIMIT ? OFFSET ?"
);

/// Parameters: the code, this batch, and whether the earlier batch may have had other members.
const FIND_EARLIER_DROP: &str = sql!(
    "/* convictions.find_earlier_drop */ \
    SELECT 1 FROM merge_batch_member present FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_batch_member earlier FORCE INDEX (idx_operation) ON earlier.operation_id = present.operation_id \
    STRAIGHT_JOIN merge_batch dropped FORCE INDEX (PRIMARY) ON dropped.id = earlier.batch_id AND dropped.code = ? \
    WHERE present.batch_id = ? AND present.outcome IS NULL AND (? OR NOT EXISTS (SELECT 1 FROM merge_batch_member other FORCE INDEX (PRIMARY) \
        WHERE other.batch_id = earlier.batch_id AND other.operation_id <> earlier.operation_id AND other.outcome = {MemberOutcome::Requeued})) \
    LIMIT 1"
);

/// Whether a merge train has dropped an earlier batch with one of the members. A single member must have been alone there, too, so that
/// its first drop never convicts it.
pub async fn was_dropped_before(store: &Store, batch: &Batch) -> Result<bool, StoreError> {
    Ok(store.first::<(i64,)>(FIND_EARLIER_DROP, (DROPPED_FROM_TRAIN, batch.id, batch.members > 1)).await?.is_some())
}

/// Each grant with its version.
pub async fn doubtful_grants(store: &Store, page: Page) -> Result<Vec<(OperationId, u64)>, StoreError> {
    let params = (PIPELINE_FAILED, ALREADY_APPLIED, ALREADY_APPLIED, page.limit, page.skip);
    store.rows(LIST_DOUBTFUL_GRANTS, params).await
}

/// Requests that failed in their pipeline and are still FAILED, each with its version and its action. They count since the partition's last
/// success, or its last pause for a broken pipeline. It reads enough batches for the partition's setting `convictions`.
pub async fn in_a_row(store: &Store, batch: &Batch) -> Result<Vec<(OperationId, u64, Action)>, StoreError> {
    let batches = (batch.convictions * BATCHES_FOR_CONVICTION).max(BATCHES_MIN);
    let newest = store.rows::<EndedBatch>(READ_NEWEST_BATCHES, (&batch.partition, batches)).await?;
    let is_success = |one: &EndedBatch| one.status == BatchStatus::Succeeded && one.code.as_deref() != Some(ALREADY_APPLIED);
    let is_failure = |one: &&EndedBatch| one.status == BatchStatus::Failed && one.code.as_deref() == Some(PIPELINE_FAILED);
    let has_paused = |one: &EndedBatch| one.code.as_deref() == Some(FAILS_EVERYBODY);
    let ids: Vec<u64> = newest.iter().take_while(|one| !is_success(one) && !has_paused(one)).filter(is_failure).map(|one| one.id).collect();
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    store.rows(READ_CONVICTED, (json!(ids).to_string(),)).await
}
