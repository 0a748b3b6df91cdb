//! The partitions that share a target branch.

use std::collections::BTreeMap;

use model::decide::admit::route::{Reach, Sibling, first_home};
use model::ids::{PartitionKey, TargetKey};
use model::settings::Settings;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::read::partitions::{Partition, partitions};
use crate::sql::sql;
use crate::store::Store;

/// Whether `sibling` has the branch of the partition with this alias. A project keeps its id when it gets a new path.
macro_rules! shares_branch {
    ($own:literal) => {
        concat!(
            "sibling.target_branch = ",
            $own,
            ".target_branch AND (LOWER(sibling.project) = LOWER(",
            $own,
            ".project) OR sibling.project_id = ",
            $own,
            ".project_id)"
        )
    };
}
pub(crate) use shares_branch;

pub(crate) const READ_KEYS: &str = concat!(
    "/* siblings.read_keys */ SELECT sibling.partition_key FROM merge_partition own STRAIGHT_JOIN merge_partition sibling ON ",
    shares_branch!("own"),
    " WHERE own.partition_key = ? ORDER BY sibling.branch_position, sibling.partition_key"
);

/// The partitions on the branch of each target. If no partition is called `default`, a change without a target may find any partition.
pub(crate) const READ_OF_TARGETS: &str = sql!(
    "/* siblings.read_of_targets */ \
    SELECT asked.target_key, sibling.partition_key, sibling.allowed_prefixes, sibling.closed_at IS NULL, sibling.split_from, \
        sibling.branch_position \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$.target', first_home {KEY} PATH '$.home')) AS asked \
    LEFT JOIN target FORCE INDEX (PRIMARY) ON target.target_key = asked.target_key \
    LEFT JOIN merge_partition own FORCE INDEX (PRIMARY) ON own.partition_key = COALESCE(target.partition_key, asked.first_home) \
    STRAIGHT_JOIN merge_partition sibling ON (own.partition_key IS NULL AND asked.target_key = 'default') OR ",
    shares_branch!("own")
);

/// The parameter of [`READ_OF_TARGETS`].
pub(crate) fn asked<'t>(targets: impl IntoIterator<Item = &'t TargetKey>) -> Value {
    targets.into_iter().map(|target| json!({ "target": target, "home": first_home(target) })).collect()
}

pub(crate) type TargetRow = (TargetKey, PartitionKey, String, bool, Option<PartitionKey>, u32);

pub(crate) fn by_target(rows: Vec<TargetRow>) -> Result<BTreeMap<TargetKey, Vec<Sibling>>, StoreError> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (target, key, prefixes, is_open, split_from, position) in rows {
        let prefixes = if is_open { serde_json::from_str(&prefixes)? } else { Vec::new() };
        all.entry(target).or_default().push(Sibling { key, prefixes, split_from, position });
    }
    Ok(all)
}

pub(crate) const READ_REACHES: &str = "/* siblings.read_reaches */ \
    SELECT partition_key, project, target_branch, allowed_prefixes, closed_at IS NULL FROM merge_partition \
    ORDER BY branch_position, partition_key";

pub(crate) type ReachRow = (PartitionKey, String, String, String, bool);

pub(crate) fn reach((key, repository, branch, prefixes, is_open): ReachRow) -> Result<Reach, StoreError> {
    let prefixes = if is_open { serde_json::from_str(&prefixes)? } else { Vec::new() };
    Ok(Reach { key, repository, branch, prefixes })
}

/// As `shares_branch!`, for settings that may not be stored.
pub fn have_one_branch(one: &Settings, other: &Settings) -> bool {
    let has_same_id = one.project_id.is_some() && one.project_id == other.project_id;
    one.target_branch == other.target_branch && (has_same_id || one.project.eq_ignore_ascii_case(&other.project))
}

/// The partitions on the branch of this one, including itself.
pub async fn keys(store: &Store, partition: &PartitionKey) -> Result<Vec<PartitionKey>, StoreError> {
    store.rows(READ_KEYS, (partition,)).await
}

/// The other partitions on the branch of this one, also the closed ones.
pub async fn others(store: &Store, partition: &PartitionKey) -> Result<Vec<Partition>, StoreError> {
    let keys = keys(store, partition).await?;
    let mut all = partitions(store).await?;
    all.retain(|one| one.key != *partition && keys.contains(&one.key));
    Ok(all)
}

/// The partitions on the branch of this target.
pub async fn of_target(store: &Store, target: &TargetKey) -> Result<Vec<Sibling>, StoreError> {
    Ok(by_target(store.rows(READ_OF_TARGETS, (asked([target]).to_string(),)).await?)?.remove(target).unwrap_or_default())
}
