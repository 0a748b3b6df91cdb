//! Removes a batch's branch after the end of that batch.

use model::decide::settle::settlement::OnTarget;
use model::state::BatchStatus;
use shared::read::settle::batch::Batch;

use super::{Effected, Performed, Relay, project_of};
use crate::branch::late_merges;
use crate::settlement::{Asker, pause};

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
        self.forge.delete_branch(&project_of(&batch), &batch.branch()).await?;
        Ok(Performed::Done)
    }
}
