//! Migrates the database to the schema of this version, from inside the database's network.
//!
//! The function's own secret contains the database and a user who may change the schema and create users. The secrets of the other
//! functions contain their users. The function creates each of these users with its password and the rights in docs/sql/grants.sql.

use std::collections::BTreeMap;

use adapters::config::{Addresses, MigrateConfig, secret_of};
use adapters::queue::{SdkConfig, causes};
use adapters::secret::DatabaseSecret;
use migrations::Fence;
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

    async fn url_of(&self, name: &str, function: &str) -> Result<String, String> {
        let key = secret_of(name, function);
        let secret = match self.aws.clone() {
            Some(aws) => DatabaseSecret::with_config(key, aws),
            None => DatabaseSecret::new(key),
        };
        secret.look().await
    }
}

/// Applies the missing migrations, then creates the users. A repeated call changes only passwords that have changed in the secrets. Takes
/// `{}`; returns `{"outcome": "done", "applied": […], "version", "users": […]}`. With `{"fence": true}` or `{"fence": "all"}` it also adds
/// the fence, and `{"fence": false}` lifts it. The answer repeats `fence`.
///
/// # Errors
/// A sentence that says what could not be read or done. Earlier steps stay done.
pub fn handle(migrator: &Migrator, event: Value) -> BoxFuture<'_, Result<Value, lambda_runtime::Error>> {
    Box::pin(async move {
        let fence = match &event["fence"] {
            Value::Bool(true) => Some(Fence::On),
            Value::String(word) if word == "all" => Some(Fence::On),
            Value::Bool(false) => Some(Fence::Off),
            _ => None,
        };
        if !(event.is_null() || event == fence.map_or_else(|| json!({}), |_| json!({ "fence": event["fence"] }))) {
            return Err(r#"migrate accepts only the event {}, {"fence": true}, {"fence": "all"} or {"fence": false}"#.into());
        }
        let (applied, users) = match &migrator.config.addresses {
            Addresses::Given(url) => {
                let applied = migrations::apply(url.expose()).await.map_err(with_causes)?;
                if let Some(wanted) = fence {
                    migrations::set_fence(url.expose(), &[], wanted).await.map_err(with_causes)?;
                }
                (applied, Vec::new())
            }
            Addresses::Secrets(name) => from_secrets(migrator, name, fence).await?,
        };
        tracing::info!(event = "migrated", applied = applied.len(), users = users.len());
        let mut answer = json!({ "outcome": "done", "applied": applied, "version": migrations::versions().last(), "users": users });
        if fence.is_some() {
            answer["fence"] = event["fence"].clone();
        }
        Ok(answer)
    })
}

async fn from_secrets(migrator: &Migrator, name: &str, fence: Option<Fence>) -> Result<(Vec<String>, Vec<String>), String> {
    let authorities = match &migrator.config.tls {
        Tls::Always { authorities } => authorities.as_slice(),
        Tls::AsAddressed => &[],
    };
    let options = async |function: &str| {
        let url = migrator.url_of(name, function).await?;
        migrations::encrypted(&url, authorities).map_err(|why| format!("{name}/{function}: {}", with_causes(why)))
    };
    let own = options("migrate").await?;
    let mut roles = BTreeMap::new();
    for role in migrations::roles() {
        let function = role.trim_start_matches("muster_").replace('_', "-");
        let its = options(&function).await?;
        if its.db_name() != own.db_name() {
            return Err(format!("the secrets {name}/migrate and {name}/{function} name different databases"));
        }
        roles.insert(role.to_owned(), its);
    }
    migrations::create_database(&own).await.map_err(with_causes)?;
    let applied = migrations::apply_to(own.clone()).await.map_err(with_causes)?;
    let users = migrations::create_users(own.clone(), &roles).await.map_err(with_causes)?;
    if let Some(wanted) = fence {
        migrations::set_fence_of(own, wanted).await.map_err(with_causes)?;
    }
    Ok((applied, users))
}

fn with_causes(why: migrations::MigrationError) -> String {
    causes(&why)
}
