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

/// One statement reads the waiting requests and the active batch, because a claim or a failure moves requests between them.
/// It reads only the waiting set, not the rows that were claimed before.
const READ_QUEUES: &str = sql!(
    "/* status.read_queues */ SELECT settings.partition_key, COALESCE(waiting.requests, 0), waiting.age_s, batch.id IS NOT NULL, ",
    active_batch!(),
    " FROM merge_partition settings \
    LEFT JOIN (SELECT partition_key, COUNT(*) AS requests, \
            GREATEST(0, TIMESTAMPDIFF(SECOND, MIN(created_at), CURRENT_TIMESTAMP(6))) AS age_s \
        FROM merge_batch_request FORCE INDEX (idx_batch) WHERE batch_id IS NULL GROUP BY partition_key) waiting \
        ON waiting.partition_key = settings.partition_key \
    LEFT JOIN merge_batch batch FORCE INDEX (uk_active_slot) ON batch.partition_key = settings.partition_key AND batch.active_slot = 1"
);

/// Finds revokes by their accesses, because few of the waiting and failed requests are revokes.
const COUNT_OPEN_REVOKES: &str = sql!(
    "/* status.count_open_revokes */ \
    SELECT o.partition_key, o.status, COUNT(*), GREATEST(0, TIMESTAMPDIFF(SECOND, MIN(o.created_at), CURRENT_TIMESTAMP(6))) \
    FROM binding b FORCE INDEX (idx_status_expires) STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = b.operation_id \
    WHERE b.status IN ({AccessStatus::Revoking}, {AccessStatus::Failed}) AND o.action = {Action::Revoke} \
        AND o.status IN ({OperationStatus::Waiting}, {OperationStatus::Failed}) GROUP BY o.partition_key, o.status"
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

/// The requests of a partition that wait or are in its batch, at one moment.
#[derive(Default)]
struct Queue {
    waiting: u64,
    oldest_waiting_age_s: Option<u64>,
    active_batch: Option<ActiveBatch>,
}

/// The state of every partition and of the outbox.
pub async fn status(store: &Store) -> Result<StatusView, StoreError> {
    let mut queues = queues(store).await?;
    let mut revokes = open_revokes(store).await?;
    let backlogs = backlogs(store).await?;
    let mut failed = failed_pipelines(store).await?;

    let mut partitions = Vec::new();
    for stored in partitions::partitions(store).await? {
        let gate = gate(&stored, Trigger::Scheduled)?;
        let key = stored.key.to_string();
        let Queue { waiting, oldest_waiting_age_s, active_batch } = queues.remove(&key).unwrap_or_default();
        let revokes = revokes.remove(&key).unwrap_or_default();

        let oldest_s = oldest_waiting_age_s.unwrap_or(0);
        let of_all_s = if gate.frozen.is_some() { 0 } else { stored.settings.freeze.open_s(stored.read_at_s, oldest_s)? };
        // The age of a revoke includes earlier attempts, so it may exceed the present wait.
        let longest_wait_s = of_all_s.max(revokes.oldest_waiting_age_s.unwrap_or(0).min(oldest_s));

        partitions.push(PartitionStatus {
            project: stored.settings.project,
            target_branch: stored.settings.target_branch,
            waiting,
            oldest_waiting_age_s,
            revokes,
            not_applied: backlogs.iter().find(|backlog| backlog.partition_key == stored.key).map(Backlog::view),
            active_batch,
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
    Ok(queues(store).await?.get(partition).map_or(0, |queue| queue.waiting as usize))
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

async fn queues(store: &Store) -> Result<BTreeMap<String, Queue>, StoreError> {
    let mut all = BTreeMap::new();
    let rows = store.rows::<(String, u64, Option<u64>, bool, String, Option<String>)>(READ_QUEUES, ()).await?;
    for (partition, waiting, oldest_waiting_age_s, has_batch, batch, merge_request) in rows {
        let active_batch = if has_batch { Some(active_batch_from(&batch, merge_request)?) } else { None };
        all.insert(partition, Queue { waiting, oldest_waiting_age_s, active_batch });
    }
    Ok(all)
}

pub(super) fn active_batch_from(batch: &str, merge_request: Option<String>) -> Result<ActiveBatch, StoreError> {
    let batch: ActiveBatch = from_json("status.read_queues", batch)?;
    let explanation = codes::sentence(batch.cause()).map(str::to_owned);
    Ok(ActiveBatch { merge_request: from_optional_json("status.read_queues", merge_request)?, explanation, ..batch })
}

async fn outbox(store: &Store) -> Result<OutboxStatus, StoreError> {
    let (undelivered, overdue, lag_s) = store.first::<(u64, u64, u64)>(COUNT_UNDELIVERED_EFFECTS, ()).await?.unwrap_or_default();
    let (given_up,) = store.first::<(u64,)>(COUNT_GIVEN_UP_EFFECTS, ()).await?.unwrap_or_default();
    Ok(OutboxStatus { undelivered, overdue, lag_s, given_up })
}
