//! Writes all rows as SQL, for another server that already has the tables.
//!
//! The tables themselves are left out, because MariaDB cannot read the way in which MySQL prints their checks.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result};
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Row};

use super::{connect, short_socket};
use crate::DATABASE;

/// A statement ends after this size, which is far below the usual `max_allowed_packet`.
const STATEMENT_BYTES: usize = 500_000;

const LIST_TABLES: &str =
    "SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE' ORDER BY 1";

const LIST_STORED_COLUMNS: &str = "SELECT CONCAT('`', column_name, '`') FROM information_schema.columns \
    WHERE table_schema = DATABASE() AND table_name = ? AND generation_expression = '' ORDER BY ordinal_position";

/// The tables by which the SQL checks the other database before it writes.
pub struct Tables<'t> {
    /// It has one row for each migration, and is not copied.
    pub migrations: &'t str,
    /// It has rows in each database that is in use.
    pub in_use: &'t str,
}

/// Reads the running server of `folder` at one moment. The SQL is one transaction, so a part of it stores nothing.
///
/// # Errors
/// If the server does not answer, or `out` cannot be written.
pub async fn write(folder: &Path, Tables { migrations, in_use }: Tables<'_>, out: &mut impl Write) -> Result<()> {
    let (socket, _link) = short_socket(folder)?;
    let mut connection = connect(&socket).await.context("Muster's MySQL does not answer; try again when the server has started")?;
    connection.query_drop(format!("USE {DATABASE}")).await?;
    connection.query_drop("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ").await?;
    connection.query_drop("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY").await?;
    let count: u64 = connection.query_first(format!("SELECT COUNT(*) FROM {migrations}")).await?.unwrap_or_default();
    writeln!(
        out,
        "-- The data of Muster. Load them into a new database after `muster migrate` of the same version.\n\
         SET NAMES utf8mb4;\n\
         SET SESSION sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO';\n\
         SET @is_empty = NOT EXISTS (SELECT 1 FROM {in_use});\n\
         CREATE TEMPORARY TABLE requirements (is_empty INT, migrations INT,\n  \
           CONSTRAINT the_database_must_be_empty CHECK (is_empty = 1),\n  \
           CONSTRAINT migrate_with_the_version_that_wrote_this_file CHECK (migrations = {count}));\n\
         INSERT INTO requirements SELECT @is_empty, COUNT(*) FROM {migrations};\n\
         START TRANSACTION;"
    )?;
    for table in connection.query::<String, _>(LIST_TABLES).await? {
        if table != migrations {
            write_table(&mut connection, &table, out).await?;
        }
    }
    writeln!(out, "COMMIT;\nSELECT 'The data of Muster are loaded.' AS result;")?;
    Ok(connection.disconnect().await?)
}

async fn write_table(connection: &mut Conn, table: &str, out: &mut impl Write) -> Result<()> {
    let columns = connection.exec::<String, _, _>(LIST_STORED_COLUMNS, (table,)).await?.join(", ");
    // Migrations insert some rows. The condition protects a database in use from a client that goes on after an error.
    writeln!(out, "DELETE FROM `{table}` WHERE @is_empty;")?;
    let mut rows = connection.query_iter(format!("SELECT {columns} FROM `{table}`")).await?;
    let mut values = String::new();
    loop {
        let row = rows.next().await?;
        if !values.is_empty() && (row.is_none() || values.len() > STATEMENT_BYTES) {
            writeln!(out, "INSERT INTO `{table}` ({columns}) VALUES{};", values.trim_end_matches(','))?;
            values.clear();
        }
        let Some(row) = row else { return Ok(()) };
        let cells: Vec<String> = Row::unwrap(row).iter().map(|value| value.as_sql(false)).collect();
        values.extend(["\n(", &cells.join(", "), "),"]);
    }
}
