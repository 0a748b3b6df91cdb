//! What the settlement does for a batch that cannot end yet.

use std::time::{Duration, Instant};

use model::state::BatchStatus;
use shared::StoreError;
use shared::read::settle::batch::Batch;
use shared::transactions::deliveries::clip;
use shared::transactions::settle::note_look::{Found, NoteLook};
use shared::transactions::settle::note_progress::{
    NoteProgress, NoteProgressOutcome, WAITS_FOR_APPROVAL, WAITS_FOR_PEOPLE, waits_for_people,
};
use shared::transactions::settle::rearm::{Rearm, RepeatedEffect};

use super::head::OUTDATED;
use super::look::{CONFLICT_SUSPECTED, Observed, report};
use crate::forge::{Mergeability, MrFacts, MrState, PipelineState};
use crate::relay::{Relay, RelayReport, project_of};

pub(super) const PIPELINE_ABSENT: &str = "pipeline_absent";
pub(super) const PIPELINE_UNDERWAY: &str = "pipeline_underway";
pub(crate) const PIPELINE_PASSED: &str = "pipeline_passed";

/// The batch cannot be settled yet: records new progress, repeats effects that were undone on the forge, and performs due effects.
pub(super) async fn wait(
    relay: &Relay,
    batch: &Batch,
    observed: &Observed,
    step: Option<&'static str>,
    patience: Duration,
    deadline: Instant,
) -> Result<RelayReport, StoreError> {
    if let Some(facts) = &observed.facts
        && batch.may_proceed()
    {
        // The note comes first, because the event of a new step contains it.
        let note = facts.people_note().or_else(|| facts.pipeline_note.clone()).as_deref().map(clip);
        if note != batch.wait_note {
            let _ = relay.store.run(&NoteLook { batch: batch.id, found: Found::Note(note) }).await?;
        }
        let step = step.unwrap_or_else(|| step_of(batch, facts, relay.forge.has_auto_merge()));
        // The event of such a step links to the merge request, so the relay must have recorded that first.
        let is_early = waits_for_people(step) && batch.mr_iid.is_none();
        let is_new = !is_early && relay.store.run(&NoteProgress { batch: batch.id, step }).await? == NoteProgressOutcome::Moved;
        if is_new && step == CONFLICT_SUSPECTED {
            // No webhook reports the end of the forge's check.
            relay.outbound.remind(batch.project_id, &batch.branch()).await;
        }
    }
    // If this call fails, the next settlement repeats it.
    if let Some(facts) = observed.facts.as_ref().filter(|facts| batch.may_proceed() && must_disarm(facts, relay.forge.has_auto_merge()))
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
fn must_disarm(facts: &MrFacts, has_auto_merge: bool) -> bool {
    facts.armed && (!has_auto_merge || (facts.has_reviewers && facts.mergeability.awaited().is_some()))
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

/// While a step `waits_…` lasts, no limit runs.
fn step_of(batch: &Batch, facts: &MrFacts, has_auto_merge: bool) -> &'static str {
    match (facts.state, facts.pipeline) {
        (MrState::Locked, _) => "merging",
        (MrState::Merged, _) => "merged",
        _ if batch.state().is_merge_uncertain() => "merging",
        (MrState::Closed, _) => "closed",
        // The step stays until the settlement has ordered the update.
        _ if batch.step == OUTDATED => OUTDATED,
        (_, PipelineState::Failed) => "pipeline_failed",
        (_, PipelineState::FailedOnTrain) => "pipeline_failed_on_train",
        (_, PipelineState::Canceled) => "pipeline_canceled",
        (_, PipelineState::Skipped) => "pipeline_skipped",
        _ if facts.mergeability == Mergeability::MaybeConflict => CONFLICT_SUSPECTED,
        _ if facts.mergeability == Mergeability::Blocked => "held_by_forge",
        _ if facts.mergeability.lacks_approval() => match facts.approvals.as_ref().map_or(0, |approvals| approvals.given) {
            0 => WAITS_FOR_APPROVAL,
            1 => "waits_for_approval_after_1",
            2 => "waits_for_approval_after_2",
            _ => "waits_for_approval_after_3_or_more",
        },
        _ if facts.mergeability.awaited().is_some() => WAITS_FOR_PEOPLE,
        // Only the answer to the next merge call shows whether some rules are met.
        (_, PipelineState::Passed) if !has_auto_merge && batch.step == WAITS_FOR_PEOPLE && facts.mergeability == Mergeability::Ready => {
            WAITS_FOR_PEOPLE
        }
        (_, PipelineState::Absent) => PIPELINE_ABSENT,
        (_, PipelineState::Underway) => PIPELINE_UNDERWAY,
        (_, PipelineState::Passed) => PIPELINE_PASSED,
        (_, PipelineState::Manual) => "pipeline_manual",
    }
}
