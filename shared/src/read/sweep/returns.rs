//! Returns to an earlier role that the pipeline has failed.

use model::decide::claim::outage::{FailedReturns, NextReturn};
use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::{Earlier, GrantChange};
use model::rows::FromRow;
use model::state::{ALREADY_APPLIED, OperationStatus};

use crate::error::StoreError;
use crate::read::sweep::expiry::{ExpiredAccess, FailedAttempts, Page};
use crate::sql::sql;
use crate::store::Store;

/// The failed batches of the requests that Muster has sent since the access got its present grant, the oldest first.
/// The early end of a temporary role has a requester, and does not count.
const LIST_FAILED_BATCHES: &str = sql!(
    "/* returns.list_failed_batches */ \
    SELECT batch.partition_key, batch.created_at, membership.outcome = {MemberOutcome::Failed} AS is_conviction, \
        GREATEST(0, TIMESTAMPDIFF(SECOND, batch.settled_at, CURRENT_TIMESTAMP(6))) AS age_s \
    FROM operation request FORCE INDEX (idx_subject_target) \
    STRAIGHT_JOIN merge_batch_member membership FORCE INDEX (idx_operation) ON membership.operation_id = request.operation_id \
    STRAIGHT_JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = membership.batch_id \
    WHERE request.subject_id = ? AND request.target_key = ? AND request.operation_id > ? AND request.requested_by = 'muster:expiry' \
        AND request.requester IS NULL AND request.action = {Action::Grant} AND batch.status = {BatchStatus::Failed} \
        AND batch.code IN ('pipeline_failed', 'failed_alone', 'pipeline_fails_everybody') \
    ORDER BY batch.id"
);

const FIND_OUTAGE: &str = "/* returns.find_outage */ SELECT 1 FROM target FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = target.partition_key \
    WHERE target.target_key = ? AND settings.outage_since IS NOT NULL";

const FIND_NEXT_PASS: &str = "/* returns.find_next_pass */ SELECT created_at FROM merge_batch FORCE INDEX (idx_partition_created) \
    WHERE partition_key = ? AND created_at > ? AND has_passed = 1 ORDER BY created_at LIMIT 1";

/// The revokes that have ended. `content` is that of the temporary grant, unless another request has changed the access since.
const LIST_DUE_RETURNS: &str = sql!(
    "/* returns.list_due_returns */ \
    SELECT due.operation_id, request.subject_id, request.target_key, request.status, request.code, binding.version, content.content, \
        CURRENT_TIMESTAMP(6) AS now \
    FROM due_return due STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = due.operation_id \
    LEFT JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = request.subject_id AND binding.target_key = request.target_key \
        AND binding.operation_id = due.operation_id \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = binding.granted_by_operation_id \
    WHERE request.settled_at IS NOT NULL ORDER BY due.operation_id LIMIT ? OFFSET ?"
);

#[derive(FromRow)]
struct FailedBatch {
    partition_key: PartitionKey,
    created_at: Moment,
    /// The return has failed alone.
    is_conviction: bool,
    age_s: u64,
}

pub(super) async fn attempts(store: &Store, access: &ExpiredAccess) -> Result<(FailedAttempts, NextReturn), StoreError> {
    let failed: Vec<FailedBatch> = store.rows(LIST_FAILED_BATCHES, (&access.subject, &access.target, &access.granted_by)).await?;
    let attempts = FailedAttempts {
        batches: failed.len() as u64,
        since_first_s: failed.first().map_or(0, |batch| batch.age_s),
        has_outage: store.first::<i64>(FIND_OUTAGE, (&access.target,)).await?.is_some(),
    };

    let convictions: Vec<&FailedBatch> = failed.iter().filter(|batch| batch.is_conviction).collect();
    let Some((first, last)) = convictions.first().zip(convictions.last()) else { return Ok((attempts, NextReturn::Now)) };
    let next_pass = store.first::<Moment>(FIND_NEXT_PASS, (&last.partition_key, first.created_at)).await?;

    let returns = FailedReturns {
        count: convictions.len() as u64,
        since_first_s: first.age_s,
        since_last_s: last.age_s,
        passed_between: next_pass.is_some_and(|at| at < last.created_at),
        passed_since: next_pass.is_some_and(|at| at > last.created_at),
    };
    Ok((attempts, returns.next()))
}

/// A revoke that has replaced the return of a role, and has ended.
#[derive(Debug, Clone, FromRow)]
pub struct DueReturn {
    #[mysql(rename = "operation_id")]
    pub revoke: OperationId,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    status: OperationStatus,
    code: Option<String>,
    /// Of the access. `None`: it has a newer request.
    pub version: Option<u64>,
    content: Option<String>,
    now: Moment,
}

impl DueReturn {
    /// The state to grant. `None`: the revoke has not removed the entry, the access has a newer request, or the earlier state has ended.
    pub fn earlier(&self) -> Result<Option<Earlier>, StoreError> {
        let was_removed_by_hand = self.code.as_deref() == Some(ALREADY_APPLIED);
        if self.status != OperationStatus::Merged || was_removed_by_hand {
            return Ok(None);
        }
        let Some(content) = &self.content else { return Ok(None) };

        let granted: GrantChange =
            serde_json::from_str(content).map_err(|why| StoreError::corrupt(format!("the content of a grant: {why}")))?;
        Ok(granted.earlier_at(self.now).cloned())
    }
}

pub async fn due_returns(store: &Store, page: Page) -> Result<Vec<DueReturn>, StoreError> {
    store.rows(LIST_DUE_RETURNS, (page.limit, page.skip)).await
}
