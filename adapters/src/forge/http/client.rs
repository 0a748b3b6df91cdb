//! One HTTP call to the forge: its limits, its secret, and the answers that mean the same for every call.

mod contents;
pub(crate) mod exchange;
pub(crate) mod logs;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use reqwest::header::{CONTENT_TYPE, HeaderMap, LINK, LOCATION};
use reqwest::{Method, Response, Url};
use serde::Serialize;
use tokio::sync::OnceCell;

use super::address::{BadForgeOptions, base_url};
use super::budget::{Budgets, Window, spare_calls};
use super::circuit::{Circuit, HOLD_MAX};
use super::probe::{CallProbe, Moment};
use super::rate_limit::{clock, retry_after_s};
use super::reply::{Reply, is_html, words};
use super::{Api, ForgeOptions};
use crate::certificate::with_remedy;
use crate::forge::kept::Kept;
use crate::forge::{ForgeCondition, ForgeError, ForgeResult, SpareCalls, Symptom};

/// Largest body we take into memory.
const BODY_LIMIT: usize = 8 * 1024 * 1024;

pub(crate) struct Client {
    /// Created by the first call: reading the machine's root certificates costs a cold start several milliseconds.
    http: OnceCell<reqwest::Client>,
    /// Ends with a slash.
    base: Url,
    api: Api,
    /// The token's header; empty if each call brings its own.
    signature: HeaderMap,
    connect_timeout: Duration,
    call_timeout: Duration,
    calls: AtomicU64,
    /// The last answers with an `ETag`, by their paths.
    tagged: Kept<exchange::Received>,
    pub circuit: Circuit,
    pub budgets: Budgets,
    probe: Option<Arc<dyn CallProbe>>,
}

impl Client {
    pub fn new(api: Api, options: ForgeOptions) -> Result<Self, BadForgeOptions> {
        let mut client = Self::without_token(api, &options)?;
        client.signature.insert(api.token_header, api.token_value(&options.token)?);
        Ok(client)
    }

    /// For [`exchange`](Self::exchange) only.
    pub fn without_token(api: Api, options: &ForgeOptions) -> Result<Self, BadForgeOptions> {
        let base = base_url(&options.base_url, api.root)?;
        let ForgeOptions { connect_timeout, call_timeout, .. } = *options;
        Ok(Self {
            http: OnceCell::new(),
            base,
            api,
            signature: HeaderMap::new(),
            connect_timeout,
            call_timeout,
            calls: AtomicU64::new(0),
            tagged: Kept::default(),
            circuit: Circuit::default(),
            budgets: Budgets::default(),
            probe: options.probe.clone(),
        })
    }

    pub fn base(&self) -> &str {
        self.base.as_str()
    }

    async fn http(&self, call: &'static str) -> ForgeResult<&reqwest::Client> {
        let build = async || {
            let builder = crate::http_client::builder();
            // Plain HTTP to this machine needs no root certificates, so they are not read.
            let is_local = self.base.scheme() == "http" && self.base.host_str() == Some("127.0.0.1");
            let builder = if is_local { builder.tls_certs_only([]) } else { builder };
            builder
                .connect_timeout(self.connect_timeout)
                .timeout(self.call_timeout)
                // A redirect would turn a POST into a GET, or carry our token to another host.
                .redirect(reqwest::redirect::Policy::none())
                .build()
        };
        self.http.get_or_try_init(build).await.map_err(|error| ForgeError::Unexpected {
            call,
            status: 0,
            detail: format!("cannot create an HTTP client, check the machine's root certificates: {}", chain(error)),
        })
    }

    pub fn calls(&self) -> u64 {
        self.calls.load(Ordering::Relaxed)
    }

    pub fn condition(&self, now: Instant) -> ForgeCondition {
        ForgeCondition { budget: self.budgets.of_longest_period(now), ..self.circuit.condition(now) }
    }

    /// `others` are limits that the forge reports in headers of its own.
    pub fn spare_calls(&self, others: Vec<Window>) -> SpareCalls {
        let now = Instant::now();
        match self.circuit.wait_s(now) {
            0 => spare_calls(self.budgets.windows(now).into_iter().chain(others), now),
            wait_s => SpareCalls::NoneFor { wait_s },
        }
    }

    pub async fn get(&self, call: &'static str, route: &str) -> ForgeResult<Reply> {
        self.whole(call, Method::GET, route, None).await
    }

    pub async fn post(&self, call: &'static str, route: &str, body: &impl Serialize) -> ForgeResult<Reply> {
        self.whole(call, Method::POST, route, Some(json(call, body)?)).await
    }

    pub async fn put(&self, call: &'static str, route: &str, body: &impl Serialize) -> ForgeResult<Reply> {
        self.whole(call, Method::PUT, route, Some(json(call, body)?)).await
    }

    pub async fn patch(&self, call: &'static str, route: &str, body: &impl Serialize) -> ForgeResult<Reply> {
        self.whole(call, Method::PATCH, route, Some(json(call, body)?)).await
    }

    pub async fn delete(&self, call: &'static str, route: &str) -> ForgeResult<Reply> {
        self.whole(call, Method::DELETE, route, None).await
    }

    pub async fn graphql(&self, call: &'static str, body: &impl Serialize) -> ForgeResult<Reply> {
        self.whole(call, Method::POST, "graphql", Some(json(call, body)?)).await
    }

    async fn whole(&self, call: &'static str, method: Method, route: &str, body: Option<Vec<u8>>) -> ForgeResult<Reply> {
        self.circuit.admit(Instant::now())?;
        let asking = async {
            let response = self.send(call, method, route, body).await?;
            take_body(call, self.api.token_needs, self.call_timeout, response).await
        };
        self.noted(asking.await)
    }

    fn noted<T>(&self, result: Result<T, ForgeError>) -> ForgeResult<T> {
        self.circuit.note(Instant::now(), result.as_ref().err());
        result
    }

    /// `route` is relative to the API's root, except `graphql`, which has no version.
    async fn send(&self, call: &'static str, method: Method, route: &str, body: Option<Vec<u8>>) -> ForgeResult<Response> {
        let prefix = if route == "graphql" { "api" } else { self.api.root };
        self.send_to(call, method, &format!("{prefix}/{route}"), self.signature.clone(), body).await
    }

    /// `path` is relative to the forge's address.
    async fn send_to(
        &self,
        call: &'static str,
        method: Method,
        path: &str,
        headers: HeaderMap,
        body: Option<Vec<u8>>,
    ) -> ForgeResult<Response> {
        let url = self.base.join(path).map_err(|error| ForgeError::Unexpected {
            call,
            status: 0,
            detail: format!("its URL is not valid: {error}"),
        })?;
        let mut request = self.http(call).await?.request(method, url);
        if let Some(body) = body {
            request = request.header(CONTENT_TYPE, "application/json").body(body);
        }
        self.calls.fetch_add(1, Ordering::Relaxed);
        self.pass(call, Moment::Before);
        let answer = request.headers(headers).send().await;
        self.pass(call, Moment::After);
        let response = answer.map_err(|error| lost(self.call_timeout, error))?;
        self.budgets.note(Instant::now(), response.headers());
        Ok(response)
    }

    fn pass(&self, call: &'static str, moment: Moment) {
        if let Some(probe) = &self.probe {
            probe.reached(call, moment);
        }
    }
}

async fn take_body(call: &'static str, needs: &'static str, limit: Duration, mut response: Response) -> ForgeResult<Reply> {
    let body = body_of(limit, &mut response).await?.ok_or_else(|| too_large(call))?;
    judge(call, needs, response.status().as_u16(), response.headers(), body)
}

/// `None`: it exceeds [`BODY_LIMIT`].
async fn body_of(limit: Duration, response: &mut Response) -> ForgeResult<Option<Vec<u8>>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| lost(limit, error))? {
        if body.len() + chunk.len() > BODY_LIMIT {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}

/// Interprets the answers that mean the same for every call.
fn judge(call: &'static str, needs: &'static str, status: u16, headers: &HeaderMap, body: Vec<u8>) -> ForgeResult<Reply> {
    let said = || {
        let reply = Reply { call, status, body: body.clone(), next_page: None, clock: None };
        format!("{status} {}", reply.text()).trim_end().to_owned()
    };
    match status {
        // GitLab.com names the end of the clock's hour, although its count can end much earlier.
        429 => Err(ForgeError::RateLimited { retry_after_s: retry_after_s(headers).min(HOLD_MAX.as_secs()) }),
        408 | 500.. => Err(ForgeError::Unreachable { symptom: Symptom::Status(status), detail: said() }),
        301 | 307 | 308 => {
            let to = headers.get(LOCATION).and_then(|value| value.to_str().ok()).unwrap_or("an unnamed place");
            Err(ForgeError::NotFound { what: format!("the project under this name: it has moved to {to}") })
        }
        // A proxy refuses a large body with its own page. That says something about the body, not about reaching the forge.
        413 => Ok(Reply { call, status, body, next_page: None, clock: clock(headers) }),
        _ if is_html(&body) => Err(ForgeError::Unreachable { symptom: Symptom::Status(status), detail: said() }),
        401 => Err(ForgeError::Unauthorized { status: Some(status), detail: said(), needs }),
        403 if words(&body).contains("read-only") => Err(ForgeError::Unreachable { symptom: Symptom::Status(status), detail: said() }),
        403 => Err(ForgeError::Unauthorized { status: Some(status), detail: said(), needs }),
        _ => Ok(Reply { call, status, body, next_page: next_page(headers), clock: clock(headers) }),
    }
}

/// Query string of the page that `Link: rel="next"` names. Its host is ignored: behind a proxy it may differ, and our
/// token goes to one host only.
fn next_page(headers: &HeaderMap) -> Option<String> {
    let links = headers.get(LINK)?.to_str().ok()?;
    let next = links.split(',').find(|link| link.contains("rel=\"next\""))?;
    let target = next.split_once('<')?.1.split_once('>')?.0;
    target.split_once('?').map(|(_, query)| query.to_owned())
}

/// Whether the time limit of Muster or of a proxy ended the call.
pub(crate) fn is_timeout(error: &ForgeError) -> bool {
    matches!(error, ForgeError::Unreachable { symptom: Symptom::Timeout | Symptom::Status(408 | 504 | 524), .. })
}

fn lost(limit: Duration, error: reqwest::Error) -> ForgeError {
    if error.is_timeout() {
        return ForgeError::Unreachable { symptom: Symptom::Timeout, detail: format!("no answer within {} s", limit.as_secs_f32()) };
    }
    ForgeError::unreachable(with_remedy(chain(error)))
}

/// The error with its sources, without the URL.
fn chain(error: reqwest::Error) -> String {
    let error = error.without_url();
    let mut text = error.to_string();
    let mut source = std::error::Error::source(&error);
    while let Some(inner) = source {
        text = format!("{text}: {inner}");
        source = inner.source();
    }
    text
}

pub(crate) fn too_large(call: &'static str) -> ForgeError {
    ForgeError::Unexpected { call, status: 200, detail: format!("its body exceeds {BODY_LIMIT} bytes") }
}

fn json(call: &'static str, body: &impl Serialize) -> ForgeResult<Vec<u8>> {
    serde_json::to_vec(body).map_err(|error| ForgeError::Unexpected {
        call,
        status: 0,
        detail: format!("the request's body cannot be written as JSON: {error}"),
    })
}

#[cfg(test)]
mod tests;
