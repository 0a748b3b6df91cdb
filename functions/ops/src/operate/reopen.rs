//! Brings back the requests of a batch that a person rejected by mistake: each waits again, under its own id.

use api::ops::Outcome;
use api::ops::batches::{Reopened, ReopenedRequest, RequestState, WAITS_AGAIN};
use api::ops::orders;
use model::state::OperationStatus;
use pipeline::relay::Relay;
use serde_json::json;
use shared::read::settle::rejected::{self, Rejected};
use shared::read::targets::target;
use shared::transactions::command::{Change, Command, Concerns};
use shared::transactions::operate::record_command::RecordCommand;
use shared::transactions::settle::recover::{Recover, RecoverOutcome, RecoverTo};

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{self, Event};

const NO_SEAT: &str = "its target is closed or full";

pub async fn reopen(relay: &Relay, event: Event) -> Answered {
    let (command, order) = event.signed::<orders::Reopen>()?;
    let batch = event::batch("batch_id", &order.batch_id)?;
    let rejected = rejected::of_batch(&relay.store, batch).await?;
    if rejected.is_empty() {
        return Err(Halt::refused(format!("batch {batch} has no rejected request; for FAILED requests, use `muster recover`")));
    }
    let listed = |one: &Rejected| {
        ReopenedRequest::Listed(RequestState { operation_id: one.operation.to_string(), status: one.status.name().to_owned() })
    };
    let before: Vec<ReopenedRequest> = rejected.iter().map(listed).collect();
    if command.dry_run {
        return rehearse(relay, &rejected, &command).await;
    }
    let mut after = Vec::new();
    let mut brought_back = 0;
    for one in &rejected {
        let (outcome, waits) = reopen_one(relay, one, &command).await;
        brought_back += u32::from(waits);
        let operation_id = (waits || one.status != OperationStatus::Rejected).then(|| one.operation.to_string());
        after.push(ReopenedRequest::Tried { rejected: one.operation.to_string(), operation_id, outcome });
    }
    if brought_back == 0 {
        return Ok(OpsAnswer::done(&Reopened { outcome: Outcome::Already, requests: after }));
    }
    let concerns = Concerns { batch: Some(batch), ..Concerns::default() };
    let change = Change { before: json!(before), after: json!(after) };
    let _ = relay.store.run(&RecordCommand { command, concerns, change }).await?;
    Ok(OpsAnswer::done(&Reopened { outcome: Outcome::Done, requests: after }))
}

/// Each request is rolled back before the next one, so the seats that they take are counted here.
async fn rehearse(relay: &Relay, rejected: &[Rejected], command: &Command) -> Answered {
    let mut answer = Reopened { outcome: Outcome::Already, requests: Vec::new() };
    let mut seats = std::collections::BTreeMap::new();
    for one in rejected {
        let (mut outcome, waits) = reopen_one(relay, one, command).await;
        if waits {
            answer.outcome = Outcome::DryRun;
        }
        if waits
            && one.needs_seat
            && let Some(target) = target(&relay.store, &one.target_key).await?
        {
            let used = seats.entry(target.key).or_insert(target.used);
            *used += 1;
            if target.capacity.is_some_and(|capacity| *used > capacity) {
                outcome = format!("refused: {NO_SEAT}");
            }
        }
        let status = one.status.name().to_owned();
        answer.requests.push(ReopenedRequest::Rehearsed { operation_id: one.operation.to_string(), status, outcome });
    }
    Ok(OpsAnswer::done(&answer))
}

/// The result for the request, and whether it waits because of this order.
async fn reopen_one(relay: &Relay, one: &Rejected, command: &Command) -> (String, bool) {
    if one.status != OperationStatus::Rejected {
        return (format!("is already {}", one.status), false);
    }
    let transaction =
        Recover { operation: one.operation.clone(), version: one.version, to: RecoverTo::Waiting, actor: command.actor.clone() };
    let refused = match relay.store.run_or_rehearse(&transaction, command.dry_run).await {
        Ok(RecoverOutcome::Recovered) => return (WAITS_AGAIN.to_owned(), true),
        Ok(RecoverOutcome::WithdrawalWanted) => "its requester has withdrawn it",
        Ok(RecoverOutcome::PartitionClosed { .. }) => "its partition is closed",
        Ok(RecoverOutcome::TooLate) => "it has expired, or its content is not stored any more",
        Ok(RecoverOutcome::Outdated { by }) => return (format!("refused: the newer request {by} sets one of its values"), false),
        Ok(RecoverOutcome::RelationshipTaken) => "another request has changed its access since",
        Ok(RecoverOutcome::NoSeat) => NO_SEAT,
        Ok(RecoverOutcome::Unknown | RecoverOutcome::NotFailed { .. } | RecoverOutcome::Preempted) => {
            "it changed during this action; try again"
        }
        Err(error) => return (format!("the result is unknown; try again: {error}"), false),
    };
    (format!("refused: {refused}"), false)
}
