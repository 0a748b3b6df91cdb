//! Runs rounds: claims waiting requests, opens their merge request, and returns the result for each partition.
//!
//! Every outcome is an answer. After an error the caller would retry, and a round must not be retried.

mod asked;

use std::time::{Duration, Instant};

use pipeline::relay::Relay;
use pipeline::settlement::{Progress, settle};
use pipeline::side_by_side::{FutureExt, side_by_side};
use serde::Serialize;
use serde_json::Value;
use shared::BoxFuture;
use shared::StoreError;
use shared::answers::ops::orders::Round as Manual;
use shared::answers::ops::rounds::{MergeRequest, Round};
use shared::ids::{BatchId, OperationId, PartitionKey, Principal};
use shared::read::freeze::prospect;
use shared::read::installation::token_suffix;
use shared::read::waiting::{Prospect, open_partitions};
use shared::read::{batch, turns};
use shared::state::Trigger;
use shared::transactions::claim::{Claim, ClaimOutcome};

use asked::AskedRounds;

/// If the gate is locked, the claim is tried again for this long before the answer is `contended`.
const CONTENDED_FOR: Duration = Duration::from_secs(2);
/// A new merge request can rarely be armed at once, so arming is tried again for this long.
const ARMING_PATIENCE: Duration = Duration::from_secs(10);
/// Most time for a backlog of events; the next round or sweep continues.
const EVENTS_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Serialize, PartialEq)]
pub struct RoundsReport {
    pub rounds: Vec<Round>,
    /// Problems of the payload. If there are any, no round was run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<String>,
}

fn unavailable(partition: &PartitionKey, error: &StoreError) -> Round {
    Round { error: Some(error.to_string()), ..Round::new(partition, "unavailable") }
}

/// Why rounds start, and in which partitions.
pub struct Order {
    trigger: Trigger,
    manual: Manual,
    /// A request asked for this round. Other follow-up rounds start because a batch has ended.
    was_asked: bool,
}

impl Order {
    pub fn scheduled() -> Self {
        Self { trigger: Trigger::Scheduled, manual: Manual::default(), was_asked: false }
    }

    pub fn follow_up(partition: PartitionKey) -> Self {
        Self { trigger: Trigger::FollowUp, manual: Manual { partition: Some(partition), ..Manual::default() }, was_asked: false }
    }
}

/// Runs a round in the partitions that `event` names.
pub fn handle(relay: &Relay, event: Value, stop_at: Instant) -> BoxFuture<'_, Result<RoundsReport, lambda_runtime::Error>> {
    Box::pin(async move {
        Ok(match read(event) {
            Ok(order) => run_rounds(relay, order, stop_at).await,
            Err(problem) => RoundsReport { rounds: Vec::new(), problems: vec![problem] },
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
            return RoundsReport { rounds: Vec::new(), problems: Vec::new() };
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
                return RoundsReport { rounds: vec![unavailable(&PartitionKey::default_partition(), &error)], problems: Vec::new() };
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
            let round = run(&relay.within(until), &partition, order, until).await;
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
    RoundsReport { rounds, problems: Vec::new() }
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
    tracing::info!(event = "round", partition = %round.partition, outcome = round.outcome.as_str(), batch = ?round.batch_id, members = round.members.len());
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
    relay.publish_events(stop_at.min(Instant::now() + EVENTS_LIMIT)).await.map(drop)
}

/// A schedule sends an event with `detail-type`, and so does our relay for a follow-up round. Everything else is the
/// payload of a person or a program.
fn read(event: Value) -> Result<Order, String> {
    if event.get("detail-type").is_some() {
        let detail = match event.get("detail") {
            Some(detail) if event["source"] == "muster" => detail,
            _ => return Ok(Order::scheduled()),
        };
        let partition = serde_json::from_value(detail["partition"].clone())
            .map_err(|why| format!("the follow-up names no partition: {why}; no round was run"))?;
        return Ok(Order { was_asked: detail["asked"] == true, ..Order::follow_up(partition) });
    }
    let manual = if event.is_null() { Ok(Manual::default()) } else { serde_json::from_value::<Manual>(event) };
    let manual = manual.map_err(|why| {
        format!("the payload is not one of {{}}, null or {{\"partition\",\"max_requests\",\"requested_by\",\"dry_run\"}}: {why}; no round was run")
    })?;
    if manual.max_requests == Some(0) {
        return Err("max_requests is 0; leave it out, or give at least 1; no round was run".into());
    }
    Ok(Order { trigger: Trigger::Manual, manual, was_asked: false })
}

async fn run(relay: &Relay, partition: &PartitionKey, order: &Order, stop_at: Instant) -> Result<Round, StoreError> {
    // The first read takes no lock. An idle round ends here, so it does not take the slot only to free it again.
    let mut met = prospect(&relay.store, partition, order.manual.max_requests).await?;
    if let Prospect::SlotOccupied { batch, others_wait: true } = met
        && !order.manual.dry_run
        && order.trigger != Trigger::FollowUp
        && has_ended(relay, batch, stop_at).await?
    {
        met = prospect(&relay.store, partition, order.manual.max_requests).await?;
    }
    match met {
        Prospect::UnknownPartition => return Ok(Round::new(partition, "unknown_partition")),
        Prospect::Paused { reason } => return Ok(Round { reason: Some(reason), ..Round::new(partition, "paused") }),
        Prospect::SlotOccupied { batch, .. } => return occupied(relay, partition, batch).await,
        Prospect::NothingToClaim => return Ok(Round::new(partition, "nothing_to_claim")),
        Prospect::Claimable { members } if order.manual.dry_run => return Ok(Round { members, ..Round::new(partition, "would_claim") }),
        Prospect::Claimable { .. } => {}
    }
    if let Some(reason) = reason_to_wait(relay, partition, order.trigger).await?
        && relay.waiting_holds(partition).await?.is_empty()
    {
        return Ok(Round { reason: Some(reason), ..Round::new(partition, ClaimOutcome::HeldBack.name()) });
    }
    match claim(relay, partition, order).await? {
        ClaimOutcome::Claimed { batch, members } => opened(relay, Round::new(partition, "claimed"), batch, members, stop_at).await,
        ClaimOutcome::AlreadyClaimed { batch, members } => {
            opened(relay, Round::new(partition, "already_claimed"), batch, members, stop_at).await
        }
        ClaimOutcome::SlotOccupied { batch } => occupied(relay, partition, batch).await,
        ClaimOutcome::Paused { reason } => Ok(Round { reason: Some(reason), ..Round::new(partition, "paused") }),
        other @ (ClaimOutcome::NothingToClaim
        | ClaimOutcome::HeldBack
        | ClaimOutcome::Contended
        | ClaimOutcome::UnknownPartition
        | ClaimOutcome::Preempted) => Ok(Round::new(partition, other.name())),
    }
}

/// Why a round waits although it could claim requests. A hold does not wait for these reasons.
async fn reason_to_wait(relay: &Relay, partition: &PartitionKey, trigger: Trigger) -> Result<Option<String>, StoreError> {
    if let Some(reason) = relay.budget_forbids(trigger).await? {
        return Ok(Some(reason));
    }
    let ahead = turns::ahead_of(&relay.store, partition).await?;
    Ok(ahead
        .map(|sibling| format!("it is the turn of the partition {sibling}, because merges into the same branch have outdated its batch")))
}

/// Settles the batch in the slot if its merge request has ended, because the webhook may not have arrived yet.
async fn has_ended(relay: &Relay, batch: BatchId, stop_at: Instant) -> Result<bool, StoreError> {
    let progress = settle(relay, batch, Duration::ZERO, stop_at).await?;
    Ok(matches!(progress, Progress::Succeeded | Progress::Failed | Progress::Ended))
}

async fn claim(relay: &Relay, partition: &PartitionKey, order: &Order) -> Result<ClaimOutcome, StoreError> {
    let caller = order.manual.requested_by.clone().map_or_else(|| Principal::parse(order.trigger.name()), Ok);
    let transaction = Claim {
        partition: partition.clone(),
        token: token_suffix(&relay.store).await?.new_token(),
        max_requests: order.manual.max_requests,
        trigger: order.trigger,
        requested_by: caller?,
    };
    let patient_until = Instant::now() + CONTENDED_FOR;
    loop {
        let outcome = match relay.store.run(&transaction).await {
            Err(StoreError::LockWait) => ClaimOutcome::Contended,
            outcome => outcome?,
        };
        if outcome != ClaimOutcome::Contended || Instant::now() >= patient_until {
            return Ok(outcome);
        }
        tokio::time::sleep(Duration::from_millis(rand::random_range(10..100))).await;
    }
}

async fn occupied(relay: &Relay, partition: &PartitionKey, batch: BatchId) -> Result<Round, StoreError> {
    let merge_request = merge_request(relay, batch).await?;
    Ok(Round { batch_id: Some(batch), merge_request, ..Round::new(partition, "slot_occupied") })
}

/// Performs the effects of the claim. If one fails, it stays in the outbox, and the sweep performs it.
async fn opened(relay: &Relay, round: Round, batch: BatchId, members: Vec<OperationId>, stop_at: Instant) -> Result<Round, StoreError> {
    let error = relay.drive_batch(batch, ARMING_PATIENCE, stop_at).await.err().map(|error| error.to_string());
    let merge_request = merge_request(relay, batch).await.unwrap_or_default();
    Ok(Round { batch_id: Some(batch), members, merge_request, error, ..round })
}

async fn merge_request(relay: &Relay, batch: BatchId) -> Result<Option<MergeRequest>, StoreError> {
    let stored = batch::find(&relay.store, batch).await?;
    Ok(stored.and_then(|stored| Some(MergeRequest { iid: stored.mr_iid?.to_string(), url: stored.mr_url? })))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn every_payload_starts_a_round_or_is_refused() {
        let trigger = |event: Value| read(event).map(|order| order.trigger);
        assert_eq!(trigger(json!(null)), Ok(Trigger::Manual));
        assert_eq!(trigger(json!({})), Ok(Trigger::Manual));
        assert_eq!(trigger(json!({"partition": "a", "max_requests": 3, "requested_by": "ops", "dry_run": true})), Ok(Trigger::Manual));
        assert_eq!(trigger(json!({"source": "aws.scheduler", "detail-type": "Scheduled Event"})), Ok(Trigger::Scheduled));
        for bad in [
            json!({"partition": ""}),
            json!({"partitions": "a"}),
            json!({"max_requests": -1}),
            json!({"max_requests": 0}),
            json!([1]),
            json!("x"),
        ] {
            assert!(read(bad.clone()).is_err(), "{bad}");
        }
    }
}
