//! Earlier failures of requests: convictions that the pipeline may have caused, and drops from a merge train.

use model::decide::settle::settlement::{DROPPED_FROM_TRAIN, PIPELINE_FAILED};
use model::ids::OperationId;

use crate::error::StoreError;
use crate::read::settle::batch::Batch;
use crate::read::sweep::expiry::Page;
use crate::sql::sql;
use crate::store::Store;

/// FAILED grants that are tried again, because the pipeline may be to blame. A change is not, because its job has reported the failure. In
/// the order of the conditions:
///
/// 1. The request failed in the pipeline, nobody has withdrawn it, and its partition is open.
/// 2. Its row names the caller, which a row of release 858aef2 does not. It failed less than a day ago: later, its requester has acted.
/// 3. The pipeline passed no batch between the request's failures.
/// 4. The pipeline has passed a batch since. Or one hour has passed without a retry, because there may be no other request.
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
            WHERE passed.partition_key = request.partition_key AND passed.has_passed = 1 \
                AND passed.created_at < last_failure.created_at \
                AND passed.created_at > (SELECT MIN(failure.created_at) FROM merge_batch_member membership FORCE INDEX (idx_operation) \
                    STRAIGHT_JOIN merge_batch failure FORCE INDEX (PRIMARY) ON failure.id = membership.batch_id \
                    WHERE membership.operation_id = request.operation_id AND failure.code = last_failure.code)) \
        AND ((waiting.retries = 0 AND request.updated_at <= CURRENT_TIMESTAMP(6) - INTERVAL 1 HOUR) \
            OR EXISTS (SELECT 1 FROM merge_batch passed FORCE INDEX (idx_partition_created) \
                WHERE passed.partition_key = request.partition_key AND passed.has_passed = 1 \
                    AND passed.created_at > last_failure.created_at)) \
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
    let params = (PIPELINE_FAILED, page.limit, page.skip);
    store.rows(LIST_DOUBTFUL_GRANTS, params).await
}
