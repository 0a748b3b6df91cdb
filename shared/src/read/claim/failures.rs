//! The batches of a partition that have failed in the pipeline since the last one that passed.

use std::collections::BTreeMap;

use api::{FailedChange, FailedPipelines};
use model::decide::settle::settlement::{FAILED_ALONE, FAILS_EVERYBODY, PIPELINE_FAILED};
use model::ids::{BatchId, OperationId, PartitionKey};
use model::moment::Moment;
use model::rows::FromRow;
use model::state::Action;
use serde_json::json;

use crate::error::StoreError;
use crate::read::claim::waiting::Rows;
use crate::sql::sql;
use crate::store::Store;

/// A search among 1,000 requests takes 11 batches and the retries of the last one, and new requests take turns with them.
const BATCHES_FOR_CONVICTION: u64 = 30;
const BATCHES_MIN: u64 = 200;

/// Newest first. Only these batches are searched for a success.
const READ_NEWEST_BATCHES: &str = "/* convictions.read_newest_batches */ \
    SELECT id, has_passed, code, is_unfinished, suspect_of IS NULL AS begins_search, created_at \
    FROM merge_batch FORCE INDEX (idx_partition_created) WHERE partition_key = ? ORDER BY created_at DESC, id DESC LIMIT ?";

/// The open partitions whose newest batch has not passed. It saves a statement for each of the others.
const LIST_PARTITIONS_WITHOUT_PASS: &str = "/* failures.list_partitions_without_pass */ \
    SELECT DISTINCT newest.partition_key FROM ( \
        SELECT partition_key, MAX(created_at) AS created_at FROM merge_batch FORCE INDEX (idx_partition_created) GROUP BY partition_key \
    ) newest \
    STRAIGHT_JOIN merge_batch batch FORCE INDEX (idx_partition_created) \
        ON batch.partition_key = newest.partition_key AND batch.created_at = newest.created_at AND batch.has_passed = 0 \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = newest.partition_key AND settings.closed_at IS NULL";

const READ_BATCHES_BEFORE: &str = "/* failures.read_batches_before */ \
    SELECT id, has_passed, code, is_unfinished, suspect_of IS NULL AS begins_search, created_at \
    FROM merge_batch FORCE INDEX (idx_partition_created) WHERE partition_key = ? AND created_at <= ? ORDER BY created_at DESC LIMIT ?";

const READ_BATCHES_AFTER: &str = "/* failures.read_batches_after */ \
    SELECT id, has_passed, code, is_unfinished, suspect_of IS NULL AS begins_search, created_at \
    FROM merge_batch FORCE INDEX (idx_partition_created) WHERE partition_key = ? AND created_at > ? ORDER BY created_at LIMIT ?";

/// Newest first.
const LIST_BATCHES_OF_REQUEST: &str = "/* failures.list_batches_of_request */ \
    SELECT batch.id, batch.partition_key, batch.created_at FROM merge_batch_member membership FORCE INDEX (idx_operation) \
    STRAIGHT_JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = membership.batch_id \
    WHERE membership.operation_id = ? ORDER BY membership.batch_id DESC";

#[derive(FromRow)]
struct RecentBatch {
    id: BatchId,
    has_passed: bool,
    code: Option<String>,
    is_unfinished: bool,
    begins_search: bool,
    created_at: Moment,
}

impl RecentBatch {
    /// Also if that has blamed no request.
    fn has_failed_pipeline(&self) -> bool {
        match self.code.as_deref() {
            None => false,
            Some(PIPELINE_FAILED | FAILED_ALONE | FAILS_EVERYBODY) => true,
            Some(_) => self.is_unfinished,
        }
    }
}

/// Leaves out requests that were already convicted before: they were tried twice, so they say nothing about the pipeline. The same
/// holds for the return of a role, although each attempt is a new request.
const READ_CONVICTED: &str = sql!(
    "/* convictions.read_convicted */ \
    SELECT request.operation_id, request.version, request.action FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_member membership FORCE INDEX (PRIMARY) \
        ON membership.batch_id = asked.id AND membership.outcome = {MemberOutcome::Failed} \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = membership.operation_id \
        AND (request.status = {OperationStatus::Failed} \
            OR (request.status = {OperationStatus::Rejected} AND request.changes = 1 AND request.requested_by <> 'muster:expiry')) \
    WHERE NOT EXISTS (SELECT 1 FROM merge_batch_member earlier FORCE INDEX (idx_operation) \
        WHERE earlier.operation_id = membership.operation_id AND earlier.batch_id < membership.batch_id \
            AND earlier.outcome = {MemberOutcome::Failed})"
);

const LIST_FAILED_CHANGES: &str = sql!(
    "/* failures.list_failed_changes */ SELECT operation_id, subject_id FROM operation FORCE INDEX (idx_status_updated) \
    WHERE status = {OperationStatus::Failed} AND updated_at >= ? AND partition_key = ? AND action = {Action::Change} \
        AND code = 'pipeline_failed' AND withdraw_requested_at IS NULL ORDER BY updated_at"
);

/// A request that has failed alone, and is still in that state.
#[derive(Debug, Clone, FromRow)]
pub struct Convicted {
    pub operation_id: OperationId,
    pub version: u64,
    pub action: Action,
}

/// They count since the partition's last success, or since the last batch of an outage.
#[derive(Debug, Clone, Default)]
pub struct Failures {
    /// The claim of the first failed batch.
    pub since: Option<Moment>,
    /// Failed batches of new requests.
    pub searches: usize,
    pub convicted: Vec<Convicted>,
}

/// Reads enough batches for this many convictions.
pub async fn since_last_pass(store: &Store, partition: &PartitionKey, convictions: u64) -> Result<Failures, StoreError> {
    read(&mut &*store, partition, convictions).await
}

pub(crate) async fn read<R: Rows + Send>(rows: &mut R, partition: &PartitionKey, convictions: u64) -> Result<Failures, StoreError> {
    let batches = (convictions * BATCHES_FOR_CONVICTION).max(BATCHES_MIN);
    let newest: Vec<RecentBatch> = rows.read(READ_NEWEST_BATCHES, (partition, batches).into()).await?;

    let in_a_row = newest.into_iter().take_while(|batch| !batch.has_passed && batch.code.as_deref() != Some(FAILS_EVERYBODY));
    let failed: Vec<RecentBatch> = in_a_row.filter(|batch| matches!(batch.code.as_deref(), Some(PIPELINE_FAILED | FAILED_ALONE))).collect();
    if failed.is_empty() {
        return Ok(Failures::default());
    }

    let ids: Vec<u64> = failed.iter().map(|batch| batch.id.0).collect();
    Ok(Failures {
        since: failed.last().map(|batch| batch.created_at),
        searches: failed.iter().filter(|batch| batch.begins_search).count(),
        convicted: rows.read(READ_CONVICTED, (json!(ids).to_string(),).into()).await?,
    })
}

/// The open partitions in which a pipeline has failed since the last pass. It looks at 200 batches of each.
pub async fn failed_pipelines(store: &Store) -> Result<BTreeMap<PartitionKey, FailedPipelines>, StoreError> {
    let mut all = BTreeMap::new();
    for partition in store.rows::<PartitionKey>(LIST_PARTITIONS_WITHOUT_PASS, ()).await? {
        let failed = failed_until_pass(store.rows(READ_NEWEST_BATCHES, (&partition, BATCHES_MIN)).await?);
        if let Some(first) = failed.last() {
            all.insert(partition, FailedPipelines { count: failed.len() as u64, since: first.created_at.to_rfc3339() });
        }
    }
    Ok(all)
}

/// What the other pipelines of its partition say about a request that has failed its own.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct OtherPipelines {
    /// How many have failed in a row around its last batch. `None` if the request was in all of them, because it can then be the only cause.
    pub failed_in_a_row: Option<u64>,
    /// One has passed after that row. Without a row, one that has passed between two failures of the request counts too.
    pub has_later_pass: bool,
}

pub(crate) async fn other_pipelines(store: &Store, request: &OperationId) -> Result<OtherPipelines, StoreError> {
    let own: Vec<(BatchId, PartitionKey, Moment)> = store.rows(LIST_BATCHES_OF_REQUEST, (request,)).await?;
    let Some((_, partition, claimed_at)) = own.first() else { return Ok(OtherPipelines::default()) };
    let is_own = |batch: &RecentBatch| own.iter().any(|(id, ..)| *id == batch.id);

    // In both lists, the nearest batch is the first.
    let before: Vec<RecentBatch> = store.rows(READ_BATCHES_BEFORE, (partition, claimed_at, BATCHES_MIN)).await?;
    let after: Vec<RecentBatch> = store.rows(READ_BATCHES_AFTER, (partition, claimed_at, BATCHES_MIN)).await?;
    let has_pass_after = after.iter().any(|batch| batch.has_passed);
    let has_pass_between = before.iter().skip_while(|batch| !batch.has_passed).any(|batch| is_own(batch) && batch.has_failed_pipeline());

    let mut failed = failed_until_pass(before);
    failed.extend(failed_until_pass(after));
    if failed.iter().all(is_own) {
        return Ok(OtherPipelines { failed_in_a_row: None, has_later_pass: has_pass_after || has_pass_between });
    }
    Ok(OtherPipelines { failed_in_a_row: Some(failed.len() as u64), has_later_pass: has_pass_after })
}

fn failed_until_pass(batches: Vec<RecentBatch>) -> Vec<RecentBatch> {
    batches.into_iter().take_while(|batch| !batch.has_passed).filter(RecentBatch::has_failed_pipeline).collect()
}

/// The changes that the pipeline has made FAILED since this time, the oldest first.
pub async fn failed_changes(store: &Store, partition: &PartitionKey, since: Moment) -> Result<Vec<FailedChange>, StoreError> {
    read_failed_changes(&mut &*store, partition, since).await
}

pub(crate) async fn read_failed_changes<R: Rows + Send>(
    rows: &mut R,
    partition: &PartitionKey,
    since: Moment,
) -> Result<Vec<FailedChange>, StoreError> {
    let failed: Vec<(OperationId, String)> = rows.read(LIST_FAILED_CHANGES, (since, partition).into()).await?;
    let with_command = |(operation_id, subject_id)| {
        let command = format!("muster recover {operation_id} --to waiting -m 'the pipeline works again'");
        FailedChange { operation_id, subject_id, command }
    };
    Ok(failed.into_iter().map(with_command).collect())
}
