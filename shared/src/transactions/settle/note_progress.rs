//! Stores a new step or pipeline status. `progress_at` changes only with a new value.
//! The first step in which the batch waits for people also publishes `batch.review_needed`, and the first refused merge `batch.blocked`.
//!
//! Guard: the batch is RUNNING and its step differs. Refusal: `Unchanged`. Locks: batch, outbox.

use model::batch_step::BatchStep;
use model::ids::{BatchId, ClaimToken, PartitionKey};

use crate::outbox::{CausingBatch, Effect};
use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, outcomes, refuse};

#[derive(Debug, Clone)]
pub struct NoteProgress {
    pub batch: BatchId,
    pub step: BatchStep,
}

outcomes! {
    #[derive(Copy)]
    pub enum NoteProgressOutcome {
        Moved = "moved",
        Unchanged = "unchanged",
    }
}

/// The limits start again after a wait for people or for the target branch.
const NOTE_NEW_STEP: &str = sql!(
    "/* note_progress.note_new_step_of_running_batch */ \
    UPDATE merge_batch SET runs_since = IF(step IN ({BatchStep::WITHOUT_TIME_LIMITS}), CURRENT_TIMESTAMP(6), runs_since), step = ?, \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running} AND fail_code IS NULL AND step <> ?"
);

const READ_WRITTEN: &str = "/* note_progress.read_written */ SELECT partition_key, claim_token, version FROM merge_batch WHERE id = ?";

impl Guarded for NoteProgress {
    const NAME: &'static str = "note_progress";
    type Outcome = NoteProgressOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<NoteProgressOutcome> {
        if tx.write(NOTE_NEW_STEP, (self.step.name(), self.batch, self.step.name())).await? == 0 {
            return refuse(NoteProgressOutcome::Unchanged);
        }
        let name = match self.step {
            BatchStep::MergeRefused => Some("batch.blocked"),
            _ if self.step.waits_for_people() => Some("batch.review_needed"),
            _ => None,
        };
        if let Some(name) = name
            && let Some((partition, token, version)) = tx.first::<(PartitionKey, ClaimToken, u64)>(READ_WRITTEN, (self.batch,)).await?
        {
            let event = Effect::publish_wait(name, &CausingBatch { id: self.batch, partition, token, version });
            // The batch is locked, so no other transaction adds this event meanwhile.
            if !tx.has_emitted(&event).await? {
                tx.emit(&[event]).await?;
            }
        }
        commit(NoteProgressOutcome::Moved)
    }
}
