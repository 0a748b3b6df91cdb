//! Removes the history of values after 400 days. The newest value of each key stays.

use std::collections::BTreeSet;

use model::ids::{BatchId, PartitionKey};

use super::Purged;
use crate::error::StoreError;
use crate::read::values::current::{CurrentRow, RowId};
use crate::read::values::{Branches, READ_BRANCHES};
use crate::sql::sql;
use crate::transactions::outdated_values::{DELETE_VALUES, listed, newest_by, read_current};
use crate::tx::Tx;

/// Rows in one transaction.
const ROWS_MAX: u32 = 100;

const FIND_OLD_VALUES: &str = "/* purge.find_old_values */ \
    SELECT batch_id, operation_id, number, path FROM value_change FORCE INDEX (idx_value_recorded) \
    WHERE recorded_at < CURRENT_TIMESTAMP(6) - INTERVAL 400 DAY ORDER BY recorded_at LIMIT ?";

/// A kept row is found again after 30 days. Otherwise each purge would read all kept rows.
const KEEP_VALUES: &str = sql!(
    "/* purge.keep_values */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (batch_id BIGINT UNSIGNED PATH '$.batch', operation_id {UUID} PATH '$.id', \
        number INT UNSIGNED PATH '$.number')) AS listed \
    STRAIGHT_JOIN value_change changed FORCE INDEX (PRIMARY) \
        ON changed.batch_id = listed.batch_id AND changed.operation_id = listed.operation_id AND changed.number = listed.number \
    SET changed.recorded_at = CURRENT_TIMESTAMP(6) - INTERVAL 370 DAY"
);

pub(super) async fn remove_old(tx: &mut Tx<'_>) -> Result<Purged, StoreError> {
    let mut old = tx.rows::<(BatchId, String, u32, String)>(FIND_OLD_VALUES, (ROWS_MAX,)).await?;
    if old.is_empty() {
        return Ok(Purged::default());
    }
    old.sort_unstable();
    let paths = old.iter().map(|(.., path)| path.as_str()).collect();
    let current = read_current(tx, &paths).await?;
    let branches = Branches(tx.rows::<(PartitionKey, String)>(READ_BRANCHES, ()).await?.into_iter().collect());
    let newest = newest(&current, &branches);
    let (kept, removed): (Vec<RowId>, Vec<RowId>) =
        old.into_iter().map(|(batch, entry, number, _)| (batch, entry, number)).partition(|id| newest.contains(id));
    let values = tx.write_list(DELETE_VALUES, &listed(removed)).await?;
    Ok(Purged { values, kept_values: tx.write_list(KEEP_VALUES, &listed(kept)).await?, ..Purged::default() })
}

fn newest(rows: &[CurrentRow], branches: &Branches) -> BTreeSet<RowId> {
    let newest = newest_by(rows, |row| (row.left_on.as_deref().unwrap_or(branches.of(&row.partition_key)), &row.path, &row.key_name));
    newest.into_values().collect()
}
