//! Applies the schema of Muster: the versioned SQL files of this folder, forward only.
//!
//! Only a file with a name such as `V1__name.sql` is a migration. `schema.sql` shows their result.

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, DriverError, Opts, OptsBuilder, Pool, SslOpts};
use refinery::Target;

pub mod old_forms;
mod owner;
mod users;
mod version;

pub use owner::{Owner, owner_of, owner_statement, set_owner};
pub use users::{create_users, grant_to_server, roles};
pub use version::server_warning;

mod embedded {
    refinery::embed_migrations!(".");
}

/// Root certificates of Amazon RDS, which the functions also trust. No public authority signs the certificates of RDS servers.
const RDS_AUTHORITIES: &[u8] = include_bytes!("../../adapters/certificates/rds.pem");

/// How long a second migrator waits for the first, in seconds.
const WAIT_FOR_OTHER_MIGRATOR_S: u32 = 120;

/// MySQL's error number for a table that does not exist.
const NO_SUCH_TABLE: u16 = 1146;

/// Why the schema, the database or its users could not be prepared. No message contains a password, so no message quotes a malformed URL.
#[derive(Debug, thiserror::Error)]
pub enum MigrationError {
    #[error("the database URL is not of the form mysql://user:password@host:port/database")]
    Malformed,
    #[error("the database URL names no database: add /muster at its end")]
    NoDatabase,
    #[error("the database cannot be reached for the migrations")]
    Unreachable(#[source] mysql_async::Error),
    #[error(
        "the database cannot be reached for the migrations, because Muster does not know the authority that signed its certificate: \
         name its PEM file in DATABASE_CA, or for a stack in the parameters DatabaseCa and DatabaseCaLayer"
    )]
    UnknownAuthority,
    #[error(
        "the database cannot be reached for the migrations, because its server has no TLS: turn TLS on there. If you trust the network, \
         `muster` also takes a URL that ends with ?require_ssl=false"
    )]
    NoTls,
    #[error("{problem}; nothing was changed: {}", shared::server_version::UPGRADE)]
    TooOld { problem: String },
    #[error("the lock for the migrations cannot be asked for")]
    Lock(#[source] mysql_async::Error),
    #[error(
        "another process has been applying migrations to {database} for {WAIT_FOR_OTHER_MIGRATOR_S} s: \
         look for it with SHOW PROCESSLIST, or try again"
    )]
    Busy { database: String },
    #[error("a migration of {database} failed; its statements before the failing one stay applied")]
    Failed { database: String, source: refinery::Error },
    #[error("the old rows of {database} cannot be rewritten; run the migrations again, and they continue")]
    Rewrite { database: String, source: mysql_async::Error },
    #[error("the database {database} cannot be created")]
    Create { database: String, source: mysql_async::Error },
    #[error("two secrets give the database user {user} different passwords")]
    TwoPasswords { user: String },
    #[error("the database user {user} cannot be created")]
    User { user: String, source: mysql_async::Error },
    #[error("the server refuses: {statement}")]
    Grant { statement: String, source: mysql_async::Error },
    #[error("{user} cannot limit its own rights: connect as an administrator")]
    OwnRights { user: String },
    #[error("the rights of {user} cannot be set: create the user first, and connect as an administrator who may grant rights")]
    Rights { user: String, source: mysql_async::Error },
    #[error("the name of the stack that uses the database cannot be read or written")]
    Owner(#[source] mysql_async::Error),
    #[error("a connection of the migrations did not close")]
    Close(#[source] mysql_async::Error),
}

impl MigrationError {
    /// The driver wraps the error of the TLS library in an I/O error, so this reads its text.
    fn of_connection(error: mysql_async::Error) -> Self {
        match error {
            mysql_async::Error::Driver(DriverError::NoClientSslFlagFromServer) => Self::NoTls,
            _ if error.to_string().contains("UnknownIssuer") => Self::UnknownAuthority,
            _ => Self::Unreachable(error),
        }
    }
}

/// Applies the migrations that the database of `url` does not have yet, and returns their names in order.
///
/// With [TLS](shared::addressed), the server's certificate is verified with the public authorities and those of Amazon RDS.
///
/// Several processes may call this at once: the second one waits, and then finds nothing to do.
///
/// # Errors
/// If the database cannot be reached or is too old, if an applied migration was changed or is missing here, or if a statement
/// fails. MySQL commits each `CREATE` and `ALTER` by itself, so a migration that failed half-way stays half-applied
/// and is not recorded: the message says which one.
pub async fn apply(url: &str) -> Result<Vec<String>, MigrationError> {
    apply_trusting(url, &[]).await
}

/// As [`apply`], but also trusts the given certificate authorities (PEM).
///
/// # Errors
/// As [`apply`].
pub async fn apply_trusting(url: &str, authorities: &[u8]) -> Result<Vec<String>, MigrationError> {
    apply_to(options(url, authorities)?).await
}

/// As [`apply`], for a database given by connection options.
///
/// # Errors
/// As [`apply`].
pub async fn apply_to(options: Opts) -> Result<Vec<String>, MigrationError> {
    apply_until(options, Target::Latest).await
}

/// Connection options for the database of `url`, always with TLS. They trust the public authorities and the given ones (PEM).
///
/// # Errors
/// If the URL is malformed.
pub fn encrypted(url: &str, authorities: &[u8]) -> Result<Opts, MigrationError> {
    let options = shared::addressed(url).map_err(|_| MigrationError::Malformed)?;
    let ssl = trusting(options.ssl_opts().cloned().unwrap_or_default(), &[authorities]);
    Ok(OptsBuilder::from_opts(options).ssl_opts(Some(ssl)).prefer_socket(false).into())
}

/// Creates the database that these options name, unless it exists.
///
/// # Errors
/// If the server cannot be reached or refuses the statement.
pub async fn create_database(options: &Opts) -> Result<(), MigrationError> {
    let database = options.db_name().ok_or(MigrationError::NoDatabase)?.to_owned();
    let server = OptsBuilder::from_opts(options.clone()).db_name(None::<String>);
    let mut session = Conn::new(server).await.map_err(MigrationError::of_connection)?;
    let name = database.replace('`', "``");
    let made = session.query_drop(format!("CREATE DATABASE IF NOT EXISTS `{name}` CHARACTER SET utf8mb4 COLLATE utf8mb4_bin")).await;
    let closed = session.disconnect().await;
    made.map_err(|source| MigrationError::Create { database, source })?;
    closed.map_err(MigrationError::Close)
}

/// As [`apply`], but stops after the migration of this version. The result is the database of an older Muster.
///
/// # Errors
/// As [`apply`].
pub async fn apply_up_to(url: &str, version: i32) -> Result<Vec<String>, MigrationError> {
    apply_until(options(url, &[])?, Target::Version(version)).await
}

/// Versions of the migrations that the database does not have yet, in order. Empty if the history of migrations cannot be read,
/// because a function's user may read only the tables of its function.
///
/// # Errors
/// If the database cannot be reached.
pub async fn missing(options: Opts) -> Result<Vec<i32>, MigrationError> {
    let Some(applied) = applied(options).await? else { return Ok(Vec::new()) };
    Ok(versions().into_iter().filter(|version| !applied.contains(version)).collect())
}

/// Whether a later release has migrated the database.
///
/// # Errors
/// If the database cannot be reached.
pub async fn is_newer(options: Opts) -> Result<bool, MigrationError> {
    Ok(applied(options).await?.unwrap_or_default().iter().max() > versions().last())
}

/// `None` if the history of migrations cannot be read.
async fn applied(options: Opts) -> Result<Option<Vec<i32>>, MigrationError> {
    let mut connection = Conn::new(options).await.map_err(MigrationError::of_connection)?;
    let applied = connection.query("SELECT version FROM refinery_schema_history").await;
    let _ = connection.disconnect().await;
    match applied {
        Err(mysql_async::Error::Server(error)) if error.code == NO_SUCH_TABLE => Ok(Some(Vec::new())),
        other => Ok(other.ok()),
    }
}

/// Versions of all migrations, in order.
#[must_use]
pub fn versions() -> Vec<i32> {
    let mut versions: Vec<i32> = embedded::migrations::runner().get_migrations().iter().map(refinery::Migration::version).collect();
    versions.sort_unstable();
    versions
}

async fn apply_until(options: Opts, target: Target) -> Result<Vec<String>, MigrationError> {
    let database = options.db_name().ok_or(MigrationError::NoDatabase)?.to_owned();
    let mut guard = Conn::new(options.clone()).await.map_err(MigrationError::of_connection)?;
    if let Some(problem) = version::examine(&mut guard).await? {
        tracing::warn!(event = "server_untested", problem);
    }
    // `refinery` takes no lock, so two migrators could start at the same time.
    let name = format!("muster.migrations.{database}");
    let locked: Option<Option<i64>> =
        guard.exec_first("SELECT GET_LOCK(LEFT(?, 64), ?)", (&name, WAIT_FOR_OTHER_MIGRATOR_S)).await.map_err(MigrationError::Lock)?;
    if locked.flatten() != Some(1) {
        return Err(MigrationError::Busy { database });
    }
    let mut pool = Pool::new(options);
    let applied = apply_with_rewrite(&mut pool, &mut guard, target, &database).await;
    let disconnected = pool.disconnect().await;
    // Closing the session releases the lock, also after an error.
    let closed = guard.disconnect().await;
    let applied = applied?;
    disconnected.and(closed).map_err(MigrationError::Close)?;
    Ok(applied)
}

/// The step in Rust runs directly before its migration. After a crash that migration is still missing, so the step runs again.
async fn apply_with_rewrite(pool: &mut Pool, session: &mut Conn, target: Target, database: &str) -> Result<Vec<String>, MigrationError> {
    let stops_before = matches!(target, Target::Version(last) if last < old_forms::VERSION);
    // A new database has no history yet.
    let newest: Option<Option<i32>> = session.query_first("SELECT MAX(version) FROM refinery_schema_history").await.unwrap_or_default();

    let mut applied = Vec::new();
    if !stops_before && newest.flatten() < Some(old_forms::VERSION) {
        applied = apply_files(pool, Target::Version(old_forms::VERSION - 1), database).await?;
        old_forms::rewrite(session).await.map_err(|source| MigrationError::Rewrite { database: database.to_owned(), source })?;
    }
    applied.extend(apply_files(pool, target, database).await?);
    Ok(applied)
}

async fn apply_files(pool: &mut Pool, target: Target, database: &str) -> Result<Vec<String>, MigrationError> {
    let report = embedded::migrations::runner().set_target(target).run_async(pool).await;
    let report = report.map_err(|source| MigrationError::Failed { database: database.to_owned(), source })?;
    Ok(report.applied_migrations().iter().map(ToString::to_string).collect())
}

/// Connection options for the database of `url`, with TLS as [`shared::addressed`] says.
///
/// # Errors
/// If the URL is malformed.
pub fn options(url: &str, authorities: &[u8]) -> Result<Opts, MigrationError> {
    let options = shared::addressed(url).map_err(|_| MigrationError::Malformed)?;
    let encrypted = options.ssl_opts().cloned().map(|ssl| trusting(ssl, &[RDS_AUTHORITIES, authorities]));
    Ok(OptsBuilder::from_opts(options).ssl_opts(encrypted).into())
}

fn trusting(ssl: SslOpts, authorities: &[&[u8]]) -> SslOpts {
    ssl.with_root_certs(authorities.iter().filter(|pem| !pem.is_empty()).map(|pem| pem.to_vec().into()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_encrypted_connection_trusts_the_authorities_of_rds() {
        let asked = options("mysql://u:p@h:1/muster", b"").expect("an address");
        let trusted = asked.ssl_opts().expect("it is encrypted").root_certs().len();
        assert_eq!(trusted, 1);
        assert!(options("mysql://u:p@h:1/muster?require_ssl=false", b"").expect("an address").ssl_opts().is_none());
    }
}
