//! Requests that have expired or wait to be closed, for the sweep.

use model::decide::claim::outage::NextReturn;
use model::ids::{BatchId, OperationId, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::{Earlier, GrantChange};
use model::rows::FromRow;

use crate::error::StoreError;
use crate::read::sweep::returns;
use crate::sql::sql;
use crate::store::Store;

const LIST_EXPIRED_WAITING: &str = "/* expiry.list_expired_waiting */ \
    SELECT operation_id FROM merge_batch_request FORCE INDEX (idx_batch) \
    WHERE batch_id IS NULL AND expires_at <= CURRENT_TIMESTAMP(6) ORDER BY id LIMIT ? OFFSET ?";

const LIST_EXPIRED_BINDINGS: &str = sql!(
    "/* expiry.list_expired_bindings */ \
    SELECT subject_id, target_key, granted_by_operation_id, version, expiry_rejections FROM binding FORCE INDEX (idx_status_expires) \
    WHERE status = {AccessStatus::Active} AND expires_at <= CURRENT_TIMESTAMP(6) \
    ORDER BY expires_at, subject_id, target_key LIMIT ? OFFSET ?"
);

/// No row: the access has changed. No content: its grant was never merged.
const READ_EXPIRED_GRANT: &str = sql!(
    "/* expiry.read_expired_grant */ SELECT content.content, granted.withdraw_requested_at IS NOT NULL, binding.expiry_rejections, \
        CURRENT_TIMESTAMP(6) \
    FROM binding FORCE INDEX (PRIMARY) \
    LEFT JOIN operation granted FORCE INDEX (PRIMARY) \
        ON granted.operation_id = binding.granted_by_operation_id AND granted.status = {OperationStatus::Merged} \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = granted.operation_id \
    WHERE binding.subject_id = ? AND binding.target_key = ? AND binding.version = ?"
);

/// After so many rejected attempts to restore the earlier state, the whole access is revoked.
const RESTORES_MAX: u64 = 2;

const LIST_FAILED_WITHDRAWN: &str = sql!(
    "/* expiry.list_failed_withdrawn */ SELECT operation_id, batch_id FROM operation FORCE INDEX (idx_status_operation) \
    WHERE status = {OperationStatus::Failed} AND withdraw_requested_at IS NOT NULL ORDER BY operation_id LIMIT ? OFFSET ?"
);

/// A revoke is due one minute after its first failure. After each further failure the delay doubles, up to six hours. A commit in the
/// files of its target makes it due at once.
///
/// So does the first pipeline that passes after its failure, because the CI may have been repaired. But if a pipeline has also passed
/// between its last two failures, the revoke itself is bad.
const LIST_FAILED_REVOKES: &str = sql!(
    "/* expiry.list_failed_revokes */ \
    SELECT o.operation_id, o.version, o.code, r.retries, GREATEST(0, TIMESTAMPDIFF(SECOND, o.created_at, CURRENT_TIMESTAMP(6))) AS age_s \
    FROM operation o FORCE INDEX (idx_status_operation) \
    STRAIGHT_JOIN merge_batch_request r FORCE INDEX (uk_operation_id) ON r.operation_id = o.operation_id \
    STRAIGHT_JOIN merge_partition p FORCE INDEX (PRIMARY) ON p.partition_key = o.partition_key \
    LEFT JOIN merge_batch last_failure FORCE INDEX (PRIMARY) ON last_failure.id = o.batch_id \
    WHERE o.status = {OperationStatus::Failed} AND o.action = {Action::Revoke} AND o.withdraw_requested_at IS NULL \
        AND p.closed_at IS NULL AND (o.updated_at + INTERVAL LEAST(POW(2, LEAST(r.retries, 9)), 360) MINUTE <= CURRENT_TIMESTAMP(6) \
            OR o.updated_at < (SELECT MAX(edited.due_at) FROM due_comparison edited WHERE edited.operation_id = o.operation_id) \
            OR o.code = 'round_died' \
            OR o.code = 'pipeline_failed' \
                AND EXISTS (SELECT 1 FROM merge_batch passed FORCE INDEX (idx_partition_created) \
                    WHERE passed.partition_key = o.partition_key AND passed.has_passed = 1 AND passed.created_at > last_failure.created_at) \
                AND NOT EXISTS (SELECT 1 FROM merge_batch between_failures FORCE INDEX (idx_partition_created) \
                    WHERE between_failures.partition_key = o.partition_key AND between_failures.has_passed = 1 \
                        AND between_failures.created_at < last_failure.created_at AND between_failures.created_at > ( \
                            SELECT MAX(failure.created_at) FROM merge_batch_member earlier FORCE INDEX (idx_operation) \
                            STRAIGHT_JOIN merge_batch failure FORCE INDEX (PRIMARY) ON failure.id = earlier.batch_id \
                            WHERE earlier.operation_id = o.operation_id AND earlier.batch_id < last_failure.id \
                                AND earlier.outcome = {MemberOutcome::Failed}))) \
    ORDER BY o.operation_id LIMIT ? OFFSET ?"
);

/// A page of `limit` rows after the `skip` rows that earlier pages of this pass left unchanged: handled rows are no longer in the list.
#[derive(Debug, Clone, Copy)]
pub struct Page {
    pub limit: u32,
    pub skip: u32,
}

/// An access that has expired and is still ACTIVE.
#[derive(Debug, Clone, FromRow)]
pub struct ExpiredAccess {
    #[mysql(rename = "subject_id")]
    pub subject: SubjectId,
    #[mysql(rename = "target_key")]
    pub target: TargetKey,
    #[mysql(rename = "granted_by_operation_id")]
    pub granted_by: Option<String>,
    pub version: u64,
    /// Requests for this end that have not landed.
    pub expiry_rejections: u64,
}

impl ExpiredAccess {
    /// One key for each version of the access, so that two sweeps admit only one revoke.
    pub fn idempotency_key(&self) -> String {
        format!("expire:{}:{}", self.granted_by.as_deref().unwrap_or("none"), self.version)
    }
}

/// Grants that expired before a round claimed them.
pub async fn expired_waiting(store: &Store, page: Page) -> Result<Vec<OperationId>, StoreError> {
    store.rows(LIST_EXPIRED_WAITING, (page.limit, page.skip)).await
}

pub async fn expired_accesses(store: &Store, page: Page) -> Result<Vec<ExpiredAccess>, StoreError> {
    store.rows(LIST_EXPIRED_BINDINGS, (page.limit, page.skip)).await
}

/// The failures of an access's return in the pipeline.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FailedAttempts {
    /// Also those together with other requests, and in trials.
    pub batches: u64,
    pub since_first_s: u64,
    /// The pipeline of its partition fails for everybody, so the return may not get a batch.
    pub has_outage: bool,
}

/// What must happen to an expired access.
#[must_use]
#[derive(Debug, PartialEq, Eq)]
pub enum AtEnd {
    /// It returns to this state: its grant was temporary, or was withdrawn too late.
    Return(Box<Earlier>, FailedAttempts),
    /// Its return has failed, and the next attempt is not due yet.
    Wait,
    /// It has no earlier state.
    Revoke,
    /// Its return was rejected too often, so the whole access ends.
    GiveUpReturn,
    /// The pipeline fails its return. The revoke goes first, and then the earlier state is granted.
    ReturnAfterRevoke,
    /// It has changed since it was listed, so it may have another end now.
    Changed,
}

pub async fn at_end(store: &Store, access: &ExpiredAccess) -> Result<AtEnd, StoreError> {
    let as_listed = (&access.subject, &access.target, access.version);
    let row = store.first::<(Option<String>, bool, u64, Moment)>(READ_EXPIRED_GRANT, as_listed).await?;
    let Some((content, is_withdrawn, failures, now)) = row else { return Ok(AtEnd::Changed) };
    let Some(content) = content else { return Ok(AtEnd::Revoke) };
    let granted: GrantChange =
        serde_json::from_str(&content).map_err(|why| StoreError::corrupt(format!("the content of a grant: {why}")))?;
    let Some(earlier) = granted.restored_at(now).filter(|_| granted.is_temporary || is_withdrawn) else { return Ok(AtEnd::Revoke) };
    if failures >= RESTORES_MAX {
        return Ok(AtEnd::GiveUpReturn);
    }

    let (attempts, next) = returns::attempts(store, access).await?;
    Ok(match next {
        NextReturn::Now => AtEnd::Return(Box::new(earlier), attempts),
        NextReturn::Later => AtEnd::Wait,
        NextReturn::AfterRevoke => AtEnd::ReturnAfterRevoke,
    })
}

/// A revoke that a pipeline or a person stopped: the access still exists.
#[derive(Debug, Clone, FromRow)]
pub struct FailedRevoke {
    #[mysql(rename = "operation_id")]
    pub operation: OperationId,
    pub version: u64,
    pub code: Option<String>,
    /// Number of automatic retries.
    pub retries: u64,
    /// Seconds since the request.
    pub age_s: u64,
}

/// FAILED revokes that are due for a retry.
pub async fn failed_revokes(store: &Store, page: Page) -> Result<Vec<FailedRevoke>, StoreError> {
    store.rows(LIST_FAILED_REVOKES, (page.limit, page.skip)).await
}

/// FAILED requests that their requester wants to withdraw, with the batch that carried them.
pub async fn failed_withdrawn(store: &Store, page: Page) -> Result<Vec<(OperationId, Option<BatchId>)>, StoreError> {
    store.rows(LIST_FAILED_WITHDRAWN, (page.limit, page.skip)).await
}
