//! Calls the API for a command.

mod answer;
pub mod credentials;
pub mod failure;
mod functions;
mod orders;
mod profile;
pub mod provider;
mod retry;
pub mod session;
pub mod signature;
mod version;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use reqwest::header::{AUTHORIZATION, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Method, StatusCode, Url};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep};

use crate::address::is_here;
pub use answer::Answer;
use credentials::Credentials;
use failure::{Failure, Kind};
pub use profile::Connection;
use profile::Profile;
use retry::{Retry, is_gateway_error, is_throttled};
use version::OLDEST_SERVER;

/// Limit for one answer: a round with its merge request takes some ten seconds.
const CALL_LIMIT: Duration = Duration::from_secs(65);
const CONNECT_LIMIT: Duration = Duration::from_secs(5);

/// Each item of a call to this path has its own idempotency key.
pub const BATCH_PATH: &str = "/requests/batch";

pub struct Client {
    http: reqwest::Client,
    profile: Profile,
    has_answered: AtomicBool,
    /// The answer of `GET /health`.
    health: OnceCell<Option<Value>>,
}

/// One call to the API.
pub struct Call<'c> {
    pub method: Method,
    /// Path below the API's root.
    pub path: String,
    pub query: Vec<(&'c str, String)>,
    pub key: Option<&'c str>,
    pub body: Option<&'c Value>,
}

impl Call<'_> {
    pub fn get(path: impl Into<String>) -> Self {
        Self { method: Method::GET, path: path.into(), query: Vec::new(), key: None, body: None }
    }
}

impl Client {
    /// # Errors
    /// If the profile is wrong, or its command returns no token.
    pub async fn connect(connection: &Connection) -> Result<Self, Failure> {
        Self::of(Profile::find(connection).await?)
    }

    /// # Errors
    /// If the profile is wrong.
    pub fn without_credentials(connection: &Connection) -> Result<Self, Failure> {
        Self::of(Profile::without_credentials(connection)?)
    }

    fn of(profile: Profile) -> Result<Self, Failure> {
        Ok(Self {
            http: http_client(&profile.url, Policy::default())?,
            profile,
            has_answered: AtomicBool::new(false),
            health: OnceCell::new(),
        })
    }

    #[must_use]
    pub fn with(mut self, credentials: Credentials) -> Self {
        self.profile.credentials = credentials;
        self
    }

    pub fn profile(&self) -> &Profile {
        &self.profile
    }

    /// Whether a call of this command has succeeded.
    pub fn has_answered(&self) -> bool {
        self.has_answered.load(Ordering::Relaxed)
    }

    /// Sends the call. Repeats it after a lost answer, throttling or a failure of a gateway, if that does no harm.
    ///
    /// # Errors
    /// The server's problem, or the reason for the missing answer.
    pub async fn call(&self, call: Call<'_>) -> Result<Value, Failure> {
        let started = Instant::now();
        let mut pauses = 0;
        let mut is_renewed = false;
        loop {
            let (failure, retry) = match self.once(&call).await {
                Ok(answer) => return Ok(answer),
                Err(tried) => tried,
            };
            if failure.is_about_credentials() && !is_renewed && self.profile.credentials.renew(&self.profile.url).await? {
                is_renewed = true;
                continue;
            }
            let Some(pause) = retry.and_then(|retry| retry.pause(&call, pauses, started.elapsed())) else {
                return Err(self.or_too_old(failure).await);
            };
            sleep(pause).await;
            pauses += 1;
        }
    }

    /// As [`Self::call`], with the answer in its type.
    ///
    /// # Errors
    /// Also if the answer has another form.
    pub async fn read<T: DeserializeOwned>(&self, call: Call<'_>) -> Result<Answer<T>, Failure> {
        self.typed(self.call(call).await?).await
    }

    /// After an error without a [`Retry`], the call must not be repeated.
    async fn once(&self, call: &Call<'_>) -> Result<Value, (Failure, Option<Retry>)> {
        let url = format!("{}{}", self.profile.url, call.path);
        let Ok(address) = Url::parse_with_params(&url, &call.query) else {
            return Err((Failure::new(Kind::Usage, format!("{url} is not a valid address")), None));
        };
        let mut request = self.http.request(call.method.clone(), address);
        if let Some(key) = call.key {
            request = request.header("idempotency-key", key);
        }
        let token = self.profile.credentials.token().await.map_err(|failure| (failure, None))?;
        if let Some(token) = &token {
            request = request.header(AUTHORIZATION, format!("Bearer {}", token.expose()));
        }
        if let Some(body) = call.body {
            request = request.json(&edits::AsWritten(body));
        }
        let mut request = request.build().map_err(|why| (Failure::new(Kind::Usage, format!("{url} cannot be called: {why}")), None))?;
        if token.is_none()
            && let Some(signer) = &self.profile.signer
        {
            signer.sign("execute-api", &mut request).await.map_err(|failure| (failure, None))?;
        }
        let again = call.is_repeatable().then_some(Retry::Failed(Duration::ZERO));
        let answer = match self.http.execute(request).await {
            Ok(answer) => answer,
            // No server listens there, and waiting does not change that.
            Err(why) if why.is_connect() => return Err((self.unreachable(&self.profile.url, &why), None)),
            Err(why) => return Err((self.unreachable(&self.profile.url, &why), again)),
        };
        let status = answer.status();
        let asked_to_wait = answer.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok()).map(Duration::from_secs);
        let text = answer.text().await.map_err(|why| (self.unreachable(&self.profile.url, &why), again))?;
        let Ok(body) = serde_json::from_str::<Value>(&text) else {
            if matches!(status.as_u16(), 502..=504) {
                return Err((Failure::new(Kind::Unavailable, format!("{url} answers {status}: a proxy cannot reach Muster")), again));
            }
            let what = format!("{url} answers {status}, but not as a Muster server does: check the address");
            return Err((Failure::new(Kind::Usage, what), None));
        };
        if status.is_success() {
            self.has_answered.store(true, Ordering::Relaxed);
            return Ok(body);
        }
        let retry = Retry::after(call, status, &body, asked_to_wait.unwrap_or_default());
        let advice = advice_after_gateway(&body, retry);
        let mut failure = self.profile.explain(Failure::of_problem(status.as_u16(), body));
        if let Some(advice) = advice {
            failure = failure.then(&advice);
        }
        if status == StatusCode::NOT_FOUND && failure.name().is_empty() {
            failure = failure
                .then(&format!("Muster does not answer at {url}. Check the address, and that the stack has {OLDEST_SERVER} or later."));
        }
        Err((failure, retry))
    }

    fn unreachable(&self, url: &str, why: &reqwest::Error) -> Failure {
        Failure::new(Kind::Unavailable, format!("Muster does not answer at {url} ({})\n{}", cause(why), self.profile.hint()))
            .unsent(why.is_connect())
    }
}

/// The answers of API Gateway itself have only the name of their status.
fn advice_after_gateway(answer: &Value, retry: Option<Retry>) -> Option<String> {
    if is_throttled(answer) {
        return Some("Lambda had no free capacity for this call. Try again; operators see function-throttles in the runbook.".to_owned());
    }
    let next = match retry {
        Some(_) => "Try again in a few minutes.",
        None => "The call may have been carried out. Check that before you send it again; `muster log` lists the orders.",
    };
    is_gateway_error(answer).then(|| format!("A function of the stack has failed, or Lambda is restoring it after idle weeks.\n{next}"))
}

/// A client for calls to this address. It uses no proxy for this machine.
pub fn http_client(address: &str, redirects: Policy) -> Result<reqwest::Client, Failure> {
    let builder = || {
        let builder = adapters::http_client::builder().connect_timeout(CONNECT_LIMIT).timeout(CALL_LIMIT);
        if is_here(address) { builder.no_proxy() } else { builder }
    };
    let mut built = builder().redirect(redirects).build();
    // An empty container has no root certificates, and plain HTTP needs none.
    if built.is_err() && address.starts_with("http://") {
        built = builder().redirect(Policy::none()).tls_certs_only([]).build();
    }
    built.map_err(|why| {
        let message =
            format!("cannot create an HTTP client ({}); install the root certificates, or name them in SSL_CERT_FILE", cause(&why));
        Failure::new(Kind::Usage, message)
    })
}

/// The first cause of a failed call.
pub fn cause(why: &reqwest::Error) -> String {
    if why.is_timeout() { "no answer in time".to_owned() } else { adapters::certificate::with_remedy(first_cause(why)) }
}

pub fn first_cause(why: &(dyn std::error::Error + 'static)) -> String {
    why.source().map_or_else(|| why.to_string(), first_cause)
}
