//! The waiting set as a round reads it.

mod rounds;
mod trial;

use std::collections::{BTreeMap, BTreeSet};

use model::decide::claim::claim_set::{Candidate, Chosen, ClaimLimits, Suspect, Turn, choose};
use model::decide::claim::outage::is_in_doubt;
use model::ids::{BatchId, OperationId, PartitionKey};
use model::request::Touched;
use model::rows::FromRow;
use model::settings::limits::Limits;
use mysql_async::Params;
use serde_json::json;

use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::claim::failures;
use crate::read::claim::gate::{Claimable, Takes};
use crate::read::partitions::Partition;
use crate::sql::sql;
use crate::store::Store;
use crate::tx::Tx;
pub use rounds::{PendingRound, Prospect, open_partitions, partitions_with_due_effects, pending_rounds, prospect};

/// A round first reads this many times its limit of requests, which usually fills the batch.
const WINDOW_FACTOR: usize = 4;
const WINDOW_MAX: usize = 4_000;
/// Most rows that a round reads if many requests wait for each other. This takes about 0.3 s.
const LOOKED_AT_MAX: usize = 20_000;

const READ_OLDEST_WAITING: &str = "/* claim.read_oldest_waiting */ \
    SELECT id, operation_id, bytes, TIMESTAMPDIFF(SECOND, created_at, CURRENT_TIMESTAMP(6)) AS waited_s, suspect_of, peer_limit, is_urgent, \
        failed_on_red, requested_by, CAST(UNIX_TIMESTAMP(rank_at) * 1000000 AS SIGNED) AS rank_us, \
        CAST(UNIX_TIMESTAMP(COALESCE(admitted_at, created_at)) * 1000000 AS SIGNED) AS admitted_us, admitted_at IS NOT NULL AS is_change, \
        EXISTS (SELECT 1 FROM unread_work unread WHERE unread.id = unread_work_id) AS waits_for_reader \
    FROM merge_batch_request FORCE INDEX (idx_waiting_rank) \
    WHERE partition_key = ? AND batch_id IS NULL AND created_at < CURRENT_TIMESTAMP(6) \
      AND (expires_at IS NULL OR expires_at > CURRENT_TIMESTAMP(6)) \
    ORDER BY rank_at, id LIMIT ?";

/// The waiting revokes, which a round may claim even during a pause that excepts revokes. They are found by their accesses, because many
/// grants may wait. A grant by which Muster ends a temporary role counts as a revoke.
const READ_OLDEST_REVOKES: &str = sql!(
    "/* claim.read_oldest_revokes */ \
    SELECT r.id, r.operation_id, r.bytes, TIMESTAMPDIFF(SECOND, r.created_at, CURRENT_TIMESTAMP(6)) AS waited_s, r.suspect_of, r.peer_limit, r.is_urgent, \
        r.failed_on_red, r.requested_by, CAST(UNIX_TIMESTAMP(r.rank_at) * 1000000 AS SIGNED) AS rank_us, \
        CAST(UNIX_TIMESTAMP(COALESCE(r.admitted_at, r.created_at)) * 1000000 AS SIGNED) AS admitted_us, r.admitted_at IS NOT NULL AS is_change, \
        EXISTS (SELECT 1 FROM unread_work unread WHERE unread.id = r.unread_work_id) AS waits_for_reader \
    FROM binding b FORCE INDEX (idx_status_expires) \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (uk_operation_id) ON r.operation_id = b.operation_id \
    WHERE (b.status = {AccessStatus::Revoking} OR b.status = {AccessStatus::Active} AND b.expires_at <= CURRENT_TIMESTAMP(6)) \
        AND (b.status = {AccessStatus::Revoking} OR r.requested_by = 'muster:expiry') \
      AND r.partition_key = ? AND r.batch_id IS NULL AND r.created_at < CURRENT_TIMESTAMP(6) \
      AND (r.expires_at IS NULL OR r.expires_at > CURRENT_TIMESTAMP(6)) \
    ORDER BY r.rank_at, r.id LIMIT ?"
);

/// The second parameter is 1 during a freeze.
const READ_WAITING_HOLDS: &str = "/* claim.read_waiting_holds */ \
    SELECT r.id, r.operation_id, r.bytes, TIMESTAMPDIFF(SECOND, r.created_at, CURRENT_TIMESTAMP(6)) AS waited_s, r.suspect_of, r.peer_limit, r.is_urgent, \
        r.failed_on_red, r.requested_by, CAST(UNIX_TIMESTAMP(r.rank_at) * 1000000 AS SIGNED) AS rank_us, \
        CAST(UNIX_TIMESTAMP(r.admitted_at) * 1000000 AS SIGNED) AS admitted_us, TRUE AS is_change, \
        EXISTS (SELECT 1 FROM unread_work unread WHERE unread.id = r.unread_work_id) AS waits_for_reader \
    FROM (SELECT DISTINCT operation_id FROM place_mark FORCE INDEX (idx_holds) WHERE holds = 1 AND partition_key = ? AND passes_freeze >= ?) AS hold \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (uk_operation_id) ON r.operation_id = hold.operation_id \
    WHERE r.batch_id IS NULL ORDER BY r.admitted_at DESC";

/// The first requests of each caller, even if another caller sent many requests before.
const READ_FIRST_OF_CALLERS: &str = "/* claim.read_first_of_callers */ \
    SELECT r.id, r.operation_id, r.bytes, TIMESTAMPDIFF(SECOND, r.created_at, CURRENT_TIMESTAMP(6)) AS waited_s, r.suspect_of, r.peer_limit, r.is_urgent, \
        r.failed_on_red, r.requested_by, CAST(UNIX_TIMESTAMP(r.rank_at) * 1000000 AS SIGNED) AS rank_us, \
        CAST(UNIX_TIMESTAMP(COALESCE(r.admitted_at, r.created_at)) * 1000000 AS SIGNED) AS admitted_us, r.admitted_at IS NOT NULL AS is_change, \
        EXISTS (SELECT 1 FROM unread_work unread WHERE unread.id = r.unread_work_id) AS waits_for_reader \
    FROM (SELECT id, ROW_NUMBER() OVER (PARTITION BY requested_by ORDER BY turn, id) AS place \
        FROM merge_batch_request FORCE INDEX (idx_caller_turn) WHERE partition_key = ? AND batch_id IS NULL) AS f \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (PRIMARY) ON r.id = f.id \
    WHERE f.place <= ? AND r.created_at < CURRENT_TIMESTAMP(6) AND (r.expires_at IS NULL OR r.expires_at > CURRENT_TIMESTAMP(6)) \
    ORDER BY f.place, r.rank_at, r.id LIMIT ?";

/// Whether requests of more than one caller wait.
const FIND_SECOND_CALLER: &str = "/* claim.find_second_caller */ \
    SELECT (SELECT COALESCE(requested_by, '') FROM merge_batch_request FORCE INDEX (idx_caller_turn) \
                WHERE partition_key = ? AND batch_id IS NULL ORDER BY requested_by LIMIT 1) \
        <> (SELECT COALESCE(requested_by, '') FROM merge_batch_request FORCE INDEX (idx_caller_turn) \
                WHERE partition_key = ? AND batch_id IS NULL ORDER BY requested_by DESC LIMIT 1)";

const READ_PATHS_OF_WAITING: &str = sql!(
    "/* claim.read_paths_of_waiting */ \
    SELECT p.operation_id, p.path, p.places FROM JSON_TABLE(?, '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN request_path p FORCE INDEX (PRIMARY) ON p.operation_id = j.operation_id"
);

/// A batch that a sibling's merge has outdated does not count, so its members keep their turn.
const READ_LAST_WAS_SUSPECTS: &str = sql!(
    "/* claim.read_last_was_suspects */ \
    SELECT suspect_of IS NOT NULL OR named_requests IS NOT NULL AS was_suspects, \
           (status = {BatchStatus::Failed} AND code NOT IN ('pipeline_failed', 'failed_alone', 'target_was_red', \
               'pipeline_fails_everybody')) IS TRUE AS may_be_red, \
           (code IN ('pipeline_failed', 'failed_alone')) IS TRUE AS failed_in_pipeline \
    FROM merge_batch FORCE INDEX (idx_partition_created) \
    WHERE partition_key = ? AND id <> ? AND NOT code <=> 'sibling_merged' ORDER BY created_at DESC, id DESC LIMIT 1"
);

/// What the last batch, and those before it, mean for the next one.
#[derive(Default, FromRow)]
struct Earlier {
    /// The last batch had suspects, or its errors named some. New requests then have their turn.
    was_suspects: bool,
    /// The last batch has left open whether the target branch is red.
    may_be_red: bool,
    failed_in_pipeline: bool,
}

async fn earlier<R: Rows + Send>(rows: &mut R, partition: &PartitionKey, batch: BatchId) -> Result<Earlier, StoreError> {
    Ok(rows.read(READ_LAST_WAS_SUSPECTS, (partition, batch).into()).await?.pop().unwrap_or_default())
}

/// A row of the waiting set.
#[derive(FromRow)]
struct Waiting {
    id: u64,
    operation_id: OperationId,
    bytes: u64,
    waited_s: i64,
    suspect_of: Option<u64>,
    peer_limit: Option<u64>,
    is_urgent: bool,
    failed_on_red: bool,
    requested_by: Option<String>,
    rank_us: i64,
    admitted_us: i64,
    is_change: bool,
    waits_for_reader: bool,
}

/// Whether the claim of this active batch put the requests last that had failed on a red target branch.
pub async fn put_untried_first(store: &Store, partition: &PartitionKey, batch: BatchId) -> Result<bool, StoreError> {
    Ok(earlier(&mut &*store, partition, batch).await?.may_be_red)
}

/// The first revokes that wait, in the order of a round that takes no grants.
pub(crate) async fn oldest_revokes(store: &Store, partition: &str, limit: u64) -> Result<Vec<OperationId>, StoreError> {
    let revokes: Vec<Waiting> = store.rows(READ_OLDEST_REVOKES, (partition, limit)).await?;
    Ok(revokes.into_iter().map(|revoke| revoke.operation_id).collect())
}

/// Reads rows: a transaction, or the store without one.
pub(crate) trait Rows {
    fn read<T: FromRow + Send + 'static>(
        &mut self,
        sql: &'static str,
        params: Params,
    ) -> impl Future<Output = Result<Vec<T>, StoreError>> + Send;
}

impl Rows for Tx<'_> {
    async fn read<T: FromRow + Send + 'static>(&mut self, sql: &'static str, params: Params) -> Result<Vec<T>, StoreError> {
        self.rows(sql, params).await
    }
}

impl Rows for &Store {
    async fn read<T: FromRow + Send + 'static>(&mut self, sql: &'static str, params: Params) -> Result<Vec<T>, StoreError> {
        self.rows(sql, params).await
    }
}

/// The requests that a round read, in its order, and those that it claims.
#[derive(Debug, Clone)]
pub struct Seen {
    pub candidates: Vec<Candidate>,
    pub touched: BTreeMap<OperationId, Vec<Touched>>,
    pub chosen: Chosen,
    /// The limits that applied. They allow only one request if the round tests the pipeline.
    pub limits: ClaimLimits,
    /// Holds wait, so the round reads and takes nothing else.
    pub has_only_holds: bool,
    /// The pipeline may fail for everybody, so the round takes one request.
    pub tests_pipeline: bool,
    /// In an outage: the requests that need not follow another one.
    pub may_have_trial: Vec<OperationId>,
}

impl Seen {
    /// Applies `min_requests`, and returns whether the round waits for more requests. A search for a bad request does not wait for
    /// them, so the round takes its suspects instead.
    pub(crate) fn hold_back(&mut self, limits: &Limits) -> bool {
        if !self.is_early(limits) {
            return false;
        }
        self.chosen = choose(&self.candidates, &self.touched, self.limits, Turn::Suspects);
        self.is_early(limits)
    }

    /// Whether the round takes only a few new requests, none of which is urgent or has waited for long.
    fn is_early(&self, limits: &Limits) -> bool {
        let may_gather = self.chosen.suspect_of.is_none() && !self.has_only_holds && !self.tests_pipeline;
        let members = &self.chosen.members;
        let are_few = (members.len() as u64) < limits.min_requests;
        may_gather && are_few && members.iter().all(|member| member.waited_s < limits.max_wait_s as i64)
    }
}

/// The limits of the partition. `max_requests` can only lower its limit.
pub(crate) fn claim_limits(partition: &Partition, max_requests: Option<u32>) -> ClaimLimits {
    let own = &partition.settings.limits;
    let lower_limits = [max_requests.map(u64::from), partition.smaller_batches.as_ref().map(|smaller| smaller.max_requests)];
    let max_requests = lower_limits.into_iter().flatten().fold(own.max_requests, u64::min);
    ClaimLimits { max_requests: max_requests as usize, max_bytes: own.max_bytes }
}

/// Reads the oldest requests. Some of them may have to wait for others, so it reads more if the round is not full. `batch`: the new batch.
pub(crate) async fn look<R: Rows + Send>(
    rows: &mut R,
    partition: &PartitionKey,
    batch: BatchId,
    limits: ClaimLimits,
    Takes { claimable, trials }: Takes,
) -> Result<Seen, StoreError> {
    let read_oldest = match claimable {
        Claimable::All => READ_OLDEST_WAITING,
        Claimable::DuringFreeze | Claimable::Revokes => READ_OLDEST_REVOKES,
    };
    let earlier = earlier(rows, partition, batch).await?;
    if let Some(trials) = trials {
        return trial::look(rows, partition, limits, claimable, trials, earlier.may_be_red).await;
    }

    let mut tests_pipeline = false;
    if earlier.failed_in_pipeline {
        let failures = failures::read(rows, partition, 1).await?;
        tests_pipeline = is_in_doubt(failures.searches, failures.convicted.len());
    }
    let usual_size = limits.max_requests;
    let limits = ClaimLimits { max_requests: if tests_pipeline { 1 } else { usual_size }, ..limits };
    let turn = if earlier.was_suspects { Turn::Fresh } else { Turn::Suspects };

    let holds = waiting_holds(rows, partition, claimable, earlier.may_be_red).await?;
    if !holds.is_empty() {
        let mut touched = BTreeMap::new();
        add_paths(rows, &holds, &mut touched).await?;
        let chosen = choose(&holds, &touched, limits, turn);
        return Ok(Seen { candidates: holds, touched, chosen, limits, has_only_holds: true, tests_pipeline, may_have_trial: Vec::new() });
    }
    let mut window = (usual_size * WINDOW_FACTOR).min(WINDOW_MAX);
    let mut touched: BTreeMap<OperationId, Vec<Touched>> = BTreeMap::new();
    loop {
        let mut read: Vec<Waiting> = rows.read(read_oldest, (partition, window as u64).into()).await?;
        let is_all = read.len() < window;
        let last_rank_us = read.last().map_or(0, |row| row.rank_us);
        if !is_all && claimable == Claimable::All {
            add_first_of_callers(rows, partition, limits, &mut read).await?;
        }
        read.iter_mut().for_each(|row| row.failed_on_red &= earlier.may_be_red);
        let changes: BTreeSet<u64> = read.iter().filter(|row| row.is_change).map(|row| row.id).collect();
        let candidates: Vec<Candidate> = read.into_iter().map(Candidate::from).collect();
        add_paths(rows, &candidates, &mut touched).await?;
        let chosen = choose(&candidates, &touched, limits, turn);
        let sets_value = |one: &Candidate| changes.contains(&one.row) || touched.get(&one.operation).is_some_and(|all| has_edits(all));
        // No rank is later than its admission. So an older request for the same place may be unread only if this holds.
        let may_overtake = |one: &Candidate| one.admitted_us > last_rank_us && sets_value(one);
        // The repair of the target branch may be among the unread requests.
        let is_last_choice = chosen.members.iter().any(|one| one.waits_for_target);
        if chosen.is_full && !is_last_choice && !chosen.members.iter().any(may_overtake) || is_all || window == LOOKED_AT_MAX {
            return Ok(Seen { candidates, touched, chosen, limits, has_only_holds: false, tests_pipeline, may_have_trial: Vec::new() });
        }
        window = LOOKED_AT_MAX;
    }
}

/// The holds that a round takes before all other requests, newest first. Of two holds of one place, the newer one goes first.
async fn waiting_holds<R: Rows + Send>(
    rows: &mut R,
    partition: &PartitionKey,
    claimable: Claimable,
    may_be_red: bool,
) -> Result<Vec<Candidate>, StoreError> {
    if claimable == Claimable::Revokes {
        return Ok(Vec::new());
    }
    let mut holds: Vec<Waiting> = rows.read(READ_WAITING_HOLDS, (partition, claimable == Claimable::DuringFreeze).into()).await?;
    holds.retain(|hold| !hold.waits_for_reader);
    // Any other request may repair the target branch, so a hold that has failed there takes its usual turn.
    if may_be_red && claimable == Claimable::All {
        holds.retain(|hold| !hold.failed_on_red);
    }
    let newest_first = |hold: Waiting| Candidate::from(Waiting { admitted_us: -hold.admitted_us, failed_on_red: false, ..hold });
    Ok(holds.into_iter().map(newest_first).collect())
}

/// Reads the paths of the candidates that are not in `touched` yet.
async fn add_paths<R: Rows + Send>(
    rows: &mut R,
    candidates: &[Candidate],
    touched: &mut BTreeMap<OperationId, Vec<Touched>>,
) -> Result<(), StoreError> {
    let unread: Vec<&OperationId> = candidates.iter().map(|one| &one.operation).filter(|id| !touched.contains_key(*id)).collect();
    for chunk in unread.chunks(CHUNK) {
        for (operation, path, places) in rows.read(READ_PATHS_OF_WAITING, (json!(chunk).to_string(),).into()).await? {
            let one = touched_of(&operation, path, places)?;
            touched.entry(operation).or_default().push(one);
        }
    }
    Ok(())
}

fn has_edits(touched: &[Touched]) -> bool {
    touched.iter().any(|one| one.places.as_ref().is_some_and(|places| !places.is_empty()))
}

/// If more requests wait than are read, adds the first requests of each caller, so that a caller with many requests does not hide the
/// others.
async fn add_first_of_callers<R: Rows + Send>(
    rows: &mut R,
    partition: &PartitionKey,
    limits: ClaimLimits,
    read: &mut Vec<Waiting>,
) -> Result<(), StoreError> {
    if rows.read::<(Option<bool>,)>(FIND_SECOND_CALLER, (partition, partition).into()).await?.first() != Some(&(Some(true),)) {
        return Ok(());
    }
    let most = limits.max_requests as u64;
    let window = (limits.max_requests * WINDOW_FACTOR).min(WINDOW_MAX) as u64;
    let first: Vec<Waiting> = rows.read(READ_FIRST_OF_CALLERS, (partition, most, window).into()).await?;
    let known: BTreeSet<u64> = read.iter().map(|row| row.id).collect();
    read.extend(first.into_iter().filter(|row| !known.contains(&row.id)));
    read.sort_by_key(|row| (row.rank_us, row.id));
    Ok(())
}

impl From<Waiting> for Candidate {
    fn from(row: Waiting) -> Self {
        let suspect = row.suspect_of.zip(row.peer_limit).map(|(of, peer_limit)| Suspect { of, peer_limit });
        let operation = row.operation_id;
        let caller = row.requested_by.unwrap_or_default();
        Self {
            row: row.id,
            operation,
            bytes: row.bytes,
            waited_s: row.waited_s,
            admitted_us: row.admitted_us,
            suspect,
            is_urgent: row.is_urgent,
            waits_for_target: row.failed_on_red,
            waits_for_reader: row.waits_for_reader,
            caller,
        }
    }
}

/// From the columns of a row of `request_path`.
pub(crate) fn touched_of(operation: &OperationId, path: Vec<u8>, places: Option<String>) -> Result<Touched, StoreError> {
    let path = String::from_utf8(path).map_err(|_| StoreError::corrupt("a stored path is not UTF-8"))?;
    let corrupt = |why: serde_json::Error| StoreError::corrupt(format!("places that request {operation} edits: {why}"));
    Ok(Touched { path, places: places.map(|places| serde_json::from_str(&places)).transpose().map_err(corrupt)? })
}
