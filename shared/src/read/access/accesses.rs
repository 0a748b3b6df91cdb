//! Accesses that are in force, with the files that their grants wrote.

use std::collections::BTreeMap;

use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::request::{GrantChange, OFFBOARD_REASON};
use model::state::{AccessStatus, Action, OperationStatus};
use mysql_async::prelude::FromRow;
use serde_json::json;

use crate::access::{has_open_grant, in_force};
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
    #[mysql(rename = "operation_id")]
    pub granted_by: OperationId,
    #[mysql(rename = "content", json)]
    pub granted: GrantChange,
}

/// Number of ACTIVE accesses, and the hour by the database's clock.
const COUNT_ACTIVE: &str = sql!(
    "/* accesses.count_active */ \
    SELECT COUNT(*), CAST(FLOOR(UNIX_TIMESTAMP(CURRENT_TIMESTAMP) / 3600) AS UNSIGNED) FROM binding FORCE INDEX (idx_status_expires) \
    WHERE status = {AccessStatus::Active}"
);

const LIST_ACTIVE: &str = sql!(
    "/* accesses.list_active */ SELECT b.subject_id, b.target_key, o.partition_key, o.operation_id, c.content FROM ( \
        SELECT subject_id, target_key, status, granted_by_operation_id FROM binding FORCE INDEX (idx_status_expires) \
        WHERE status = {AccessStatus::Active} ORDER BY expires_at, subject_id, target_key LIMIT ? OFFSET ?) AS b \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = b.granted_by_operation_id \
    STRAIGHT_JOIN operation_content c FORCE INDEX (PRIMARY) ON c.operation_id = o.operation_id WHERE ",
    in_force!("b", "o")
);

/// Accesses of these targets after the given one, by target and subject.
const LIST_ACTIVE_OF_TARGETS: &str = sql!(
    "/* accesses.list_active_of_targets */ SELECT binding.subject_id, binding.target_key, granted.partition_key, granted.operation_id, \
        content.content \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$')) AS asked \
    STRAIGHT_JOIN binding FORCE INDEX (idx_target_status) \
        ON binding.target_key = asked.target_key AND binding.status = {AccessStatus::Active} \
    STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = binding.granted_by_operation_id \
    STRAIGHT_JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = granted.operation_id \
    WHERE ",
    in_force!("binding", "granted"),
    " AND (binding.target_key > ? OR (binding.target_key = ? AND binding.subject_id > ?)) \
    ORDER BY binding.target_key, binding.subject_id LIMIT ?"
);

/// Accesses of one person that have not ended, each with its last request.
const LIST_UNENDED_OF_SUBJECT: &str = sql!(
    "/* accesses.list_unended_of_subject */ \
    SELECT b.subject_id, b.target_key, o.partition_key, o.operation_id, o.action, o.status, o.version FROM binding b FORCE INDEX (PRIMARY) \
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
    WHERE b.subject_id = ? AND b.target_key = ? AND o.action = {Action::Revoke} AND o.reason LIKE ? AND o.operation_id > ?"
);

const READ_STILL_ACTIVE: &str = sql!(
    "/* accesses.read_still_active */ SELECT 1 FROM binding FORCE INDEX (PRIMARY) \
    WHERE subject_id = ? AND target_key = ? AND status = {AccessStatus::Active} AND granted_by_operation_id = ? \
      AND NOT ",
    has_open_grant!("binding")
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

/// At most `limit` accesses of these targets, by target and subject, after the given access.
pub async fn of_targets(store: &Store, targets: &[TargetKey], after: Option<&Access>, limit: usize) -> Result<Vec<Access>, StoreError> {
    let (target, subject) = after.map_or(("", ""), |access| (access.target.as_str(), access.subject.as_str()));
    store.rows(LIST_ACTIVE_OF_TARGETS, (json!(targets).to_string(), target, target, subject, limit)).await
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
    Ok(store.first::<(i64,)>(READ_NEWER_OFFBOARD, (subject, target, format!("{OFFBOARD_REASON}%"), request)).await?.is_some())
}

/// Whether the access is still in force as it was read. A revoke or a change shows in the access before its file is changed.
pub async fn is_active_still(store: &Store, access: &Access) -> Result<bool, StoreError> {
    Ok(store.first::<i64>(READ_STILL_ACTIVE, (&access.subject, &access.target, &access.granted_by)).await?.is_some())
}
