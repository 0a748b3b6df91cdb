//! Identifies callers by a bearer token, or without one if only this machine can call.

pub mod oidc;
pub mod tokens;

use adapters::config::OperatorRule;
use adapters::problem::{Problem, ProblemType};
use axum::http::HeaderMap;
use axum::http::header::{AUTHORIZATION, HOST, ORIGIN};
use serde_json::{Map, Value};

use oidc::Verifier;
use tokens::Token;

const NO_PRINCIPAL: ProblemType = ProblemType { status: 401, name: "no-principal", title: "The caller is not known" };
const FOREIGN_PAGE: ProblemType = ProblemType { status: 403, name: "foreign-page", title: "The call comes from a page of another site" };
const UNAVAILABLE: ProblemType = ProblemType { status: 503, name: "unavailable", title: "The caller's token cannot be checked" };
/// Seconds a client waits before it tries again.
const RETRY_S: u32 = 5;
/// Name of the caller if there is no sign-in.
pub const LOCAL_CALLER: &str = "developer@localhost";

/// A caller that a token names, or the only user of this machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    pub name: String,
    pub is_operator: bool,
}

/// Identifies callers.
pub struct SignIn {
    issuer: Option<Verifier>,
    tokens: Vec<Token>,
    operators: Option<OperatorRule>,
    /// The token that may read the metrics, and nothing else.
    scraper: Option<Token>,
}

impl SignIn {
    pub fn new(issuer: Option<Verifier>, tokens: Vec<Token>, operators: Option<OperatorRule>) -> Self {
        Self { issuer, tokens, operators, scraper: None }
    }

    #[must_use]
    pub fn with_scraper(self, scraper: Option<Token>) -> Self {
        Self { scraper, ..self }
    }

    /// Every caller may read the metrics too, because `GET /status` shows more.
    ///
    /// # Errors
    /// As [`caller`](Self::caller).
    pub async fn may_scrape(&self, headers: &HeaderMap) -> Result<(), Problem> {
        if bearer(headers).is_some_and(|token| tokens::find(self.scraper.as_slice(), token).is_some()) {
            return Ok(());
        }
        self.caller(headers).await.map(drop)
    }

    /// Without tokens, callers cannot be distinguished: then only this machine may call.
    pub fn is_open(&self) -> bool {
        self.issuer.is_none() && self.tokens.is_empty()
    }

    /// # Errors
    /// The problem to answer: no token, a wrong one, or one that cannot be checked now.
    pub async fn caller(&self, headers: &HeaderMap) -> Result<Caller, Problem> {
        if self.is_open() {
            refuse_foreign_pages(headers)?;
            return Ok(Caller { name: LOCAL_CALLER.to_owned(), is_operator: true });
        }
        let Some(token) = bearer(headers) else {
            return Err(not_signed_in("the header Authorization has no bearer token"));
        };
        if let Some(known) = tokens::find(&self.tokens, token) {
            return Ok(Caller { name: known.name.clone(), is_operator: known.operator });
        }
        let Some(issuer) = &self.issuer else {
            return Err(not_signed_in("this server does not know the API token"));
        };
        let claims = issuer.claims(token).await.map_err(|why| match why {
            oidc::Refusal::Token(why) => not_signed_in(&why),
            oidc::Refusal::Issuer(why) => UNAVAILABLE.because(format!("{why}; send the same request again")).retry_after(RETRY_S),
        })?;
        let name = claims.get("sub").and_then(Value::as_str).ok_or_else(|| not_signed_in("the token has no claim sub"))?;
        Ok(Caller { name: name.to_owned(), is_operator: self.operators.as_ref().is_some_and(|rule| holds(&claims, rule)) })
    }
}

fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

fn not_signed_in(why: &str) -> Problem {
    NO_PRINCIPAL.because(format!("nothing was done, because {why}; sign in, and send the new token"))
}

/// Whether the claim is the value, or a list that contains it. Spaces separate only scopes, because the name of a group can contain spaces.
fn holds(claims: &Map<String, Value>, rule: &OperatorRule) -> bool {
    match claims.get(&rule.claim) {
        Some(Value::Array(values)) => values.iter().any(|one| one.as_str() == Some(&rule.value)),
        Some(Value::String(text)) => {
            let is_scope = ["scope", "scp"].contains(&rule.claim.as_str());
            *text == rule.value || is_scope && text.split(' ').any(|one| one == rule.value)
        }
        Some(Value::Bool(flag)) => flag.to_string() == rule.value,
        _ => false,
    }
}

/// A browser lets any page send requests to this machine. Without sign-in, requests from pages of other sites are refused.
fn refuse_foreign_pages(headers: &HeaderMap) -> Result<(), Problem> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let host = text(HOST.as_str()).unwrap_or_default();
    let name = host.rsplit_once(':').filter(|(_, port)| port.bytes().all(|b| b.is_ascii_digit())).map_or(host, |(name, _)| name);
    let is_here = matches!(name, "localhost" | "127.0.0.1" | "[::1]");
    let is_own = text(ORIGIN.as_str()).is_none_or(|origin| origin.split_once("://").is_some_and(|(_, from)| from == host));
    let is_crossing = text("sec-fetch-site").is_some_and(|site| !matches!(site, "same-origin" | "none"));
    if is_here && is_own && !is_crossing {
        return Ok(());
    }
    Err(FOREIGN_PAGE.because(
        "nothing was done: sign-in is not configured, so this server only accepts calls to localhost, and none from pages of other sites",
    ))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use axum::http::HeaderValue;
    use serde_json::json;

    use super::*;

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.parse().unwrap(), HeaderValue::from_static(value))).collect()
    }

    #[tokio::test]
    async fn without_sign_in_calls_from_other_sites_are_refused() {
        let open = SignIn::new(None, Vec::new(), None);
        for yes in [
            &[("host", "127.0.0.1:8080")][..],
            &[("host", "localhost")],
            &[("host", "[::1]:80"), ("origin", "http://[::1]:80"), ("sec-fetch-site", "same-origin")],
        ] {
            assert!(open.caller(&headers(yes)).await.unwrap().is_operator, "{yes:?}");
        }
        for no in [
            &[][..],
            &[("host", "rebound.example.com:8080")],
            &[("host", "127.0.0.1:8080"), ("origin", "https://example.com")],
            &[("host", "127.0.0.1:8080"), ("origin", "null")],
            &[("host", "127.0.0.1:8080"), ("origin", "http://127.0.0.1:9090")],
            &[("host", "localhost:8080"), ("sec-fetch-site", "cross-site")],
        ] {
            assert_eq!(open.caller(&headers(no)).await.unwrap_err().kind.status, 403, "{no:?}");
        }
    }

    #[tokio::test]
    async fn only_a_known_api_token_identifies_a_caller() {
        let token = |name: &str, secret: &str, operator| Token::of(name, secret, operator);
        let sign_in = SignIn::new(None, vec![token("ci", "secret-1", false), token("ana", "secret-2", true)], None);
        let with = |value: &'static str| headers(&[("authorization", value)]);
        let found = sign_in.caller(&with("Bearer secret-1")).await.unwrap();
        assert_eq!(found, Caller { name: "ci".into(), is_operator: false });
        assert!(sign_in.caller(&with("bearer secret-2")).await.unwrap().is_operator);
        for wrong in ["Bearer secret-3", "Bearer ", "Basic secret-1", "secret-1", ""] {
            assert_eq!(sign_in.caller(&with(wrong)).await.unwrap_err().kind.status, 401, "{wrong:?}");
        }
        assert_eq!(sign_in.caller(&headers(&[("host", "localhost")])).await.unwrap_err().kind.status, 401);
    }

    #[test]
    fn an_operator_must_be_in_a_group_with_the_exact_name() {
        let rule = OperatorRule { claim: "groups".into(), value: "ops".into() };
        let is = |value: Value| holds(json!({ "groups": value }).as_object().unwrap(), &rule);
        assert!(is(json!("ops")) && is(json!(["dev", "ops"])) && !is(json!("former ops")));
        let scope = OperatorRule { claim: "scope".into(), ..rule.clone() };
        assert!(holds(json!({ "scope": "openid ops" }).as_object().unwrap(), &scope));
        assert!(!is(json!("dev-ops")) && !is(json!(["x ops", "ops,x"])) && !is(json!(null)) && !is(json!({ "ops": true })));
    }
}
