//! Finds the forge of a remote, and gets a token for it.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::sync::Arc;

use adapters::forge::github::GitHub;
use adapters::forge::{Forge, ForgeError, ForgeKind, ForgeOptions, Preflight, ProjectRef};
use reqwest::redirect::Policy;
use serde_json::Value;

use super::{Setup, answer, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{cause, http_client};
use crate::environment::variable;
use crate::remote::Remote;
use crate::typed::trimmed;

pub struct Found {
    client: Arc<dyn Forge>,
    pub project: String,
    /// By the names of their variables.
    pub settings: BTreeMap<&'static str, String>,
}

/// Options win over the stored settings, and those over the remote.
pub async fn find(options: &Setup, remote: &Remote, stored: &impl Fn(&str) -> Option<String>) -> Result<Found, Failure> {
    let given = given_url(options).or_else(|| stored("FORGE_URL"));
    // A token goes only to the address for which it was given.
    let is_same_forge = given == stored("FORGE_URL");
    let stored = |name: &str| stored(name).filter(|_| is_same_forge);
    // The forge can lie below a path. The last two names always belong to the project.
    let names: Vec<&str> = remote.path.split('/').collect();
    let below = (0..names.len() - 1).map(|count| [&[remote.site.as_str()], &names[..count]].concat().join("/"));
    let addresses: Vec<String> = given.map_or_else(|| below.collect(), |url| vec![url]);
    let (kind, url) = match (options.forge.or_else(|| ForgeKind::parse(&stored("FORGE")?)), addresses.as_slice()) {
        (Some(kind), [url]) => (kind, url.clone()),
        (Some(kind), _) => (kind, recognize(&addresses).await.map_or_else(|_| remote.site.clone(), |(_, url)| url)),
        (None, _) => recognize(&addresses).await.map_err(|why| {
            wrong(format!(
                "no forge was recognized at {} ({why}); give its address with --forge-url, and its kind with --forge",
                addresses[0]
            ))
        })?,
    };
    let root = url.splitn(4, '/').nth(3).unwrap_or_default();
    let project = remote.path.strip_prefix(&format!("{root}/")).filter(|rest| rest.contains('/')).unwrap_or(&remote.path).to_owned();

    let token = variable("FORGE_TOKEN").or_else(|| stored("FORGE_TOKEN")).or_else(|| ask_for_token(kind, &url));
    let token = trimmed(&token.ok_or_else(|| wrong(format!("set FORGE_TOKEN to a token of {url} with {}", scopes(kind))))?).to_owned();
    let app_id = variable("FORGE_APP_ID").or_else(|| stored("FORGE_APP_ID")).filter(|_| kind == ForgeKind::GitHub);
    // The key of a GitHub App has spaces.
    if app_id.is_none() && token.contains(char::is_whitespace) {
        return Err(wrong("the token contains a space or a line break; copy it again"));
    }
    let client = match &app_id {
        Some(id) => GitHub::of_app(id, ForgeOptions::new(&url, &token)).map(|app| Arc::new(app) as Arc<dyn Forge>),
        None => kind.client(ForgeOptions::new(&url, &token)),
    };
    let settings = [("FORGE", kind.key().to_owned()), ("FORGE_URL", url), ("FORGE_TOKEN", token)].into_iter();
    Ok(Found { client: client.map_err(wrong)?, project, settings: settings.chain(app_id.map(|id| ("FORGE_APP_ID", id))).collect() })
}

pub fn given_url(options: &Setup) -> Option<String> {
    let url = options.forge_url.as_deref()?.trim_end_matches('/');
    Some(if url.contains("://") { url.to_owned() } else { format!("https://{url}") })
}

impl Found {
    pub async fn preflight(&self, project: &ProjectRef) -> Result<Preflight, Failure> {
        let url = &self.settings["FORGE_URL"];
        self.client.preflight(project).await.map_err(|error| match error {
            ForgeError::Unreachable { detail } => Failure::new(Kind::Unavailable, format!("{url} does not answer ({detail})")),
            ForgeError::NotFound { what } => wrong(format!("{url} does not know {what}; check the token, --project and --branch")),
            ForgeError::Unauthorized { .. } => wrong(error).then("To replace a stored token, set FORGE_TOKEN."),
            other => wrong(other),
        })
    }
}

/// Asks without a token, because the address is not yet known to be a forge. Each forge has its own words for a stranger.
async fn recognize(addresses: &[String]) -> Result<(ForgeKind, String), String> {
    for url in addresses {
        if url == "https://github.com" || url.ends_with(".ghe.com") {
            return Ok((ForgeKind::GitHub, url.clone()));
        }
        let http = http_client(url, Policy::none()).map_err(|failure| failure.message().to_owned())?;
        for (kind, route, refusal) in [
            (ForgeKind::GitLab, "api/v4/version", "401 Unauthorized"),
            (ForgeKind::Gitea, "api/v1/version", "Only signed in user"),
            (ForgeKind::GitHub, "api/v3/meta", "Must authenticate"),
        ] {
            let reply = http.get(format!("{url}/{route}")).header("user-agent", "muster").send().await.map_err(|why| cause(&why))?;
            let body: Value = reply.json().await.unwrap_or_default();
            if body["installed_version"].is_string() || body["documentation_url"].is_string() {
                return Ok((ForgeKind::GitHub, url.clone()));
            } else if body["version"].is_string() || body["message"].as_str().is_some_and(|message| message.starts_with(refusal)) {
                return Ok((kind, url.clone()));
            }
        }
    }
    Err("it answers like neither GitLab, Gitea nor GitHub".to_owned())
}

fn scopes(kind: ForgeKind) -> &'static str {
    match kind {
        ForgeKind::GitLab => "the scope api",
        ForgeKind::Gitea => "the scopes write:repository and write:issue",
        ForgeKind::GitHub => "the scope repo",
    }
}

fn ask_for_token(kind: ForgeKind, url: &str) -> Option<String> {
    let echo = |setting| Command::new("stty").arg(setting).stderr(Stdio::null()).status();
    let _ = echo("-echo");
    let token = answer(&format!("Muster needs its own user on {url}, and a token with {}.\nToken: ", scopes(kind)));
    let _ = echo("echo");
    token.inspect(|_| eprintln!())
}
