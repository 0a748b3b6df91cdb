//! Creates the database users of the functions, with the grants of docs/sql/grants.sql and the passwords from the functions' secrets.
//! The user of `muster serve` gets the grants of all functions together.

use std::collections::{BTreeMap, BTreeSet};

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error, Opts};

use crate::MigrationError;

const GRANTS: &str = include_str!("../../docs/sql/grants.sql");
/// The schema and the user for migrations have these names in grants.sql.
const SCHEMA: &str = " ON muster.";
const MIGRATOR: &str = "muster_migrate";
/// In this mode, a backslash starts an escape sequence in a text, as `quoted` expects, and a GRANT creates no user.
pub(crate) const SESSION: &str = "SET NAMES utf8mb4, SESSION sql_mode = CONCAT('STRICT_ALL_TABLES' /*M!100600 , ',NO_AUTO_CREATE_USER' */)";
/// MySQL's number for a syntax error. The message of this error quotes a part of the statement, which may be a password.
const SYNTAX_ERROR: u16 = 1064;
/// MySQL's number for a REVOKE of a right that the user does not have.
const NO_SUCH_GRANT: u16 = 1141;

/// Names of the functions' users in grants.sql, such as `muster_admit`.
#[must_use]
pub fn roles() -> BTreeSet<&'static str> {
    grants().flat_map(|(_, roles)| roles).filter(|role| *role != MIGRATOR).collect()
}

/// For each role, creates the user of the role's URL with the password of that URL, and grants it the rights that grants.sql grants the
/// role. Returns the names of these users. If a URL names the user of `options`, that user is not changed and not returned.
///
/// # Errors
/// If the server refuses a statement, or two URLs give one user two passwords.
pub async fn create_users(options: Opts, roles: &BTreeMap<String, Opts>) -> Result<Vec<String>, MigrationError> {
    let database = options.db_name().ok_or(MigrationError::NoDatabase)?.replace('`', "``");
    let own = options.user().unwrap_or_default().to_owned();
    let mut passwords: BTreeMap<&str, &str> = BTreeMap::new();
    for url in roles.values() {
        let user = url.user().unwrap_or_default();
        let password = url.pass().unwrap_or_default();
        if user != own && passwords.insert(user, password).is_some_and(|other| other != password) {
            return Err(MigrationError::TwoPasswords { user: user.to_owned() });
        }
    }
    let mut session = Conn::new(options).await.map_err(MigrationError::of_connection)?;
    let made = make(&mut session, &database, &passwords, roles).await;
    let closed = session.disconnect().await;
    made?;
    closed.map_err(MigrationError::Close)?;
    Ok(passwords.into_keys().map(str::to_owned).collect())
}

async fn make(
    session: &mut Conn,
    database: &str,
    passwords: &BTreeMap<&str, &str>,
    roles: &BTreeMap<String, Opts>,
) -> Result<(), MigrationError> {
    session.query_drop(SESSION).await.map_err(MigrationError::Unreachable)?;
    for (user, password) in passwords {
        let refused = |error| MigrationError::User { user: (*user).to_owned(), source: without_text(error) };
        let identified = format!("{}@'%' IDENTIFIED BY {} REQUIRE SSL", quoted(user), quoted(password));
        session.query_drop(format!("CREATE USER IF NOT EXISTS {identified}")).await.map_err(refused)?;
        session.query_drop(format!("ALTER USER {identified}")).await.map_err(refused)?;
    }
    for (what, to) in grants() {
        let users = to.iter().filter_map(|role| roles.get(*role)?.user()).filter(|user| passwords.contains_key(user));
        let users: BTreeSet<String> = users.map(|user| format!("{}@'%'", quoted(user))).collect();
        if !users.is_empty() {
            let to = users.into_iter().collect::<Vec<_>>().join(", ");
            let statement = grant(&what, database, &to);
            session.query_drop(&statement).await.map_err(|source| MigrationError::Grant { statement, source })?;
        }
    }
    Ok(())
}

/// Grants an existing user, `NAME` or `NAME@HOST`, the rights of all functions together. Then revokes its right to write to every table of
/// the database of `url`. In this order, a server that runs meanwhile never lacks a right.
///
/// # Errors
/// If the user does not exist or is that of `url`, or if the server refuses a statement.
pub async fn grant_to_server(url: &str, authorities: &[u8], user: &str) -> Result<(), MigrationError> {
    let options = crate::options(url, authorities)?;
    let database = options.db_name().ok_or(MigrationError::NoDatabase)?.replace('`', "``");
    let (name, host) = user.rsplit_once('@').unwrap_or((user, "%"));
    if options.user() == Some(name) {
        return Err(MigrationError::OwnRights { user: user.to_owned() });
    }
    let account = format!("{}@{}", quoted(name), quoted(host));
    let of_functions = grants().filter(|(_, roles)| roles.iter().any(|role| *role != MIGRATOR));
    let mut statements = vec![SESSION.to_owned()];
    statements.extend(of_functions.map(|(what, _)| grant(&what, &database, &account)));
    statements
        .extend(["INSERT", "UPDATE", "DELETE", "DROP", "ALTER"].map(|right| format!("REVOKE {right} ON `{database}`.* FROM {account}")));
    let mut session = Conn::new(options).await.map_err(MigrationError::of_connection)?;
    for statement in statements {
        match session.query_drop(statement).await {
            Err(Error::Server(server)) if server.code == NO_SUCH_GRANT => {}
            answer => answer.map_err(|source| MigrationError::Rights { user: account.clone(), source })?,
        }
    }
    session.disconnect().await.map_err(MigrationError::Close)
}

/// A GRANT of grants.sql, for this database and these accounts.
fn grant(what: &str, database: &str, accounts: &str) -> String {
    format!("{} TO {accounts}", what.replacen(SCHEMA, &format!(" ON `{database}`."), 1))
}

/// Each GRANT of grants.sql: the granted rights, and the roles that get them.
fn grants() -> impl Iterator<Item = (String, Vec<&'static str>)> {
    GRANTS.split(';').filter_map(|statement| {
        let lines = statement.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("--"));
        let what = lines.clone().collect::<Vec<_>>().join(" ");
        let what = what.strip_prefix("GRANT ").and_then(|rest| rest.split_once(" TO "))?.0.to_owned();
        let to = statement.rsplit_once(" TO ")?.1;
        let roles = to.split(',').filter_map(|grantee| grantee.trim().strip_prefix('\'')?.split('\'').next()).collect();
        Some((format!("GRANT {what}"), roles))
    })
}

pub(crate) fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
}

fn without_text(error: Error) -> Error {
    match error {
        Error::Server(mut server) if server.code == SYNTAX_ERROR => {
            server.message = "the server does not understand the statement that sets the password".to_owned();
            Error::Server(server)
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_grant_in_the_document_is_read() {
        let written = GRANTS.lines().filter(|line| line.starts_with("GRANT ")).count();
        assert_eq!(grants().count(), written);
        assert!(grants().all(|(what, roles)| what.contains(SCHEMA) && !roles.is_empty()));
        assert!(roles().contains("muster_claim_round") && !roles().contains(MIGRATOR));
    }

    #[test]
    fn a_password_is_escaped_in_sql() {
        assert_eq!(quoted(r"it's a \ here"), r"'it''s a \\ here'");
    }
}
