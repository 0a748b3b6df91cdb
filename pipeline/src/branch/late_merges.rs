//! Finds the FAILED batches that the target branch has. A forge can call a merge request closed and merge it too, and then sends no event.

use model::decide::settle::settlement::OnTarget;
use model::state::BatchStatus;
use shared::read::settle::batch::{self, Batch};
use shared::read::sweep::branches;

use super::Moved;
use super::read::may_last;
use super::rewrites::MERGES_MAX;
use crate::relay::{EffectError, Relay};
use crate::settlement::{Asker, Landed, landed, merge_request_of, moved_files, reconcile};

/// Corrects the FAILED batches that the new commits bring.
pub(super) async fn correct(relay: &Relay, moved: &Moved<'_>) -> Result<(), EffectError> {
    let brought = moved.batches.values().copied().collect();
    for (id, status) in branches::statuses(&relay.store, &brought).await? {
        if status == BatchStatus::Failed
            && let Some(batch) = batch::find(&relay.store, id).await?
            && branches::merges(&relay.store, &batch.partition, MERGES_MAX).await?.iter().all(|(merged, _)| *merged != id)
        {
            match look_for(relay, &batch, Asker::Reader).await {
                Ok(_) => {}
                // An error that may never end must not stop the reader. The deletion of the batch's branch asks again.
                Err(EffectError::Forge(error)) if may_last(&error) => tracing::warn!(event = "forge_unreachable", batch = %id, %error),
                Err(error) => return Err(error),
            }
        }
    }
    Ok(())
}

/// Asks Git about a FAILED batch. A member becomes MERGED if the target branch has its change as Muster has committed it.
///
/// # Errors
/// If the database or the forge does not answer.
pub async fn look_for(relay: &Relay, batch: &Batch, asker: Asker) -> Result<Landed, EffectError> {
    let facts = merge_request_of(&*relay.forge, batch).await?;
    let found = Box::pin(landed(relay, batch, facts.as_ref(), asker)).await?;
    if let (BatchStatus::Failed, OnTarget::Yes, Some(commit)) = (batch.status, found.on_target, &found.commit) {
        reconcile(&relay.store, batch, commit.clone(), &found.missing).await?;
        moved_files::carry(relay, batch, found.moves.clone()).await?;
    }
    Ok(found)
}
