//! Removes a batch's branch after the end of that batch.

use model::state::BatchStatus;
use shared::read::settle::batch::Batch;

use super::{EffectError, Effected, Performed, Relay, project_of};
use crate::forge::Containment;
use crate::settlement::{carried, merge_request_of, pause, reconcile};

impl Relay {
    pub(super) async fn delete_branch(&self, batch: Batch) -> Effected {
        if batch.status.is_active() {
            return Ok(Performed::GiveUp { why: "the batch is active, so its branch is kept".into() });
        }
        if batch.status == BatchStatus::Failed {
            self.look_for_late_merge(&batch).await?;
        }
        self.forge.delete_branch(&project_of(&batch), &batch.branch()).await?;
        Ok(Performed::Done)
    }

    /// Asks Git once more about a failed batch.
    async fn look_for_late_merge(&self, batch: &Batch) -> Result<(), EffectError> {
        let project = project_of(batch);
        let facts = merge_request_of(&*self.forge, batch).await?;
        let Some(carried) = carried(&self.store, batch, facts.as_ref()).await? else { return Ok(()) };

        match self.forge.target_contains(&project, &carried).await? {
            Containment::Yes { commit } => reconcile(&self.store, batch, commit).await?,
            Containment::OtherContent { .. } => pause(&self.store, batch).await?,
            Containment::No => {}
        }
        Ok(())
    }
}
