//! The facts that decide whether a look at an active batch is due.

use model::batch_step::BatchStep;
use model::ids::{BatchId, PartitionKey};
use model::moment::Moment;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// The times of an active batch, by the database's clock.
#[derive(Debug, Clone, FromRow)]
pub struct Timing {
    pub partition_key: PartitionKey,
    pub step: BatchStep,
    /// Seconds since its claim.
    pub age_s: i64,
    pub step_age_s: i64,
    pub merge_attempt_age_s: Option<i64>,
    /// It has waited for people or for the target branch, or it was BLOCKED.
    pub has_waited: bool,
    pub has_pipeline_hint: bool,
    pub last_look_at: Option<Moment>,
    pub look_age_ms: Option<i64>,
}

/// What the last batches of a partition that had a merge request show about the next one.
#[derive(Debug, Clone, Copy, Default)]
pub struct Experience {
    /// The shortest time from a claim to its merge.
    pub shortest_s: Option<i64>,
    /// A webhook has reported the pipeline of the newest one.
    pub has_pipeline_hint: bool,
}

#[derive(FromRow)]
struct EndedBatch {
    has_merge_request: bool,
    has_succeeded: bool,
    duration_s: i64,
    has_pipeline_hint: bool,
}

const READ_TIMING: &str = sql!(
    "/* looks.read_timing */ SELECT partition_key, step, TIMESTAMPDIFF(SECOND, created_at, CURRENT_TIMESTAMP(6)) AS age_s, \
        TIMESTAMPDIFF(SECOND, progress_at, CURRENT_TIMESTAMP(6)) AS step_age_s, \
        TIMESTAMPDIFF(SECOND, merge_attempt_at, CURRENT_TIMESTAMP(6)) AS merge_attempt_age_s, \
        runs_since > created_at AS has_waited, has_pipeline_hint, last_look_at, \
        TIMESTAMPDIFF(MICROSECOND, last_look_at, CURRENT_TIMESTAMP(6)) DIV 1000 AS look_age_ms \
    FROM merge_batch WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked})"
);

const LIST_LAST_ENDED: &str = sql!(
    "/* looks.list_last_ended */ SELECT mr_iid IS NOT NULL AS has_merge_request, status = {BatchStatus::Succeeded} AS has_succeeded, \
        TIMESTAMPDIFF(SECOND, created_at, settled_at) AS duration_s, has_pipeline_hint \
    FROM merge_batch FORCE INDEX (idx_partition_created) WHERE partition_key = ? AND settled_at IS NOT NULL \
    ORDER BY created_at DESC LIMIT 10"
);

/// `None`: the batch is not active.
pub async fn timing(store: &Store, batch: BatchId) -> Result<Option<Timing>, StoreError> {
    store.first(READ_TIMING, (batch,)).await
}

pub async fn experience(store: &Store, partition: &PartitionKey) -> Result<Experience, StoreError> {
    let mut batches: Vec<EndedBatch> = store.rows(LIST_LAST_ENDED, (partition,)).await?;
    batches.retain(|batch| batch.has_merge_request);

    Ok(Experience {
        shortest_s: batches.iter().filter(|batch| batch.has_succeeded).map(|batch| batch.duration_s).min(),
        has_pipeline_hint: batches.first().is_some_and(|batch| batch.has_pipeline_hint),
    })
}
