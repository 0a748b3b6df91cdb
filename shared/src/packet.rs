//! Sends several statements in one packet, which needs one round trip to the server. The server stops at the first statement that fails.
//!
//! The client reads the answers only after the whole packet has run, so a guard in a packet must make a statement fail: by a duplicate key,
//! or by [`EXPECT_CHANGED`] behind a write with a WHERE that must match. So a write fails if its state has changed (invariant I6).

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error as MysqlError, Params, Row, Value};
use serde::Serialize;
use serde_json::json;

use crate::error::StoreError;
use crate::json_rows::without_nulls;
use crate::sql::{has_requirement, require, sql};

/// A statement with its parameters.
pub type Statement = (&'static str, Params);

/// Rows per statement: the number of statements grows with chunks, not with members.
pub const CHUNK: usize = 500;

/// Most rows in one INSERT, and most bytes of their values, except for a single row that is larger.
const ROWS_MAX: usize = 1_000;
const BYTES_MAX: usize = 1024 * 1024;

/// Fails unless the statement before it changed this many rows.
pub(crate) const EXPECT_CHANGED: &str = sql!("/* packet.expect_changed */ SELECT ", require!("ROW_COUNT() = ?"));

/// Fails unless the statement before it changed this many rows, as [`EXPECT_CHANGED`] does. It is for rows that no other transaction can
/// change: another number is corruption, not a lost race.
pub(crate) const EXPECT_KEPT: &str = "/* packet.expect_kept */ SELECT EXP(1000 * (ROW_COUNT() <> ?))";

/// Returns how many rows the statement before it changed.
pub(crate) const COUNT_CHANGED: &str = "/* packet.count_changed */ SELECT ROW_COUNT()";

/// Whether this error means that the condition of a guard did not hold.
pub(crate) fn is_guard_lost(sql: &str, error: &MysqlError) -> bool {
    is_out_of_range(error) && has_requirement(sql)
}

/// Whether a value was out of range: that of a guard, that of [`EXPECT_KEPT`], or a count below 0.
pub(crate) fn is_out_of_range(error: &MysqlError) -> bool {
    const OUT_OF_RANGE: u16 = 1690;
    matches!(error, MysqlError::Server(server) if server.code == OUT_OF_RANGE)
}

/// The server's answer to one statement: the rows of a read, or the numbers of a write.
pub(crate) struct StatementResult {
    pub rows: Vec<Row>,
    pub changed: u64,
    /// The argument of `LAST_INSERT_ID(…)` in the write, or its first AUTO_INCREMENT id, or 0.
    pub insert_id: u64,
}

/// Runs the statements and returns the answer to each. An error comes with the number of the failed statement, from 0.
/// If the connection broke, that statement and any later one may have run.
pub(crate) async fn run(conn: &mut Conn, statements: &[String]) -> Result<Vec<StatementResult>, (usize, MysqlError)> {
    let mut result = conn.query_iter(statements.join("; ")).await.map_err(|error| (0, error))?;
    let mut answers = Vec::with_capacity(statements.len());
    for at in 0..statements.len() {
        // `collect` goes on to the next statement, which replaces the numbers.
        let changed = result.affected_rows();
        let insert_id = result.last_insert_id().unwrap_or(0);
        answers.push(StatementResult { rows: result.collect::<Row>().await.map_err(|error| (at, error))?, changed, insert_id });
    }
    Ok(answers)
}

/// A write that must change exactly one row, with its guard.
pub(crate) fn guarded(sql: &'static str, params: impl Into<Params>) -> [Statement; 2] {
    [(sql, params.into()), (EXPECT_CHANGED, (1,).into())]
}

/// A write that must change one row for each item of its list, with its guard. An empty list needs no statement.
pub(crate) fn guarded_list(sql: &'static str, items: &[impl Serialize]) -> Vec<Statement> {
    if items.is_empty() { Vec::new() } else { vec![(sql, (json!(items).to_string(),).into()), (EXPECT_CHANGED, (items.len(),).into())] }
}

/// One write for each [`CHUNK`] of the items. `params` makes its parameters from the JSON list. `guard`, which is [`EXPECT_CHANGED`] or
/// [`EXPECT_KEPT`], follows each write and expects one row for each item.
pub(crate) fn in_chunks<P: Into<Params>>(
    sql: &'static str,
    items: impl IntoIterator<Item: Serialize>,
    params: impl Fn(String) -> P,
    guard: Option<&'static str>,
) -> Vec<Statement> {
    let mut writes: Vec<Statement> = Vec::new();
    for chunk in Vec::from_iter(items).chunks(CHUNK) {
        writes.push((sql, params(json!(chunk).to_string()).into()));
        writes.extend(guard.map(|guard| (guard, (chunk.len(),).into())));
    }
    writes
}

/// The INSERT of these rows, in as few statements as their size allows. Its text ends with one row: `VALUES (?, ?)`.
pub(crate) fn insert(sql: &'static str, rows: impl IntoIterator<Item = Params>) -> Vec<Statement> {
    let mut statements = Vec::new();
    let mut count = 0;
    let mut bytes = 0;
    let mut values = Vec::new();
    for row in rows {
        let Params::Positional(row) = row else { continue };
        let more: usize = row.iter().map(|value| if let Value::Bytes(bytes) = value { bytes.len() } else { 8 }).sum();
        if count == ROWS_MAX || count > 0 && bytes + more > BYTES_MAX {
            statements.push((sql, Params::Positional(std::mem::take(&mut values))));
            count = 0;
            bytes = 0;
        }
        count += 1;
        bytes += more;
        values.extend(row);
    }
    if count > 0 {
        statements.push((sql, Params::Positional(values)));
    }
    statements
}

/// The statement with its parameters as literals in place of its question marks. If there are parameters for several
/// rows, the row of VALUES at its end is repeated.
///
/// # Errors
/// If the numbers of question marks and parameters do not match.
pub(crate) fn text((sql, params): Statement) -> Result<String, StoreError> {
    let values = match without_nulls(sql, params) {
        Params::Positional(values) => values,
        _ => Vec::new(),
    };
    let places = sql.matches('?').count();
    if places == values.len() {
        return Ok(filled(sql, &values));
    }
    let row = if sql.ends_with(')') { sql.rfind("VALUES (").map(|at| sql.split_at(at + "VALUES ".len())) } else { None };
    match row {
        Some((head, row)) if places > 0 && values.len().is_multiple_of(places) && !head.contains('?') && !values.is_empty() => {
            let rows: Vec<String> = values.chunks(places).map(|values| filled(row, values)).collect();
            Ok(head.to_owned() + &rows.join(", "))
        }
        _ => Err(StoreError::corrupt(format!("{} has {places} places for {} parameters", statement_name(sql), values.len()))),
    }
}

fn filled(text: &str, values: &[Value]) -> String {
    let mut values = values.iter();
    // No session of ours runs with NO_BACKSLASH_ESCAPES.
    let literal = |value: Option<&Value>| value.map(|value| value.as_sql(false)).unwrap_or_default();
    let parts = text.split_inclusive('?').map(|part| match part.strip_suffix('?') {
        Some(before) => before.to_owned() + &literal(values.next()),
        None => part.to_owned(),
    });
    parts.collect()
}

/// `claim.take_free_slot` of `/* claim.take_free_slot */ INSERT …`.
pub(crate) fn statement_name(sql: &str) -> &str {
    sql.trim_start().strip_prefix("/*").and_then(|rest| rest.split_once("*/")).map_or("a statement without a name", |(name, _)| name.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_replace_their_placeholders_as_literals() {
        let params = ("it's \\ ? --", -5, Option::<u8>::None).into();
        let text = super::text(("UPDATE t SET a = ?, b = ?, c = ? WHERE d", params)).expect("three for three");
        assert_eq!(text, r"UPDATE t SET a = 'it\'s \\ ? --', b = -5, c = NULL WHERE d");
    }

    #[test]
    fn a_statement_with_a_wrong_number_of_parameters_is_not_sent() {
        assert!(super::text(("SELECT ?", Params::Empty)).is_err());
        assert!(super::text(("SELECT 1", (1,).into())).is_err());
        assert!(super::text(("SELECT ?", (1, 2).into())).is_err());
        assert!(super::text(("INSERT INTO t (a, b) VALUES (?, ?)", (1, 2, 3).into())).is_err());
    }

    #[test]
    fn an_insert_is_split_by_size_and_keeps_the_order_of_rows() {
        const SQL: &str = "INSERT INTO t (a, b) VALUES (?, 1 + ?)";
        let two = insert(SQL, [("x", 1).into(), ("?", 2).into()]);
        let texts: Vec<String> = two.into_iter().map(|one| super::text(one).expect("two rows")).collect();
        assert_eq!(texts, ["INSERT INTO t (a, b) VALUES ('x', 1 + 1), ('?', 1 + 2)"]);
        let large = |n: u64| if n.is_multiple_of(100) { "x".repeat(700_000) } else { String::new() };
        let many = insert(SQL, (0..2_500_u64).map(|n| (large(n), n).into()));
        let numbers = |(_, params): &Statement| match params {
            Params::Positional(values) => values.chunks(2).map(|row| row[1].clone()).collect::<Vec<_>>(),
            _ => Vec::new(),
        };
        assert!(many.iter().all(|one| numbers(one).len() <= ROWS_MAX));
        assert_eq!(many.iter().flat_map(numbers).collect::<Vec<_>>(), (0..2_500_u64).map(Value::from).collect::<Vec<_>>());
        assert!(many.len() >= 25, "no statement holds two large rows");
        assert!(insert(SQL, []).is_empty());
    }

    #[test]
    fn a_statement_is_named_by_its_opening_comment() {
        assert_eq!(statement_name("/* claim.take_free_slot */ INSERT"), "claim.take_free_slot");
        assert_eq!(statement_name("SELECT 1"), "a statement without a name");
    }
}
