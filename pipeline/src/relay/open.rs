//! Opens the merge request of a batch: render, commit, open, record.
//!
//! Each step is a pure function of stored data, or idempotent on the forge: a retry from the start finds the results
//! of the attempt before it. A step that cannot go on returns a [`Stop`], and `stop.rs` acts on it.

mod start;
mod stop;

use std::collections::BTreeSet;

use model::decide::claim::render::{Rendered, RenderedFile};
use model::decide::claim::words::words;
use model::ids::ClaimToken;
use shared::read::settle::batch::{self, Batch};
use shared::transactions::deliveries::{Delivery, LeaseToken};
use shared::transactions::settle::record_merge_request::{RecordMergeRequest, RecordMergeRequestOutcome};

use super::description::{Values, description};
use super::{CommitText, Effected, Performed, Relay, project_of};
use crate::forge::trailer::TRAILER;
use crate::forge::{CommitAnswer, CommitPlan, FileAction, MergeRequestPlan};
use crate::inherited_values::published_values;
use crate::service_layouts::ServiceLayouts;
use start::Start;
use stop::Stop;

/// A forge can also answer a wrong name with a server error. So the last of these attempts goes on without that label or reviewer. They
/// are counted in cycles, because an outage may have used the first ones.
const ATTEMPTS_FOR_REVIEWERS: u32 = 4;

/// The trailer by which a commit on the target branch is found as that of a batch.
pub fn trailer(token: ClaimToken) -> String {
    format!("{TRAILER}: {}", token.hex())
}

impl Relay {
    pub(super) async fn open(&self, mut batch: Batch, delivery: &Delivery, token: LeaseToken) -> Effected {
        if !batch.may_proceed() {
            return Ok(Performed::Done);
        }
        match self.try_to_open(&mut batch, delivery, token).await {
            Ok(()) => Ok(Performed::Recorded),
            Err(stop) => Box::pin(self.act_on(stop, &batch, delivery.attempts)).await,
        }
    }

    async fn try_to_open(&self, batch: &mut Batch, delivery: &Delivery, token: LeaseToken) -> Result<(), Stop> {
        let Start { sha, members, base, rendered } = self.render(batch, delivery.attempts).await?;
        Box::pin(crate::apply::expect(self, batch, &members, &base, &rendered)).await?;
        let Rendered { files, expelled, .. } = rendered;
        if files.is_empty() {
            let has_other_names = members.iter().any(|(_, change)| !change.other_names().is_empty());
            return Err(Stop::AlreadyApplied { expelled, has_other_names });
        }

        let CommitText { title: commit_title, message, requested, effective, secrets } =
            CommitText::of(&self.store, batch, &members, &base, &files).await?;
        let changes = words(&files, &secrets);

        let actions = files.into_iter().map(action).collect();
        let commit = CommitPlan { branch: batch.branch(), start_sha: sha, message, token_hex: batch.token.hex(), actions };
        let head_sha = self.make_commit(batch, &commit, members.len()).await?;
        self.check_still_runs(batch).await?;

        let layouts = ServiceLayouts::read(&self.store).await?;
        let services = layouts.of(batch.partition.as_str());
        // Only a layout says which files an environment inherits.
        let layered = members.iter().filter(|(_, change)| services.is_some() && change.sets_values());
        let layered: BTreeSet<&str> = layered.map(|(operation, _)| operation.as_str()).collect();
        let asked = Box::pin(published_values(&self.store, &layered)).await?;
        let values = Values::new(&batch.layout, &base, &secrets, services, &asked);
        let description =
            description(batch, &requested, &members, &effective, values, &changes, self.forge.features().description_bytes_max);
        // A template also decides the title, because a project can check it.
        let title = if batch.message_template.is_some() { commit_title } else { description.title.unwrap_or(commit_title) };

        let plan = MergeRequestPlan {
            branch: batch.branch(),
            head_sha,
            title,
            description: description.text,
            labels: batch.labels.clone(),
            reviewers: reviewers(batch),
            repeats_faults: !delivery.attempts.is_multiple_of(ATTEMPTS_FOR_REVIEWERS),
        };
        self.open_and_record(batch, plan, (delivery.key.clone(), token)).await
    }

    /// Returns the id of the commit.
    async fn make_commit(&self, batch: &Batch, plan: &CommitPlan, members: usize) -> Result<String, Stop> {
        match self.forge.ensure_commit(&project_of(batch), plan).await? {
            CommitAnswer::Committed { head_sha } => Ok(head_sha),
            CommitAnswer::Foreign { head_sha } => Err(Stop::ForeignHead { head_sha }),
            CommitAnswer::TooSlow => {
                Err(Stop::CommitTooSlow { members, files: plan.actions.len(), bytes: plan.actions.iter().map(size).sum() })
            }
            CommitAnswer::Unlisted => Err(Stop::BranchUnlisted),
            CommitAnswer::TargetMoved => {
                Err(Stop::TargetMoved { how: format!("the head of {} is not {} any more", batch.target_branch, plan.start_sha) })
            }
            CommitAnswer::Refused { reason } => Err(Stop::CommitRefused { reason }),
        }
    }

    /// A runner that was frozen since it read the batch must not open a merge request for a settled one.
    async fn check_still_runs(&self, batch: &Batch) -> Result<(), Stop> {
        match batch::find(&self.store, batch.id).await? {
            Some(now) if now.may_proceed() => Ok(()),
            Some(now) if !now.status.is_active() => Err(Stop::SettledMeanwhile(Box::new(now))),
            _ => Err(Stop::NoLongerWanted),
        }
    }

    async fn open_and_record(&self, batch: &Batch, plan: MergeRequestPlan, delivery: (String, LeaseToken)) -> Result<(), Stop> {
        let opened = self.forge.ensure_merge_request(&project_of(batch), &plan).await?;

        let record = RecordMergeRequest { batch: batch.id, iid: opened.iid, url: opened.url, head_sha: plan.head_sha, delivery };
        match self.store.run(&record).await? {
            RecordMergeRequestOutcome::Recorded | RecordMergeRequestOutcome::AlreadyRecorded => Ok(()),
            RecordMergeRequestOutcome::Preempted => Err(Stop::OpenedTooLate { iid: record.iid }),
            RecordMergeRequestOutcome::UnknownBatch => Err(Stop::UnknownBatch),
        }
    }
}

/// The partition's reviewers, and those who have objected to an earlier batch of a member.
fn reviewers(batch: &Batch) -> Vec<String> {
    let objectors = batch.earlier_objectors.iter().filter(|name| !batch.reviewers.contains(name));
    batch.reviewers.iter().chain(objectors).cloned().collect()
}

fn action(file: RenderedFile) -> FileAction {
    match (file.content, file.exists) {
        (Some(content), false) => FileAction::Create { path: file.path, content },
        (Some(content), true) => FileAction::Update { path: file.path, content },
        (None, _) => FileAction::Delete { path: file.path },
    }
}

fn size(action: &FileAction) -> usize {
    match action {
        FileAction::Create { content, .. } | FileAction::Update { content, .. } => content.len(),
        FileAction::Delete { .. } => 0,
    }
}
