//! An open batch can keep a key from its first value. If that batch fails, its files are read again.

use std::collections::BTreeSet;

use edits::Edit;
use model::decide::values::Kept;
use model::ids::BatchId;
use model::request::ChangedPlace;
use shared::StoreError;
use shared::read::values::current::{self, CurrentRow};
use shared::store::Store;

/// Whether this row of the key's file keeps the key from the first value `value`. `may_be_merged`: the branch may have the row's batch.
///
/// The value may be the batch's own. And a batch that replaces a map would not record its change of a key that it does not know.
pub(super) fn hides(row: &CurrentRow, key: &Edit, value: &Kept, may_be_merged: bool) -> bool {
    let name = ChangedPlace(Some(key)).key();
    let is_of_others = name == row.key_name && !may_be_merged && row.new_value != *value;
    is_inside(&name, &row.key_name) && !is_of_others
}

/// The name of a whole file is empty.
fn is_inside(inner: &str, outer: &str) -> bool {
    outer.is_empty() || inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[', ' ']))
}

/// The files in which this batch may have kept a key from its first value. A single value with a history needs none.
pub(in crate::branch) async fn files_of_failed(store: &Store, batch: BatchId) -> Result<BTreeSet<String>, StoreError> {
    let files = current::files_of_batch(store, batch).await?;
    if files.is_empty() {
        return Ok(BTreeSet::new());
    }

    let rows = current::of_files(store, &files.iter().map(String::as_str).collect()).await?;
    let with_history = rows.iter().filter(|row| row.counts && row.left_on.is_none() && matches!(row.new_value, Kept::Value(_)));
    let known: BTreeSet<_> = with_history.map(|row| (&row.partition_key, &row.path, &row.key_name)).collect();
    let unmerged = rows.iter().filter(|row| row.batch_id == batch && !row.counts);
    Ok(unmerged.filter(|row| !known.contains(&(&row.partition_key, &row.path, &row.key_name))).map(|row| row.path.clone()).collect())
}
