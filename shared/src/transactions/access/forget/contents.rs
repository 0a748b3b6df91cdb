//! Finds the contents with the name that belong to requests for other persons. If the request has ended, its content is deleted, as the
//! purge would do later. Otherwise the content stays, because an access in force needs it for its revoke, and because Git contains the same
//! text. The answer names the requests of these contents.

use model::decide::operate::forgotten::Forgotten;
use model::ids::OperationId;
use model::rows::FromRow;
use serde_json::json;

use super::rows::Rewrites;
use super::tables::next_window;
use crate::error::StoreError;
use crate::sql::sql;
use crate::transactions::sweep::purge::roles::keep_roles;
use crate::transactions::sweep::purge::{DELETE_CONTENTS, DELETE_KEPT_ROWS, DELETE_PATHS};
use crate::tx::Tx;

/// Few rows at a time, because one content can have 1 MB.
const WINDOW_OF_CONTENTS: &str = "/* forget.window_of_contents */ \
    SELECT MAX(operation_id) FROM (SELECT operation_id FROM operation_content FORCE INDEX (PRIMARY) \
        WHERE operation_id > ? ORDER BY operation_id LIMIT 200) AS w";

/// The condition of `has_ended` is that of the purge, without its 30 days.
const FIND_CONTENTS: &str = sql!(
    "/* forget.find_contents */ SELECT c.operation_id, c.content, r.id AS waiting_row, \
        (SELECT COUNT(*) FROM request_path p WHERE p.operation_id = c.operation_id) AS paths, \
        COALESCE(((o.status = {OperationStatus::Merged} \
            AND (o.action = {Action::Change} OR b.status IN ({AccessStatus::Rejected}, {AccessStatus::Closed}) \
                OR (b.operation_id <> o.operation_id AND NOT b.granted_by_operation_id <=> o.operation_id))) \
                OR o.status IN ({OperationStatus::Rejected}, {OperationStatus::Withdrawn}, {OperationStatus::Closed})) \
            AND NOT EXISTS (SELECT 1 FROM place_mark mark WHERE mark.operation_id = o.operation_id AND mark.may_return = 1) \
            AND COALESCE(o.batch_id, 0) NOT IN (SELECT x.batch_id FROM outbox x FORCE INDEX (idx_due) \
                WHERE x.delivered_at IS NULL AND x.given_up_at IS NULL AND x.kind <> 'publish' AND x.batch_id IS NOT NULL), 0) AS has_ended \
    FROM operation_content c FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation o FORCE INDEX (PRIMARY) ON o.operation_id = c.operation_id \
    LEFT JOIN binding b FORCE INDEX (PRIMARY) ON b.subject_id = o.subject_id AND b.target_key = o.target_key \
    LEFT JOIN merge_batch_request r FORCE INDEX (uk_operation_id) ON r.operation_id = c.operation_id AND r.batch_id IS NOT NULL \
    WHERE c.operation_id > ? AND c.operation_id <= ? \
      AND (c.content COLLATE utf8mb4_unicode_ci LIKE ? OR c.content COLLATE utf8mb4_unicode_ci LIKE ? OR c.content COLLATE utf8mb4_unicode_ci LIKE ?) \
    ORDER BY c.operation_id"
);

#[derive(FromRow)]
struct ContentRow {
    operation_id: OperationId,
    content: String,
    waiting_row: Option<u64>,
    /// Number of its rows in `request_path`.
    paths: u64,
    has_ended: bool,
}

pub(super) async fn find(tx: &mut Tx<'_>, person: &Forgotten, after: Option<&str>) -> Result<Rewrites, StoreError> {
    let after = after.unwrap_or_default();
    let Some(last) = next_window(tx, WINDOW_OF_CONTENTS, after).await? else { return Ok(Rewrites::default()) };
    let [first, second, third] = person.patterns();
    let rows = tx.look_one::<ContentRow>(FIND_CONTENTS, (after, &last, first, second, third)).await?;
    let mut ended = Vec::new();
    let mut waiting = Vec::new();
    let mut found = Rewrites { after: Some(last), ..Rewrites::default() };
    for row in rows.into_iter().filter(|row| person.is_in(&row.content)) {
        if row.has_ended {
            found.tally.count("request_path", (0..row.paths).map(|number| format!("{} {number}", row.operation_id)));
            ended.push(row.operation_id);
            waiting.extend(row.waiting_row);
        } else {
            found.kept.push(row.operation_id);
        }
    }
    if ended.is_empty() {
        return Ok(found);
    }
    waiting.sort_unstable();
    found.tally.count("operation_content", &ended);
    found.tally.count("merge_batch_request", &waiting);
    let roles = keep_roles(tx, &ended).await?;
    let ended = json!(ended).to_string();
    found.writes.push((DELETE_KEPT_ROWS, (json!(waiting).to_string(),).into()));
    found.writes.extend([DELETE_CONTENTS, DELETE_PATHS].map(|sql| (sql, (&ended,).into())));
    found.writes.extend(roles);
    Ok(found)
}
