//! Takes a new token of the forge from the file of settings, while the server runs.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use adapters::config::{RunnerConfig, Secret};
use adapters::forge::Forge;

use crate::input;

/// The settings that say where a token is sent.
const ADDRESS: [&str; 3] = ["forge", "forge_url", "gitlab_url"];

/// What the file says about the forge.
#[derive(Clone, PartialEq, Eq)]
struct Stored {
    address: [Option<String>; 3],
    token: String,
    app_id: Option<String>,
}

impl Stored {
    /// `None`: the file has no token, or cannot be read at the moment.
    fn read(path: &std::path::Path) -> Option<Self> {
        let file: toml::Table = input::settings(path).ok()?;
        let text = |name: &str| file.get(name).map(|value| super::settings::text_of(value).trim().to_owned());
        Some(Self {
            address: ADDRESS.map(text),
            token: text("forge_token").or_else(|| text("gitlab_token"))?,
            app_id: text("forge_app_id"),
        })
    }
}

pub struct CurrentForge {
    config: RunnerConfig,
    /// `None`: the token does not come from a file.
    file: Option<PathBuf>,
    current: Mutex<(Option<Stored>, Arc<dyn Forge>)>,
}

impl CurrentForge {
    pub fn new(config: RunnerConfig, file: Option<PathBuf>) -> Result<Self, String> {
        let forge = adapters::runner::forge(&config)?;
        let stored = file.as_deref().and_then(Stored::read).filter(|stored| stored.token == config.forge_token.expose().trim());
        let file = if stored.is_some() { file } else { None };
        Ok(Self { config, file, current: Mutex::new((stored, forge)) })
    }

    /// The client with the file's present token. A token that was stored for another address needs a restart.
    pub fn get(&self) -> Arc<dyn Forge> {
        let read = self.file.as_deref().and_then(Stored::read);
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        let (stored, forge) = &mut *current;
        if let (Some(new), Some(old)) = (read, stored)
            && new != *old
            && new.address == old.address
        {
            let config = RunnerConfig { forge_token: Secret::new(&new.token), forge_app_id: new.app_id.clone(), ..self.config.clone() };
            match adapters::runner::forge(&config) {
                Ok(client) => {
                    tracing::info!(event = "forge_token_replaced");
                    *forge = client;
                }
                Err(error) => tracing::warn!(event = "forge_token_not_replaced", error),
            }
            *old = new;
        }
        Arc::clone(forge)
    }
}
