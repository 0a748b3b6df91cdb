//! How far Muster has read each target branch, and what the database expects on it.

use std::collections::BTreeSet;

use model::ids::{BatchId, ClaimToken, OperationId, PartitionKey};
use model::moment::Moment;
use model::rows::FromRow;
use model::state::BatchStatus;
use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// Commits of one branch in `branch_commit`.
pub const KEPT_COMMITS: u64 = 1_000;

/// A row of `branch_position`.
#[derive(Debug, Clone, FromRow)]
pub struct Position {
    /// `None`: the branch was never read.
    pub head_sha: Option<String>,
    pub last_number: u64,
    pub read_at: Moment,
    pub swept_at: Option<Moment>,
    pub is_leased: bool,
    pub failures: u32,
    /// Each read since this time has failed.
    pub failing_since: Option<Moment>,
    pub skipped_at: Option<Moment>,
    pub lost_after: Option<String>,
    /// The database's clock.
    pub now: Moment,
}

/// A batch that is active, or has ended lately.
#[derive(Debug, FromRow)]
pub struct RecentBatch {
    pub id: BatchId,
    pub partition_key: PartitionKey,
    pub token: ClaimToken,
    pub created_at: Moment,
    pub start_sha: Option<String>,
    pub head_sha: Option<String>,
    pub merge_sha: Option<String>,
    /// When Muster stored its merge or its failure.
    pub ended_at: Option<Moment>,
    /// Its merge is among the stored commits.
    pub is_followed: bool,
}

/// A change or a proposal without a noted head.
#[derive(Debug, FromRow)]
pub struct Unnoted {
    pub operation_id: OperationId,
    pub partition_key: PartitionKey,
    pub asked_at: Moment,
}

const LIST_FOLLOWED: &str = "/* branches.list_followed */ SELECT project, MAX(project_id), target_branch FROM merge_partition \
    WHERE closed_at IS NULL GROUP BY project, target_branch ORDER BY project, target_branch";

const READ_POSITION: &str = "/* branches.read_position */ \
    SELECT head_sha, last_number, read_at, swept_at, COALESCE(leased_until > CURRENT_TIMESTAMP(6), 0) AS is_leased, failures, skipped_at, \
        failing_since, lost_after, CURRENT_TIMESTAMP(6) AS now \
    FROM branch_position WHERE project = ? AND target_branch = ?";

const FIND_COMMIT: &str = "/* branches.find_commit */ \
    SELECT number FROM branch_commit FORCE INDEX (idx_branch_commit) WHERE commit_sha = ? AND project = ? AND target_branch = ?";

const LIST_COMMITS: &str = "/* branches.list_commits */ SELECT commit_sha, parents FROM branch_commit FORCE INDEX (PRIMARY) \
    WHERE project = ? AND target_branch = ? AND number > ? ORDER BY number DESC LIMIT ?";

const LIST_RECENT_BATCHES: &str = sql!(
    "/* branches.list_recent_batches */ \
    SELECT batch.id, batch.partition_key, batch.claim_token AS token, batch.created_at, batch.start_sha, batch.head_sha, batch.merge_sha, \
        COALESCE(batch.late_merged_at, batch.settled_at) AS ended_at, \
        EXISTS (SELECT 1 FROM branch_commit seen FORCE INDEX (idx_branch_commit) WHERE seen.commit_sha = batch.merge_sha \
            AND seen.project = settings.project AND seen.target_branch = settings.target_branch) AS is_followed \
    FROM merge_batch batch FORCE INDEX (idx_status_updated) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = batch.partition_key \
    WHERE (batch.status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) \
            OR batch.status IN ({BatchStatus::Succeeded}, {BatchStatus::Failed}) AND batch.updated_at >= CAST(? AS DATETIME(6))) \
        AND settings.project = ? AND settings.target_branch = ?"
);

const LIST_UNSETTLED_BATCHES: &str = sql!(
    "/* branches.list_unsettled_batches */ SELECT DISTINCT batch.id FROM merge_batch batch FORCE INDEX (idx_status_updated) \
    STRAIGHT_JOIN branch_commit brought FORCE INDEX (idx_commit_batch) ON brought.batch_id = batch.id \
    WHERE batch.status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) AND brought.project = ? AND brought.target_branch = ?"
);

const READ_STATUSES: &str = "/* branches.read_statuses */ SELECT batch.id, batch.status \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = asked.id";

const LIST_MERGES: &str = "/* branches.list_merges */ SELECT id, merge_sha FROM merge_batch FORCE INDEX (idx_partition_created) \
    WHERE partition_key = ? AND merge_sha IS NOT NULL ORDER BY created_at DESC LIMIT ?";

const LIST_UNNOTED: &str = "/* branches.list_unnoted */ \
    SELECT mark.operation_id, settings.partition_key, \
        MIN(COALESCE(mark.asked_at, request.created_at, proposal.created_at, CURRENT_TIMESTAMP(6))) AS asked_at \
    FROM place_mark mark FORCE INDEX (idx_unnoted) \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = mark.operation_id \
    LEFT JOIN proposal FORCE INDEX (PRIMARY) ON mark.partition_key IS NULL AND proposal.proposal_id = mark.operation_id \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = COALESCE(mark.partition_key, proposal.partition_key) \
    WHERE mark.head_sha IS NULL AND settings.project = ? AND settings.target_branch = ? GROUP BY mark.operation_id, settings.partition_key";

/// The project, its number and the branch, for each branch with an open partition.
pub async fn followed(store: &Store) -> Result<Vec<(String, Option<u64>, String)>, StoreError> {
    store.rows(LIST_FOLLOWED, ()).await
}

pub async fn position(store: &Store, project: &str, branch: &str) -> Result<Option<Position>, StoreError> {
    store.first(READ_POSITION, (project, branch)).await
}

pub async fn has_commit(store: &Store, project: &str, branch: &str, commit: &str) -> Result<bool, StoreError> {
    Ok(store.first::<u64>(FIND_COMMIT, (commit, project, branch)).await?.is_some())
}

/// The stored commits after `oldest` with their parents, the head first. All stored ones if `oldest` is not among them.
pub async fn commits_after(store: &Store, project: &str, branch: &str, oldest: &str) -> Result<Vec<(String, Vec<String>)>, StoreError> {
    let after: u64 = store.first(FIND_COMMIT, (oldest, project, branch)).await?.unwrap_or(0);
    let rows: Vec<(String, String)> = store.rows(LIST_COMMITS, (project, branch, after, KEPT_COMMITS)).await?;
    Ok(rows.into_iter().map(|(id, parents)| (id, parents.split_whitespace().map(str::to_owned).collect())).collect())
}

/// The batches of the branch that are active, or have ended since this time.
pub async fn recent_batches(store: &Store, project: &str, branch: &str, since: Moment) -> Result<Vec<RecentBatch>, StoreError> {
    store.rows(LIST_RECENT_BATCHES, (since, project, branch)).await
}

/// The active batches that the stored commits bring to the branch.
pub async fn unsettled_batches(store: &Store, project: &str, branch: &str) -> Result<Vec<BatchId>, StoreError> {
    store.rows(LIST_UNSETTLED_BATCHES, (project, branch)).await
}

pub async fn statuses(store: &Store, batches: &BTreeSet<BatchId>) -> Result<Vec<(BatchId, BatchStatus)>, StoreError> {
    if batches.is_empty() {
        return Ok(Vec::new());
    }
    let ids: Vec<_> = batches.iter().map(|batch| batch.0).collect();
    store.rows(READ_STATUSES, (json!(ids).to_string(),)).await
}

/// The merged batches of a partition with their commits, the newest first.
pub async fn merges(store: &Store, partition: &PartitionKey, limit: usize) -> Result<Vec<(BatchId, String)>, StoreError> {
    store.rows(LIST_MERGES, (partition, limit)).await
}

pub async fn unnoted(store: &Store, project: &str, branch: &str) -> Result<Vec<Unnoted>, StoreError> {
    store.rows(LIST_UNNOTED, (project, branch)).await
}
