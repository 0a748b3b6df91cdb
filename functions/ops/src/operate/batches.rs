//! Actions on batches: abort, requeue, unblock.

mod confirmed;
pub(crate) mod cures;

use std::time::Instant;

use api::ops::batches::{BatchState, Settlement};
use api::ops::orders;
use model::decide::settle::job_output::Findings;
use model::decide::settle::settlement::is_after_merge;
use model::ids::BatchId;
use model::state::{BatchStatus, FailCause};
use pipeline::forge::MrState;
use pipeline::relay::Relay;
use pipeline::settlement::{PATIENCE, settle};
use serde_json::{Value, json};
use shared::read::operate::ops_show;
use shared::read::settle::batch;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::commanded::{Commanded, Subject};
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::unblock::Unblock;
use shared::{Guarded, StoreError};

use crate::answer::{Answered, OpsAnswer};
use crate::event::{self, Event};

/// How an operator ends a batch, and the result for its members.
#[derive(Debug, Clone, Copy)]
pub struct Ending {
    action: &'static str,
    cause: FailCause,
    code: &'static str,
}

/// Its members are rejected.
const ABORT: Ending = Ending { action: "abort", cause: FailCause::Rejected, code: "aborted" };
/// Its members wait again.
const REQUEUE: Ending = Ending { action: "requeue", cause: FailCause::Infrastructure, code: "requeued" };

impl Ending {
    fn message(self, command: &Command) -> String {
        format!("{} by {}: {}", self.code, command.name(), command.reason)
    }
}

pub async fn abort(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::Abort>()?;
    let batch = event::batch("batch_id", &order.batch_id)?;
    end(relay, command, batch, ABORT, order.confirm_not_merged, stop_at).await
}

pub async fn requeue(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::Requeue>()?;
    let batch = event::batch("batch_id", &order.batch_id)?;
    end(relay, command, batch, REQUEUE, order.confirm_not_merged, stop_at).await
}

/// `is_confirmed` is for a batch about which forge and Git disagree or do not answer: the operator has checked that it is not merged.
async fn end(relay: &Relay, command: Command, batch: BatchId, ending: Ending, is_confirmed: bool, stop_at: Instant) -> Answered {
    if is_confirmed && let Some(answer) = confirmed::end(relay, batch, &command, ending, stop_at).await? {
        return Ok(answer);
    }
    if !is_confirmed && let Some(reason) = refusal_as_merged(relay, batch).await? {
        return Ok(OpsAnswer::refused(reason, snapshot(relay, batch).await?));
    }
    let transaction = BeginFail {
        batch,
        // The id of the audit record, which names actor and reason. A principal may be too long for this column.
        by: command.audit_id(),
        cause: ending.cause,
        code: ending.code.to_owned(),
        message: ending.message(&command),
        findings: Findings::default(),
        is_unfinished: false,
        awaited_work: Vec::new(),
    };
    let answer = run(relay, transaction, batch, command, |now| has_code(now, ending.code)).await?;
    if !answer.is("done") {
        return Ok(answer);
    }
    // The order is stored. If this invocation does not complete it, the sweep does.
    let finishing = async {
        let _ = relay.drive_batch(batch, PATIENCE, stop_at).await?;
        let progress = settle(relay, batch, PATIENCE, stop_at).await?;
        Ok::<_, StoreError>((progress, snapshot(relay, batch).await?))
    };
    Ok(match finishing.await {
        Ok((progress, after)) => answer.with("after", after).and(&Settlement { settlement: json!(progress).as_str().map(str::to_owned) }),
        Err(error) => answer.and(&unfinished(&error)),
    })
}

/// A merged merge request cannot be withdrawn, so its batch would only be BLOCKED again.
async fn refusal_as_merged(relay: &Relay, id: BatchId) -> Result<Option<String>, StoreError> {
    let Some(batch) = batch::find(&relay.store, id).await? else { return Ok(None) };
    if batch.status != BatchStatus::Blocked || !batch.code.as_deref().is_some_and(is_after_merge) {
        return Ok(None);
    }
    // A merge that was cut off can leave the merge request open.
    if crate::follow::why::facts(relay, id).await?.is_some_and(|facts| facts.state == MrState::Opened) {
        return Ok(None);
    }
    let cures = cures::after_merge(batch.code.as_deref(), &batch).unwrap_or_default();
    Ok(Some(format!("the forge has merged batch {id}, so Muster cannot withdraw it; {}", cures.join(". "))))
}

fn unfinished(error: &StoreError) -> Settlement {
    Settlement { settlement: Some(format!("the sweep finishes this, because it could not be finished now: {error}")) }
}

pub async fn unblock(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::Unblock>()?;
    let batch = event::batch("batch_id", &order.batch_id)?;
    let is_running = |row: &Value| {
        let now = BatchState::of(row);
        now.status == BatchStatus::Running.name() && now.fail_code.is_none()
    };
    let answer = run(relay, Unblock { batch }, batch, command, is_running).await?;
    Ok(drive(relay, batch, answer, stop_at).await)
}

/// Runs the transaction. If it is refused, `is_so_already` says whether the batch's row is already as ordered.
pub(crate) async fn run<G: Guarded<Outcome = SettleOutcome>>(
    relay: &Relay,
    transaction: G,
    batch: BatchId,
    command: Command,
    is_so_already: impl Fn(&Value) -> bool,
) -> Answered {
    let outcome = relay.store.run(&Commanded { transaction, subject: Subject::Batch(batch), command }).await?;
    let now = if matches!(outcome, CommandOutcome::Refused(_)) { snapshot(relay, batch).await? } else { Value::Null };
    Ok(OpsAnswer::from_outcome(outcome, |refusal| match refusal {
        SettleOutcome::UnknownBatch => OpsAnswer::refused(unknown_batch(batch), Value::Null),
        SettleOutcome::Settled | SettleOutcome::Preempted { .. } if is_so_already(&now) => OpsAnswer::already(now),
        SettleOutcome::Settled | SettleOutcome::Preempted { .. } => OpsAnswer::refused(obstacle(batch, &now), now),
    }))
}

/// Performs the effects of an order that is done.
pub(crate) async fn drive(relay: &Relay, batch: BatchId, answer: OpsAnswer, stop_at: Instant) -> OpsAnswer {
    if answer.is("done")
        && let Err(error) = relay.drive_batch(batch, PATIENCE, stop_at).await
    {
        return answer.and(&unfinished(&error));
    }
    answer
}

/// A batch's row as the answer shows it.
pub(crate) async fn snapshot(relay: &Relay, batch: BatchId) -> Result<Value, StoreError> {
    Ok(ops_show::batch_row(&relay.store, batch).await?.unwrap_or_default())
}

/// Whether the batch of this row fails with this code, or has ended with it.
pub(crate) fn has_code(row: &Value, code: &str) -> bool {
    let now = BatchState::of(row);
    now.fail_code.or(now.code).as_deref() == Some(code)
}

pub(crate) fn unknown_batch(batch: BatchId) -> String {
    format!("there is no batch {batch}; `muster batches` lists the batches")
}

/// Why the batch of this row has refused an order.
fn obstacle(batch: BatchId, row: &Value) -> String {
    let now = BatchState::of(row);
    let status = if now.status.is_empty() { "gone" } else { &now.status };
    match (now.fail_code.as_deref(), BatchStatus::from_name(status)) {
        (Some(code), Some(BatchStatus::Running | BatchStatus::Blocked)) => {
            let why = model::codes::sentence(Some(code)).map(|sentence| format!(": {sentence}")).unwrap_or_default();
            format!(
                "batch {batch} is already failing (code {code}){why}; wait until the sweep has ended it. If forge and Git contradict \
                 each other (see `muster why {batch}`), check the target branch, then abort or requeue the batch with --confirm-not-merged"
            )
        }
        (None, Some(BatchStatus::Running)) => {
            format!("batch {batch} is RUNNING and not BLOCKED; to end it, use `muster abort` or `muster requeue`")
        }
        _ => format!("batch {batch} is {status}, but this needs an active batch; `muster show {batch}` prints the states of its requests"),
    }
}
