//! `POST /ops`: the actions of the function `ops`, and `round`, which does the work of `claim-round`. Other callers than
//! operators have only the actions that read values, and readers `log`.
//!
//! `POST /ops/read` takes only these four. A stack gives it its own sandboxes, so that jobs cannot delay an operator.

mod lambda;

use std::time::Instant;

use adapters::Request;
use adapters::problem::{Problem, ProblemType, response};
use admit::{AdmitState, Caller};
use api::ops::orders::{Order, Round};
use api::ops::rounds::RoundsAnswer;
use api::ops::{Outcome, Refusal};
use http::{Response, StatusCode};
use model::ids::{PartitionKey, Principal};
use model::input_error::InputError;
use model::request::text_of;
use model::rules::Identity;
use model::rules::rights::{About, Act, Rights};
use ops::{Deployment, ORDER_BYTES_MAX};
use pipeline::relay::Relay;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use shared::read::partitions::partitions;
use shared::read::rules::rule_sets;
use shared::store::Store;
use shared::{BoxFuture, StoreError};

pub use lambda::handle;

pub const ORDERS_PATH: &str = "/ops";
pub const READS_PATH: &str = "/ops/read";

const NOT_AN_OPERATOR: ProblemType = ProblemType { status: 403, name: "not-an-operator", title: "Only operators may do this" };
const INVALID_REQUEST: ProblemType = ProblemType { status: 400, name: "invalid-request", title: "The request is not valid" };
const UNAVAILABLE: ProblemType = ProblemType { status: 503, name: "unavailable", title: "The database cannot be reached" };
const RETRY_S: u32 = 5;

/// The member of an event that decides who may send it. `ops` reports an action that is no text.
#[derive(Default, Deserialize)]
struct Heading {
    action: String,
}

/// What an order needs.
pub struct OrdersState {
    /// Identifies the callers, as for all other routes.
    pub api: AdmitState,
    pub relay: Relay,
    pub deployment: Deployment,
}

/// Carries out one order, with the caller as its actor. It begins no new work after `stop_at`.
///
/// A refusal because of the state is no problem, but an answer with the outcome `refused`.
pub fn respond(state: &OrdersState, request: Request, stop_at: Instant) -> BoxFuture<'_, Response<String>> {
    Box::pin(async move {
        match order(state, &request, stop_at).await {
            Ok(answer) => response(StatusCode::OK, "application/json", answer.to_string()),
            Err(problem) => problem.to_response(),
        }
    })
}

async fn order(state: &OrdersState, request: &Request, stop_at: Instant) -> Result<Value, Problem> {
    let signed_in = Caller::checked(&state.api, request, false).await?;
    let caller = &*signed_in.identity;
    let relay = &state.relay;
    let document = document_of(request)?;
    let Heading { action } = Heading::deserialize(&document).unwrap_or_default();
    let mut parsed = if let Value::Object(event) = document { Some(event) } else { None };
    let act = Act::of_action(&action);
    if act != Act::ReadValue && request.uri().path().ends_with(READS_PATH) {
        return Err(invalid(vec![InputError::invalid(
            "action",
            format!(
                "action must be get, try_change, try_rollback, plan_promotion, plan_deploy or deploys_at; send other actions to POST {ORDERS_PATH}"
            ),
        )]));
    }
    let may_everywhere = Rights::without_rules(caller).may(act, &About::default());
    let is_allowed = match &mut parsed {
        Some(event) if !may_everywhere && act == Act::ReadPartition => {
            limit_to_reader(&relay.store, caller, event).await.map_err(unavailable)?
        }
        _ => may_everywhere,
    };
    if !is_allowed {
        if act == Act::ReadValue
            && let Some(event) = parsed
        {
            return checked(ops::get_for(&relay.until(stop_at), caller, event).await.map_err(unavailable)?);
        }
        let refusal = NOT_AN_OPERATOR.because(format!("nothing was done, because {} is not an operator; ask an operator", caller.name()));
        return Err(admit::identity::explained(refusal, signed_in.warnings()));
    }
    let Some(mut event) = parsed else {
        return Err(invalid(vec![InputError::general(r#"the body is not a JSON object such as {"action":"status"}"#)]));
    };
    if event.remove("actor").is_some_and(|actor| actor != json!(caller.principal)) {
        return Err(invalid(vec![InputError::invalid("actor", format!("actor must be the caller, {}; omit it", caller.principal))]));
    }
    if action == Round::ACTION {
        event.remove("action");
        return round(relay, caller, event, stop_at).await;
    }
    event.remove("actor_unverified");
    event.insert("actor".to_owned(), json!(caller.principal));
    event.insert("actor_person".to_owned(), json!(caller.person));
    if action == "doctor"
        && let Some(mistakes) = state.api.bearer.as_ref().and_then(|bearer| bearer.mistakes())
    {
        event.insert("callers_mistakes".to_owned(), json!(mistakes.description));
    }
    let mut event = Value::Object(event);
    state.deployment.describe_in(&mut event);
    checked(ops::handle(relay, event, stop_at).await.map_err(unavailable)?)
}

/// Decodes the body as all other routes do. A text that is not JSON gives `null`.
fn document_of(request: &Request) -> Result<Value, Problem> {
    let body = admit::unpacked(request, ORDER_BYTES_MAX)?;
    let text = text_of(&body).map_err(|why| invalid(vec![InputError::general(why)]))?;
    Ok(serde_json::from_str(&text).unwrap_or_default())
}

fn checked(answer: Value) -> Result<Value, Problem> {
    match Refusal::deserialize(&answer).unwrap_or_default().problems {
        Some(problems) => Err(invalid_request(problems, answer["mistakes"].clone())),
        None => Ok(answer),
    }
}

/// Limits a read of the log to the partitions whose rules name the caller as a reader. Returns whether there is one. Only a reader of all
/// open partitions also gets the records without a partition.
async fn limit_to_reader(store: &Store, caller: &Identity, event: &mut Map<String, Value>) -> Result<bool, StoreError> {
    let rights = Rights::new(caller, rule_sets(store).await?);
    let own: Vec<_> = rights.rule_sets.iter().map(|set| set.partition.clone()).filter(|key| rights.reads_all_of(key.as_str())).collect();
    let reads_all = partitions(store).await?.iter().all(|partition| partition.closed_at.is_some() || own.contains(&partition.key));
    event.insert("partitions".to_owned(), own.iter().map(PartitionKey::as_str).chain(reads_all.then_some("-")).collect());
    Ok(!own.is_empty())
}

async fn round(relay: &Relay, caller: &Identity, mut event: Map<String, Value>, stop_at: Instant) -> Result<Value, Problem> {
    let name = Principal::parse(caller.name()).unwrap_or_else(|_| caller.principal.clone());
    event.insert("requested_by".to_owned(), json!(name));
    let answer = claim_round::handle(relay, Value::Object(event), stop_at).await.map_err(unavailable)?;
    if !answer.mistakes.is_empty() {
        return Err(invalid(answer.mistakes));
    }
    Ok(json!(RoundsAnswer { action: Round::ACTION.to_owned(), outcome: Outcome::Done, rounds: answer.rounds }))
}

fn invalid(errors: Vec<InputError>) -> Problem {
    invalid_request(InputError::sentences(&errors), json!(errors))
}

fn invalid_request(errors: Vec<String>, mistakes: Value) -> Problem {
    INVALID_REQUEST.because(format!("nothing was done, because {}", errors.join("; "))).with("errors", errors).with("mistakes", mistakes)
}

fn unavailable(error: impl std::fmt::Display) -> Problem {
    UNAVAILABLE.because(format!("{error}; check the state, then try again")).retry_after(RETRY_S)
}
