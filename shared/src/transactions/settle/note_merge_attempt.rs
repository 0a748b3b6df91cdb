//! Records that Muster is about to call the forge to merge a batch, or that the forge has refused this call.
//!
//! A forge can finish a merge after the caller has hung up, and after the merge request was closed. So while an attempt is uncertain, the
//! database refuses a second attempt, and refuses to fail the batch.
//!
//! Guard of `Begins`: the batch is RUNNING, is not failing, and has no uncertain attempt. Guard of `Refused`: the attempt is this one.
//! Refusal: `NotAllowed`. Lock: batch.

use model::decide::settle::settlement::MERGE_UNCERTAIN_S;
use model::ids::{BatchId, LeaseToken};

use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, outcomes, refuse};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Attempt {
    Begins,
    /// The forge has answered that it does not merge.
    Refused,
}

#[derive(Debug, Clone)]
pub struct NoteMergeAttempt {
    pub batch: BatchId,
    /// Unique to one call of the forge.
    pub token: LeaseToken,
    pub attempt: Attempt,
}

outcomes! {
    #[derive(Copy)]
    pub enum NoteMergeAttemptOutcome {
        Noted = "noted",
        NotAllowed = "not_allowed",
    }
}

const BEGIN_ONLY_ATTEMPT: &str = sql!(
    "/* note_merge_attempt.begin_only_attempt_of_running_batch */ \
    UPDATE merge_batch SET merge_attempt = ?, merge_attempt_at = CURRENT_TIMESTAMP(6), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running} AND fail_code IS NULL \
      AND (merge_attempt_at IS NULL OR merge_attempt_at <= CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND)"
);

const CLEAR_OWN_ATTEMPT: &str = sql!(
    "/* note_merge_attempt.clear_own_attempt_of_active_batch */ \
    UPDATE merge_batch SET merge_attempt = NULL, merge_attempt_at = NULL, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND merge_attempt = ?"
);

const FIND_OWN_ATTEMPT: &str = "/* note_merge_attempt.find_own_attempt */ SELECT 1 FROM merge_batch WHERE id = ? AND merge_attempt = ?";

impl Guarded for NoteMergeAttempt {
    const NAME: &'static str = "note_merge_attempt";
    type Outcome = NoteMergeAttemptOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<NoteMergeAttemptOutcome> {
        let changed = match self.attempt {
            Attempt::Begins => tx.write(BEGIN_ONLY_ATTEMPT, (self.token, self.batch, MERGE_UNCERTAIN_S)).await?,
            Attempt::Refused => tx.write(CLEAR_OWN_ATTEMPT, (self.batch, self.token)).await?,
        };
        if changed > 0 {
            return commit(NoteMergeAttemptOutcome::Noted);
        }
        if tx.is_resumed() {
            // A COMMIT without an answer may have taken effect.
            let is_stored = tx.exists(FIND_OWN_ATTEMPT, (self.batch, self.token)).await?;
            if is_stored == (self.attempt == Attempt::Begins) {
                return refuse(NoteMergeAttemptOutcome::Noted);
            }
        }
        refuse(NoteMergeAttemptOutcome::NotAllowed)
    }
}
