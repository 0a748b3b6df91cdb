//! Secrets Manager, from which a new database address is read after the server refused the password.

use std::time::Duration;

use aws_config::timeout::TimeoutConfig;
use aws_sdk_secretsmanager::Client;
use serde_json::{Map, Value};
use shared::{AddressSource, Looking};

use crate::aws;
use crate::config::SecretKey;
use crate::queue::{SdkConfig, causes};

/// Without a route to Secrets Manager (a VPC without an endpoint) a call would otherwise hang.
const CONNECT_LIMIT: Duration = Duration::from_secs(1);
const OPERATION_LIMIT: Duration = Duration::from_secs(3);

/// One value of a secret. Nothing is read before it is needed.
pub struct DatabaseSecret {
    key: SecretKey,
    config: Option<SdkConfig>,
}

impl DatabaseSecret {
    pub fn new(key: SecretKey) -> Self {
        Self { key, config: None }
    }

    /// Uses a given AWS configuration, such as a test's.
    pub fn with_config(key: SecretKey, config: SdkConfig) -> Self {
        Self { key, config: Some(config) }
    }

    async fn text(&self) -> Result<String, String> {
        let config = match &self.config {
            Some(config) => config.clone(),
            None => aws::config().await,
        };
        let limits = TimeoutConfig::builder().connect_timeout(CONNECT_LIMIT).operation_timeout(OPERATION_LIMIT).build();
        let client = Client::from_conf(aws_sdk_secretsmanager::config::Builder::from(&config).timeout_config(limits).build());
        let answer = client.get_secret_value().secret_id(&self.key.secret).send().await;
        let answer = answer.map_err(|error| format!("the secret {} cannot be read: {}", self.key.secret, causes(&error)))?;
        answer.secret_string.ok_or_else(|| format!("the secret {} is not a text", self.key.secret))
    }
}

impl AddressSource for DatabaseSecret {
    fn look(&self) -> Looking<'_> {
        Box::pin(async { value_of(&self.key, &self.text().await?) })
    }
}

/// The error never quotes the secret, not even a malformed one.
fn value_of(key: &SecretKey, text: &str) -> Result<String, String> {
    let SecretKey { secret, key } = key;
    let object: Map<String, Value> = serde_json::from_str(text).map_err(|_| format!("the secret {secret} is not a JSON object"))?;
    let value = object.get(key).and_then(Value::as_str).filter(|value| !value.is_empty());
    value.map(str::to_owned).ok_or_else(|| format!("the secret {secret} has no text under {key}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_does_not_show_a_malformed_secret() {
        let key = SecretKey { secret: "muster".into(), key: "database_url".into() };
        assert_eq!(value_of(&key, r#"{"database_url":"mysql://a"}"#), Ok("mysql://a".to_owned()));
        for wrong in ["hunter2", r#"["hunter2"]"#, r#"{"other":"hunter2"}"#, r#"{"database_url":""}"#, r#"{"hunter2":"#] {
            let why = value_of(&key, wrong).expect_err("malformed");
            assert!(!why.contains("hunter2"), "{why}");
        }
    }
}
