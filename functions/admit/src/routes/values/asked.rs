//! What requests and proposals do: their values, the values that these override, and whether they are rollbacks.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::OperationId;
use pipeline::inherited_values::gaps_of;
use shared::StoreError;
use shared::read::claim::changes::changes;
use shared::read::values::{AllValues, Asked, all_values, purged_rollbacks};
use shared::store::Store;

use super::gaps::inherited_values;
use crate::caller::sight::Sight;

/// As [`pipeline::service_layouts::asked_values`], with the inherited values that this caller may read.
pub(crate) async fn asked_values(store: &Store, sight: &Sight<'_>, ids: &BTreeSet<&str>) -> Result<BTreeMap<String, Asked>, StoreError> {
    let mut found = pipeline::service_layouts::asked_values(store, ids).await?;
    let inherited = inherited_values(store, sight, &gaps_of(&found)).await?;
    inherited.fill_all(&mut found);
    Ok(found)
}

/// For a search: also the values that a list leaves out.
pub(crate) async fn searched_values(store: &Store, sight: &Sight<'_>, ids: &BTreeSet<&str>) -> Result<AllValues, StoreError> {
    let mut all = all_values(store, ids).await?;
    let inherited = inherited_values(store, sight, &gaps_of(&all.found)).await?;
    inherited.fill_all(&mut all.found);
    Ok(all)
}

/// A content can be large, so this reads only those of the holds that change a value.
pub(crate) async fn rollbacks_among(store: &Store, all: &BTreeMap<String, Asked>) -> Result<BTreeSet<String>, StoreError> {
    let held = all.iter().filter(|(_, asked)| asked.may_be_rollback());
    let ids: Vec<OperationId> = held.filter_map(|(id, _)| OperationId::parse(id.as_str()).ok()).collect();
    if ids.is_empty() {
        return Ok(BTreeSet::new());
    }

    let contents = changes(store, &ids.iter().collect::<Vec<_>>()).await?;
    let purged: Vec<&OperationId> = ids.iter().filter(|id| contents.iter().all(|(read, _)| read != *id)).collect();
    let mut rollbacks = BTreeSet::from_iter(purged_rollbacks(store, &purged).await?);
    rollbacks.extend(contents.into_iter().filter(|(_, change)| change.is_rollback()).map(|(id, _)| id.to_string()));
    Ok(rollbacks)
}
