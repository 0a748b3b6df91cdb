//! The requests that wait in a partition, those of its batches, and the search for a bad one.

use model::ids::{BatchId, OperationId, PartitionKey, SubjectId, TargetKey};
use model::rows::FromRow;
use model::rules::rights::About;
use model::state::OperationStatus;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// A search halves a batch of 1,000 requests ten times, and may repeat some batches.
const DIVISIONS_MAX: usize = 20;

const LIST_WAITING: &str = "/* queue.list_waiting */ \
    SELECT request.operation_id, request.requested_by, request.subject_id, request.target_key, request.status, \
        waiting.suspect_of IS NOT NULL AS is_suspect, FALSE AS has_left \
    FROM merge_batch_request waiting FORCE INDEX (idx_waiting_rank) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = waiting.operation_id \
    WHERE waiting.partition_key = ? AND waiting.batch_id IS NULL ORDER BY waiting.rank_at, waiting.id LIMIT ?";

const LIST_MEMBERS: &str = sql!(
    "/* queue.list_members */ \
    SELECT request.operation_id, request.requested_by, request.subject_id, request.target_key, request.status, \
        waiting.suspect_of IS NOT NULL AS is_suspect, COALESCE(claim.outcome <> {MemberOutcome::Merged}, FALSE) AS has_left \
    FROM merge_batch_member claim FORCE INDEX (idx_position) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = claim.operation_id \
    LEFT JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = claim.operation_id \
    WHERE claim.batch_id = ? ORDER BY claim.position LIMIT ?"
);

const FIND_WAITING_SUSPECT: &str = "/* queue.find_waiting_suspect */ \
    SELECT suspect_of FROM merge_batch_request FORCE INDEX (idx_suspects_rank) \
    WHERE partition_key = ? AND batch_id IS NULL AND suspect_of IS NOT NULL LIMIT 1";

const READ_DIVIDED_BATCH: &str = "/* queue.read_divided_batch */ SELECT suspect_of FROM merge_batch WHERE id = ?";

const READ_NOTE: &str = "/* queue.read_note */ SELECT wait_note FROM merge_batch WHERE id = ?";

/// The columns that decide where a lane shows a request, and who may see it.
#[derive(Debug, Clone, FromRow)]
pub struct Queued {
    pub operation_id: OperationId,
    requested_by: String,
    subject_id: SubjectId,
    target_key: TargetKey,
    status: OperationStatus,
    is_suspect: bool,
    /// The batch has claimed it, but does not merge it.
    pub has_left: bool,
}

/// What a search knows about a member of the failed batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Finding {
    Suspect,
    /// It has merged, the errors name only other requests, or another request has failed alone.
    Cleared,
    Ended,
}

impl Queued {
    pub fn about<'r>(&'r self, partition: &'r str) -> About<'r> {
        About::sent(partition, &self.target_key, &self.subject_id, &self.requested_by)
    }

    pub fn finding(&self) -> Finding {
        match self.status {
            OperationStatus::Waiting | OperationStatus::InBatch if self.is_suspect => Finding::Suspect,
            OperationStatus::Waiting | OperationStatus::InBatch | OperationStatus::Merged => Finding::Cleared,
            OperationStatus::Failed | OperationStatus::Rejected | OperationStatus::Withdrawn | OperationStatus::Closed => Finding::Ended,
        }
    }
}

/// By age and priority.
pub async fn waiting(store: &Store, partition: &PartitionKey, limit: u32) -> Result<Vec<Queued>, StoreError> {
    store.rows(LIST_WAITING, (partition, limit)).await
}

pub async fn members(store: &Store, batch: BatchId, limit: u32) -> Result<Vec<Queued>, StoreError> {
    store.rows(LIST_MEMBERS, (batch, limit)).await
}

/// The reviewers or checks that the batch waits for.
pub async fn note(store: &Store, batch: BatchId) -> Result<Option<String>, StoreError> {
    Ok(store.first::<(Option<String>,)>(READ_NOTE, (batch,)).await?.and_then(|(note,)| note))
}

/// The failed batch with which the present search began. Of several searches, that of the active batch counts.
pub async fn searched_batch(store: &Store, partition: &PartitionKey, active: Option<BatchId>) -> Result<Option<BatchId>, StoreError> {
    let mut failed = match active {
        Some(batch) => divided_batch(store, batch).await?,
        None => None,
    };
    if failed.is_none() {
        failed = store.first::<u64>(FIND_WAITING_SUSPECT, (partition,)).await?.map(BatchId);
    }
    let Some(mut first) = failed else { return Ok(None) };
    for _ in 0..DIVISIONS_MAX {
        let Some(earlier) = divided_batch(store, first).await? else { break };
        first = earlier;
    }
    Ok(Some(first))
}

/// The failed batch whose suspects this batch tries.
async fn divided_batch(store: &Store, batch: BatchId) -> Result<Option<BatchId>, StoreError> {
    Ok(store.first::<(Option<u64>,)>(READ_DIVIDED_BATCH, (batch,)).await?.and_then(|(failed,)| failed).map(BatchId))
}
