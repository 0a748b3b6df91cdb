//! Stores the merge request of a batch, and emits the effect that sets auto-merge.
//!
//! Guard: the batch is RUNNING, it is not failing, and it has no merge request yet.
//! If the guard does not hold, the merge request is withdrawn, and stored if the batch has none.
//! Locks, in house order: gate, batch, outbox.

use model::ids::BatchId;
use model::state::BatchStatus;

use crate::outbox::{self, Effect, kind};
use crate::sql::sql;
use crate::transactions::deliveries::{DELIVER_LEASED_ROW, LeaseToken};
use crate::transactions::settle::batch_row::{Written, lock_and_write};
use crate::tx::{Begin, Guarded, Tx, TxResult, commit, outcomes, refuse};

#[derive(Debug, Clone)]
pub struct RecordMergeRequest {
    pub batch: BatchId,
    pub iid: u64,
    pub url: String,
    pub head_sha: String,
    /// The outbox row that this call delivers, if it is still leased to us.
    pub delivery: (String, LeaseToken),
}

outcomes! {
    #[derive(Copy)]
    pub enum RecordMergeRequestOutcome {
        Recorded = "recorded",
        /// It was stored before; this call repeats it.
        AlreadyRecorded = "already_recorded",
        /// The batch has failed, ended or got another merge request; this one is being withdrawn.
        Preempted = "preempted",
        UnknownBatch = "unknown_batch",
    }
}

/// A forge gives a number again after a restore, and so does another forge with a copy of the repository. The older batch keeps its URL.
const FREE_NUMBER_OF_OLDER_BATCH: &str = "/* record_merge_request.free_number_of_older_batch */ \
    UPDATE merge_batch own FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_batch older FORCE INDEX (uk_partition_mr) ON older.partition_key = own.partition_key AND older.mr_iid = ? \
    SET older.mr_iid = NULL, older.version = older.version + 1 WHERE own.id = ? AND older.id < own.id";

const STORE_FIRST_MERGE_REQUEST: &str = sql!(
    "/* record_merge_request.store_first_of_running_batch */ \
    UPDATE merge_batch SET mr_iid = ?, mr_url = ?, head_sha = ?, step = '{BatchStep::MergeRequestOpened}', \
        updated_at = CURRENT_TIMESTAMP(6), progress_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND status = {BatchStatus::Running} AND fail_code IS NULL AND mr_iid IS NULL"
);

/// Stores a late merge request with its settled or failing batch, so that the batch is found by it.
const STORE_LATE_MERGE_REQUEST: &str = "/* record_merge_request.store_late_of_any_batch */ \
    UPDATE merge_batch SET mr_iid = ?, mr_url = ?, head_sha = ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE id = ? AND mr_iid IS NULL";

impl Guarded for RecordMergeRequest {
    const NAME: &'static str = "record_merge_request";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = RecordMergeRequestOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RecordMergeRequestOutcome> {
        let columns = (self.iid, &self.url, &self.head_sha, self.batch);
        let free_number = (FREE_NUMBER_OF_OLDER_BATCH, (self.iid, self.batch).into());
        let write = (STORE_FIRST_MERGE_REQUEST, columns.into());
        let Some(Written { row, is_changed, .. }) = lock_and_write(tx, self.batch, [free_number, write], |_| ()).await? else {
            return refuse(RecordMergeRequestOutcome::UnknownBatch);
        };
        let may_run_on = row.status == BatchStatus::Running && row.fail_code.is_none();
        let (outcome, effect) = if is_changed {
            (RecordMergeRequestOutcome::Recorded, Some(Effect::on_batch(kind::ARM_MERGE, &row.after_write())))
        } else if row.mr_iid == Some(self.iid) && may_run_on {
            (RecordMergeRequestOutcome::AlreadyRecorded, None)
        } else {
            let stored_late = tx.write(STORE_LATE_MERGE_REQUEST, columns).await? == 1;
            // If no row changed, the withdrawal was emitted before, or the sweep withdraws the merge request as an orphan.
            let withdrawal = stored_late.then(|| Effect::withdraw_merge_request(&row.after_write(), Some(self.iid)));
            (RecordMergeRequestOutcome::Preempted, withdrawal)
        };
        let mut last = outbox::insert(effect.as_slice());
        let (key, lease) = &self.delivery;
        // If the lease has expired, another process holds the row and finds the merge request stored.
        last.push((DELIVER_LEASED_ROW, (key, *lease).into()));
        tx.commit_with(last).await?;
        commit(outcome)
    }
}
