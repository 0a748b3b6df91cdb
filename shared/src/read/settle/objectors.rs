//! Who has objected to the requests of a batch before, or to the requests that they have replaced.

use std::collections::BTreeSet;

use model::ids::{BatchId, OperationId};
use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// The objectors of an earlier batch of a request, and a request that it has replaced.
type Row = (Option<String>, Option<OperationId>);

const LIST_OF_MEMBERS: &str = "/* objectors.list_of_members */ \
    SELECT earlier.objectors, replaced.operation_id FROM merge_batch_request claimed FORCE INDEX (idx_batch) \
    LEFT JOIN merge_batch_member past FORCE INDEX (idx_operation) \
        ON past.operation_id = claimed.operation_id AND past.batch_id < claimed.batch_id \
    LEFT JOIN merge_batch earlier FORCE INDEX (PRIMARY) ON earlier.id = past.batch_id \
    LEFT JOIN operation replaced FORCE INDEX (idx_superseded_by) ON replaced.superseded_by = claimed.operation_id \
    WHERE claimed.batch_id = ? AND (earlier.objectors IS NOT NULL OR replaced.operation_id IS NOT NULL)";

const LIST_OF_REPLACED: &str = sql!(
    "/* objectors.list_of_replaced */ \
    SELECT earlier.objectors, replaced.operation_id FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    LEFT JOIN merge_batch_member past FORCE INDEX (idx_operation) ON past.operation_id = asked.operation_id \
    LEFT JOIN merge_batch earlier FORCE INDEX (PRIMARY) ON earlier.id = past.batch_id \
    LEFT JOIN operation replaced FORCE INDEX (idx_superseded_by) ON replaced.superseded_by = asked.operation_id"
);

pub(super) async fn earlier_objectors(store: &Store, batch: BatchId) -> Result<Vec<String>, StoreError> {
    let mut names = BTreeSet::new();
    let mut seen = BTreeSet::new();
    let mut rows: Vec<Row> = store.rows(LIST_OF_MEMBERS, (batch,)).await?;
    loop {
        let mut unread = Vec::new();
        for (objectors, replaced) in rows {
            if let Some(objectors) = objectors {
                names.extend(serde_json::from_str::<Vec<String>>(&objectors)?);
            }
            if let Some(replaced) = replaced
                && seen.insert(replaced.clone())
            {
                unread.push(replaced);
            }
        }

        if unread.is_empty() {
            return Ok(Vec::from_iter(names));
        }
        rows = store.rows(LIST_OF_REPLACED, (json!(unread).to_string(),)).await?;
    }
}
