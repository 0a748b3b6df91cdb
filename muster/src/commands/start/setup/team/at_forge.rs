//! Muster's client and the groups at a forge that is also the provider of sign-in.

use reqwest::redirect::Policy;
use reqwest::{Method, RequestBuilder, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::Before;
use super::providers::Provider;
use crate::client::failure::Failure;
use crate::client::{cause, http_client};
use crate::commands::start::setup::wrong;
use crate::environment::variable;
use crate::typed::trimmed;

const NAME: &str = "Muster";
/// Both forges accept each port for this address.
const OF_LOGIN: &str = "http://127.0.0.1/";

pub struct AtForge {
    provider: Provider,
    url: String,
    token: String,
    page: String,
    http: reqwest::Client,
}

pub enum Registration {
    Exists(String),
    Possible,
    NotAllowed,
}

#[derive(Deserialize)]
struct Application {
    #[serde(alias = "application_id")]
    client_id: String,
    #[serde(alias = "confidential")]
    confidential_client: bool,
    #[serde(default)]
    redirect_uris: Vec<String>,
    /// GitLab has the addresses in one text.
    #[serde(default)]
    callback_url: String,
}

#[derive(Deserialize)]
struct Named {
    name: String,
}

#[derive(Deserialize)]
struct Teams {
    data: Vec<Named>,
}

/// The forge as a provider. `None`: it is GitHub, which has no OpenID Connect for people.
pub fn forge_provider(before: &Before) -> Option<Provider> {
    clap::ValueEnum::from_str(before.get("FORGE").unwrap_or("gitlab"), true).ok()
}

impl AtForge {
    /// `None`: the issuer is not the forge, so it must not get the forge's token.
    pub fn of(before: &Before, issuer: &str, public_url: &str) -> Option<Self> {
        let url = issuer.trim_end_matches('/');
        if before.get("FORGE_URL")?.trim_end_matches('/') != url {
            return None;
        }
        let token = variable("FORGE_TOKEN").or_else(|| before.get("FORGE_TOKEN").map(str::to_owned))?;
        Some(Self {
            provider: forge_provider(before)?,
            url: url.to_owned(),
            token: trimmed(&token).to_owned(),
            page: format!("{public_url}/"),
            http: http_client(url, Policy::none()).ok()?,
        })
    }

    pub fn provider(&self) -> Provider {
        self.provider
    }

    pub fn needed_token(&self) -> &'static str {
        if self.provider == Provider::Gitea { "a token with the scope write:user" } else { "an administrator's token" }
    }

    fn call(&self, method: Method, path: &str) -> RequestBuilder {
        self.http.request(method, format!("{}/api/{path}", self.url)).bearer_auth(&self.token)
    }

    fn applications(&self) -> &'static str {
        if self.provider == Provider::Gitea { "v1/user/applications/oauth2" } else { "v4/applications" }
    }

    /// An interrupted run may have left a client.
    pub async fn registration(&self) -> Registration {
        let Ok(all) = read::<Vec<Application>>(self.call(Method::GET, self.applications())).await else { return Registration::NotAllowed };
        let fits = |one: &Application| {
            let addresses: Vec<&str> = one.redirect_uris.iter().map(String::as_str).chain(one.callback_url.split_whitespace()).collect();
            !one.confidential_client && addresses == [self.page.as_str(), OF_LOGIN]
        };
        all.into_iter().find(fits).map_or(Registration::Possible, |one| Registration::Exists(one.client_id))
    }

    /// Returns the id of the new client.
    pub async fn register(&self) -> Result<String, Failure> {
        let body = if self.provider == Provider::Gitea {
            json!({ "name": NAME, "confidential_client": false, "redirect_uris": [self.page, OF_LOGIN] })
        } else {
            json!({ "name": NAME, "confidential": false, "redirect_uri": format!("{}\n{OF_LOGIN}", self.page), "scopes": "openid profile email" })
        };
        let made = read::<Application>(self.call(Method::POST, self.applications()).json(&body)).await;
        made.map(|made| made.client_id).map_err(|why| {
            let advice = format!("Set FORGE_TOKEN to {}, or name your own client with --client-id.", self.needed_token());
            wrong(format!("nothing was done, because {} has not registered the client ({})", self.url, cause(&why))).then(&advice)
        })
    }

    /// Whether Gitea says that it has no group of exactly this name. Most tokens may not ask that.
    pub async fn lacks_group(&self, group: &str) -> bool {
        if self.provider != Provider::Gitea {
            return false;
        }
        let (organization, team) = group.split_once(':').unwrap_or((group, ""));
        match read::<Named>(self.call(Method::GET, &format!("v1/orgs/{organization}"))).await {
            Err(why) => why.status() == Some(StatusCode::NOT_FOUND),
            Ok(found) if found.name != organization => true,
            Ok(_) if team.is_empty() => false,
            Ok(_) => {
                let found = read::<Teams>(self.call(Method::GET, &format!("v1/orgs/{organization}/teams/search?q={team}"))).await;
                found.is_ok_and(|teams| teams.data.iter().all(|one| one.name.to_lowercase() != team))
            }
        }
    }
}

async fn read<T: DeserializeOwned>(call: RequestBuilder) -> reqwest::Result<T> {
    call.send().await?.error_for_status()?.json().await
}
