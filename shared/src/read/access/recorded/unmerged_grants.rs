//! A grant that has ended without a merge says nothing about the entry. So the earlier end of the access still counts: a file that comes
//! back has its expiries again, and the revert of a revoke raises the alarm.

use model::ids::OperationId;
use model::moment::Moment;
use model::state::Action;
use serde_json::json;

use super::AccessRow;
use super::statements::WITH_REQUESTS;
use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// They are all older than the last request, although a grant that was admitted beside a read of the branch can have a lower id.
const LIST_LAST_MERGED: &str = sql!(
    "/* recorded.list_last_merged */ SELECT merged.operation_id, merged.action, merged.expires_at \
    FROM operation merged FORCE INDEX (idx_subject_target) \
    WHERE merged.subject_id = ? AND merged.target_key = ? \
        AND merged.action <> {Action::Change} AND merged.status = {OperationStatus::Merged} ORDER BY merged.operation_id DESC LIMIT 2"
);

/// The access as it was before these grants. `None`: no revoke and no commit has ended it.
pub(super) async fn before(store: &Store, row: &AccessRow) -> Result<Option<AccessRow>, StoreError> {
    let merged: Vec<(OperationId, Action, Option<Moment>)> = store.rows(LIST_LAST_MERGED, (&row.subject_id, &row.target_key)).await?;
    let (last, grant, expires_at) = match &merged[..] {
        [(revoke, Action::Revoke, _), (grant, Action::Grant, expires_at)] => (revoke, Some(grant), *expires_at),
        [(revoke, Action::Revoke, _), ..] => (revoke, None, None),
        _ => return Ok(None),
    };

    let asked = json!([{ "subject": row.subject_id, "target": row.target_key, "last": last, "grant": grant }]);
    let earlier = store.first::<AccessRow>(WITH_REQUESTS, (asked.to_string(),)).await?;
    // A newer version has a new request, and the writers must notice that.
    Ok(earlier.filter(|earlier| earlier.version == row.version).map(|earlier| AccessRow { expires_at, ..earlier }))
}
