//! Runs rounds: claims waiting requests, opens their merge request, and returns the result for each partition.
//!
//! Every outcome is an answer. After an error the caller would retry, and a round must not be retried.

mod asked;
mod order;
mod round;

use std::time::{Duration, Instant};

use api::ops::rounds::Round;
use model::ids::PartitionKey;
use model::input_error::InputError;
use model::state::Trigger;
use pipeline::relay::Relay;
use pipeline::side_by_side::{FutureExt, side_by_side};
use serde::Serialize;
use serde_json::Value;
use shared::BoxFuture;
use shared::StoreError;
use shared::read::claim::turns;
use shared::read::claim::waiting::open_partitions;

use asked::AskedRounds;
pub use order::Order;

/// Most time for a backlog of events; the next round or sweep continues.
const EVENTS_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Default, Serialize, PartialEq)]
pub struct RoundsReport {
    pub rounds: Vec<Round>,
    /// Problems of the payload. If there are any, no round was run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<String>,
    /// The same problems, with their codes and fields.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub mistakes: Vec<InputError>,
}

impl RoundsReport {
    fn malformed(error: InputError) -> Self {
        Self { rounds: Vec::new(), problems: vec![error.sentence.clone()], mistakes: vec![error] }
    }
}

fn unavailable(partition: &PartitionKey, error: &StoreError) -> Round {
    Round { error: Some(error.to_string()), ..Round::new(partition, "unavailable") }
}

/// Runs a round in the partitions that `event` names.
pub fn handle(relay: &Relay, event: Value, stop_at: Instant) -> BoxFuture<'_, Result<RoundsReport, lambda_runtime::Error>> {
    Box::pin(async move {
        Ok(match order::read(event) {
            Ok(order) => run_rounds(relay, order, stop_at).await,
            Err(problem) => RoundsReport::malformed(problem),
        })
    })
}

pub fn run_rounds(relay: &Relay, order: Order, stop_at: Instant) -> BoxFuture<'_, RoundsReport> {
    Box::pin(async move {
        let relay = &relay.until(stop_at);
        relay.under_one_circuit(Box::pin(run_all(relay, &order, stop_at))).await
    })
}

async fn run_all(relay: &Relay, order: &Order, stop_at: Instant) -> RoundsReport {
    // Each admission of a change causes this invocation. The head is noted before the round waits for more requests.
    let prepared = if order.trigger == Trigger::FollowUp { order.manual.partition.as_ref() } else { None };
    let mut has_new_work = false;
    if let Some(partition) = prepared {
        note_head(relay, partition).await;
        has_new_work = prepare(relay, partition, stop_at).await;
    }
    let asked = if order.manual.dry_run { AskedRounds::default() } else { AskedRounds::read(&relay.store).await };
    let partitions = match &order.manual.partition {
        // Another invocation has begun the round that was asked for.
        Some(partition) if order.was_asked && !asked.is_for(partition) && !has_new_work => {
            return RoundsReport::default();
        }
        Some(partition) if order.trigger == Trigger::FollowUp => {
            // If this read fails, the siblings wait for the schedule.
            let mut all = asked.partitions_and(partition);
            let behind = turns::behind(&relay.store, partition).await.unwrap_or_default();
            all.extend(Vec::from_iter(behind.into_iter().filter(|key| !all.contains(key))));
            all
        }
        Some(partition) => vec![partition.clone()],
        None => match open_partitions(&relay.store).await {
            Ok(partitions) => partitions,
            Err(error) => {
                return RoundsReport { rounds: vec![unavailable(&PartitionKey::default_partition(), &error)], ..RoundsReport::default() };
            }
        },
    };
    let gathers = order.trigger == Trigger::FollowUp;
    let asked = &asked;
    let rounds = side_by_side(partitions, stop_at, |partition, until| {
        let working = async move {
            asked.begin(&relay.store, &partition, gathers, until).await;
            if !order.manual.dry_run && prepared != Some(&partition) {
                prepare(&relay.within(until), &partition, until).await;
            }
            let round = round::run(&relay.within(until), &partition, order, until).await;
            let round = round.unwrap_or_else(|error| unavailable(&partition, &error));
            tell(&round);
            // The round has noted the head for its own members. This is for changes whose own invocation was lost.
            if !order.manual.dry_run {
                note_head(&relay.within(until), &partition).await;
            }
            round
        };
        working.boxed()
    });
    let rounds = rounds.await;
    if !order.manual.dry_run
        && let Err(error) = perform_overdue(relay, order.trigger, stop_at).await
    {
        tracing::warn!(event = "relay_unavailable", %error);
    }
    RoundsReport { rounds, ..RoundsReport::default() }
}

async fn note_head(relay: &Relay, partition: &PartitionKey) {
    if let Err(error) = relay.note_head(partition).await {
        tracing::warn!(event = "head_not_noted", %partition, %error);
    }
}

/// Returns whether the round has new work. After an error the round runs all the same, and the next one prepares again.
async fn prepare(relay: &Relay, partition: &PartitionKey, stop_at: Instant) -> bool {
    Box::pin(relay.prepare_round(partition, stop_at)).await.unwrap_or_else(|error| {
        tracing::warn!(event = "round_not_prepared", %partition, %error);
        false
    })
}

fn tell(round: &Round) {
    tracing::info!(event = "round", partition = %round.partition, outcome = round.outcome.as_str(), batch = round.batch_id.map(tracing::field::display), members = round.members.len());
    if round.outcome != "claimed" {
        return;
    }
    // From here on the logs follow the request by its batch.
    for operation in &round.members {
        tracing::info!(event = "member", %operation, batch = round.batch_id.map(tracing::field::display));
    }
}

/// Performs the effects that earlier functions left, and publishes the events, because admission does not publish them. A follow-up round
/// only publishes events, so it does not wait for the projects of other partitions.
async fn perform_overdue(relay: &Relay, trigger: Trigger, stop_at: Instant) -> Result<(), StoreError> {
    if trigger != Trigger::FollowUp {
        relay.drive_all(stop_at).await?;
    }
    relay.publish_new_events(stop_at.min(Instant::now() + EVENTS_LIMIT)).await.map(drop)
}

/// As [`handle`], for the function of the stack with this API.
///
/// # Errors
/// As [`handle`].
pub async fn invoked(
    relay: &Relay,
    api_id: Option<&str>,
    mut event: Value,
    stop_at: Instant,
) -> Result<RoundsReport, lambda_runtime::Error> {
    match adapters::function::check_stack(&mut event, api_id) {
        Ok(()) => handle(relay, event, stop_at).await,
        Err(problem) => Ok(RoundsReport::malformed(InputError::invalid("api_id", problem))),
    }
}
