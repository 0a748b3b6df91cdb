//! Removes the history of values after 400 days.

use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::tx::Tx;

/// Rows in one transaction.
const ROWS_MAX: u32 = 100;

const FIND_OLD_VALUES: &str = "/* purge.find_old_values */ \
    SELECT batch_id, operation_id, number FROM value_change FORCE INDEX (idx_value_recorded) \
    WHERE recorded_at < CURRENT_TIMESTAMP(6) - INTERVAL 400 DAY ORDER BY recorded_at LIMIT ?";

const DELETE_VALUES: &str = sql!(
    "/* purge.delete_values */ \
    DELETE changed FROM JSON_TABLE(?, '$[*]' COLUMNS (batch_id BIGINT UNSIGNED PATH '$.batch', operation_id {UUID} PATH '$.id', \
        number INT UNSIGNED PATH '$.number')) AS listed \
    STRAIGHT_JOIN value_change changed FORCE INDEX (PRIMARY) \
        ON changed.batch_id = listed.batch_id AND changed.operation_id = listed.operation_id AND changed.number = listed.number"
);

/// Returns the number of removed rows.
pub(super) async fn remove_old(tx: &mut Tx<'_>) -> Result<u64, StoreError> {
    let mut keys = tx.rows::<(u64, String, u32)>(FIND_OLD_VALUES, (ROWS_MAX,)).await?;
    keys.sort_unstable();
    let keys: Vec<_> = keys.into_iter().map(|(batch, id, number)| json!({ "batch": batch, "id": id, "number": number })).collect();
    tx.write_list(DELETE_VALUES, &keys).await
}
