//! Brings a batch towards its end: observes, decides and acts until it can only wait.
//!
//! The caller's reason (an event, a sweep, an operator) changes nothing: state comes from the database, the
//! forge and Git, never from a message.

pub mod convictions;
mod deciding;
pub mod due;
mod head;
pub mod implied;
mod job_output;
mod look;
pub mod moved_files;
pub mod newer_values;
pub mod objections;
mod red_target;
mod replaced_files;
pub mod resting;
pub mod start;
mod waiting;

use std::time::{Duration, Instant};

use model::batch_step::BatchStep;
use model::codes;
use model::decide::settle::settlement::{
    FAILED_ALONE, FAILS_EVERYBODY, MergeRequestState, Next, PIPELINE_FAILED, TARGET_CHANGED, TARGET_RED, TARGET_REWRITTEN, VALUE_REPLACED,
};
use model::ids::{BatchId, Principal};
use model::state::{BatchStatus, FailCause};
use shared::read::settle::batch::{self, Batch};
use shared::store::Store;
use shared::transactions::command::{Command, REASON_MAX};
use shared::transactions::deliveries::clip;
use shared::transactions::operate::pause::{Pause, Rounds};
use shared::transactions::settle::batch_row::SettleOutcome;
use shared::transactions::settle::begin_fail::BeginFail;
use shared::transactions::settle::block::Block;
use shared::transactions::settle::fail::Fail;
use shared::transactions::settle::reconcile_late_merge::{ReconcileLateMerge, ReconcileLateMergeOutcome};
use shared::transactions::settle::record_render::Expelled;
use shared::transactions::settle::succeed::{Missing, Succeed};
use shared::{BoxFuture, StoreError};

use crate::forge::{Forge, ForgeWords, MrFacts, MrState, Rerun};
use crate::relay::{Relay, begin_fail, project_of, signature};
use deciding::{Decided, decide_fully};
pub(crate) use head::is_as_rendered;
pub(crate) use look::landed;
pub use look::{Asker, Held, Landed, Look, carried, held_now, landed_as, look, merge_request_of};
use look::{Observed, observe, report};
use waiting::wait;

/// Code of an unblocked batch that is made again, because only a new commit gets a new pipeline.
const CANNOT_RERUN: &str = "pipeline_cannot_rerun";
/// Steps in one call: begin to fail, withdraw, fail, and a few lost races between them.
const STEPS_MAX: u32 = 8;
/// How long a caller that settles one batch waits for an effect that is due again soon.
pub const PATIENCE: Duration = Duration::from_secs(5);

/// State of a batch after a call.
#[must_use]
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Progress {
    Succeeded,
    Failed,
    Blocked,
    /// It had already ended.
    Ended,
    Waiting,
    /// The forge did not answer: try again.
    Unreachable,
    UnknownBatch,
}

/// Settles one batch as far as that is possible now. Waits for an effect that is due again within `patience`.
///
/// # Errors
/// Only if the database did not answer.
pub fn settle(relay: &Relay, id: BatchId, patience: Duration, deadline: Instant) -> BoxFuture<'_, Result<Progress, StoreError>> {
    Box::pin(async move {
        for _ in 0..STEPS_MAX {
            if Instant::now() >= deadline {
                break;
            }
            let Some(batch) = batch::find(&relay.store, id).await? else { return Ok(Progress::UnknownBatch) };
            // No answer of the forge can change this state.
            if batch.status == BatchStatus::Succeeded {
                return Ok(Progress::Ended);
            }
            let observed = observe(&*relay.forge, &batch).await;
            let decided = decide_fully(relay, &batch, &observed, deadline).await?;
            let must_not_merge = decided.must_not_merge;
            let flipped = match act(relay, &batch, &observed, decided).await? {
                Step::Ended(progress) => return Ok(progress),
                Step::Wait(step) => {
                    let done = wait(relay, &batch, &observed, step, must_not_merge, patience, deadline).await?;
                    if done.delivered > 0 && may_be_decided(relay, &batch).await? {
                        continue;
                    }
                    return Ok(if observed.merge_request == MergeRequestState::Unreachable {
                        Progress::Unreachable
                    } else {
                        Progress::Waiting
                    });
                }
                Step::Flipped(progress) => progress,
            };
            relay.drive_batch(id, patience, deadline).await?;
            if let Some(progress) = flipped {
                return Ok(progress);
            }
        }
        Ok(Progress::Waiting)
    })
}

enum Step {
    /// The reason for waiting, if the merge request does not show it.
    Wait(Option<BatchStep>),
    Ended(Progress),
    /// There are effects to perform. `Some`: the batch is settled; `None`: the settlement continues after them.
    Flipped(Option<Progress>),
}

async fn act(relay: &Relay, batch: &Batch, observed: &Observed, decided: Decided) -> Result<Step, StoreError> {
    let store = &relay.store;
    let message = |code: &str| {
        let mut text = explain(relay.forge.words(), code, observed.facts.as_ref(), decided.said.as_deref());
        if let (PIPELINE_FAILED | FAILED_ALONE | FAILS_EVERYBODY, Some(cause)) = (code, codes::sentence(decided.unfinished)) {
            text += &format!(", the pipeline counts as failed because it did not finish again: {cause}");
        }
        clip(&text)
    };
    let is_unfinished = decided.unfinished.is_some();
    let failing = |cause, code: &str| BeginFail { is_unfinished, ..begin_fail(batch.id, cause, code, message(code)) };
    let (outcome, progress) = match decided.next {
        Next::AskTarget
        | Next::AskHead
        | Next::AskStart
        | Next::AskDrops
        | Next::AskJobs
        | Next::AskTargetPipeline
        | Next::AskConvictions => {
            return Ok(Step::Wait(None));
        }
        Next::AcceptHead => return head::accept(store, batch, observed, decided.start_sha).await,
        Next::UpdateBranch => return head::update(relay, batch, observed).await,
        Next::WaitForPeople if observed.has_no_approval() && newer_values::are_due(store, batch).await? => {
            (store.run(&failing(FailCause::Infrastructure, VALUE_REPLACED)).await?, None)
        }
        Next::Wait | Next::WaitForPeople => return Ok(Step::Wait(None)),
        Next::WaitWithAlarm => {
            tracing::error!(event = "alarm", alarm = "batch_overdue", batch = %batch.id, step = batch.step.name());
            return Ok(Step::Wait(None));
        }
        Next::WaitForTarget => {
            let Some(findings) = red_target::gives_way(relay, batch, observed).await? else {
                return Ok(Step::Wait(Some(BatchStep::WaitsForTarget)));
            };
            (store.run(&BeginFail { findings, ..failing(FailCause::Infrastructure, TARGET_RED) }).await?, None)
        }
        Next::RunAgain => match run_again(&*relay.forge, batch, observed.facts.as_ref()).await {
            Some(Rerun::Started) => return Ok(Step::Wait(Some(BatchStep::PipelineRunAgain))),
            Some(Rerun::Impossible) if batch.is_unblocked() => (store.run(&failing(FailCause::Infrastructure, CANNOT_RERUN)).await?, None),
            Some(Rerun::Impossible) => (store.run(&failing(FailCause::Infrastructure, FAILED_ALONE)).await?, None),
            // The old run must not be judged before there is a new one.
            None => return Ok(Step::Wait(batch.is_unblocked().then_some(BatchStep::Unblocked))),
        },
        Next::Ended => return Ok(Step::Ended(Progress::Ended)),
        Next::LateMerge => {
            reconcile(store, batch, decided.merge_sha.unwrap_or_default(), &decided.missing).await?;
            moved_files::carry(relay, batch, decided.moves).await?;
            return Ok(Step::Flipped(Some(Progress::Ended)));
        }
        Next::Succeed => {
            if !moved_files::carry(relay, batch, decided.moves).await? {
                return Ok(Step::Wait(None));
            }
            check_landed(&*relay.forge, batch, observed.facts.as_ref()).await;
            let members = decided.missing;
            if !members.is_empty() {
                // The members with a change on the target branch are MERGED. The other members wait for a person.
                tracing::error!(event = "alarm", alarm = "merged_other_content", batch = %batch.id, members = members.len());
            }
            implied::record(store, batch, &members).await?;
            let has_passed = observed.has_passed(&*relay.forge, batch);
            if has_passed {
                convictions::end_outage(store, batch).await?;
            }
            let missing = Missing { members, is_accepted: false };
            let merge_sha = decided.merge_sha;
            let transaction = Succeed { batch: batch.id, by: signature("settlement"), merge_sha, code: None, missing, has_passed };
            (store.run(&transaction).await?, Some(Progress::Succeeded))
        }
        Next::Fail => {
            // The merge request is closed, so this read also finds an objection that came during the close.
            if let Some(facts) = &observed.facts
                && !objections::store(relay, batch, facts).await?
            {
                return Ok(Step::Ended(Progress::Unreachable));
            }
            let outcome = store.run(&Fail { batch: batch.id, by: signature("settlement") }).await?;
            if matches!(batch.fail_code.as_deref(), Some(VALUE_REPLACED | TARGET_RED | FAILS_EVERYBODY)) {
                newer_values::replace(store, batch).await?;
            }
            moved_files::carry_failed_holds(relay, batch).await?;
            (outcome, Some(Progress::Failed))
        }
        Next::Block { code } => {
            (store.run(&Block { batch: batch.id, code: code.into(), message: message(code) }).await?, Some(Progress::Blocked))
        }
        Next::HoldPartition => {
            convictions::hold(store, batch, observed.facts.as_ref().and_then(|facts| facts.pipeline_url.clone())).await?;
            (store.run(&failing(FailCause::Infrastructure, FAILS_EVERYBODY)).await?, None)
        }
        Next::BeginFail { cause: cause @ FailCause::Content, code } if !is_unfinished => {
            let findings = job_output::read(relay, batch, observed).await?;
            (store.run(&BeginFail { findings, ..failing(cause, code) }).await?, None)
        }
        Next::BeginFail { cause, code } => (store.run(&failing(cause, code)).await?, None),
    };
    Ok(match outcome {
        SettleOutcome::Settled => Step::Flipped(progress),
        // Another process was first: read the state again.
        SettleOutcome::Preempted { .. } => Step::Flipped(None),
        SettleOutcome::UnknownBatch => Step::Ended(Progress::UnknownBatch),
    })
}

/// Runs the failed jobs again. The forge remembers how often each job has run, so nothing is stored before: a second
/// call, or one after a lost answer, finds them running. `None`: the forge did not answer.
async fn run_again(forge: &dyn Forge, batch: &Batch, facts: Option<&MrFacts>) -> Option<Rerun> {
    let facts = facts?;
    let rerun = forge.run_again(&project_of(batch), facts).await.inspect_err(|error| report(error, batch)).ok()?;
    if rerun == Rerun::Started {
        tracing::info!(event = "pipeline_run_again", batch = %batch.id, pipeline = facts.pipeline_id);
    }
    Some(rerun)
}

/// Whether the effects that were just performed may have decided the batch: a withdrawal, or a merge by Muster or its refusal.
async fn may_be_decided(relay: &Relay, before: &Batch) -> Result<bool, StoreError> {
    if before.is_failing() || relay.forge.has_auto_merge() {
        return Ok(before.is_failing());
    }
    Ok(batch::find(&relay.store, before.id)
        .await?
        .is_some_and(|now| now.is_failing() || now.state().is_merge_uncertain() || now.step == BatchStep::BranchOutdated))
}

/// Checks the merge request of a batch that is on the target branch of a forge without auto-merge.
async fn check_landed(forge: &dyn Forge, batch: &Batch, facts: Option<&MrFacts>) {
    let Some(facts) = facts else { return };
    if forge.has_auto_merge() {
        return;
    }
    if facts.state == MrState::Merged && batch.head_sha.is_some() && facts.head_sha != batch.head_sha {
        // A person, or a person's auto-merge, has merged more than our commit.
        tracing::error!(event = "alarm", alarm = "foreign_head", batch = %batch.id, head_sha = facts.head_sha, url = facts.url);
    }
    // A merge that was cut off can leave it open. If this call fails, the sweep closes it.
    if facts.state == MrState::Opened
        && let Err(error) = forge.withdraw(&project_of(batch), facts.iid).await
    {
        report(&error, batch);
    }
}

/// Pauses the partition because the merged content differs from the rendered content. So nothing more lands there until a person has
/// checked it.
pub(crate) async fn pause(store: &Store, batch: &Batch) -> Result<(), StoreError> {
    let url = batch.mr_url.as_deref().unwrap_or("its address is unknown");
    let reason = format!("batch {} was merged with different content than Muster committed: {url}", batch.id);
    let reason: String = reason.chars().take(REASON_MAX).collect();
    // With the token of the batch, the partition is paused only once for this batch, and a person can resume the rounds.
    let command = Command { token: batch.token.0, ..Command::new("pause", Principal::muster(), reason) };
    if command.is_recorded(store).await? {
        return Ok(());
    }

    tracing::error!(event = "alarm", alarm = "merged_other_content", batch = %batch.id, reason = command.reason);
    let rounds = Rounds::Paused { until: None, spares_revokes: false };
    let paused = store.run(&Pause { partition: batch.partition.clone(), rounds, command }).await?;
    tracing::info!(event = "partition_paused", partition = %batch.partition, outcome = ?paused);
    Ok(())
}

/// Brings the members of a failed batch that is on the target branch to MERGED. Raises an alarm, because a person
/// merged it after Muster had given it up. The `missing` members keep their states.
pub async fn reconcile(store: &Store, batch: &Batch, merge_sha: String, missing: &[Expelled]) -> Result<(), StoreError> {
    tracing::error!(event = "alarm", alarm = "late_merge", batch = %batch.id, merge_sha);
    implied::revoke_again(store, batch).await?;
    if !missing.is_empty() {
        tracing::error!(event = "alarm", alarm = "merged_other_content", batch = %batch.id, members = missing.len());
    }
    let missing = missing.iter().map(|member| member.operation.clone()).collect();
    let transaction = ReconcileLateMerge { batch: batch.id, by: signature("late_merge"), merge_sha, missing };
    let outcome = store.run(&transaction).await?;
    if !matches!(outcome, ReconcileLateMergeOutcome::Reconciled { .. } | ReconcileLateMergeOutcome::Known) {
        tracing::warn!(event = "late_merge_not_reconciled", batch = %batch.id, ?outcome);
    }
    Ok(())
}

/// Explains a verdict to a person, with its evidence.
fn explain(words: ForgeWords, code: &str, facts: Option<&MrFacts>, said: Option<&str>) -> String {
    let Some(facts) = facts else { return format!("the batch has no {}", words.merge_request) };
    let mut text = facts.url.clone();
    match code {
        TARGET_REWRITTEN => text += ", a force-push removed the batch's start commit from the target branch",
        TARGET_CHANGED => text += &format!(", its target branch was changed to {}", facts.target_branch),
        _ => {}
    }
    if let Some(url) = &facts.pipeline_url {
        text += &format!(", pipeline {url}");
    }
    if let Some(who) = &facts.closed_by {
        text += &format!(", closed by {who}");
    }
    for more in [said.or(facts.pipeline_note.as_deref()), facts.merge_error.as_deref()].into_iter().flatten() {
        text += &format!(", {more}");
    }
    text
}
