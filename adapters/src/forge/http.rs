//! What the HTTP clients of all forges share: address, token, time limits, the circuit, and the answers that mean the same everywhere.

pub(crate) mod address;
pub(crate) mod budget;
mod circuit;
pub(crate) mod client;
pub(crate) mod encoding;
pub(crate) mod probe;
pub(crate) mod rate_limit;
pub(crate) mod reply;

use std::sync::Arc;
use std::time::Duration;

use reqwest::header::HeaderValue;

use address::BadForgeOptions;
use probe::CallProbe;

/// Address, token and time limits of a forge.
pub struct ForgeOptions {
    /// Such as `https://git.example.com`, with the path that the forge is served under if it has one.
    pub base_url: String,
    pub token: String,
    pub connect_timeout: Duration,
    /// Limit of one whole call, its body included.
    pub call_timeout: Duration,
    /// Watches each call.
    pub probe: Option<Arc<dyn CallProbe>>,
}

impl ForgeOptions {
    /// With 3 s to connect, and 15 s for a whole call.
    pub fn new(base_url: impl Into<String>, token: impl Into<String>) -> Self {
        let connect_timeout = Duration::from_secs(3);
        let call_timeout = Duration::from_secs(15);
        Self { base_url: base_url.into(), token: token.into(), connect_timeout, call_timeout, probe: None }
    }
}

/// Where a forge serves its API, and how it takes the token.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Api {
    /// Such as `api/v4`.
    pub root: &'static str,
    pub token_header: &'static str,
    pub token_prefix: &'static str,
    /// The rights that the token needs, as a sentence.
    pub token_needs: &'static str,
}

impl Api {
    /// The value of the token's header. No debug text shows it.
    pub fn token_value(&self, token: &str) -> Result<HeaderValue, BadForgeOptions> {
        if token.is_empty() {
            return Err(BadForgeOptions::Token);
        }
        let mut value = HeaderValue::from_str(&format!("{}{token}", self.token_prefix)).map_err(|_| BadForgeOptions::Token)?;
        value.set_sensitive(true);
        Ok(value)
    }
}
