//! Carries out an operator's orders, and answers an operator's questions.
//!
//! Every action that writes is guarded, takes `dry_run`, and is stored in the audit with `actor` and `reason`. A
//! refusal is an answer. An error means that the database did not answer or contradicts itself.

mod access;
mod answer;
mod checks;
mod direct;
mod fields;
mod follow;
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
pub use fields::Fields;
use follow::{log, looks, why};
use operate::{accept, batches, operations, pause, plan, recover, reopen, retention};
use settings::{partitions, removal, rules, split, targets};
use values::{get, plan_promotion, sequence, try_rollback};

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
    (|$relay:ident, $fields:ident, $stop_at:ident| $($kind:ident $name:literal => $call:expr,)+) => {
        /// All actions.
        pub const ACTIONS: &[(&str, Kind)] = &[$(($name, Kind::$kind)),+];

        async fn act($relay: &Relay, action: &str, mut $fields: Fields, $stop_at: Instant) -> Answered {
            if ACTIONS.contains(&(action, Kind::Reads)) {
                $fields.skip_signature();
            }
            match action {
                $($name => $call.await.map_err(Halt::from),)+
                other => Ok(unknown(&shortened(other))),
            }
        }
    };
}

actions! { |relay, fields, stop_at|
    Reads "status" => looks::status(relay, fields),
    Reads "show" => looks::show(relay, fields),
    Reads "why" => why::why(relay, fields),
    Reads "plan" => plan::show(relay, fields),
    Reads "get" => get::value(relay, fields, None),
    Reads "try_rollback" => try_rollback::run(relay, fields, None),
    Reads "plan_promotion" => Box::pin(plan_promotion::run(relay, fields, None)),
    Reads "doctor" => doctor::examine(relay, fields, stop_at),
    Writes "trial" => trial::run(relay, fields, stop_at),
    Reads "list_partitions" => partitions::list(relay, fields),
    Reads "list_targets" => targets::list(relay, fields),
    Reads "list_rules" => rules::list(relay, fields),
    Reads "log" => log::list(relay, fields),
    Writes "set_partition" => partitions::set(relay, fields, stop_at),
    Writes "reset_sequence" => sequence::reset(relay, fields),
    Writes "split_partition" => split::split(relay, fields),
    Writes "remove_partition" => Box::pin(removal::remove(relay, fields, stop_at)),
    Writes "set_target" => targets::set(relay, fields, stop_at),
    Writes "set_rules" => rules::set(relay, fields, stop_at),
    Writes "pause" => pause::pause(relay, fields),
    Writes "resume" => pause::resume(relay, fields),
    Writes "abort" => batches::end(relay, fields, batches::ABORT, stop_at),
    Writes "requeue" => batches::end(relay, fields, batches::REQUEUE, stop_at),
    Writes "unblock" => batches::unblock(relay, fields, stop_at),
    Writes "accept" => accept::accept(relay, fields, stop_at),
    Writes "withdraw" => operations::withdraw(relay, fields),
    Writes "recover" => recover::recover(relay, fields),
    Writes "reopen" => reopen::reopen(relay, fields),
    Writes "adopt" => adopt::adopt(relay, fields, stop_at),
    Writes "offboard" => offboard::offboard(relay, fields, stop_at),
    Writes "unlock" => persons::unlock(relay, fields),
    Writes "bind" => persons::bind(relay, fields),
    Writes "link" => names::link(relay, fields),
    Writes "unlink" => names::unlink(relay, fields),
    Reads "drift" => drift::drift(relay, fields, stop_at),
    Writes "audit" => audit::audit(relay, fields, stop_at),
    Writes "purge" => retention::purge(relay, fields, stop_at),
    Writes "forget" => forget::forget(relay, fields, stop_at),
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
        if let Some(refusal) = persons::refusal(relay, &action, event.get("actor")).await? {
            return Ok(refusal.into_value(Some(&shortened(&action))));
        }
        let relay = &relay.until(stop_at);
        // Boxed, because the states of all actions nest too deeply for the compiler to lay them out as one value.
        let acting = Box::pin(async { act(relay, &action, Fields::new(event), stop_at).await.or_else(Halt::into_answer) });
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

/// Carries out the action `get`, `try_rollback` or `plan_promotion` for a caller who is no operator.
///
/// # Errors
/// As [`handle`].
pub async fn get_for(
    relay: &Relay,
    caller: &model::rules::Identity,
    mut event: serde_json::Map<String, Value>,
) -> Result<Value, StoreError> {
    let action = event.remove("action").unwrap_or_default();
    let mut fields = Fields::new(event);
    fields.skip_signature();
    let (name, answered) = match action.as_str() {
        Some(name @ "try_rollback") => (name, Box::pin(try_rollback::run(relay, fields, Some(caller))).await),
        Some(name @ "plan_promotion") => (name, Box::pin(plan_promotion::run(relay, fields, Some(caller))).await),
        _ => ("get", Box::pin(get::value(relay, fields, Some(caller))).await),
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
