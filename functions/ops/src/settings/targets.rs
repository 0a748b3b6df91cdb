//! Actions on targets: create, change, list.

use std::time::Instant;

use api::ops::orders;
use api::ops::partitions::{EndedProposals, TargetList};
use api::ops::texts;
use model::ids::{PartitionKey, TargetKey};
use pipeline::proposals::end_obsolete;
use pipeline::relay::Relay;
use serde_json::json;
use shared::read::spellings;
use shared::read::sweep::obsolete_proposals::{Obsolete, open_proposals};
use shared::read::targets::{PAGE_MAX, Target, target, targets};
use shared::transactions::command::CommandOutcome;
use shared::transactions::operate::set_target::SetTarget;

use crate::answer::{Answered, OpsAnswer};
use crate::event::{Event, page_size, valid, wrong};

/// Largest value of `capacity` and `used`: far above any real count, and far below the limit of the column.
const CAPACITY_MAX: u64 = 1_000_000_000;

pub async fn set(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, orders::SetTarget { target_key, partition, capacity, closed }) = event.signed()?;
    let key = valid("target_key", TargetKey::parse(target_key))?;
    let partition = valid("partition", partition.map(PartitionKey::parse).transpose())?;
    if capacity.flatten().is_some_and(|seats| seats > CAPACITY_MAX) {
        return Err(wrong("capacity", format!("capacity is more than {CAPACITY_MAX}; give null (command line: none) for no limit")));
    }
    let actor = command.actor.clone();
    let outcome = relay.store.run(&SetTarget { target: key.clone(), partition, capacity, closed, only_if_absent: false, command }).await?;
    let now = match &outcome {
        CommandOutcome::Refused(_) => target(&relay.store, &spellings::target(&relay.store, &key).await?).await?,
        _ => None,
    };
    let now = json!(now.map(|now| now.to_json()));
    let answer = OpsAnswer::from_outcome(outcome, |refusal| OpsAnswer::refused(refusal, now));
    if closed == Some(true) && answer.is("dry_run") {
        let open = open_proposals(&relay.store).await?;
        let ending = open.iter().filter(|one| one.target_key.folded() == key.folded());
        return Ok(answer.and(&EndedProposals { ended_proposals: texts(ending.map(|one| &one.proposal_id)) }));
    }
    if closed != Some(true) || !answer.is("done") {
        return Ok(answer);
    }
    let ended = end_obsolete(&relay.store, Obsolete::TargetClosed, &actor, stop_at).await?;
    Ok(answer.and(&EndedProposals { ended_proposals: texts(ended) }))
}

pub async fn list(relay: &Relay, event: Event) -> Answered {
    let order: orders::ListTargets = event.read()?;
    let partition = valid("partition", order.partition.map(PartitionKey::parse).transpose())?;
    let after = valid("after", order.after.map(TargetKey::parse).transpose())?;
    let limit = page_size(order.limit, PAGE_MAX)?;
    let found = targets(&relay.store, partition.as_ref(), after.as_ref(), limit).await?;
    let next_after = if found.len() == limit as usize { found.last().map(|last| last.key.to_string()) } else { None };
    Ok(OpsAnswer::done(&TargetList { targets: found.iter().map(Target::view).collect(), next_after }))
}
