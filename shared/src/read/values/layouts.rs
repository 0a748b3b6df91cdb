//! The layout that each branch declares, and the outlines of its files.

use std::collections::BTreeMap;

use model::ids::PartitionKey;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::store::Store;

const LIST_LAYOUTS: &str = "/* layouts.list_layouts */ \
    SELECT settings.partition_key, position.project, position.target_branch, position.layout_blob_id AS blob_id, \
        COALESCE(position.layout, 'null') AS layout, position.layout_problem AS problem \
    FROM merge_partition settings \
    STRAIGHT_JOIN branch_position position ON position.project = settings.project AND position.target_branch = settings.target_branch \
    WHERE position.layout_blob_id IS NOT NULL";

const LIST_OUTLINES: &str =
    "/* layouts.list_outlines */ SELECT path, outline FROM file_outline FORCE INDEX (PRIMARY) WHERE project = ? AND target_branch = ?";

/// What Muster has read in `muster-services.yaml`.
#[derive(Debug, Clone, FromRow)]
pub struct LayoutRow {
    pub partition_key: PartitionKey,
    pub project: String,
    pub target_branch: String,
    pub blob_id: String,
    /// The last valid content as JSON, or `null`.
    pub layout: String,
    pub problem: Option<String>,
}

/// One for each partition whose branch has the file.
pub async fn all(store: &Store) -> Result<Vec<LayoutRow>, StoreError> {
    store.rows(LIST_LAYOUTS, ()).await
}

/// The JSON of each outline, by path.
pub async fn outlines(store: &Store, project: &str, branch: &str) -> Result<BTreeMap<String, String>, StoreError> {
    Ok(store.rows(LIST_OUTLINES, (project, branch)).await?.into_iter().collect())
}
