//! Marks the rows of the history that can never again be the newest of their keys. That needs no guard: a row that counts always counts.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::values::current::{CurrentRow, READ_CURRENT, RowId};
use crate::sql::sql;
use crate::tx::Tx;

const MARK_OUTDATED: &str = sql!(
    "/* values.mark_outdated */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (batch_id BIGINT UNSIGNED PATH '$.batch', operation_id {UUID} PATH '$.id', \
        number INT UNSIGNED PATH '$.number')) AS listed \
    STRAIGHT_JOIN value_change changed FORCE INDEX (PRIMARY) \
        ON changed.batch_id = listed.batch_id AND changed.operation_id = listed.operation_id AND changed.number = listed.number \
    SET changed.is_outdated = 1"
);

pub(super) const DELETE_VALUES: &str = sql!(
    "/* purge.delete_values */ \
    DELETE changed FROM JSON_TABLE(?, '$[*]' COLUMNS (batch_id BIGINT UNSIGNED PATH '$.batch', operation_id {UUID} PATH '$.id', \
        number INT UNSIGNED PATH '$.number')) AS listed \
    STRAIGHT_JOIN value_change changed FORCE INDEX (PRIMARY) \
        ON changed.batch_id = listed.batch_id AND changed.operation_id = listed.operation_id AND changed.number = listed.number"
);

pub(super) async fn read_current(tx: &mut Tx<'_>, paths: &BTreeSet<&str>) -> Result<Vec<CurrentRow>, StoreError> {
    if paths.is_empty() { Ok(Vec::new()) } else { tx.rows(READ_CURRENT, (json!(paths).to_string(),)).await }
}

/// The newest row that counts, for each group of rows.
pub(super) fn newest_by<'r, G: Ord>(rows: &'r [CurrentRow], group: impl Fn(&'r CurrentRow) -> G) -> BTreeMap<G, RowId> {
    let mut counting: Vec<&CurrentRow> = rows.iter().filter(|row| row.counts).collect();
    counting.sort_by(|a, b| a.position().cmp(&b.position()));
    counting.into_iter().map(|row| (group(row), row.id())).collect()
}

/// Each partition and target keeps its newest row of a key, because these rows lead to the older ones.
fn outdated<'r>(rows: &'r [CurrentRow]) -> BTreeSet<RowId> {
    let group = |row: &'r CurrentRow| (&row.path, &row.key_name, &row.partition_key, &row.target_key, &row.left_on);
    let newest = newest_by(rows, group);
    rows.iter().filter(|&row| newest.get(&group(row)).is_some_and(|newest| row.id() < *newest)).map(CurrentRow::id).collect()
}

/// The rows for a `JSON_TABLE`.
pub(super) fn listed(ids: impl IntoIterator<Item = RowId>) -> Vec<Value> {
    ids.into_iter().map(|(batch, id, number)| json!({ "batch": batch.0, "id": id, "number": number })).collect()
}

pub(super) async fn mark(tx: &mut Tx<'_>, rows: &[CurrentRow]) -> Result<(), StoreError> {
    for chunk in listed(outdated(rows)).chunks(CHUNK) {
        tx.write_list(MARK_OUTDATED, chunk).await?;
    }
    Ok(())
}
