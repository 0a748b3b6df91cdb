//! Finds the holds that a batch has not been checked against, because they began after it.

use std::collections::BTreeSet;

use model::decide::values::order::Mark;
use model::ids::{BatchId, PartitionKey};
use shared::StoreError;
use shared::read::marks;
use shared::read::settle::batch;
use shared::read::values::Branches;

use crate::relay::Relay;
use crate::service_layouts::ServiceLayouts;

impl Relay {
    /// Whether a member edits a file of an environment that has got a hold since the batch was made. That hold can be of any partition
    /// of the branch. The next batch checks the member against it.
    pub(in crate::relay) async fn meets_new_hold(
        &self,
        partition: &PartitionKey,
        batch: BatchId,
        members: &[&Mark],
    ) -> Result<bool, StoreError> {
        // A newer hold does not reject an older one.
        let edited: BTreeSet<&str> = members.iter().filter(|member| !member.holds).map(|member| member.path.as_str()).collect();
        if edited.is_empty() {
            return Ok(false);
        }
        let mut holds = marks::holds(&self.store).await?;
        if holds.is_empty() {
            return Ok(false);
        }

        let Some(batch) = batch::find(&self.store, batch).await? else { return Ok(false) };
        let branches = Branches::read(&self.store).await?;
        holds.retain(|hold| hold.created_at > batch.created_at && branches.of(&hold.partition_key) == branches.of(partition));
        if holds.is_empty() {
            return Ok(false);
        }

        let layouts = ServiceLayouts::read(&self.store).await?;
        let Some(layout) = layouts.stored(partition.as_str()) else { return Ok(false) };
        let held = layout.readers_with_patches(&self.store, &holds.iter().map(|hold| hold.path.as_str()).collect()).await?;
        Ok(held.is_some_and(|held| edited.iter().any(|path| held.paths.contains(*path))))
    }
}
