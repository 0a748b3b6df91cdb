//! The batches of a partition that have failed in the pipeline since the last one that passed.

use api::FailedChange;
use model::decide::settlement::{FAILED_ALONE, FAILS_EVERYBODY, PIPELINE_FAILED};
use model::ids::{BatchId, OperationId, PartitionKey};
use model::moment::Moment;
use model::rows::FromRow;
use model::state::{ALREADY_APPLIED, Action, BatchStatus};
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
    SELECT id, status, code, suspect_of IS NULL AS begins_search, created_at FROM merge_batch FORCE INDEX (idx_partition_created) \
    WHERE partition_key = ? ORDER BY created_at DESC, id DESC LIMIT ?";

#[derive(FromRow)]
struct RecentBatch {
    id: BatchId,
    status: BatchStatus,
    code: Option<String>,
    begins_search: bool,
    created_at: Moment,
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

    let mut failed = Vec::new();
    for batch in newest {
        match (batch.status, batch.code.as_deref()) {
            // Such a batch had no pipeline.
            (BatchStatus::Succeeded, Some(ALREADY_APPLIED)) => {}
            (BatchStatus::Succeeded, _) | (_, Some(FAILS_EVERYBODY)) => break,
            (BatchStatus::Failed, Some(PIPELINE_FAILED | FAILED_ALONE)) => failed.push(batch),
            _ => {}
        }
    }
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
