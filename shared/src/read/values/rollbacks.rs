//! What a rollback is planned from, and checked against.

use std::collections::BTreeSet;

use model::decide::values::changed::Landed;
use model::ids::{OperationId, PartitionKey, Principal, ProposalId, RequestKey};
use model::request::Change;

use crate::error::StoreError;
use crate::read::admit::proposal_view;
use crate::read::claim::changes;
use crate::read::values::{self, Branches, HISTORY_MAX};
use crate::store::Store;

const FIND_REQUEST: &str =
    "/* rollbacks.find_request */ SELECT operation_id FROM idempotency_record WHERE principal = ? AND request_key = ?";

const FIND_PROPOSAL: &str =
    "/* rollbacks.find_proposal */ SELECT proposal_id FROM proposal FORCE INDEX (uk_proposal_key) WHERE principal = ? AND request_key = ?";

/// The change that this caller has sent with this idempotency key.
pub async fn sent(store: &Store, principal: &Principal, key: &RequestKey) -> Result<Option<Change>, StoreError> {
    if let Some(request) = store.first::<OperationId>(FIND_REQUEST, (principal, key)).await? {
        return Ok(changes::changes(store, &[&request]).await?.pop().map(|(_, change)| change));
    }
    let Some(proposal) = store.first::<ProposalId>(FIND_PROPOSAL, (principal, key)).await? else { return Ok(None) };
    Ok(proposal_view::proposal(store, &proposal).await?.and_then(|found| found.content.request.change))
}

/// The changes of these pairs of a file and a key on the branch of a partition. In each file, the newest is first.
pub async fn history(store: &Store, partition: &PartitionKey, keys: &BTreeSet<(&str, &str)>) -> Result<Vec<Landed>, StoreError> {
    let branches = Branches::read(store).await?;
    let paths = keys.iter().map(|(path, _)| *path).collect();
    let mut known = values::keys_of_files(store, &paths).await?;
    known.retain(|key| branches.of(&key.partition_key) == branches.of(partition) && keys.contains(&(&key.path, &key.key_name)));
    let mut history = Vec::new();
    for path in paths {
        let of_file: Vec<_> = known.iter().filter(|key| key.path == path).cloned().collect();
        history.extend(values::history(store, &of_file, HISTORY_MAX).await?);
    }
    Ok(history)
}

/// The changes whose commits a rollback may name: first those of its keys. A map also changes with the keys inside it.
pub async fn history_for(store: &Store, partition: &PartitionKey, rollback: &Change) -> Result<Vec<Landed>, StoreError> {
    let keys = rollback.written_in().iter().map(|one| (one.path.as_str(), one.key.as_str())).collect();
    let mut changes = history(store, partition, &keys).await?;
    if rollback.has_values_in_git() {
        let all = values::keys_of_files(store, &rollback.writes().paths().into_iter().collect()).await?;
        let others = all.iter().map(|key| (key.path.as_str(), key.key_name.as_str())).filter(|key| !keys.contains(key)).collect();
        changes.extend(history(store, partition, &others).await?);
    }
    Ok(changes)
}
