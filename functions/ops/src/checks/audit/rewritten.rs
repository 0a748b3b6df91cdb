//! Merged batches that a rewrite of the target branch has removed or changed. `resume` accepts them.

use std::time::Instant;

use model::ids::{BatchId, PartitionKey};
use pipeline::branch::rewrites::record;
use pipeline::forge::Containment;
use pipeline::relay::{Relay, project_of};
use pipeline::settlement::{carried, merge_request_of};
use shared::StoreError;
use shared::read::admit::rewritten::{ACCEPTED, unaccepted};
use shared::read::settle::batch;
use shared::transactions::command::Command;

use super::FORGE_LIMIT;

/// Accepts the reported batches of the partition, and returns them. So no operator accepts a rewrite that Muster has not shown.
pub(crate) async fn accept(relay: &Relay, resume: &Command, partition: &PartitionKey) -> Result<Vec<BatchId>, StoreError> {
    let relay = relay.until(Instant::now() + FORGE_LIMIT);
    let mut accepted = Vec::new();
    for batch in unaccepted(&relay.store, partition).await? {
        if !is_restored(&relay, batch).await? {
            record(&relay.store, ACCEPTED, resume, partition, batch).await?;
            accepted.push(batch);
        }
    }
    Ok(accepted)
}

/// Whether a person has put the batch back on the branch. Audits then continue to check it. Without an answer, the report counts.
pub(crate) async fn is_restored(relay: &Relay, id: BatchId) -> Result<bool, StoreError> {
    let Some(batch) = batch::find(&relay.store, id).await? else { return Ok(false) };
    let Ok(facts) = merge_request_of(&*relay.forge, &batch).await else { return Ok(false) };
    let Some(carried) = carried(&relay.store, &batch, facts.as_ref()).await? else { return Ok(false) };
    Ok(matches!(relay.forge.target_contains(&project_of(&batch), &carried).await, Ok(Containment::Yes { .. })))
}
