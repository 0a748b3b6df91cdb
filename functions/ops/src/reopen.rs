//! Brings back the requests of a batch that a person rejected by mistake: each waits again, under its own id.

use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::read::rejected::{self, Rejected};
use shared::state::OperationStatus;
use shared::transactions::command::{Change, Command, Concerns};
use shared::transactions::record_command::RecordCommand;
use shared::transactions::recover::{Recover, RecoverOutcome, RecoverTo};

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::fields::Fields;

pub async fn reopen(relay: &Relay, mut fields: Fields) -> Answered {
    let command = fields.command("reopen");
    let batch = fields.needed_batch();
    let (command, batch) = fields.checked(command.zip(batch))?;
    let rejected = rejected::of_batch(&relay.store, batch).await?;
    if rejected.is_empty() {
        return Err(Halt::refused(format!("batch {batch} has no rejected request; for FAILED requests, use recover")));
    }
    let before: Value = rejected.iter().map(|one| json!({ "operation_id": one.operation, "status": one.status.name() })).collect();
    if command.dry_run {
        return Ok(OpsAnswer::read("requests", before).with("outcome", "dry_run".into()));
    }
    let (mut after, mut brought_back) = (Vec::new(), 0);
    for one in &rejected {
        let (outcome, waits) = reopen_one(relay, one, &command).await;
        brought_back += u32::from(waits);
        let now = (waits || one.status != OperationStatus::Rejected).then_some(&one.operation);
        after.push(json!({ "rejected": one.operation, "operation_id": now, "outcome": outcome }));
    }
    let after = Value::from(after);
    if brought_back > 0 {
        let (concerns, change) = (Concerns { batch: Some(batch), ..Concerns::default() }, Change { before, after: after.clone() });
        let _ = relay.store.run(&RecordCommand { command, concerns, change }).await?;
    }
    Ok(OpsAnswer::read("requests", after).with("outcome", if brought_back > 0 { "done" } else { "already" }.into()))
}

/// The result for the request, and whether it waits because of this order.
async fn reopen_one(relay: &Relay, one: &Rejected, command: &Command) -> (String, bool) {
    if one.status != OperationStatus::Rejected {
        return (format!("is already {}", one.status), false);
    }
    let transaction =
        Recover { operation: one.operation.clone(), version: one.version, to: RecoverTo::Waiting, actor: command.actor.clone() };
    let refused = match relay.store.run(&transaction).await {
        Ok(RecoverOutcome::Recovered) => return ("waits again".to_owned(), true),
        Ok(RecoverOutcome::WithdrawalWanted) => "its requester has withdrawn it",
        Ok(RecoverOutcome::PartitionClosed { .. }) => "its partition is closed",
        Ok(RecoverOutcome::TooLate) => "it has expired, or its content is not stored any more",
        Ok(RecoverOutcome::Outdated { by }) => return (format!("refused: the newer request {by} sets one of its places"), false),
        Ok(RecoverOutcome::RelationshipTaken) => "another request has changed its access since",
        Ok(RecoverOutcome::NoSeat) => "its target is closed or has no free seat",
        Ok(RecoverOutcome::Unknown | RecoverOutcome::NotFailed { .. } | RecoverOutcome::Preempted) => {
            "it changed during this action; try again"
        }
        Err(error) => return (format!("the result is unknown; try again: {error}"), false),
    };
    (format!("refused: {refused}"), false)
}
