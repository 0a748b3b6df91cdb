//! A batch as the relay and the settlement read it.

use model::access_layout::AccessLayout;
use model::batch_step::BatchStep;
use model::decide::claim::render::Members;
use model::decide::settle::settlement::{BatchState, Overdue};
use model::ids::{BatchId, ClaimToken, OperationId, PartitionKey, branch_name};
use model::moment::Moment;
use model::request::Rename;
use model::rows::FromRow;
use model::secrets::Patterns;
use model::state::{BatchStatus, FailCause};

use crate::error::StoreError;
use crate::read::claim::changes::changes;
use crate::read::settle::objectors::earlier_objectors;
use crate::read::siblings::shares_branch;
use crate::sql::sql;
use crate::store::Store;

/// A batch, the settings of its partition, and the time limit that has passed.
#[derive(Debug, Clone, FromRow)]
pub struct Batch {
    pub id: BatchId,
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
    pub token: ClaimToken,
    pub status: BatchStatus,
    pub version: u64,
    pub created_at: Moment,
    pub fail_code: Option<String>,
    pub fail_cause: Option<FailCause>,
    /// Why it is BLOCKED, or has ended.
    pub code: Option<String>,
    pub message: Option<String>,
    pub mr_iid: Option<u64>,
    pub mr_url: Option<String>,
    pub start_sha: Option<String>,
    pub head_sha: Option<String>,
    /// The last head of the target branch that the batch was found to fit.
    pub fits_sha: Option<String>,
    pub step: BatchStep,
    /// Seconds since the step began.
    pub step_age_s: i64,
    /// As in [`Found`](crate::transactions::settle::note_look::Found).
    pub wait_note: Option<String>,
    /// Who has requested changes in its merge request, when Muster last read that.
    #[mysql(json)]
    pub objectors: Vec<String>,
    /// The same for the earlier batches of its members, and of the requests that they have replaced. It is read only for an active batch.
    #[mysql(json)]
    pub earlier_objectors: Vec<String>,
    pub look_digest: Option<String>,
    /// Seconds since that digest was stored.
    pub look_age_s: Option<i64>,
    /// As in [`BatchState`].
    pub merge_attempt_age_s: Option<i64>,
    pub project: String,
    pub project_id: Option<u64>,
    pub target_branch: String,
    #[mysql(json)]
    pub allowed_prefixes: Vec<String>,
    #[mysql(json)]
    pub layout: AccessLayout,
    #[mysql(json)]
    pub secrets: Patterns,
    pub members: usize,
    /// Template for the text of its commits; `None`: Muster's own text.
    pub message_template: Option<String>,
    /// As in [`Settings`](model::settings::Settings).
    #[mysql(json)]
    pub required_checks: Option<Vec<String>>,
    #[mysql(json)]
    pub labels: Vec<String>,
    #[mysql(json)]
    pub reviewers: Vec<String>,
    #[mysql(json)]
    pub generated_paths: Vec<String>,
    infra_attempts: u64,
    infra_attempts_max: u64,
    unfinished_runs: u64,
    sibling_merged: bool,
    job_retries: u64,
    /// After this many convictions in a row, without a success between them, the pipeline counts as broken.
    pub convictions: u64,
    /// As in [`BatchState`].
    pub is_trial: bool,
    /// As in [`BatchState`].
    pub lone_failures: u64,
    /// Most lines of a failed job that a requester reads.
    pub log_lines: usize,
    /// Number of the limit that has passed; 0: none.
    overdue: usize,
}

impl Batch {
    pub fn branch(&self) -> String {
        branch_name(&self.partition, self.token)
    }

    /// Whether its merge request may be opened, armed or merged.
    pub fn may_proceed(&self) -> bool {
        self.status == BatchStatus::Running && self.fail_code.is_none()
    }

    /// Whether `begin_fail` has stored the cause and `fail` has not yet ended the batch.
    pub fn is_failing(&self) -> bool {
        self.status.is_active() && self.fail_code.is_some()
    }

    /// Whether an operator has unblocked it and nothing has happened since. Its pipeline then runs again before it is judged.
    pub fn is_unblocked(&self) -> bool {
        self.may_proceed() && self.step == BatchStep::Unblocked
    }

    pub fn state(&self) -> BatchState {
        BatchState {
            status: self.status,
            failing: self.fail_code.is_some(),
            infra_attempts: self.infra_attempts,
            infra_attempts_max: self.infra_attempts_max,
            unfinished_runs: self.unfinished_runs,
            sibling_merged: self.sibling_merged,
            overdue: [Overdue::NotStarted, Overdue::NoProgress, Overdue::Total].into_iter().find(|limit| *limit as usize == self.overdue),
            merge_attempt_age_s: self.merge_attempt_age_s,
            members: self.members as u64,
            unblocked: self.is_unblocked(),
            lone_failures: self.lone_failures,
            job_retries: self.job_retries,
            convictions: self.convictions,
            is_trial: self.is_trial,
        }
    }
}

/// [`find`] reads `sibling_merged` separately, because only a batch with an open merge request needs it.
/// It also reads `earlier_objectors` separately.
const READ_BATCH: &str = sql!(
    "/* batch.read_batch */ \
    SELECT b.id, b.partition_key, b.claim_token AS token, b.status, b.fail_code, b.fail_cause, b.code, b.message, \
           b.mr_iid, b.mr_url, b.start_sha, b.head_sha, b.fits_sha, b.step, b.created_at, \
           CASE WHEN b.step IN ({BatchStep::WITHOUT_TIME_LIMITS}) THEN 0 \
                WHEN b.mr_iid IS NULL AND b.runs_since < CURRENT_TIMESTAMP(6) - INTERVAL p.not_started_s SECOND \
                    THEN {Overdue::NotStarted} \
                WHEN b.progress_at < CURRENT_TIMESTAMP(6) - INTERVAL p.no_progress_s SECOND THEN {Overdue::NoProgress} \
                WHEN b.runs_since < CURRENT_TIMESTAMP(6) - INTERVAL p.total_s SECOND \
                    THEN {Overdue::Total} ELSE 0 END AS overdue, b.version, \
           TIMESTAMPDIFF(SECOND, b.progress_at, CURRENT_TIMESTAMP(6)) AS step_age_s, \
           COALESCE(b.objectors, '[]') AS objectors, '[]' AS earlier_objectors, \
           b.wait_note, b.look_digest, TIMESTAMPDIFF(SECOND, b.looked_at, CURRENT_TIMESTAMP(6)) AS look_age_s, \
           TIMESTAMPDIFF(SECOND, b.merge_attempt_at, CURRENT_TIMESTAMP(6)) AS merge_attempt_age_s, FALSE AS sibling_merged, \
           p.project, p.project_id, p.target_branch, p.allowed_prefixes, JSON_ARRAY(p.path_template, p.entry_template) AS layout, \
           p.message_template, COALESCE(p.required_checks, 'null') AS required_checks, p.infra_attempts AS infra_attempts_max, \
           COALESCE(p.labels, '[]') AS labels, COALESCE(p.reviewers, '[]') AS reviewers, \
           COALESCE(p.generated_paths, '[]') AS generated_paths, COALESCE(p.secret_patterns, '{}') AS secrets, \
           p.job_retries, p.convictions, p.outage_since IS NOT NULL AS is_trial, p.log_lines, \
           claimed.members, claimed.infra_attempts, claimed.unfinished_runs, claimed.lone_failures \
    FROM (SELECT COUNT(*) AS members, CAST(COALESCE(MAX(infra_attempts), 0) AS UNSIGNED) AS infra_attempts, \
        CAST(COALESCE(MAX(unfinished_runs), 0) AS UNSIGNED) AS unfinished_runs, \
        CAST(COALESCE(MAX(lone_failures), 0) AS UNSIGNED) AS lone_failures FROM merge_batch_request WHERE batch_id = ?) claimed \
    CROSS JOIN merge_batch b JOIN merge_partition p ON p.partition_key = b.partition_key WHERE b.id = ?"
);

const READ_PROJECT: &str =
    "/* batch.read_project */ SELECT project, project_id, target_branch FROM merge_partition WHERE partition_key = ?";

/// A running batch counts, because the forge may have merged it before Muster knows.
const FIND_MERGE_OF_SIBLING: &str = sql!(
    "/* batch.find_merge_of_sibling */ SELECT 1 FROM merge_partition own STRAIGHT_JOIN merge_batch other FORCE INDEX (idx_status_updated) \
    STRAIGHT_JOIN merge_partition sibling FORCE INDEX (PRIMARY) ON sibling.partition_key = other.partition_key AND ",
    shares_branch!("own"),
    " WHERE own.partition_key = ? AND other.partition_key <> own.partition_key AND other.mr_iid IS NOT NULL \
        AND (other.status = {BatchStatus::Running} \
          OR other.status = {BatchStatus::Succeeded} AND other.updated_at >= (SELECT created_at FROM merge_batch WHERE id = ?)) LIMIT 1"
);

const FIND_BY_TOKEN: &str = "/* batch.find_by_token */ \
    SELECT b.id, p.project_id FROM merge_batch b JOIN merge_partition p ON p.partition_key = b.partition_key WHERE b.claim_token = ?";

const FIND_BY_MERGE_REQUEST: &str = "/* batch.find_by_merge_request */ \
    SELECT b.id FROM merge_partition p JOIN merge_batch b ON b.partition_key = p.partition_key AND b.mr_iid = ? WHERE p.project_id = ?";

const LIST_ACTIVE: &str = sql!(
    "/* batch.list_active */ \
    SELECT id FROM merge_batch FORCE INDEX (idx_status_updated) WHERE status IN ({BatchStatus::Running}, {BatchStatus::Blocked}) \
    ORDER BY updated_at, id"
);

const FIND_RENAMED_MEMBER: &str =
    "/* batch.find_renamed_member */ SELECT 1 FROM merge_batch_member WHERE batch_id = ? AND renames IS NOT NULL LIMIT 1";

const LIST_MEMBERS_NOT_EXPELLED: &str = sql!(
    "/* batch.list_members_not_expelled */ \
    SELECT operation_id, renames FROM merge_batch_member WHERE batch_id = ? AND (outcome IS NULL OR outcome <> {MemberOutcome::Expelled}) \
    ORDER BY position"
);

const LIST_REVOKES_NOT_EXPELLED: &str = sql!(
    "/* batch.list_revokes_not_expelled */ SELECT m.operation_id FROM merge_batch_member m FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = m.operation_id \
    WHERE m.batch_id = ? AND o.action = {Action::Revoke} AND (m.outcome IS NULL OR m.outcome <> {MemberOutcome::Expelled})"
);

const NEXT_DUE_OF_BATCH: &str = "/* batch.next_due_of_batch */ \
    SELECT GREATEST(0, TIMESTAMPDIFF(MICROSECOND, CURRENT_TIMESTAMP(6), due_at)) FROM outbox FORCE INDEX (idx_undelivered) \
    WHERE delivered_at IS NULL AND given_up_at IS NULL AND effect_of = (SELECT partition_key FROM merge_batch WHERE id = ?) AND batch_id = ? \
      AND (leased_until IS NULL OR leased_until <= CURRENT_TIMESTAMP(6)) ORDER BY due_at LIMIT 1";

/// The place where the rounds of a partition are merged: path and number of the project, and the target branch.
pub async fn project(store: &Store, partition: &PartitionKey) -> Result<Option<(String, Option<u64>, String)>, StoreError> {
    store.first(READ_PROJECT, (partition,)).await
}

/// `None`: there is no such batch.
pub async fn find(store: &Store, id: BatchId) -> Result<Option<Batch>, StoreError> {
    let Some(batch) = store.first::<Batch>(READ_BATCH, (id, id)).await? else { return Ok(None) };
    let is_open = batch.status.is_active() && batch.mr_iid.is_some();
    let sibling_merged = is_open && store.first::<i64>(FIND_MERGE_OF_SIBLING, (&batch.partition, id)).await?.is_some();
    let earlier_objectors = if batch.status.is_active() { earlier_objectors(store, id).await? } else { Vec::new() };
    Ok(Some(Batch { sibling_merged, earlier_objectors, ..batch }))
}

pub async fn find_by_token(store: &Store, token: ClaimToken) -> Result<Option<BatchId>, StoreError> {
    Ok(find_with_project(store, token).await?.map(|(id, _)| id))
}

/// The batch, and the forge's number of its project, if that is known.
pub async fn find_with_project(store: &Store, token: ClaimToken) -> Result<Option<(BatchId, Option<u64>)>, StoreError> {
    store.first(FIND_BY_TOKEN, (token,)).await
}

/// Finds a batch by its merge request. A project may have several partitions, but the number belongs to one batch.
pub async fn find_by_merge_request(store: &Store, project_id: u64, iid: u64) -> Result<Option<BatchId>, StoreError> {
    store.first(FIND_BY_MERGE_REQUEST, (iid, project_id)).await
}

/// Every RUNNING and BLOCKED batch, the least recently changed first.
pub async fn active_batches(store: &Store) -> Result<Vec<BatchId>, StoreError> {
    store.rows(LIST_ACTIVE, ()).await
}

/// The change of every member that was not expelled, in their order in the batch.
///
/// # Errors
/// Corruption if the content of a member is missing: an active batch needs all of them.
pub async fn contents(store: &Store, batch: BatchId) -> Result<Members, StoreError> {
    let (all, gone) = read_contents(store, batch).await?;
    match gone {
        None => Ok(all),
        Some(id) => Err(StoreError::corrupt(format!("the content of request {id} in batch {batch} is gone"))),
    }
}

/// As [`contents`], but leaves out missing contents: the contents of a settled batch may have been purged.
pub async fn kept_contents(store: &Store, batch: BatchId) -> Result<Members, StoreError> {
    Ok(read_contents(store, batch).await?.0)
}

/// As [`kept_contents`], but only the revokes.
pub async fn revokes(store: &Store, batch: BatchId) -> Result<Members, StoreError> {
    let ids: Vec<OperationId> = store.rows(LIST_REVOKES_NOT_EXPELLED, (batch,)).await?;
    changes(store, &ids.iter().collect::<Vec<_>>()).await
}

/// The existing contents, and the id of one request without content, if there is one.
async fn read_contents(store: &Store, batch: BatchId) -> Result<(Members, Option<OperationId>), StoreError> {
    let members: Vec<(OperationId, Option<String>)> = store.rows(LIST_MEMBERS_NOT_EXPELLED, (batch,)).await?;
    let ids: Vec<OperationId> = members.iter().map(|(id, _)| id.clone()).collect();
    let mut all = changes(store, &ids.iter().collect::<Vec<_>>()).await?;

    // The commit of the batch has the targets and the paths from before a rename.
    for (id, renames) in &members {
        let Some(renames) = renames else { continue };
        let Some((_, change)) = all.iter_mut().find(|(member, _)| member == id) else { continue };
        for rename in serde_json::from_str::<Vec<Rename>>(renames)?.iter().rev() {
            rename.reversed().apply(change);
        }
    }

    // Both lists have the same order.
    let gone = ids.into_iter().enumerate().find(|(at, id)| all.get(*at).is_none_or(|(read, _)| read != id)).map(|(_, id)| id);
    Ok((all, gone))
}

/// Whether the file of a member has moved since the claim.
pub async fn has_renamed_member(store: &Store, batch: BatchId) -> Result<bool, StoreError> {
    Ok(store.first::<i64>(FIND_RENAMED_MEMBER, (batch,)).await?.is_some())
}

/// Time until the batch's next undelivered effect is due; `None` if it has none.
pub async fn next_due(store: &Store, batch: BatchId) -> Result<Option<std::time::Duration>, StoreError> {
    Ok(store.first::<(u64,)>(NEXT_DUE_OF_BATCH, (batch, batch)).await?.map(|(micros,)| std::time::Duration::from_micros(micros)))
}
