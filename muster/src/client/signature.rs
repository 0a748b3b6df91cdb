//! Signs requests for AWS with the credentials of the SDK's default chain.

use std::time::Duration;

use aws_credential_types::Credentials;
use aws_credential_types::provider::{ProvideCredentials, SharedCredentialsProvider};
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4;
use reqwest::Request;
use reqwest::header::{HeaderName, HeaderValue};
use time::OffsetDateTime;
use tokio::sync::Mutex;

use super::failure::{Failure, Kind};
use crate::environment::variable;

/// Credentials that expire within this time are fetched again.
const RENEW_WITHIN: Duration = Duration::from_secs(120);

#[derive(Debug)]
pub struct Signer {
    provider: SharedCredentialsProvider,
    /// The provider has no cache: without this one, each call of `watch` or `import` would assume the role again.
    fetched: Mutex<Option<Credentials>>,
    region: String,
}

impl Signer {
    /// # Errors
    /// If no region is known.
    pub async fn find(profile: Option<&str>, region: Option<String>) -> Result<Self, Failure> {
        let config = adapters::aws::default_chain(profile, region).await;
        let (Some(region), Some(provider)) = (config.region(), config.credentials_provider()) else {
            return Err(Failure::new(Kind::Usage, "no AWS region is known: set AWS_REGION, or `region` in your profile in profiles.toml"));
        };
        Ok(Self { provider, fetched: Mutex::default(), region: region.to_string() })
    }

    pub fn region(&self) -> &str {
        &self.region
    }

    /// The address of a service in the region, without a slash at its end. Its own variable, or `AWS_ENDPOINT_URL`, can name another one.
    pub fn endpoint(&self, service: &str, own_variable: &str) -> String {
        if let Some(given) = variable(own_variable).or_else(|| variable("AWS_ENDPOINT_URL")) {
            return given.trim_end_matches('/').to_owned();
        }
        let domain = if self.region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
        format!("https://{service}.{}.{domain}", self.region)
    }

    /// Adds the headers of a signature for `service`.
    ///
    /// # Errors
    /// If there are no credentials.
    pub async fn sign(&self, service: &str, request: &mut Request) -> Result<(), Failure> {
        let identity = self.credentials().await?.into();
        let wrong = |why: String| Failure::new(Kind::Usage, format!("the request cannot be signed: {why}"));
        let parameters = v4::SigningParams::builder()
            .identity(&identity)
            .region(&self.region)
            .name(service)
            .time(OffsetDateTime::now_utc().into())
            .settings(SigningSettings::default())
            .build()
            .map_err(|why| wrong(why.to_string()))?
            .into();
        let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
        let headers = request.headers().iter().filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)));
        let signable = SignableRequest::new(request.method().as_str(), request.url().as_str(), headers, SignableBody::Bytes(body));
        let signed = sign(signable.map_err(|why| wrong(why.to_string()))?, &parameters).map_err(|why| wrong(why.to_string()))?;
        let (instructions, _) = signed.into_parts();
        for (name, value) in instructions.headers() {
            if let (Ok(name), Ok(value)) = (HeaderName::from_bytes(name.as_bytes()), HeaderValue::from_str(value)) {
                request.headers_mut().insert(name, value);
            }
        }
        Ok(())
    }

    /// # Errors
    /// If there are none.
    pub async fn credentials(&self) -> Result<Credentials, Failure> {
        let mut fetched = self.fetched.lock().await;
        let lasts = |one: &&Credentials| one.expiry().is_none_or(|end| end > OffsetDateTime::now_utc() + RENEW_WITHIN);
        if let Some(credentials) = fetched.as_ref().filter(lasts) {
            return Ok(credentials.clone());
        }
        let credentials = self.provider.provide_credentials().await.map_err(|why| {
            let next = "sign in to AWS, for example with `aws sso login`, then try again. If only the aws command has credentials, run\n  \
                        eval \"$(aws configure export-credentials --format env)\"";
            Failure::new(Kind::SignIn, format!("there are no AWS credentials ({}): {next}", super::first_cause(&why)))
        })?;
        Ok(fetched.insert(credentials).clone())
    }
}
