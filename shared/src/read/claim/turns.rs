//! Keeps a partition from starving. If merges of its siblings have outdated its batch, they start no batch until it has had its turn.

use model::decide::settle::settlement::SIBLING_MERGED;
use model::ids::PartitionKey;
use model::rows::FromRow;
use model::state::{BatchStatus, TARGET_MOVED, Trigger};

use crate::error::StoreError;
use crate::read::claim::waiting::{Prospect, prospect};
use crate::read::siblings;
use crate::sql::sql;
use crate::store::Store;

/// A commit that comes too late costs only seconds. So it gives a turn only after this many batches in a row.
const LATE_COMMITS_MAX: usize = 3;

/// A batch does not keep the turn while it waits for a repair of the branch, because a sibling may bring that repair.
const READ_NEWEST_BATCHES: &str = sql!(
    "/* turns.read_newest_batches */ \
    SELECT b.id, b.status, b.code, b.mr_iid, b.status = {BatchStatus::Running} AND b.step <> '{BatchStep::WaitsForTarget}' \
        AND b.progress_at > CURRENT_TIMESTAMP(6) - INTERVAL p.no_progress_s SECOND AS proceeds \
    FROM merge_partition p STRAIGHT_JOIN merge_batch b FORCE INDEX (idx_partition_created) ON b.partition_key = p.partition_key \
    WHERE p.partition_key = ? ORDER BY b.created_at DESC, b.id DESC LIMIT 10"
);

#[derive(FromRow)]
struct Batch {
    id: u64,
    status: BatchStatus,
    code: Option<String>,
    mr_iid: Option<u64>,
    proceeds: bool,
}

/// The first batch of the losses with which this list begins, and whether the turn lasts until the merge or only until the commit.
fn turn(newest_first: &[Batch]) -> Option<(u64, bool)> {
    let lost: Vec<&Batch> =
        newest_first.iter().take_while(|one| matches!(one.code.as_deref(), Some(SIBLING_MERGED | TARGET_MOVED))).collect();
    let until_merge = lost.iter().any(|one| one.code.as_deref() == Some(SIBLING_MERGED));
    if !until_merge && lost.len() < LATE_COMMITS_MAX {
        return None;
    }
    lost.last().map(|first| (first.id, until_merge))
}

/// The sibling for which this partition must wait: the one that has lost for the longest time, unless it cannot use its turn.
pub async fn ahead_of(store: &Store, partition: &PartitionKey) -> Result<Option<PartitionKey>, StoreError> {
    let keys = siblings::keys(store, partition).await?;
    if keys.len() <= 1 {
        return Ok(None);
    }
    let mut turns = Vec::new();
    for key in &keys {
        let batches: Vec<Batch> = store.rows(READ_NEWEST_BATCHES, (key,)).await?;
        let active = batches.first().filter(|newest| newest.status.is_active());
        let ended = if active.is_some() { &batches[1..] } else { &batches[..] };
        if let Some((since, until_merge)) = turn(ended) {
            turns.push((since, key, active.is_some_and(|batch| batch.proceeds && (until_merge || batch.mr_iid.is_none()))));
        }
    }
    turns.sort_unstable();
    for (_, key, is_using_turn) in turns.into_iter().take_while(|(_, key, _)| *key != partition) {
        if is_using_turn || matches!(prospect(store, key, None, Trigger::Scheduled).await?, Prospect::Claimable { .. }) {
            return Ok(Some(key.clone()));
        }
    }
    Ok(None)
}

/// All partitions of the branch, if the newest batch of this partition had the turn.
pub async fn behind(store: &Store, partition: &PartitionKey) -> Result<Vec<PartitionKey>, StoreError> {
    let batches: Vec<Batch> = store.rows(READ_NEWEST_BATCHES, (partition,)).await?;
    if batches.get(1..).and_then(turn).is_some() { siblings::keys(store, partition).await } else { Ok(Vec::new()) }
}

/// Whether the merge of a sibling has outdated one of its newest batches.
pub async fn was_outdated(store: &Store, partition: &PartitionKey) -> Result<bool, StoreError> {
    Ok(store.rows::<Batch>(READ_NEWEST_BATCHES, (partition,)).await?.iter().any(|one| one.code.as_deref() == Some(SIBLING_MERGED)))
}
