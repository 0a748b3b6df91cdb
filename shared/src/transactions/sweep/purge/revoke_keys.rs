//! Removes the expired keys of calls that have made no request.

use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::tx::Tx;

/// A key stays until the revoke that it has met has ended, as the key of that revoke does.
const FIND_EXPIRED_REVOKE_KEYS: &str = sql!(
    "/* purge.find_expired_revoke_keys */ \
    SELECT revoke_key.principal, revoke_key.request_key FROM revoke_key FORCE INDEX (idx_expires) \
    LEFT JOIN operation met FORCE INDEX (PRIMARY) ON met.operation_id = revoke_key.operation_id \
    WHERE revoke_key.expires_at <= CURRENT_TIMESTAMP(6) AND (met.operation_id IS NULL \
        OR met.status IN ({OperationStatus::Merged}, {OperationStatus::Rejected}, {OperationStatus::Withdrawn}, {OperationStatus::Closed})) \
    ORDER BY revoke_key.expires_at LIMIT ?"
);

const DELETE_EXPIRED_REVOKE_KEYS: &str = sql!(
    "/* purge.delete_expired_revoke_keys */ \
    DELETE expired FROM JSON_TABLE(?, '$[*]' COLUMNS (principal {ASCII_TEXT} PATH '$.principal', \
        request_key {ASCII_TEXT} PATH '$.key')) AS listed \
    STRAIGHT_JOIN revoke_key expired FORCE INDEX (PRIMARY) \
        ON expired.principal = listed.principal AND expired.request_key = listed.request_key \
    WHERE expired.expires_at <= CURRENT_TIMESTAMP(6)"
);

/// Returns the number of removed keys.
pub(super) async fn remove_expired(tx: &mut Tx<'_>, most: u32) -> Result<u64, StoreError> {
    let mut keys = tx.rows::<(String, String)>(FIND_EXPIRED_REVOKE_KEYS, (most,)).await?;
    keys.sort_unstable();
    let keys: Vec<_> = keys.into_iter().map(|(principal, key)| json!({ "principal": principal, "key": key })).collect();
    tx.write_list(DELETE_EXPIRED_REVOKE_KEYS, &keys).await
}
