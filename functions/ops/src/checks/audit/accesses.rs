//! Checks whether accesses are on the target branch as their grants wrote them. A person may have changed or deleted their files.
//!
//! Such a difference is no breach and pauses no rounds. An access whose file is gone is recorded, so that a new grant may write it again.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use api::ops::checks::AuditedAccesses;
use model::ids::PartitionKey;
use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::read::access::accesses::{self, Sample};
use shared::read::{partitions, spellings};
use shared::transactions::command::Command;

use super::Extent;
use crate::access::branch::Scope;
use crate::access::differing::{described, record_gone};
use crate::access::drift;
use crate::checks::sample::compared;

/// Accesses that one audit compares. This takes about ten calls to the forge.
const ACCESSES_MAX: u64 = 500;
/// Most names with two stored spellings that one answer lists.
const TWINS_MAX: u32 = 100;
/// Partitions whose accesses the hourly audit compares. The others have their turn in later hours.
const HOURLY_PARTITIONS: usize = 4;
const LIMIT: Duration = Duration::from_secs(8);

pub(super) async fn look(relay: &Relay, order: &Command, extent: Extent, stop_at: Instant) -> Result<AuditedAccesses, StoreError> {
    let Sample { accesses: all, count, hour } = accesses::some(&relay.store, ACCESSES_MAX).await?;
    let partitions: BTreeSet<&PartitionKey> = all.iter().map(|access| &access.partition).collect();
    let mut partitions = Vec::from_iter(partitions);
    if extent == Extent::Hourly && partitions.len() > HOURLY_PARTITIONS {
        let turn = usize::try_from(hour / count.div_ceil(ACCESSES_MAX).max(1)).unwrap_or_default();
        let first = turn * HOURLY_PARTITIONS % partitions.len();
        partitions.rotate_left(first);
        partitions.truncate(HOURLY_PARTITIONS);
    }
    let mut differing = Vec::new();
    let mut unasked = Vec::new();
    let mut looked_at = 0;
    for partition in partitions {
        let here: Vec<_> =
            all.iter().filter(|one| one.partition == *partition).map(|one| (one.subject.clone(), one.target.clone())).collect();
        let Some(scope) = partitions::partition(&relay.store, partition).await?.map(Scope::of) else { continue };
        let until = stop_at.min(Instant::now() + LIMIT);
        let found = match tokio::time::timeout_at(until.into(), compared(relay, &scope, &here)).await {
            Ok(Ok(found)) => found,
            Ok(Err(EffectError::Store(error))) => return Err(error),
            Ok(Err(error)) => {
                unasked.push(format!("the accesses of {partition}: {error}"));
                continue;
            }
            Err(_) => {
                unasked.push(format!("the accesses of {partition}: the forge did not answer in time"));
                continue;
            }
        };
        looked_at += here.len();
        for finding in &found {
            differing.extend(described(finding));
            record_gone(relay, finding, order).await?;
        }
    }
    let (without_access, unread) = drift::of_some(relay, hour, stop_at.min(Instant::now() + LIMIT), &mut differing).await?;
    unasked.extend(unread);
    if !differing.is_empty() {
        tracing::warn!(event = "accesses_differ", accesses = differing.len());
    }
    let twins = spellings::twins(&relay.store, TWINS_MAX).await?;
    Ok(AuditedAccesses { looked_at, active: count, differing, without_access, unasked, twins })
}
