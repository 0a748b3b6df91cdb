//! Arms, disarms and withdraws merge requests, each only if the database still asks for it.

use std::collections::BTreeSet;

use model::batch_step::BatchStep;
use model::decide::claim::render::Members;
use model::decide::settle::settlement::Start;
use model::decide::values::secrets::SecretFiles;
use model::files::BaseFiles;
use model::secrets::depends_on_file;
use model::state::BatchStatus;
use shared::read::settle::batch::Batch;
use shared::transactions::deliveries::Delivery;
use shared::transactions::settle::note_progress::NoteProgress;

use super::open::trailer;
use super::{EffectError, Effected, Performed, Relay, message, project_of};
use crate::ci::awaits_first_check;
use crate::contents::base;
use crate::forge::{ArmAnswer, ForgeResult, MrFacts, MrState, PipelineState, Rerun};
use crate::settlement::{objections, start};

/// While a CI has reported nothing, Muster looks again after this time.
const NEXT_LOOK_FOR_CHECK_S: u32 = 5;

impl Relay {
    /// The batch was read just before. So a runner that was frozen until its batch was settled arms nothing.
    pub(super) async fn arm(&self, batch: Batch, seen: Option<&MrFacts>) -> Effected {
        if !batch.may_proceed() {
            return Ok(Performed::Done);
        }
        let (Some(iid), Some(head_sha)) = (batch.mr_iid, batch.head_sha.as_deref()) else {
            return Ok(Performed::Done);
        };
        if self.gives_way(&batch.partition, batch.id).await? {
            self.outbound.remind(batch.project_id, &batch.branch()).await;
            return Ok(Performed::Done);
        }
        // Without auto-merge, this check comes directly before the merge.
        if self.forge.has_auto_merge() && self.is_outdated(&batch).await? {
            return Ok(Performed::Done);
        }
        if batch.is_unblocked() {
            // If the pipeline failed or was cancelled before, it runs again, and the new run decides.
            let facts = self.forge.observe(&project_of(&batch), &batch.branch(), Some(iid)).await?;
            let ended = facts.filter(|facts| matches!(facts.pipeline, PipelineState::Failed | PipelineState::Canceled));
            if let Some(facts) = ended
                && self.forge.run_again(&project_of(&batch), &facts).await? == Rerun::Started
            {
                let _ = self.store.run(&NoteProgress { batch: batch.id, step: BatchStep::PipelineRunAgain }).await?;
            }
        }
        // The settlement orders the merge again after the approval.
        if !objections::unconvinced(&*self.forge, &batch, iid).await?.is_empty() {
            return Ok(Performed::Done);
        }
        if Box::pin(awaits_first_check(self, &batch, head_sha, seen.filter(|facts| facts.iid == iid))).await? {
            let why = "the repository has a CI, so Muster waits up to a minute for its first check".to_owned();
            return Ok(Performed::Later { delay_s: Some(NEXT_LOOK_FOR_CHECK_S), why });
        }
        // The project's rules also apply to merge commits.
        let requested = shared::read::settle::requesters::requested(&self.store, batch.id).await?;
        let changes = message::value_changes(&self.store, &requested).await?;
        let secrets = Box::pin(self.secret_files(&batch, head_sha, &changes)).await?;
        let written = Box::pin(self.written_files(&batch, head_sha, &changes)).await?;
        let changes = message::effective(&self.store, &batch, changes, &written).await?;
        let text = message::text(&batch, &requested, &changes, &secrets, format!("Merge the round of partition {}", batch.partition));
        let message = text.ended_by(&trailer(batch.token));
        let known = seen.filter(|facts| facts.iid == iid && !self.forge.has_auto_merge());
        let answer = match known.map(|facts| facts.readiness(self.forge.words(), &batch.target_branch, head_sha)) {
            Some(ArmAnswer::Ready) => ArmAnswer::Ready,
            _ => self.forge.arm_or_merge(&project_of(&batch), iid, head_sha, &message).await?,
        };
        match answer {
            ArmAnswer::Armed | ArmAnswer::Merged => {
                let _ = self.store.run(&NoteProgress { batch: batch.id, step: BatchStep::Armed }).await?;
                Ok(Performed::Done)
            }
            ArmAnswer::NotYet { reason } => Ok(Performed::Later { delay_s: None, why: reason }),
            // The settlement reads the same facts and decides what they mean.
            ArmAnswer::Never { reason } => {
                tracing::info!(event = "arming_refused", batch = %batch.id, iid, reason);
                Ok(Performed::Done)
            }
            ArmAnswer::Ready => self.merge(&batch, iid, head_sha, &message).await,
            ArmAnswer::Waits | ArmAnswer::Closed => Ok(Performed::Done),
            // The settlement compares that head.
            ArmAnswer::ForeignHead { .. } => {
                self.outbound.remind(batch.project_id, &batch.branch()).await;
                Ok(Performed::Done)
            }
        }
    }

    /// Calls the forge only if a change may set the data of a Secret.
    async fn secret_files(&self, batch: &Batch, head_sha: &str, changes: &Members) -> ForgeResult<SecretFiles> {
        let doubtful: Members =
            changes.iter().filter(|(_, change)| change.edits().iter().any(|file| depends_on_file(&file.edit))).cloned().collect();
        if doubtful.is_empty() {
            return Ok(SecretFiles::of_batch(&doubtful, &BaseFiles::new(), &[], &batch.secrets));
        }
        let project = project_of(batch);
        let places = batch.layout.places();
        let files = base(project.at(&*self.forge, head_sha), &places, &doubtful).await?;
        Ok(SecretFiles::of_batch(&doubtful, &files, &[], &batch.secrets))
    }

    /// Calls the forge only if a change has a whole file, because the database does not know whether that file had the content already.
    async fn written_files(&self, batch: &Batch, head_sha: &str, changes: &Members) -> ForgeResult<BTreeSet<String>> {
        let has_whole_file = changes.iter().any(|(_, change)| !change.files().is_empty());
        let (Some(start_sha), true) = (&batch.start_sha, has_whole_file) else { return Ok(BTreeSet::new()) };
        let files = self.forge.changed_files(&project_of(batch), start_sha, head_sha).await?;
        Ok(files.into_iter().map(|file| file.path).collect())
    }

    /// Whether a push to the target branch forbids the merge. The settlement then reads the same facts, and makes the batch again.
    pub(super) async fn is_outdated(&self, batch: &Batch) -> Result<bool, EffectError> {
        let head = self.forge.target_head(&project_of(batch)).await?;
        if start::compare(self, batch, &head).await? == Start::Fits {
            return Ok(false);
        }
        tracing::info!(event = "arming_refused", batch = %batch.id, reason = "it no longer fits the target branch");
        self.outbound.remind(batch.project_id, &batch.branch()).await;
        Ok(true)
    }

    pub(super) async fn disarm(&self, batch: Batch, delivery: &Delivery) -> Effected {
        let (BatchStatus::Blocked, Some(iid)) = (batch.status, batch.mr_iid) else { return Ok(Performed::Done) };
        let facts = self.forge.disarm(&project_of(&batch), iid).await?;
        match facts.state {
            MrState::Opened if facts.armed => Ok(Performed::Later { delay_s: None, why: "auto-merge is still set".into() }),
            MrState::Locked | MrState::Unknown => Ok(Performed::Later { delay_s: None, why: "a merge is in progress".into() }),
            MrState::Opened => self.explain(&batch, iid, delivery).await,
            MrState::Merged | MrState::Closed => Ok(Performed::Done),
        }
    }

    pub(super) async fn withdraw(&self, batch: Batch, delivery: &Delivery) -> Effected {
        let project = project_of(&batch);
        let named = delivery.payload.get("mr_iid").and_then(serde_json::Value::as_u64);
        let found = self.forge.observe(&project, &batch.branch(), named.or(batch.mr_iid)).await?;
        let Some(facts) = found else { return Ok(Performed::Done) };
        let is_wanted = batch.may_proceed() && batch.mr_iid == Some(facts.iid);
        if is_wanted || facts.source_branch != batch.branch() {
            return Ok(Performed::Done);
        }
        let left = if facts.state == MrState::Opened { self.forge.withdraw(&project, facts.iid).await? } else { facts };
        let word = self.forge.words().merge_request;
        match left.state {
            MrState::Closed if left.closed_by_us && batch.mr_iid == Some(left.iid) => self.explain(&batch, left.iid, delivery).await,
            MrState::Merged | MrState::Closed => Ok(Performed::Done),
            MrState::Opened => Ok(Performed::Later {
                delay_s: None,
                why: format!("the forge did not close the {word}; check that the user of Muster's token may close it"),
            }),
            MrState::Locked | MrState::Unknown => {
                Ok(Performed::Later { delay_s: None, why: format!("a merge may be in progress, so the state of the {word} is not final") })
            }
        }
    }
}
