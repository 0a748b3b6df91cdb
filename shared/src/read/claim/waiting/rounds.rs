//! Where a round may run, and what it would find there.

use std::time::Duration;

use model::decide::claim_set::ClaimLimits;
use model::ids::{BatchId, LeaseToken, OperationId, PartitionKey};

use super::{Claimable, look};
use crate::error::StoreError;
use crate::store::Store;

const PROBE_SLOT: &str = "/* round.probe_slot */ \
    SELECT b.id, EXISTS (SELECT 1 FROM merge_batch_request r WHERE r.partition_key = b.partition_key AND r.batch_id IS NULL) \
    FROM merge_batch b WHERE b.partition_key = ? AND b.active_slot = 1";

const READ_LIMITS: &str = "/* round.read_limits */ \
    SELECT max_requests, max_bytes, IF(pause_until IS NULL OR pause_until > CURRENT_TIMESTAMP(6), pause_reason, NULL), \
           pause_spares_revokes = 1, IF(outage_trial_at > CURRENT_TIMESTAMP(6), outage_reason, NULL) \
    FROM merge_partition WHERE partition_key = ?";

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
pub async fn prospect(store: &Store, partition: &PartitionKey, max_requests: Option<u32>) -> Result<Prospect, StoreError> {
    let Some((own_max, max_bytes, pause, spares_revokes, outage)) =
        store.first::<(u64, u64, Option<String>, bool, Option<String>)>(READ_LIMITS, (partition,)).await?
    else {
        return Ok(Prospect::UnknownPartition);
    };
    if !spares_revokes && let Some(reason) = pause.clone() {
        return Ok(Prospect::Paused { reason });
    }
    if let Some(reason) = outage {
        return Ok(Prospect::Paused { reason });
    }
    if let Some((batch, others_wait)) = store.first(PROBE_SLOT, (partition,)).await? {
        return Ok(Prospect::SlotOccupied { batch, others_wait });
    }
    let limits = ClaimLimits { max_requests: own_max.min(max_requests.map_or(u64::MAX, u64::from)) as usize, max_bytes };
    let claimable = if pause.is_some() { Claimable::Revokes } else { Claimable::All };
    let seen = look(&mut &*store, partition, BatchId(0), limits, claimable).await?;
    if seen.candidates.is_empty() {
        return Ok(pause.map_or(Prospect::NothingToClaim, |reason| Prospect::Paused { reason }));
    }
    if seen.chosen.members.is_empty() {
        let requests = seen.candidates.into_iter().filter(|one| one.waits_for_reader).map(|one| one.operation).collect();
        return Ok(Prospect::WaitsForReader { requests });
    }
    Ok(Prospect::Claimable { members: seen.chosen.members.into_iter().map(|one| one.operation).collect() })
}
