//! Reads values from Secrets Manager. No error quotes a secret, not even a malformed one.
//!
//! | reference | value |
//! |---|---|
//! | `SECRET` | the whole text of the secret with this name or ARN |
//! | `SECRET#KEY` | one text of a JSON object |
//! | `SECRET#KEY#VERSION` | the same, of this version; an empty version is the current one |
//! | `SECRET#mysql://HOST:PORT/DATABASE` | this URL, with the secret's `username` and `password` |

use std::time::Duration;

use aws_config::timeout::TimeoutConfig;
use aws_sdk_secretsmanager::Client;
use aws_sdk_secretsmanager::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_secretsmanager::operation::get_secret_value::GetSecretValueError;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value};
use shared::{AddressSource, Looking};
use tokio::sync::OnceCell;

use crate::aws;
use crate::config::SecretKey;
use crate::queue::{SdkConfig, causes};

/// Without a route to Secrets Manager (a VPC without an endpoint) a call would otherwise hang.
const CONNECT_LIMIT: Duration = Duration::from_secs(1);
const OPERATION_LIMIT: Duration = Duration::from_secs(5);
/// The key that template.yaml leaves empty for the forge's token.
const FORGE_TOKEN: &str = "forge_token";

static CLIENT: OnceCell<Client> = OnceCell::const_new();

/// Why a function lacks a secret or a setting.
#[derive(Debug, thiserror::Error)]
pub enum NotAvailable {
    /// Secrets Manager is slow, or throttles its callers. The next try can succeed.
    #[error("{0}")]
    NoAnswer(String),
    /// An operator must correct the stack.
    #[error("{0}")]
    Wrong(String),
}

/// The value that a reference names.
///
/// # Errors
/// If the secret cannot be read, or its key is missing or empty.
pub async fn read(reference: &str) -> Result<String, NotAvailable> {
    let client = CLIENT.get_or_init(|| async { client_of(&aws::config().await) }).await;
    read_with(client, reference).await
}

fn client_of(config: &SdkConfig) -> Client {
    let limits = TimeoutConfig::builder().connect_timeout(CONNECT_LIMIT).operation_timeout(OPERATION_LIMIT).build();
    Client::from_conf(aws_sdk_secretsmanager::config::Builder::from(config).timeout_config(limits).build())
}

async fn read_with(client: &Client, reference: &str) -> Result<String, NotAvailable> {
    let mut parts = reference.splitn(3, '#');
    let secret = parts.next().unwrap_or_default();
    let key = parts.next();
    let version = parts.next().filter(|version| !version.is_empty()).map(str::to_owned);
    let answer = Box::pin(client.get_secret_value().secret_id(secret).set_version_id(version).send()).await;
    let answer = answer.map_err(|error| {
        let why = format!("the secret {secret} cannot be read: {}", causes(&error));
        if may_pass(&error) { NotAvailable::NoAnswer(why) } else { NotAvailable::Wrong(why) }
    })?;
    let text = answer.secret_string.ok_or_else(|| NotAvailable::Wrong(format!("the secret {secret} is not a text")))?;
    match key {
        Some(key) => value_of(key, &text).map_err(|problem| NotAvailable::Wrong(format!("the secret {secret} {problem}"))),
        None => Ok(text),
    }
}

fn may_pass(error: &SdkError<GetSecretValueError>) -> bool {
    match error {
        SdkError::TimeoutError(_) | SdkError::ResponseError(_) => true,
        SdkError::DispatchFailure(failure) => failure.is_timeout() || failure.is_io(),
        SdkError::ServiceError(answer) => answer.raw().status().is_server_error() || answer.err().code() == Some("ThrottlingException"),
        _ => false,
    }
}

fn value_of(key: &str, text: &str) -> Result<String, String> {
    if let Some(address) = key.strip_prefix("mysql://") {
        let encoded = |key| value_of(key, text).map(|value| utf8_percent_encode(&value, NON_ALPHANUMERIC).to_string());
        return Ok(format!("mysql://{}:{}@{address}", encoded("username")?, encoded("password")?));
    }
    // CloudFormation cannot escape a value for JSON, so the copies of template.yaml have the form `read_at=TIME KEY=VALUE`.
    let value = if text.starts_with("read_at=") {
        text.split_once(&format!(" {key}=")).map(|(_, value)| value.to_owned())
    } else {
        let object: Map<String, Value> = serde_json::from_str(text).map_err(|_| "is not a JSON object")?;
        object.get(key).and_then(Value::as_str).map(str::to_owned)
    };
    let advice = if key == FORGE_TOKEN { "; `muster setup --stack NAME` stores the token" } else { "" };
    value.filter(|value| !value.is_empty()).ok_or_else(|| format!("has no text under {key}{advice}"))
}

/// The URL of a database, which is read again after the server refused the password.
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
}

impl AddressSource for DatabaseSecret {
    fn look(&self) -> Looking<'_> {
        Box::pin(async {
            let reference = format!("{}#{}", self.key.secret, self.key.key);
            let url = match &self.config {
                Some(config) => read_with(&client_of(config), &reference).await,
                None => read(&reference).await,
            };
            url.map_err(|why| why.to_string())
        })
    }
}

#[cfg(test)]
mod tests {
    use mysql_async::Opts;
    use serde_json::json;

    use super::*;

    #[test]
    fn an_error_does_not_show_a_malformed_secret() {
        assert_eq!(value_of("url", r#"{"url":"mysql://a"}"#), Ok("mysql://a".to_owned()));
        for wrong in ["hunter2", r#"["hunter2"]"#, r#"{"password":"hunter2"}"#, r#"{"url":""}"#, r#"{"hunter2":"#, "read_at= a=hunter2"] {
            for key in ["url", "mysql://host/muster"] {
                let why = value_of(key, wrong).expect_err("malformed");
                assert!(!why.contains("hunter2"), "{why}");
            }
        }
    }

    #[test]
    fn only_a_failure_of_the_service_may_pass() {
        use aws_sdk_secretsmanager::config::http::HttpResponse;
        use aws_sdk_secretsmanager::error::ErrorMetadata;

        let answer = |status: u16, code: &str| {
            let error = GetSecretValueError::generic(ErrorMetadata::builder().code(code).build());
            SdkError::service_error(error, HttpResponse::new(status.try_into().expect("a status"), "".into()))
        };
        assert!(may_pass(&SdkError::timeout_error("5 s have passed")));
        assert!(may_pass(&answer(400, "ThrottlingException")));
        assert!(may_pass(&answer(500, "InternalServiceError")));
        assert!(!may_pass(&answer(400, "AccessDeniedException")));
        assert!(!may_pass(&answer(400, "ResourceNotFoundException")));
    }

    #[test]
    fn a_generated_password_may_contain_any_punctuation() {
        let password: String = ('!'..='~').collect();
        let url = value_of("mysql://host:3307/muster", &json!({ "username": "a_b", "password": password }).to_string());
        let url = Opts::from_url(&url.expect("both keys are there")).expect("a URL");
        assert_eq!((url.user(), url.pass(), url.ip_or_hostname()), (Some("a_b"), Some(password.as_str()), "host"));
    }

    #[test]
    fn a_copy_keeps_its_value_unchanged() {
        assert_eq!(value_of("token", r#"read_at=12:00 token=a"\, token=b"#), Ok(r#"a"\, token=b"#.to_owned()));
    }
}
