//! Lists the merged batches that a rewrite of the target branch has removed or changed. The audit records are the only stored state.

use model::ids::{BatchId, OperationId, PartitionKey};
use model::rows::FromRow;
use model::state::{Action, OperationStatus};

use crate::error::StoreError;
use crate::read::admit::requests::RequestView;
use crate::read::partitions::partition;
use crate::read::recorded;
use crate::sql::sql;
use crate::store::Store;

/// Code of a request whose merge a force-push has removed.
pub const MERGE_LOST: &str = "merge_lost";

/// Action of the record by which a read of the branch or an audit reports such a batch.
pub const FOUND: &str = "rewrite_found";
/// Action of the record by which `resume` accepts it.
pub const ACCEPTED: &str = "rewrite_accepted";

const LIST_UNACCEPTED_BATCHES: &str = "/* rewritten.list_unaccepted_batches */ \
    SELECT found.batch_id FROM audit_record found FORCE INDEX (PRIMARY) \
    WHERE found.dedup_key LIKE 'rewrite_found:%' AND found.partition_key = ? \
      AND NOT EXISTS (SELECT 1 FROM audit_record accepted FORCE INDEX (idx_batch) \
          WHERE accepted.batch_id = found.batch_id AND accepted.action = 'rewrite_accepted') \
    ORDER BY found.dedup_key";

/// The batches of the partition that are reported and that no operator has accepted, oldest first.
pub async fn unaccepted(store: &Store, partition: &PartitionKey) -> Result<Vec<BatchId>, StoreError> {
    store.rows(LIST_UNACCEPTED_BATCHES, (partition,)).await
}

#[derive(Debug, FromRow)]
pub struct MergedRequest {
    pub operation_id: OperationId,
    pub action: Action,
    pub subject_id: String,
    pub target_key: String,
}

const LIST_MERGED_REQUESTS: &str = sql!(
    "/* rewritten.list_merged_requests */ SELECT request.operation_id, request.action, request.subject_id, request.target_key \
    FROM merge_batch_member claimed FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = claimed.operation_id \
    WHERE claimed.batch_id = ? AND request.batch_id = claimed.batch_id AND request.status = {OperationStatus::Merged}"
);

pub async fn merged_requests(store: &Store, batch: BatchId) -> Result<Vec<MergedRequest>, StoreError> {
    store.rows(LIST_MERGED_REQUESTS, (batch,)).await
}

pub async fn is_recorded(store: &Store, action: &'static str, batch: BatchId) -> Result<bool, StoreError> {
    recorded::exists(store, recorded::key(action, u128::from(batch.0).to_be_bytes())).await
}

/// Whether a force-push has removed this batch. If its partition runs again and nobody had to accept the loss, the batch was restored.
pub async fn is_lost(store: &Store, id: BatchId) -> Result<bool, StoreError> {
    if !is_recorded(store, FOUND, id).await? {
        return Ok(false);
    }
    let Some(batch) = crate::read::settle::batch::find(store, id).await? else { return Ok(false) };
    let pause = partition(store, &batch.partition).await?.and_then(|found| found.pause);
    Ok(pause.is_some_and(|pause| pause.cause.is_fault()) || is_recorded(store, ACCEPTED, id).await?)
}

/// Says so in a merged request if its batch is lost.
pub(super) async fn with_loss(store: &Store, mut request: RequestView) -> Result<RequestView, StoreError> {
    if request.status == OperationStatus::Merged
        && let Some(batch) = request.batch_id
        && is_lost(store, batch).await?
    {
        request.code = Some(MERGE_LOST.to_owned());
        request.message = Some(cure(request.action).to_owned());
    }
    Ok(request)
}

/// What to do about a lost request.
pub fn cure(action: Action) -> &'static str {
    match action {
        Action::Revoke => "to remove the access, revoke it again",
        Action::Grant => "to get the access, ask for it again",
        Action::Change => {
            "to land the value, start a new job, or send it with \"overwrite\": true and another idempotency key (command line: --overwrite, without the old --key)"
        }
    }
}
