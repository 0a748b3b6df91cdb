//! Migrates the database to the schema of this version, from inside the database's network.
//!
//! The function's own secret contains the database and a user who may change the schema and create users. The secrets of the other
//! functions contain their users. The function creates each of these users with its password and the rights in docs/sql/grants.sql.

pub mod deployment;

use std::collections::BTreeMap;

use adapters::config::{Addresses, MigrateConfig, SecretKey, secret_of};
use adapters::queue::{SdkConfig, causes};
use adapters::secret::DatabaseSecret;
use mysql_async::Opts;
use serde_json::{Value, json};
use shared::BoxFuture;
use shared::{AddressSource, Tls};

/// The function's configuration. Before an invocation, it opens no connection and reads no secret.
pub struct Migrator {
    config: MigrateConfig,
    /// AWS configuration for Secrets Manager; `None`: from the environment.
    aws: Option<SdkConfig>,
}

impl Migrator {
    pub fn new(config: MigrateConfig) -> Self {
        Self { config, aws: None }
    }

    /// Uses a given AWS configuration for Secrets Manager, such as a test's.
    pub fn with_aws(config: MigrateConfig, aws: SdkConfig) -> Self {
        Self { config, aws: Some(aws) }
    }

    fn secret(&self, function: &str) -> Result<SecretKey, String> {
        match &self.config.addresses {
            Addresses::Given(_) => Err("SECRET_NAME is not set, so the functions have no users of their own".to_owned()),
            Addresses::Secrets(name) => Ok(secret_of(name, function)),
            Addresses::Generated { administrator, .. } if function == "migrate" => Ok(administrator.clone()),
            Addresses::Generated { name, administrator } => Ok(SecretKey { key: administrator.key.clone(), ..secret_of(name, function) }),
        }
    }

    async fn options(&self, key: &SecretKey) -> Result<Opts, String> {
        let secret = match self.aws.clone() {
            Some(aws) => DatabaseSecret::with_config(key.clone(), aws),
            None => DatabaseSecret::new(key.clone()),
        };
        let authorities = match &self.config.tls {
            Tls::Always { authorities } => authorities.as_slice(),
            Tls::AsAddressed => &[],
        };
        migrations::encrypted(&secret.look().await?, authorities).map_err(|why| format!("{}: {}", key.secret, with_causes(why)))
    }

    /// Reads all secrets, so that a wrong one is reported before any change.
    async fn users(&self) -> Result<Users, String> {
        let own = self.secret("migrate")?;
        let administrator = self.options(&own).await?;
        let mut roles = BTreeMap::new();
        for role in migrations::roles() {
            let secret = self.secret(&role.trim_start_matches("muster_").replace('_', "-"))?;
            let options = self.options(&secret).await?;
            if options.db_name() != administrator.db_name() {
                return Err(format!("the secrets {} and {} name different databases", own.secret, secret.secret));
            }
            roles.insert(role.to_owned(), options);
        }
        Ok(Users { administrator, roles })
    }
}

/// How the administrator and each role of grants.sql connect to the database.
struct Users {
    administrator: Opts,
    roles: BTreeMap<String, Opts>,
}

impl Users {
    /// Returns the names of the applied migrations and of the users. The schema and the rights of a later release stay.
    async fn migrate(&self) -> Result<(Vec<String>, Vec<String>), String> {
        let database = || self.administrator.clone();
        let is_newer = migrations::is_newer(database()).await.map_err(with_causes)?;
        let applied = if is_newer { Vec::new() } else { migrations::apply_to(database()).await.map_err(with_causes)? };
        let users = migrations::create_users(database(), &self.roles).await.map_err(with_causes)?;
        Ok((applied, users))
    }
}

/// Applies the missing migrations, then creates the users. A repeated call changes only passwords that have changed in the secrets. Takes
/// `{}`; returns `{"outcome": "done", "applied": […], "version", "users": […]}`. The member `fence` has no effect; the
/// manual of 0.7.0 tells scripts to send it.
///
/// # Errors
/// A sentence that says what could not be read or done. Earlier steps stay done.
pub fn handle(migrator: &Migrator, event: Value) -> BoxFuture<'_, Result<Value, lambda_runtime::Error>> {
    Box::pin(async move {
        if ![Value::Null, json!({}), json!({ "fence": true }), json!({ "fence": false })].contains(&event) {
            return Err("migrate accepts only the event {}".into());
        }
        let (applied, users) = match &migrator.config.addresses {
            Addresses::Given(url) => (migrations::apply(url.expose()).await.map_err(with_causes)?, Vec::new()),
            Addresses::Secrets(_) | Addresses::Generated { .. } => {
                let users = migrator.users().await?;
                migrations::create_database(&users.administrator).await.map_err(with_causes)?;
                users.migrate().await?
            }
        };
        tracing::info!(event = "migrated", applied = applied.len(), users = users.len());
        Ok(json!({ "outcome": "done", "applied": applied, "version": migrations::versions().last(), "users": users }))
    })
}

fn with_causes(why: migrations::MigrationError) -> String {
    causes(&why)
}
