//! Finds the services of a promotion that were rolled back.

use std::collections::{BTreeMap, BTreeSet};

use api::requests::RequestAnswer;
use api::sent_promotions::RolledBack;
use model::decide::values::changed::Landed;
use model::ids::{OperationId, PartitionKey};
use model::state::OperationStatus;
use shared::read::values::{self, Branches, Present, rollbacks};
use shared::{Store, StoreError};

use crate::caller::sight::Sight;
use crate::routes::values::history::rollbacks_among;

/// By the id of the request.
pub(super) async fn among(
    store: &Store,
    sight: &Sight<'_>,
    requests: &[&RequestAnswer],
) -> Result<BTreeMap<String, RolledBack>, StoreError> {
    let merged: Vec<&RequestAnswer> = requests.iter().copied().filter(|request| request.status == OperationStatus::Merged).collect();
    let mut found = BTreeMap::new();
    if merged.is_empty() {
        return Ok(found);
    }

    // `watch` asks often, and usually finds no later change. So one read looks at all services first.
    let branches = Branches::read(store).await?;
    let keys: BTreeSet<(&str, &str)> =
        merged.iter().flat_map(|request| &request.values).map(|value| (value.path.as_str(), value.key.as_str())).collect();
    let present = Present::of_keys(store, &branches, &keys).await?;

    for request in merged {
        let branch = branches.of(&PartitionKey::parse(request.partition.as_str())?);
        let is_by_other = |newest: &Landed| newest.operation_id.as_ref().is_none_or(|id| id.as_str() != request.operation_id);
        let is_replaced = request.values.iter().filter_map(|value| present.get(branch, &value.path, &value.key)).any(is_by_other);
        if is_replaced && let Some(rollback) = of_request(store, sight, request).await? {
            found.insert(request.operation_id.clone(), rollback);
        }
    }
    Ok(found)
}

async fn of_request(store: &Store, sight: &Sight<'_>, request: &RequestAnswer) -> Result<Option<RolledBack>, StoreError> {
    let mut own = values::of_merged(store, &OperationId::parse(request.operation_id.as_str())?).await?;
    own.retain(|value| !value.changes_nothing());
    let Some(first) = own.first() else { return Ok(None) };
    if !own.iter().all(|value| sight.reads_values(&value.partition_key, &value.target_key, &value.path)) {
        return Ok(None);
    }

    let keys = own.iter().map(|value| (value.path.as_str(), value.key.as_str())).collect();
    let history = rollbacks::history(store, &first.partition_key, &keys).await?;
    let mut next = Vec::new();
    let mut is_in_force = true;
    for value in &own {
        let is_later = |change: &&Landed| change.path == value.path && change.key == value.key && change.position() > value.position();
        let later: Vec<&Landed> = history.iter().filter(is_later).filter(|change| !change.changes_nothing()).collect();
        let Some(&oldest) = later.last() else { return Ok(None) };
        next.push(oldest.clone());
        is_in_force &= later.len() == 1;
    }

    let rollbacks = rollbacks_among(store, &next).await?;
    let last = rollbacks.iter().max_by_key(|rollback| rollback.merged_at).filter(|_| rollbacks.len() == next.len());
    Ok(last.map(|last| RolledBack { by: last.by(), at: last.merged_at.to_rfc3339(), is_in_force }))
}
