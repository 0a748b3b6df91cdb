//! Reads what forge and Git say about a batch, in the terms of the decision. Changes nothing.

use model::batch_step::BatchStep;
use model::decide::claim::render::{Members, expected_blobs};
use model::decide::settle::landed::Judged;
use model::decide::settle::settlement::{MergeRequestState, OnTarget, Pipeline, Stuck};
use shared::BoxFuture;
use shared::StoreError;
use shared::read::settle::batch::{self, Batch};
use shared::store::Store;
use shared::transactions::settle::record_render::Expelled;

use super::moved_files::{self, Checked, Moves};
use super::objections;
use crate::forge::{Carried, Containment, Forge, ForgeError, Mergeability, MrFacts, MrState, PipelineState};
use crate::relay::{EffectError, Relay, project_of};

/// After this time in the step `ConflictSuspected`, it is a conflict.
/// Gitea's check took up to 6 s on a busy server. A reminder comes after 25 s.
const CONFLICT_CERTAIN_S: i64 = 20;

/// The merge request as the decision reads it, with the facts behind it.
pub(super) struct Observed {
    pub merge_request: MergeRequestState,
    pub facts: Option<MrFacts>,
}

impl Observed {
    pub fn target_head(&self) -> Option<&str> {
        self.facts.as_ref()?.target_head.as_deref()
    }

    /// Whether the pipeline has passed this merged batch. A person can merge it while its pipeline fails or hangs. Muster merges only
    /// after a pass, but the checks can then run again for the same commit on the target branch.
    pub fn has_passed(&self, forge: &dyn Forge, batch: &Batch) -> bool {
        match self.facts.as_ref().map(|facts| facts.pipeline) {
            // Such a forge merges by itself if the project has no pipelines.
            Some(PipelineState::Absent) if forge.has_auto_merge() => true,
            Some(PipelineState::Absent | PipelineState::Underway) => batch.merge_attempt_age_s.is_some(),
            Some(pipeline) => !pipeline.has_ended_badly(),
            None => true,
        }
    }

    /// Whether the merge request needs an approval, and no reviewer has given one.
    pub fn has_no_approval(&self) -> bool {
        let is_unapproved = |facts: &MrFacts| facts.approvals.as_ref().is_none_or(|approvals| approvals.given == 0);
        self.facts.as_ref().is_some_and(|facts| facts.mergeability.lacks_approval() && is_unapproved(facts))
    }

    /// Whether this look is the first that orders a merge by Muster. That merge checks the start commit itself, directly before its call.
    /// If it refuses, the next look finds the batch in another step, and asks.
    pub fn orders_first_merge(&self, forge: &dyn Forge, batch: &Batch) -> bool {
        let is_ready = |facts: &MrFacts| facts.pipeline == PipelineState::Passed && facts.mergeability == Mergeability::Ready;
        let is_first = matches!(batch.step, BatchStep::MergeRequestOpened | BatchStep::PipelineAbsent | BatchStep::PipelineUnderway);
        !forge.has_auto_merge() && is_first && self.facts.as_ref().is_some_and(is_ready)
    }
}

pub(super) async fn observe(forge: &dyn Forge, batch: &Batch) -> Observed {
    match objections::observe(forge, batch).await {
        Ok(facts) => Observed { merge_request: facts.as_ref().map_or(MergeRequestState::None, |facts| state_of(batch, facts)), facts },
        Err(error) => {
            report(&error, batch);
            Observed { merge_request: MergeRequestState::Unreachable, facts: None }
        }
    }
}

pub(super) fn report(error: &ForgeError, batch: &Batch) {
    if error.is_transient() {
        tracing::warn!(event = "forge_unreachable", batch = %batch.id, %error);
    } else {
        tracing::error!(event = "alarm", alarm = "forge_refused", batch = %batch.id, %error);
    }
}

fn state_of(batch: &Batch, facts: &MrFacts) -> MergeRequestState {
    match facts.state {
        MrState::Opened => MergeRequestState::Opened {
            foreign_head: matches!((&batch.head_sha, &facts.head_sha), (Some(recorded), Some(head)) if recorded != head),
            pipeline: match facts.pipeline {
                PipelineState::Failed => Pipeline::Failed,
                PipelineState::FailedOnTrain => Pipeline::FailedOnTrain,
                // A merge train cancels its pipeline when Muster takes a merge request off it for an objection.
                PipelineState::Canceled if facts.mergeability.is_objection() => Pipeline::Open,
                PipelineState::Canceled => Pipeline::Canceled,
                PipelineState::Skipped => Pipeline::Skipped,
                PipelineState::Absent | PipelineState::Underway => Pipeline::Underway,
                PipelineState::Passed | PipelineState::Manual => Pipeline::Open,
            },
            stuck: match facts.mergeability {
                _ if facts.target_branch != batch.target_branch => Some(Stuck::OtherTarget),
                Mergeability::Conflict => Some(Stuck::Conflict),
                Mergeability::MaybeConflict if batch.step == BatchStep::ConflictSuspected && batch.step_age_s >= CONFLICT_CERTAIN_S => {
                    Some(Stuck::Conflict)
                }
                // Gitea shows only in its answer to a merge that the branch must be up to date.
                _ if facts.mergeability == Mergeability::NeedsRebase || batch.step == BatchStep::BranchOutdated => {
                    Some(if facts.is_reviewed { Stuck::ReviewedNeedsRebase } else { Stuck::NeedsRebase })
                }
                Mergeability::Blocked => Some(Stuck::Unexplained),
                Mergeability::Held(_) if facts.mergeability.awaited().is_some() => Some(Stuck::Person),
                _ => None,
            },
        },
        MrState::Locked => MergeRequestState::Locked,
        MrState::Merged => MergeRequestState::Merged,
        MrState::Closed if facts.closed_by_us => MergeRequestState::ClosedByUs,
        MrState::Closed if facts.branch_deleted => MergeRequestState::BranchDeleted,
        MrState::Closed => MergeRequestState::ClosedByPerson,
        MrState::Unknown => MergeRequestState::Unreachable,
    }
}

/// What forge and Git say about a batch, for an operator who overrides them.
#[derive(Debug, Clone)]
pub struct Look {
    pub merge_request: MergeRequestState,
    pub on_target: OnTarget,
    /// The commit that brought it to the target branch, with any content.
    pub commit: Option<String>,
    /// The members with a change that is not on the target branch as requested.
    pub missing: Vec<Expelled>,
    pub url: Option<String>,
}

/// Git's answer.
#[derive(Debug, Clone)]
pub struct Landed {
    pub on_target: OnTarget,
    /// As in [`Look`].
    pub commit: Option<String>,
    /// As in [`Look`]: some members, or all if the content differs.
    pub missing: Vec<Expelled>,
    pub moves: Moves,
}

impl Landed {
    fn without_commit(on_target: OnTarget) -> Self {
        Self { on_target, commit: None, missing: Vec::new(), moves: Moves::default() }
    }
}

/// Reads, and changes nothing.
///
/// # Errors
/// Only if the database did not answer.
pub fn look<'a>(relay: &'a Relay, batch: &'a Batch) -> BoxFuture<'a, Result<Look, StoreError>> {
    Box::pin(async move {
        let observed = observe(&*relay.forge, batch).await;
        let Landed { on_target, commit, missing, .. } = ask_target(relay, batch, observed.facts.as_ref()).await?;
        let is_merging = batch.state().is_merge_uncertain() && commit.is_none();
        let merge_request = if is_merging { MergeRequestState::Locked } else { observed.merge_request };
        Ok(Look { merge_request, on_target, commit, missing, url: observed.facts.map(|facts| facts.url) })
    })
}

pub(super) async fn ask_target(relay: &Relay, batch: &Batch, facts: Option<&MrFacts>) -> Result<Landed, StoreError> {
    match landed(relay, batch, facts, Asker::Other).await {
        Ok(landed) => Ok(landed),
        Err(EffectError::Store(error)) => Err(error),
        Err(EffectError::Forge(error)) => {
            report(&error, batch);
            Ok(Landed::without_commit(OnTarget::Unknown))
        }
    }
}

/// Who asks Git about a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asker {
    /// The reader of the branch has not stored its moves yet, and must not start another read.
    Reader,
    Other,
}

pub(crate) async fn landed(relay: &Relay, batch: &Batch, facts: Option<&MrFacts>, asker: Asker) -> Result<Landed, EffectError> {
    // A batch without a start never had a commit.
    let Some(start_sha) = &batch.start_sha else { return Ok(Landed::without_commit(OnTarget::No)) };
    let mut members = members(&relay.store, batch).await?;
    let carried = carried_by(batch, start_sha, facts, &members);
    let project = project_of(batch);
    let prepared = Box::pin(crate::rollback::prepare_comparison(relay, &batch.partition, &project, &mut members)).await?;
    let (commit, is_exact) = match relay.forge.target_contains(&project, &carried).await? {
        Containment::No => return Ok(Landed::without_commit(OnTarget::No)),
        Containment::Yes { commit } => {
            (commit, members.iter().all(|(_, change)| change.all_edits().next().is_none() && change.wish().is_none()))
        }
        Containment::OtherContent { commit, .. } => (commit, false),
    };
    let Checked { missing, moves } = if is_exact {
        Checked::default()
    } else {
        prepared?;
        match asker {
            Asker::Reader => Box::pin(moved_files::check_unmoved(relay, batch, &commit, &members)).await?,
            Asker::Other => moved_files::check(relay, batch, &commit, &members, Judged::AsRendered).await?,
        }
    };
    if !missing.is_empty() {
        // The log does not contain the paths, because they contain names of people.
        tracing::warn!(event = "other_content", batch = %batch.id, commit, members = missing.len());
    }
    // If no member's change is there as rendered, the merge itself is wrong.
    let on_target = if !missing.is_empty() && missing.len() == members.len() { OnTarget::OtherContent } else { OnTarget::Yes };
    Ok(Landed { on_target, commit: Some(commit), missing, moves })
}

/// The state of a batch's changes on the target branch now.
#[derive(Debug, Clone)]
pub struct Held {
    pub head_sha: String,
    /// The members with a change that is not there in any form.
    pub missing: Vec<Expelled>,
}

/// Reads the head of the target branch, and changes nothing.
///
/// # Errors
/// The outer error if the database did not answer, the inner one if the forge did not.
pub async fn held_now(relay: &Relay, batch: &Batch) -> Result<Result<Held, ForgeError>, StoreError> {
    held_at_head(relay, batch, Judged::AsItIs).await
}

pub(super) async fn held_at_head(relay: &Relay, batch: &Batch, judged: Judged) -> Result<Result<Held, ForgeError>, StoreError> {
    let mut members = members(&relay.store, batch).await?;
    let project = project_of(batch);
    let prepared = Box::pin(crate::rollback::prepare_comparison(relay, &batch.partition, &project, &mut members)).await?;
    let held = async {
        prepared?;
        let head_sha = relay.forge.target_head(&project).await?;
        let missing = moved_files::check(relay, batch, &head_sha, &members, judged).await?.missing;
        Ok::<_, EffectError>(Held { head_sha, missing })
    };
    match held.await {
        Ok(held) => Ok(Ok(held)),
        Err(EffectError::Forge(error)) => Ok(Err(error)),
        Err(EffectError::Store(error)) => Err(error),
    }
}

async fn members(store: &Store, batch: &Batch) -> Result<Members, StoreError> {
    if batch.status.is_active() { batch::contents(store, batch.id).await } else { batch::kept_contents(store, batch.id).await }
}

/// The whole files that the batch leaves on the target branch; `None` if it was never rendered.
pub async fn carried(store: &Store, batch: &Batch, facts: Option<&MrFacts>) -> Result<Option<Carried>, StoreError> {
    let Some(start_sha) = &batch.start_sha else { return Ok(None) };
    Ok(Some(carried_by(batch, start_sha, facts, &members(store, batch).await?)))
}

/// The merge request of a batch that has ended. After a squash without our trailer, only it names the commit.
///
/// # Errors
/// If the forge did not answer.
pub async fn merge_request_of(forge: &dyn Forge, batch: &Batch) -> Result<Option<MrFacts>, ForgeError> {
    if batch.mr_iid.is_none() {
        return Ok(None);
    }

    let branch = batch.branch();
    match forge.observe(&project_of(batch), &branch, batch.mr_iid).await {
        Err(ForgeError::NotFound { .. }) => Ok(None),
        // If the partition has another repository now, the number is that of another merge request.
        found => Ok(found?.filter(|facts| facts.source_branch == branch)),
    }
}

/// The commits that the merge request names as its merge, the outermost first.
pub fn landed_as(batch: &Batch, facts: Option<&MrFacts>) -> Vec<String> {
    let named = facts.into_iter().flat_map(|facts| [facts.merge_commit_sha.clone(), facts.squash_commit_sha.clone()]).flatten();
    let mut landed_as: Vec<String> = named.collect();
    // No merge or squash commit: after a fast-forward, our own commit is on the branch.
    if landed_as.is_empty() && facts.is_some_and(|facts| facts.state == MrState::Merged) {
        landed_as.extend(batch.head_sha.clone());
    }
    landed_as
}

fn carried_by(batch: &Batch, start_sha: &str, facts: Option<&MrFacts>, members: &Members) -> Carried {
    let head_sha = batch.head_sha.clone();
    let landed_as = landed_as(batch, facts);
    let blobs = expected_blobs(members.iter().flat_map(|(_, change)| change.all_files()));
    Carried { token_hex: batch.token.hex(), start_sha: start_sha.to_owned(), head_sha, landed_as, blobs }
}
