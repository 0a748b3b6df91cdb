//! AWS configuration, from the environment variables and profile files that every AWS client reads.

use aws_config::ecs::EcsCredentialsProvider;
use aws_config::environment::EnvironmentVariableCredentialsProvider;
use aws_config::meta::credentials::CredentialsProviderChain;
use aws_config::meta::region::ProvideRegion;
use aws_config::profile::{ProfileFileCredentialsProvider, ProfileFileRegionProvider};
use aws_config::provider_config::ProviderConfig;
use aws_config::{BehaviorVersion, Region, SdkConfig};
use aws_sdk_sqs::config::SharedCredentialsProvider;

use crate::config::variable;

/// Profile files come last: an error in them ends the chain, and must not hide the container's role. EC2's metadata service is used only if
/// a profile says so (`credential_source = Ec2InstanceMetadata`): on other machines a call without credentials would wait for a time-out.
fn credentials(region: Option<Region>) -> CredentialsProviderChain {
    // A profile with a role needs the region for its call to STS.
    let files = ProfileFileCredentialsProvider::builder().configure(&ProviderConfig::default().with_region(region)).build();
    CredentialsProviderChain::first_try("Environment", EnvironmentVariableCredentialsProvider::new())
        .or_else("Container", EcsCredentialsProvider::builder().build())
        .or_else("Profile", files)
}

/// Variables have priority, so a function on Lambda reads no file.
pub(crate) async fn config() -> SdkConfig {
    let given = config_of(variable);
    let region = match given.region() {
        Some(region) => Some(region.clone()),
        None => ProfileFileRegionProvider::new().region().await,
    };
    let credentials = SharedCredentialsProvider::new(credentials(region.clone()));
    given.into_builder().region(region).credentials_provider(credentials).build()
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
