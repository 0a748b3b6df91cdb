//! The targets that the reader of a branch must compare, although no new commit changes their files.

use std::collections::BTreeMap;

use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// Rows that one read of a branch takes.
const DUE_MAX: u32 = 200;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, FromRow)]
pub struct Comparison {
    /// If this request exists, it must end first.
    pub operation_id: OperationId,
    pub partition_key: PartitionKey,
    pub target_key: TargetKey,
    /// The commit whose edit could not be recorded at once.
    pub commit_sha: Option<String>,
    pub author: Option<String>,
}

impl Comparison {
    /// A comparison that no known commit has caused.
    pub fn of(operation_id: OperationId, partition_key: PartitionKey, target_key: TargetKey) -> Self {
        Self { operation_id, partition_key, target_key, commit_sha: None, author: None }
    }
}

/// Nothing ends a FAILED grant by itself, so its failure also makes the comparison due, once.
const LIST_DUE: &str = sql!(
    "/* comparisons.list_due */ SELECT due.operation_id, due.partition_key, due.target_key, due.commit_sha, due.author \
    FROM due_comparison due FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = due.partition_key \
    LEFT JOIN operation awaited FORCE INDEX (PRIMARY) ON awaited.operation_id = due.operation_id \
    WHERE due.operation_id > '' AND settings.project = ? AND settings.target_branch = ? AND settings.closed_at IS NULL \
        AND due.due_at <= COALESCE(CAST(? AS DATETIME(6)), CURRENT_TIMESTAMP(6)) \
        AND (COALESCE(awaited.status, 0) NOT IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}, {OperationStatus::Failed}) \
            OR awaited.status = {OperationStatus::Failed} AND awaited.action = {Action::Grant} AND awaited.updated_at > due.due_at) \
    ORDER BY due.operation_id LIMIT ?"
);

const READ_SUBJECTS: &str = sql!(
    "/* comparisons.read_subjects */ SELECT awaited.operation_id, awaited.subject_id \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN operation awaited FORCE INDEX (PRIMARY) ON awaited.operation_id = asked.operation_id"
);

const FIND_OPEN: &str = "/* comparisons.find_open */ SELECT partition_key, target_key FROM due_comparison WHERE operation_id = ?";

/// The first comparisons of a branch that were due at this time. `None`: now.
pub async fn due(store: &Store, project: &str, branch: &str, at: Option<Moment>) -> Result<Vec<Comparison>, StoreError> {
    store.rows(LIST_DUE, (project, branch, at, DUE_MAX)).await
}

/// The comparisons with this id that are not made yet.
pub async fn open(store: &Store, id: &OperationId) -> Result<Vec<(PartitionKey, TargetKey)>, StoreError> {
    store.rows(FIND_OPEN, (id,)).await
}

/// The persons of the awaited requests. The commit of a comparison has edited only the entry of that person.
pub async fn subjects(store: &Store, comparisons: &[Comparison]) -> Result<BTreeMap<OperationId, SubjectId>, StoreError> {
    let ids: Vec<&OperationId> = comparisons.iter().map(|comparison| &comparison.operation_id).collect();
    Ok(store.rows::<(OperationId, SubjectId)>(READ_SUBJECTS, (serde_json::to_string(&ids)?,)).await?.into_iter().collect())
}
