//! Where a round may run, and what it would find there.

use std::time::Duration;

use model::ids::{BatchId, LeaseToken, OperationId, PartitionKey};
use model::state::Trigger;

use super::{claim_limits, look};
use crate::error::StoreError;
use crate::read::claim::gate::gate;
use crate::read::partitions::also_if_removed;
use crate::store::Store;

const PROBE_SLOT: &str = "/* round.probe_slot */ \
    SELECT b.id, EXISTS (SELECT 1 FROM merge_batch_request r WHERE r.partition_key = b.partition_key AND r.batch_id IS NULL) \
    FROM merge_batch b WHERE b.partition_key = ? AND b.active_slot = 1";

const FIND_WAITING: &str = "/* round.find_waiting */ \
    SELECT 1 FROM merge_batch_request FORCE INDEX (idx_waiting_rank) WHERE partition_key = ? AND batch_id IS NULL LIMIT 1";

const LIST_OPEN_PARTITIONS: &str = "/* round.list_open_partitions */ \
    SELECT p.partition_key FROM merge_partition p WHERE p.closed_at IS NULL OR EXISTS ( \
        SELECT 1 FROM merge_batch_request r WHERE r.partition_key = p.partition_key AND r.batch_id IS NULL) ORDER BY p.partition_key";

/// Partitions in which rounds may run, by key. They include a closed partition if a request still waits there, because it was admitted
/// during the closing.
pub async fn open_partitions(store: &Store) -> Result<Vec<PartitionKey>, StoreError> {
    store.rows(LIST_OPEN_PARTITIONS, ()).await
}

/// Partitions with a due effect that is not leased.
const LIST_PARTITIONS_WITH_DUE_EFFECTS: &str = "/* round.list_partitions_with_due_effects */ \
    SELECT DISTINCT effect_of FROM outbox FORCE INDEX (idx_undelivered) \
    WHERE delivered_at IS NULL AND given_up_at IS NULL AND effect_of IS NOT NULL AND due_at <= CURRENT_TIMESTAMP(6) \
      AND (leased_until IS NULL OR leased_until <= CURRENT_TIMESTAMP(6))";

/// Partitions in which the relay has effects to perform. Events do not count.
pub async fn partitions_with_due_effects(store: &Store) -> Result<Vec<PartitionKey>, StoreError> {
    store.rows(LIST_PARTITIONS_WITH_DUE_EFFECTS, ()).await
}

/// A round that a request asked for and that has not begun.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingRound {
    /// Key of its row in the outbox.
    pub key: String,
    pub lease: LeaseToken,
    pub partition: PartitionKey,
    /// Time for which it still waits for more requests.
    pub gathers_for: Duration,
}

const LIST_PENDING_ROUNDS: &str = "/* round.list_pending_rounds */ \
    SELECT x.dedup_key, x.lease_token, x.effect_of, \
           GREATEST(0, CAST(p.gather_ms AS SIGNED) * 1000 - TIMESTAMPDIFF(MICROSECOND, x.created_at, CURRENT_TIMESTAMP(6))) \
    FROM outbox x FORCE INDEX (idx_undelivered) STRAIGHT_JOIN merge_partition p ON p.partition_key = x.effect_of \
    WHERE x.delivered_at IS NULL AND x.given_up_at IS NULL AND x.effect_of IS NOT NULL AND x.kind = 'start_round' \
      AND x.batch_id IS NULL AND x.lease_token IS NOT NULL";

/// The rounds that requests of all partitions asked for.
pub async fn pending_rounds(store: &Store) -> Result<Vec<PendingRound>, StoreError> {
    let rows = store.rows(LIST_PENDING_ROUNDS, ()).await?;
    let pending = |(key, lease, partition, micros)| PendingRound { key, lease, partition, gathers_for: Duration::from_micros(micros) };
    Ok(rows.into_iter().map(pending).collect())
}

/// The state that a round would find, read without any lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Prospect {
    UnknownPartition,
    Paused {
        reason: String,
    },
    SlotOccupied {
        batch: BatchId,
        /// Whether requests wait behind the batch that holds the slot.
        others_wait: bool,
    },
    NothingToClaim,
    /// These requests wait for the reader of the branch, and all others wait behind them.
    WaitsForReader {
        requests: Vec<OperationId>,
    },
    Claimable {
        members: Vec<OperationId>,
    },
}

/// Reads the state before the claim. So an idle round ends without taking the slot, and a dry run needs no claim.
pub async fn prospect(store: &Store, key: &PartitionKey, max_requests: Option<u32>, trigger: Trigger) -> Result<Prospect, StoreError> {
    let Some(partition) = also_if_removed(store, key.as_str()).await? else { return Ok(Prospect::UnknownPartition) };
    let gate = gate(&partition, trigger)?;
    let Some(takes) = gate.takes else { return Ok(Prospect::Paused { reason: gate.reason.unwrap_or_default() }) };
    if let Some((batch, others_wait)) = store.first(PROBE_SLOT, (key,)).await? {
        return Ok(Prospect::SlotOccupied { batch, others_wait });
    }

    let seen = look(&mut &*store, key, BatchId(0), claim_limits(&partition, max_requests), takes).await?;
    if !seen.chosen.members.is_empty() {
        return Ok(Prospect::Claimable { members: seen.chosen.members.into_iter().map(|member| member.operation).collect() });
    }
    let requests: Vec<_> =
        seen.candidates.into_iter().filter(|request| request.waits_for_reader).map(|request| request.operation).collect();
    if !requests.is_empty() {
        return Ok(Prospect::WaitsForReader { requests });
    }

    // A freeze or an outage is named only if it stops a request.
    let Some(reason) = gate.reason else { return Ok(Prospect::NothingToClaim) };
    let is_stopped = partition.pause_in_force().is_some() || store.first::<i64>(FIND_WAITING, (key,)).await?.is_some();
    Ok(if is_stopped { Prospect::Paused { reason } } else { Prospect::NothingToClaim })
}
