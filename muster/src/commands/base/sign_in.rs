//! The checks of `muster doctor` that try the sign-in as a browser does. They run here, because the server has another view of the network.

use std::time::Duration;

use api::caller::SignInSettings;
use api::ops::checks::Check;
use oauth2::url::form_urlencoded::Serializer;
use reqwest::header::{ACCESS_CONTROL_ALLOW_ORIGIN, CONTENT_TYPE, ORIGIN};
use reqwest::redirect::Policy;
use reqwest::{Response, Url};
use serde::Deserialize;

use crate::address::{is_here, is_protected};
use crate::client::{Client, cause, http_client};
use crate::input;
use crate::installation::Installation;

const CALL_LIMIT: Duration = Duration::from_secs(10);

/// What a provider says about itself.
#[derive(Deserialize)]
pub struct Discovered {
    pub issuer: String,
    token_endpoint: String,
    /// A browser lets Muster's page read this answer.
    #[serde(skip)]
    pub allows_page: bool,
}

/// The settings in the file of a server on this machine.
#[derive(Default, Deserialize)]
struct Written {
    public_url: Option<String>,
    page_client_id: Option<String>,
    login_client_id: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Refusal {
    error: String,
    error_description: String,
}

pub fn origin(url: &str) -> String {
    Url::parse(url).map(|url| url.origin().ascii_serialization()).unwrap_or_default()
}

fn allows(answer: &Response, page: &str) -> bool {
    answer.headers().get(ACCESS_CONTROL_ALLOW_ORIGIN).is_some_and(|allowed| allowed == "*" || allowed == origin(page).as_str())
}

fn http(url: &str) -> Result<reqwest::Client, String> {
    http_client(url, Policy::none()).map_err(|failure| failure.message().to_owned())
}

impl Discovered {
    pub async fn at(issuer: &str, page: &str) -> Result<Self, String> {
        let issuer = issuer.trim_end_matches('/');
        let url = format!("{issuer}/.well-known/openid-configuration");
        let silent = |why: reqwest::Error| format!("no provider of sign-in answers at {issuer} ({})", cause(&why));
        let answer = http(&url)?.get(&url).header(ORIGIN, origin(page)).timeout(CALL_LIMIT).send().await;
        let answer = answer.and_then(Response::error_for_status).map_err(silent)?;
        let allows_page = allows(&answer, page);
        let found: Self = answer.json().await.map_err(silent)?;
        if found.issuer.trim_end_matches('/') != issuer {
            return Err(format!("the provider at {issuer} calls itself {}", found.issuer));
        }
        if !is_protected(&found.token_endpoint) {
            return Err(format!("the provider gives its tokens without https, at {}", found.token_endpoint));
        }
        Ok(Self { allows_page, ..found })
    }

    /// Asks for a token with a code that does not exist. The refusal shows whether the client is known.
    async fn try_client(&self, settings: &SignInSettings, page: &str) -> Result<Response, String> {
        let form = Serializer::new(String::new())
            .extend_pairs([("grant_type", "authorization_code"), ("code", "muster-doctor"), ("client_id", settings.client_id.as_str())])
            .extend_pairs([("redirect_uri", format!("{page}/")), ("code_verifier", "0".repeat(43))])
            .extend_pairs(settings.client_secret.iter().map(|secret| ("client_secret", secret)))
            .finish();
        let url = &self.token_endpoint;
        let call = http(url)?.post(url).header(ORIGIN, origin(page)).header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        match call.body(form).timeout(CALL_LIMIT).send().await {
            Ok(answer) if answer.status().is_server_error() => Err(format!("{url} answers {}", answer.status())),
            answer => answer.map_err(|why| format!("{url} does not answer ({})", cause(&why))),
        }
    }
}

async fn settings_at(url: &str) -> Result<SignInSettings, String> {
    let call = http(url)?.get(format!("{url}/sign-in")).timeout(CALL_LIMIT);
    let read = async { call.send().await?.error_for_status()?.json::<SignInSettings>().await };
    read.await.map_err(|why| cause(&why))
}

/// A server without sign-in has none of these checks.
pub async fn examine(client: &Client) -> Vec<Check> {
    let url = &client.profile().url;
    let written: Written = Installation::serving(url).and_then(|own| input::settings(&own.configuration()).ok()).unwrap_or_default();
    let settings = settings_at(url).await.ok();
    let wanted = written.login_client_id.or(written.page_client_id).filter(|id| !id.is_empty());
    if wanted.is_some() && wanted.as_ref() != settings.as_ref().map(|settings| &settings.client_id) {
        let todo = "restart `muster serve`, without a variable that replaces these settings";
        return vec![Check::failed("sign_in.settings", "the server does not use the sign-in of its muster.toml", todo)];
    }
    let Some(settings) = settings else { return Vec::new() };
    let public_url = written.public_url.as_deref().map(|url| url.trim_end_matches(['/', '#'])).filter(|url| !url.is_empty());
    let mut checks = match at_provider(&settings, public_url.unwrap_or(url)).await {
        Ok(checks) => checks,
        Err(why) => vec![Check::failed("sign_in.provider", why, "check the provider, and the setting JWT_ISSUER")],
    };
    match public_url {
        Some(public_url) => checks.push(at_address(public_url, url, &settings).await),
        // This command has called the server behind its proxy. People open the page at another address, so it is only a warning.
        None if is_here(url) && client.profile().api_id().is_none() => {
            checks.iter_mut().filter(|check| check.name == "sign_in.cors").for_each(|check| check.ok = Some(true))
        }
        None => {}
    }
    checks
}

async fn at_provider(settings: &SignInSettings, page: &str) -> Result<Vec<Check>, String> {
    let found = Discovered::at(&settings.issuer, page).await?;
    let answer = found.try_client(settings, page).await?;
    let cors = if found.allows_page && allows(&answer, page) {
        Check::passed("sign_in.cors")
    } else {
        let problem = format!("the page at {page} cannot sign in, because the provider allows no calls from there (CORS)");
        let todo = format!("allow that origin; on Gitea, add [cors] with ENABLED = true and ALLOW_DOMAIN = {} to app.ini", origin(page));
        Check::failed("sign_in.cors", problem, todo)
    };
    let refusal: Refusal = answer.json().await.unwrap_or_default();
    let client = if refusal.error == "invalid_client" || refusal.error_description.contains("secret") {
        let problem = format!("the provider does not know the client {}, or wants a secret from it", settings.client_id);
        Check::failed("sign_in.client", problem, "check its id at the provider, and make it a client that is not confidential")
    } else {
        Check::passed("sign_in.client")
    };
    Ok(vec![Check::passed("sign_in.provider"), client, cors])
}

async fn at_address(public_url: &str, url: &str, settings: &SignInSettings) -> Check {
    let problem = match settings_at(public_url).await {
        Ok(there) if there.client_id == settings.client_id => return Check::passed("sign_in.address"),
        Ok(_) => format!("another Muster answers at {public_url}"),
        Err(why) => format!("Muster does not answer at {public_url} ({why})"),
    };
    Check::failed("sign_in.address", problem, format!("let your proxy pass this address to {url}, or correct public_url"))
}
