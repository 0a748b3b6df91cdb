//! Builds the parts of the functions that perform effects.

use std::sync::Arc;
use std::time::Duration;

use shared::{AddressSource, STATEMENTS_OF_ADMISSION, Store, StoreOptions};

use crate::config::{DatabaseConfig, OpsConfig, RunnerConfig};
use crate::forge::github::GitHub;
use crate::forge::{AnyForge, ForgeOptions};
use crate::outbound::Cloud;
use crate::queue::Queue;
use crate::relay::Relay;
use crate::secret::DatabaseSecret;

/// The relay of `claim-round`, `settle`, `sweep` and `ops`.
pub type Runner = Relay<AnyForge, Cloud>;

/// Builds a runner; nothing is connected yet.
///
/// # Errors
/// A sentence naming the setting that is wrong.
pub fn runner(config: &RunnerConfig) -> Result<Runner, String> {
    let store = store(&config.database)?;
    let options = ForgeOptions {
        base_url: config.forge_url.clone(),
        token: config.forge_token.expose().to_owned(),
        connect_timeout: Duration::from_secs(3),
        call_timeout: Duration::from_secs(15),
    };
    let forge = match &config.forge_app_id {
        Some(app_id) => GitHub::of_app(app_id, options).map(AnyForge::GitHub),
        None => AnyForge::new(config.forge, options),
    };
    let forge = forge.map_err(|why| format!("the forge's address or token is not usable: {why}"))?;
    let reminders = config.reminders_queue_url.as_ref().map(Queue::connect);
    let outbound = Cloud::new(Queue::connect(&config.events_queue_url), &config.claim_round_function).reminding(reminders);
    let outbound = outbound.telling(config.notices_queue_url.as_ref().map(Queue::connect));
    Ok(Relay { store, forge, outbound })
}

/// The runner of `ops`, whose action `doctor` examines one more queue.
///
/// # Errors
/// A sentence naming the setting that is wrong.
pub fn ops_runner(config: &OpsConfig) -> Result<Runner, String> {
    let Relay { store, forge, outbound } = runner(&config.runner)?;
    // `ops` examines the queue, and may send nothing there.
    let outbound = outbound.reminding(None).examining(Queue::connect(&config.mr_status_queue_url));
    Ok(Relay { store, forge, outbound })
}

/// Connections of one process, at most. Its concurrent requests share them and wait briefly.
const CONNECTIONS_MAX: usize = 4;

/// The store of a function that serves one request at a time: one connection. Nothing is connected yet.
///
/// # Errors
/// A sentence naming the setting that is wrong.
pub fn store(config: &DatabaseConfig) -> Result<Store, String> {
    Store::new(options(config))
}

/// The store of `admit`, which may serve `concurrency` requests at once.
///
/// # Errors
/// A sentence naming the setting that is wrong.
pub fn store_of_admit(config: &DatabaseConfig, concurrency: usize) -> Result<Store, String> {
    let connections = concurrency.clamp(1, CONNECTIONS_MAX);
    Store::new(StoreOptions { connections, statements: STATEMENTS_OF_ADMISSION, ..options(config) })
}

fn options(config: &DatabaseConfig) -> StoreOptions {
    let source = config.secret.clone().map(|key| Arc::new(DatabaseSecret::new(key)) as Arc<dyn AddressSource>);
    StoreOptions { source, tls: config.tls.clone(), fleet: config.sandboxes, ..StoreOptions::new(config.url.expose()) }
}
