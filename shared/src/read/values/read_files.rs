//! Whether a caller may read the files with which a round compares its change. The result of that round tells their values.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::{PartitionKey, TargetKey};
use model::paths::is_allowed;
use model::request::Change;
use model::rules::rights::{About, Act, Rights};

use super::{Branches, KnownKey, keys_of_files};
use crate::StoreError;
use crate::read::partitions::partitions;
use crate::read::{spellings, targets};
use crate::store::Store;

/// For each change, the first of its [`Change::read_paths`] that the caller may not read.
pub async fn first_forbidden(
    store: &Store,
    rights: &Rights<'_>,
    changes: &[(&TargetKey, &Change)],
) -> Result<Vec<Option<String>>, StoreError> {
    let paths: BTreeSet<&str> = changes.iter().flat_map(|(_, change)| change.read_paths()).collect();
    let mut keys: BTreeMap<String, Vec<KnownKey>> = BTreeMap::new();
    for key in keys_of_files(store, &paths).await? {
        keys.entry(key.path.clone()).or_default().push(key);
    }
    let branches = Branches::read(store).await?;
    let mut open = partitions(store).await?;
    open.retain(|one| one.closed_at.is_none());

    let mut homes = BTreeMap::new();
    for &(sent, _) in changes {
        if !homes.contains_key(sent) {
            let target = spellings::target(store, sent).await?;
            let home = targets::home(store, &target).await?.unwrap_or_else(PartitionKey::default_partition);
            homes.insert(sent.clone(), (target, home));
        }
    }

    let mut forbidden = Vec::new();
    for &(sent, change) in changes {
        let (target, home) = &homes[sent];
        let is_on_branch = |partition: &PartitionKey| branches.of(partition) == branches.of(home);
        let may_read = |path: &str| {
            let owner = open.iter().find(|one| is_on_branch(&one.key) && is_allowed(path, &one.settings.allowed_prefixes));
            let Some(owner) = owner else { return false };

            let places = owner.settings.places();
            let mut conditions = change.expects().iter().filter(|file| file.path == path);
            let is_access = conditions.any(|file| places.touches_access(path, Some(&file.edit)));
            let act = if is_access { Act::ReadAccessInFile } else { Act::ReadValue };

            // As in `GET /values`, the target of a change of the file counts too.
            let of_changes = keys.get(path).into_iter().flatten().filter(|key| is_on_branch(&key.partition_key)).map(|key| &key.target_key);
            of_changes.chain([target]).any(|target| rights.may(act, &About::file(&owner.key, target, path)))
        };
        forbidden.push(change.read_paths().into_iter().find(|path| !may_read(path)).map(str::to_owned));
    }
    Ok(forbidden)
}
