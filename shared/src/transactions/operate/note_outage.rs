//! The circuit breaker for a pipeline that fails for everybody. A failed batch begins or prolongs the outage, and a passed one ends it.
//!
//! The settlement runs it before it ends the batch. So no round can claim in between, and a second runner repeats it after a crash.
//! It never changes a pause.
//!
//! Guards: the batch still has the slot, and its failure is not recorded yet. Otherwise the outcome is `Already`.
//! Locks: gate, waiting rows, outbox, audit.

use api::{PIPELINE_FAILS, PauseCause};
use model::decide::claim::outage::pause_s;
use model::ids::{BatchId, ClaimToken, PartitionKey, Principal};
use model::moment::Moment;
use serde_json::{Value, json};

use super::pause::{lock_partition, written_partition};
use crate::error::StoreError;
use crate::outbox::Effect;
use crate::packet::in_chunks;
use crate::read::claim::failures::read_failed_changes;
use crate::read::partitions::{Outage, Partition};
use crate::read::recorded::READ_RECORDED_COMMAND;
use crate::sql::sql;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns, REASON_MAX};
use crate::tx::{Guarded, Tx, TxResult, refuse};

#[derive(Debug, Clone)]
pub struct NoteOutage {
    pub partition: PartitionKey,
    pub batch: BatchId,
    pub token: ClaimToken,
    pub pipeline: PipelineResult,
}

#[derive(Debug, Clone)]
pub enum PipelineResult {
    Failed {
        url: Option<String>,
        /// The claim of the first failed batch, if that is an earlier one.
        since: Option<Moment>,
    },
    Passed,
}

/// Whether the batch repeats a request that has failed alone.
const FIND_ACTIVE_BATCH: &str = sql!(
    "/* note_outage.find_active_batch */ \
    SELECT EXISTS (SELECT 1 FROM merge_batch_request claimed FORCE INDEX (idx_batch) WHERE claimed.batch_id = batch.id AND {HAS_FAILED_ALONE}) \
    FROM merge_batch batch WHERE batch.id = ? AND active_slot = 1"
);

const PROLONG_OUTAGE: &str = "/* note_outage.prolong_outage_of_locked_partition */ \
    UPDATE merge_partition SET outage_since = COALESCE(outage_since, ?, CURRENT_TIMESTAMP(6)), outage_reason = ?, outage_failures = ?, \
        outage_trial_at = GREATEST(COALESCE(outage_trial_at, CURRENT_TIMESTAMP(6)), CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND), \
        updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE partition_key = ?";

const END_OUTAGE: &str = "/* note_outage.end_outage_of_locked_partition */ \
    UPDATE merge_partition SET outage_since = NULL, outage_reason = NULL, outage_failures = 0, outage_trial_at = NULL, \
        updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE partition_key = ?";

const LIST_BLAMED_ROWS: &str = "/* note_outage.list_blamed_rows */ \
    SELECT id FROM merge_batch_request FORCE INDEX (idx_waiting_rank) \
    WHERE partition_key = ? AND batch_id IS NULL AND (suspect_of IS NOT NULL OR is_urgent = 1 OR content_attempts > 0 OR lone_failures > 0)";

const CLEAR_WAITING_ROWS: &str = "/* note_outage.clear_waiting_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (PRIMARY) ON waiting.id = asked.id \
    SET waiting.suspect_of = NULL, waiting.peer_limit = NULL, waiting.is_urgent = 0, waiting.content_attempts = 0, \
        waiting.lone_failures = 0, waiting.version = waiting.version + 1 \
    WHERE waiting.batch_id IS NULL";

impl Guarded for NoteOutage {
    const NAME: &'static str = "note_outage";
    type Outcome = CommandOutcome<()>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Self::Outcome> {
        let command = self.command();
        let Some(before) = lock_partition(tx, &self.partition).await? else { return refuse(CommandOutcome::Refused(())) };
        if let Some(done) = command.done_before(tx).await? {
            return refuse(done);
        }
        let is_recorded = tx.first::<(Option<String>, Option<String>)>(READ_RECORDED_COMMAND, (command.audit_id(),)).await?.is_some();
        if is_recorded {
            return refuse(CommandOutcome::Already { state: before.to_json() });
        }
        let Some((is_repetition,)) = tx.first::<(bool,)>(FIND_ACTIVE_BATCH, (self.batch,)).await? else {
            return refuse(CommandOutcome::Already { state: before.to_json() });
        };

        let event = match (&self.pipeline, &before.outage) {
            (PipelineResult::Failed { since, .. }, _) => prolong(tx, &before, *since, is_repetition, &command).await?,
            (PipelineResult::Passed, Some(outage)) => Some(end(tx, &before.key, outage, &command).await?),
            (PipelineResult::Passed, None) => return refuse(CommandOutcome::Already { state: before.to_json() }),
        };
        let after = written_partition(tx, &self.partition).await?;
        tx.emit(event.as_slice()).await?;

        let concerns = Concerns { partition: Some(self.partition.clone()), batch: Some(self.batch), operation: None };
        command.conclude(tx, &concerns, Change { before: before.to_json(), after: after.to_json() }).await
    }
}

impl NoteOutage {
    /// It has the token of the batch, so each batch counts once.
    fn command(&self) -> Command {
        let (action, reason) = match &self.pipeline {
            PipelineResult::Failed { url: Some(url), .. } if PIPELINE_FAILS.len() + url.len() + 2 <= REASON_MAX => {
                ("hold", format!("{PIPELINE_FAILS}: {url}"))
            }
            PipelineResult::Failed { .. } => ("hold", format!("{PIPELINE_FAILS}, also for batch {}", self.batch)),
            PipelineResult::Passed => ("resume", format!("batch {} has passed the pipeline", self.batch)),
        };
        Command { token: self.token.0, ..Command::new(action, Principal::muster(), reason) }
    }
}

/// Only the first failure has an event. Only a repetition doubles the pause, so new bad requests do not delay the next one further.
async fn prolong(
    tx: &mut Tx<'_>,
    partition: &Partition,
    since: Option<Moment>,
    is_repetition: bool,
    command: &Command,
) -> Result<Option<Effect>, StoreError> {
    let failures = partition.outage.as_ref().map_or(1, |outage| outage.failures + u64::from(is_repetition));
    let pause_s = pause_s(if is_repetition { failures } else { 1 });
    tx.write_exactly(1, PROLONG_OUTAGE, (since, &command.reason, failures, pause_s, &partition.key)).await?;

    if partition.outage.is_some() {
        return Ok(None);
    }
    Ok(Some(event(&partition.key, command, "partition.paused", json!({ "status": "PAUSED" }))))
}

/// Ends the outage of a locked partition, and returns its event. The pipeline explains all failures, so no request stays a suspect.
pub(super) async fn end(tx: &mut Tx<'_>, partition: &PartitionKey, outage: &Outage, command: &Command) -> Result<Effect, StoreError> {
    tx.write_exactly(1, END_OUTAGE, (partition,)).await?;

    let mut blamed = tx.rows::<u64>(LIST_BLAMED_ROWS, (partition,)).await?;
    blamed.sort_unstable();
    // A request that was withdrawn meanwhile has no row, which is no error.
    for (sql, rows) in in_chunks(CLEAR_WAITING_ROWS, &blamed, |rows| (rows,), None) {
        tx.write(sql, rows).await?;
    }

    let failed_changes = read_failed_changes(tx, partition, outage.since).await?;
    Ok(event(partition, command, "partition.resumed", json!({ "status": "RUNNING", "failed_changes": failed_changes })))
}

fn event(partition: &PartitionKey, command: &Command, kind: &str, mut payload: Value) -> Effect {
    payload["type"] = json!(kind);
    payload["cause"] = json!(PauseCause::PipelineFails);
    payload["reason"] = json!(command.reason);
    Effect::publish_in_partition(format!("{kind}:{partition}:{}", hex::encode(command.token)), partition.clone(), payload)
}
