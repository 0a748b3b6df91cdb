//! Finds the address of Muster and the credentials for a command.

use std::collections::BTreeMap;

use api::caller::{SignInMode, Stack};
use reqwest::Url;
use serde::Deserialize;
use tokio::sync::OnceCell;

use super::credentials::Credentials;
use super::failure::{Failure, Kind};
use super::functions::Functions;
use super::session::SessionFile;
use super::signature::Signer;
use super::{Call, Client};
use crate::environment::variable;
use crate::home;
use crate::input;
use crate::installation::Installation;
use crate::near::nearest;

/// Default address of `muster serve`.
const USUAL: &str = "http://127.0.0.1:8080";
const START: &str = "Start it in this checkout with `muster serve`, or name another server with --url or --profile.";
/// Separates the address of a local cloud from the id of an API in it.
const LOCAL_API: &str = "/_aws/execute-api/";

#[derive(Debug, Clone, Default, clap::Args)]
pub struct Connection {
    /// Address of the API [default: that of the checkout's server, of the profile, of a running demo, or http://127.0.0.1:8080]
    #[arg(long, global = true, env = "MUSTER_URL", value_name = "URL", help_heading = "Connection")]
    pub url: Option<String>,
    /// Name of a profile in the file profiles.toml
    #[arg(long, global = true, env = "MUSTER_PROFILE", value_name = "NAME", help_heading = "Connection")]
    pub profile: Option<String>,
}

/// `profiles.toml`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    /// The profile for a command that names none.
    default: Option<String>,
    #[serde(default)]
    profile: BTreeMap<String, Entry>,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    url: String,
    /// A command that prints a bearer token.
    token_command: Option<String>,
    /// Requests are signed with the usual AWS credentials. This is the default for an address of API Gateway.
    #[serde(default)]
    aws: bool,
    /// A profile of the AWS configuration.
    aws_profile: Option<String>,
    region: Option<String>,
    /// The name of the stack, if its API does not tell it.
    functions: Option<String>,
    /// Name of the operator in the audit; the user's name by default.
    actor: Option<String>,
}

#[derive(Debug)]
pub struct Profile {
    /// Without a slash at its end.
    pub url: String,
    pub token_command: Option<String>,
    pub credentials: Credentials,
    pub signer: Option<Signer>,
    /// `None`: orders can go only to `POST /ops`.
    pub functions: Option<Functions>,
    /// The answer of `GET /stack`.
    stack: OnceCell<Option<Stack>>,
    /// Source of the address, for messages.
    source: Source,
}

#[derive(Debug, Clone, PartialEq)]
enum Source {
    Given,
    Profile(String),
    Checkout,
    Demo,
    Usual,
}

fn wrong(message: String) -> Failure {
    Failure::new(Kind::Usage, message)
}

impl Profile {
    /// The profile with its credentials.
    pub async fn find(connection: &Connection) -> Result<Self, Failure> {
        let (entry, source) = choose(connection)?;
        let profile = Self::of(&entry, source)?;
        let mut credentials = Credentials::find(entry.token_command.as_deref(), profile.session().ok(), &profile.url).await?;
        let mut by_aws = entry.aws || region_of(&profile.url).is_some();
        if by_aws && matches!(credentials, Credentials::None | Credentials::GitHubJob(_)) {
            // The address does not show whether the stack takes signatures or tokens.
            let takes_tokens = if entry.aws { Ok(false) } else { profile.takes_only_tokens().await };
            match takes_tokens {
                Ok(true) => by_aws = false,
                // If the profile names the stack, an operator can give orders while the API is down.
                Err(failure) if entry.functions.is_none() => return Err(failure),
                Ok(false) | Err(_) => credentials = Credentials::None,
            }
        }
        let region = entry.region.clone().or_else(|| region_of(&profile.url));
        let signer = if by_aws { Some(Signer::find(entry.aws_profile.as_deref(), region).await?) } else { None };
        let functions = functions(&entry, &profile.url, signer.as_ref());
        Ok(Self { credentials, signer, functions, ..profile })
    }

    pub fn without_credentials(connection: &Connection) -> Result<Self, Failure> {
        let (entry, source) = choose(connection)?;
        Self::of(&entry, source)
    }

    fn of(entry: &Entry, source: Source) -> Result<Self, Failure> {
        let is_web = Url::parse(&entry.url).is_ok_and(|url| matches!(url.scheme(), "http" | "https") && url.has_host());
        if !is_web {
            return Err(wrong(format!(
                "{:?} is not the address of a Muster server; give one such as https://muster.example.com",
                entry.url
            )));
        }
        let url = entry.url.trim_end_matches('/').to_owned();
        Ok(Self {
            url,
            token_command: entry.token_command.clone(),
            credentials: Credentials::None,
            signer: None,
            functions: None,
            stack: OnceCell::new(),
            source,
        })
    }

    /// The stack to which the address belongs. `None`: it names none, as `muster serve` does.
    pub async fn stack(&self) -> Result<Option<&Stack>, Failure> {
        let ask = async || {
            let anonymous = Self::of(&Entry { url: self.url.clone(), ..Entry::default() }, self.source.clone())?;
            match Client::of(anonymous)?.call(Call::get("/stack")).await {
                Ok(answer) => Ok(serde_json::from_value(answer).ok()),
                Err(failure) if failure.kind() == Kind::Unavailable => Err(failure),
                Err(_) => Ok(None),
            }
        };
        Ok(self.stack.get_or_try_init(ask).await?.as_ref())
    }

    /// The id of the API, if its address has it.
    pub fn api_id(&self) -> Option<&str> {
        match self.url.split_once(LOCAL_API) {
            Some((_, path)) => path.split('/').next(),
            None => self.url.split_once(".execute-api.")?.0.rsplit('/').next(),
        }
    }

    pub async fn takes_only_tokens(&self) -> Result<bool, Failure> {
        Ok(self.stack().await?.is_some_and(|stack| stack.callers_sign_in_with == SignInMode::Tokens))
    }

    /// Sends all orders to the functions of this stack, with the usual AWS credentials.
    pub(super) async fn invoke_always(&mut self, stack: &str, api_id: &str, region: &str) -> Result<(), Failure> {
        self.signer = Some(Signer::find(None, Some(region.to_owned())).await?);
        let found = functions(&Entry::default(), &self.url, self.signer.as_ref());
        self.functions = found.map(|functions| Functions { stack: Some(stack.to_owned()), api_id: Some(api_id.to_owned()), ..functions });
        Ok(())
    }

    /// The file for the tokens of `muster login`.
    pub fn session(&self) -> Result<SessionFile, Failure> {
        let name = if let Source::Profile(name) = &self.source { Some(name.as_str()) } else { None };
        SessionFile::of(name, &self.url).ok_or_else(|| wrong("there is no folder for your session; set HOME or XDG_CONFIG_HOME".into()))
    }

    /// Whether nothing names a server, so that the address is only the usual one.
    pub fn is_guessed(&self) -> bool {
        self.source == Source::Usual
    }

    /// What the user can do if the server does not answer.
    pub fn hint(&self) -> String {
        match &self.source {
            Source::Given => "Check the address that --url or MUSTER_URL gives.".to_owned(),
            Source::Profile(name) => format!("Check the url of the profile {name}, or choose another profile with --profile."),
            Source::Checkout => START.to_owned(),
            Source::Demo => "The demo has ended: start it again with `muster serve --demo`.".to_owned(),
            Source::Usual => {
                "Start a demo server with `muster serve --demo`, or give the address of your server with --url or --profile.".to_owned()
            }
        }
    }

    /// Adds the source of the token to a refused sign-in.
    pub fn explain(&self, failure: Failure) -> Failure {
        if !failure.is_about_credentials() {
            return failure;
        }
        failure.then(match &self.credentials {
            Credentials::None if self.signer.is_some() => {
                "The request was signed with your AWS credentials: they need the stack's CallerPolicy. If it takes tokens, run `muster login`."
            }
            credentials => credentials.hint(),
        })
    }
}

/// The region in the address of an API Gateway.
fn region_of(url: &str) -> Option<String> {
    let url = Url::parse(url).ok()?;
    let (_, rest) = url.host_str()?.split_once(".execute-api.")?;
    let (region, domain) = rest.split_once('.')?;
    matches!(domain, "amazonaws.com" | "amazonaws.com.cn").then(|| region.to_owned())
}

/// On AWS and in a local cloud, operators can invoke functions.
fn functions(entry: &Entry, url: &str, signer: Option<&Signer>) -> Option<Functions> {
    let local = url.split_once(LOCAL_API).map(|(cloud, _)| cloud.to_owned());
    let endpoint = match (local, signer) {
        (Some(cloud), _) => cloud,
        (None, Some(signer)) => signer.endpoint("lambda", "AWS_ENDPOINT_URL_LAMBDA"),
        (None, None) => return None,
    };
    let actor = entry.actor.clone().or_else(|| variable("USER")).unwrap_or_else(|| "operator".to_owned());
    Some(Functions { stack: entry.functions.clone(), api_id: None, endpoint: endpoint.trim_end_matches('/').to_owned(), actor })
}

/// The address or profile that the user gave; else the checkout's server; else the default profile, a running demo, or the usual address.
fn choose(connection: &Connection) -> Result<(Entry, Source), Failure> {
    let entry = |url: &str| Entry { url: url.to_owned(), ..Entry::default() };
    // An address given with a profile replaces the profile's own. If only an address is given, no file is read.
    if let (Some(url), None) = (&connection.url, &connection.profile) {
        return Ok((entry(url), Source::Given));
    }
    if connection.profile.is_none()
        && let Some(installation) = Installation::of_checkout()
    {
        let stopped = || Failure::new(Kind::Unavailable, "the Muster of this repository does not run").then(START);
        return Ok((entry(&installation.running().ok_or_else(stopped)?.0), Source::Checkout));
    }
    let file = read()?;
    if let Some(name) = connection.profile.as_ref().or(file.default.as_ref()) {
        let Some(found) = file.profile.get(name) else {
            let meant = nearest(name, file.profile.keys().map(String::as_str)).map(|one| format!("; did you mean {one}?"));
            let names: Vec<&str> = file.profile.keys().map(String::as_str).collect();
            let known =
                if names.is_empty() { "; the file has no profiles".to_owned() } else { format!("; the profiles are {}", names.join(", ")) };
            let place = home::profiles().map(|path| path.display().to_string()).unwrap_or_default();
            return Err(wrong(format!("there is no profile {name} in {place}{}", meant.unwrap_or(known))));
        };
        let url = connection.url.clone().unwrap_or_else(|| found.url.clone());
        // The profile's stack belongs to the profile's address.
        let functions = if url.trim_end_matches('/') == found.url.trim_end_matches('/') { found.functions.clone() } else { None };
        return Ok((Entry { url, functions, ..found.clone() }, Source::Profile(name.clone())));
    }
    Ok(home::demo().map_or_else(|| (entry(USUAL), Source::Usual), |url| (entry(&url), Source::Demo)))
}

fn read() -> Result<File, Failure> {
    let Some(path) = home::profiles().filter(|path| path.exists()) else { return Ok(File::default()) };
    input::settings(&path).map_err(|why| {
        let hint = if why.contains("`token`") {
            "\nDo not write a token into this file: set MUSTER_TOKEN, or give a token_command that prints it."
        } else {
            ""
        };
        wrong(why + hint)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_address_determines_how_operators_sign_in() {
        assert_eq!(region_of("https://abc.execute-api.eu-west-1.amazonaws.com").as_deref(), Some("eu-west-1"));
        for other in ["https://muster.example.com", "https://x.execute-api.evil.example.com", "nonsense"] {
            assert_eq!(region_of(other), None, "{other}");
        }
        let entry = Entry { actor: Some("ana".into()), ..Entry::default() };
        let found = functions(&entry, "http://127.0.0.1:4566/_aws/execute-api/x/$default", None);
        assert_eq!(found, Some(Functions { stack: None, api_id: None, endpoint: "http://127.0.0.1:4566".into(), actor: "ana".into() }));
        assert_eq!(functions(&entry, "http://127.0.0.1:8080", None), None);
    }
}
