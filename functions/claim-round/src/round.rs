//! The round of one partition: claims its waiting requests, and opens their merge request.

use std::time::{Duration, Instant};

use api::ops::rounds::{MergeRequest, Round};
use model::ids::{BatchId, OperationId, PartitionKey, Principal};
use model::state::Trigger;
use pipeline::relay::Relay;
use pipeline::settlement::due::{Timer, take_look};
use pipeline::settlement::resting::settle_if_changed;
use pipeline::settlement::{Progress, settle};
use shared::StoreError;
use shared::read::claim::turns;
use shared::read::claim::waiting::{Prospect, prospect};
use shared::read::installation::token_suffix;
use shared::read::settle::batch;
use shared::transactions::claim::{Claim, ClaimOutcome};

use crate::order::Order;

/// If the gate is locked, the claim is tried again for this long before the answer is `contended`.
const CONTENDED_FOR: Duration = Duration::from_secs(2);
/// A new merge request can rarely be armed at once, so arming is tried again for this long.
const ARMING_PATIENCE: Duration = Duration::from_secs(10);

pub(super) async fn run(relay: &Relay, partition: &PartitionKey, order: &Order, stop_at: Instant) -> Result<Round, StoreError> {
    // The first read takes no lock. An idle round ends here, so it does not take the slot only to free it again.
    let look = || prospect(&relay.store, partition, order.manual.max_requests, order.trigger);
    let mut met = look().await?;
    if let Prospect::SlotOccupied { batch, others_wait: true } = met
        && !order.manual.dry_run
        && has_ended(relay, batch, order.trigger, stop_at).await?
    {
        met = look().await?;
    }
    // Each admission starts a follow-up round, and these must not repeat a failing call.
    if let Prospect::WaitsForReader { requests } = &met
        && !order.manual.dry_run
        && order.trigger != Trigger::FollowUp
    {
        Box::pin(relay.read_files_of(partition, requests)).await?;
        met = look().await?;
    }
    let members = match met {
        Prospect::UnknownPartition => return Ok(Round::new(partition, "unknown_partition")),
        Prospect::Paused { reason } => return Ok(Round { reason: Some(reason), ..Round::new(partition, "paused") }),
        Prospect::SlotOccupied { batch, others_wait: true } if order.manual.dry_run => {
            let reason = Some("a dry run does not ask the forge whether this batch has just ended".to_owned());
            return Ok(Round { reason, ..occupied(relay, partition, batch).await? });
        }
        Prospect::SlotOccupied { batch, .. } => return occupied(relay, partition, batch).await,
        Prospect::NothingToClaim => return Ok(Round::new(partition, "nothing_to_claim")),
        Prospect::WaitsForReader { .. } => {
            let reason = Some("the waiting requests need a file or a commit that Muster could not read yet".to_owned());
            return Ok(Round { reason, ..Round::new(partition, ClaimOutcome::HeldBack.name()) });
        }
        Prospect::Claimable { members } => members,
    };
    if let Some(reason) = reason_to_wait(relay, partition, order.trigger).await?
        && relay.waiting_holds(partition).await?.is_empty()
    {
        return Ok(Round { reason: Some(reason), ..Round::new(partition, ClaimOutcome::HeldBack.name()) });
    }
    if order.manual.dry_run {
        return Ok(Round { members, ..Round::new(partition, "would_claim") });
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
async fn has_ended(relay: &Relay, batch: BatchId, trigger: Trigger, stop_at: Instant) -> Result<bool, StoreError> {
    let progress = match trigger {
        Trigger::Manual => settle(relay, batch, Duration::ZERO, stop_at).await?,
        Trigger::Scheduled if take_look(&relay.store, batch, Timer::RoundOrReminder).await? => {
            settle_if_changed(relay, batch, stop_at).await?
        }
        Trigger::Scheduled | Trigger::FollowUp => return Ok(false),
    };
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
