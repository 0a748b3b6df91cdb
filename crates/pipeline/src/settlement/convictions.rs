//! Detects a broken pipeline: it fails each request that is tried alone. The partition is paused, and the convicted grants and revokes
//! wait again. A convicted change stays FAILED, because its job has reported the failure.

use model::ids::Principal;
use model::state::Action;
use shared::StoreError;
use shared::read::settle::batch::Batch;
use shared::read::settle::convictions::in_a_row;
use shared::store::Store;
use shared::transactions::settle::recover::{Recover, RecoverTo};

use super::{once_for, pause_rounds};
use crate::forge::MrFacts;

/// Consecutive convictions before this batch.
pub(super) async fn before(store: &Store, batch: &Batch) -> Result<u64, StoreError> {
    // If a runner died after it had paused the partition, this runner continues with the requests that do not wait again yet.
    if once_for(batch, "hold", "").is_recorded(store).await? {
        return Ok(batch.convictions);
    }
    Ok(in_a_row(store, batch).await?.len() as u64)
}

pub(super) async fn hold(store: &Store, batch: &Batch, facts: Option<&MrFacts>) -> Result<(), StoreError> {
    let url = facts.and_then(|facts| facts.pipeline_url.as_deref()).unwrap_or("of an unknown address");
    let reason = format!(
        "the pipeline failed for {} single requests in a row, and passed for none: {url}. Repair it, then resume; the requests wait again, but failed deploy jobs must run again",
        batch.convictions
    );
    let command = once_for(batch, "hold", &reason);
    if !command.is_recorded(store).await? {
        tracing::error!(event = "alarm", alarm = "pipeline_fails_everybody", batch = %batch.id, partition = %batch.partition, url);
        pause_rounds(store, batch, command).await?;
    }
    for (operation, version, action) in in_a_row(store, batch).await? {
        if action == Action::Change {
            continue;
        }
        let transaction = Recover { operation: operation.clone(), version, to: RecoverTo::Waiting, actor: Principal::muster() };
        let outcome = store.run(&transaction).await?;
        tracing::info!(event = "conviction_taken_back", %operation, ?outcome);
    }
    Ok(())
}
