//! The HTTP API: admits, shows and withdraws requests, and shows accesses, batches and waiting requests.
//!
//! Admission only writes to the waiting set. Rounds and sweeps do the rest, so an answer never waits for a queue or a forge.

mod admission;
mod caller;
mod lambda;
mod route;
mod routes;
mod web;

use std::sync::Arc;
use std::time::Duration;

use adapters::Request;
use adapters::config::{AdmitConfig, CallersConfig, ClaimNames, ConfigError, SignIn};
use adapters::rounds::Rounds;
use api::caller::{SignInMode, Stack};
use http::Response;
use model::ids::Principal;
use shared::BoxFuture;
use shared::Store;
use shared::hot_row::{Limits, Mode};
use shared::transactions::admit::{Admission, Admissions, AdmitOutcome, Proposed, Terms};

pub use adapters::config::OperatorRule;
pub use caller::Caller;
use caller::bearer::Bearer;
pub use caller::{bearer, identity, standing};
pub use lambda::{handle, plain_request};
pub use route::ROUTES;
pub use routes::start::page;
pub use web::body::unpacked;
use web::problems;
pub use web::problems::NOT_FOUND;
pub use web::{csv, problem_pages};

/// State that all calls share.
#[derive(Clone)]
pub struct AdmitState {
    pub store: Store,
    /// `None`: API Gateway checks the callers.
    pub bearer: Option<Arc<Bearer>>,
    /// `None`: this is no stack on AWS.
    pub stack: Option<Stack>,
    /// For `GET /repositories`.
    pub forge_url: Option<String>,
    /// The folder to which `GET /download/{name}` redirects.
    pub command_url: Option<String>,
    /// The commit from which the program was built, if it is known.
    pub commit: Option<&'static str>,
    /// `None`: no caller is an operator.
    pub operators: Option<OperatorRule>,
    pub claim_names: ClaimNames,
    /// People of the company can call, with tokens of its issuer.
    pub has_company_sign_in: bool,
    /// Name of callers without an authorizer. Only set on a developer's machine.
    pub dev_principal: Option<Principal>,
    pub admissions: Admissions,
    /// Starts the rounds that admissions ask for; `None`: they wait for the schedule.
    pub rounds: Option<Arc<Rounds>>,
    /// Where users of the page sign in; `None`: they enter an API token if one is needed.
    pub sign_in: Option<SignIn>,
    /// Time limit of one call. Items of a batch that are not processed by then are returned with a problem.
    pub call_limit: Duration,
}

/// Below the function's time-out of 10 s, with room for a cold start and the answer.
pub const CALL_LIMIT: Duration = Duration::from_secs(8);

impl AdmitState {
    /// # Errors
    /// If the database address cannot be used.
    pub fn new(mut config: AdmitConfig) -> Result<Self, ConfigError> {
        let hints = config.hints_queue_url.take().map(adapters::queue::Queue::connect);
        let rounds = config.claim_round_function.take().map(|function| Arc::new(Rounds::new(function).noting_by(hints)));
        let bearer = bearer_of(&config.callers).map_err(|problem| ConfigError { problems: vec![problem] })?;
        Ok(Self { bearer, ..Self::starting(rounds, config)? })
    }

    /// As [`Self::new`], but with the given rounds instead of those of the configuration. It checks no tokens, because
    /// `muster serve` identifies each caller before it reads the body.
    ///
    /// # Errors
    /// If the database address cannot be used.
    pub fn starting(rounds: Option<Arc<Rounds>>, config: AdmitConfig) -> Result<Self, ConfigError> {
        let store = adapters::runner::store_of_admit(&config.database, config.concurrency);
        let store = store.map_err(|problem| ConfigError { problems: vec![problem] })?;
        let limits = (config.merging.mode != Mode::Off).then_some(config.merging.limits);
        let terms = Terms {
            strict_targets: config.strict_targets,
            asks_rounds: rounds.is_some(),
            doubts_stored_names: rounds.is_some(),
            is_one_call: false,
        };
        Ok(Self {
            admissions: Admissions::new(store.clone(), terms, limits),
            rounds,
            sign_in: config.sign_in,
            stack: config.stack,
            forge_url: config.forge_url,
            command_url: config.command_url,
            ..Self::with_claims(store, config.callers)
        })
    }

    /// As [`Self::on`], with these settings for callers.
    ///
    /// # Errors
    /// If the entries of tokens and jobs are not valid.
    pub fn for_callers(store: Store, callers: CallersConfig) -> Result<Self, String> {
        Ok(Self { bearer: bearer_of(&callers)?, ..Self::with_claims(store, callers) })
    }

    fn with_claims(store: Store, callers: CallersConfig) -> Self {
        let CallersConfig { operators, claim_names, has_company_sign_in, dev_principal, .. } = callers;
        Self { operators, claim_names, has_company_sign_in, dev_principal, ..Self::on(store) }
    }

    /// The state for this database with the default settings: no caller is an operator.
    pub fn on(store: Store) -> Self {
        Self {
            admissions: Admissions::new(store.clone(), Terms::default(), Some(Limits::default())),
            rounds: None,
            store,
            bearer: None,
            stack: None,
            forge_url: None,
            command_url: None,
            commit: None,
            operators: None,
            claim_names: ClaimNames::default(),
            has_company_sign_in: false,
            dev_principal: None,
            sign_in: None,
            call_limit: CALL_LIMIT,
        }
    }

    /// Starts the round if this admission asked for one. If the start takes too long, the schedule starts the next round.
    pub(crate) async fn start_round(&self, outcome: &AdmitOutcome) {
        if let Some(rounds) = &self.rounds
            && let AdmitOutcome::Admitted(Admission { asks_round, .. }) | AdmitOutcome::Proposed(Proposed { asks_round, .. }) = outcome
            && let Some(partition) = asks_round
        {
            rounds.ask(partition).await;
        }
    }
}

fn bearer_of(callers: &CallersConfig) -> Result<Option<Arc<Bearer>>, String> {
    Ok(if callers.mode == SignInMode::Tokens { Some(Arc::new(Bearer::of_stack(callers)?)) } else { None })
}

/// Answers one request. Each problem is an answer of type `application/problem+json`.
pub fn respond(state: &AdmitState, request: Request) -> BoxFuture<'_, Response<String>> {
    Box::pin(async move {
        route::answer_to(state, &request).await.unwrap_or_else(|problem| {
            problems::note(&problem);
            problem.to_response()
        })
    })
}
