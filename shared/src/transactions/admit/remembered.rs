//! The settings of targets that a process remembers between admissions. They may be outdated: [`super::at_once`] has their guards.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::ground::{Ground, Partition, Seats, Target};
use crate::ids::{PartitionKey, TargetKey};
use crate::layout::Layout;

/// When this many targets are remembered, the process forgets them all.
const TARGETS_MAX: usize = 100;

/// Its clones share the settings.
#[derive(Debug, Clone, Default)]
pub struct Remembered(Arc<Mutex<BTreeMap<TargetKey, Settings>>>);

impl Remembered {
    pub fn keep(&self, target: &TargetKey, settings: Settings) {
        let mut all = self.lock();
        if all.len() >= TARGETS_MAX {
            all.clear();
        }
        all.insert(target.clone(), settings);
    }

    /// Keeps the settings with which grants of this target were admitted.
    pub(super) fn keep_from(&self, mut ground: Ground, key: &TargetKey) {
        let Some(Target { partition, seats, .. }) = ground.targets.remove(key) else { return };
        let Some(Partition { version, layout, allowed_prefixes, priority_max, waiting_max, .. }) = ground.partitions.remove(&partition)
        else {
            return;
        };
        let (read_at, is_counted) = (ground.now, seats.is_some());
        self.keep(
            key,
            Settings { read_at, is_counted, partition, partition_version: version, layout, allowed_prefixes, priority_max, waiting_max },
        );
    }

    /// Forgets the settings of the target, and returns the assumed state: these settings, free seats, a busy partition, and no earlier
    /// request.
    pub(super) fn take(&self, key: &TargetKey) -> Option<Ground> {
        let Settings { read_at, is_counted, partition, partition_version: version, layout, allowed_prefixes, priority_max, waiting_max } =
            self.lock().remove(key)?;
        let seats = is_counted.then_some(Seats { capacity: u64::MAX, used: 0 });
        let target = Target { is_new: false, partition: partition.clone(), seats, is_closed: false };
        let settings =
            Partition { version, is_closed: false, is_idle: false, has_rules: false, layout, allowed_prefixes, priority_max, waiting_max };
        Some(Ground {
            is_assumed: true,
            now: read_at,
            targets: [(key.clone(), target)].into(),
            partitions: [(partition, settings)].into(),
            ..Ground::default()
        })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<TargetKey, Settings>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The settings of an open target, and of its open partition without rules.
#[derive(Debug)]
pub struct Settings {
    /// Time of the database, as DATETIME text.
    pub read_at: String,
    /// The target has a capacity.
    pub is_counted: bool,
    pub partition: PartitionKey,
    pub partition_version: u64,
    pub layout: Layout,
    pub allowed_prefixes: Vec<String>,
    pub priority_max: u64,
    pub waiting_max: u64,
}
