//! Withdraws a request by an operator's order.

use pipeline::relay::Relay;
use serde_json::Value;
use shared::StoreError;
use shared::ids::OperationId;
use shared::read::ops_show;
use shared::state::OperationStatus;
use shared::transactions::command::CommandOutcome;
use shared::transactions::commanded::{Commanded, Subject};
use shared::transactions::withdraw::{WaitingEnd, Withdraw, WithdrawOutcome};

use crate::answer::OpsAnswer;
use crate::fields::Fields;

pub async fn withdraw(relay: &Relay, mut fields: Fields) -> Result<OpsAnswer, StoreError> {
    let command = fields.command("withdraw");
    let operation = fields.needed_id("operation_id", OperationId::parse);
    let problems = fields.end(Vec::new());
    let (Some(command), Some(operation), true) = (command, operation, problems.is_empty()) else {
        return Ok(OpsAnswer::malformed(problems));
    };
    let transaction = Withdraw { operation: operation.clone(), actor: command.actor.clone(), ending: WaitingEnd::Withdrawn };
    let outcome = relay.store.run(&Commanded { transaction, subject: Subject::Operation(operation.clone()), command }).await?;
    let now = match &outcome {
        CommandOutcome::Refused(_) => ops_show::operation_row(&relay.store, &operation).await?.unwrap_or_default(),
        _ => Value::Null,
    };
    Ok(OpsAnswer::from_outcome(outcome, |refusal| explain(refusal, &operation, now)))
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
