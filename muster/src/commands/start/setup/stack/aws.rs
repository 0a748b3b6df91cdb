//! The calls of `setup --stack` to CloudFormation, Secrets Manager and Lambda.

use std::error::Error;

use aws_config::retry::RetryConfig;
use aws_config::{BehaviorVersion, Region, SdkConfig};
use aws_credential_types::Credentials;
use aws_credential_types::provider::SharedCredentialsProvider;
use aws_sdk_secretsmanager::config::StalledStreamProtectionConfig;
use aws_sdk_secretsmanager::error::{ProvideErrorMetadata, SdkError};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::redirect::Policy;
use serde_json::{Map, Value, json};

use super::connection::Connection;
use super::xml::{self, Description, text_of};
use crate::client::failure::{Failure, Kind};
use crate::client::signature::Signer;
use crate::client::{cause, first_cause, http_client};
use crate::commands::start::setup::question::Question;
use crate::commands::start::setup::wrong;

struct Service {
    name: &'static str,
    /// Its name in addresses and signatures.
    id: &'static str,
    /// It can name another address of the service.
    variable: &'static str,
}

const CLOUDFORMATION: Service = Service { name: "CloudFormation", id: "cloudformation", variable: "AWS_ENDPOINT_URL_CLOUDFORMATION" };
const SECRETS_MANAGER: Service = Service { name: "Secrets Manager", id: "secretsmanager", variable: "AWS_ENDPOINT_URL_SECRETS_MANAGER" };
const LAMBDA: Service = Service { name: "Lambda", id: "lambda", variable: "AWS_ENDPOINT_URL_LAMBDA" };
const DESCRIBE_STACKS: &str = "Action=DescribeStacks&Version=2010-05-15";

/// One key of a secret whose text is a JSON object.
pub struct SecretKey {
    pub secret: String,
    pub key: String,
}

impl SecretKey {
    /// Reads an output of the form `SECRET#KEY`. A version may follow.
    pub fn parse(reference: &str) -> Option<Self> {
        let mut parts = reference.split('#');
        Some(Self { secret: parts.next()?.to_owned(), key: parts.next()?.to_owned() })
    }
}

pub struct Account {
    signer: Signer,
}

impl Account {
    pub async fn find(can_ask: bool) -> Result<Self, Failure> {
        if let Ok(signer) = Signer::find(None, None).await {
            return Ok(Self { signer });
        }
        let question = Question { text: "The AWS region of the stack", option: "AWS_REGION", given: None, default: None };
        Ok(Self { signer: Signer::find(None, Some(question.ask(can_ask, region)?)).await? })
    }

    pub fn region(&self) -> &str {
        self.signer.region()
    }

    pub async fn describe(&self, stack: &str) -> Result<Description, Failure> {
        let form = format!("{DESCRIBE_STACKS}&StackName={}", utf8_percent_encode(stack, NON_ALPHANUMERIC));
        let xml = self.ask_cloudformation(form).await.map_err(|failure| {
            let message = format!("the stack {stack} cannot be read in {}: {}", self.region(), failure.message());
            failure.reworded(message).then("AWS_REGION and AWS_PROFILE choose the region and the account.")
        })?;
        xml::stacks(&xml).and_then(|mut stacks| stacks.pop()).ok_or_else(|| unreadable(&CLOUDFORMATION))
    }

    /// All stacks of the region.
    pub async fn stacks(&self) -> Result<Vec<Description>, Failure> {
        let mut stacks = Vec::new();
        let mut form = DESCRIBE_STACKS.to_owned();
        loop {
            let page = self.ask_cloudformation(form).await?;
            stacks.extend(xml::stacks(&page).ok_or_else(|| unreadable(&CLOUDFORMATION))?);
            let Some(next) = text_of(&page, "NextToken") else { return Ok(stacks) };
            form = format!("{DESCRIBE_STACKS}&NextToken={}", utf8_percent_encode(&next, NON_ALPHANUMERIC));
        }
    }

    /// The concurrent executions of Lambda that no function of the region has reserved.
    pub async fn unreserved_executions(&self) -> Result<u32, Failure> {
        let settings = self.call(&LAMBDA, |config| aws_sdk_lambda::Client::new(config).get_account_settings().send()).await?;
        let free = settings.account_limit.and_then(|limit| limit.unreserved_concurrent_executions);
        free.and_then(|free| u32::try_from(free).ok()).ok_or_else(|| unreadable(&LAMBDA))
    }

    /// `None`: the key is missing or empty.
    pub async fn read(&self, at: &SecretKey) -> Result<Option<String>, Failure> {
        Ok(self.keys(&at.secret).await?.get(&at.key).and_then(Value::as_str).filter(|value| !value.is_empty()).map(str::to_owned))
    }

    /// The other keys of the secret stay.
    pub async fn write(&self, at: &SecretKey, value: &str) -> Result<(), Failure> {
        let mut keys = self.keys(&at.secret).await?;
        keys.insert(at.key.clone(), value.into());
        self.replace(&at.secret, &json!(keys).to_string()).await
    }

    pub async fn text(&self, secret: &str) -> Result<String, Failure> {
        let get = |config: &SdkConfig| aws_sdk_secretsmanager::Client::new(config).get_secret_value().secret_id(secret).send();
        let answer = self.call(&SECRETS_MANAGER, get).await.map_err(|failure| about_secret("GetSecretValue", secret, failure))?;
        Ok(answer.secret_string.unwrap_or_default())
    }

    pub async fn replace(&self, secret: &str, text: &str) -> Result<(), Failure> {
        let put = |config: &SdkConfig| {
            aws_sdk_secretsmanager::Client::new(config).put_secret_value().secret_id(secret).secret_string(text).send()
        };
        self.call(&SECRETS_MANAGER, put).await.map(drop).map_err(|failure| about_secret("PutSecretValue", secret, failure))
    }

    async fn keys(&self, secret: &str) -> Result<Map<String, Value>, Failure> {
        // The error of the parser could quote the secret.
        serde_json::from_str(&self.text(secret).await?).map_err(|_| wrong(format!("the secret {secret} is not a JSON object")))
    }

    async fn call<T, E, F>(&self, service: &Service, send: impl FnOnce(&SdkConfig) -> F) -> Result<T, Failure>
    where
        E: Error + ProvideErrorMetadata + 'static,
        F: Future<Output = Result<T, SdkError<E>>>,
    {
        let url = self.signer.endpoint(service.id, service.variable);
        let config = sdk_config(&url, self.region(), self.signer.credentials().await?)?;
        let sent = Box::pin(send(&config));
        sent.await.map_err(|why| failure_of(service, &url, &why))
    }

    /// The SDK's crate for CloudFormation would make each build longer, for only one action.
    async fn ask_cloudformation(&self, form: String) -> Result<String, Failure> {
        let url = self.signer.endpoint(CLOUDFORMATION.id, CLOUDFORMATION.variable);
        let http = http_client(&url, Policy::none())?;
        let request = http.post(&url).header("content-type", "application/x-www-form-urlencoded").body(form);
        let mut request = request.build().map_err(|_| invalid(&url))?;
        self.signer.sign(CLOUDFORMATION.id, &mut request).await?;
        let answer = http.execute(request).await.map_err(|why| silent(&url, &cause(&why)))?;
        let status = answer.status();
        let text = answer.text().await.map_err(|why| silent(&url, &cause(&why)))?;
        if status.is_success() { Ok(text) } else { Err(refusal_in_xml(status.as_u16(), &text)) }
    }
}

fn sdk_config(url: &str, region: &str, credentials: Credentials) -> Result<SdkConfig, Failure> {
    if !reqwest::Url::parse(url).is_ok_and(|url| url.has_host()) {
        return Err(invalid(url));
    }
    Ok(SdkConfig::builder()
        .behavior_version(BehaviorVersion::v2026_01_12())
        .region(Region::new(region.to_owned()))
        .credentials_provider(SharedCredentialsProvider::new(credentials))
        .endpoint_url(url)
        .retry_config(RetryConfig::standard())
        .http_client(Connection(http_client(url, Policy::none())?))
        // That client has its own time limits.
        .stalled_stream_protection(StalledStreamProtectionConfig::disabled())
        .build())
}

fn failure_of<E: Error + ProvideErrorMetadata + 'static>(service: &Service, url: &str, why: &SdkError<E>) -> Failure {
    match why.raw_response().map(|answer| answer.status()) {
        // The error of the parser could quote a secret.
        Some(status) if status.is_success() => unreadable(service),
        Some(status) => refusal(status.as_u16(), why.code().unwrap_or_default(), why.message().unwrap_or_default()),
        None => {
            let of_http = std::iter::successors(why.source(), |&one| one.source()).find_map(|one| one.downcast_ref::<reqwest::Error>());
            silent(url, &of_http.map_or_else(|| first_cause(why), cause))
        }
    }
}

fn refusal_in_xml(status: u16, xml: &str) -> Failure {
    refusal(status, &text_of(xml, "Code").unwrap_or_default(), &text_of(xml, "Message").unwrap_or_default())
}

/// Most errors have the status 400. CloudFormation has no code for a missing stack.
fn refusal(status: u16, code: &str, message: &str) -> Failure {
    let kind = if matches!(status, 401 | 403) || code.starts_with("AccessDenied") {
        Kind::SignIn
    } else if status >= 500 || code.starts_with("Throttling") {
        Kind::Unavailable
    } else if code.starts_with("ResourceNotFound") || message.ends_with("does not exist") {
        Kind::NotFound
    } else {
        Kind::Usage
    };
    Failure::new(kind, if message.is_empty() { format!("AWS answers with the status {status}") } else { message.to_owned() })
}

fn about_secret(action: &str, secret: &str, failure: Failure) -> Failure {
    let message = format!("{action} has failed for the secret {secret}: {}", failure.message());
    failure.reworded(message)
}

fn invalid(url: &str) -> Failure {
    wrong(format!("{url} is not a valid address"))
}

fn silent(url: &str, why: &str) -> Failure {
    Failure::new(Kind::Unavailable, format!("{url} does not answer ({why})"))
}

fn unreadable(service: &Service) -> Failure {
    wrong(format!("the answer is not one of {}; check AWS_ENDPOINT_URL", service.name))
}

/// It becomes a part of a host name.
fn region(text: &str) -> Result<String, String> {
    let is_plain = text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-');
    let is_region = is_plain && text.rsplit_once('-').is_some_and(|(_, number)| number.parse::<u8>().is_ok());
    if is_region { Ok(text.to_owned()) } else { Err("give a region such as eu-west-1".to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_of_cloudformation_has_its_exit_code() {
        for (status, text, kind, message) in [
            (400, "<Error><Code>ValidationError</Code><Message>x does not exist</Message></Error>", Kind::NotFound, "x does not exist"),
            (400, "<Error><Code>Throttling</Code><Message>Rate exceeded</Message></Error>", Kind::Unavailable, "Rate exceeded"),
            (502, "Bad Gateway", Kind::Unavailable, "AWS answers with the status 502"),
        ] {
            assert_eq!(refusal_in_xml(status, text), Failure::new(kind, message));
        }
    }

    #[tokio::test]
    async fn an_answer_of_secrets_manager_gives_the_secret_or_an_exit_code() {
        for (status, text, expected) in [
            (200, r#"{"SecretString":"hunter2"}"#, Ok("hunter2")),
            (400, r#"{"__type":"AccessDeniedException","Message":"not authorized"}"#, Err((Kind::SignIn, "not authorized"))),
            (400, r#"{"__type":"ResourceNotFoundException","message":"no such secret"}"#, Err((Kind::NotFound, "no such secret"))),
            (501, "Not Implemented", Err((Kind::Unavailable, "AWS answers with the status 501"))),
            (200, "<html>a proxy</html>", Err((Kind::Usage, "the answer is not one of Secrets Manager; check AWS_ENDPOINT_URL"))),
        ] {
            let status = reqwest::StatusCode::from_u16(status).expect("a status");
            let answer = move |body: String| {
                assert_eq!(body, r#"{"SecretId":"forge"}"#);
                std::future::ready((status, text))
            };
            let router = axum::Router::new().route("/", axum::routing::post(answer));
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
            let url = format!("http://{}", listener.local_addr().expect("its address"));
            tokio::spawn(async move { axum::serve(listener, router).await });
            let config = sdk_config(&url, "eu-west-1", Credentials::new("id", "key", None, None, "test")).expect("a valid address");
            let found = aws_sdk_secretsmanager::Client::new(&config).get_secret_value().secret_id("forge").send().await;
            let found = found.map(|one| one.secret_string.unwrap_or_default()).map_err(|why| failure_of(&SECRETS_MANAGER, &url, &why));
            assert_eq!(found, expected.map(str::to_owned).map_err(|(kind, message)| Failure::new(kind, message)));
        }
    }
}
