//! Puts a newer value in the place of an older one, in a batch that waits for its first approval.

use model::decide::values::order::replacing;
use shared::StoreError;
use shared::read::marks;
use shared::read::operate::waits::situation;
use shared::read::settle::batch::{self, Batch};
use shared::read::settle::corrections;
use shared::store::Store;
use shared::transactions::admit::ReplaceWaiting;

/// A merge request that has replaced another one stays open for this time. So a steady stream of builds leaves time for a review.
pub const REVIEW_S: i64 = 15 * 60;

/// Whether a waiting change replaces a member, and a round would take it now.
pub(crate) async fn are_due(store: &Store, batch: &Batch) -> Result<bool, StoreError> {
    if replacing::members(&marks::of_batch(store, batch.id).await?).is_empty() {
        return Ok(false);
    }
    if corrections::seconds_since_replacement(store, batch).await?.is_some_and(|seconds| seconds < REVIEW_S) {
        return Ok(false);
    }
    let situation = situation(store, batch.partition.as_str(), None).await?;
    Ok(situation.pause().is_none() && situation.frozen.is_none())
}

/// Closes the replaced members of a batch that has just failed. If this is lost, they go into the next batch. The newer values
/// then land after them, or replace them after [`REVIEW_S`].
pub(super) async fn replace(store: &Store, batch: &Batch) -> Result<(), StoreError> {
    let members = batch::kept_contents(store, batch.id).await?;
    let operations = members.into_iter().map(|(operation, _)| operation).collect();
    store.run(&ReplaceWaiting { operations }).await.map(drop)
}
