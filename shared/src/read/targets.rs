//! Targets as operators see them.

use api::ops::partitions::TargetView;
use model::decide::admit::route::first_home;
use model::ids::{PartitionKey, TargetKey};
use model::no_target::is_no_target;
use model::rows::FromRow;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// Most targets in one answer.
pub const PAGE_MAX: u32 = 500;

/// One target. Times are RFC 3339, in UTC.
#[derive(Debug, Clone, PartialEq, Eq, FromRow)]
pub struct Target {
    #[mysql(rename = "target_key")]
    pub key: TargetKey,
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
    /// `None`: seats are not counted.
    pub capacity: Option<u64>,
    /// Counted only while a capacity is set.
    pub used: u64,
    #[mysql(deserialize_with = "model::columns::optional_rfc3339")]
    pub closed_at: Option<String>,
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    pub created_at: String,
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    pub updated_at: String,
    pub version: u64,
}

macro_rules! select_target {
    ($name:literal, $rest:literal) => {
        concat!(
            "/* ",
            $name,
            " */ SELECT target_key, partition_key, capacity, used, closed_at, created_at, updated_at, version FROM target ",
            $rest
        )
    };
}
pub(crate) use select_target;

const READ_TARGET: &str = select_target!("targets.read", "WHERE target_key = ?");

const LIST_TARGETS: &str = select_target!(
    "targets.list",
    "WHERE target_key > ? \
        AND (SELECT is_removed FROM merge_partition WHERE merge_partition.partition_key = target.partition_key) = 0 \
    ORDER BY target_key LIMIT ?"
);

const LIST_TARGETS_OF_PARTITION: &str = select_target!(
    "targets.list_of_partition",
    "FORCE INDEX (idx_partition) WHERE partition_key = ? AND target_key > ? ORDER BY target_key LIMIT ?"
);

const READ_PARTITIONS: &str = sql!(
    "/* targets.read_partitions */ SELECT target.target_key, target.partition_key \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$')) AS asked \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = asked.target_key \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = target.partition_key AND settings.is_removed = 0"
);

/// Those of these targets that exist, each with its partition. The targets of a removed partition are free, so they are left out.
pub async fn partitions_of(store: &Store, keys: &[&TargetKey]) -> Result<Vec<(TargetKey, PartitionKey)>, StoreError> {
    store.rows(READ_PARTITIONS, (json!(keys).to_string(),)).await
}

pub async fn target(store: &Store, key: &TargetKey) -> Result<Option<Target>, StoreError> {
    store.first(READ_TARGET, (key,)).await
}

/// The partition whose branch has the files of this target. `None`: there is no such target.
pub async fn home(store: &Store, key: &TargetKey) -> Result<Option<PartitionKey>, StoreError> {
    let stored = target(store, key).await?.map(|stored| stored.partition);
    Ok(stored.or_else(|| is_no_target(key.as_str()).then(|| first_home(key))))
}

/// At most `limit` targets after `after`, by key; of one partition or of all.
pub async fn targets(
    store: &Store,
    partition: Option<&PartitionKey>,
    after: Option<&TargetKey>,
    limit: u32,
) -> Result<Vec<Target>, StoreError> {
    let after = after.map_or("", TargetKey::as_str);
    match partition {
        Some(partition) => store.rows(LIST_TARGETS_OF_PARTITION, (partition, after, limit.min(PAGE_MAX))).await,
        None => store.rows(LIST_TARGETS, (after, limit.min(PAGE_MAX))).await,
    }
}

/// The keys of all targets of a partition.
pub async fn all_of(store: &Store, partition: &PartitionKey) -> Result<Vec<TargetKey>, StoreError> {
    let mut all = Vec::new();
    loop {
        let page = targets(store, Some(partition), all.last(), PAGE_MAX).await?;
        let is_last = page.len() < PAGE_MAX as usize;
        all.extend(page.into_iter().map(|target| target.key));
        if is_last {
            return Ok(all);
        }
    }
}

impl Target {
    pub fn view(&self) -> TargetView {
        TargetView {
            target_key: self.key.to_string(),
            partition: self.partition.to_string(),
            capacity: self.capacity,
            used: self.capacity.map(|_| self.used),
            closed_at: self.closed_at.clone(),
            created_at: self.created_at.clone(),
            updated_at: self.updated_at.clone(),
            version: self.version,
        }
    }

    /// Its state in an audit record.
    pub fn to_json(&self) -> Value {
        json!(self.view())
    }
}
