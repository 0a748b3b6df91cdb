//! Builds the parts of the functions that perform effects.

use std::sync::Arc;

use pipeline::relay::Relay;
use shared::{AddressSource, STATEMENTS_OF_ADMISSION, Store, StoreOptions};

use crate::config::{DatabaseConfig, OpsConfig, RunnerConfig};
use crate::forge::github::GitHub;
use crate::forge::{Forge, ForgeOptions};
use crate::outbound::Cloud;
use crate::queue::Queue;
use crate::secret::DatabaseSecret;

/// The relay of `claim-round`, `settle` and `sweep`; nothing is connected yet.
///
/// # Errors
/// A sentence naming the setting that is wrong.
pub fn runner(config: &RunnerConfig) -> Result<Relay, String> {
    Ok(Relay { store: store(&config.database)?, forge: forge(config)?, outbound: Arc::new(cloud(config)) })
}

/// The relay of `ops`. Its action `doctor` examines the queue `mr-status`, and it may send nothing there.
///
/// # Errors
/// A sentence naming the setting that is wrong.
pub fn ops_runner(config: &OpsConfig) -> Result<Relay, String> {
    examining_runner(config, cloud(&config.runner).reminding(None))
}

/// The relay of `orders`, which runs both the actions of `ops` and rounds.
///
/// # Errors
/// A sentence naming the setting that is wrong.
pub fn orders_runner(config: &OpsConfig) -> Result<Relay, String> {
    examining_runner(config, cloud(&config.runner))
}

fn examining_runner(config: &OpsConfig, cloud: Cloud) -> Result<Relay, String> {
    let outbound = cloud.examining(Queue::connect(&config.mr_status_queue_url));
    Ok(Relay { store: store(&config.runner.database)?, forge: forge(&config.runner)?, outbound: Arc::new(outbound) })
}

/// The configured queues, and the function `claim-round`; nothing is connected yet.
pub fn cloud(config: &RunnerConfig) -> Cloud {
    Cloud::new(Queue::connect(&config.events_queue_url), &config.claim_round_function)
        .reminding(config.reminders_queue_url.as_ref().map(Queue::connect))
        .telling(config.notices_queue_url.as_ref().map(Queue::connect), config.program_queue_url.as_ref().map(Queue::connect))
}

/// The client of the configured forge; it makes no call yet.
///
/// # Errors
/// A sentence naming the setting that is wrong.
pub fn forge(config: &RunnerConfig) -> Result<Arc<dyn Forge>, String> {
    let options = ForgeOptions::new(&config.forge_url, config.forge_token.expose());
    let forge = match &config.forge_app_id {
        Some(app_id) => GitHub::of_app(app_id, options).map(|app| Arc::new(app) as Arc<dyn Forge>),
        None => config.forge.client(options),
    };
    forge.map_err(|why| format!("the forge's address or token is not usable: {why}"))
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
