//! The grants and accesses of persons who are locked out.

use model::decide::claim::render::Members;
use model::ids::{OperationId, SubjectId, TargetKey, folded};
use model::request::Change;
use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

const LIST_OLDER_GRANTS: &str = sql!(
    "/* leavers.list_older_grants */ SELECT request.operation_id \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', name {FOLDED_NAME} PATH '$.name')) AS asked \
    STRAIGHT_JOIN lockout FORCE INDEX (PRIMARY) ON lockout.person = asked.name \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    WHERE request.created_at < lockout.locked_at"
);

const LIST_ACTIVE_ACCESSES: &str = sql!(
    "/* leavers.list_active_accesses */ SELECT binding.subject_id, binding.target_key FROM lockout FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = {Spelling::Subject} AND spelling.folded = lockout.person \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = spelling.spelled \
    WHERE binding.status = {AccessStatus::Active}"
);

/// The grants among these members that were admitted before their person was locked out. Only an operator can have sent a later one.
pub async fn older_grants(store: &Store, members: &Members) -> Result<Vec<OperationId>, StoreError> {
    let mut grants = Vec::new();
    for (operation, change) in members {
        if let (Change::Grant(_), Some(purpose)) = (change, change.purpose()) {
            grants.push(json!({ "id": operation, "name": folded(&purpose.access.subject) }));
        }
    }
    if grants.is_empty() {
        return Ok(Vec::new());
    }
    store.rows(LIST_OLDER_GRANTS, (json!(grants).to_string(),)).await
}

/// The accesses in force for which no revoke is on its way, sorted.
pub async fn active_accesses(store: &Store) -> Result<Vec<(SubjectId, TargetKey)>, StoreError> {
    let mut accesses: Vec<(SubjectId, TargetKey)> = store.rows(LIST_ACTIVE_ACCESSES, ()).await?;
    accesses.sort();
    Ok(accesses)
}
