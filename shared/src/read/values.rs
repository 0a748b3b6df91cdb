//! The history of values. A row counts if its request was merged by the batch of the row.

mod asked;

use std::collections::{BTreeMap, BTreeSet};

use edits::Edit;
use mysql_async::prelude::FromRow;
use serde::Serialize;
use serde_json::json;

use crate::decide::values::Kept;
use crate::error::StoreError;
use crate::ids::{BatchId, OperationId, PartitionKey, TargetKey};
use crate::moment::Moment;
use crate::sql::sql;
use crate::store::Store;
pub use asked::{LISTED_MAX, of_requests};

/// `muster history` and a rollback read this many changes of a file.
pub const HISTORY_MAX: u32 = 1_000;

/// A key that a batch has changed, or has tried to change. After a split of a partition, one key of a file has two of these.
#[derive(Debug, Clone, PartialEq, Eq, FromRow, Serialize)]
pub struct KnownKey {
    pub path: String,
    pub partition_key: PartitionKey,
    pub target_key: TargetKey,
    pub key_name: String,
}

/// A merged change of one key.
#[derive(Debug, Clone, PartialEq, Eq, FromRow)]
pub struct Landed {
    pub batch_id: BatchId,
    pub operation_id: OperationId,
    pub path: String,
    pub partition_key: PartitionKey,
    pub target_key: TargetKey,
    #[mysql(rename = "key_name")]
    pub key: String,
    #[mysql(json)]
    pub place: Option<Edit>,
    #[mysql(json, rename = "old_value")]
    pub old: Kept,
    #[mysql(json, rename = "new_value")]
    pub new: Kept,
    pub is_hold: bool,
    /// The person who asked, or else the caller.
    pub asked_by: String,
    pub reason: Option<String>,
    pub sequence: Option<u64>,
    pub merged_at: Moment,
    pub merge_sha: Option<String>,
}

/// `$rows` chooses rows of `value_change changed`.
macro_rules! select_landed {
    ($name:literal, $rows:literal, $end:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT changed.batch_id, changed.operation_id, changed.path, changed.partition_key, changed.target_key, changed.key_name, \
                changed.place, COALESCE(changed.old_value, 'null') AS old_value, COALESCE(changed.new_value, 'null') AS new_value, \
                changed.is_hold, COALESCE(request.requester, request.requested_by) AS asked_by, \
                COALESCE(request.reason, request.approval_ref) AS reason, request.sequence, request.settled_at AS merged_at, batch.merge_sha \
            FROM ",
            $rows,
            " STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = changed.operation_id \
                AND request.batch_id = changed.batch_id AND request.status = {OperationStatus::Merged} \
            STRAIGHT_JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = changed.batch_id",
            $end
        )
    };
}

const LIST_KEYS: &str = "/* values.list_keys */ \
    SELECT DISTINCT path, partition_key, target_key, key_name FROM value_change FORCE INDEX (idx_value_key) WHERE path > ''";

const LIST_KEYS_OF_FILES: &str = sql!(
    "/* values.list_keys_of_files */ SELECT DISTINCT changed.path, changed.partition_key, changed.target_key, changed.key_name \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS asked \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_key) ON changed.path = asked.path"
);

const READ_NEWEST: &str = select_landed!(
    "values.read_newest",
    "JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$.path', partition_key {KEY} PATH '$.partition_key', \
        target_key {NAME} PATH '$.target_key', key_name {FILE_PATH} PATH '$.key_name')) AS asked \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_key) ON changed.path = asked.path \
        AND changed.partition_key = asked.partition_key AND changed.target_key = asked.target_key AND changed.key_name = asked.key_name \
        AND changed.batch_id = (SELECT MAX(newest.batch_id) FROM value_change newest FORCE INDEX (idx_value_key) \
            STRAIGHT_JOIN operation merged FORCE INDEX (PRIMARY) ON merged.operation_id = newest.operation_id \
                AND merged.batch_id = newest.batch_id AND merged.status = {OperationStatus::Merged} \
            WHERE newest.path = asked.path AND newest.partition_key = asked.partition_key AND newest.target_key = asked.target_key \
                AND newest.key_name = asked.key_name)",
    ""
);

const READ_HISTORY: &str = select_landed!(
    "values.read_history",
    "JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$.path', partition_key {KEY} PATH '$.partition_key', \
        target_key {NAME} PATH '$.target_key', key_name {FILE_PATH} PATH '$.key_name')) AS asked \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_key) ON changed.path = asked.path \
        AND changed.partition_key = asked.partition_key AND changed.target_key = asked.target_key AND changed.key_name = asked.key_name",
    " ORDER BY changed.batch_id DESC, changed.operation_id DESC, changed.number LIMIT ?"
);

const READ_OF_REQUEST: &str = select_landed!(
    "values.read_of_request",
    "operation own FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN value_change changed FORCE INDEX (PRIMARY) ON changed.batch_id = own.batch_id AND changed.operation_id = own.operation_id",
    " WHERE own.operation_id = ? ORDER BY changed.number"
);

const READ_BRANCHES: &str = "/* values.read_branches */ SELECT partition_key, CONCAT(project, ' ', target_branch) FROM merge_partition";

/// The repository and the branch of each partition. The partitions of a branch share the history of its files.
#[derive(Debug, Default)]
pub struct Branches(BTreeMap<PartitionKey, String>);

impl Branches {
    pub async fn read(store: &Store) -> Result<Self, StoreError> {
        Ok(Self(store.rows::<(PartitionKey, String)>(READ_BRANCHES, ()).await?.into_iter().collect()))
    }

    pub fn of(&self, partition: &PartitionKey) -> &str {
        self.0.get(partition).map_or("", String::as_str)
    }
}

/// The newest merged change of some keys.
#[derive(Debug, Default)]
pub struct Present(BTreeMap<(String, String, String), Landed>);

impl Present {
    pub async fn read(store: &Store, branches: &Branches, keys: &[&KnownKey]) -> Result<Self, StoreError> {
        if keys.is_empty() {
            return Ok(Self::default());
        }
        let mut rows: Vec<Landed> = store.rows(READ_NEWEST, (json!(keys).to_string(),)).await?;
        rows.sort_by_key(|row| row.batch_id);
        Ok(Self(
            rows.into_iter().map(|row| ((branches.of(&row.partition_key).to_owned(), row.path.clone(), row.key.clone()), row)).collect(),
        ))
    }

    /// As [`Self::read`], for pairs of a file and a key, on all branches.
    pub async fn of_keys(store: &Store, branches: &Branches, wanted: &BTreeSet<(&str, &str)>) -> Result<Self, StoreError> {
        let known = keys_of_files(store, &wanted.iter().map(|(path, _)| *path).collect()).await?;
        let keys: Vec<&KnownKey> = known.iter().filter(|key| wanted.contains(&(&key.path, &key.key_name))).collect();
        Self::read(store, branches, &keys).await
    }

    pub fn get(&self, branch: &str, path: &str, key: &str) -> Option<&Landed> {
        self.0.get(&(branch.to_owned(), path.to_owned(), key.to_owned()))
    }

    pub fn on_branch(self, wanted: &str) -> Vec<Landed> {
        self.0.into_iter().filter(|((branch, ..), _)| branch == wanted).map(|(_, landed)| landed).collect()
    }
}

pub async fn keys(store: &Store) -> Result<Vec<KnownKey>, StoreError> {
    store.rows(LIST_KEYS, ()).await
}

pub async fn keys_of_files(store: &Store, paths: &BTreeSet<&str>) -> Result<Vec<KnownKey>, StoreError> {
    if paths.is_empty() { Ok(Vec::new()) } else { store.rows(LIST_KEYS_OF_FILES, (json!(paths).to_string(),)).await }
}

/// The newest changes of these keys, the newest first.
pub async fn history(store: &Store, keys: &[KnownKey]) -> Result<Vec<Landed>, StoreError> {
    store.rows(READ_HISTORY, (json!(keys).to_string(), HISTORY_MAX)).await
}

/// Empty unless the request is merged.
pub async fn of_merged(store: &Store, operation: &OperationId) -> Result<Vec<Landed>, StoreError> {
    store.rows(READ_OF_REQUEST, (operation,)).await
}
