//! `remove_partition`: ends all work of a partition, and takes it out of Muster's lists. It changes no file, and works without the forge.
//!
//! Each step is a transaction, so the same order continues an interrupted one.

use std::time::{Duration, Instant};

use api::ops::orders;
use api::ops::partitions::Removal;
use api::ops::{Changed, Outcome};
use model::codes::PARTITION_REMOVED;
use model::decide::settle::settlement::OnTarget;
use model::ids::{OperationId, PartitionKey, ProposalId};
use model::proposal::Ending;
use model::state::{FailCause, OperationStatus};
use pipeline::relay::Relay;
use pipeline::settlement::{PATIENCE, look, settle};
use serde_json::Value;
use shared::StoreError;
use shared::read::marks;
use shared::read::operate::removal;
use shared::read::partitions::{partition, unknown_partition, with_removed};
use shared::read::settle::batch;
use shared::read::sweep::obsolete_proposals::open_proposals;
use shared::store::Store;
use shared::transactions::access::drop_accesses::{DropAccesses, DropOutcome};
use shared::transactions::admit::proposals::EndProposal;
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw, WithdrawOutcome};
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_partition::{RemovalRefusal, RemovalStep, RemovePartition};
use shared::transactions::settle::close_failed::CloseFailed;
use shared::transactions::settle::fail_as_ordered::FailAsOrdered;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid};

const ACCESSES_AT_ONCE: usize = 200;
/// An answer has a limited size.
const ENDS_MAX: usize = 10_000;
/// For each question to the forge about the open batch.
const FORGE_LIMIT: Duration = Duration::from_secs(5);

pub async fn remove(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::RemovePartition>()?;
    let key = valid("partition", PartitionKey::parse(order.partition))?;
    let store = &relay.store;
    let found = with_removed(store).await?.into_iter().find(|one| one.key == key);
    let found = found.ok_or_else(|| Halt::refused(unknown_partition(&key)))?;
    let answer =
        |outcome, audit_id, more: Removal| OpsAnswer::done(&Changed { outcome, audit_id, before: Some(found.view()), after: None, more });
    let planned = to_end(store, &key).await?;
    // If a person merges a merge request that was left open, a removed partition has accesses again.
    if found.is_removed && planned.accesses + planned.requests + planned.proposals == 0 {
        return Ok(OpsAnswer::already(Value::Null));
    }
    if command.dry_run {
        return Ok(answer(Outcome::DryRun, None, planned));
    }
    let step = |step, command| RemovePartition { partition: key.clone(), step, command };
    let begun = store.run(&step(RemovalStep::Begin, command.causing("begin_removal", &command.reason))).await?;
    if matches!(begun, CommandOutcome::Refused(_) | CommandOutcome::Preempted) {
        return Ok(OpsAnswer::from_outcome(begun, |_| OpsAnswer::refused(unknown_partition(&key), Value::Null)));
    }
    // A merged batch can bring accesses with ends, so it is settled before they are listed.
    settle_if_merged(relay, &key, stop_at).await?;
    let mut ended = to_end(store, &key).await?;
    reject_batch(relay, &key, &command, stop_at).await?;
    // The second half of the time is for the last step.
    let until = Instant::now() + stop_at.saturating_duration_since(Instant::now()) / 2;
    end_the_rest(store, &key, &command, until).await?;
    ended.left_open = removal::unclosed_merge_requests(store, &key).await?;
    if !proposals(store, &key).await?.is_empty() {
        return Ok(answer(Outcome::Done, None, Removal { is_unfinished: true, ..ended }));
    }
    match store.run(&step(RemovalStep::Finish, command)).await? {
        CommandOutcome::Done { audit_id, .. } => Ok(answer(Outcome::Done, Some(audit_id), ended)),
        CommandOutcome::Already { .. } | CommandOutcome::WouldDo { .. } => Ok(answer(Outcome::Done, None, ended)),
        CommandOutcome::Refused(RemovalRefusal::StillInUse) | CommandOutcome::Preempted => {
            Ok(answer(Outcome::Done, None, Removal { is_unfinished: true, ..ended }))
        }
        CommandOutcome::Refused(RemovalRefusal::Opened | RemovalRefusal::UnknownPartition) => Err(opened(&key)),
    }
}

fn opened(key: &PartitionKey) -> Halt {
    Halt::refused(format!(
        "an operator has opened {key} during its removal; run the command again, or record its accesses again with `muster adopt`"
    ))
}

/// Call it after the read of what must end. Then that read has nothing that came after an operator has opened the partition again.
async fn require_closed(store: &Store, key: &PartitionKey) -> Answered<()> {
    let is_open = partition(store, key).await?.is_some_and(|now| !now.settings.closed);
    if is_open { Err(opened(key)) } else { Ok(()) }
}

async fn to_end(store: &Store, key: &PartitionKey) -> Result<Removal, StoreError> {
    let (accesses, mut lost_ends) = removal::accesses(store, key).await?;
    let more_lost_ends = lost_ends.len().saturating_sub(ENDS_MAX);
    lost_ends.truncate(ENDS_MAX);
    let requests = removal::open_requests(store, key).await?.len();
    let proposals = proposals(store, key).await?.len();
    let holds = marks::holds(store).await?.iter().filter(|hold| hold.partition_key == *key).count();
    Ok(Removal { accesses, lost_ends, more_lost_ends, requests, proposals, holds, ..Removal::default() })
}

async fn proposals(store: &Store, key: &PartitionKey) -> Result<Vec<ProposalId>, StoreError> {
    Ok(open_proposals(store).await?.into_iter().filter(|one| one.partition_key == *key).map(|one| one.proposal_id).collect())
}

async fn active_batch(store: &Store, key: &PartitionKey) -> Result<Option<batch::Batch>, StoreError> {
    let Some(id) = removal::active_batch(store, key).await? else { return Ok(None) };
    batch::find(store, id).await
}

async fn settle_if_merged(relay: &Relay, key: &PartitionKey, stop_at: Instant) -> Result<(), StoreError> {
    let Some(stored) = active_batch(&relay.store, key).await? else { return Ok(()) };
    let Ok(seen) = tokio::time::timeout(FORGE_LIMIT, look(relay, &stored)).await else { return Ok(()) };
    if seen?.on_target == OnTarget::Yes {
        let _ = settle(relay, stored.id, PATIENCE, stop_at).await?;
    }
    Ok(())
}

/// Also closes its merge request, if the forge answers.
async fn reject_batch(relay: &Relay, key: &PartitionKey, command: &Command, stop_at: Instant) -> Answered<()> {
    let Some(stored) = active_batch(&relay.store, key).await? else { return Ok(()) };
    require_closed(&relay.store, key).await?;
    let id = stored.id;
    let transaction = FailAsOrdered {
        batch: id,
        version: stored.version,
        by: command.audit_id(),
        cause: FailCause::Rejected,
        code: PARTITION_REMOVED.to_owned(),
        message: format!("{} has removed the partition: {}", command.name(), command.reason),
    };
    // Here and below, the last step finds what has not ended.
    let _ = relay.store.run(&transaction).await?;
    let until = stop_at.min(Instant::now() + FORGE_LIMIT * 2);
    relay.within(until).drive_batch(id, PATIENCE, until).await.map(drop).map_err(Halt::from)
}

async fn end_the_rest(store: &Store, key: &PartitionKey, command: &Command, until: Instant) -> Answered<()> {
    let actor = &command.actor;
    let proposals = proposals(store, key).await?;
    let requests = removal::open_requests(store, key).await?;
    require_closed(store, key).await?;
    for proposal in proposals {
        let _ = store.run(&EndProposal { proposal, actor: actor.clone(), ending: Ending::PartitionRemoved }).await?;
        if Instant::now() >= until {
            return Ok(());
        }
    }
    for operation in requests {
        let withdrawn = store.run(&Withdraw { operation: operation.clone(), actor: actor.clone(), ending: WaitingEnd::Withdrawn }).await?;
        if matches!(withdrawn, WithdrawOutcome::Noted { status: OperationStatus::Failed }) {
            let _ = store.run(&CloseFailed { operation, actor: actor.clone() }).await?;
        }
        if Instant::now() >= until {
            return Ok(());
        }
    }
    loop {
        let operations = std::iter::repeat_with(OperationId::new).take(ACCESSES_AT_ONCE).collect();
        let dropped = store.run(&DropAccesses { partition: key.clone(), operations, command: command.clone() }).await?;
        if dropped != DropOutcome::Dropped || Instant::now() >= until {
            return Ok(());
        }
    }
}
