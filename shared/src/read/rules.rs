//! The stored rules of the partitions.

use model::ids::{OperationId, PartitionKey, TargetKey};
use model::moment::Moment;
use model::rules::Clearance;
use model::rules::stored::RuleSet;
use mysql_async::Deserialized;
use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// The columns of a [`RuleSet`], from the table `rule_set`.
macro_rules! rule_set_columns {
    () => {
        concat!(
            "rule_set.partition_key, rule_set.commit_sha, rule_set.blob_id, rule_set.problem, rule_set.version, \
         rule_set.content, rule_set.targets, rule_set.targets_source, rule_set.confirmed_at, \
         TIMESTAMPDIFF(SECOND, rule_set.confirmed_at, CURRENT_TIMESTAMP(6)) AS unconfirmed_s"
        )
    };
}
pub(crate) use rule_set_columns;

pub(crate) const READ_RULE_SETS: &str =
    concat!("/* rules.read_all */ SELECT ", rule_set_columns!(), " FROM rule_set ORDER BY partition_key");

const READ_CLEARANCES: &str = sql!(
    "/* rules.read_clearances */ \
    SELECT request.operation_id, request.clearance \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = j.operation_id WHERE request.clearance IS NOT NULL"
);

const READ_RENAMED_GRANTS: &str = sql!(
    "/* rules.read_renamed_grants */ SELECT request.operation_id, request.first_target, request.target_key, request.clearance, \
        request.created_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    WHERE request.first_target <> request.target_key"
);

/// A grant that was admitted for an earlier name of its target.
pub struct RenamedGrant {
    pub operation: OperationId,
    pub first_target: TargetKey,
    pub target: TargetKey,
    /// `None`: it has needed no rule.
    pub clearance: Option<Clearance>,
    pub sent_at: Moment,
}

/// One for each partition with rules.
pub async fn rule_sets(store: &Store) -> Result<Vec<RuleSet>, StoreError> {
    store.rows(READ_RULE_SETS, ()).await
}

/// `None`: the partition has no rules.
pub async fn rule_set_of(store: &Store, partition: &PartitionKey) -> Result<Option<RuleSet>, StoreError> {
    Ok(rule_sets(store).await?.into_iter().find(|set| set.partition == *partition))
}

/// The clearances of those requests that a rule has allowed.
pub async fn clearances(store: &Store, operations: &[&OperationId]) -> Result<Vec<(OperationId, Clearance)>, StoreError> {
    let rows = store.rows(READ_CLEARANCES, (json!(operations).to_string(),)).await?;
    Ok(rows.into_iter().map(|(operation, Deserialized(clearance))| (operation, clearance)).collect())
}

/// Those of these grants whose target was renamed after their admission.
pub async fn renamed_grants(store: &Store, grants: &[&OperationId]) -> Result<Vec<RenamedGrant>, StoreError> {
    let rows = store.rows(READ_RENAMED_GRANTS, (json!(grants).to_string(),)).await?;
    let grant = |(operation, first_target, target, clearance, sent_at): (_, _, _, Option<Deserialized<Clearance>>, _)| {
        let clearance = clearance.map(|Deserialized(clearance)| clearance);
        RenamedGrant { operation, first_target, target, clearance, sent_at }
    };
    Ok(rows.into_iter().map(grant).collect())
}
