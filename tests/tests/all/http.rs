//! The HTTP API for tests: events in the form of API Gateway, processed by the real handler.

mod batch;
mod doubtful_values;
mod download;
mod forge_away;
mod persons;
mod queue;
mod reads;
mod repositories;
mod requests;
mod samples;
mod spellings;
mod waits;

use std::sync::Arc;
use std::time::Duration;

use ::admit::AdmitState;
use adapters::config::OperatorRule;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use lambda_http::http::HeaderMap;
use model::ids::OperationId;
use model::rules::Identity;
use muster_tests::World;
use serde_json::{Value, json};
use shared::Store;
use shared::transactions::admit::{Admissions, Terms};

pub const ALICE: &str = "alice@example.com";
pub const BOB: &str = "bob@example.com";
/// The only caller with an operator's token.
pub const OLGA: &str = "olga@example.com";

pub struct Api {
    pub state: AdmitState,
    /// Without rules, only operators grant and revoke. Most tests are not about that, so [`Api::send`] lets each caller do it.
    grants_as_operator: bool,
}

/// An answer.
#[derive(Debug)]
pub struct HttpAnswer {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: Value,
}

impl Api {
    pub fn of(world: &World) -> Self {
        Self::on(world.store())
    }

    pub fn on(store: Store) -> Self {
        let operators = Some(OperatorRule { claim: "groups".into(), value: "operators".into() });
        Self {
            state: AdmitState { operators, call_limit: muster_tests::deadline::DEADLINE, ..AdmitState::on(store) },
            grants_as_operator: true,
        }
    }

    /// Only [`OLGA`] is an operator, also for grants and revokes. One rule allows each request of each caller.
    pub async fn with_plain_callers(self, world: &World) -> Self {
        let rule = json!({
            "name": "all", "callers": "caller:*", "actions": ["grant", "revoke", "change"], "targets": "*", "subjects": "*", "roles": "*",
            "paths": "**", "hold": true,
        });
        world.set_rules(&json!({ "rules": [rule] }).to_string()).await;
        Self { grants_as_operator: false, ..self }
    }

    pub fn strict(mut self) -> Self {
        self.state.admissions = Admissions::new(self.state.store.clone(), Terms::STRICT_TARGETS, None);
        self
    }

    pub fn without_time_for_batches(mut self) -> Self {
        self.state.call_limit = Duration::ZERO;
        self
    }

    /// Sends an event unchanged.
    pub async fn send(&self, event: &Value) -> HttpAnswer {
        let request = lambda_http::request::from_str(&event.to_string()).expect("an event of API Gateway");
        let mut state = self.state.clone();
        if self.grants_as_operator && !is_only_change(request.body()) {
            state.operators = sender_as_operator(event).or(state.operators);
        }
        Self::answer(&state, request).await
    }

    /// Calls as `muster serve` does, which passes the caller's identity. Each call has a new idempotency key.
    pub async fn call(&self, who: &Identity, method: &str, path: &str, body: Option<&Value>) -> HttpAnswer {
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let event = event(who.principal.as_str(), method, path, query, body.map(Value::to_string).as_deref());
        let event = with_header(event, "idempotency-key", OperationId::new().as_str());
        let mut request = lambda_http::request::from_str(&event.to_string()).expect("an event of API Gateway");
        request.extensions_mut().insert(Arc::new(who.clone()));
        Self::answer(&self.state, request).await
    }

    async fn answer(state: &AdmitState, request: lambda_http::Request) -> HttpAnswer {
        let answer = ::admit::handle(state, request).await.expect("every request is answered");
        let (parts, body) = answer.into_parts();
        let body = serde_json::from_slice(body.as_ref()).expect("every answer is JSON");
        let answer = HttpAnswer { status: parts.status.as_u16(), headers: parts.headers, body };
        answer.assert_form();
        answer
    }

    pub async fn post(&self, who: &str, key: &str, body: &Value) -> HttpAnswer {
        self.send(&with_header(event(who, "POST", "/requests", "", Some(&body.to_string())), "idempotency-key", key)).await
    }

    pub async fn get(&self, who: &str, path: &str) -> HttpAnswer {
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        self.send(&event(who, "GET", path, query, None)).await
    }

    /// A table for spreadsheets.
    pub async fn table(&self, who: &str, path: &str) -> String {
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let request = lambda_http::request::from_str(&event(who, "GET", path, query, None).to_string()).expect("an event of API Gateway");
        let (parts, body) = ::admit::handle(&self.state, request).await.expect("every request is answered").into_parts();
        assert_eq!((parts.status.as_u16(), &parts.headers["content-type"]), (200, &"text/csv; charset=utf-8".parse().expect("a value")));
        String::from_utf8(body.to_vec()).expect("UTF-8")
    }

    pub async fn delete(&self, who: &str, path: &str) -> HttpAnswer {
        self.send(&event(who, "DELETE", path, "", None)).await
    }

    /// Sends a grant of `db` that must be admitted, and returns its operation.
    pub async fn grant(&self, who: &str, subject: &str) -> String {
        let answer = self.post(who, subject, &grant_body(subject)).await;
        assert_eq!(answer.status, 201, "{answer:?}");
        answer.text("operation_id")
    }
}

impl HttpAnswer {
    pub fn text(&self, member: &str) -> String {
        self.body[member].as_str().unwrap_or_else(|| panic!("no {member} in {self:?}")).to_owned()
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().expect("ASCII"))
    }

    /// The members `member` of the entries of a list.
    pub fn each(&self, list: &str, member: &str) -> Vec<String> {
        let entries = self.body[list].as_array().unwrap_or_else(|| panic!("no {list} in {self:?}"));
        entries.iter().map(|entry| entry[member].as_str().unwrap_or_else(|| panic!("no {member} in {entry}")).to_owned()).collect()
    }

    /// Status and last part of `type`.
    pub fn problem(&self) -> (u16, String) {
        (self.status, self.text("type").trim_start_matches("/problems/").to_owned())
    }

    /// Checks the rules for every answer.
    fn assert_form(&self) {
        assert_eq!(self.header("cache-control"), Some("no-store"), "{self:?}");
        let content_type = self.header("content-type");
        if self.status < 400 {
            assert_eq!(content_type, Some("application/json"), "{self:?}");
            return;
        }
        assert_eq!(content_type, Some("application/problem+json"), "{self:?}");
        assert_eq!(self.body["status"], self.status, "{self:?}");
        assert!(self.text("type").starts_with("/problems/") && !self.text("title").is_empty() && !self.text("detail").is_empty());
        assert_eq!(self.header("retry-after").is_some(), [429, 503].contains(&self.status), "{self:?}");
        assert_eq!(self.header("allow").is_some(), self.status == 405, "{self:?}");
        assert_eq!(self.header("www-authenticate").is_some(), self.status == 401, "{self:?}");
    }
}

fn is_only_change(body: &[u8]) -> bool {
    let text = String::from_utf8_lossy(body);
    text.contains("\"change\"") && !text.contains("\"grant\"") && !text.contains("\"revoke\"")
}

/// The setting that makes the caller of this event an operator. `None`: the event sends no request.
fn sender_as_operator(event: &Value) -> Option<OperatorRule> {
    let context = &event["requestContext"];
    if context["http"]["method"] != "POST" || !event["rawPath"].as_str()?.contains("/requests") {
        return None;
    }
    let rule = |claim: &str, value: &Value| Some(OperatorRule { claim: claim.into(), value: value.as_str()?.into() });
    let authorizer = &context["authorizer"];
    rule("sub", &authorizer["jwt"]["claims"]["sub"]).or_else(|| rule("userArn", &authorizer["iam"]["userArn"]))
}

pub fn grant_body(subject: &str) -> Value {
    json!({ "subject_id": subject, "target_key": "db", "action": "grant" })
}

/// An event of an HTTP API whose JWT authorizer accepted `who`.
pub fn event(who: &str, method: &str, path: &str, query: &str, body: Option<&str>) -> Value {
    let groups = if who == OLGA { ["developers", "operators"] } else { ["developers", "former operators"] };
    let token = format!("Bearer e30.{}.c2ln", URL_SAFE_NO_PAD.encode(json!({ "sub": who, "groups": groups }).to_string()));
    let groups = format!("[{}]", groups.join(" "));
    json!({
        "version": "2.0", "routeKey": "$default", "rawPath": path, "rawQueryString": query,
        "headers": { "content-type": "application/json", "authorization": token },
        "requestContext": {
            "stage": "$default",
            "http": { "method": method, "path": path, "protocol": "HTTP/1.1", "sourceIp": "192.0.2.7", "userAgent": "test" },
            "authorizer": { "jwt": { "claims": { "sub": who, "groups": groups }, "scopes": null } },
        },
        "body": body, "isBase64Encoded": false,
    })
}

pub fn with_header(mut event: Value, name: &str, value: &str) -> Value {
    event["headers"][name] = json!(value);
    event
}
