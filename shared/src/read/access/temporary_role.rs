//! What Muster needs to end a temporary role before its time.

use model::ids::{OperationId, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::{Earlier, GrantChange};
use model::rows::FromRow;
use model::state::OperationStatus;

use crate::error::StoreError;
use crate::read::view::from_optional_json;
use crate::sql::sql;
use crate::store::Store;

const READ_GRANT_IN_FORCE: &str = sql!(
    "/* temporary_role.read_grant_in_force */ \
    SELECT binding.subject_id, binding.target_key, binding.version, binding.expires_at, content.content, \
        ending.operation_id AS ended_by, ending.status AS ending_status, ending.created_at AS ending_since \
    FROM operation granted FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = granted.subject_id AND binding.target_key = granted.target_key \
        AND binding.granted_by_operation_id = granted.operation_id \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = granted.operation_id \
    LEFT JOIN operation ending FORCE INDEX (PRIMARY) ON ending.operation_id = binding.operation_id AND ending.action = {Action::Grant} \
        AND ending.requested_by = 'muster:expiry' AND ending.status IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}) \
    WHERE granted.operation_id = ?"
);

/// The grant that has given an access its present state.
#[derive(Debug, FromRow)]
pub struct GrantInForce {
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    /// Of the access.
    pub version: u64,
    expires_at: Option<Moment>,
    content: Option<String>,
    ended_by: Option<OperationId>,
    ending_status: Option<OperationStatus>,
    ending_since: Option<Moment>,
}

impl GrantInForce {
    /// The state that would return at its end. `None`: the whole access ends then.
    pub fn earlier(&self) -> Result<Option<Earlier>, StoreError> {
        let granted: Option<GrantChange> = from_optional_json("temporary_role.read_grant_in_force", self.content.clone())?;
        let temporary = granted.filter(|granted| granted.is_temporary);
        Ok(temporary.zip(self.expires_at).and_then(|(granted, end)| granted.restored_at(end)))
    }

    /// The request by which the earlier state is returning already, with its status and the time of its admission.
    pub fn ending(&self) -> Option<(OperationId, OperationStatus, Moment)> {
        Some((self.ended_by.clone()?, self.ending_status?, self.ending_since?))
    }
}

pub async fn grant_in_force(store: &Store, grant: &OperationId) -> Result<Option<GrantInForce>, StoreError> {
    store.first(READ_GRANT_IN_FORCE, (grant,)).await
}
