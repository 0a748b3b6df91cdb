//! Actions on batches: abort, requeue, unblock.

mod confirmed;

use std::time::Instant;

use pipeline::relay::Relay;
use pipeline::settlement::{PATIENCE, settle};
use serde_json::{Value, json};
use shared::decide::job_output::Findings;
use shared::ids::BatchId;
use shared::read::ops_show;
use shared::state::{BatchStatus, FailCause};
use shared::transactions::batch_row::SettleOutcome;
use shared::transactions::begin_fail::BeginFail;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::commanded::{Commanded, Subject};
use shared::transactions::unblock::Unblock;
use shared::{Guarded, StoreError};

use crate::answer::OpsAnswer;
use crate::fields::Fields;

/// How an operator ends a batch, and the result for its members.
#[derive(Debug, Clone, Copy)]
pub struct Ending {
    action: &'static str,
    cause: FailCause,
    code: &'static str,
}

/// Its members are rejected.
pub const ABORT: Ending = Ending { action: "abort", cause: FailCause::Rejected, code: "aborted" };
/// Its members wait again.
pub const REQUEUE: Ending = Ending { action: "requeue", cause: FailCause::Infrastructure, code: "requeued" };

impl Ending {
    fn message(self, command: &Command) -> String {
        format!("{} by {}: {}", self.code, command.name(), command.reason)
    }
}

/// Field of `abort` and `requeue` for a batch about which forge and Git disagree or do not answer: the operator has
/// checked that the batch's change is not merged.
const NOT_MERGED: &str = "confirm_not_merged";

pub async fn end(relay: &Relay, mut fields: Fields, ending: Ending, stop_at: Instant) -> Result<OpsAnswer, StoreError> {
    let is_confirmed = fields.flag(NOT_MERGED).unwrap_or(false);
    let (command, batch) = match batch_command(fields, ending.action) {
        Ok(understood) => understood,
        Err(problems) => return Ok(OpsAnswer::malformed(problems)),
    };
    if is_confirmed && let Some(answer) = confirmed::end(relay, batch, &command, ending, stop_at).await? {
        return Ok(answer);
    }
    let transaction = BeginFail {
        batch,
        // The id of the audit record, which names actor and reason. A principal may be too long for this column.
        by: command.audit_id(),
        cause: ending.cause,
        code: ending.code.to_owned(),
        message: ending.message(&command),
        findings: Findings::default(),
    };
    let (outcome, state) = run(relay, transaction, batch, command).await?;
    let answer = OpsAnswer::from_outcome(outcome, |refusal| explain(&refusal, batch, &state, |now| now.code() == Some(ending.code)));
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
        Ok((progress, after)) => answer.with("after", after).with("settlement", json!(progress)),
        Err(error) => answer.with("settlement", unfinished(&error)),
    })
}

pub(crate) fn unfinished(error: &StoreError) -> Value {
    json!(format!("the sweep finishes this, because it could not be finished now: {error}"))
}

pub async fn unblock(relay: &Relay, fields: Fields, stop_at: Instant) -> Result<OpsAnswer, StoreError> {
    let (command, batch) = match batch_command(fields, "unblock") {
        Ok(understood) => understood,
        Err(problems) => return Ok(OpsAnswer::malformed(problems)),
    };
    let (outcome, state) = run(relay, Unblock { batch }, batch, command).await?;
    let is_running = |now: &State<'_>| now.status() == Some(BatchStatus::Running.name()) && now.fail_code().is_none();
    let answer = OpsAnswer::from_outcome(outcome, |refusal| explain(&refusal, batch, &state, is_running));
    if !answer.is("done") {
        return Ok(answer);
    }
    Ok(match relay.drive_batch(batch, PATIENCE, stop_at).await {
        Ok(_) => answer,
        Err(error) => answer.with("settlement", unfinished(&error)),
    })
}

pub(crate) fn batch_command(mut fields: Fields, action: &'static str) -> Result<(Command, BatchId), Vec<String>> {
    let command = fields.command(action);
    let batch = fields.needed_batch();
    let problems = fields.end(Vec::new());
    match (command, batch) {
        (Some(command), Some(batch)) if problems.is_empty() => Ok((command, batch)),
        _ => Err(problems),
    }
}

/// Runs the transaction; if it is refused, returns the state that caused the refusal.
pub(crate) async fn run<G: Guarded<Outcome = SettleOutcome>>(
    relay: &Relay,
    transaction: G,
    batch: BatchId,
    command: Command,
) -> Result<(CommandOutcome<SettleOutcome>, Value), StoreError> {
    let outcome = relay.store.run(&Commanded { transaction, subject: Subject::Batch(batch), command }).await?;
    let state = match &outcome {
        CommandOutcome::Refused(_) => snapshot(relay, batch).await?,
        _ => Value::Null,
    };
    Ok((outcome, state))
}

pub(crate) async fn snapshot(relay: &Relay, batch: BatchId) -> Result<Value, StoreError> {
    Ok(ops_show::batch_row(&relay.store, batch).await?.unwrap_or_default())
}

/// A batch's row as the answer shows it.
pub(crate) struct State<'v>(&'v Value);

impl<'v> State<'v> {
    fn text(&self, name: &str) -> Option<&'v str> {
        self.0.get(name).and_then(Value::as_str)
    }

    fn status(&self) -> Option<&'v str> {
        self.text("status")
    }

    fn fail_code(&self) -> Option<&'v str> {
        self.text("fail_code")
    }

    /// Why it fails or has failed.
    pub(crate) fn code(&self) -> Option<&'v str> {
        self.fail_code().or_else(|| self.text("code"))
    }
}

pub(crate) fn explain(refusal: &SettleOutcome, batch: BatchId, state: &Value, is_so_already: impl Fn(&State<'_>) -> bool) -> OpsAnswer {
    match refusal {
        SettleOutcome::UnknownBatch => {
            OpsAnswer::refused(format!("there is no batch {batch}; status shows the active batches"), Value::Null)
        }
        SettleOutcome::Settled | SettleOutcome::Preempted { .. } => {
            let now = State(state);
            if is_so_already(&now) {
                return OpsAnswer::already(state.clone());
            }
            let status = now.status().unwrap_or("gone");
            let reason = match now.fail_code() {
                Some(code) if status == BatchStatus::Running.name() || status == BatchStatus::Blocked.name() => {
                    let why = shared::codes::sentence(Some(code)).map(|sentence| format!(": {sentence}")).unwrap_or_default();
                    format!(
                        "batch {batch} is already failing (code {code}){why}; wait until the sweep has ended it. If forge and Git contradict \
                         each other (see why), check the target branch, then abort or requeue the batch with \"{NOT_MERGED}\": true"
                    )
                }
                _ if status == BatchStatus::Running.name() => {
                    format!("batch {batch} is RUNNING and not BLOCKED; to end it, use abort or requeue")
                }
                _ => {
                    format!("batch {batch} is {status}, but this action needs an active batch; show prints the states of its requests")
                }
            };
            OpsAnswer::refused(reason, state.clone())
        }
    }
}
