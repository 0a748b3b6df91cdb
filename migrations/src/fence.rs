//! Adds and lifts the fence, by which the database refuses the writes of releases before 2a794981.
//!
//! Those releases do not write `passes_fence`. Without a default for it, strict mode refuses their rows. The fence also has a CHECK on
//! `merge_batch_request.cleared`, because release 2a794981 turns rules on only if it finds that CHECK.

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Opts};
use shared::read::operate::doctor::fence::{FenceCheck, READ_FENCE};

use crate::MigrationError;

/// All statements on the table wait behind an ALTER that waits for a long transaction. So the ALTER gives up after 10 seconds.
const LIMIT_WAIT: &str = "SET SESSION lock_wait_timeout = 10";

const ADD: &str = "ALTER TABLE merge_batch_request ALTER COLUMN cleared SET DEFAULT 0, \
    ADD CONSTRAINT ck_request_cleared CHECK (cleared = 1 OR requested_by <=> 'muster:expiry')";

/// The default comes first: a row that is admitted between the two statements then passes the CHECK.
const RESTORE_DEFAULT: &str = "ALTER TABLE merge_batch_request ALTER COLUMN cleared SET DEFAULT 1";
const DROP_CHECK: &str = "ALTER TABLE merge_batch_request DROP CONSTRAINT ck_request_cleared";

/// Rows that were admitted while a part of the fence was missing would make the new CHECK fail.
const CLEAR_EARLIER_ROWS: &str = "UPDATE merge_batch_request SET cleared = 1, version = version + 1 WHERE cleared <> 1";

/// The tables whose column `passes_fence` has a default (parameter 1), or has none (0).
const FIND_TABLES: &str = "SELECT CONCAT(table_name) FROM information_schema.columns WHERE table_schema = DATABASE() \
    AND table_name IN ('merge_batch_request', 'merge_batch', 'proposal', 'decision') AND column_name = 'passes_fence' \
    AND (column_default IS NOT NULL) = ?";

/// Whether the database refuses the requests, proposals, decisions and rounds of releases before 2a794981.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fence {
    On,
    Off,
}

/// Adds the fence to the migrated database of `url`, or lifts it. Returns whether the database has changed.
///
/// # Errors
/// If the database cannot be reached, or refuses a statement.
pub async fn set_fence(url: &str, authorities: &[u8], wanted: Fence) -> Result<bool, MigrationError> {
    set_fence_of(crate::options(url, authorities)?, wanted).await
}

/// As [`set_fence`], for a database given by connection options.
///
/// # Errors
/// As [`set_fence`].
pub async fn set_fence_of(options: Opts, wanted: Fence) -> Result<bool, MigrationError> {
    let mut session = Conn::new(options).await.map_err(MigrationError::of_connection)?;
    let changed = change(&mut session, wanted).await;
    let closed = session.disconnect().await;
    let changed = changed.map_err(MigrationError::Fence)?;
    closed.map_err(MigrationError::Close)?;
    Ok(changed)
}

async fn change(session: &mut Conn, wanted: Fence) -> Result<bool, mysql_async::Error> {
    session.query_drop(LIMIT_WAIT).await?;
    let is_changed = change_check(session, wanted).await?;
    let default = match wanted {
        Fence::On => "DROP DEFAULT",
        Fence::Off => "SET DEFAULT 0",
    };
    let tables: Vec<String> = session.exec(FIND_TABLES, (wanted == Fence::On,)).await?;
    for table in &tables {
        session.query_drop(format!("ALTER TABLE {table} ALTER COLUMN passes_fence {default}")).await?;
    }
    Ok(is_changed || !tables.is_empty())
}

async fn change_check(session: &mut Conn, wanted: Fence) -> Result<bool, mysql_async::Error> {
    let is_wanted = wanted == Fence::On;
    let found: FenceCheck = session.exec_first(READ_FENCE, ()).await?.unwrap_or_default();
    let is_as_wanted = if is_wanted { found.is_complete() } else { found == FenceCheck::default() };
    if is_as_wanted {
        return Ok(false);
    }
    // An incomplete fence is removed before it is added again.
    let statements = [
        (found.has_default, RESTORE_DEFAULT),
        (found.has_check, DROP_CHECK),
        (is_wanted && found != FenceCheck::default(), CLEAR_EARLIER_ROWS),
        (is_wanted, ADD),
    ];
    for (_, statement) in statements.into_iter().filter(|(is_needed, _)| *is_needed) {
        session.query_drop(statement).await?;
    }
    Ok(true)
}
