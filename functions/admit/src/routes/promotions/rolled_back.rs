//! Finds the services of a promotion that were rolled back.

use std::collections::{BTreeMap, BTreeSet};

use api::requests::RequestAnswer;
use api::sent_promotions::RolledBack;
use model::decide::values::changed::Landed;
use model::ids::PartitionKey;
use model::state::OperationStatus;
use shared::read::values::{self, Branches, Followed, Present};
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

    let mut replaced = BTreeSet::new();
    for request in merged {
        let branch = branches.of(&PartitionKey::parse(request.partition.as_str())?);
        let is_by_other = |newest: &Landed| newest.operation_id.as_ref().is_none_or(|id| id.as_str() != request.operation_id);
        if request.values.iter().filter_map(|value| present.get(branch, &value.path, &value.key)).any(is_by_other) {
            replaced.insert(request.operation_id.as_str());
        }
    }

    let followed = values::since_requests(store, &replaced).await?;
    let mut by_branch: BTreeMap<&str, Vec<(&String, Held<'_>)>> = BTreeMap::new();
    for (id, values) in &followed {
        if let Some(held) = Held::of(sight, values) {
            by_branch.entry(branches.of(&held.own[0].partition_key)).or_default().push((id, held));
        }
    }

    for all in by_branch.into_values() {
        let changes: Vec<Landed> = all.iter().flat_map(|(_, held)| held.own.iter().chain(&held.next)).copied().cloned().collect();
        let rollbacks: BTreeSet<_> = rollbacks_among(store, &changes).await?.into_iter().map(|one| (one.position(), one.number)).collect();
        for (id, Held { next, is_in_force, .. }) in all {
            let are_rollbacks = next.iter().all(|one| rollbacks.contains(&(one.position(), one.number)));
            if are_rollbacks && let Some(last) = next.iter().max_by_key(|one| one.merged_at) {
                found.insert(id.clone(), RolledBack { by: last.by(), at: last.merged_at.to_rfc3339(), is_in_force });
            }
        }
    }
    Ok(found)
}

/// A request of which a hold has replaced each value.
struct Held<'f> {
    /// At least one.
    own: Vec<&'f Landed>,
    next: Vec<&'f Landed>,
    /// No other change has followed.
    is_in_force: bool,
}

impl<'f> Held<'f> {
    fn of(sight: &Sight<'_>, values: &'f [Followed]) -> Option<Self> {
        let mut held = Self { own: Vec::new(), next: Vec::new(), is_in_force: true };
        for Followed { own, later } in values.iter().filter(|value| !value.own.changes_nothing()) {
            let mut later = later.iter().filter(|change| !change.changes_nothing());
            let next = later.next()?;
            if !next.is_hold || !sight.reads_values(&own.partition_key, &own.target_key, &own.path) {
                return None;
            }
            held.own.push(own);
            held.next.push(next);
            held.is_in_force &= later.next().is_none();
        }
        if held.own.is_empty() { None } else { Some(held) }
    }
}
