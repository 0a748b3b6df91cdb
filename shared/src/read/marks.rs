//! The marks that changes leave on the places of files, and the commits that Muster made.

use std::collections::BTreeSet;

use crate::decide::marks::Mark;
use crate::error::StoreError;
use crate::ids::{BatchId, OperationId, PartitionKey};
use crate::sql::sql;
use crate::store::Store;

/// `$rows` chooses rows of `place_mark mark`.
macro_rules! select_marks {
    ($name:literal, $rows:literal, $filter:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT mark.operation_id, mark.path, mark.partition_key, mark.position, mark.places, mark.sequence, mark.is_inherited, \
                mark.is_of_place, mark.holds, mark.overwrites, mark.base, mark.blob_id, mark.head_sha, request.status, request.subject_id, \
                request.code, request.target_key, COALESCE(request.requester, request.requested_by) AS asked_by, \
                COALESCE(request.reason, request.approval_ref) AS reason, DATE_FORMAT(request.created_at, '%Y-%m-%dT%H:%i:%s.%fZ') AS created_at, \
                COALESCE(batch.merge_sha, batch.head_sha, batch.start_sha) AS landed_sha, \
                request.updated_at < CURRENT_TIMESTAMP(6) - INTERVAL 30 DAY AS is_old \
            FROM ",
            $rows,
            " STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = mark.operation_id \
            LEFT JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = request.batch_id",
            $filter
        )
    };
}

/// The marks of these paths, in all partitions.
pub(crate) const READ_MARKS_OF_PATHS: &str = select_marks!(
    "admit.read_marks",
    "JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (uk_mark_position) ON mark.path = asked.path",
    ""
);

const READ_MARKS_OF_BATCH: &str = select_marks!(
    "marks.read_of_batch",
    "(SELECT DISTINCT own.path, own.partition_key FROM merge_batch_request claimed FORCE INDEX (idx_batch) \
        STRAIGHT_JOIN place_mark own FORCE INDEX (PRIMARY) ON own.operation_id = claimed.operation_id WHERE claimed.batch_id = ?) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (uk_mark_position) ON mark.path = asked.path AND mark.partition_key = asked.partition_key",
    ""
);

const READ_HOLDS: &str = select_marks!("marks.read_holds", "place_mark mark FORCE INDEX (idx_holds)", " WHERE mark.holds = 1");

const READ_UNNOTED: &str = "/* marks.read_unnoted */ SELECT DISTINCT mark.operation_id, IF(mark.holds = 1, batch.id, NULL) \
    FROM place_mark mark FORCE INDEX (idx_unnoted) \
    LEFT JOIN merge_batch batch FORCE INDEX (uk_active_slot) ON batch.partition_key = mark.partition_key AND batch.active_slot = 1 \
    WHERE mark.head_sha IS NULL AND mark.partition_key = ?";

const READ_OWN_COMMITS: &str = sql!(
    "/* marks.read_own_commits */ SELECT batch.merge_sha, batch.head_sha FROM merge_batch batch FORCE INDEX (idx_status_updated) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = batch.partition_key \
    WHERE batch.status IN ({BatchStatus::Running}, {BatchStatus::Succeeded}, {BatchStatus::Failed}, {BatchStatus::Blocked}) \
        AND batch.updated_at >= CAST(? AS DATETIME(6)) AND settings.project = ?"
);

/// The marks of all changes in the files that the members of an active batch change.
pub async fn of_batch(store: &Store, batch: BatchId) -> Result<Vec<Mark>, StoreError> {
    store.rows(READ_MARKS_OF_BATCH, (batch,)).await
}

/// The holds in force, the oldest first.
pub async fn holds(store: &Store) -> Result<Vec<Mark>, StoreError> {
    let mut holds: Vec<Mark> = store.rows(READ_HOLDS, ()).await?;
    holds.retain(Mark::counts);
    holds.sort_by(|a, b| (&a.created_at, &a.path).cmp(&(&b.created_at, &b.path)));
    Ok(holds)
}

/// The changes without a noted head. A hold comes with the active batch of the partition, if there is one.
pub async fn unnoted(store: &Store, partition: &PartitionKey) -> Result<Vec<(OperationId, Option<BatchId>)>, StoreError> {
    store.rows(READ_UNNOTED, (partition,)).await
}

/// The commits and merges of the batches that all partitions of a project have had since the admission of this change.
pub async fn own_commits(store: &Store, project: &str, since: &Mark) -> Result<BTreeSet<String>, StoreError> {
    let since = since.created_at.trim_end_matches('Z').replace('T', " ");
    let rows = store.rows::<(Option<String>, Option<String>)>(READ_OWN_COMMITS, (since, project)).await?;
    Ok(rows.into_iter().flat_map(|(merge, head)| merge.into_iter().chain(head)).collect())
}
