//! Waiting, running and late work of all partitions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::codes;
use crate::error::StoreError;
use crate::freeze::{Freeze, Frozen};
use crate::ids::BatchId;
use crate::read::forge::{ForgeView, forges};
use crate::read::view::{MergeRequestView, batch_status, from_json, from_optional_json, truth};
use crate::state::{BatchStatus, OperationStatus};
use crate::store::Store;

/// Answer of `GET /status`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct StatusView {
    /// By key.
    pub partitions: Vec<PartitionStatus>,
    pub outbox: OutboxStatus,
    /// By base URL. A forge is listed after it limited us, was down, or sent its rate limit.
    pub forges: Vec<ForgeView>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PartitionStatus {
    pub partition: String,
    pub project: String,
    pub target_branch: String,
    /// Requests in the waiting set.
    #[serde(default)]
    pub waiting: u64,
    /// Seconds; `None` if nothing waits.
    #[serde(default)]
    pub oldest_waiting_age_s: Option<u64>,
    #[serde(default)]
    pub revokes: Revokes,
    #[serde(default)]
    pub active_batch: Option<ActiveBatch>,
    /// `None` while rounds may run.
    #[serde(default)]
    pub paused: Option<Paused>,
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub frozen: Option<Frozen>,
    pub closed_at: Option<String>,
    /// The longest wait in seconds that no freeze explains, for alarms. During a freeze only revokes count.
    #[serde(skip)]
    pub longest_wait_s: u64,
}

/// Accesses that are to be revoked and still exist. Ages are seconds since the revoke was requested.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revokes {
    pub waiting: u64,
    pub oldest_waiting_age_s: Option<u64>,
    /// These are retried automatically.
    pub failed: u64,
    pub oldest_failed_age_s: Option<u64>,
}

/// The batch that holds the slot.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ActiveBatch {
    pub batch_id: BatchId,
    #[serde(deserialize_with = "batch_status")]
    pub status: BatchStatus,
    /// The last step, or the last known pipeline status.
    pub step: String,
    /// Seconds since it was claimed.
    pub age_s: u64,
    /// Seconds since its last new step or pipeline status.
    pub progress_age_s: u64,
    /// Set from the decision that the batch fails until it has failed.
    pub fail_code: Option<String>,
    /// Why it is BLOCKED.
    pub code: Option<String>,
    /// What `fail_code`, or else `code`, means.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    /// The last attempt to make its commit and open its merge request has failed.
    #[serde(deserialize_with = "truth", skip_serializing_if = "std::ops::Not::not")]
    pub cannot_open: bool,
    #[serde(default)]
    pub merge_request: Option<MergeRequestView>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Paused {
    pub reason: String,
    pub by: String,
    /// `None`: until an operator resumes it.
    pub until: Option<String>,
    /// `revokes` if revokes are still claimed during the pause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub except: Option<String>,
}

/// Intended effects that are not performed yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct OutboxStatus {
    /// Includes effects that are not due yet.
    pub undelivered: u64,
    pub overdue: u64,
    /// Seconds since the oldest overdue effect was due; 0 if there is none.
    pub lag_s: u64,
    /// Given up after too many attempts: an operator must check them.
    pub given_up: u64,
}

const READ_PARTITIONS: &str = "/* status.read_partitions */ \
    SELECT JSON_OBJECT('partition', partition_key, 'project', project, 'target_branch', target_branch, \
            'closed_at', DATE_FORMAT(closed_at, '%Y-%m-%dT%H:%i:%s.%fZ')), \
        CASE WHEN pause_reason IS NOT NULL AND (pause_until IS NULL OR pause_until > CURRENT_TIMESTAMP(6)) THEN \
            JSON_OBJECT('reason', pause_reason, 'by', pause_by, 'until', DATE_FORMAT(pause_until, '%Y-%m-%dT%H:%i:%s.%fZ'), \
                'except', IF(pause_spares_revokes = 1, 'revokes', NULL)) END, \
        freeze_windows, freeze_time_zone, UNIX_TIMESTAMP() \
    FROM merge_partition ORDER BY partition_key";

/// Reads only the waiting set, not the rows that were claimed before.
const COUNT_WAITING_ROWS: &str = "/* status.count_waiting_rows */ \
    SELECT partition_key, COUNT(*), GREATEST(0, TIMESTAMPDIFF(SECOND, MIN(created_at), CURRENT_TIMESTAMP(6))) \
    FROM merge_batch_request FORCE INDEX (idx_batch) WHERE batch_id IS NULL GROUP BY partition_key";

/// Finds revokes by their accesses, because few of the waiting and failed requests are revokes.
const COUNT_OPEN_REVOKES: &str = "/* status.count_open_revokes */ \
    SELECT o.partition_key, o.status, COUNT(*), GREATEST(0, TIMESTAMPDIFF(SECOND, MIN(o.created_at), CURRENT_TIMESTAMP(6))) \
    FROM binding b FORCE INDEX (idx_status_expires) STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = b.operation_id \
    WHERE b.status IN (3, 5) AND o.action = 2 AND o.status IN (1, 5) GROUP BY o.partition_key, o.status";

const READ_ACTIVE_BATCHES: &str = "/* status.read_active_batches */ \
    SELECT partition_key, \
        JSON_OBJECT('batch_id', CAST(id AS CHAR), 'status', status, 'step', step, 'fail_code', fail_code, 'code', code, \
            'cannot_open', mr_iid IS NULL AND EXISTS (SELECT 1 FROM outbox x FORCE INDEX (idx_batch) WHERE x.batch_id = merge_batch.id \
                AND x.kind = 'open_merge_request' AND x.delivered_at IS NULL AND x.last_error IS NOT NULL), \
            'age_s', GREATEST(0, TIMESTAMPDIFF(SECOND, created_at, CURRENT_TIMESTAMP(6))), \
            'progress_age_s', GREATEST(0, TIMESTAMPDIFF(SECOND, progress_at, CURRENT_TIMESTAMP(6)))), \
        CASE WHEN mr_iid IS NOT NULL THEN JSON_OBJECT('iid', CAST(mr_iid AS CHAR), 'url', mr_url) END \
    FROM merge_batch FORCE INDEX (idx_status_updated) WHERE status IN (1, 4)";

const COUNT_UNDELIVERED_EFFECTS: &str = "/* status.count_undelivered_effects */ \
    SELECT COUNT(*), COUNT(CASE WHEN due_at <= CURRENT_TIMESTAMP(6) THEN 1 END), \
        GREATEST(0, COALESCE(TIMESTAMPDIFF(SECOND, MIN(due_at), CURRENT_TIMESTAMP(6)), 0)) \
    FROM outbox FORCE INDEX (idx_due) WHERE delivered_at IS NULL AND given_up_at IS NULL";

/// Does not count effects that do not matter any more: the batch has ended, or the same effect was performed later. A lost event is always
/// counted.
const COUNT_GIVEN_UP_EFFECTS: &str = "/* status.count_given_up_effects */ \
    SELECT COUNT(*) FROM outbox g FORCE INDEX (idx_due) LEFT JOIN merge_batch b ON b.id = g.batch_id \
    WHERE g.delivered_at IS NULL AND g.given_up_at IS NOT NULL AND (g.kind IN ('publish', 'delete_branch') \
        OR b.status IN (1, 4) AND NOT EXISTS (SELECT 1 FROM outbox d FORCE INDEX (idx_batch) \
            WHERE d.batch_id = g.batch_id AND d.kind = g.kind AND d.delivered_at >= g.given_up_at))";

/// The state of every partition and of the outbox. Several statements read it, so its parts may differ by moments.
pub async fn status(store: &Store) -> Result<StatusView, StoreError> {
    let waiting = store.rows::<(String, u64, u64)>(COUNT_WAITING_ROWS, ()).await?;
    let mut waiting: BTreeMap<String, (u64, u64)> =
        waiting.into_iter().map(|(partition, rows, age_s)| (partition, (rows, age_s))).collect();
    let mut revokes = open_revokes(store).await?;
    let mut active = active_batches(store).await?;
    let mut partitions = Vec::new();
    for (partition, paused, windows, time_zone, now_s) in store.rows::<(String, Option<String>, _, _, i64)>(READ_PARTITIONS, ()).await? {
        let mut partition: PartitionStatus = from_json("status.read_partitions", &partition)?;
        partition.paused = from_optional_json("status.read_partitions", paused)?;
        partition.revokes = revokes.remove(&partition.partition).unwrap_or_default();
        partition.active_batch = active.remove(&partition.partition);
        if let Some((rows, age_s)) = waiting.remove(&partition.partition) {
            partition.waiting = rows;
            partition.oldest_waiting_age_s = Some(age_s);
        }
        let (freeze, oldest_s) = (Freeze { windows, time_zone }, partition.oldest_waiting_age_s.unwrap_or(0));
        partition.frozen = freeze.at(now_s)?;
        let of_all_s = if partition.frozen.is_some() { 0 } else { freeze.open_s(now_s, oldest_s)? };
        // The age of a revoke includes earlier attempts, so it may exceed the present wait.
        partition.longest_wait_s = of_all_s.max(partition.revokes.oldest_waiting_age_s.unwrap_or(0).min(oldest_s));
        partitions.push(partition);
    }
    Ok(StatusView { partitions, outbox: outbox(store).await?, forges: forges(store).await? })
}

async fn open_revokes(store: &Store) -> Result<BTreeMap<String, Revokes>, StoreError> {
    let mut all: BTreeMap<String, Revokes> = BTreeMap::new();
    for (partition, status, count, age_s) in store.rows::<(String, i64, u64, u64)>(COUNT_OPEN_REVOKES, ()).await? {
        let of_partition = all.entry(partition).or_default();
        if OperationStatus::from_code(status)? == OperationStatus::Waiting {
            (of_partition.waiting, of_partition.oldest_waiting_age_s) = (count, Some(age_s));
        } else {
            (of_partition.failed, of_partition.oldest_failed_age_s) = (count, Some(age_s));
        }
    }
    Ok(all)
}

async fn active_batches(store: &Store) -> Result<BTreeMap<String, ActiveBatch>, StoreError> {
    let rows = store.rows::<(String, String, Option<String>)>(READ_ACTIVE_BATCHES, ()).await?;
    rows.into_iter()
        .map(|(partition, batch, merge_request)| {
            let merge_request = from_optional_json("status.read_active_batches", merge_request)?;
            let batch: ActiveBatch = from_json("status.read_active_batches", &batch)?;
            let explanation = codes::sentence(batch.fail_code.as_deref().or(batch.code.as_deref())).map(str::to_owned);
            Ok((partition, ActiveBatch { merge_request, explanation, ..batch }))
        })
        .collect()
}

async fn outbox(store: &Store) -> Result<OutboxStatus, StoreError> {
    let (undelivered, overdue, lag_s) = store.first::<(u64, u64, u64)>(COUNT_UNDELIVERED_EFFECTS, ()).await?.unwrap_or_default();
    let (given_up,) = store.first::<(u64,)>(COUNT_GIVEN_UP_EFFECTS, ()).await?.unwrap_or_default();
    Ok(OutboxStatus { undelivered, overdue, lag_s, given_up })
}
