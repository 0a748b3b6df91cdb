//! Lists the merged batches that a rewrite of the target branch has removed or changed. The audit records are the only stored state.

use crate::error::StoreError;
use crate::ids::{BatchId, PartitionKey};
use crate::store::Store;

/// Action of the record by which an audit reports such a batch.
pub const FOUND: &str = "rewrite_found";
/// Action of the record by which `resume` accepts it.
pub const ACCEPTED: &str = "rewrite_accepted";

const LIST_UNACCEPTED_BATCHES: &str = "/* rewritten.list_unaccepted_batches */ \
    SELECT found.batch_id FROM audit_record found FORCE INDEX (PRIMARY) \
    WHERE found.dedup_key LIKE 'rewrite_found:%' AND found.partition_key = ? \
      AND NOT EXISTS (SELECT 1 FROM audit_record accepted FORCE INDEX (idx_batch) \
          WHERE accepted.batch_id = found.batch_id AND accepted.action = 'rewrite_accepted') \
    ORDER BY found.dedup_key";

/// The batches of the partition that an audit has reported and no operator has accepted, oldest first.
pub async fn unaccepted(store: &Store, partition: &PartitionKey) -> Result<Vec<BatchId>, StoreError> {
    store.rows(LIST_UNACCEPTED_BATCHES, (partition,)).await
}
