//! Identifies callers by a bearer token, or without one if only this machine can call.

pub mod jobs;
pub mod oidc;
mod public_key;
pub mod tokens;

use adapters::config::{ClaimNames, OperatorRule, Provider};
use adapters::problem::{Problem, ProblemType};
use admit::identity::{signed_in, unverified_claims};
use axum::http::HeaderMap;
use axum::http::header::{AUTHORIZATION, HOST, ORIGIN};
use serde_json::{Map, Value};
use shared::Store;
use shared::ids::Principal;
use shared::read::partitions::partitions;
use shared::read::rules::rule_sets;
use shared::rules::{Identity, Kind, gitea_warnings};

use super::settings::Settings;
use jobs::JobIssuer;
use oidc::Verifier;
use tokens::Token;

const NO_PRINCIPAL: ProblemType = ProblemType { status: 401, name: "no-principal", title: "The caller is not known" };
const FOREIGN_PAGE: ProblemType = ProblemType { status: 403, name: "foreign-page", title: "The call comes from a page of another site" };
const UNAVAILABLE: ProblemType = ProblemType { status: 503, name: "unavailable", title: "The caller's token cannot be checked" };
/// Seconds a client waits before it tries again.
const RETRY_S: u32 = 5;
/// Name of the caller if there is no sign-in.
pub const LOCAL_CALLER: &str = "developer@localhost";

pub type Claims = Map<String, Value>;

/// Identifies callers. The default has no sign-in.
#[derive(Default)]
pub struct SignIn {
    /// The issuer of the tokens of people.
    company: Option<Verifier>,
    jobs: Vec<(JobIssuer, Verifier)>,
    tokens: Vec<Token>,
    claim_names: ClaimNames,
    operators: Option<OperatorRule>,
    /// The token that may read the metrics, and nothing else.
    scraper: Option<Token>,
    /// The persons of a demo with samples. No setting gives them.
    persons: Vec<Claims>,
}

impl SignIn {
    /// # Errors
    /// If no HTTP client can be created.
    pub(super) fn new(settings: &Settings, persons: Vec<Claims>) -> reqwest::Result<Self> {
        let with_verifier = |entry: &JobIssuer| Ok((entry.clone(), Verifier::new(entry.issuer())?));
        Ok(Self {
            company: settings.issuer.clone().map(Verifier::new).transpose()?,
            jobs: settings.job_issuers.iter().map(with_verifier).collect::<reqwest::Result<_>>()?,
            tokens: settings.tokens.clone(),
            claim_names: settings.admit.claim_names.clone(),
            operators: settings.admit.operators.clone(),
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
        self.company.is_none() && self.jobs.is_empty() && self.tokens.is_empty()
    }

    /// # Errors
    /// The problem to answer: no token, a wrong one, or one that cannot be checked now.
    pub async fn caller(&self, headers: &HeaderMap) -> Result<Identity, Problem> {
        if self.is_open() {
            refuse_foreign_pages(headers)?;
            if self.persons.is_empty() {
                return Ok(Identity { is_operator: true, ..named(LOCAL_CALLER)? });
            }
            return self.sample_person(bearer(headers));
        }
        let Some(token) = bearer(headers) else {
            return Err(not_signed_in("the header Authorization has no bearer token"));
        };
        if let Some(known) = tokens::find(&self.tokens, token) {
            return Ok(Identity { kind: Kind::Token, is_operator: known.operator, ..named(&known.name)? });
        }
        if let Some(job) = self.job(token).await? {
            return Ok(job);
        }
        let Some(company) = &self.company else {
            return Err(not_signed_in("this server knows neither the token nor its issuer"));
        };
        let identity = self.person(verified(company, token).await?)?;
        if self.jobs.iter().any(|(entry, _)| entry.reserves(identity.principal.as_str())) {
            return Err(not_signed_in("the claim sub of the token is a name that is reserved for jobs"));
        }
        Ok(identity)
    }

    fn person(&self, claims: Claims) -> Result<Identity, Problem> {
        signed_in(claims, &self.claim_names, self.operators.as_ref()).map_err(|why| not_signed_in(&why))
    }

    /// The token of a sample person is the person's name. A call without a token comes from the first person.
    fn sample_person(&self, token: Option<&str>) -> Result<Identity, Problem> {
        let all = self.persons.iter().map(|claims| self.person(claims.clone())).collect::<Result<Vec<_>, _>>()?;
        all.iter().find(|one| token.is_none_or(|name| one.is(name))).cloned().ok_or_else(|| {
            let names: Vec<&str> = all.iter().map(Identity::name).collect();
            NO_PRINCIPAL.because(format!("nothing was done, because the tokens of this demo are {}", names.join(", ")))
        })
    }

    /// `None`: the token does not claim to be a job's. Unverified claims only choose the entries whose keys verify the token.
    async fn job(&self, token: &str) -> Result<Option<Identity>, Problem> {
        let claimed = unverified_claims(token).unwrap_or_default();
        // GitLab can be the issuer of both people and jobs. Then the audience tells them apart.
        let is_shared = |verifier: &Verifier| self.company.as_ref().is_some_and(|company| company.url() == verifier.url());
        let mut entries: Vec<_> = self.jobs.iter().filter(|(entry, _)| entry.is_named_by(&claimed)).collect();
        if entries.iter().any(|(entry, verifier)| entry.is_audience_of(&claimed) || is_shared(verifier)) {
            entries.retain(|(entry, _)| entry.is_audience_of(&claimed));
        }
        let mut refusal = None;
        for (entry, verifier) in entries {
            match entry.job(verified(verifier, token).await?) {
                Ok(job) => return Ok(Some(job)),
                Err(why) => refusal = Some(not_signed_in(&why)),
            }
        }
        refusal.map_or(Ok(None), Err)
    }
}

/// A warning for each partition without rules, and each group that a user can create. A fault is only a warning too, because operators need
/// the server to repair it.
pub(super) async fn warnings(store: &Store, provider: &Provider) -> Vec<String> {
    let (all, ruled) = match tokio::try_join!(partitions(store), rule_sets(store)) {
        Ok(both) => both,
        Err(why) => return vec![format!("the rules cannot be read ({why}). Run `muster doctor`.")],
    };
    let open = all.into_iter().filter(|partition| partition.closed_at.is_none());
    let keys = open.map(|partition| partition.key).filter(|key| ruled.iter().all(|set| set.partition != *key));
    let groups = provider.operator_group.as_deref().into_iter().chain(ruled.iter().flat_map(|set| set.rules.groups()));
    let of_groups = if provider.is_gitea { gitea_warnings(groups) } else { Vec::new() };
    keys.map(|key| format!("the partition {key} has no rules, so every person who signs in can grant any access. See `muster rules on`."))
        .chain(of_groups)
        .collect()
}

/// A caller that has only a name, and is no operator.
///
/// # Errors
/// If the name is not valid.
pub fn named(name: &str) -> Result<Identity, Problem> {
    Ok(Identity::named(Principal::parse(name).map_err(|why| not_signed_in(&why.to_string()))?))
}

async fn verified(verifier: &Verifier, token: &str) -> Result<Claims, Problem> {
    verifier.claims(token).await.map_err(|why| match why {
        oidc::Refusal::Token(why) => not_signed_in(&why),
        oidc::Refusal::Issuer(why) => UNAVAILABLE.because(format!("{why}; send the same request again")).retry_after(RETRY_S),
    })
}

fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

fn not_signed_in(why: &str) -> Problem {
    NO_PRINCIPAL.because(format!("nothing was done, because {why}; sign in, and send the new token"))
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
        let sign_in = SignIn { tokens: vec![Token::of("ci", "secret-1"), Token::of_operator("ana", "secret-2")], ..SignIn::default() };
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
        let with_tokens = SignIn { persons, tokens: vec![Token::of("ci", "secret")], ..SignIn::default() };
        assert_eq!(with_tokens.caller(&as_bob).await.unwrap_err().kind.status, 401);
    }
}
