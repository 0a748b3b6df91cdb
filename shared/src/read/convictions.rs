//! Consecutive convictions of requests, without a success between them.

use mysql_async::prelude::FromRow;
use serde_json::json;

use crate::decide::settlement::PIPELINE_FAILED;
use crate::error::StoreError;
use crate::ids::{OperationId, PartitionKey};
use crate::read::expiry::Page;
use crate::state::ALREADY_APPLIED;
use crate::state::BatchStatus;
use crate::store::Store;

/// Newest first. Only these batches are searched for a success.
const READ_NEWEST_BATCHES: &str = "/* convictions.read_newest_batches */ \
    SELECT id, status, code FROM merge_batch FORCE INDEX (idx_partition_created) \
    WHERE partition_key = ? ORDER BY created_at DESC, id DESC LIMIT 200";

#[derive(FromRow)]
struct EndedBatch {
    id: u64,
    status: BatchStatus,
    code: Option<String>,
}

/// Leaves out requests that were already convicted before: they were tried twice, so they say nothing about the pipeline.
const READ_CONVICTED: &str = "/* convictions.read_convicted */ \
    SELECT o.operation_id, o.version FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch_member m FORCE INDEX (PRIMARY) ON m.batch_id = j.id AND m.outcome = 4 \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = m.operation_id \
        AND (o.status = 5 OR (o.status = 4 AND o.changes = 1)) \
    WHERE NOT EXISTS (SELECT 1 FROM merge_batch_member e FORCE INDEX (idx_operation) \
        WHERE e.operation_id = m.operation_id AND e.batch_id < m.batch_id AND e.outcome = 4)";

/// FAILED grants and changes for which the pipeline may be to blame: it passed no batch between their first failure and their last one. They are due
/// when the pipeline has passed a batch since. They are also due once after an hour, because there may be no other request that could show
/// that the pipeline passes. After a day they stay FAILED, because their requesters have dealt with them. Grants that an earlier version of
/// Muster admitted also stay FAILED.
const LIST_DOUBTFUL_GRANTS: &str = "/* convictions.list_doubtful_grants */ \
    SELECT o.operation_id, o.version FROM operation o FORCE INDEX (idx_status_operation) \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (uk_operation_id) ON r.operation_id = o.operation_id \
    STRAIGHT_JOIN merge_partition p FORCE INDEX (PRIMARY) ON p.partition_key = o.partition_key \
    STRAIGHT_JOIN merge_batch l FORCE INDEX (PRIMARY) ON l.id = o.batch_id \
    WHERE o.status = 5 AND o.action <> 2 AND o.withdraw_requested_at IS NULL AND p.closed_at IS NULL AND l.code = ? \
      AND r.requested_by IS NOT NULL AND o.updated_at > CURRENT_TIMESTAMP(6) - INTERVAL 1 DAY \
      AND NOT EXISTS (SELECT 1 FROM merge_batch s FORCE INDEX (idx_partition_created) \
          WHERE s.partition_key = o.partition_key AND s.status = 2 AND COALESCE(s.code, '') <> ? AND s.created_at < l.created_at \
            AND s.created_at > (SELECT MIN(f.created_at) FROM merge_batch_member m FORCE INDEX (idx_operation) \
                STRAIGHT_JOIN merge_batch f FORCE INDEX (PRIMARY) ON f.id = m.batch_id \
                WHERE m.operation_id = o.operation_id AND f.code = l.code)) \
      AND ((r.retries = 0 AND o.updated_at <= CURRENT_TIMESTAMP(6) - INTERVAL 1 HOUR) \
          OR EXISTS (SELECT 1 FROM merge_batch s FORCE INDEX (idx_partition_created) \
              WHERE s.partition_key = o.partition_key AND s.status = 2 AND COALESCE(s.code, '') <> ? AND s.created_at > l.created_at)) \
    ORDER BY o.operation_id LIMIT ? OFFSET ?";

/// Each grant with its version.
pub async fn doubtful_grants(store: &Store, page: Page) -> Result<Vec<(OperationId, u64)>, StoreError> {
    let params = (PIPELINE_FAILED, ALREADY_APPLIED, ALREADY_APPLIED, page.limit, page.skip);
    store.rows(LIST_DOUBTFUL_GRANTS, params).await
}

/// Requests that failed in their pipeline since the partition's last success and are still FAILED, each with its version.
pub async fn in_a_row(store: &Store, partition: &PartitionKey) -> Result<Vec<(OperationId, u64)>, StoreError> {
    let newest = store.rows::<EndedBatch>(READ_NEWEST_BATCHES, (partition,)).await?;
    let is_success = |one: &EndedBatch| one.status == BatchStatus::Succeeded && one.code.as_deref() != Some(ALREADY_APPLIED);
    let is_failure = |one: &&EndedBatch| one.status == BatchStatus::Failed && one.code.as_deref() == Some(PIPELINE_FAILED);
    let ids: Vec<u64> = newest.iter().take_while(|one| !is_success(one)).filter(is_failure).map(|one| one.id).collect();
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    store.rows(READ_CONVICTED, (json!(ids).to_string(),)).await
}
