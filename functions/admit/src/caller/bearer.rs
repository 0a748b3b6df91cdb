//! Identifies a person, a CI job or a program by its bearer token. The functions and `muster serve` both use it.

mod entries;
mod issuer_keys;
pub mod jobs;
mod oidc;
mod public_key;
pub mod tokens;

use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use adapters::config::{CallersConfig, ClaimNames, OperatorRule, has_claim};
use adapters::problem::{Problem, ProblemType};
use http::HeaderMap;
use http::header::AUTHORIZATION;
use model::ids::Principal;
use model::rules::{Identity, Kind};
use serde_json::{Map, Value};

use crate::caller::identity::{signed_in, unverified_claims};
pub use crate::web::problems::NO_PRINCIPAL;
pub use entries::{Entries, Mistakes};
use jobs::JobIssuer;
use oidc::Verifier;
use tokens::Token;

const UNAVAILABLE: ProblemType = ProblemType { status: 503, name: "unavailable", title: "The caller's token cannot be checked" };
/// Seconds a client waits before it tries again.
const RETRY_S: u32 = 5;
/// A function reads its secrets again after this time.
const CORRECTION_S: u32 = 60;

pub type Claims = Map<String, Value>;

/// Checks bearer tokens. The default accepts none.
#[derive(Default)]
pub struct Bearer {
    /// The issuer of the tokens of people.
    company: Option<Verifier>,
    jobs: Vec<(JobIssuer, Verifier)>,
    tokens: RwLock<Vec<Token>>,
    claim_names: ClaimNames,
    operators: Option<OperatorRule>,
    /// Why there are no jobs and no tokens.
    mistakes: Option<Mistakes>,
}

impl Bearer {
    /// # Errors
    /// If no HTTP client can be created.
    pub fn new(config: &CallersConfig, entries: Entries) -> reqwest::Result<Self> {
        let with_verifier = |entry: &JobIssuer| Ok((entry.clone(), Verifier::new(entry.issuer())?));
        Ok(Self {
            company: config.issuer.clone().map(Verifier::new).transpose()?,
            jobs: entries.job_issuers.iter().map(with_verifier).collect::<reqwest::Result<_>>()?,
            claim_names: config.claim_names.clone(),
            operators: config.operators.clone(),
            ..Self::of_tokens(entries.tokens)
        })
    }

    pub fn of_tokens(tokens: Vec<Token>) -> Self {
        Self { tokens: RwLock::new(tokens), ..Self::default() }
    }

    /// The keys of the issuers stay.
    pub fn replace_tokens(&self, tokens: Vec<Token>) {
        *self.tokens.write().unwrap_or_else(PoisonError::into_inner) = tokens;
    }

    fn tokens(&self) -> RwLockReadGuard<'_, Vec<Token>> {
        self.tokens.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// With the entries of the stack's secret. After a mistake in it, only people can sign in. Earlier entries do not stay, because the
    /// edit may have been meant to remove one.
    pub(crate) fn of_stack(config: &CallersConfig) -> Result<Self, String> {
        let bearer = match Entries::parse(&config.entries, config.issuer.as_ref()) {
            Ok(entries) => Self::new(config, entries),
            Err(mistakes) => {
                tracing::error!(event = "alarm", alarm = "precondition_broken", check = "sign_in.callers", problem = mistakes.description);
                Self::new(config, Entries::default()).map(|bearer| Self { mistakes: Some(mistakes), ..bearer })
            }
        };
        bearer.map_err(|why| format!("cannot create the HTTP client for the token issuer: {why}"))
    }

    pub fn mistakes(&self) -> Option<&Mistakes> {
        self.mistakes.as_ref()
    }

    pub fn accepts_nobody(&self) -> bool {
        self.company.is_none() && self.jobs.is_empty() && self.tokens().is_empty()
    }

    /// # Errors
    /// The problem to answer: no token, a wrong one, or one that cannot be checked now.
    pub async fn caller(&self, headers: &HeaderMap) -> Result<Identity, Problem> {
        let Some(token) = bearer(headers) else {
            return Err(not_signed_in("the header Authorization has no bearer token"));
        };
        if let Some(mistakes) = &self.mistakes
            && !self.claims_to_be_of_a_person(token)
        {
            return Err(without_entries(mistakes));
        }
        if let Some(known) = tokens::find(&self.tokens(), token) {
            return Ok(Identity { kind: Kind::Token, is_operator: known.operator, ..named(&known.name)? });
        }
        if token.starts_with(tokens::PREFIX) {
            return Err(NO_PRINCIPAL.because(
                "nothing was done, because this server has no entry for the API token; an operator must add the entry that `muster token` has printed",
            ));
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

    /// The person who has these verified claims.
    ///
    /// # Errors
    /// If they name no caller.
    pub fn person(&self, claims: Claims) -> Result<Identity, Problem> {
        signed_in(claims, &self.claim_names, self.operators.as_ref()).map_err(|why| not_signed_in(&why))
    }

    /// Without the entries, the names of the jobs are not known. So all names of their form are reserved.
    fn claims_to_be_of_a_person(&self, token: &str) -> bool {
        let claimed = unverified_claims(token).unwrap_or_default();
        let has_name_of_job = claimed.get("sub").and_then(Value::as_str).is_some_and(|sub| sub.starts_with(jobs::PREFIX));
        let Some(issuer) = self.company.as_ref().map(Verifier::issuer) else { return false };
        !has_name_of_job && has_claim(&claimed, "iss", &issuer.url) && issuer.audiences.iter().any(|one| has_claim(&claimed, "aud", one))
    }

    /// `None`: the token does not claim to be a job's. Unverified claims only choose the entries whose keys verify the token.
    async fn job(&self, token: &str) -> Result<Option<Identity>, Problem> {
        let claimed = unverified_claims(token).unwrap_or_default();
        // GitLab can be the issuer of both people and jobs. Then the audience tells them apart.
        let is_shared = |verifier: &Verifier| self.company.as_ref().is_some_and(|company| company.issuer().url == verifier.issuer().url);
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

/// The token in the header `Authorization`.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// The caller is not known, so it learns only the line.
fn without_entries(mistakes: &Mistakes) -> Problem {
    let line = mistakes.first_line.map(|line| format!(" in line {line}")).unwrap_or_default();
    let problem = UNAVAILABLE.because(format!(
        "nothing was done, because the stack's file of API tokens and CI jobs has a mistake{line}; \
         an operator must correct it, and store it with `muster setup --stack NAME --callers FILE`"
    ));
    problem.retry_after(CORRECTION_S)
}

fn not_signed_in(why: &str) -> Problem {
    NO_PRINCIPAL.because(format!("nothing was done, because {why}; sign in, and send the new token"))
}
