//! The rows of some files that are not outdated, also those whose batches have not merged.

use std::collections::BTreeSet;

use model::decide::values::Kept;
use model::ids::{BatchId, PartitionKey, TargetKey};
use model::moment::Moment;
use model::rows::FromRow;
use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// The primary key of `value_change`.
pub type RowId = (BatchId, String, u32);

#[derive(Debug, Clone, FromRow)]
pub struct CurrentRow {
    pub batch_id: BatchId,
    pub entry: String,
    pub number: u32,
    pub path: String,
    pub key_name: String,
    pub partition_key: PartitionKey,
    pub target_key: TargetKey,
    pub left_on: Option<String>,
    #[mysql(json)]
    pub old_value: Kept,
    #[mysql(json)]
    pub new_value: Kept,
    /// It is part of the history.
    pub counts: bool,
    /// Its batch has not ended, but the forge may have merged it.
    pub is_underway: bool,
    /// Only for a commit of others. Such a row has none of the members below.
    pub commit_sha: Option<String>,
    pub start_sha: Option<String>,
    pub merge_sha: Option<String>,
}

impl CurrentRow {
    pub fn id(&self) -> RowId {
        (self.batch_id, self.entry.clone(), self.number)
    }

    pub fn position(&self) -> (BatchId, &str) {
        (self.batch_id, &self.entry)
    }
}

pub(crate) const READ_CURRENT: &str = sql!(
    "/* values.read_current */ SELECT changed.batch_id, changed.operation_id AS entry, changed.number, changed.path, changed.key_name, \
        changed.partition_key, changed.target_key, changed.left_on, changed.commit_sha, \
        COALESCE(changed.old_value, 'null') AS old_value, COALESCE(changed.new_value, 'null') AS new_value, \
        (changed.commit_sha IS NOT NULL OR request.status <=> {OperationStatus::Merged}) AS counts, \
        request.status <=> {OperationStatus::InBatch} AS is_underway, batch.start_sha, batch.merge_sha \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS asked \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_current) ON changed.is_outdated = 0 AND changed.path = asked.path \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = changed.operation_id AND request.batch_id = changed.batch_id \
    LEFT JOIN merge_batch batch FORCE INDEX (PRIMARY) ON changed.commit_sha IS NULL AND batch.id = changed.batch_id"
);

/// On all branches.
pub async fn of_files(store: &Store, paths: &BTreeSet<&str>) -> Result<Vec<CurrentRow>, StoreError> {
    store.rows(READ_CURRENT, (json!(paths).to_string(),)).await
}

const LIST_FILES_AFTER_BATCH: &str = "/* values.list_files_after_batch */ SELECT DISTINCT path FROM value_change FORCE INDEX (PRIMARY) \
    WHERE batch_id = ? AND operation_id > 'outside' AND seen_at <= CAST(? AS DATETIME(6))";

/// The files in which a commit follows this batch in the history, if Muster has found that commit by this time.
pub async fn files_after_batch(store: &Store, batch: BatchId, found_by: Moment) -> Result<Vec<String>, StoreError> {
    store.rows(LIST_FILES_AFTER_BATCH, (batch, found_by)).await
}

const LIST_FILES_OF_BATCH: &str = "/* values.list_files_of_batch */ \
    SELECT DISTINCT path FROM value_change FORCE INDEX (PRIMARY) WHERE batch_id = ? AND operation_id < 'outside'";

pub async fn files_of_batch(store: &Store, batch: BatchId) -> Result<Vec<String>, StoreError> {
    store.rows(LIST_FILES_OF_BATCH, (batch,)).await
}
