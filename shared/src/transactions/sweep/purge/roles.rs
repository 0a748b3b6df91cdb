//! Keeps the role of a merged grant whose content is deleted. Other attributes may be personal data, so they go with the content.

use model::access_layout::attributes::attributes;
use model::request::GrantChange;
use serde::Serialize;
use serde_json::json;

use crate::error::StoreError;
use crate::packet::{Statement, in_chunks};
use crate::sql::sql;
use crate::tx::Tx;

/// The lists of accesses read no larger content, either.
const READ_MERGED_GRANTS: &str = sql!(
    "/* purge.read_merged_grants */ SELECT granted.operation_id, granted.subject_id, granted.target_key, operation_content.content \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = asked.operation_id \
    STRAIGHT_JOIN operation_content FORCE INDEX (PRIMARY) ON operation_content.operation_id = granted.operation_id \
    WHERE granted.action = {Action::Grant} AND granted.status = {OperationStatus::Merged} AND LENGTH(operation_content.content) <= 16384"
);

/// Another purge may have kept the role first.
const KEEP_ROLES: &str = sql!(
    "/* purge.keep_roles */ INSERT IGNORE INTO grant_role (operation_id, role) SELECT kept.operation_id, kept.role \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation', role TEXT CHARACTER SET utf8mb4 PATH '$.role')) AS kept"
);

/// The writes that keep the roles of these requests. The caller calls this before it deletes their contents.
pub(in crate::transactions) async fn keep_roles(tx: &mut Tx<'_>, requests: &[impl Serialize + Sync]) -> Result<Vec<Statement>, StoreError> {
    if requests.is_empty() {
        return Ok(Vec::new());
    }
    let mut grants = tx.look_one::<(String, String, String, String)>(READ_MERGED_GRANTS, (json!(requests).to_string(),)).await?;
    grants.sort_unstable();
    let roles = grants.iter().filter_map(|(operation, subject, target, content)| {
        let change: GrantChange = serde_json::from_str(content).ok()?;
        let role = attributes(&change, subject, target)?.remove("role")?;
        Some(json!({ "operation": operation, "role": role.to_string() }))
    });
    Ok(in_chunks(KEEP_ROLES, roles, |rows| (rows,), None))
}
