//! Statistics of merged operations on popular rows, for operators.

use model::rows::FromRow;
use serde::Serialize;

use crate::error::StoreError;
use crate::store::Store;

/// Most rows in one answer: those with the latest merged groups.
const ROWS_MAX: u32 = 20;

/// One row on which operations were merged at least once. A group of a single operation is not counted.
#[derive(Debug, Clone, PartialEq, Serialize, FromRow)]
pub struct MergedGroups {
    /// `target:KEY` or `counter:KEY`.
    #[serde(rename = "row")]
    pub row_key: String,
    #[mysql(rename = "groups_merged")]
    pub groups: u64,
    /// Operations in those groups.
    pub operations: u64,
    pub group_last: u32,
    pub group_max: u32,
    /// RFC 3339, in UTC.
    #[mysql(deserialize_with = "model::columns::optional_rfc3339")]
    pub merged_at: Option<String>,
}

const READ_HOT_ROWS: &str = "/* hot_rows.read */ \
    SELECT row_key, groups_merged, operations, group_last, group_max, merged_at \
    FROM hot_row ORDER BY merged_at DESC, row_key LIMIT ?";

/// The rows that were merged last, newest first.
pub async fn hot_rows(store: &Store) -> Result<Vec<MergedGroups>, StoreError> {
    store.rows(READ_HOT_ROWS, (ROWS_MAX,)).await
}
