//! Waiting, running and late work of all partitions.

use std::collections::BTreeMap;

use model::codes;
use model::state::{OperationStatus, Trigger};

use crate::error::StoreError;
use crate::read::claim::failures::failed_pipelines;
use crate::read::claim::gate::gate;
use crate::read::forge::forges;
use crate::read::operate::behind;
use crate::read::partitions;
use crate::read::values::apply::{Backlog, backlogs};
use crate::read::view::{from_json, from_optional_json};
use crate::sql::sql;
use crate::store::Store;
pub use api::{ActiveBatch, OutboxStatus, PartitionStatus, Paused, Revokes, StatusView};

/// The two columns for [`active_batch_from`]. The statement names the row `batch`.
macro_rules! active_batch {
    () => {
        concat!(
            "JSON_OBJECT('batch_id', CAST(batch.id AS CHAR), 'status', IF(batch.status = {BatchStatus::Blocked}, 'BLOCKED', 'RUNNING'), \
            'step', batch.step, 'fail_code', batch.fail_code, 'code', batch.code, \
            'cannot_open', batch.mr_iid IS NULL AND EXISTS (SELECT 1 FROM outbox FORCE INDEX (idx_batch) WHERE outbox.batch_id = batch.id \
                AND outbox.kind = 'open_merge_request' AND outbox.delivered_at IS NULL AND outbox.last_error IS NOT NULL), \
            'age_s', GREATEST(0, TIMESTAMPDIFF(SECOND, batch.created_at, CURRENT_TIMESTAMP(6))), \
            'progress_age_s', GREATEST(0, TIMESTAMPDIFF(SECOND, batch.progress_at, CURRENT_TIMESTAMP(6)))), \
            CASE WHEN batch.mr_iid IS NOT NULL THEN JSON_OBJECT('iid', CAST(batch.mr_iid AS CHAR), 'url', batch.mr_url) END"
        )
    };
}

pub(super) use active_batch;

/// Reads only the waiting set, not the rows that were claimed before.
const COUNT_WAITING_ROWS: &str = "/* status.count_waiting_rows */ \
    SELECT partition_key, COUNT(*), GREATEST(0, TIMESTAMPDIFF(SECOND, MIN(created_at), CURRENT_TIMESTAMP(6))) \
    FROM merge_batch_request FORCE INDEX (idx_batch) WHERE batch_id IS NULL GROUP BY partition_key";

/// Finds revokes by their accesses, because few of the waiting and failed requests are revokes.
const COUNT_OPEN_REVOKES: &str = sql!(
    "/* status.count_open_revokes */ \
    SELECT o.partition_key, o.status, COUNT(*), GREATEST(0, TIMESTAMPDIFF(SECOND, MIN(o.created_at), CURRENT_TIMESTAMP(6))) \
    FROM binding b FORCE INDEX (idx_status_expires) STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = b.operation_id \
    WHERE b.status IN ({AccessStatus::Revoking}, {AccessStatus::Failed}) AND o.action = {Action::Revoke} \
        AND o.status IN ({OperationStatus::Waiting}, {OperationStatus::Failed}) GROUP BY o.partition_key, o.status"
);

const READ_ACTIVE_BATCHES: &str = sql!(
    "/* status.read_active_batches */ SELECT batch.partition_key, ",
    active_batch!(),
    " FROM merge_batch batch FORCE INDEX (idx_status_updated) WHERE batch.status IN ({BatchStatus::Running}, {BatchStatus::Blocked})"
);

const COUNT_UNDELIVERED_EFFECTS: &str = "/* status.count_undelivered_effects */ \
    SELECT COUNT(*), COUNT(CASE WHEN due_at <= CURRENT_TIMESTAMP(6) THEN 1 END), \
        GREATEST(0, COALESCE(TIMESTAMPDIFF(SECOND, MIN(due_at), CURRENT_TIMESTAMP(6)), 0)) \
    FROM outbox FORCE INDEX (idx_due) WHERE delivered_at IS NULL AND given_up_at IS NULL";

/// Does not count effects that do not matter any more: the batch has ended, or the same effect was performed later. A lost event and an
/// undeleted branch count for a week, because no command can mark them as handled.
const COUNT_GIVEN_UP_EFFECTS: &str = sql!(
    "/* status.count_given_up_effects */ \
    SELECT COUNT(*) FROM outbox g FORCE INDEX (idx_due) LEFT JOIN merge_batch b ON b.id = g.batch_id \
    WHERE g.delivered_at IS NULL AND g.given_up_at IS NOT NULL \
      AND (g.kind IN ('publish', 'delete_branch') AND g.given_up_at > CURRENT_TIMESTAMP(6) - INTERVAL 7 DAY \
        OR b.status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND NOT EXISTS (SELECT 1 FROM outbox d FORCE INDEX (idx_batch) \
            WHERE d.batch_id = g.batch_id AND d.kind = g.kind AND d.delivered_at >= g.given_up_at))"
);

/// The state of every partition and of the outbox. Several statements read it, so its parts may differ by moments.
pub async fn status(store: &Store) -> Result<StatusView, StoreError> {
    let waiting = store.rows::<(String, u64, u64)>(COUNT_WAITING_ROWS, ()).await?;
    let mut waiting: BTreeMap<String, (u64, u64)> =
        waiting.into_iter().map(|(partition, rows, age_s)| (partition, (rows, age_s))).collect();
    let mut revokes = open_revokes(store).await?;
    let mut active = active_batches(store).await?;
    let backlogs = backlogs(store).await?;
    let mut failed = failed_pipelines(store).await?;

    let mut partitions = Vec::new();
    for stored in partitions::partitions(store).await? {
        let gate = gate(&stored, Trigger::Scheduled)?;
        let key = stored.key.to_string();
        let waiting = waiting.remove(&key);
        let revokes = revokes.remove(&key).unwrap_or_default();

        let oldest_s = waiting.map_or(0, |(_, age_s)| age_s);
        let of_all_s = if gate.frozen.is_some() { 0 } else { stored.settings.freeze.open_s(stored.read_at_s, oldest_s)? };
        // The age of a revoke includes earlier attempts, so it may exceed the present wait.
        let longest_wait_s = of_all_s.max(revokes.oldest_waiting_age_s.unwrap_or(0).min(oldest_s));

        partitions.push(PartitionStatus {
            project: stored.settings.project,
            target_branch: stored.settings.target_branch,
            waiting: waiting.map_or(0, |(rows, _)| rows),
            oldest_waiting_age_s: waiting.map(|(_, age_s)| age_s),
            revokes,
            not_applied: backlogs.iter().find(|backlog| backlog.partition_key == stored.key).map(Backlog::view),
            active_batch: active.remove(&key),
            paused: gate.paused,
            frozen: gate.frozen,
            failed_pipelines: failed.remove(&stored.key),
            smaller_batches: stored.smaller_batches,
            closed_at: stored.closed_at,
            longest_wait_s,
            partition: key,
        });
    }
    Ok(StatusView { partitions, outbox: outbox(store).await?, forges: forges(store).await?, behind: behind::of_files(store).await? })
}

/// How many requests wait in a partition, as [`status`] counts them.
pub async fn waiting_in(store: &Store, partition: &str) -> Result<usize, StoreError> {
    let all = store.rows::<(String, u64, u64)>(COUNT_WAITING_ROWS, ()).await?;
    Ok(all.into_iter().find(|(key, ..)| key == partition).map_or(0, |(_, rows, _)| rows as usize))
}

async fn open_revokes(store: &Store) -> Result<BTreeMap<String, Revokes>, StoreError> {
    let mut all: BTreeMap<String, Revokes> = BTreeMap::new();
    for (partition, status, count, age_s) in store.rows::<(String, OperationStatus, u64, u64)>(COUNT_OPEN_REVOKES, ()).await? {
        let of_partition = all.entry(partition).or_default();
        if status == OperationStatus::Waiting {
            of_partition.waiting = count;
            of_partition.oldest_waiting_age_s = Some(age_s);
        } else {
            of_partition.failed = count;
            of_partition.oldest_failed_age_s = Some(age_s);
        }
    }
    Ok(all)
}

async fn active_batches(store: &Store) -> Result<BTreeMap<String, ActiveBatch>, StoreError> {
    let rows = store.rows::<(String, String, Option<String>)>(READ_ACTIVE_BATCHES, ()).await?;
    rows.into_iter().map(|(partition, batch, merge_request)| Ok((partition, active_batch_from(&batch, merge_request)?))).collect()
}

pub(super) fn active_batch_from(batch: &str, merge_request: Option<String>) -> Result<ActiveBatch, StoreError> {
    let batch: ActiveBatch = from_json("status.read_active_batches", batch)?;
    let explanation = codes::sentence(batch.cause()).map(str::to_owned);
    Ok(ActiveBatch { merge_request: from_optional_json("status.read_active_batches", merge_request)?, explanation, ..batch })
}

async fn outbox(store: &Store) -> Result<OutboxStatus, StoreError> {
    let (undelivered, overdue, lag_s) = store.first::<(u64, u64, u64)>(COUNT_UNDELIVERED_EFFECTS, ()).await?.unwrap_or_default();
    let (given_up,) = store.first::<(u64,)>(COUNT_GIVEN_UP_EFFECTS, ()).await?.unwrap_or_default();
    Ok(OutboxStatus { undelivered, overdue, lag_s, given_up })
}
