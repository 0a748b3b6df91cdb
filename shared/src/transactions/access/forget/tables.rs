//! Tables with columns that may contain the name. One window of keys at a time, the rows are found by their text. Each row has its own
//! write.

use model::decide::operate::forgotten::Forgotten;
use mysql_async::{Params, Row, Value};

use super::rows::Rewrites;
use crate::error::StoreError;
use crate::packet::guarded;
use crate::sql::sql;
use crate::tx::Tx;

/// The kind of text in a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    /// One person's name.
    Id,
    Text,
    Json,
    /// JSON with values of a file. It becomes NULL, because a rollback must not write the pseudonym into the file.
    Values,
}

use Column::{Id, Json, Text, Values};

/// A table and its statements. `find` returns the columns and then the rest of `rewrite`'s parameters: its key, and the version if it has one.
pub(super) struct Table {
    pub name: &'static str,
    columns: &'static [Column],
    /// A value before every key.
    first: &'static str,
    window: &'static str,
    find: &'static str,
    rewrite: &'static str,
}

/// The last key of the next window; NULL: there is no row after the given key.
#[rustfmt::skip]
macro_rules! window_of {
    ($table:literal, $key:literal) => {
        concat!(
            "/* forget.window_of_", $table, " */ SELECT CAST(MAX(", $key, ") AS CHAR) ",
            "FROM (SELECT ", $key, " FROM ", $table, " FORCE INDEX (PRIMARY) WHERE ", $key, " > ? ORDER BY ", $key, " LIMIT 2000) AS w"
        )
    };
}

/// The same for keys that are numbers without large gaps.
#[rustfmt::skip]
macro_rules! numbers_of {
    ($table:literal, $key:literal, $count:literal) => {
        concat!(
            "/* forget.window_of_", $table, " */ ",
            "SELECT CAST(MIN(", $key, ") + ", $count, " AS CHAR) FROM ", $table, " WHERE ", $key, " > ?"
        )
    };
}

/// The rows of a window whose columns match one of three patterns. `$key` bounds the window, and `$keys` identify a row for its write.
#[rustfmt::skip]
macro_rules! rows_of {
    ($table:literal, $columns:literal, $keys:literal, $key:literal) => {
        concat!(
            "/* forget.rows_of_", $table, " */ ",
            "SELECT ", $columns, ", ", $keys, " FROM ", $table, " FORCE INDEX (PRIMARY) ",
            "WHERE ", $key, " > ? AND ", $key, " <= ? ",
            "AND (CONVERT(CONCAT_WS(' ', ", $columns, ") USING utf8mb4) COLLATE utf8mb4_unicode_ci LIKE ? ",
              "OR CONVERT(CONCAT_WS(' ', ", $columns, ") USING utf8mb4) COLLATE utf8mb4_unicode_ci LIKE ? ",
              "OR CONVERT(CONCAT_WS(' ', ", $columns, ") USING utf8mb4) COLLATE utf8mb4_unicode_ci LIKE ?) ",
            "ORDER BY ", $key
        )
    };
}

const REWRITE_PARTITION: &str = sql!(
    "/* forget.rewrite_partition */ \
    UPDATE merge_partition SET pause_by = ?, pause_reason = ?, pause_checksum = {PAUSE_CHECKSUM}, version = version + 1 \
    WHERE partition_key = ? AND version = ?"
);

pub(super) const TABLES: [Table; 17] = [
    Table {
        name: "operation",
        columns: &[Id, Id, Text, Text, Id, Text, Json],
        first: "",
        window: window_of!("operation", "operation_id"),
        find: rows_of!(
            "operation",
            "subject_id, requested_by, approval_ref, message, requester, reason, clearance",
            "operation_id, version",
            "operation_id"
        ),
        // If an idempotency key of the request still has this requester, a new person with the same name made the request after the keys
        // were done. The requester then stays.
        rewrite: "/* forget.rewrite_operation */ \
            UPDATE operation SET subject_id = ?, requested_by = IF(EXISTS (SELECT 1 FROM idempotency_record i WHERE i.principal = requested_by \
                    AND i.operation_id = operation.operation_id), requested_by, ?), approval_ref = ?, message = ?, \
                requester = ?, reason = LEFT(?, 1000), clearance = ?, version = version + 1 \
            WHERE operation_id = ? AND version = ?",
    },
    Table {
        name: "merge_batch_request",
        columns: &[Id],
        first: "0",
        window: numbers_of!("merge_batch_request", "id", "2000"),
        find: rows_of!("merge_batch_request", "requested_by", "id, version", "id"),
        rewrite: "/* forget.rewrite_waiting_row */ \
            UPDATE merge_batch_request SET requested_by = ?, version = version + 1 WHERE id = ? AND version = ?",
    },
    Table {
        name: "place_mark",
        columns: &[Text, Json, Values, Values],
        first: "",
        window: window_of!("place_mark", "operation_id"),
        find: rows_of!("place_mark", "path, places, old_values, new_values", "operation_id, path", "operation_id"),
        rewrite: "/* forget.rewrite_mark */ \
            UPDATE place_mark SET path = ?, places = ?, old_values = ?, new_values = ?, version = version + 1 WHERE operation_id = ? AND path = ?",
    },
    Table {
        name: "value_change",
        columns: &[Text, Text, Json, Values, Values, Text, Text],
        first: "-1",
        window: numbers_of!("value_change", "batch_id", "200"),
        find: rows_of!(
            "value_change",
            "path, key_name, place, old_value, new_value, author, first_path",
            "batch_id, operation_id, number",
            "batch_id"
        ),
        rewrite: "/* forget.rewrite_value */ \
            UPDATE value_change SET path = ?, key_name = ?, place = ?, old_value = ?, new_value = ?, author = ?, first_path = ? \
            WHERE batch_id = ? AND operation_id = ? AND number = ?",
    },
    Table {
        name: "file_move",
        columns: &[Text, Text, Text],
        first: "0",
        window: numbers_of!("file_move", "id", "2000"),
        find: rows_of!("file_move", "author, old_path, new_path", "id", "id"),
        rewrite: "/* forget.rewrite_move */ \
            UPDATE file_move SET author = LEFT(?, 255), old_path = ?, new_path = ?, version = version + 1 WHERE id = ?",
    },
    Table {
        name: "merge_batch_member",
        columns: &[Text, Json],
        first: "0",
        window: numbers_of!("merge_batch_member", "batch_id", "20"),
        find: rows_of!("merge_batch_member", "evidence, renames", "batch_id, operation_id", "batch_id"),
        rewrite: "/* forget.rewrite_member */ \
            UPDATE merge_batch_member SET evidence = ?, renames = ? WHERE batch_id = ? AND operation_id = ?",
    },
    Table {
        name: "merge_batch",
        columns: &[Id, Text, Text, Json, Text, Json],
        first: "0",
        window: numbers_of!("merge_batch", "id", "2000"),
        find: rows_of!("merge_batch", "requested_by, settled_by, message, failed_job, wait_note, objectors", "id, version", "id"),
        rewrite: "/* forget.rewrite_batch */ \
            UPDATE merge_batch SET requested_by = ?, settled_by = ?, message = ?, failed_job = ?, wait_note = ?, objectors = ?, \
                version = version + 1 \
            WHERE id = ? AND version = ?",
    },
    Table {
        name: "merge_partition",
        columns: &[Id, Text],
        first: "",
        window: window_of!("merge_partition", "partition_key"),
        find: rows_of!("merge_partition", "pause_by, pause_reason", "partition_key, version", "partition_key"),
        rewrite: REWRITE_PARTITION,
    },
    Table {
        name: "binding_history",
        columns: &[Id, Id],
        first: "0",
        window: numbers_of!("binding_history", "id", "2000"),
        find: rows_of!("binding_history", "subject_id, actor", "id", "id"),
        rewrite: "/* forget.rewrite_history */ UPDATE binding_history SET subject_id = ?, actor = ? WHERE id = ?",
    },
    Table {
        name: "apply_state",
        columns: &[Json, Text, Text, Json, Json],
        first: "",
        window: window_of!("apply_state", "operation_id"),
        find: rows_of!("apply_state", "expected, check_name, check_url, found_checks, watched", "operation_id, version", "operation_id"),
        rewrite: "/* forget.rewrite_apply_state */ \
            UPDATE apply_state SET expected = ?, check_name = LEFT(?, 1024), check_url = LEFT(?, 1024), found_checks = ?, watched = ?, \
                version = version + 1 \
            WHERE operation_id = ? AND version = ?",
    },
    Table {
        name: "asked_value",
        columns: &[Json],
        first: "",
        window: window_of!("asked_value", "operation_id"),
        find: rows_of!("asked_value", "asked", "operation_id", "operation_id"),
        rewrite: "/* forget.rewrite_asked_value */ UPDATE asked_value SET asked = ? WHERE operation_id = ?",
    },
    Table {
        name: "grant_role",
        columns: &[Json],
        first: "",
        window: window_of!("grant_role", "operation_id"),
        find: rows_of!("grant_role", "role", "operation_id", "operation_id"),
        rewrite: "/* forget.rewrite_role */ UPDATE grant_role SET role = ? WHERE operation_id = ?",
    },
    Table {
        name: "review",
        columns: &[Id, Id, Text],
        first: "",
        window: window_of!("review", "review_id"),
        find: rows_of!("review", "folded_subject, reviewer, comment", "review_id", "review_id"),
        rewrite: "/* forget.rewrite_review */ UPDATE review SET folded_subject = ?, reviewer = ?, comment = LEFT(?, 1000) WHERE review_id = ?",
    },
    Table {
        name: "due_comparison",
        columns: &[Text, Json],
        first: "",
        window: window_of!("due_comparison", "operation_id"),
        find: rows_of!("due_comparison", "author, edit_role", "operation_id, partition_key, target_key", "operation_id"),
        rewrite: "/* forget.rewrite_comparison */ UPDATE due_comparison SET author = LEFT(?, 255), edit_role = ?, version = version + 1 \
            WHERE operation_id = ? AND partition_key = ? AND target_key = ?",
    },
    Table {
        name: "hand_edit",
        columns: &[Text],
        first: "",
        window: window_of!("hand_edit", "operation_id"),
        find: rows_of!("hand_edit", "author", "operation_id", "operation_id"),
        rewrite: "/* forget.rewrite_edit */ UPDATE hand_edit SET author = LEFT(?, 255), version = version + 1 WHERE operation_id = ?",
    },
    Table {
        name: "outbox",
        columns: &[Json, Text],
        first: "",
        window: window_of!("outbox", "dedup_key"),
        find: rows_of!("outbox", "payload, last_error", "dedup_key, version", "dedup_key"),
        rewrite: "/* forget.rewrite_effect */ \
            UPDATE outbox SET payload = ?, last_error = ?, version = version + 1 WHERE dedup_key = ? AND version = ?",
    },
    Table {
        name: "audit_record",
        columns: &[Id, Id, Text, Json, Json],
        first: "",
        window: window_of!("audit_record", "dedup_key"),
        find: rows_of!("audit_record", "actor, person, reason, before_state, after_state", "dedup_key", "dedup_key"),
        rewrite: "/* forget.rewrite_record */ \
            UPDATE audit_record SET actor = ?, person = ?, reason = LEFT(?, 1024), before_state = ?, after_state = ? WHERE dedup_key = ?",
    },
];

/// The last key of the next window; `None`: there is no row after the key `after`.
pub(super) async fn next_window(tx: &mut Tx<'_>, sql: &'static str, after: &str) -> Result<Option<String>, StoreError> {
    Ok(tx.look_one::<Option<String>>(sql, (after,)).await?.pop().flatten())
}

pub(super) async fn find(tx: &mut Tx<'_>, person: &Forgotten, table: &Table, after: Option<&str>) -> Result<Rewrites, StoreError> {
    let after = after.unwrap_or(table.first);
    let Some(last) = next_window(tx, table.window, after).await? else { return Ok(Rewrites::default()) };
    let [first, second, third] = person.patterns();
    let rows = tx.look_one::<Row>(table.find, (after, &last, first, second, third)).await?;
    let mut found = Rewrites { after: Some(last), ..Rewrites::default() };
    for row in rows {
        let names: Vec<String> = row.columns_ref().iter().map(|column| column.name_str().into_owned()).collect();
        let values = row.unwrap();
        let old_key = key(table, &names, &values);
        let Some(values) = rewritten(person, table, values) else { continue };
        found.tally.count(table.name, [old_key]);
        // A path in the key can get the pseudonym. A linked name then finds the row under this new key.
        found.tally.remember(table.name, key(table, &names, &values));
        found.writes.extend(guarded(table.rewrite, Params::Positional(values)));
    }
    Ok(found)
}

/// The primary key of a row of [`Table::find`]. If the row has a column twice, the first one is that which gets the pseudonym.
fn key(table: &Table, names: &[String], values: &[Value]) -> String {
    let columns = names[table.columns.len()..].iter().filter(|name| *name != "version");
    let texts = columns.filter_map(|column| names.iter().position(|name| name == column)).map(|index| match &values[index] {
        Value::Bytes(text) => String::from_utf8_lossy(text).into_owned(),
        number => number.as_sql(false),
    });
    texts.collect::<Vec<_>>().join(" ")
}

/// The row's values with the pseudonym; `None`: no column holds the name.
fn rewritten(person: &Forgotten, table: &Table, mut values: Vec<Value>) -> Option<Vec<Value>> {
    let mut is_changed = false;
    for (column, value) in table.columns.iter().zip(&mut values) {
        let Value::Bytes(bytes) = value else { continue };
        let text = String::from_utf8_lossy(bytes);
        let replaced = match column {
            Id => person.id(&text).map(Value::from),
            Text => person.text(&text).map(Value::from),
            Json => person.json(&text).map(Value::from),
            Values => person.is_in(&text).then_some(Value::NULL),
        };
        if let Some(replaced) = replaced {
            *value = replaced;
            is_changed = true;
        }
    }
    is_changed.then_some(values)
}
