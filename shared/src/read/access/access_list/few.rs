//! Finds the accesses that pass a filter by an index, if they are few. If many accesses pass, it is faster to read all in their order.

use std::collections::BTreeSet;

use model::ids::{Principal, SubjectId};
use model::moment::Moment;
use model::state::AccessStatus;

use super::{AccessCursor, AccessFilter, When};
use crate::error::StoreError;
use crate::store::Store;

/// Most relationships that one page looks up and sorts.
const FEW: usize = 2_000;

const FIND_OWN: &str = "/* access_list.find_own */ \
    SELECT subject_id, target_key FROM binding FORCE INDEX (PRIMARY) WHERE subject_id = ? LIMIT ?";

const FIND_ASKED: &str = "/* access_list.find_asked */ \
    SELECT subject_id, target_key FROM operation FORCE INDEX (idx_requester) WHERE requested_by = ? LIMIT ?";

const FIND_IN_STATE: &str = "/* access_list.find_in_state */ \
    SELECT subject_id, target_key FROM binding FORCE INDEX (idx_status_expires) WHERE status = ? LIMIT ?";

const FIND_ENDING: &str = "/* access_list.find_ending */ \
    SELECT subject_id, target_key FROM binding FORCE INDEX (idx_status_expires) WHERE status = ? AND expires_at < ? LIMIT ?";

type Keys = BTreeSet<AccessCursor>;

/// All accesses that may pass the filter, and some that do not. `None`: there are too many.
///
/// `own`: the names under which the accesses of the caller are stored.
pub(super) async fn keys(store: &Store, filter: &AccessFilter, own: &[SubjectId]) -> Result<Option<Keys>, StoreError> {
    match (&filter.scope, filter.when, filter.expires_before, filter.status) {
        (Some(scope), ..) if scope.partitions.is_empty() => of_caller(store, &scope.requested_by, own).await,
        // The indexes contain only the present states.
        (_, When::At(_) | When::During { .. }, ..) | (_, When::Now, None, None | Some(AccessStatus::Active)) => Ok(None),
        (_, When::Now, None, Some(status)) => found(store, FIND_IN_STATE, (status, FEW + 1)).await,
        (_, When::Now, Some(end), status) => ending(store, end, status).await,
    }
}

async fn of_caller(store: &Store, caller: &Principal, own: &[SubjectId]) -> Result<Option<Keys>, StoreError> {
    let Some(mut keys) = found(store, FIND_ASKED, (caller, FEW + 1)).await? else { return Ok(None) };
    for name in own {
        match found(store, FIND_OWN, (name, FEW + 1)).await? {
            Some(more) => keys.extend(more),
            None => return Ok(None),
        }
    }
    Ok(Some(keys))
}

async fn ending(store: &Store, end: Moment, status: Option<AccessStatus>) -> Result<Option<Keys>, StoreError> {
    let mut keys = Keys::new();
    for state in AccessStatus::IN_FORCE.iter().filter(|one| status.is_none_or(|only| only == **one)) {
        match found(store, FIND_ENDING, (*state, end.to_sql(), FEW + 1)).await? {
            Some(more) => keys.extend(more),
            None => return Ok(None),
        }
    }
    Ok(Some(keys))
}

async fn found(store: &Store, sql: &'static str, parameters: impl Into<mysql_async::Params>) -> Result<Option<Keys>, StoreError> {
    let rows = store.rows::<(String, String)>(sql, parameters).await?;
    Ok((rows.len() <= FEW).then(|| rows.into_iter().map(|(subject, target)| AccessCursor { subject, target, grant: None }).collect()))
}
