//! Renders a batch on its start commit. The first attempt chooses that commit, checks the members there, and stores both results.

use deploys::recording;
use model::decide::claim::render::{Expelled, Members, Rendered, render_with_places};
use model::files::BaseFiles;
use places::Places;
use shared::read::partitions::partition;
use shared::read::settle::batch::{self, Batch};
use shared::transactions::settle::record_render::{RecordRender, RecordRenderOutcome};

use super::stop::{SMALL_COMMIT_FILES, Stop};
use crate::branch::{self, Followed};
use crate::contents::base;
use crate::forge::{ForgeError, Symptom};
use crate::relay::{Draft, DraftScope, EffectError, Relay, old_paths, project_of, signature};
use crate::sources::paths_of;

/// After so many attempts, a long search of commits is given up, if an earlier batch of a member has failed too.
const ATTEMPTS_FOR_SEARCH: u32 = 5;

pub(super) struct Start {
    pub sha: String,
    pub members: Members,
    pub base: BaseFiles,
    pub rendered: Rendered,
}

impl Relay {
    /// It also updates the secret patterns of the batch.
    pub(super) async fn render(&self, batch: &mut Batch, attempts: u32) -> Result<Start, Stop> {
        let mut members = batch::contents(&self.store, batch.id).await?;
        let places = batch.layout.places();

        let (sha, base) = if let Some(sha) = batch.start_sha.clone() {
            let project = project_of(batch);
            Box::pin(crate::rollback::prepare_again(self, &batch.partition, &project, &mut members)).await?;
            let files = base(project.at(&*self.forge, &sha), &places, &members).await?;
            (sha, files)
        } else {
            let head = self.choose_start(batch, &places, &members).await?;
            if let Some(now) = partition(&self.store, &batch.partition).await? {
                batch.secrets = now.settings.secrets;
            }
            let draft = self.draft_batch(batch, &places, &head, &mut members, attempts).await?;
            let files = self.record_start(batch, &places, &head, &mut members, draft).await?;
            (head, files)
        };

        // The remaining members were rendered when the start was stored, so later changes of the prefixes do not matter.
        let rendered = render_with_places(&places, &members, &base, &[String::new()], &batch.secrets);
        Ok(Start { sha, members, base, rendered })
    }

    /// The head of the target branch, after the reader has followed the files of the members up to it.
    async fn choose_start(&self, batch: &Batch, places: &Places, members: &Members) -> Result<String, Stop> {
        let head = match branch::follow_members(self, &project_of(batch), places, members).await? {
            Followed::Head(head) => head,
            Followed::Awaited(work) => return Err(Stop::WaitsForReader(work)),
        };
        let work = Box::pin(crate::promotions::follow_sources(self, &project_of(batch), members)).await?;
        if !work.is_empty() {
            return Err(Stop::WaitsForReader(work));
        }

        if let Some(code) = branch::stopping_code(&self.store, &batch.partition).await? {
            return Err(Stop::PartitionStopped { code });
        }
        if batch::has_renamed_member(&self.store, batch.id).await? {
            return Err(Stop::TargetMoved { how: "a commit has moved the file of a request".into() });
        }
        Ok(head)
    }

    async fn draft_batch(&self, batch: &Batch, places: &Places, head: &str, members: &mut Members, attempts: u32) -> Result<Draft, Stop> {
        let project = project_of(batch);
        let scope = DraftScope {
            batch: Some(batch.id),
            partition: &batch.partition,
            project: &project,
            places,
            allowed_prefixes: &batch.allowed_prefixes,
            secrets: &batch.secrets,
            gives_up: batch.state().infra_attempts > 0 && attempts > ATTEMPTS_FOR_SEARCH,
        };
        let claimed = members.len();
        let drafted = Box::pin(self.draft(&scope, head, members)).await;

        if let Err(EffectError::Forge(ForgeError::Unreachable { symptom: Symptom::OutOfTime, .. })) = &drafted {
            let files = paths_of(places, &Vec::from_iter(members.iter().map(|(_, change)| change))).len();
            // The third attempt is the first one that has kept answers. A batch of few files goes on with them.
            if attempts > 2 && members.len() > 1 && files > SMALL_COMMIT_FILES {
                return Err(Stop::CheckTooSlow { files });
            }
        }
        if let Err(EffectError::Forge(ForgeError::Unreachable { .. } | ForgeError::Unexpected { .. })) = &drafted {
            let work = branch::await_failing_files(self, &project, head, places, members).await?;
            if !work.is_empty() {
                return Err(Stop::WaitsForReader(work));
            }
        }
        let draft = drafted?;

        if members.len() < claimed {
            return Err(Stop::TargetMoved { how: "a commit has moved the file of a request to another partition".into() });
        }
        if old_paths::share_a_place(members) {
            return Err(Stop::TargetMoved { how: "two requests set one key of a moved file, so they take turns".into() });
        }
        Ok(draft)
    }

    /// Stores the start commit, and removes the members that the draft has rejected. Returns the files at that commit.
    async fn record_start(
        &self,
        batch: &Batch,
        places: &Places,
        head: &str,
        members: &mut Members,
        draft: Draft,
    ) -> Result<BaseFiles, Stop> {
        let Draft { base, rendered, skipping } = draft;
        let values = recording::of_batch(places, members, &base, &rendered, &batch.secrets);
        let values = Box::pin(self.without_repeats(&batch.partition, values)).await?;
        let values = Box::pin(self.with_inner_keys(&batch.partition, places, &rendered, values, &batch.secrets)).await?;

        let Rendered { expelled, idle, learnt, .. } = rendered;
        let transaction =
            RecordRender { batch: batch.id, by: signature("render"), start_sha: head.to_owned(), expelled, idle, learnt, skipping, values };
        match self.store.run(&transaction).await? {
            RecordRenderOutcome::Recorded { .. } => {
                report_expelled_revokes(members, &transaction.expelled);
                members.retain(|(operation, _)| transaction.expelled.iter().all(|gone| gone.operation != *operation));
                Ok(base)
            }
            RecordRenderOutcome::Emptied => {
                report_expelled_revokes(members, &transaction.expelled);
                Err(Stop::Emptied { had_values: members.iter().any(|(_, change)| change.sets_values()) })
            }
            RecordRenderOutcome::Preempted => Err(Stop::RenderedByOther),
            RecordRenderOutcome::UnknownBatch => Err(Stop::NoLongerWanted),
        }
    }
}

/// The access of such a revoke stays, so an operator must know.
fn report_expelled_revokes(members: &Members, expelled: &[Expelled]) {
    for Expelled { operation, code, .. } in expelled {
        let wish = members.iter().find(|(member, _)| member == operation).and_then(|(_, change)| change.wish());
        if wish.is_some_and(|wish| wish.attributes.is_none()) {
            tracing::error!(event = "alarm", alarm = "access_not_revoked", %operation, code);
        }
    }
}
