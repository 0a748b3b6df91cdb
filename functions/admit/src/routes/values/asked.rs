//! What requests and proposals do: their values, the values that these override, and whether they are rollbacks.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::gap::Gap;
use model::ids::OperationId;
use shared::StoreError;
use shared::read::claim::changes::changes;
use shared::read::values::Asked;
use shared::store::Store;

use super::gaps::InheritedValues;
use crate::caller::sight::Sight;

/// As [`pipeline::service_layouts::asked_values`], with the inherited values that this caller may read.
pub(crate) async fn asked_values(store: &Store, sight: &Sight<'_>, ids: &BTreeSet<&str>) -> Result<BTreeMap<String, Asked>, StoreError> {
    let mut found = pipeline::service_layouts::asked_values(store, ids).await?;
    let gaps: Vec<Gap> = found.values().flat_map(|asked| &asked.values).filter_map(|value| value.gap.clone()).collect();
    let inherited = InheritedValues::read(store, sight, &gaps).await?;

    for value in found.values_mut().flat_map(|asked| &mut asked.values) {
        if let Some(gap) = &value.gap {
            inherited.fill(gap, &mut value.trusted);
            inherited.fill(gap, &mut value.wide);
        }
    }
    Ok(found)
}

/// A content can be large, so this reads only those of the holds that change a value.
pub(crate) async fn rollbacks_among(store: &Store, all: &BTreeMap<String, Asked>) -> Result<BTreeSet<String>, StoreError> {
    let held = all.iter().filter(|(_, asked)| asked.may_be_rollback());
    let ids: Vec<OperationId> = held.filter_map(|(id, _)| OperationId::parse(id.as_str()).ok()).collect();
    if ids.is_empty() {
        return Ok(BTreeSet::new());
    }

    let contents = changes(store, &ids.iter().collect::<Vec<_>>()).await?;
    Ok(contents.into_iter().filter(|(_, change)| change.is_rollback()).map(|(id, _)| id.to_string()).collect())
}
