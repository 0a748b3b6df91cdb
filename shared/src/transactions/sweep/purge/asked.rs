//! Keeps the title of a change whose content is deleted: whether it is a rollback, and its harmless values if it has not landed.

use model::request::Change;
use model::secrets::Patterns;
use model::state::Action;
use serde_json::json;

use crate::error::StoreError;
use crate::packet::{Statement, in_chunks};
use crate::read::values::{AskedKey, LISTED_MAX, PurgedChange};
use crate::sql::sql;
use crate::tx::Tx;

/// Only a rollback has `written_in`. A change with only whole files has no values.
const READ_CHANGES: &str = sql!(
    "/* purge.read_changes */ SELECT request.operation_id, request.status = {OperationStatus::Merged}, content.content, settings.secret_patterns \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id \
    STRAIGHT_JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = request.operation_id \
    LEFT JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = request.partition_key \
    WHERE request.action = {Action::Change} \
        AND LOCATE(IF(request.status = {OperationStatus::Merged}, '\"written_in\":', '\"edits\":'), content.content) > 0"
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
    let mut changes = tx.look_one::<(String, bool, String, Option<String>)>(READ_CHANGES, (json!(requests).to_string(),)).await?;
    changes.sort_unstable();

    let rows = changes.iter().filter_map(|(operation, is_merged, content, patterns)| {
        let change = Change::from_stored(Action::Change, content).ok()?;
        let patterns: Option<Patterns> = patterns.as_deref().map(serde_json::from_str).transpose().ok()?;
        let patterns = patterns.as_ref().unwrap_or(Patterns::NONE);

        let asked = if *is_merged { Vec::new() } else { AskedKey::all_of(&change, patterns) };
        let keys = asked.into_iter().take(LISTED_MAX).filter_map(|key| key.harmless(patterns)).collect();
        let kept = PurgedChange { keys, is_rollback: change.is_rollback() };
        let says_something = kept.is_rollback || kept.keys.iter().any(AskedKey::has_value);
        says_something.then(|| json!({ "operation": operation, "asked": json!(kept).to_string() }))
    });
    Ok(in_chunks(KEEP_ASKED_VALUES, rows, |rows| (rows,), None))
}
