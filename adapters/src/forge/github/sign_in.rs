//! Muster's token: a personal one, or that of an App's installation, which lasts an hour and is renewed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use reqwest::Method;
use reqwest::header::HeaderValue;
use serde::Deserialize;
use serde_json::json;
use time::format_description::well_known::Rfc3339;
use time::macros::format_description;
use time::{Date, OffsetDateTime};
use tokio::sync::Mutex;

use super::limits::CallKind;
use super::{API, GitHub};
use crate::forge::http::client::exchange::Received;
use crate::forge::http::client::too_large;
use crate::forge::http::encoding::encoded_path;
use crate::forge::http::reply::Reply;
use crate::forge::{BadForgeOptions, ForgeError, ForgeResult, ProjectRef, TokenTerm};

/// A token is replaced so long before it expires.
const RENEWED_BEFORE: Duration = Duration::from_secs(300);
/// GitHub accepts a JWT for at most ten minutes. Its start and its end allow for a minute of difference between the clocks.
const JWT_AGE_S: i64 = 60;
const JWT_LASTS_S: i64 = 540;

/// `read` or `write`, by the name of the permission.
pub(super) type Permissions = BTreeMap<String, String>;

pub(super) enum SignIn {
    Personal(HeaderValue),
    App(Box<App>),
}

pub(super) struct App {
    id: String,
    key: RsaKeyPair,
    /// By repository, because each owner has a separate installation. It is locked during a renewal, so only one call renews.
    tokens: Mutex<BTreeMap<String, Token>>,
}

#[derive(Clone)]
struct Token {
    header: HeaderValue,
    renew_at: Instant,
    permissions: Permissions,
}

#[derive(Deserialize)]
struct Installation {
    id: u64,
}

#[derive(Deserialize)]
struct Issued {
    token: String,
    expires_at: String,
    #[serde(default)]
    permissions: Permissions,
}

impl App {
    /// `pem` may have lost its line ends, or have `\n` in their place.
    pub fn new(id: &str, pem: &str) -> Result<Self, BadForgeOptions> {
        let text: String = pem.split("-----").nth(2).unwrap_or_default().replace("\\n", "").split_whitespace().collect();
        let der = STANDARD.decode(text).map_err(|_| BadForgeOptions::AppKey)?;
        let key = RsaKeyPair::from_der(&der).or_else(|_| RsaKeyPair::from_pkcs8(&der)).map_err(|_| BadForgeOptions::AppKey)?;
        Ok(Self { id: id.to_owned(), key, tokens: Mutex::default() })
    }

    fn jwt(&self) -> Option<HeaderValue> {
        let now = OffsetDateTime::now_utc().unix_timestamp();
        let issuer = self.id.parse::<u64>().map_or_else(|_| json!(self.id), |number| json!(number));
        let parts = [json!({ "alg": "RS256", "typ": "JWT" }), json!({ "iat": now - JWT_AGE_S, "exp": now + JWT_LASTS_S, "iss": issuer })];
        let signed = parts.map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let mut signature = vec![0; self.key.public_modulus_len()];
        self.key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), signed.as_bytes(), &mut signature).ok()?;
        API.token_value(&format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))).ok()
    }
}

impl GitHub {
    pub(super) fn is_app(&self) -> bool {
        matches!(self.sign_in, SignIn::App(_))
    }

    pub(super) async fn token(&self, project: &ProjectRef) -> ForgeResult<HeaderValue> {
        match &self.sign_in {
            SignIn::Personal(header) => Ok(header.clone()),
            SignIn::App(app) => Ok(self.token_of_app(app, project).await?.header),
        }
    }

    /// `None`: Muster is no App.
    pub(super) async fn permissions(&self, project: &ProjectRef) -> ForgeResult<Option<Permissions>> {
        let SignIn::App(app) = &self.sign_in else { return Ok(None) };
        Ok(Some(self.token_of_app(app, project).await?.permissions))
    }

    pub(super) async fn forget_token(&self, project: &ProjectRef) {
        if let SignIn::App(app) = &self.sign_in {
            app.tokens.lock().await.remove(&project.path);
        }
    }

    async fn token_of_app(&self, app: &App, project: &ProjectRef) -> ForgeResult<Token> {
        let mut tokens = app.tokens.lock().await;
        if let Some(token) = tokens.get(&project.path).filter(|token| Instant::now() < token.renew_at) {
            return Ok(token.clone());
        }
        let route = format!("app/installations/{}/access_tokens", self.installation(app, project).await?);
        // The App may be installed on a whole organization. The token is valid only for this repository.
        let scope = match project.id {
            Some(id) => json!({ "repository_ids": [id] }),
            None => json!({ "repositories": [project.path.rsplit('/').next()] }),
        };
        let reply = self.as_app(app, "renew the token", &route, Some(&scope)).await?;
        let issued: Issued = if reply.is_success() { reply.parse()? } else { return Err(reply.unexpected()) };
        let expires_at = OffsetDateTime::parse(&issued.expires_at, &Rfc3339).ok();
        let now = reply.clock.map_or_else(OffsetDateTime::now_utc, OffsetDateTime::from);
        let lasts = expires_at.and_then(|at| Duration::try_from(at - now).ok()).unwrap_or_default();
        let token = Token {
            header: API.token_value(&issued.token).map_err(|_| reply.unexpected())?,
            renew_at: Instant::now() + lasts.saturating_sub(RENEWED_BEFORE),
            permissions: issued.permissions,
        };
        tokens.insert(project.path.clone(), token.clone());
        Ok(token)
    }

    async fn installation(&self, app: &App, project: &ProjectRef) -> ForgeResult<u64> {
        const CALL: &str = "find the App's installation";
        let by_name = self.as_app(app, CALL, &format!("repos/{}/installation", encoded_path(&project.path)), None).await;
        let reply = match (by_name, project.id) {
            // The client reports the redirect after a rename in this way.
            (Err(ForgeError::NotFound { .. }), Some(id)) => {
                self.as_app(app, CALL, &format!("repositories/{id}/installation"), None).await?
            }
            (reply, _) => reply?,
        };
        match reply.status {
            200 => Ok(reply.parse::<Installation>()?.id),
            404 => Err(ForgeError::NotFound { what: format!("the repository {}, or the App is not installed on it", project.path) }),
            _ => Err(reply.unexpected()),
        }
    }

    /// A POST if there is a body, else a GET.
    async fn as_app(&self, app: &App, call: &'static str, route: &str, body: Option<&serde_json::Value>) -> ForgeResult<Reply> {
        let jwt = app.jwt().ok_or_else(|| ForgeError::Refused { detail: "the App's private key cannot sign".to_owned() })?;
        let order = self.order(call, if body.is_some() { Method::POST } else { Method::GET }, route, body);
        self.send(&order, jwt, |received| self.reply(call, CallKind::Read, received)).await?.ok_or_else(|| too_large(call))
    }

    pub(super) fn has_fine_grained_token(&self) -> bool {
        matches!(&self.sign_in, SignIn::Personal(header) if header.as_bytes().starts_with(b"Bearer github_pat_"))
    }

    /// The scopes of a classic token. `None`: it is another kind, for which GitHub sends no such header.
    pub(super) async fn scopes(&self) -> ForgeResult<Option<Vec<String>>> {
        let SignIn::Personal(token) = &self.sign_in else { return Ok(None) };
        let order = self.order("read our token", Method::GET, "rate_limit", None);
        let read = |received: Received| {
            let header = received.headers.get("x-oauth-scopes").and_then(|value| value.to_str().ok());
            let scopes = header.map(|list| list.split(',').map(|scope| scope.trim().to_owned()).collect());
            self.reply(order.call, CallKind::Read, received).map(|_| scopes)
        };
        Ok(self.send(&order, token.clone(), read).await?.flatten())
    }

    /// An App's key does not expire. A header gives the end of a personal token, and this route costs nothing of the rate limit.
    pub(super) async fn term(&self) -> ForgeResult<TokenTerm> {
        let SignIn::Personal(token) = &self.sign_in else { return Ok(TokenTerm::default()) };
        let order = self.order("read our token", Method::GET, "rate_limit", None);
        let read = |received: Received| {
            let header = received.headers.get("github-authentication-token-expiration");
            let expires_at = header.and_then(|value| value.to_str().ok()?.get(..10)).map(str::to_owned);
            let today = self.reply(order.call, CallKind::Read, received)?.clock.map(|now| OffsetDateTime::from(now).date());
            let last_day = expires_at.as_deref().and_then(|text| Date::parse(text, format_description!("[year]-[month]-[day]")).ok());
            Ok(TokenTerm { expires_at, days_left: last_day.zip(today).map(|(last_day, today)| (last_day - today).whole_days()) })
        };
        Ok(self.send(&order, token.clone(), read).await?.unwrap_or_default())
    }
}
