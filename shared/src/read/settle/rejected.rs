//! The requests that a batch rejected.

use model::ids::{BatchId, OperationId, TargetKey};
use model::rows::FromRow;
use model::state::OperationStatus;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// A member that was rejected with its batch, in its current state.
#[derive(Debug, Clone, FromRow)]
pub struct Rejected {
    #[mysql(rename = "operation_id")]
    pub operation: OperationId,
    pub version: u64,
    pub status: OperationStatus,
    pub target_key: TargetKey,
    /// It is the grant of a new access.
    pub needs_seat: bool,
}

const LIST_REJECTED: &str = sql!(
    "/* rejected.list_of_batch */ SELECT o.operation_id, o.version, o.status, o.target_key, \
        o.action = {Action::Grant} AND NOT o.changes AS needs_seat FROM merge_batch_member m FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = m.operation_id \
    WHERE m.batch_id = ? AND m.outcome = {MemberOutcome::Rejected} ORDER BY m.position"
);

pub async fn of_batch(store: &Store, batch: BatchId) -> Result<Vec<Rejected>, StoreError> {
    store.rows(LIST_REJECTED, (batch,)).await
}
