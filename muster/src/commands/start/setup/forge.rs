//! Finds the forge of a remote, and gets a token for it.

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::sync::Arc;

use adapters::certificate;
use adapters::forge::github::GitHub;
use adapters::forge::{CiSigns, Forge, ForgeError, ForgeKind, ForgeOptions, Preflight, ProjectRef};
use reqwest::Url;
use reqwest::redirect::Policy;
use serde::Deserialize;

use super::{Setup, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{cause, http_client};
use crate::environment::variable;
use crate::remote::{Remote, below_forge};
use crate::typed::trimmed;

pub struct ChosenForge {
    client: Arc<dyn Forge>,
    pub project: String,
    url: String,
    /// By the names of their variables.
    pub settings: BTreeMap<&'static str, String>,
}

/// Options win over the stored settings, and those over the remote.
pub async fn find(options: &Setup, remote: &Remote, stored: &impl Fn(&str) -> Option<String>) -> Result<ChosenForge, Failure> {
    let given = given_url(options).or_else(|| stored("FORGE_URL"));
    // A token goes only to the address for which it was given.
    let is_same_forge = given == stored("FORGE_URL");
    let stored = |name: &str| if is_same_forge { stored(name) } else { None };
    let kind = options.forge.or_else(|| ForgeKind::parse(&stored("FORGE")?));
    let (kind, url) = locate(kind, given, remote).await?;
    let project = project_at(&url, remote);

    let token = variable("FORGE_TOKEN").or_else(|| stored("FORGE_TOKEN")).or_else(|| ask_for_token(kind, &url));
    let token = token.ok_or_else(|| wrong(format!("set FORGE_TOKEN to a token of {url}: {}", token_kind(kind))))?;
    let token = trimmed(&token).to_owned();
    // A plain token can replace the key of an App.
    let stored_app_id = if token.contains("PRIVATE KEY") { stored("FORGE_APP_ID") } else { None };
    let app_id = if kind == ForgeKind::GitHub { variable("FORGE_APP_ID").or(stored_app_id) } else { None };
    // The key of a GitHub App has spaces.
    if app_id.is_none() && token.contains(char::is_whitespace) {
        return Err(wrong("the token contains a space or a line break; copy it again"));
    }
    let client = match &app_id {
        Some(id) => GitHub::of_app(id, ForgeOptions::new(&url, &token)).map(|app| Arc::new(app) as Arc<dyn Forge>),
        None => kind.client(ForgeOptions::new(&url, &token)),
    };
    let settings = [("FORGE", kind.key().to_owned()), ("FORGE_URL", url.clone()), ("FORGE_TOKEN", token)].into_iter();
    Ok(ChosenForge {
        client: client.map_err(wrong)?,
        project,
        url,
        settings: settings.chain(app_id.map(|id| ("FORGE_APP_ID", id))).collect(),
    })
}

/// The kind and the address of the remote's forge. It finds out what is not given, and needs no token.
pub async fn locate(kind: Option<ForgeKind>, url: Option<String>, remote: &Remote) -> Result<(ForgeKind, String), Failure> {
    if let Some(given) = kind.zip(url.clone()) {
        return Ok(given);
    }
    // The forge can lie below a path. The last two names always belong to the project.
    let names: Vec<&str> = remote.path.split('/').collect();
    let below = |site: &String| Vec::from_iter((0..names.len() - 1).map(|count| [&[site.as_str()], &names[..count]].concat().join("/")));
    let addresses = url.map_or_else(|| below(&remote.site), |url| vec![url]);
    match (recognize(&addresses).await, kind) {
        (Ok((found, url)), kind) => refuse_other_kind(kind.unwrap_or(found), found, &url).map(|()| (found, url)),
        (Err(why), None) if certificate::is_refused(&why) => Err(wrong(untrusted(&addresses[0], &why))),
        // The site of an SSH remote is only a guess, so it gets no token unless it answers like a forge.
        (Err(_), Some(kind)) if !remote.is_ssh => Ok((kind, remote.site.clone())),
        (Err(why), _) => {
            let advice = "give its address with --forge-url, and its kind with --forge";
            Err(wrong(format!("no forge was recognized at {} ({why}); {advice}", addresses[0])))
        }
    }
}

pub fn refuse_other_kind(given: ForgeKind, found: ForgeKind, url: &str) -> Result<(), Failure> {
    if given == found {
        return Ok(());
    }
    let why = format!("nothing was done, because the forge at {url} is {}, and not {}", found.key(), given.key());
    Err(wrong(why).then("Leave out --forge. If you mean another forge, give its address with --forge-url."))
}

/// The remote's path, without the path below which its forge lies.
pub fn project_at(url: &str, remote: &Remote) -> String {
    below_forge(url, &remote.path).to_owned()
}

/// Whether the checkout is from the forge at this address. A remote with SSH shows only the host of its forge.
pub fn is_at(url: &str, options: &Setup, remote: &Remote) -> bool {
    if let Some(given) = given_url(options) {
        return given == url.trim_end_matches('/');
    }
    let Ok(forge) = Url::parse(&url.replace("://api.github.com", "://github.com")) else { return false };
    let mut sites = [&remote.site].into_iter().chain(&remote.alias_site).filter_map(|site| Url::parse(site).ok());
    sites.any(|site| if remote.is_ssh { site.host() == forge.host() } else { site.origin() == forge.origin() })
}

/// `muster`: the server or the stack that works with the forge at `url`.
pub fn refuse_another(muster: &str, url: &str, options: &Setup, remote: &Remote) -> Result<(), Failure> {
    if is_at(url, options, remote) {
        return Ok(());
    }
    let other = given_url(options).unwrap_or_else(|| remote.site.clone());
    let why = format!("nothing was done, because {muster} works with {url}, and not with {other}");
    Err(wrong(why).then(&format!("If this checkout is from that forge, add --forge-url {url}")))
}

pub fn given_url(options: &Setup) -> Option<String> {
    let url = options.forge_url.as_deref()?.trim_end_matches('/');
    Some(if url.contains("://") { url.to_owned() } else { format!("https://{url}") })
}

impl ChosenForge {
    pub async fn preflight(&self, project: &ProjectRef) -> Result<Preflight, Failure> {
        self.client.preflight(project).await.map_err(|error| self.failure(error))
    }

    pub async fn branch_in_the_way(&self, project: &ProjectRef, partition: &str) -> Option<ForgeError> {
        self.client.branch_in_the_way(project, &format!("{}{partition}/", model::ids::BRANCH_ROOT)).await
    }

    pub async fn ci_signs(&self, project: &ProjectRef) -> Result<CiSigns, Failure> {
        self.client.ci_signs(project).await.map_err(|error| self.failure(error))
    }

    fn failure(&self, error: ForgeError) -> Failure {
        let url = &self.url;
        match error {
            ForgeError::Unreachable { detail, .. } if certificate::is_refused(&detail) => {
                Failure::new(Kind::Unavailable, untrusted(url, &detail))
            }
            ForgeError::Unreachable { detail, .. } => Failure::new(Kind::Unavailable, format!("{url} does not answer ({detail})")),
            ForgeError::NotFound { what } => wrong(format!("{url} does not know {what}; check the token, --project and --branch")),
            ForgeError::Unauthorized { .. } => wrong(error).then("To replace a stored token, set FORGE_TOKEN."),
            ForgeError::RateLimited { .. } | ForgeError::Busy { .. } | ForgeError::Unexpected { status: 500.., .. } => {
                Failure::new(Kind::Unavailable, error.to_string())
            }
            other => wrong(other),
        }
    }
}

fn untrusted(url: &str, why: &str) -> String {
    format!("Muster does not accept the certificate of {url}: {why}")
}

/// What a forge says to a stranger. Each has its own members.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Greeting {
    version: Option<String>,
    message: String,
    installed_version: Option<String>,
    documentation_url: Option<String>,
}

/// Asks without a token, because the address is not yet known to be a forge. The error is that of the first address.
async fn recognize(addresses: &[String]) -> Result<(ForgeKind, String), String> {
    let mut first_error = None;
    for url in addresses {
        match kind_at(url).await {
            Ok(kind) => return Ok((kind, url.clone())),
            Err(why) => first_error = first_error.or(Some(why)),
        }
    }
    Err(first_error.unwrap_or_default())
}

pub async fn kind_at(url: &str) -> Result<ForgeKind, String> {
    if url == "https://github.com" || url.ends_with(".ghe.com") {
        return Ok(ForgeKind::GitHub);
    }
    if url == "https://gitlab.com" {
        return Ok(ForgeKind::GitLab);
    }
    let http = http_client(url, Policy::none()).map_err(|failure| failure.message().to_owned())?;
    for (kind, route, refusal) in [
        (ForgeKind::GitLab, "api/v4/version", "401 Unauthorized"),
        (ForgeKind::Gitea, "api/v1/version", "Only signed in user"),
        (ForgeKind::GitHub, "api/v3/meta", "Must authenticate"),
    ] {
        let reply = http.get(format!("{url}/{route}")).send().await.map_err(|why| cause(&why))?;
        let greeting: Greeting = reply.json().await.unwrap_or_default();
        if greeting.installed_version.is_some() || greeting.documentation_url.is_some() {
            return Ok(ForgeKind::GitHub);
        }
        if greeting.version.is_some() || greeting.message.starts_with(refusal) {
            return Ok(kind);
        }
    }
    Err("it answers like neither GitLab, Gitea nor GitHub".to_owned())
}

fn token_kind(kind: ForgeKind) -> &'static str {
    match kind {
        ForgeKind::GitLab => "one with the scope api",
        ForgeKind::Gitea => "one with the scopes write:repository and write:issue",
        ForgeKind::GitHub => "a classic one with the scope repo",
    }
}

fn ask_for_token(kind: ForgeKind, url: &str) -> Option<String> {
    if !std::io::stdin().is_terminal() {
        return None;
    }
    eprintln!("Muster needs its own user on {url}, and a token: {}.", token_kind(kind));
    loop {
        let token = rpassword::prompt_password("Token: ").ok()?;
        if !trimmed(&token).is_empty() {
            return Some(token);
        }
    }
}
