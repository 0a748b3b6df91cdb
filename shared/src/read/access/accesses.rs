//! Accesses that are in force, and their states.

use std::collections::BTreeMap;

use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::rows::FromRow;
use model::state::{AccessStatus, Action, OperationStatus};
use serde_json::json;

use crate::access::in_force;
use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

const RELATIONSHIPS_A_READ: usize = 1_000;

/// An access as it was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccessState {
    pub status: AccessStatus,
    pub version: u64,
}

/// An ACTIVE access.
#[derive(Debug, Clone, FromRow)]
pub struct Access {
    #[mysql(rename = "subject_id")]
    pub subject: SubjectId,
    #[mysql(rename = "target_key")]
    pub target: TargetKey,
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
}

/// Number of ACTIVE accesses, and the hour by the database's clock.
const COUNT_ACTIVE: &str = sql!(
    "/* accesses.count_active */ \
    SELECT COUNT(*), CAST(FLOOR(UNIX_TIMESTAMP(CURRENT_TIMESTAMP) / 3600) AS UNSIGNED) FROM binding FORCE INDEX (idx_status_expires) \
    WHERE status = {AccessStatus::Active}"
);

const LIST_ACTIVE: &str = sql!(
    "/* accesses.list_active */ SELECT b.subject_id, b.target_key, o.partition_key FROM ( \
        SELECT subject_id, target_key, status, granted_by_operation_id FROM binding FORCE INDEX (idx_status_expires) \
        WHERE status = {AccessStatus::Active} ORDER BY expires_at, subject_id, target_key LIMIT ? OFFSET ?) AS b \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = b.granted_by_operation_id WHERE ",
    in_force!("b", "o")
);

/// Accesses of one person that have not ended, each with its last request.
const LIST_UNENDED_OF_SUBJECT: &str = sql!(
    "/* accesses.list_unended_of_subject */ \
    SELECT b.subject_id, b.target_key, o.partition_key, o.operation_id, o.action, o.status, o.version, \
        o.withdraw_requested_at IS NOT NULL AS withdraw_requested FROM binding b FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = b.operation_id \
    WHERE b.subject_id = ? AND b.status NOT IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) ORDER BY b.target_key"
);

const READ_NEWER_REVOKE: &str = sql!(
    "/* accesses.read_newer_revoke */ SELECT b.version \
    FROM binding b FORCE INDEX (PRIMARY) STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = b.operation_id \
    WHERE b.subject_id = ? AND b.target_key = ? AND b.status = {AccessStatus::Closed} AND o.action = {Action::Revoke} \
        AND o.operation_id > ?"
);

const READ_NEWER_OFFBOARD: &str = sql!(
    "/* accesses.read_newer_offboard */ \
    SELECT 1 FROM binding b FORCE INDEX (PRIMARY) STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = b.operation_id \
    WHERE b.subject_id = ? AND b.target_key = ? AND o.action = {Action::Revoke} AND o.is_offboard = 1 AND o.operation_id > ?"
);

const READ_ACCESSES: &str = sql!(
    "/* accesses.read_accesses */ \
    SELECT b.subject_id, b.target_key, b.status, b.version \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', \
        target_key {NAME} PATH '$.target')) AS j \
    STRAIGHT_JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = j.subject_id AND b.target_key = j.target_key"
);

/// States of accesses, by subject and target.
pub type AccessStates = BTreeMap<(SubjectId, TargetKey), AccessState>;

/// The states of those accesses that exist.
pub async fn states(store: &Store, wanted: impl Iterator<Item = (&SubjectId, &TargetKey)>) -> Result<AccessStates, StoreError> {
    let wanted: Vec<_> = wanted.map(|(subject, target)| json!({ "subject": subject, "target": target })).collect();
    let mut found = AccessStates::new();
    for chunk in wanted.chunks(RELATIONSHIPS_A_READ) {
        let rows = store.rows::<(SubjectId, TargetKey, AccessStatus, u64)>(READ_ACCESSES, (json!(chunk).to_string(),)).await?;
        found.extend(rows.into_iter().map(|(subject, target, status, version)| ((subject, target), AccessState { status, version })));
    }
    Ok(found)
}

/// A part of all accesses. Each hour another part is returned, until all accesses have been returned.
#[derive(Debug)]
pub struct Sample {
    pub accesses: Vec<Access>,
    /// Number of all accesses.
    pub count: u64,
    /// The hour by the database's clock.
    pub hour: u64,
}

/// At most `limit` accesses.
pub async fn some(store: &Store, limit: u64) -> Result<Sample, StoreError> {
    let (count, hour) = store.first::<(u64, u64)>(COUNT_ACTIVE, ()).await?.unwrap_or_default();
    let skip = hour % count.div_ceil(limit).max(1) * limit;
    Ok(Sample { accesses: store.rows(LIST_ACTIVE, (limit, skip)).await?, count, hour })
}

/// An access that has not ended, with its last request.
#[derive(Debug, Clone, FromRow)]
pub struct Unended {
    #[mysql(rename = "subject_id")]
    pub subject: SubjectId,
    #[mysql(rename = "target_key")]
    pub target: TargetKey,
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
    #[mysql(rename = "operation_id")]
    pub operation: OperationId,
    pub action: Action,
    pub status: OperationStatus,
    pub version: u64,
    pub withdraw_requested: bool,
}

/// The accesses of a person that have not ended, under all names and spellings.
pub async fn unended(store: &Store, subject: &SubjectId) -> Result<Vec<Unended>, StoreError> {
    let mut all = Vec::new();
    for spelled in crate::read::spellings::subjects(store, subject).await? {
        all.extend(store.rows::<Unended>(LIST_UNENDED_OF_SUBJECT, (&spelled,)).await?);
    }
    Ok(all)
}

/// The version of the access, if a revoke that was admitted after this request has ended it.
pub async fn revoked_since(
    store: &Store,
    subject: &SubjectId,
    target: &TargetKey,
    request: &OperationId,
) -> Result<Option<u64>, StoreError> {
    store.first(READ_NEWER_REVOKE, (subject, target, request)).await
}

/// Whether an offboard has asked for the end of the access after this request.
pub async fn is_offboarded_since(
    store: &Store,
    subject: &SubjectId,
    target: &TargetKey,
    request: &OperationId,
) -> Result<bool, StoreError> {
    Ok(store.first::<(i64,)>(READ_NEWER_OFFBOARD, (subject, target, request)).await?.is_some())
}
