//! Merged batches that a rewrite of the target branch has removed or changed. An audit records each one, and `resume` accepts them.

use std::time::Instant;

use pipeline::forge::Containment;
use pipeline::relay::{Relay, project_of};
use pipeline::settlement::carried;
use serde_json::{Value, json};
use shared::StoreError;
use shared::ids::{BatchId, PartitionKey, Principal};
use shared::read::batch;
use shared::read::rewritten::{ACCEPTED, FOUND, unaccepted};
use shared::store::Store;
use shared::transactions::command::{Change, Command, Concerns};
use shared::transactions::record_command::RecordCommand;

use super::FORGE_LIMIT;

/// The token is the batch's id, so each action has at most one record for a batch.
fn about(batch: BatchId, action: &'static str, order: &Command) -> Command {
    Command { action, token: u128::from(batch.0).to_be_bytes(), ..order.clone() }
}

async fn record(store: &Store, action: &'static str, order: &Command, partition: &PartitionKey, batch: BatchId) -> Result<(), StoreError> {
    let concerns = Concerns { partition: Some(partition.clone()), batch: Some(batch), ..Concerns::default() };
    let change = Change { before: Value::Null, after: json!({ "on_target": false }) };
    store.run(&RecordCommand { command: about(batch, action, order), concerns, change }).await.map(drop)
}

pub(super) async fn report(store: &Store, audit: &Command, partition: &PartitionKey, batch: BatchId) -> Result<(), StoreError> {
    record(store, FOUND, audit, partition, batch).await
}

pub(super) async fn is_accepted(store: &Store, batch: BatchId) -> Result<bool, StoreError> {
    about(batch, ACCEPTED, &Command { dry_run: true, ..Command::new(ACCEPTED, Principal::muster(), "") }).is_recorded(store).await
}

/// Accepts the reported batches of the partition, and returns them. So no operator accepts a rewrite that no audit has shown.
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
async fn is_restored(relay: &Relay, id: BatchId) -> Result<bool, StoreError> {
    let Some(batch) = batch::find(&relay.store, id).await? else { return Ok(false) };
    let Some(carried) = carried(&relay.store, &batch, None).await? else { return Ok(false) };
    Ok(matches!(relay.forge.target_contains(&project_of(&batch), &carried).await, Ok(Containment::Yes { .. })))
}
