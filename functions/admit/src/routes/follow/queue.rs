//! The lanes of `GET /status?view=queue`. Each caller gets all numbers, but only the requests that it may see.

use api::queue::{Lane, MergedBatch, Queue, RequestGroup, RunningBatch, Search};
use api::{PartitionStatus, StatusView};
use model::ids::BatchId;
use model::settings::required_checks;
use model::state::BatchStatus;
use shared::read::admit::requests::with_ids;
use shared::read::operate::queue::{self as read, Finding, Queued};
use shared::read::operate::waits::usual_duration_s;
use shared::read::partitions::{Partition, partitions};
use shared::read::settle::batches::batches;
use shared::read::view::Page;
use shared::{Store, StoreError};

use crate::caller::redact;
use crate::caller::sight::Sight;
use crate::routes::follow::requests;

/// Requests that a group lists.
const LISTED_MAX: usize = 12;
/// The listed requests are among this many waiting ones.
const WAITING_MAX: u32 = 200;
/// The largest batch.
const MEMBERS_MAX: u32 = 1_000;
const MERGED_MAX: usize = 2;
/// The merged batches of a lane are among this many newest ones.
const BATCHES_MAX: u32 = 10;

pub(crate) async fn with_lanes(store: &Store, sight: &Sight<'_>, status: StatusView) -> Result<Queue, StoreError> {
    let mut lanes = Vec::new();
    for partition in &partitions(store).await? {
        let open = status.partitions.iter().find(|one| one.partition == partition.key.as_str() && one.closed_at.is_none());
        if let Some(open) = open {
            lanes.push(LaneReader { store, sight, partition }.lane(open).await?);
        }
    }
    Ok(Queue { status, lanes })
}

struct LaneReader<'r> {
    store: &'r Store,
    sight: &'r Sight<'r>,
    partition: &'r Partition,
}

impl LaneReader<'_> {
    async fn lane(&self, status: &PartitionStatus) -> Result<Lane, StoreError> {
        let active = status.active_batch.as_ref().map(|batch| batch.batch_id);
        let first = read::waiting(self.store, &self.partition.key, WAITING_MAX).await?;
        let mut waiting = self.group(&first).await?;
        if waiting.count == u64::from(WAITING_MAX) {
            waiting.count = waiting.count.max(status.waiting);
        }
        let running = match active {
            Some(batch) => Some(self.running(batch).await?),
            None => None,
        };
        let search = self.search(active).await?;
        Ok(Lane { partition: status.partition.clone(), waiting, running, search, merged: self.merged(active).await? })
    }

    async fn running(&self, batch: BatchId) -> Result<RunningBatch, StoreError> {
        let partition = self.partition.key.as_str();
        let members = self.members(batch).await?;
        let usual_s = usual_duration_s(self.store, partition).await?;
        // The note names reviewers. Other callers read it only in a request of the batch.
        if members.requests.is_empty() && !self.sight.reads_all_of(partition) {
            return Ok(RunningBatch { members, usual_s, note: None, checks: Vec::new() });
        }
        let checks = required_checks::names(self.partition.settings.required_checks.as_deref().unwrap_or_default()).to_vec();
        Ok(RunningBatch { members, usual_s, note: read::note(self.store, batch).await?, checks })
    }

    async fn search(&self, active: Option<BatchId>) -> Result<Option<Search>, StoreError> {
        let Some(failed) = read::searched_batch(self.store, &self.partition.key, active).await? else { return Ok(None) };
        let members = read::members(self.store, failed, MEMBERS_MAX).await?;
        let with = |finding: Finding| members.iter().filter(|one| one.finding() == finding).cloned().collect::<Vec<_>>();
        let suspects = self.group(&with(Finding::Suspect)).await?;
        let cleared = self.group(&with(Finding::Cleared)).await?;
        Ok(Some(Search { batch_id: failed.to_string(), suspects, cleared }))
    }

    /// The active batch may have merged since the status was read. The lane shows it only once.
    async fn merged(&self, active: Option<BatchId>) -> Result<Vec<MergedBatch>, StoreError> {
        let mut newest = batches(self.store, Some(&self.partition.key), None, &Page { after: active, limit: BATCHES_MAX }).await?.items;
        newest.retain(|batch| batch.status == BatchStatus::Succeeded && batch.merge_request.is_some());
        newest.truncate(MERGED_MAX);
        let mut merged = Vec::new();
        for batch in newest {
            let id = batch.batch_id.parse().map_err(|_| StoreError::corrupt("the id of a batch is no number"))?;
            merged.push(MergedBatch { members: self.members(BatchId(id)).await?, batch: redact::batch(self.sight, batch) });
        }
        Ok(merged)
    }

    async fn members(&self, batch: BatchId) -> Result<RequestGroup, StoreError> {
        let mut members = read::members(self.store, batch, MEMBERS_MAX).await?;
        members.retain(|member| !member.has_left);
        self.group(&members).await
    }

    async fn group(&self, all: &[Queued]) -> Result<RequestGroup, StoreError> {
        let is_seen = |one: &&Queued| self.sight.sees(&one.about(self.partition.key.as_str()));
        let ids: Vec<_> = all.iter().filter(is_seen).take(LISTED_MAX).map(|one| one.operation_id.clone()).collect();
        let mut listed = with_ids(self.store, &ids).await?;
        listed.sort_by_key(|request| ids.iter().position(|id| *id == request.operation_id));
        Ok(RequestGroup { count: all.len() as u64, requests: requests::listed(self.store, self.sight, listed).await? })
    }
}
