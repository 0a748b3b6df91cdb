//! The calls of `setup --stack` to CloudFormation, Secrets Manager and Lambda.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Method;
use reqwest::redirect::Policy;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::xml::{self, Description, text_of};
use crate::client::failure::{Failure, Kind};
use crate::client::signature::Signer;
use crate::client::{cause, http_client};
use crate::commands::setup::question::Question;
use crate::commands::setup::wrong;

struct Endpoint {
    service: &'static str,
    /// It can name another address of the service.
    variable: &'static str,
    method: Method,
    path: &'static str,
    content_type: &'static str,
}

const CLOUDFORMATION: Endpoint = Endpoint {
    service: "cloudformation",
    variable: "AWS_ENDPOINT_URL_CLOUDFORMATION",
    method: Method::POST,
    path: "",
    content_type: "application/x-www-form-urlencoded",
};
const SECRETS_MANAGER: Endpoint = Endpoint {
    service: "secretsmanager",
    variable: "AWS_ENDPOINT_URL_SECRETS_MANAGER",
    method: Method::POST,
    path: "",
    content_type: "application/x-amz-json-1.1",
};
const LAMBDA_SETTINGS: Endpoint = Endpoint {
    service: "lambda",
    variable: "AWS_ENDPOINT_URL_LAMBDA",
    method: Method::GET,
    path: "/2016-08-19/account-settings",
    content_type: "application/json",
};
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

#[derive(Default, Deserialize)]
#[serde(default)]
struct SecretsAnswer {
    #[serde(rename = "SecretString")]
    text: String,
    #[serde(rename = "__type")]
    code: String,
    #[serde(alias = "Message")]
    message: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct LambdaSettings {
    account_limit: LambdaLimit,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct LambdaLimit {
    unreserved_concurrent_executions: u32,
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
        let xml = self.send(&CLOUDFORMATION, None, form).await.map_err(|failure| {
            let message = format!("the stack {stack} cannot be read in {}: {}", self.region(), failure.message());
            failure.reworded(message).then("AWS_REGION and AWS_PROFILE choose the region and the account.")
        })?;
        xml::stacks(&xml).and_then(|mut stacks| stacks.pop()).ok_or_else(|| unreadable("CloudFormation"))
    }

    /// All stacks of the region.
    pub async fn stacks(&self) -> Result<Vec<Description>, Failure> {
        let mut stacks = Vec::new();
        let mut form = DESCRIBE_STACKS.to_owned();
        loop {
            let page = self.send(&CLOUDFORMATION, None, form).await?;
            stacks.extend(xml::stacks(&page).ok_or_else(|| unreadable("CloudFormation"))?);
            let Some(next) = text_of(&page, "NextToken") else { return Ok(stacks) };
            form = format!("{DESCRIBE_STACKS}&NextToken={}", utf8_percent_encode(&next, NON_ALPHANUMERIC));
        }
    }

    /// The concurrent executions of Lambda that no function of the region has reserved.
    pub async fn unreserved_executions(&self) -> Result<u32, Failure> {
        let text = self.send(&LAMBDA_SETTINGS, None, String::new()).await?;
        let settings: LambdaSettings = serde_json::from_str(&text).map_err(|_| unreadable("Lambda"))?;
        Ok(settings.account_limit.unreserved_concurrent_executions)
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
        Ok(self.on_secret("GetSecretValue", secret, &json!({ "SecretId": secret })).await?.text)
    }

    pub async fn replace(&self, secret: &str, text: &str) -> Result<(), Failure> {
        let body = json!({ "SecretId": secret, "SecretString": text, "ClientRequestToken": Uuid::now_v7().to_string() });
        self.on_secret("PutSecretValue", secret, &body).await.map(drop)
    }

    async fn keys(&self, secret: &str) -> Result<Map<String, Value>, Failure> {
        // The error of the parser could quote the secret.
        serde_json::from_str(&self.text(secret).await?).map_err(|_| wrong(format!("the secret {secret} is not a JSON object")))
    }

    async fn on_secret(&self, action: &str, secret: &str, body: &Value) -> Result<SecretsAnswer, Failure> {
        let text = self.send(&SECRETS_MANAGER, Some(action), body.to_string()).await.map_err(|failure| {
            let message = format!("{action} has failed for the secret {secret}: {}", failure.message());
            failure.reworded(message)
        })?;
        Ok(serde_json::from_str(&text).unwrap_or_default())
    }

    async fn send(&self, endpoint: &Endpoint, target: Option<&str>, body: String) -> Result<String, Failure> {
        let url = self.signer.endpoint(endpoint.service, endpoint.variable) + endpoint.path;
        let http = http_client(&url, Policy::none())?;
        let mut request = http.request(endpoint.method.clone(), &url).header("content-type", endpoint.content_type).body(body);
        if let Some(action) = target {
            request = request.header("x-amz-target", format!("{}.{action}", endpoint.service));
        }
        let mut request = request.build().map_err(|_| wrong(format!("{url} is not a valid address")))?;
        self.signer.sign(endpoint.service, &mut request).await?;
        let silent = |why: reqwest::Error| Failure::new(Kind::Unavailable, format!("{url} does not answer ({})", cause(&why)));
        let answer = http.execute(request).await.map_err(silent)?;
        let status = answer.status();
        let text = answer.text().await.map_err(silent)?;
        if status.is_success() { Ok(text) } else { Err(refusal(status.as_u16(), &text)) }
    }
}

/// CloudFormation answers in XML, and the others in JSON. Most errors have the status 400.
fn refusal(status: u16, text: &str) -> Failure {
    let json: SecretsAnswer = serde_json::from_str(text).unwrap_or_default();
    let code = text_of(text, "Code").unwrap_or(json.code);
    let message = text_of(text, "Message").unwrap_or(json.message);
    let kind = if matches!(status, 401 | 403) || code.starts_with("AccessDenied") {
        Kind::SignIn
    } else if status >= 500 || code.starts_with("Throttling") {
        Kind::Unavailable
    } else if code.starts_with("ResourceNotFound") || message.ends_with("does not exist") {
        Kind::NotFound
    } else {
        Kind::Usage
    };
    Failure::new(kind, if message.is_empty() { format!("AWS answers with the status {status}") } else { message })
}

fn unreadable(service: &str) -> Failure {
    wrong(format!("the answer is not one of {service}; check AWS_ENDPOINT_URL"))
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
    fn an_error_of_either_service_has_its_exit_code() {
        for (status, text, kind, message) in [
            (400, "<Error><Code>ValidationError</Code><Message>x does not exist</Message></Error>", Kind::NotFound, "x does not exist"),
            (400, "<Error><Code>Throttling</Code><Message>Rate exceeded</Message></Error>", Kind::Unavailable, "Rate exceeded"),
            (400, r#"{"__type":"AccessDeniedException","Message":"not authorized"}"#, Kind::SignIn, "not authorized"),
            (502, "Bad Gateway", Kind::Unavailable, "AWS answers with the status 502"),
        ] {
            assert_eq!(refusal(status, text), Failure::new(kind, message));
        }
    }
}
