//! How often a process has ended while it rendered a batch.

use model::ids::BatchId;

use crate::error::StoreError;
use crate::store::Store;

pub struct Deaths {
    pub count: u32,
    /// The requests that are still in the batch.
    pub members: u64,
}

const READ_DEATHS: &str = "/* deaths.of_batch */ \
    SELECT render_deaths, (SELECT COUNT(*) FROM merge_batch_request FORCE INDEX (idx_batch) WHERE batch_id = ?) \
    FROM merge_batch WHERE id = ?";

pub async fn deaths(store: &Store, batch: BatchId) -> Result<Deaths, StoreError> {
    let (count, members) = store.first::<(u32, u64)>(READ_DEATHS, (batch, batch)).await?.unwrap_or_default();
    Ok(Deaths { count, members })
}
