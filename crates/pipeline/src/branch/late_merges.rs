//! Finds the FAILED batches that the target branch has. A forge can call a merge request closed and merge it too, and then sends no event.

use model::state::BatchStatus;
use shared::read::settle::batch::{self, Batch};
use shared::read::sweep::branches;

use super::Moved;
use super::read::may_last;
use super::rewrites::MERGES_MAX;
use crate::forge::Containment;
use crate::relay::{EffectError, Relay, project_of};
use crate::settlement::{carried, merge_request_of, reconcile};

/// Corrects the FAILED batches that the new commits bring.
pub(super) async fn correct(relay: &Relay, moved: &Moved<'_>) -> Result<(), EffectError> {
    let brought = moved.batches.values().copied().collect();
    for (id, status) in branches::statuses(&relay.store, &brought).await? {
        if status == BatchStatus::Failed
            && let Some(batch) = batch::find(&relay.store, id).await?
            && branches::merges(&relay.store, &batch.partition, MERGES_MAX).await?.iter().all(|(merged, _)| *merged != id)
        {
            match look_for(relay, &batch).await {
                Ok(_) => {}
                // An error that may never end must not stop the reader. The deletion of the batch's branch asks again.
                Err(EffectError::Forge(error)) if may_last(&error) => tracing::warn!(event = "forge_unreachable", batch = %id, %error),
                Err(error) => return Err(error),
            }
        }
    }
    Ok(())
}

/// Asks Git about a FAILED batch. Its members become MERGED if the target branch has it as Muster has committed it.
///
/// # Errors
/// If the database or the forge does not answer.
pub async fn look_for(relay: &Relay, batch: &Batch) -> Result<Containment, EffectError> {
    let facts = merge_request_of(&*relay.forge, batch).await?;
    let Some(carried) = carried(&relay.store, batch, facts.as_ref()).await? else { return Ok(Containment::No) };

    let found = relay.forge.target_contains(&project_of(batch), &carried).await?;
    if let Containment::Yes { commit } = &found {
        reconcile(&relay.store, batch, commit.clone()).await?;
    }
    Ok(found)
}
