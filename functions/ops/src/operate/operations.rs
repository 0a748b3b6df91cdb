//! Runs an operator's order for one request, such as `withdraw`.

use api::ops::orders;
use model::ids::{OperationId, PartitionKey};
use model::state::OperationStatus;
use pipeline::relay::Relay;
use serde_json::Value;
use shared::read::admit::requests;
use shared::read::marks;
use shared::read::operate::ops_show;
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw, WithdrawOutcome};
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::commanded::{Commanded, Subject};
use shared::{Guarded, StoreError};

use crate::answer::{Answered, OpsAnswer};
use crate::event::{Event, valid};

pub async fn withdraw(relay: &Relay, event: Event) -> Answered {
    let (command, order) = event.signed::<orders::Withdraw>()?;
    let operation = valid("operation_id", OperationId::parse(order.operation_id))?;
    let transaction = Withdraw { operation: operation.clone(), actor: command.actor.clone(), ending: WaitingEnd::Withdrawn };
    let answer = run(relay, transaction, &operation, command, |refusal, now| explain(refusal, &operation, now)).await?;
    // The round makes the batch again, or sends again a value that the request has replaced. If this start is lost, the schedule starts
    // the next round.
    let may_return = marks::beside(&relay.store, &[&operation]).await?.iter().any(|mark| mark.may_return);
    if let Some(request) = requests::request(&relay.store, &operation).await?
        && (may_return || request.status == OperationStatus::InBatch)
    {
        let _ = relay.outbound.start_round(&PartitionKey::parse(request.partition).map_err(StoreError::from)?).await;
    }
    Ok(answer)
}

/// Runs the transaction. `explain` makes the answer to a refusal, with the request's row.
pub async fn run<G: Guarded>(
    relay: &Relay,
    transaction: G,
    operation: &OperationId,
    command: Command,
    explain: impl FnOnce(G::Outcome, Value) -> OpsAnswer,
) -> Answered {
    let outcome = relay.store.run(&Commanded { transaction, subject: Subject::Operation(operation.clone()), command }).await?;
    let now = if matches!(outcome, CommandOutcome::Refused(_)) { snapshot(relay, operation).await? } else { Value::Null };
    Ok(OpsAnswer::from_outcome(outcome, |refusal| explain(refusal, now)))
}

pub async fn snapshot(relay: &Relay, operation: &OperationId) -> Result<Value, StoreError> {
    Ok(ops_show::operation_row(&relay.store, operation).await?.unwrap_or_default())
}

fn explain(refusal: WithdrawOutcome, operation: &OperationId, now: Value) -> OpsAnswer {
    match refusal {
        WithdrawOutcome::Withdrawn
        | WithdrawOutcome::Noted { .. }
        | WithdrawOutcome::Ended { status: OperationStatus::Withdrawn | OperationStatus::Closed } => OpsAnswer::already(now),
        WithdrawOutcome::Ended { status } => {
            OpsAnswer::refused(format!("request {operation} is {status} and has ended; to undo a merged grant, revoke the access"), now)
        }
        WithdrawOutcome::Unknown => OpsAnswer::refused(format!("there is no request {operation}"), Value::Null),
        WithdrawOutcome::Preempted => {
            OpsAnswer::refused(format!("request {operation} changed during this action; nothing was written, try again"), now)
        }
    }
}
