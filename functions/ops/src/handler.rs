//! Carries out an operator's orders, and answers an operator's questions.
//!
//! Every action that writes is guarded, takes `dry_run`, and is stored in the audit with `actor` and `reason`. A
//! refusal is an answer. An error means that the database did not answer or contradicts itself.

mod access;
mod answer;
mod checks;
mod direct;
mod event;
mod follow;
mod limits;
mod operate;
mod settings;
mod values;

use std::time::{Duration, Instant};

use model::input_error::InputError;
use pipeline::relay::Relay;
use serde_json::Value;
use shared::BoxFuture;
use shared::StoreError;

use access::{adopt, drift, forget, names, offboard, persons};
use answer::{Answered, Halt, OpsAnswer};
pub use checks::audit::{Breaches, seen_twice};
pub use checks::doctor::Deployment;
use checks::{audit, doctor, trial};
pub use direct::Direct;
use event::Event;
use follow::{log, looks, why};
pub use limits::ORDER_BYTES_MAX;
use operate::{accept, batches, operations, pause, plan, recover, reopen, retention};
use settings::{partitions, removal, rules, split, targets};
use values::{deploys_at, get, plan_deploy, plan_promotion, sequence, try_change, try_rollback};

/// Whether an action changes anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Writes nothing, and needs no reason.
    Reads,
    /// Needs an actor and a reason for the audit, and takes `dry_run`.
    Writes,
}

/// Makes the list of actions and the function that calls them from the same lines, so that no action is without its call.
macro_rules! actions {
    (|$relay:ident, $event:ident, $stop_at:ident| $($kind:ident $name:literal => $call:expr,)+) => {
        /// All actions.
        pub const ACTIONS: &[(&str, Kind)] = &[$(($name, Kind::$kind)),+];

        async fn act($relay: &Relay, action: &str, $event: Event, $stop_at: Instant) -> Answered {
            match action {
                $($name => $call.await.map_err(Halt::from),)+
                other => Ok(unknown(&shortened(other))),
            }
        }
    };
}

actions! { |relay, event, stop_at|
    Reads "status" => looks::status(relay, event),
    Reads "show" => looks::show(relay, event),
    Reads "why" => why::why(relay, event),
    Reads "plan" => plan::show(relay, event),
    Reads "get" => get::value(relay, event, None),
    Reads "try_change" => Box::pin(try_change::run(relay, event, None)),
    Reads "try_rollback" => try_rollback::run(relay, event, None),
    Reads "plan_promotion" => Box::pin(plan_promotion::run(relay, event, None)),
    Reads "plan_deploy" => Box::pin(plan_deploy::run(relay, event, None)),
    Reads "deploys_at" => Box::pin(deploys_at::run(relay, event, None)),
    Reads "doctor" => doctor::examine(relay, event, stop_at),
    Writes "trial" => trial::run(relay, event, stop_at),
    Reads "list_partitions" => partitions::list(relay, event),
    Reads "list_targets" => targets::list(relay, event),
    Reads "list_rules" => rules::list(relay, event),
    Reads "log" => log::list(relay, event),
    Writes "set_partition" => partitions::set(relay, event, stop_at),
    Writes "reset_sequence" => sequence::reset(relay, event),
    Writes "split_partition" => split::split(relay, event),
    Writes "remove_partition" => Box::pin(removal::remove(relay, event, stop_at)),
    Writes "set_target" => targets::set(relay, event, stop_at),
    Writes "set_rules" => rules::set(relay, event, stop_at),
    Writes "pause" => pause::pause(relay, event),
    Writes "resume" => pause::resume(relay, event),
    Writes "abort" => batches::abort(relay, event, stop_at),
    Writes "requeue" => batches::requeue(relay, event, stop_at),
    Writes "unblock" => batches::unblock(relay, event, stop_at),
    Writes "accept" => accept::accept(relay, event, stop_at),
    Writes "withdraw" => operations::withdraw(relay, event),
    Writes "recover" => recover::recover(relay, event),
    Writes "reopen" => reopen::reopen(relay, event),
    Writes "adopt" => adopt::adopt(relay, event, stop_at),
    Writes "offboard" => offboard::offboard(relay, event, stop_at),
    Writes "unlock" => persons::unlock(relay, event),
    Writes "bind" => persons::bind(relay, event),
    Writes "link" => names::link(relay, event),
    Writes "unlink" => names::unlink(relay, event),
    Reads "drift" => drift::drift(relay, event, stop_at),
    Writes "audit" => audit::audit(relay, event, stop_at),
    Writes "purge" => retention::purge(relay, event, stop_at),
    Writes "forget" => forget::forget(relay, event, stop_at),
}

/// Most time for a backlog of events; the next round or sweep continues.
const EVENTS_LIMIT: Duration = Duration::from_secs(2);

/// Carries out one event: `{"action", "actor", "reason", "dry_run"?, …}`.
///
/// Returns `{"action", "outcome": "done"|"already"|"refused"|"dry_run", "before", "after", "audit_id"}`. A refusal
/// adds `reason`, a malformed event `problems` and `mistakes`. An action that only reads returns what it found.
///
/// # Errors
/// The database did not answer (the same event may succeed later), or contradicts itself (it will not).
pub fn handle(relay: &Relay, event: Value, stop_at: Instant) -> BoxFuture<'_, Result<Value, lambda_runtime::Error>> {
    Box::pin(async move {
        let Value::Object(mut event) = event else {
            return Ok(
                OpsAnswer::malformed(vec![InputError::general(format!("the event is not a JSON object; {}", known()))]).into_value(None)
            );
        };
        let action = match event.remove("action") {
            Some(Value::String(action)) => action,
            Some(other) => return Ok(unknown(&shortened(&other.to_string())).into_value(None)),
            None => {
                return Ok(
                    OpsAnswer::malformed(vec![InputError::missing("action", format!("action is missing; {}", known()))]).into_value(None)
                );
            }
        };
        if let Some(mistake) = limits::exceeded(&event) {
            return Ok(OpsAnswer::malformed(vec![mistake]).into_value(Some(&shortened(&action))));
        }
        if let Some(refusal) = persons::refusal(relay, &action, event.get("actor")).await? {
            return Ok(refusal.into_value(Some(&shortened(&action))));
        }
        let relay = &relay.until(stop_at);
        // Boxed, because the states of all actions nest too deeply for the compiler to lay them out as one value.
        let acting = Box::pin(async { act(relay, &action, Event::new(event), stop_at).await.or_else(Halt::into_answer) });
        let answer = relay.under_one_circuit(acting).await?;
        if answer.is("done")
            && publishes_events(&action)
            && let Err(error) = relay.publish_new_events(stop_at.min(Instant::now() + EVENTS_LIMIT)).await
        {
            tracing::warn!(event = "relay_unavailable", %error);
        }
        tracing::info!(event = "ops", action = shortened(&action), outcome = answer.outcome());
        Ok(answer.into_value(Some(&shortened(&action))))
    })
}

/// Carries out an action that reads values, such as `get`, for a caller who is no operator.
///
/// # Errors
/// As [`handle`].
pub async fn get_for(
    relay: &Relay,
    caller: &model::rules::Identity,
    mut event: serde_json::Map<String, Value>,
) -> Result<Value, StoreError> {
    let action = event.remove("action").unwrap_or_default();
    if let Some(mistake) = limits::exceeded(&event) {
        return Ok(OpsAnswer::malformed(vec![mistake]).into_value(None));
    }
    let event = Event::new(event);
    let (name, answered) = match action.as_str() {
        Some(name @ "try_change") => (name, Box::pin(try_change::run(relay, event, Some(caller))).await),
        Some(name @ "try_rollback") => (name, Box::pin(try_rollback::run(relay, event, Some(caller))).await),
        Some(name @ "plan_promotion") => (name, Box::pin(plan_promotion::run(relay, event, Some(caller))).await),
        Some(name @ "plan_deploy") => (name, Box::pin(plan_deploy::run(relay, event, Some(caller))).await),
        Some(name @ "deploys_at") => (name, Box::pin(deploys_at::run(relay, event, Some(caller))).await),
        _ => ("get", Box::pin(get::value(relay, event, Some(caller))).await),
    };
    Ok(answered.or_else(Halt::into_answer)?.into_value(Some(name)))
}

/// Whether the due events are published after the action. `audit` writes, too, but it causes no events, and it runs each hour.
fn publishes_events(action: &str) -> bool {
    ACTIONS.contains(&(action, Kind::Writes)) && action != "audit"
}

fn unknown(action: &str) -> OpsAnswer {
    OpsAnswer::malformed(vec![InputError::invalid("action", format!("there is no action {action}; {}", known()))])
}

fn known() -> String {
    let names: Vec<&str> = ACTIONS.iter().map(|(name, _)| *name).collect();
    format!("the actions are {}; POST /ops also takes round", names.join(", "))
}

/// The part of an event's text that an answer repeats.
fn shortened(text: &str) -> String {
    text.chars().take(64).collect()
}
