//! Lets a batch go on with a new head of its branch, after Muster has compared that head with the batch's edits.
//!
//! Guard: the batch is RUNNING, is not failing, and still has the head that was read. Refusal: `Preempted`. Lock: batch.

use model::ids::BatchId;

use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, outcomes, refuse};

#[derive(Debug, Clone)]
pub struct AcceptHead {
    pub batch: BatchId,
    pub old_head_sha: String,
    pub head_sha: String,
    /// The newest commit of the target branch that the head contains.
    pub start_sha: String,
}

outcomes! {
    #[derive(Copy)]
    pub enum AcceptHeadOutcome {
        Accepted = "accepted",
        Preempted = "preempted",
    }
}

/// The limits start again after a wait, as in `note_progress`.
const REPLACE_READ_HEAD: &str = sql!(
    "/* accept_head.replace_read_head */ \
    UPDATE merge_batch SET runs_since = IF(step IN ({BatchStep::WITHOUT_TIME_LIMITS}), CURRENT_TIMESTAMP(6), runs_since), \
        step = '{BatchStep::HeadAccepted}', head_sha = ?, start_sha = ?, fits_sha = NULL, \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running} AND fail_code IS NULL AND head_sha = ?"
);

impl Guarded for AcceptHead {
    const NAME: &'static str = "accept_head";
    type Outcome = AcceptHeadOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<AcceptHeadOutcome> {
        match tx.write(REPLACE_READ_HEAD, (&self.head_sha, &self.start_sha, self.batch, &self.old_head_sha)).await? {
            0 => refuse(AcceptHeadOutcome::Preempted),
            _ => commit(AcceptHeadOutcome::Accepted),
        }
    }
}
