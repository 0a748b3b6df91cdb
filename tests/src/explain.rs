//! MySQL's plan for a statement, in a short form: each table with its access method, its index and the used parts of the index.
//!
//! A placeholder gets a value by the text before it: `operation_id = ?` gets an operation of the world.

use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use serde_json::{Map, Value, json};

use crate::catalog::Cast;

/// The first form of EXPLAIN's JSON, independent of the server's default, and the isolation level of our transactions.
pub const SESSION: &str = "SET SESSION explain_json_format_version = 1, transaction_isolation = 'READ-COMMITTED', time_zone = '+00:00'";
/// Start of a list of rows; its columns describe the rows.
const ROWS: &str = "JSON_TABLE(";
/// Rows in a list: as many as in a chunk, so that the optimizer does not expect a single row.
const LIST_ROWS: usize = 100;

/// One table of a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Access {
    pub table: String,
    /// The name in EXPLAIN: `const`, `eq_ref`, `ref`, `range`, `index`, `ALL`; `derived` for the result of a subquery.
    pub way: String,
    /// `idx_waiting_rank(partition_key, batch_id)`
    pub index: Option<String>,
}

/// A plan: its tables in their order, and its other steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub accesses: Vec<Access>,
    /// `filesort`, `temporary table`, or a message instead of a plan.
    pub notes: Vec<String>,
}

impl Plan {
    /// One line for each table and for each other step.
    pub fn lines(&self) -> Vec<String> {
        let accesses = self.accesses.iter().map(|one| match &one.index {
            Some(index) => format!("{} {} {index}", one.table, one.way),
            None => format!("{} {}", one.table, one.way),
        });
        accesses.chain(self.notes.iter().cloned()).collect()
    }
}

/// The server's plan for the statement, with values for its placeholders.
///
/// # Panics
/// When no value is known for a placeholder, or the server refuses the statement.
pub async fn explain(session: &mut Conn, sql: &str, cast: &Cast) -> Plan {
    let filled = fill(sql, &Sample::of(session, cast).await);
    let text: Option<String> =
        session.query_first(format!("EXPLAIN FORMAT=JSON {filled}")).await.unwrap_or_else(|why| panic!("{why}\n{filled}"));
    let tree: Value = serde_json::from_str(&text.expect("EXPLAIN answers one row")).expect("EXPLAIN answers JSON");
    let mut plan = Plan { accesses: Vec::new(), notes: Vec::new() };
    walk(&tree, &mut plan);
    plan
}

/// Number of rows that the server reads for the statement, with values for its placeholders.
///
/// # Panics
/// As [`explain`].
pub async fn rows_read(session: &mut Conn, sql: &str, cast: &Cast) -> u64 {
    let filled = fill(sql, &Sample::of(session, cast).await);
    let (rows, result) = counted(session, &filled).await;
    result.unwrap_or_else(|why| panic!("{why}\n{filled}"));
    rows
}

/// The rows that each statement reads for a first page of ten, so from the start of its range. Writes are rolled back.
///
/// # Panics
/// As [`explain`].
pub async fn rows_of_first_pages(session: &mut Conn, statements: &[&str], cast: &Cast) -> Vec<u64> {
    const OUT_OF_RANGE: u16 = 1690;
    let sample = Sample { is_first_page: true, ..Sample::of(session, cast).await };
    let mut counts = Vec::new();
    for sql in statements {
        let filled = fill(sql, &sample);
        session.query_drop("BEGIN").await.expect("the session works");
        let (rows, result) = counted(session, &filled).await;
        // The sample values do not meet each guard and each constraint.
        if let Err(why) = result {
            let is_guard = matches!(&why, mysql_async::Error::Server(server) if server.code == OUT_OF_RANGE);
            assert!(is_guard || !sql.contains("*/ SELECT"), "{why}\n{filled}");
        }
        session.query_drop("ROLLBACK").await.expect("the session works");
        counts.push(rows);
    }
    counts
}

/// `FLUSH STATUS` would also set back the counters of other tests.
async fn counted(session: &mut Conn, sql: &str) -> (u64, mysql_async::Result<()>) {
    let before = read_so_far(session).await;
    let result = session.query_drop(sql).await;
    (read_so_far(session).await - before, result)
}

async fn read_so_far(session: &mut Conn) -> u64 {
    let counters: Vec<(String, u64)> = session.query("SHOW SESSION STATUS LIKE 'Handler_read%'").await.expect("the counters can be read");
    counters.into_iter().map(|(_, count)| count).sum()
}

fn walk(node: &Value, plan: &mut Plan) {
    match node {
        Value::Object(object) => {
            for (flag, note) in [("using_filesort", "filesort"), ("using_temporary_table", "temporary table")] {
                if object.get(flag) == Some(&Value::Bool(true)) && !plan.notes.iter().any(|one| one == note) {
                    plan.notes.push(note.to_owned());
                }
            }
            if let Some(Value::String(message)) = object.get("message") {
                // Both mean that an index has answered MIN or MAX. For an empty table, the server can give either message.
                plan.notes.push(message.replace("No matching min/max row", "Select tables optimized away"));
            }
            if let Some(Value::Object(table)) = object.get("table") {
                plan.accesses.extend(access(table));
            }
            object.values().for_each(|child| walk(child, plan));
        }
        Value::Array(list) => list.iter().for_each(|child| walk(child, plan)),
        _ => {}
    }
}

/// `None` for the table of an INSERT, and for a list of rows in the statement.
fn access(table: &Map<String, Value>) -> Option<Access> {
    let text = |key: &str| table.get(key).and_then(Value::as_str).map(str::to_owned);
    if table.contains_key("insert") || table.get("table_function").is_some() || text("access_type").is_none() {
        return None;
    }
    let parts = table.get("used_key_parts").and_then(Value::as_array);
    let parts: Vec<&str> = parts.into_iter().flatten().filter_map(Value::as_str).collect();
    let way = if table.contains_key("materialized_from_subquery") { "derived".to_owned() } else { text("access_type")? };
    let index = text("key").map(|key| if parts.is_empty() { key } else { format!("{key}({})", parts.join(", ")) });
    Some(Access { table: text("table_name")?, way, index })
}

/// Values for the placeholders.
struct Sample<'c> {
    cast: &'c Cast,
    /// First id in `merge_batch_request`.
    row: u64,
    /// First id in `binding_history`.
    entry: u64,
    /// Ranges begin before all rows.
    is_first_page: bool,
}

impl<'c> Sample<'c> {
    /// Each table has its own counter for ids, which continues after an earlier test. So the first id must be read for each table.
    async fn of(session: &mut Conn, cast: &'c Cast) -> Self {
        let sql = "SELECT (SELECT MIN(id) FROM merge_batch_request), (SELECT MIN(id) FROM binding_history)";
        let (row, entry): (u64, u64) = session.query_first(sql).await.expect("the rows can be read").expect("one row");
        Self { cast, row, entry, is_first_page: false }
    }

    /// An id of the table that the text names last.
    fn id_of_last_table(&self, before: &str) -> u64 {
        let ids = [("merge_batch_request ", self.row), ("binding_history ", self.entry), ("merge_batch ", self.cast.batch.0)];
        ids.into_iter().max_by_key(|(table, _)| before.rfind(table)).map_or(self.row, |(_, id)| id)
    }
}

/// The statement with a literal instead of each placeholder.
fn fill(sql: &str, sample: &Sample<'_>) -> String {
    let mut filled = String::new();
    let mut rest = sql;
    while let Some((before, after)) = rest.split_once('?') {
        filled.push_str(before);
        let value = value_at(&filled, after, sample);
        filled.push_str(&value);
        rest = after;
    }
    filled + rest
}

fn value_at(before: &str, after: &str, sample: &Sample<'_>) -> String {
    let before = before.trim_end();
    if before.ends_with(ROWS) {
        let row = list_row(after, sample.cast);
        return format!("'{}'", Value::Array(vec![row; LIST_ROWS]));
    }
    // A first page has none of the optional filters.
    if sample.is_first_page && after.starts_with(" IS NULL OR") {
        return "NULL".to_owned();
    }
    // The compared column: the word before the operator, or before a list with IN.
    let list = before.rfind(" IN (").filter(|at| !before[*at..].contains(')'));
    let compared = list.map_or(before, |at| &before[..at]).trim_end_matches(['=', '<', '>', ' ']);
    let compared = compared.strip_suffix(" LIKE").unwrap_or(compared);
    let word = compared.rsplit(|c: char| !c.is_ascii_alphanumeric() && c != '_').next().unwrap_or_default();
    let is_compared = compared.len() < before.len() || matches!(word, "LIMIT" | "OFFSET" | "INTERVAL");
    if sample.is_first_page
        && let Some(value) = of_first_page(word, before)
    {
        return value.to_owned();
    }
    match literal(word, before, sample) {
        Some(literal) if is_compared => literal,
        // A value that is stored or passed to a function does not affect the plan.
        _ => "'1'".to_owned(),
    }
}

/// The limit of a small page, or a bound that each row meets.
fn of_first_page(word: &str, before: &str) -> Option<&'static str> {
    let (lowest, highest) = match word {
        "LIMIT" => return Some("10"),
        "id" | "batch_id" => ("0", "9999999999"),
        _ if matches!(word, "at" | "ended") || word.ends_with("_at") => ("'1970-01-01'", "'2999-01-01'"),
        _ => ("''", "'~'"),
    };
    match before.rsplit(' ').next()? {
        ">" | ">=" => Some(lowest),
        // The caller chooses the size of a range with two ends.
        "<" | "<=" if before.contains(&format!("{word} > {lowest}")) => Some(lowest),
        "<" | "<=" => Some(highest),
        _ => None,
    }
}

/// A value for a column, or for another place of a placeholder.
fn literal(word: &str, before: &str, sample: &Sample<'_>) -> Option<String> {
    let cast = sample.cast;
    Some(match word {
        "LIMIT" => "100".to_owned(),
        "OFFSET" => "0".to_owned(),
        "INTERVAL" => "60".to_owned(),
        "operation_id" => format!("'{}'", cast.member),
        "batch_id" | "suspect_of" => cast.batch.0.to_string(),
        "partition_key" | "effect_of" => "'default'".to_owned(),
        "target_key" => "'db'".to_owned(),
        "subject_id" => format!("'{}'", cast.subject("alice")),
        "row_key" => "'target:old-1'".to_owned(),
        "counter_key" => "'old-1'".to_owned(),
        "status" | "version" | "slot" | "value" | "sequence" | "mr_iid" | "project_id" => "1".to_owned(),
        "id" => sample.id_of_last_table(before).to_string(),
        // Values of the history: its first batch, its first request.
        "claim_token" | "lease_token" => "UNHEX(LPAD('1', 32, '0'))".to_owned(),
        "requested_by" | "principal" => "'somebody'".to_owned(),
        "request_key" => "'old-0'".to_owned(),
        "dedup_key" if before.contains("audit_record") => "'admit:01880000-0000-7000-8000-000000000000'".to_owned(),
        "dedup_key" => "'publish:01880000-0000-7000-8000-000000000000:3'".to_owned(),
        "created_at" | "updated_at" | "delivered_at" | "expires_at" | "rank_at" | "settled_at" | "recorded_at" | "ended"
        | "counted_until" | "due_at" | "last_look_at" | "at" => "'2025-01-01 00:10:00'".to_owned(),
        _ => return None,
    })
}

/// One row of a list, by the types and paths of its `COLUMNS`.
fn list_row(after: &str, cast: &Cast) -> Value {
    let columns = after.split_once("COLUMNS").map_or("", |(_, columns)| columns);
    let mut row = Map::new();
    let mut definition = columns;
    while let Some((kind, rest)) = definition.split_once(" PATH '") {
        let Some((path, rest)) = rest.split_once('\'') else { break };
        let is_text = kind.contains("CHAR(");
        let value = if is_text { json!(cast.member.to_string()) } else { json!(cast.batch.0) };
        if path == "$" {
            return value;
        }
        row.insert(path.trim_start_matches("$.").to_owned(), value);
        definition = rest;
    }
    Value::Object(row)
}
