//! Batches and their members.

use api::batches::{BatchAnswer, Member};
use api::lists::Listed;
use api::named::Named;
use model::codes;
use model::columns::by_code;
use model::ids::{BatchId, OperationId, PartitionKey, SubjectId, TargetKey};
use model::rules::rights::About;
use model::state::{ALREADY_APPLIED, Action, BatchStatus, FailCause, MemberOutcome, OperationStatus, Trigger};
use serde::Deserialize;

use crate::error::StoreError;
use crate::read::view::{Page, from_json, from_optional_json};
use crate::sql::sql;
use crate::store::Store;

/// The database has numbers where the answer has names.
#[derive(Deserialize)]
struct StoredBatch {
    #[serde(deserialize_with = "by_code")]
    status: BatchStatus,
    #[serde(deserialize_with = "by_code")]
    trigger: Trigger,
    #[serde(deserialize_with = "by_code")]
    fail_cause: Option<FailCause>,
    #[serde(flatten)]
    rest: BatchAnswer,
}

/// One claim of a request.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct MemberView {
    pub operation_id: OperationId,
    /// Its place in the round.
    pub position: u64,
    /// How this claim ended; `None` while the batch is active.
    #[serde(deserialize_with = "by_code")]
    pub outcome: Option<MemberOutcome>,
    pub evidence: Option<String>,
    /// State of the request now; it may be in a later batch.
    #[serde(deserialize_with = "by_code")]
    pub status: OperationStatus,
    /// That of its present state.
    pub code: Option<String>,
    #[serde(deserialize_with = "by_code")]
    pub action: Action,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    pub requested_by: String,
}

impl MemberView {
    pub fn has_own_evidence(&self, batch: &BatchAnswer) -> bool {
        match (self.outcome, batch.fail_cause.as_ref().and_then(|cause| cause.known())) {
            (None | Some(MemberOutcome::Withdrawn), _) => false,
            (Some(MemberOutcome::Merged), _) => self.code.as_deref() == Some(ALREADY_APPLIED),
            (Some(MemberOutcome::Expelled), _) | (Some(_), None) => true,
            (Some(_), Some(cause)) => cause == FailCause::Content && batch.member_count > 1,
        }
    }

    pub fn about<'r>(&'r self, batch: &'r BatchAnswer) -> About<'r> {
        About::sent(&batch.partition, &self.target_key, &self.subject_id, &self.requested_by)
    }
}

/// `$rows` chooses rows of `merge_batch`; `$order` keeps their order after the join.
macro_rules! select_batches {
    ($name:literal, $rows:literal, $order:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT JSON_OBJECT('batch_id', CAST(b.id AS CHAR), 'partition', b.partition_key, 'status', b.status, \
                'trigger', b.trigger_kind, 'requested_by', b.requested_by, \
                'branch', CONCAT('muster/', b.partition_key, '/', LOWER(HEX(b.claim_token))), 'step', b.step, \
                'start_sha', b.start_sha, 'head_sha', b.head_sha, 'merge_sha', b.merge_sha, \
                'fail_code', b.fail_code, 'fail_cause', b.fail_cause, 'code', b.code, 'message', b.message, \
                'created_at', DATE_FORMAT(b.created_at, {RFC_3339}), \
                'updated_at', DATE_FORMAT(b.updated_at, {RFC_3339}), \
                'progress_at', DATE_FORMAT(b.progress_at, {RFC_3339}), \
                'settled_at', DATE_FORMAT(b.settled_at, {RFC_3339}), 'settled_by', b.settled_by, \
                'late_merged_at', DATE_FORMAT(b.late_merged_at, {RFC_3339}), \
                'member_count', COALESCE((SELECT m.position + 1 FROM merge_batch_member m FORCE INDEX (idx_position) \
                    WHERE m.batch_id = b.id ORDER BY m.batch_id DESC, m.position DESC LIMIT 1), 0)), \
            CASE WHEN b.mr_iid IS NOT NULL THEN JSON_OBJECT('iid', CAST(b.mr_iid AS CHAR), 'url', b.mr_url) END \
            FROM (SELECT * FROM merge_batch ",
            $rows,
            ") b ",
            $order
        )
    };
}

const READ_BATCH: &str = select_batches!("batches.read", "WHERE id = ?", "");

const LIST_OF_ALL: &str = select_batches!("batches.list_of_all", "WHERE id < ? ORDER BY id DESC LIMIT ?", "ORDER BY b.id DESC");

/// Few batches are RUNNING and most are SUCCEEDED. The optimizer has statistics about this, and reads by the index of the status or in the
/// order of ids.
const LIST_OF_STATUS: &str =
    select_batches!("batches.list_of_status", "WHERE status = ? AND id < ? ORDER BY id DESC LIMIT ?", "ORDER BY b.id DESC");

/// Within a partition the gate orders the creation of batches, so their times have the order of their ids.
const LIST_OF_PARTITION: &str = select_batches!(
    "batches.list_of_partition",
    "FORCE INDEX (idx_partition_created) WHERE partition_key = ? AND (? IS NULL OR status = ?) AND id < ? \
     ORDER BY created_at DESC, id DESC LIMIT ?",
    "ORDER BY b.created_at DESC, b.id DESC"
);

const LIST_MEMBERS: &str = "/* batches.list_members */ \
    SELECT JSON_OBJECT('operation_id', m.operation_id, 'position', m.position, 'outcome', m.outcome, 'evidence', m.evidence, \
        'status', o.status, 'code', o.code, 'action', o.action, 'subject_id', o.subject_id, 'target_key', o.target_key, \
        'requested_by', o.requested_by) \
    FROM merge_batch_member m JOIN operation o ON o.operation_id = m.operation_id \
    WHERE m.batch_id = ? ORDER BY m.position, m.operation_id";

type Columns = (String, Option<String>);

pub async fn batch(store: &Store, id: BatchId) -> Result<Option<BatchAnswer>, StoreError> {
    store.first::<Columns>(READ_BATCH, (id,)).await?.map(view_from).transpose()
}

/// A page of batches, newest first.
pub async fn batches(
    store: &Store,
    partition: Option<&PartitionKey>,
    status: Option<BatchStatus>,
    page: &Page<BatchId>,
) -> Result<Listed<BatchAnswer>, StoreError> {
    let before = page.after.unwrap_or(BatchId(u64::MAX));
    let limit = page.limit + 1;
    let rows: Vec<Columns> = match (partition, status) {
        (Some(partition), status) => store.rows(LIST_OF_PARTITION, (partition, status, status, before, limit)).await?,
        (None, Some(status)) => store.rows(LIST_OF_STATUS, (status, before, limit)).await?,
        (None, None) => store.rows(LIST_OF_ALL, (before, limit)).await?,
    };
    let items = rows.into_iter().map(view_from).collect::<Result<Vec<_>, _>>()?;
    Ok(Listed::cut(items, page.limit, |one| one.batch_id.clone()))
}

/// The members of a batch in their order.
pub async fn members(store: &Store, id: BatchId) -> Result<Vec<MemberView>, StoreError> {
    let rows = store.rows::<(String,)>(LIST_MEMBERS, (id,)).await?;
    rows.into_iter().map(|(member,)| from_json("batches.list_members", &member)).collect()
}

fn view_from((batch, merge_request): Columns) -> Result<BatchAnswer, StoreError> {
    let stored: StoredBatch = from_json("batches.read", &batch)?;
    Ok(BatchAnswer {
        status: stored.status.into(),
        trigger: stored.trigger.into(),
        fail_cause: stored.fail_cause.map(Named::Known),
        explanation: codes::sentence(stored.rest.cause()).map(str::to_owned),
        merge_request: from_optional_json("batches.read", merge_request)?,
        ..stored.rest
    })
}

impl From<MemberView> for Member {
    fn from(view: MemberView) -> Self {
        Self {
            operation_id: view.operation_id.to_string(),
            position: view.position,
            outcome: view.outcome.map(Named::Known),
            evidence: view.evidence,
            has_own_evidence: false,
            status: view.status.into(),
            action: view.action.into(),
            subject_id: view.subject_id.to_string(),
            target_key: view.target_key.to_string(),
            summary: Vec::new(),
            is_rollback: false,
        }
    }
}
