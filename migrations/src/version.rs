//! Asks the server for its version before the first migration.

use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use shared::server_version::{Support, UPGRADE, support};

use crate::{MigrationError, options};

/// A sentence for the operator, if Muster is not tested with the server of `url`.
///
/// # Errors
/// If the database cannot be reached, or its server is too old to work.
pub async fn server_warning(url: &str, authorities: &[u8]) -> Result<Option<String>, MigrationError> {
    let mut session = Conn::new(options(url, authorities)?).await.map_err(MigrationError::of_connection)?;
    let warning = examine(&mut session).await;
    session.disconnect().await.map_err(MigrationError::Close)?;
    warning
}

/// As [`server_warning`], in an open session.
pub(crate) async fn examine(session: &mut Conn) -> Result<Option<String>, MigrationError> {
    // The handshake is not used, because a proxy puts its own version there.
    let version: Option<String> = session.query_first("SELECT CONCAT(VERSION())").await.map_err(MigrationError::Unreachable)?;
    match support(&version.unwrap_or_default()) {
        Support::Supported => Ok(None),
        Support::Untested(problem) => Ok(Some(format!("{problem}: {UPGRADE}"))),
        Support::TooOld(problem) => Err(MigrationError::TooOld { problem }),
    }
}
