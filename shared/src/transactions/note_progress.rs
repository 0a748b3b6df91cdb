//! Stores a new step or pipeline status. `progress_at` changes only with a new value.
//!
//! Guard: the batch is RUNNING and its step differs. Refusal: `Unchanged`. Lock: batch.

use crate::ids::BatchId;
use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, outcomes, refuse};

#[derive(Debug, Clone)]
pub struct NoteProgress {
    pub batch: BatchId,
    /// At most 64 ASCII characters, such as `pipeline_underway`.
    pub step: &'static str,
}

outcomes! {
    #[derive(Copy)]
    pub enum NoteProgressOutcome {
        Moved = "moved",
        Unchanged = "unchanged",
    }
}

/// In a step `waits_…` the batch waits for people or for the target branch. The limits start again after such a step.
const NOTE_NEW_STEP: &str = sql!(
    "/* note_progress.note_new_step_of_running_batch */ \
    UPDATE merge_batch SET runs_since = IF(LEFT(step, 6) = 'waits_', CURRENT_TIMESTAMP(6), runs_since), step = ?, updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running} AND fail_code IS NULL AND step <> ?"
);

impl Guarded for NoteProgress {
    const NAME: &'static str = "note_progress";
    type Outcome = NoteProgressOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<NoteProgressOutcome> {
        match tx.write(NOTE_NEW_STEP, (self.step, self.batch, self.step)).await? {
            0 => refuse(NoteProgressOutcome::Unchanged),
            _ => commit(NoteProgressOutcome::Moved),
        }
    }
}
