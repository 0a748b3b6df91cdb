//! Removes a batch's branch after the end of that batch, unless somebody else has pushed to it.

use model::decide::settle::settlement::OnTarget;
use model::state::BatchStatus;
use shared::read::settle::batch::Batch;

use super::{EffectError, Effected, Performed, Relay, project_of};
use crate::branch::late_merges;
use crate::forge::trailer::carries;
use crate::forge::{ForgeError, ProjectRef};
use crate::settlement::{Asker, is_as_rendered, pause};

impl Relay {
    pub(super) async fn delete_branch(&self, batch: Batch) -> Effected {
        if batch.status.is_active() {
            return Ok(Performed::GiveUp { why: "the batch is active, so its branch is kept".into() });
        }
        if batch.status == BatchStatus::Failed
            && late_merges::look_for(self, &batch, Asker::Other).await?.on_target == OnTarget::OtherContent
        {
            pause(&self.store, &batch).await?;
        }

        let project = project_of(&batch);
        if let Some(head) = self.forge.branch_head(&project, &batch.branch()).await?
            && !self.is_known_head(&batch, &project, &head).await?
        {
            tracing::warn!(event = "branch_kept", batch = %batch.id, head);
            return Ok(Performed::Done);
        }
        self.forge.delete_branch(&project, &batch.branch()).await?;
        Ok(Performed::Done)
    }

    /// Whether nobody's work is lost with this head.
    async fn is_known_head(&self, batch: &Batch, project: &ProjectRef, head: &str) -> Result<bool, EffectError> {
        if batch.head_sha.as_deref() == Some(head) || self.forge.is_on_target(project, head).await? {
            return Ok(true);
        }

        // A runner can make the commit without storing its id, or make it a second time.
        let commits = self.forge.ancestors(project, head).await?;
        let Some(commit) = commits.iter().find(|commit| commit.id == head && carries(&commit.message, &batch.token.hex())) else {
            return Ok(false);
        };

        // A commit that a person has amended also has the trailer.
        match Box::pin(is_as_rendered(self, batch, commit)).await {
            Err(EffectError::Forge(ForgeError::NotFound { .. })) => Ok(false),
            is_same => is_same,
        }
    }
}
