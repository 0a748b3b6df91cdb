//! Checks one counter after a cell: the callers' answers, the log, and the row must agree.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use mysql_async::Conn;
use mysql_async::prelude::Queryable;

use crate::START;

/// The log in the order of its numbers, each row compared with the one before it.
const READ_LOG: &str = "SELECT COUNT(*), COALESCE(SUM(delta), 0), COALESCE(MAX(sequence), 0), \
        COALESCE(SUM(sequence <> place), 0), COALESCE(SUM(after_value <> before_value + delta), 0), COUNT(DISTINCT at) \
    FROM (SELECT delta, sequence, after_value, at, ROW_NUMBER() OVER w AS place, LAG(after_value, 1, ?) OVER w AS before_value \
          FROM hot_log WHERE counter_key = ? AND sequence IS NOT NULL WINDOW w AS (ORDER BY sequence)) AS numbered";

pub struct Books {
    /// Operations per transaction. One statement writes the log rows of a transaction, so they have the same time.
    pub group: f64,
    pub wrong: Option<String>,
}

pub async fn read(conn: &mut Conn, counter: &str, answered: u64, errors: &BTreeMap<String, u64>) -> Result<Books> {
    let row: Option<(i64, u64)> = conn.exec_first("SELECT value, sequence FROM hot_counter WHERE counter_key = ?", (counter,)).await?;
    let (value, sequence) = row.context("the counter is gone")?;
    let log: Option<(u64, i64, u64, u64, u64, u64)> = conn.exec_first(READ_LOG, (START, counter)).await?;
    let (applied, sum, last, gaps, breaks, groups) = log.context("a sum without a row")?;
    // An operation without an answer may have been applied; one with an answer must have been.
    let unanswered: u64 = errors.values().sum();
    let wrong = [
        (value != START + sum, format!("the value is {value}, and the log's sum makes it {}", START + sum)),
        (last != sequence || applied != sequence, format!("the row counts {sequence} operations, the log {applied}, its last is {last}")),
        (gaps > 0, format!("{gaps} sequence numbers are out of place")),
        (breaks > 0, format!("{breaks} values do not follow from the one before")),
        (
            !(answered..=answered + unanswered).contains(&applied),
            format!("{answered} operations were answered as applied ({unanswered} had no answer), and {applied} are stored"),
        ),
    ];
    let wrong = wrong.into_iter().find(|(is_wrong, _)| *is_wrong).map(|(_, what)| what);
    Ok(Books { group: applied as f64 / groups.max(1) as f64, wrong })
}

/// Empties the tables, so that every cell begins with empty ones.
pub async fn close(conn: &mut Conn) -> Result<()> {
    for table in ["hot_log", "hot_row", "hot_counter"] {
        conn.query_drop(format!("TRUNCATE TABLE {table}")).await?;
    }
    Ok(())
}

/// # Errors
/// If there are counters of another user: this benchmark empties their tables.
pub async fn are_empty(conn: &mut Conn) -> Result<()> {
    let found: Option<u8> = conn.query_first("SELECT 1 FROM hot_row UNION ALL SELECT 1 FROM hot_counter LIMIT 1").await?;
    ensure!(found.is_none(), "the database has hot rows, and this benchmark empties their tables: give it a database of its own");
    Ok(())
}
