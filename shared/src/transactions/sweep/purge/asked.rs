//! Keeps the harmless values of a change that has not landed, when its content is deleted. All other values go with the content.

use model::request::Change;
use model::secrets::Patterns;
use model::state::Action;
use serde_json::json;

use crate::error::StoreError;
use crate::packet::{Statement, in_chunks};
use crate::read::values::{AskedKey, LISTED_MAX};
use crate::sql::sql;
use crate::tx::Tx;

/// The history has the values of a merged change. A change with only whole files has none.
const READ_UNMERGED_CHANGES: &str = sql!(
    "/* purge.read_unmerged_changes */ SELECT request.operation_id, content.content, settings.secret_patterns \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id \
    STRAIGHT_JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = request.operation_id \
    LEFT JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = request.partition_key \
    WHERE request.action = {Action::Change} AND request.status <> {OperationStatus::Merged} AND LOCATE('\"edits\":', content.content) > 0"
);

/// Another purge may have kept them first.
const KEEP_ASKED_VALUES: &str = sql!(
    "/* purge.keep_asked_values */ INSERT IGNORE INTO asked_value (operation_id, asked) SELECT kept.operation_id, kept.asked \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation', asked MEDIUMTEXT CHARACTER SET utf8mb4 PATH '$.asked')) AS kept"
);

/// The writes that keep the values of these requests. The caller calls this before it deletes their contents.
pub(super) async fn keep_values(tx: &mut Tx<'_>, requests: &[String]) -> Result<Vec<Statement>, StoreError> {
    if requests.is_empty() {
        return Ok(Vec::new());
    }
    let mut changes = tx.look_one::<(String, String, Option<String>)>(READ_UNMERGED_CHANGES, (json!(requests).to_string(),)).await?;
    changes.sort_unstable();

    let rows = changes.iter().filter_map(|(operation, content, patterns)| {
        let change = Change::from_stored(Action::Change, content).ok()?;
        let patterns: Option<Patterns> = patterns.as_deref().map(serde_json::from_str).transpose().ok()?;
        let patterns = patterns.as_ref().unwrap_or(Patterns::NONE);

        let listed = AskedKey::all_of(&change, patterns).into_iter().take(LISTED_MAX);
        let keys: Vec<AskedKey> = listed.filter_map(|key| key.harmless(patterns)).collect();
        keys.iter().any(AskedKey::has_value).then(|| json!({ "operation": operation, "asked": json!(keys).to_string() }))
    });
    Ok(in_chunks(KEEP_ASKED_VALUES, rows, |rows| (rows,), None))
}
