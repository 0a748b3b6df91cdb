//! Signs requests for AWS with the usual credentials: variables, profile files, containers.
//!
//! EC2's metadata service is used only if a profile says so (`credential_source = Ec2InstanceMetadata`): on other
//! machines a command without credentials would wait for a time-out.

use aws_config::ecs::EcsCredentialsProvider;
use aws_config::environment::EnvironmentVariableCredentialsProvider;
use aws_config::meta::credentials::CredentialsProviderChain;
use aws_config::meta::region::ProvideRegion;
use aws_config::profile::{ProfileFileCredentialsProvider, ProfileFileRegionProvider};
use aws_credential_types::provider::ProvideCredentials;
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4;
use reqwest::Request;
use reqwest::header::{HeaderName, HeaderValue};
use time::OffsetDateTime;

use super::failure::{Failure, Kind};
use crate::environment::variable;

#[derive(Debug)]
pub struct Signer {
    credentials: CredentialsProviderChain,
    region: String,
}

impl Signer {
    /// # Errors
    /// If no region is known.
    pub async fn find(profile: Option<&str>, region: Option<String>) -> Result<Self, Failure> {
        let (mut keys, mut place) = (ProfileFileCredentialsProvider::builder(), ProfileFileRegionProvider::builder());
        if let Some(name) = profile {
            (keys, place) = (keys.profile_name(name), place.profile_name(name));
        }
        let given = region.or_else(|| variable("AWS_REGION")).or_else(|| variable("AWS_DEFAULT_REGION"));
        let region = match given {
            Some(region) => Some(region),
            None => place.build().region().await.map(|region| region.to_string()),
        };
        let region = region.ok_or_else(|| {
            Failure::new(Kind::Usage, "no AWS region is known: set AWS_REGION, or `region` in your profile in profiles.toml")
        })?;
        let files = keys.build();
        // A named profile wins over all other settings.
        let credentials = match profile {
            Some(_) => CredentialsProviderChain::first_try("Profile", files),
            None => CredentialsProviderChain::first_try("Environment", EnvironmentVariableCredentialsProvider::new())
                .or_else("Profile", files)
                .or_else("Container", EcsCredentialsProvider::builder().build()),
        };
        Ok(Self { credentials, region })
    }

    pub fn region(&self) -> &str {
        &self.region
    }

    /// Adds the headers of a signature for `service`.
    ///
    /// # Errors
    /// If there are no credentials.
    pub async fn sign(&self, service: &str, request: &mut Request) -> Result<(), Failure> {
        let credentials = self.credentials.provide_credentials().await.map_err(|why| {
            let mut cause: &dyn std::error::Error = &why;
            while let Some(deeper) = cause.source() {
                cause = deeper;
            }
            let next = "sign in to AWS, then try again. To use the credentials of the aws command, run\n  \
                        eval \"$(aws configure export-credentials --format env)\"";
            Failure::new(Kind::SignIn, format!("there are no AWS credentials ({cause}): {next}"))
        })?;
        let identity = credentials.into();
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
}
