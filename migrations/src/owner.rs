//! Records which stack uses a database, so that a second stack with the same `DatabaseName` does not share its data.
//!
//! The record is the comment of the table of migrations. So it is part of a backup, and needs no table of its own.

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error, Opts};

use crate::users::{SESSION, quoted};
use crate::{MigrationError, NO_SUCH_TABLE};

const READ_OWNER: &str = "SELECT CONCAT(table_comment) FROM information_schema.tables \
    WHERE table_schema = DATABASE() AND table_name = 'refinery_schema_history'";

/// Who uses a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Owner {
    /// It has no partition yet.
    Nobody,
    Stack(String),
    /// It has partitions, from `muster serve` or from a stack that does not migrate by itself.
    Unknown,
}

/// # Errors
/// If the database cannot be reached, or refuses a statement.
pub async fn owner_of(options: Opts) -> Result<Owner, MigrationError> {
    let mut session = Conn::new(options).await.map_err(MigrationError::of_connection)?;
    let owner = read(&mut session).await.map_err(MigrationError::Owner)?;
    session.disconnect().await.map_err(MigrationError::Close)?;
    Ok(owner)
}

async fn read(session: &mut Conn) -> Result<Owner, Error> {
    let comment: Option<String> = session.query_first(READ_OWNER).await?;
    if let Some(stack) = comment.filter(|comment| !comment.is_empty()) {
        return Ok(Owner::Stack(stack));
    }
    match session.query_first::<u8, _>("SELECT 1 FROM merge_partition LIMIT 1").await {
        Err(Error::Server(server)) if server.code == NO_SUCH_TABLE => Ok(Owner::Nobody),
        partition => Ok(if partition?.is_some() { Owner::Unknown } else { Owner::Nobody }),
    }
}

/// The statement that gives a migrated database to this stack.
#[must_use]
pub fn owner_statement(stack: &str) -> String {
    format!("ALTER TABLE refinery_schema_history COMMENT {}", quoted(stack))
}

/// # Errors
/// As [`owner_of`].
pub async fn set_owner(options: Opts, stack: &str) -> Result<(), MigrationError> {
    let mut session = Conn::new(options).await.map_err(MigrationError::of_connection)?;
    session.query_drop(SESSION).await.map_err(MigrationError::Owner)?;
    session.query_drop(owner_statement(stack)).await.map_err(MigrationError::Owner)?;
    session.disconnect().await.map_err(MigrationError::Close)
}
