//! Merges a batch on a forge without auto-merge. The database records the attempt before the forge hears of it.

use model::batch_step::BatchStep;
use model::decide::settle::settlement::{Next, infrastructure};
use model::state::FailCause;
use shared::StoreError;
use shared::read::settle::batch::Batch;
use shared::transactions::deliveries::{LeaseToken, clip};
use shared::transactions::settle::block::Block;
use shared::transactions::settle::note_look::{Found, NoteLook};
use shared::transactions::settle::note_merge_attempt::{Attempt, NoteMergeAttempt, NoteMergeAttemptOutcome};
use shared::transactions::settle::note_progress::NoteProgress;

use super::{Effected, Performed, Relay, begin_fail, project_of};
use crate::forge::{Containment, ForgeError, MergeAnswer};
use crate::settlement::carried;

/// A refusal that Muster does not know raises an alarm after this time.
const REFUSAL_IS_LASTING_S: i64 = 120;

impl Relay {
    /// If the result of the call is unknown, the effect ends. The settlement asks Git, and orders a new attempt when that is safe.
    pub(super) async fn merge(&self, batch: &Batch, iid: u64, head_sha: &str, message: &str) -> Effected {
        let project = project_of(batch);
        // A merge that was cut off can leave the merge request open, with its commit on the target branch.
        let has_landed = match carried(&self.store, batch, None).await? {
            Some(carried) => self.forge.target_contains(&project, &carried).await? != Containment::No,
            None => false,
        };
        if !has_landed && self.is_outdated(batch).await? {
            return Ok(Performed::Done);
        }
        // A revoke or a hold may have arrived during the calls of the forge.
        if !has_landed && self.gives_way(&batch.partition, batch.id).await? {
            return Ok(Performed::Done);
        }
        // The attempt is recorded for a landed batch too, because it makes the settlement ask Git about an open merge request.
        let begins = NoteMergeAttempt { batch: batch.id, token: LeaseToken::random(), attempt: Attempt::Begins };
        let is_allowed = self.store.run(&begins).await? == NoteMergeAttemptOutcome::Noted;
        if !is_allowed || has_landed {
            return Ok(Performed::Done);
        }
        let answer = match self.forge.merge(&project, iid, head_sha, message).await {
            Err(error) if error.may_have_had_effect() => {
                tracing::warn!(event = "merge_uncertain", batch = %batch.id, iid, %error);
                self.outbound.remind(batch.project_id, &batch.branch()).await;
                return Ok(Performed::Done);
            }
            answer => answer,
        };
        if answer != Ok(MergeAnswer::Merged) {
            let _ = self.store.run(&NoteMergeAttempt { attempt: Attempt::Refused, ..begins }).await?;
        }
        if let Err(ForgeError::Refused { detail }) = answer {
            return self.wait_after_refusal(batch, detail).await;
        }
        match answer? {
            MergeAnswer::Merged | MergeAnswer::Queued => {}
            MergeAnswer::NotYet { reason } => {
                // People are not the cause, so the time limits must run.
                let _ = self.store.run(&NoteProgress { batch: batch.id, step: BatchStep::PipelinePassed }).await?;
                return Ok(Performed::Later { delay_s: None, why: reason });
            }
            MergeAnswer::Conflict => self.make_again(batch, "conflict", "").await?,
            MergeAnswer::NeedsRebase => {
                let _ = self.store.run(&NoteProgress { batch: batch.id, step: BatchStep::BranchOutdated }).await?;
                self.outbound.remind(batch.project_id, &batch.branch()).await;
            }
            MergeAnswer::NeedsPeople { reason } => {
                tracing::info!(event = "arming_refused", batch = %batch.id, iid, reason);
                let _ = self.store.run(&NoteProgress { batch: batch.id, step: BatchStep::WaitsForPeople }).await?;
            }
            MergeAnswer::ContentRefused { reason } => {
                self.blame_content(batch, "commit_refused", &format!("the forge refused to merge the commit: {reason}")).await?;
            }
        }
        Ok(Performed::Done)
    }

    /// A newer forge can have rules that Muster does not know. Only the next call shows that the cause has gone. So the effect stays,
    /// and the batch waits without a time limit, with the forge's words as its note.
    async fn wait_after_refusal(&self, batch: &Batch, why: String) -> Effected {
        if batch.step == BatchStep::MergeRefused && batch.step_age_s >= REFUSAL_IS_LASTING_S {
            tracing::error!(event = "alarm", alarm = "forge_refused", batch = %batch.id, why);
        }
        // The note comes first, because the event of the step contains it.
        let _ = self.store.run(&NoteLook { batch: batch.id, found: Found::Note(Some(clip(&why))) }).await?;
        let _ = self.store.run(&NoteProgress { batch: batch.id, step: BatchStep::MergeRefused }).await?;
        Ok(Performed::Later { delay_s: None, why })
    }

    /// The batch is outdated, and only an answer of the forge shows that. Its members wait again, unless this was their last attempt.
    pub(crate) async fn make_again(&self, batch: &Batch, code: &'static str, detail: &str) -> Result<(), StoreError> {
        let message = clip(&format!("{}{detail}", batch.mr_url.as_deref().unwrap_or_default()));
        let _ = match infrastructure(&batch.state(), code) {
            Next::Block { code } => self.store.run(&Block { batch: batch.id, code: code.into(), message }).await?,
            Next::BeginFail { cause, code } => self.store.run(&begin_fail(batch.id, cause, code, message)).await?,
            _ => self.store.run(&begin_fail(batch.id, FailCause::Infrastructure, code, message)).await?,
        };
        Ok(())
    }
}
