//! Who asked for what in a batch. The text of its commit and of its merge request is made from this.

use model::ids::{BatchId, OperationId};
use model::moment::Moment;
use model::rows::FromRow;
use model::rules::Clearance;
use model::state::Action;
use mysql_async::prelude::FromValue;
use mysql_async::{FromValueError, Value};

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

#[derive(Debug, Clone, FromRow)]
pub struct Requested {
    pub operation_id: OperationId,
    pub action: Action,
    /// A grant that changes an existing access.
    pub changes: bool,
    pub subject_id: String,
    pub target_key: String,
    pub requested_by: String,
    /// Such as `2027-01-31 09:00`, in UTC.
    #[mysql(deserialize_with = "to_the_minute")]
    pub ends_at: Option<String>,
    pub expires_at: Option<Moment>,
    pub approval_ref: Option<String>,
    pub reason: Option<String>,
    /// The person behind `requested_by`.
    requester: Option<String>,
    /// JSON.
    clearance: Option<String>,
}

fn to_the_minute(time: Value) -> Result<Option<String>, FromValueError> {
    Ok(Option::<Moment>::from_value_opt(time)?.map(Moment::to_minute))
}

impl Requested {
    /// The person who sent the request, or else its caller.
    pub fn requester(&self) -> &str {
        self.requester.as_deref().unwrap_or(&self.requested_by)
    }

    /// The rule that allowed the request, and its approvers. `None`: no rule has judged it.
    pub fn clearance(&self) -> Option<Clearance> {
        serde_json::from_str(self.clearance.as_deref()?).ok()
    }
}

const LIST_REQUESTED: &str = sql!(
    "/* batch.list_requested_not_expelled */ SELECT o.operation_id, o.action, o.changes, o.subject_id, o.target_key, o.requested_by, \
           o.expires_at AS ends_at, o.expires_at, o.approval_ref, o.reason, o.requester, o.clearance \
    FROM merge_batch_member m JOIN operation o ON o.operation_id = m.operation_id \
    WHERE m.batch_id = ? AND (m.outcome IS NULL OR m.outcome <> {MemberOutcome::Expelled}) ORDER BY m.position"
);

/// The members that were not expelled, in their order in the batch.
pub async fn requested(store: &Store, batch: BatchId) -> Result<Vec<Requested>, StoreError> {
    store.rows(LIST_REQUESTED, (batch,)).await
}
