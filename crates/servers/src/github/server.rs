//! What happens to every call: token, rate limit, planned refusals, and the record.

use std::collections::BTreeMap;
use std::io::Write;
use std::sync::Arc;

use anyhow::Result;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::header::ETAG;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use time::OffsetDateTime;
use tokio::sync::Mutex;

use super::rest::index;
use super::world::{PROJECT, PROJECT_ID, TOKEN, World};

/// Status and body.
pub(super) type StatusAndBody = (u16, Value);

pub(super) struct Call {
    pub method: String,
    /// Decoded, without `/api/v3/`.
    pub path: String,
    pub query: BTreeMap<String, String>,
    pub body: Value,
    token: String,
}

pub(super) fn refused(status: u16, message: &str) -> StatusAndBody {
    (status, json!({ "message": message, "documentation_url": "https://docs.example.com/rest" }))
}

pub(super) fn not_found() -> StatusAndBody {
    refused(404, "Not Found")
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) async fn answer(State(world): State<Arc<Mutex<World>>>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let header = |name: &str| head.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let pairs = head.uri.query().unwrap_or_default().split('&').filter_map(|pair| pair.split_once('='));
    let path = head.uri.path().strip_prefix("/api/v3/").unwrap_or(head.uri.path());
    let call = Call {
        method: head.method.to_string(),
        path: percent_decode_str(path).decode_utf8_lossy().into_owned(),
        query: pairs.map(|(name, value)| (name.to_owned(), percent_decode_str(value).decode_utf8_lossy().into_owned())).collect(),
        body: serde_json::from_slice(&to_bytes(body, usize::MAX).await.unwrap_or_default()).unwrap_or_default(),
        token: header("authorization").strip_prefix("Bearer ").unwrap_or_default().to_owned(),
    };
    let mut world = world.lock().await;
    let calls_left = world.calls_left;
    // GitHub's storage of logs refuses GitHub's tokens.
    if let Some(check) = call.path.strip_prefix("/logs/").and_then(|job| world.checks.get(index(job))) {
        return if header("authorization").is_empty() { check.log.clone().into_response() } else { StatusCode::FORBIDDEN.into_response() };
    }
    let (status, body) = if header("user-agent").is_empty() || header("x-github-api-version") != "2022-11-28" {
        refused(400, "The call lacks User-Agent or X-GitHub-Api-Version")
    } else {
        world.answer(&call).await.unwrap_or_else(|error| refused(500, &format!("{error:#}")))
    };
    if let Some(record) = &world.record {
        let line =
            json!({ "method": call.method, "path": call.path, "query": call.query, "body": call.body, "status": status, "answer": body });
        let file = std::fs::OpenOptions::new().create(true).append(true).open(record);
        if let Err(error) = file.and_then(|mut file| file.write_all(format!("{line}\n").as_bytes())) {
            return (StatusCode::INTERNAL_SERVER_ERROR, format!("cannot write {}: {error}", record.display())).into_response();
        }
    }
    // As GitHub documents it: a tag depends on the token, and a 304 does not count in the rate limit. GraphQL has no tags.
    let tag =
        (call.method == "GET" && status == 200).then(|| format!("W/\"{}\"", hex::encode(Sha256::digest(format!("{}{body}", call.token)))));
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let mut response = if tag.as_deref() == Some(header("if-none-match")) {
        world.calls_left = calls_left;
        StatusCode::NOT_MODIFIED.into_response()
    } else if body.is_null() {
        status.into_response()
    } else {
        (status, axum::Json(body)).into_response()
    };
    let headers = response.headers_mut();
    if status == StatusCode::FOUND
        && let Ok(stored_at) = format!("{}/logs/{}", world.url, call.path.rsplit('/').nth(1).unwrap_or_default()).parse()
    {
        headers.insert("location", stored_at);
    }
    headers.extend(tag.and_then(|tag| HeaderValue::try_from(tag).ok()).map(|tag| (ETAG, tag)));
    headers.insert("x-ratelimit-limit", 5_000.into());
    headers.insert("x-ratelimit-remaining", world.calls_left.into());
    headers.insert("x-ratelimit-reset", (OffsetDateTime::now_utc().unix_timestamp() + 1_800).into());
    headers.insert("x-ratelimit-resource", HeaderValue::from_static(if call.is_graphql() { "graphql" } else { "core" }));
    if call.token == TOKEN {
        headers.insert("x-oauth-scopes", HeaderValue::from_static(world.scopes));
        headers.insert("github-authentication-token-expiration", HeaderValue::from_static("2099-01-31 09:00:00 UTC"));
    }
    response
}

impl Call {
    fn is_graphql(&self) -> bool {
        self.path == "/api/graphql"
    }

    /// Such as `query Pull`.
    pub fn operation(&self) -> &str {
        text(&self.body["query"]).split('(').next().unwrap_or_default()
    }
}

impl World {
    async fn answer(&mut self, call: &Call) -> Result<StatusAndBody> {
        let roots = [format!("repos/{}/", self.name), format!("repositories/{PROJECT_ID}/")];
        let route = roots.iter().find_map(|root| call.path.strip_prefix(root.as_str()));
        let name = if call.is_graphql() { call.operation().to_owned() } else { format!("{} {}", call.method, route.unwrap_or(&call.path)) };
        let planned = self.refusals.iter().position(|refusal| name.contains(refusal.call));
        self.calls.push(name.clone());
        if let Some(at) = planned {
            let refusal = self.refusals.remove(at);
            return Ok(refused(refusal.status, refusal.message));
        }
        if route.is_none() && call.path.starts_with(&format!("repos/{PROJECT}/")) {
            return Ok(refused(301, "Moved Permanently"));
        }
        if call.path.ends_with("/installation") || call.path.starts_with("app/") {
            return self.answer_app(&call.token, &call.path, route.is_some());
        }
        if call.token != TOKEN && !self.tokens.contains(&call.token) {
            return Ok(refused(401, "Bad credentials"));
        }
        let Some(left) = self.calls_left.checked_sub(1) else {
            let message = "API rate limit exceeded";
            return Ok(if call.is_graphql() {
                (200, json!({ "errors": [{ "type": "RATE_LIMITED", "message": message }] }))
            } else {
                refused(403, message)
            });
        };
        // GitHub does not count a read of the rate limit.
        self.calls_left = if call.path == "rate_limit" { left + 1 } else { left };
        self.follow_branches().await?;
        if let Some(answer) = self.outdated_answer(call, &name).await? {
            return Ok(answer);
        }
        match route {
            _ if call.is_graphql() => Ok((200, self.graphql(call).await?)),
            Some(route) if !self.is_hidden => self.rest(call, route).await,
            None if call.path == "rate_limit" => Ok(refused(404, "Rate limiting is not enabled.")),
            _ => Ok(not_found()),
        }
    }
}
