//! AWS configuration: region, credentials and address.
//!
//! A function has the credentials that Lambda gives it. Only `muster` calls the SDK's default chain, so the clients of STS and SSO are
//! not linked into the functions.

use std::sync::OnceLock;

use aws_config::ecs::EcsCredentialsProvider;
use aws_config::environment::EnvironmentVariableCredentialsProvider;
use aws_config::meta::credentials::CredentialsProviderChain;
use aws_config::profile::ProfileFileCredentialsProvider;
use aws_config::provider_config::ProviderConfig;
use aws_config::{BehaviorVersion, Region, SdkConfig};
use aws_sdk_sqs::config::SharedCredentialsProvider;
use futures_util::future::BoxFuture;

use crate::config::variable;

static LOAD: OnceLock<fn() -> BoxFuture<'static, SdkConfig>> = OnceLock::new();

/// Lets all AWS clients of this process use [`default_chain`]. Nothing is read before a client is needed.
pub fn use_default_chain() {
    LOAD.get_or_init(|| || Box::pin(default_chain(None, None)));
}

/// Region and credentials as every AWS tool finds them: variables, profile files (keys, roles, SSO, a process), web identity, the role of
/// the container, the role of the EC2 instance. A given `profile` or `region` has priority over the variables.
pub async fn default_chain(profile: Option<&str>, region: Option<String>) -> SdkConfig {
    let given = config_of(variable);
    let mut loader = aws_config::defaults(BehaviorVersion::v2026_01_12());
    if let Some(name) = profile {
        loader = loader.profile_name(name);
    }
    if let Some(region) = region.map(Region::new).or_else(|| given.region().cloned()) {
        loader = loader.region(region);
    }
    let found = Box::pin(loader.load()).await;
    let region = found.region().filter(|region| !region.as_ref().is_empty()).cloned();
    // The chain reads the variables first, even if it is given a profile.
    let of_profile = profile.map(|name| {
        let with_region = ProviderConfig::default().with_region(region.clone());
        SharedCredentialsProvider::new(ProfileFileCredentialsProvider::builder().configure(&with_region).profile_name(name).build())
    });
    let mut config = given.into_builder().region(region);
    config.set_credentials_provider(of_profile.or_else(|| found.credentials_provider()));
    config.build()
}

pub(crate) async fn config() -> SdkConfig {
    if let Some(load) = LOAD.get() {
        return load().await;
    }
    let of_lambda = CredentialsProviderChain::first_try("Environment", EnvironmentVariableCredentialsProvider::new())
        .or_else("Container", EcsCredentialsProvider::builder().build());
    config_of(variable).into_builder().credentials_provider(SharedCredentialsProvider::new(of_lambda)).build()
}

fn config_of(variable: impl Fn(&str) -> Option<String>) -> SdkConfig {
    let given = |name| variable(name).filter(|value| !value.is_empty());
    let is_true = |name| given(name).is_some_and(|value| value.eq_ignore_ascii_case("true"));
    let mut builder = SdkConfig::builder()
        .behavior_version(BehaviorVersion::v2026_01_12())
        .region(given("AWS_REGION").or_else(|| given("AWS_DEFAULT_REGION")).map(Region::new))
        .use_fips(is_true("AWS_USE_FIPS_ENDPOINT"))
        .use_dual_stack(is_true("AWS_USE_DUALSTACK_ENDPOINT"));
    builder.set_endpoint_url(given("AWS_ENDPOINT_URL"));
    builder.build()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_aws_variables_count_as_unset() {
        let of = |pairs: &[(&str, &str)]| {
            let config = config_of(|name| pairs.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()));
            (config.region().map(ToString::to_string), config.endpoint_url().map(str::to_owned), config.use_fips())
        };
        assert_eq!(of(&[]), (None, None, Some(false)));
        let elsewhere = [("AWS_REGION", ""), ("AWS_DEFAULT_REGION", "eu-west-1"), ("AWS_ENDPOINT_URL", "")];
        assert_eq!(of(&elsewhere), (Some("eu-west-1".to_owned()), None, Some(false)));
        let all = [
            ("AWS_REGION", "us-gov-west-1"),
            ("AWS_DEFAULT_REGION", "eu-west-1"),
            ("AWS_ENDPOINT_URL", "http://localhost:1"),
            ("AWS_USE_FIPS_ENDPOINT", "True"),
        ];
        assert_eq!(of(&all), (Some("us-gov-west-1".to_owned()), Some("http://localhost:1".to_owned()), Some(true)));
    }
}
