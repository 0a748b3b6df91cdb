//! Decides which partition of a branch gets a change: the one that owns its paths.

use std::collections::BTreeMap;
use std::iter::successors;

use crate::ids::{PartitionKey, TargetKey};
use crate::no_target::{NO_TARGET, is_no_target, partition_in};
use crate::paths::is_allowed;

/// The partition of a target that is not stored yet.
pub fn first_home(target: &TargetKey) -> PartitionKey {
    partition_in(target.as_str()).unwrap_or_else(PartitionKey::default_partition)
}

/// One of the partitions that share a branch.
#[derive(Debug, Clone)]
pub struct Sibling {
    pub key: PartitionKey,
    /// Empty if the partition is closed.
    pub prefixes: Vec<String>,
    pub split_from: Option<PartitionKey>,
    pub position: u32,
}

/// The partition, then the one from which it was split, and so on, as long as they share the branch.
pub fn ancestors<'s>(key: &'s PartitionKey, siblings: &'s [Sibling]) -> impl Iterator<Item = &'s PartitionKey> {
    let find = move |key: &PartitionKey| siblings.iter().find(|one| one.key == *key);
    let parent = move |key: &&'s PartitionKey| Some(&find(find(key)?.split_from.as_ref()?)?.key);
    successors(Some(key), parent).take(siblings.len() + 1)
}

/// `home` is the partition of the target, and gets paths that no partition owns. A named target reaches only `home` and the partitions
/// that were split from it, so a rule for that target never allows more files than before. The error says what to send instead.
pub fn route(target: &TargetKey, home: &PartitionKey, siblings: &[Sibling], paths: &[&str]) -> Result<PartitionKey, String> {
    let own_path = |one: &Sibling| paths.iter().copied().find(|path| is_allowed(path, &one.prefixes));
    let owners: BTreeMap<&PartitionKey, &str> = siblings.iter().filter_map(|one| Some((&one.key, own_path(one)?))).collect();
    let owned = || owners.iter().map(|(key, path)| format!("{path:?} belongs to the partition {key}")).collect::<Vec<_>>().join(", and ");
    match owners.keys().next() {
        None => Ok(home.clone()),
        Some(_) if owners.len() > 1 => Err(format!("{}; a change lands in one partition, so send one change for each", owned())),
        Some(&owner) if is_no_target(target.as_str()) || ancestors(owner, siblings).any(|key| key == home) => Ok(owner.clone()),
        Some(_) => Err(format!("{}, but the target {target} belongs to {home}; leave the target out, or name another one", owned())),
    }
}

/// A partition of any repository.
#[derive(Debug, Clone)]
pub struct Reach {
    pub key: PartitionKey,
    pub repository: String,
    pub branch: String,
    /// Empty if the partition is closed.
    pub prefixes: Vec<String>,
}

/// Refuses paths that several repositories take. `all` has the first partition of a branch before its others. `home` is the partition of
/// the target `default`. The error names the member of the body that selects each branch.
pub fn check_one_repository(all: &[Reach], home: &PartitionKey, paths: &[&str]) -> Result<(), String> {
    let fitting: Vec<&Reach> = all.iter().filter(|one| paths.iter().any(|path| is_allowed(path, &one.prefixes))).collect();
    if fitting.windows(2).all(|pair| pair[0].repository.eq_ignore_ascii_case(&pair[1].repository)) {
        return Ok(());
    }

    let mut cures = Vec::new();
    for one in fitting {
        let is_on_branch = |other: &&Reach| other.branch == one.branch && other.repository.eq_ignore_ascii_case(&one.repository);
        let member = if all.iter().filter(is_on_branch).any(|other| other.key == *home) {
            format!("\"target_key\": \"{NO_TARGET}\"")
        } else {
            format!("\"partition\": \"{}\"", all.iter().find(is_on_branch).unwrap_or(one).key)
        };
        let cure = format!("{member} for {} of {}", one.branch, one.repository);
        if !cures.contains(&cure) {
            cures.push(cure);
        }
    }
    Err(format!("several repositories take the files of this change; send {}", cures.join(", or ")))
}
