//! One call to GitHub, over REST or GraphQL, with the answers that mean the same for every call.

use std::time::{Duration, Instant};

use reqwest::Method;
use reqwest::header::{ACCEPT, AUTHORIZATION, HeaderMap, HeaderValue};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::limits::CallKind;
use super::{API, GitHub};
use crate::forge::http::client::exchange::{Order, Received};
use crate::forge::http::client::too_large;
use crate::forge::http::reply::{Reply, words};
use crate::forge::{ForgeError, ForgeResult, ProjectRef};

/// GitHub supports this version of its REST API until 10 March 2028.
pub(super) const API_VERSION: &str = "2022-11-28";
/// Most pages of one list.
pub(super) const PAGES_MAX: usize = 200;
/// GitHub can refuse a new token for five seconds, until all its servers know it.
const TOKEN_WAITS_S: [u64; 3] = [1, 2, 2];

/// The answer to a GraphQL call. GitHub reports errors inside a 200, next to the data that it could read.
#[derive(Deserialize)]
pub(super) struct Graph {
    #[serde(skip)]
    call: &'static str,
    #[serde(default)]
    data: Value,
    #[serde(default)]
    pub errors: Vec<GraphError>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct GraphError {
    #[serde(rename = "type")]
    pub kind: String,
    pub message: String,
    pub path: Vec<Value>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Page<T> {
    pub nodes: Vec<T>,
    page_info: Option<PageInfo>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PageInfo {
    has_next_page: bool,
    end_cursor: Option<String>,
}

impl<T> Page<T> {
    /// The cursor of the next page.
    pub fn next(&self) -> Option<String> {
        self.page_info.as_ref().filter(|info| info.has_next_page)?.end_cursor.clone()
    }
}

impl Graph {
    /// Accepts that the fields at this depth do not exist. Any other error stays one, so it never counts as an absence.
    pub fn absent_at(mut self, depth: usize) -> Self {
        self.errors.retain(|error| error.kind != "NOT_FOUND" || error.path.len() != depth);
        self
    }

    /// The data at a JSON pointer, if there is no error.
    pub fn take<T: DeserializeOwned>(mut self, pointer: &str) -> ForgeResult<T> {
        let call = self.call;
        if let Some(GraphError { kind, message, .. }) = self.errors.into_iter().next() {
            return Err(match kind.as_str() {
                "NOT_FOUND" => ForgeError::NotFound { what: format!("an object, or Muster may not see it ({message})") },
                "FORBIDDEN" | "INSUFFICIENT_SCOPES" => ForgeError::Unauthorized { status: None, detail: message, needs: API.token_needs },
                "UNPROCESSABLE" => ForgeError::Refused { detail: message },
                _ => ForgeError::Unexpected { call, status: 200, detail: message },
            });
        }
        // Without the parser's own text, which may quote content of the repository.
        serde_json::from_value(self.data.pointer_mut(pointer).map(Value::take).unwrap_or_default()).map_err(|_| ForgeError::Unexpected {
            call,
            status: 200,
            detail: format!("its data has an unexpected form at {pointer}"),
        })
    }
}

pub(super) fn too_many_pages(call: &'static str) -> ForgeError {
    ForgeError::Unexpected { call, status: 200, detail: format!("the list has more than {PAGES_MAX} pages") }
}

/// Whether the text contains one of the parts, which are in lower case. GitHub's refusals have no code, only a text.
pub(super) fn says(text: &str, parts: &[&str]) -> bool {
    let text = text.to_lowercase();
    parts.iter().any(|part| text.contains(part))
}

impl GitHub {
    pub(super) fn order<'o>(&self, call: &'static str, method: Method, route: &str, body: Option<&'o Value>) -> Order<'o> {
        Order { call, method, path: format!("{}{route}", self.roots.rest), body }
    }

    /// `None`: the body is too large.
    pub(super) async fn rest(&self, project: &ProjectRef, order: &Order<'_>) -> ForgeResult<Option<Reply>> {
        let kind = if order.method == Method::GET { CallKind::Read } else { CallKind::Write };
        self.signed(project, order, |received| self.reply(order.call, kind, received)).await
    }

    pub(super) async fn graphql(&self, project: &ProjectRef, call: &'static str, query: &str, variables: Value) -> ForgeResult<Graph> {
        let body = json!({ "query": query, "variables": variables });
        let order = Order { call, method: Method::POST, path: self.roots.graphql.to_owned(), body: Some(&body) };
        let read = |received: Received| {
            let graph = if received.status == 200 { serde_json::from_slice::<Graph>(&received.body).ok() } else { None };
            let has = |is: fn(&GraphError) -> bool| graph.iter().flat_map(|graph| &graph.errors).any(is);
            if has(|error| error.kind.starts_with("RATE_LIMIT") || says(&error.message, &["submitted too quickly"])) {
                return Err(self.limits.refusal(&received.headers));
            }
            let is_broken = has(|error| error.kind == "SERVICE_UNAVAILABLE" || error.message.starts_with("Something went wrong"));
            let kind = if query.starts_with("mutation") { CallKind::Write } else { CallKind::Read };
            let reply = self.reply(call, kind, received)?;
            if is_broken {
                return Err(ForgeError::unreachable(reply.text()));
            }
            graph.map(|graph| Graph { call, ..graph }).ok_or_else(|| reply.unexpected())
        };
        self.signed(project, &order, read).await?.ok_or_else(|| too_large(call))
    }

    /// If an App's token stays refused, the call is made with a new token. A refused call had no effect.
    async fn signed<T>(
        &self,
        project: &ProjectRef,
        order: &Order<'_>,
        read: impl Fn(Received) -> ForgeResult<T>,
    ) -> ForgeResult<Option<T>> {
        let answer = self.send_until_known(order, self.token(project).await?, &read).await;
        if !self.refuses_app_token(&answer) {
            return answer;
        }
        self.forget_token(project).await;
        self.send_until_known(order, self.token(project).await?, &read).await
    }

    async fn send_until_known<T>(
        &self,
        order: &Order<'_>,
        token: HeaderValue,
        read: impl Fn(Received) -> ForgeResult<T>,
    ) -> ForgeResult<Option<T>> {
        for wait_s in TOKEN_WAITS_S {
            let answer = self.send(order, token.clone(), &read).await;
            if !self.refuses_app_token(&answer) {
                return answer;
            }
            tokio::time::sleep(Duration::from_secs(wait_s)).await;
        }
        self.send(order, token, &read).await
    }

    fn refuses_app_token<T>(&self, answer: &ForgeResult<T>) -> bool {
        self.is_app() && matches!(answer, Err(ForgeError::Unauthorized { status: Some(401), .. }))
    }

    pub(super) async fn send<T>(
        &self,
        order: &Order<'_>,
        token: HeaderValue,
        read: impl FnOnce(Received) -> ForgeResult<T>,
    ) -> ForgeResult<Option<T>> {
        let mut headers = HeaderMap::new();
        headers.insert(AUTHORIZATION, token);
        headers.insert(ACCEPT, HeaderValue::from_static("application/vnd.github+json"));
        headers.insert("x-github-api-version", HeaderValue::from_static(API_VERSION));
        self.client.exchange(order, headers, read).await
    }

    /// A 403 can be a rate limit or a missing right.
    pub(super) fn reply(&self, call: &'static str, kind: CallKind, received: Received) -> ForgeResult<Reply> {
        let Received { status, headers, body } = &received;
        let is_limited = || headers.contains_key("retry-after") || says(&words(body), &["rate limit", "abuse detection"]);
        if *status == 429 || (*status == 403 && is_limited()) {
            return Err(self.limits.refusal(headers));
        }
        self.limits.note(Instant::now(), headers, kind);
        let accepted = headers.get("x-accepted-github-permissions").and_then(|value| value.to_str().ok()).map(str::to_owned);
        match (received.judged(call, API.token_needs), accepted) {
            (Err(ForgeError::Unauthorized { status, detail, needs }), Some(accepted)) => {
                Err(ForgeError::Unauthorized { status, detail: format!("{detail}; the call needs {accepted}"), needs })
            }
            (reply, _) => reply,
        }
    }
}
