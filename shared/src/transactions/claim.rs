//! Takes a partition's one slot and fills it with its oldest waiting requests.
//!
//! The INSERT of the batch enforces the invariant I1: a partition has at most one active batch. The guard `batch_id IS NULL` enforces I2:
//! at most one batch claims a request.
//!
//! Guard: the slot is free, and every row read is still waiting.
//! Refusals: `Contended`, `UnknownPartition`, `Paused`, `SlotOccupied`, `NothingToClaim`, `HeldBack`, `Preempted`.
//! Locks, in house order: gate, batch, waiting rows, operations, histories, outbox.

use model::decide::claim::claim_set::{Candidate, Chosen};
use model::ids::{BatchId, ClaimToken, OperationId, PartitionKey, Principal};
use model::state::{BatchStatus, Trigger};
use serde_json::json;

use crate::error::StoreError;
use crate::outbox::{self, CausingBatch, Effect, kind};
use crate::packet::{EXPECT_CHANGED, Statement, guarded, in_chunks};
use crate::read::claim::gate::gate;
use crate::read::claim::waiting::{claim_limits, look};
use crate::read::partitions::{self, partition_from, select_partition};
use crate::sql::sql;
use crate::tx::{Begin, Ended, Guarded, Inserted, Tx, TxResult, commit, outcomes, refuse, rerun};

#[derive(Debug, Clone)]
pub struct Claim {
    pub partition: PartitionKey,
    /// Chosen before BEGIN; the same for every rerun of this round.
    pub token: ClaimToken,
    /// Lowers the partition's limit; it cannot raise it.
    pub max_requests: Option<u32>,
    pub trigger: Trigger,
    pub requested_by: Principal,
}

outcomes! {
    pub enum ClaimOutcome {
        Claimed { batch: BatchId, members: Vec<OperationId> } = "claimed",
        /// The batch of this token exists: an earlier COMMIT without an answer took effect.
        AlreadyClaimed { batch: BatchId, members: Vec<OperationId> } = "already_claimed",
        SlotOccupied { batch: BatchId } = "slot_occupied",
        NothingToClaim = "nothing_to_claim",
        /// Fewer than min_requests wait, and none of them longer than max_wait_s.
        HeldBack = "held_back",
        /// The partition is paused or frozen, or each request waits for the pause of an outage.
        Paused { reason: String } = "paused",
        /// Another claim or settlement holds the gate.
        Contended = "contended",
        UnknownPartition = "unknown_partition",
        Preempted = "preempted",
    }
}

const LOCK_FREE_GATE: &str =
    select_partition!("claim.lock_free_gate", "FORCE INDEX (PRIMARY) WHERE partition_key = ? FOR UPDATE SKIP LOCKED");

/// After an unanswered COMMIT the claim waits for the gate: its own earlier transaction may still hold it.
const LOCK_GATE: &str = select_partition!("claim.lock_gate", "FORCE INDEX (PRIMARY) WHERE partition_key = ? FOR UPDATE");

const READ_PARTITION: &str = "/* claim.read_partition */ SELECT 1 FROM merge_partition WHERE partition_key = ?";

const TAKE_FREE_SLOT: &str = sql!(
    "/* claim.take_free_slot */ INSERT INTO merge_batch (partition_key, claim_token, status, trigger_kind, requested_by, passes_fence) \
    VALUES (?, ?, {BatchStatus::Running}, ?, ?, 1)"
);

const READ_MY_BATCH: &str = "/* claim.read_my_batch */ SELECT id FROM merge_batch WHERE claim_token = ?";

const READ_MY_MEMBERS: &str =
    "/* claim.read_my_members */ SELECT operation_id FROM merge_batch_member WHERE batch_id = ? ORDER BY position";

const READ_SLOT_HOLDER: &str = "/* claim.read_slot_holder */ SELECT id FROM merge_batch WHERE partition_key = ? AND active_slot = 1";

const MARK_SUSPECTS: &str = sql!(
    "/* claim.mark_suspects_of_new_batch */ \
    UPDATE merge_batch SET suspect_of = ?, version = version + 1 WHERE id = ? AND status = {BatchStatus::Running} AND version = 1"
);

const CLAIM_WAITING_ROWS: &str = "/* claim.claim_waiting_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = j.id \
    SET r.batch_id = ?, r.version = r.version + 1 WHERE r.batch_id IS NULL";

const MOVE_WAITING_OPERATIONS: &str = sql!(
    "/* claim.move_waiting_operations */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = j.operation_id \
    SET o.status = {OperationStatus::InBatch}, o.batch_id = ?, o.updated_at = CURRENT_TIMESTAMP(6), o.version = o.version + 1 \
    WHERE o.status = {OperationStatus::Waiting}"
);

const RECORD_MEMBERS: &str = "/* claim.record_members */ \
    INSERT INTO merge_batch_member (batch_id, operation_id, position) \
    SELECT ?, j.operation_id, j.position FROM JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id VARCHAR(36) PATH '$.operation', position INT UNSIGNED PATH '$.position')) AS j";

impl Guarded for Claim {
    const NAME: &'static str = "claim";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = ClaimOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<ClaimOutcome> {
        let lock = if tx.is_resumed() { LOCK_GATE } else { LOCK_FREE_GATE };
        let Some(row) = tx.first::<partitions::Row>(lock, (&self.partition,)).await? else {
            let exists = tx.exists(READ_PARTITION, (&self.partition,)).await?;
            return refuse(if exists { ClaimOutcome::Contended } else { ClaimOutcome::UnknownPartition });
        };
        if tx.is_resumed()
            && let Some(mine) = self.already_claimed(tx).await?
        {
            return refuse(mine);
        }

        let partition = partition_from(row)?;
        let gate = gate(&partition, self.trigger)?;
        let nothing_taken = gate.reason.map_or(ClaimOutcome::NothingToClaim, |reason| ClaimOutcome::Paused { reason });
        let Some(takes) = gate.takes else { return refuse(nothing_taken) };

        let batch = match tx.insert_new(TAKE_FREE_SLOT, (&self.partition, self.token, self.trigger, &self.requested_by)).await? {
            Inserted::New(id) => BatchId(id),
            // Looks for the token first, because the batch may be ours, from a COMMIT without an answer.
            Inserted::Duplicate(_) => return refuse(self.mine_or_occupied(tx).await?),
        };

        let mut seen = look(tx, &self.partition, batch, claim_limits(&partition, self.max_requests), takes).await?;
        if seen.chosen.members.is_empty() {
            return refuse(nothing_taken); // The rollback also frees the slot.
        }
        // A round that a person has started does not wait for more requests.
        if self.trigger != Trigger::Manual && seen.hold_back(&partition.settings.limits) {
            return refuse(ClaimOutcome::HeldBack);
        }

        let Chosen { members, suspect_of, .. } = seen.chosen;
        match tx.end(self.writes(batch, suspect_of, &members)).await? {
            Ended::Committed => commit(ClaimOutcome::Claimed { batch, members: members.into_iter().map(|one| one.operation).collect() }),
            // A row was claimed or withdrawn since it was read.
            Ended::Duplicate(_) | Ended::GuardLost => rerun(ClaimOutcome::Preempted),
        }
    }
}

impl Claim {
    async fn already_claimed(&self, tx: &mut Tx<'_>) -> Result<Option<ClaimOutcome>, StoreError> {
        let Some(batch) = tx.first::<BatchId>(READ_MY_BATCH, (self.token,)).await? else { return Ok(None) };
        Ok(Some(ClaimOutcome::AlreadyClaimed { batch, members: tx.rows(READ_MY_MEMBERS, (batch,)).await? }))
    }

    async fn mine_or_occupied(&self, tx: &mut Tx<'_>) -> Result<ClaimOutcome, StoreError> {
        if let Some(mine) = self.already_claimed(tx).await? {
            return Ok(mine);
        }
        // The batch in the slot may have ended between our INSERT and this read. Then the slot is free again.
        let holder = tx.first::<BatchId>(READ_SLOT_HOLDER, (&self.partition,)).await?;
        Ok(holder.map_or(ClaimOutcome::Contended, |batch| ClaimOutcome::SlotOccupied { batch }))
    }

    /// The writes of a new batch for its members.
    fn writes(&self, batch: BatchId, suspect_of: Option<u64>, members: &[Candidate]) -> Vec<Statement> {
        let mut causing = CausingBatch { id: batch, partition: self.partition.clone(), token: self.token, version: 1 };
        let mut writes: Vec<Statement> = Vec::new();
        if let Some(suspect_of) = suspect_of {
            writes.extend(guarded(MARK_SUSPECTS, (suspect_of, batch)));
            causing.version += 1;
        }
        let mut rows: Vec<u64> = members.iter().map(|one| one.row).collect();
        rows.sort_unstable();
        writes.extend(in_chunks(CLAIM_WAITING_ROWS, rows, |rows| (rows, batch), Some(EXPECT_CHANGED)));
        let mut operations: Vec<&OperationId> = members.iter().map(|one| &one.operation).collect();
        operations.sort_unstable();
        writes.extend(in_chunks(MOVE_WAITING_OPERATIONS, operations, |rows| (rows, batch), Some(EXPECT_CHANGED)));
        let history = members.iter().enumerate().map(|(at, one)| json!({ "operation": one.operation, "position": at }));
        writes.extend(in_chunks(RECORD_MEMBERS, history, |rows| (batch, rows), None));
        let effects =
            [Effect::on_batch(kind::OPEN_MERGE_REQUEST, &causing), Effect::publish_batch("batch.claimed", &causing, BatchStatus::Running)];
        writes.extend(outbox::insert(&effects));
        writes
    }
}
