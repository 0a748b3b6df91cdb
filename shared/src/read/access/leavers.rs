//! The grants and accesses of persons who are locked out.

use model::decide::claim::render::Members;
use model::ids::{OperationId, SubjectId, TargetKey};
use model::request::Change;

use crate::error::StoreError;
use crate::read::standing::locked_out;
use crate::sql::sql;
use crate::store::Store;

const LIST_ACTIVE_ACCESSES: &str = sql!(
    "/* leavers.list_active_accesses */ SELECT binding.subject_id, binding.target_key FROM lockout FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = {Spelling::Subject} AND spelling.folded = lockout.person \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = spelling.spelled \
    WHERE binding.status = {AccessStatus::Active}"
);

/// The grants among these members whose persons are locked out. A grant can be older than the lock-out, or than a link to its name.
pub async fn grants(store: &Store, members: &Members) -> Result<Vec<OperationId>, StoreError> {
    let mut subjects = Vec::new();
    for (operation, change) in members {
        if let (Change::Grant(_), Some(purpose)) = (change, change.purpose()) {
            subjects.push((operation, purpose.access.subject.as_str()));
        }
    }

    let names: Vec<&str> = subjects.iter().map(|(_, subject)| *subject).collect();
    let locked = locked_out(store, &names).await?;
    Ok(subjects.into_iter().filter(|(_, subject)| locked.contains(*subject)).map(|(operation, _)| operation.clone()).collect())
}

/// The accesses in force for which no revoke is on its way, sorted.
pub async fn active_accesses(store: &Store) -> Result<Vec<(SubjectId, TargetKey)>, StoreError> {
    let mut accesses: Vec<(SubjectId, TargetKey)> = store.rows(LIST_ACTIVE_ACCESSES, ()).await?;
    accesses.sort();
    Ok(accesses)
}
