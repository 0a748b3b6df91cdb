//! What the settlement does for a batch that cannot end yet.

use std::time::{Duration, Instant};

use model::batch_step::BatchStep;
use model::state::BatchStatus;
use shared::StoreError;
use shared::read::settle::batch::Batch;
use shared::transactions::deliveries::clip;
use shared::transactions::settle::note_look::{Found, NoteLook};
use shared::transactions::settle::note_progress::{NoteProgress, NoteProgressOutcome};
use shared::transactions::settle::rearm::{Rearm, RepeatedEffect};

use super::look::{Observed, report};
use super::objections;
use crate::forge::{Mergeability, MrFacts, MrState, PipelineState};
use crate::relay::{Relay, RelayReport, project_of};

/// The batch cannot be settled yet: records new progress, repeats effects that were undone on the forge, and performs due effects.
pub(super) async fn wait(
    relay: &Relay,
    batch: &Batch,
    observed: &Observed,
    step: Option<BatchStep>,
    must_not_merge: bool,
    patience: Duration,
    deadline: Instant,
) -> Result<RelayReport, StoreError> {
    if let Some(facts) = &observed.facts
        && batch.may_proceed()
    {
        let step = step.unwrap_or_else(|| step_of(batch, facts, relay.forge.has_auto_merge()));
        // The note comes first, because the event of a new step contains it. Only the relay knows the note of a refusal.
        let note = facts.people_note().or_else(|| facts.pipeline_note.clone()).as_deref().map(clip);
        if note != batch.wait_note && step != BatchStep::MergeRefused {
            // An operator can end the batch while the forge does not answer, and a person can delete the merge request.
            if facts.mergeability.is_objection() || !batch.objectors.is_empty() {
                objections::store(relay, batch, facts).await?;
            }
            let _ = relay.store.run(&NoteLook { batch: batch.id, found: Found::Note(note) }).await?;
        }
        // The event of such a step links to the merge request, so the relay must have recorded that first.
        let is_early = step.waits_for_people() && batch.mr_iid.is_none();
        let is_new =
            !is_early && relay.store.run(&NoteProgress { batch: batch.id, step: step.clone() }).await? == NoteProgressOutcome::Moved;
        if is_new && step == BatchStep::ConflictSuspected {
            // No webhook reports the end of the forge's check.
            relay.outbound.remind(batch.project_id, &batch.branch()).await;
        }
    }
    // If this call fails, the next settlement repeats it.
    if let Some(facts) = observed.facts.as_ref().filter(|facts| batch.may_proceed() && facts.armed)
        && (must_not_merge || is_auto_merge_unsafe(facts, relay.forge.has_auto_merge()))
        && let Err(error) = relay.forge.disarm(&project_of(batch), facts.iid).await
    {
        report(&error, batch);
    }
    // An effect that was undone on the forge is performed again, unless it is already pending.
    if let Some(facts) = observed.facts.as_ref().filter(|facts| facts.state == MrState::Opened)
        && let Some(effect) = repeated_effect(batch, facts, relay.forge.has_auto_merge())
    {
        let _ = relay.store.run(&Rearm { batch: batch.id, effect }).await?;
    }
    relay.drive_seen(batch.id, observed.facts.as_ref(), patience, deadline).await
}

/// A person has set an auto-merge that would also merge a foreign commit, or the forge could merge against a reviewer.
fn is_auto_merge_unsafe(facts: &MrFacts, has_auto_merge: bool) -> bool {
    !has_auto_merge || (facts.has_reviewers && facts.mergeability.awaited().is_some())
}

/// The effect that an open merge request needs, by the state of its batch.
fn repeated_effect(batch: &Batch, facts: &MrFacts, has_auto_merge: bool) -> Option<RepeatedEffect> {
    let needs_arming = if has_auto_merge {
        !facts.armed && !facts.is_too_early_to_arm()
    } else {
        facts.is_due_to_merge() && !batch.state().is_merge_uncertain()
    };
    match batch.status {
        _ if batch.is_failing() => Some(RepeatedEffect::Withdraw { iid: facts.iid }),
        // If the pipeline ended badly, the merge request is not armed. After a new run it is armed again.
        BatchStatus::Running if facts.pipeline.has_ended_badly() => None,
        BatchStatus::Running if needs_arming && batch.mr_iid.is_some() => Some(RepeatedEffect::Arm),
        BatchStatus::Blocked if facts.armed => Some(RepeatedEffect::Disarm),
        BatchStatus::Running | BatchStatus::Blocked | BatchStatus::Succeeded | BatchStatus::Failed => None,
    }
}

/// The step that the merge request shows.
fn step_of(batch: &Batch, facts: &MrFacts, has_auto_merge: bool) -> BatchStep {
    match (facts.state, facts.pipeline) {
        (MrState::Locked, _) => BatchStep::Merging,
        (MrState::Merged, _) => BatchStep::Merged,
        _ if batch.state().is_merge_uncertain() => BatchStep::Merging,
        (MrState::Closed, _) => BatchStep::Closed,
        // The step stays until the settlement has ordered the update.
        _ if batch.step == BatchStep::BranchOutdated => BatchStep::BranchOutdated,
        (_, PipelineState::Failed) => BatchStep::PipelineFailed,
        (_, PipelineState::FailedOnTrain) => BatchStep::PipelineFailedOnTrain,
        (_, PipelineState::Canceled) if facts.mergeability.is_objection() => BatchStep::WaitsForPeople,
        (_, PipelineState::Canceled) => BatchStep::PipelineCanceled,
        (_, PipelineState::Skipped) => BatchStep::PipelineSkipped,
        _ if facts.mergeability == Mergeability::MaybeConflict => BatchStep::ConflictSuspected,
        _ if facts.mergeability == Mergeability::Blocked => BatchStep::HeldByForge,
        _ if facts.mergeability.lacks_approval() => match facts.approvals.as_ref().map_or(0, |approvals| approvals.given) {
            0 => BatchStep::WaitsForApproval,
            1 => BatchStep::WaitsForApprovalAfter1,
            2 => BatchStep::WaitsForApprovalAfter2,
            _ => BatchStep::WaitsForApprovalAfter3OrMore,
        },
        _ if facts.mergeability.awaited().is_some() => BatchStep::WaitsForPeople,
        // Only the answer to the next merge call shows whether some rules are met.
        (_, PipelineState::Passed)
            if !has_auto_merge
                && matches!(batch.step, BatchStep::WaitsForPeople | BatchStep::MergeRefused)
                && facts.mergeability == Mergeability::Ready =>
        {
            batch.step.clone()
        }
        (_, PipelineState::Absent) => BatchStep::PipelineAbsent,
        (_, PipelineState::Underway) => BatchStep::PipelineUnderway,
        (_, PipelineState::Passed) => BatchStep::PipelinePassed,
        (_, PipelineState::Manual) => BatchStep::PipelineManual,
    }
}
