//! Runs the function of a plan in its own process.

use std::sync::Arc;

use adapters::forge::{ForgeKind, ForgeOptions};
use lambda_http::request::from_str;
use pipeline::relay::Relay;
use shared::{Store, StoreOptions};

use super::cell::store_options;
use super::hints;
use super::plan::{Function, Halt, Plan, VARIABLE};
use super::spool::Spool;
use super::stop_points::StopPoints;
use crate::commands::REQUESTER;
use crate::journey::stop_at;

/// Runs the function that the variable names. Without the variable it does nothing.
///
/// # Panics
/// When the function does not answer.
pub async fn run() {
    let Some(plan) = local::environment::variable(VARIABLE) else { return };
    let plan: Plan = serde_json::from_str(&plan).expect("a plan is made by `Plan` itself");
    let stop_points = Arc::new(StopPoints::new(&plan).expect("the log of boundaries can be made"));
    let mut options = match plan.halt {
        // A frozen process has the limits of production, because they end its transaction and free its locks.
        Some((_, Halt::Freeze)) => StoreOptions { session: plan.session.clone(), ..StoreOptions::new(&plan.database_url) },
        _ => store_options(&plan.database_url, &plan.session),
    };
    options.probe = Some(stop_points.clone());
    let store = Store::new(options).expect("a well-formed address");
    let kind = ForgeKind::parse(&plan.forge).expect("a known forge");
    let options = ForgeOptions { probe: Some(stop_points.clone()), ..crate::forge::options(&plan.forge_url, &plan.forge_token) };
    let forge = kind.client(options).expect("a well-formed address");
    let relay = Relay { store, forge, outbound: Arc::new(Spool::new(&plan.spool, stop_points.clone())) };
    let event = plan.event;
    let answer = match plan.function {
        Function::Admit => {
            let state = crate::rules::api_of_operator(relay.store, REQUESTER);
            let request = from_str(&event.to_string()).expect("an event of API Gateway");
            let answer = admit::handle(&state, request).await.expect("every request is answered");
            format!("{} {:?}", answer.status(), answer.body())
        }
        Function::Webhook => {
            let state = hints::webhook(&plan.spool, stop_points).await;
            let request = from_str(&event.to_string()).expect("an event of API Gateway");
            let answer = webhook::handle(&state, request).await.expect("every delivery is answered");
            format!("{} {:?}", answer.status(), answer.body())
        }
        Function::ClaimRound => format!("{:?}", claim_round::handle(&relay, event, stop_at()).await.expect("a round always answers")),
        Function::Settle => format!("{:?}", settle::handle(&relay, event, stop_at()).await.expect("an SQS event is answered")),
        Function::Sweep => format!("{:?}", sweep::handle(&relay, event, stop_at()).await.expect("a sweep always answers")),
        Function::Ops => format!("{:?}", ops::handle(&relay, event, stop_at()).await.expect("the database answers")),
    };
    println!("{answer}");
}
