//! What `muster serve` adds to the checks of tokens: calls without a token if only this machine can call, and the reader of metrics.

use std::sync::atomic::{AtomicBool, Ordering};

use adapters::config::Provider;
use adapters::problem::{Problem, ProblemType};
use admit::bearer::tokens::{self, Token};
use admit::bearer::{Bearer, Claims, NO_PRINCIPAL, bearer, named};
use axum::http::HeaderMap;
use axum::http::header::{HOST, ORIGIN};
use model::rules::{Identity, Kind, gitea_warnings};
use shared::Store;
use shared::read::rules::rule_sets;

use super::api_tokens::{FileState, TokenFile};
use super::settings::Settings;

const FOREIGN_PAGE: ProblemType = ProblemType { status: 403, name: "foreign-page", title: "The call comes from a page of another site" };
/// Name of the caller if there is no sign-in.
pub const LOCAL_CALLER: &str = "developer@localhost";

/// Identifies callers. The default has no sign-in.
#[derive(Default)]
pub struct SignIn {
    bearer: Bearer,
    file: Option<TokenFile>,
    /// The removal of the last token must not make every caller an operator.
    has_had_callers: AtomicBool,
    /// The token that may read the metrics, and nothing else.
    scraper: Option<Token>,
    /// The persons of a demo with samples. No setting gives them.
    persons: Vec<Claims>,
}

impl SignIn {
    /// # Errors
    /// If no HTTP client can be created.
    pub(super) fn new(settings: &Settings, persons: Vec<Claims>) -> reqwest::Result<Self> {
        let bearer = Bearer::new(&settings.admit.callers, settings.entries.clone())?;
        Ok(Self {
            bearer,
            file: TokenFile::of(settings),
            has_had_callers: AtomicBool::default(),
            scraper: settings.scraper.clone(),
            persons,
        })
    }

    pub fn persons(&self) -> &[Claims] {
        &self.persons
    }

    /// Every caller may read the metrics too, because `GET /status` shows more.
    ///
    /// # Errors
    /// As [`caller`](Self::caller).
    pub async fn may_scrape(&self, store: &Store, headers: &HeaderMap) -> Result<(), Problem> {
        if bearer(headers).is_some_and(|token| tokens::find(self.scraper.as_slice(), token).is_some()) {
            return Ok(());
        }
        let mut caller = self.caller(headers).await?;
        // The metrics are needed most while the database does not answer.
        let refusal = if caller.kind == Kind::SignedIn { admit::standing::check(store, &mut caller).await.err() } else { None };
        refusal.filter(|problem| problem.kind.status == 403).map_or(Ok(()), Err)
    }

    /// Without tokens, callers cannot be distinguished: then only this machine may call.
    pub fn is_open(&self) -> bool {
        self.bearer.accepts_nobody() && !self.has_had_callers.load(Ordering::SeqCst)
    }

    fn replace_tokens(&self, tokens: Vec<Token>) {
        self.has_had_callers.fetch_or(!self.bearer.accepts_nobody(), Ordering::SeqCst);
        self.bearer.replace_tokens(tokens);
    }

    /// # Errors
    /// The problem to answer: no token, a wrong one, or one that cannot be checked now.
    pub async fn caller(&self, headers: &HeaderMap) -> Result<Identity, Problem> {
        let file = self.file.as_ref().map(|file| file.follow(|tokens| self.replace_tokens(tokens)));
        if self.is_open() {
            refuse_foreign_pages(headers)?;
            if self.persons.is_empty() {
                return Ok(Identity { is_operator: true, ..named(LOCAL_CALLER)? });
            }
            return self.sample_person(bearer(headers));
        }
        let caller = self.bearer.caller(headers).await;
        if caller.is_err() && file == Some(FileState::Unusable) && bearer(headers).is_some_and(|token| token.starts_with(tokens::PREFIX)) {
            return Err(NO_PRINCIPAL.because(
                "nothing was done, because the server takes no new API token while its file of settings has a mistake; its log names the mistake",
            ));
        }
        caller
    }

    /// The token of a sample person is the person's name. A call without a token comes from the first person.
    fn sample_person(&self, token: Option<&str>) -> Result<Identity, Problem> {
        let all = self.persons.iter().map(|claims| self.bearer.person(claims.clone())).collect::<Result<Vec<_>, _>>()?;
        all.iter().find(|one| token.is_none_or(|name| one.is(name))).cloned().ok_or_else(|| {
            let names: Vec<&str> = all.iter().map(Identity::name).collect();
            NO_PRINCIPAL.because(format!("nothing was done, because the tokens of this demo are {}", names.join(", ")))
        })
    }
}

/// A warning for each group that a user can create. A fault is only a warning too, because operators need the server to repair it.
pub(super) async fn warnings(store: &Store, provider: &Provider) -> Vec<String> {
    if !provider.is_gitea {
        return Vec::new();
    }
    match rule_sets(store).await {
        Ok(sets) => gitea_warnings(provider.operator_group.as_deref().into_iter().chain(sets.iter().flat_map(|set| set.rules.groups()))),
        Err(why) => vec![format!("the rules cannot be read ({why}). Run `muster doctor`.")],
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
    use serde_json::Value;

    use super::*;

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.parse().unwrap(), HeaderValue::from_static(value))).collect()
    }

    #[tokio::test]
    async fn without_sign_in_calls_from_other_sites_are_refused() {
        let open = SignIn::default();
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
        let sign_in = SignIn {
            bearer: Bearer::of_tokens(vec![Token::of("ci", "secret-1"), Token::of_operator("ana", "secret-2")]),
            ..SignIn::default()
        };
        let with = |value: &'static str| headers(&[("authorization", value)]);
        let found = sign_in.caller(&with("Bearer secret-1")).await.unwrap();
        assert!(found.principal.as_str() == "ci" && !found.is_operator && matches!(found.kind, Kind::Token), "{found:?}");
        assert!(sign_in.caller(&with("bearer secret-2")).await.unwrap().is_operator);
        for wrong in ["Bearer secret-3", "Bearer ", "Basic secret-1", "secret-1", ""] {
            assert_eq!(sign_in.caller(&with(wrong)).await.unwrap_err().kind.status, 401, "{wrong:?}");
        }
        assert_eq!(sign_in.caller(&headers(&[("host", "localhost")])).await.unwrap_err().kind.status, 401);
    }

    #[tokio::test]
    async fn a_name_is_a_token_only_for_sample_persons_without_sign_in() {
        let persons = vec![Claims::from_iter([("sub".to_owned(), Value::from("bob"))])];
        let as_bob = headers(&[("host", "localhost"), ("authorization", "Bearer bob")]);
        assert_eq!(SignIn::default().caller(&as_bob).await.unwrap().name(), LOCAL_CALLER);
        let with_tokens = SignIn { persons, bearer: Bearer::of_tokens(vec![Token::of("ci", "secret")]), ..SignIn::default() };
        assert_eq!(with_tokens.caller(&as_bob).await.unwrap_err().kind.status, 401);
    }
}
