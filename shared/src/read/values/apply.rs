//! Whether merged requests are applied, and the work that this leaves for the sweep.

mod watched;

use std::collections::{BTreeMap, BTreeSet};

use api::apply::{Apply, NotApplied, UnappliedRevoke};
use model::decide::values::apply::{Expected, Verdict};
use model::ids::{OperationId, PartitionKey, SubjectId};
use model::moment::Moment;
use model::rows::FromRow;
use model::state::ApplyStatus;
use serde_json::json;

use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::spellings;
use crate::sql::sql;
use crate::store::Store;
pub use watched::watched_rows;

/// Requests that one look judges, at most.
pub const PAGE_ROWS: u64 = 2_000;

const READ_OF_REQUESTS: &str = sql!(
    "/* apply.read_of_requests */ SELECT request.operation_id, request.target_key, request.partition_key, state.status, state.check_name, \
        state.check_url, state.result_sha, COALESCE(state.changed_at, request.settled_at) AS since, \
        COALESCE(state.found_checks, 'null') AS found_checks, state.had_failed \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN apply_state state FORCE INDEX (PRIMARY) ON state.operation_id = asked.operation_id \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = state.operation_id \
    WHERE request.status = {OperationStatus::Merged}"
);

const READ_REVOKES_OF_SUBJECT: &str = sql!(
    "/* apply.read_revokes_of_subject */ SELECT request.operation_id, request.target_key, request.partition_key, state.status, \
        state.check_name, state.check_url, state.result_sha, COALESCE(state.changed_at, request.settled_at) AS since, \
        COALESCE(state.found_checks, 'null') AS found_checks, state.had_failed \
    FROM operation request FORCE INDEX (idx_subject_target) \
    STRAIGHT_JOIN apply_state state FORCE INDEX (PRIMARY) ON state.operation_id = request.operation_id \
    WHERE request.subject_id = ? AND request.action = {Action::Revoke} AND request.status = {OperationStatus::Merged} \
        AND state.status IN ({ApplyStatus::Pending}, {ApplyStatus::Failed}, {ApplyStatus::NotConfirmed})"
);

/// The grant that ends a temporary role counts as a revoke.
const COUNT_OPEN: &str = sql!(
    "/* apply.count_open */ SELECT partition_key, COUNT(CASE WHEN status = {ApplyStatus::Pending} THEN 1 END) AS pending, \
        COUNT(CASE WHEN status = {ApplyStatus::Failed} THEN 1 END) AS failed, \
        COUNT(CASE WHEN status = {ApplyStatus::NotConfirmed} THEN 1 END) AS not_confirmed, \
        COUNT(overdue_revoke) AS overdue_revokes, MIN(overdue_revoke) AS first_overdue_revoke, \
        MAX(age_s) AS oldest_age_s, MIN(LEAST(age_s, settings_age_s)) AS quiet_s, 0 AS watched \
    FROM (SELECT state.partition_key, state.status, GREATEST(0, TIMESTAMPDIFF(SECOND, request.settled_at, CURRENT_TIMESTAMP(6))) AS age_s, \
            GREATEST(0, TIMESTAMPDIFF(SECOND, settings.updated_at, CURRENT_TIMESTAMP(6))) AS settings_age_s, \
            CASE WHEN (request.action = {Action::Revoke} OR request.requested_by = 'muster:expiry') \
                AND request.settled_at + INTERVAL settings.apply_limit_s SECOND < CURRENT_TIMESTAMP(6) \
                THEN request.operation_id END AS overdue_revoke \
        FROM apply_state state FORCE INDEX (idx_apply_open) \
        STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = state.operation_id \
        STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = state.partition_key \
        WHERE state.status IN ({ApplyStatus::Pending}, {ApplyStatus::Failed}, {ApplyStatus::NotConfirmed}) \
            AND request.status = {OperationStatus::Merged}) AS awaited \
    GROUP BY partition_key"
);

/// A batch without a change has no merge commit, so its start counts. A late merge of an ended request is unlikely after a week.
const READ_OPEN: &str = sql!(
    "/* apply.read_open */ SELECT state.operation_id, state.version, state.status, state.expected, state.check_name, state.check_url, \
        state.result_sha, request.status = {OperationStatus::Merged} AS is_merged, COALESCE(state.found_checks, 'null') AS found_checks, \
        COALESCE(state.commit_sha, batch.merge_sha, IF(batch.status = {BatchStatus::Succeeded}, batch.start_sha, NULL)) AS commit_sha, \
        request.settled_at + INTERVAL ? SECOND < CURRENT_TIMESTAMP(6) AS is_overdue \
    FROM apply_state state FORCE INDEX (idx_apply_open) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = state.operation_id \
    LEFT JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = request.batch_id \
    WHERE state.status IN ({ApplyStatus::Pending}, {ApplyStatus::Failed}, {ApplyStatus::NotConfirmed}) AND state.partition_key = ? \
        AND (request.status = {OperationStatus::Merged} OR request.settled_at < CURRENT_TIMESTAMP(6) - INTERVAL 7 DAY) \
    ORDER BY request.settled_at DESC, state.operation_id LIMIT ? OFFSET ?"
);

/// Only a merged request leaves the first status.
const READ_NEVER_MERGED: &str = sql!(
    "/* apply.read_never_merged */ SELECT state.partition_key FROM apply_state state FORCE INDEX (idx_apply_open) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = state.operation_id \
    WHERE state.status = {ApplyStatus::Pending} AND request.status <> {OperationStatus::Merged} \
        AND request.settled_at < CURRENT_TIMESTAMP(6) - INTERVAL 7 DAY"
);

const READ_UNDONE_REVOKES: &str = sql!(
    "/* apply.read_undone_revokes */ SELECT request.operation_id \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN apply_state state FORCE INDEX (PRIMARY) ON state.operation_id = asked.operation_id \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = state.operation_id \
    LEFT JOIN operation later FORCE INDEX (idx_subject_target) ON later.subject_id = request.subject_id \
        AND later.target_key = request.target_key AND later.action = {Action::Grant} AND later.status = {OperationStatus::Merged} \
        AND later.settled_at > request.settled_at AND later.requested_by <> 'muster:branch' \
    WHERE state.status = {ApplyStatus::Replaced} AND (request.action = {Action::Revoke} OR request.requested_by = 'muster:expiry') \
        AND later.operation_id IS NULL"
);

const READ_LOOK: &str = "/* apply.read_look */ \
    SELECT GREATEST(0, TIMESTAMPDIFF(SECOND, looked_at, CURRENT_TIMESTAMP(6))) AS age_s, pause_s, progress \
    FROM apply_look WHERE partition_key = ?";

const READ_LAST_WITH_DIGEST: &str = sql!(
    "/* apply.read_last_with_digest */ SELECT state.status, COALESCE(state.commit_sha, batch.merge_sha) \
    FROM apply_state state FORCE INDEX (idx_apply_digest) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = state.operation_id \
    STRAIGHT_JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = request.batch_id \
    WHERE state.digest = ? AND state.partition_key = ? AND request.status = {OperationStatus::Merged} \
    ORDER BY request.settled_at DESC LIMIT 1"
);

#[derive(FromRow)]
struct ShownRow {
    operation_id: OperationId,
    target_key: String,
    partition_key: String,
    status: ApplyStatus,
    check_name: String,
    check_url: Option<String>,
    result_sha: Option<String>,
    since: Moment,
    #[mysql(json)]
    found_checks: Option<Vec<String>>,
    had_failed: bool,
}

impl ShownRow {
    fn apply(&self) -> Apply {
        Apply {
            status: self.status.into(),
            check: self.check_name.clone(),
            url: self.check_url.clone(),
            commit: self.result_sha.clone(),
            since: self.since.to_rfc3339(),
            found_checks: self.found_checks.clone(),
            had_failed: self.had_failed,
        }
    }
}

/// The state of those requests that are MERGED, and whose files a check applies.
pub async fn of_requests(store: &Store, requests: &[&OperationId]) -> Result<BTreeMap<OperationId, Apply>, StoreError> {
    let mut all = BTreeMap::new();
    for chunk in requests.chunks(CHUNK) {
        let rows = store.rows::<ShownRow>(READ_OF_REQUESTS, (json!(chunk).to_string(),)).await?;
        all.extend(rows.iter().map(|row| (row.operation_id.clone(), row.apply())));
    }
    Ok(all)
}

/// The merged revokes of a person, under any name, that no check has confirmed.
pub async fn unapplied_revokes(store: &Store, person: &SubjectId) -> Result<Vec<UnappliedRevoke>, StoreError> {
    let mut all = Vec::new();
    for subject in spellings::subjects(store, person).await? {
        for row in store.rows::<ShownRow>(READ_REVOKES_OF_SUBJECT, (&subject,)).await? {
            let operation_id = row.operation_id.to_string();
            let apply = row.apply();
            all.push(UnappliedRevoke { operation_id, target_key: row.target_key, partition: row.partition_key, apply });
        }
    }
    Ok(all)
}

/// The replaced revokes among these requests, unless a later grant has given the access again.
pub async fn undone_revokes(store: &Store, requests: &[&OperationId]) -> Result<Vec<OperationId>, StoreError> {
    let mut all = Vec::new();
    for chunk in requests.chunks(CHUNK) {
        all.extend(store.rows::<OperationId>(READ_UNDONE_REVOKES, (json!(chunk).to_string(),)).await?);
    }
    Ok(all)
}

/// A partition with merged requests that are neither applied nor replaced.
#[derive(Debug, FromRow)]
pub struct Backlog {
    pub partition_key: PartitionKey,
    pending: u64,
    failed: u64,
    not_confirmed: u64,
    pub overdue_revokes: u64,
    pub first_overdue_revoke: Option<OperationId>,
    oldest_age_s: u64,
    /// Seconds since the last merge of such a request, or since the last change of the settings.
    pub quiet_s: u64,
    /// Applied requests whose checks can still fail.
    pub watched: u64,
}

impl Backlog {
    fn empty(partition_key: PartitionKey, quiet_s: u64) -> Self {
        Self {
            partition_key,
            pending: 0,
            failed: 0,
            not_confirmed: 0,
            overdue_revokes: 0,
            first_overdue_revoke: None,
            oldest_age_s: 0,
            quiet_s,
            watched: 0,
        }
    }

    pub fn count(&self) -> u64 {
        self.pending + self.failed + self.not_confirmed
    }

    pub fn view(&self) -> NotApplied {
        let Self { pending, failed, not_confirmed, overdue_revokes, oldest_age_s, .. } = *self;
        NotApplied { pending, failed, not_confirmed, overdue_revokes, oldest_age_s }
    }
}

pub async fn backlogs(store: &Store) -> Result<Vec<Backlog>, StoreError> {
    store.rows(COUNT_OPEN, ()).await
}

/// The backlogs, and an empty one for each other partition with watched rows, or with rows of requests that never merged.
pub async fn backlogs_to_look_at(store: &Store) -> Result<Vec<Backlog>, StoreError> {
    let mut all = backlogs(store).await?;
    let others: BTreeSet<PartitionKey> = store.rows::<PartitionKey>(READ_NEVER_MERGED, ()).await?.into_iter().collect();
    for partition_key in others {
        if all.iter().all(|backlog| backlog.partition_key != partition_key) {
            all.push(Backlog::empty(partition_key, 0));
        }
    }
    watched::add_to(store, &mut all).await?;
    Ok(all)
}

/// A row of `apply_state` that is not final.
#[derive(Debug, FromRow)]
pub struct OpenRow {
    pub operation_id: OperationId,
    pub version: u64,
    pub status: ApplyStatus,
    #[mysql(json)]
    pub expected: Expected,
    check_name: String,
    check_url: Option<String>,
    pub result_sha: Option<String>,
    #[mysql(json)]
    found_checks: Option<Vec<String>>,
    /// `false`: the request has ended without a merge, long ago.
    pub is_merged: bool,
    /// The first commit that has its change. `None`: an operator has declared it merged.
    pub commit_sha: Option<String>,
    pub is_overdue: bool,
}

impl OpenRow {
    pub fn verdict(&self) -> Verdict {
        let verdict = Verdict::new(self.status, self.check_name.clone(), self.check_url.clone(), self.result_sha.clone());
        Verdict { found_checks: self.found_checks.clone(), ..verdict }
    }
}

/// One page of the open rows of a partition, the last merge first.
pub async fn open_rows(store: &Store, partition: &PartitionKey, limit_s: u64, page: u64) -> Result<Vec<OpenRow>, StoreError> {
    store.rows(READ_OPEN, (limit_s, partition, PAGE_ROWS, page * PAGE_ROWS)).await
}

/// A row of `apply_look`.
#[derive(Debug, FromRow)]
pub struct LastLook {
    pub age_s: u64,
    pub pause_s: u64,
    pub progress: String,
}

pub async fn last_look(store: &Store, partition: &PartitionKey) -> Result<Option<LastLook>, StoreError> {
    store.first(READ_LOOK, (partition,)).await
}

/// The commit of the last request that left the same files with the same contents, unless that request was replaced.
pub async fn commit_with_digest(store: &Store, partition: &PartitionKey, digest: &str) -> Result<Option<String>, StoreError> {
    Ok(match store.first::<(ApplyStatus, Option<String>)>(READ_LAST_WITH_DIGEST, (digest, partition)).await? {
        Some((status, commit)) if status != ApplyStatus::Replaced => commit,
        _ => None,
    })
}
