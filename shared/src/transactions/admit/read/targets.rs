//! The members' targets, and their partitions.

use model::access_layout::AccessLayout;
use model::decide::admit::route::first_home;
use model::ids::{PartitionKey, TargetKey};
use model::moment::Moment;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::transactions::admit::stored_state::{Partition, Seats, StoredState, Target};

/// The columns of the target are NULL if it is unknown, and those of the partition if that is not set up.
#[derive(FromRow)]
pub(super) struct TargetRow {
    now: Moment,
    target_key: TargetKey,
    partition_key: Option<PartitionKey>,
    capacity: Option<u64>,
    used: Option<u64>,
    is_closed: bool,
    has_accesses: bool,
    settings_key: Option<PartitionKey>,
    partition_version: Option<u64>,
    partition_is_closed: bool,
    path_template: Option<String>,
    entry_template: Option<String>,
    priority_max: Option<u64>,
    waiting_max: Option<u64>,
    allowed_prefixes: Option<String>,
    secret_patterns: Option<String>,
    is_idle: bool,
    has_rules: bool,
}

pub(super) fn add(rows: Vec<TargetRow>, state: &mut StoredState) -> Result<(), StoreError> {
    for row in rows {
        let target = Target {
            is_new: row.partition_key.is_none(),
            partition: row.partition_key.unwrap_or_else(|| first_home(&row.target_key)),
            seats: row.capacity.zip(row.used).map(|(capacity, used)| Seats { capacity, used }),
            is_closed: row.is_closed,
            has_accesses: row.has_accesses,
        };
        if let (Some(version), Some(path_template), Some(prefixes), Some(priority_max), Some(waiting_max)) =
            (row.partition_version, row.path_template, row.allowed_prefixes, row.priority_max, row.waiting_max)
            && let Some(key) = row.settings_key.filter(|key| !state.partitions.contains_key(key))
        {
            let corrupt = |what: &str, why: &dyn std::fmt::Display| StoreError::corrupt(format!("{what} of {key}: {why}"));
            let allowed_prefixes = serde_json::from_str(&prefixes).map_err(|why| corrupt("allowed prefixes", &why))?;
            let layout =
                AccessLayout::stored(&path_template, row.entry_template.as_deref()).map_err(|why| corrupt("entry template", &why))?;
            let secrets = serde_json::from_str(row.secret_patterns.as_deref().unwrap_or("{}")).map_err(|why| corrupt("patterns", &why))?;
            let is_closed = row.partition_is_closed;
            let is_idle = row.is_idle;
            let has_rules = row.has_rules;
            let partition =
                Partition { version, is_closed, is_idle, has_rules, layout, allowed_prefixes, secrets, priority_max, waiting_max };
            state.partitions.insert(key, partition);
        }
        state.targets.insert(row.target_key, target);
        state.now = row.now;
    }
    Ok(())
}
