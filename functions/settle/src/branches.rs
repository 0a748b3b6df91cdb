//! Reads a target branch after a push, or after the admission of a change.

use std::time::Instant;

use model::ids::PartitionKey;
use pipeline::branch::{Occasion, Reader, followed, may_last, tell_unread};
use pipeline::forge::ProjectRef;
use pipeline::relay::{EffectError, Relay};
use pipeline::rules_file::{self, Refreshed};
use pipeline::settlement::start::{open_batches, outdated};
use shared::StoreError;
use shared::read::sweep::rules_files::rules_files;

/// A sweep may confirm the old rules during a read. The read then begins again.
const ATTEMPTS: usize = 3;

/// Returns whether the hint is done.
pub(crate) async fn after_push(relay: &Relay, project_id: u64, branch: &str, stop_at: Instant) -> Result<bool, StoreError> {
    let mut is_done = true;
    for project in followed(&relay.store).await? {
        if project.target_branch == branch && project.id.is_none_or(|id| id == project_id) {
            is_done &= act_on_push(relay, &project, stop_at).await.unwrap_or_else(|error| {
                tell_unread(&project, &error);
                false
            });
        }
    }
    Ok(is_done)
}

/// The hint is done also if the forge does not answer, because a sweep comes sooner than its next delivery.
pub(crate) async fn after_admission(relay: &Relay, partition: &PartitionKey) -> Result<bool, StoreError> {
    relay.note_head(partition).await.map(|()| true)
}

async fn act_on_push(relay: &Relay, project: &ProjectRef, stop_at: Instant) -> Result<bool, EffectError> {
    // The forge's auto-merge does not wait for the next sweep, nor for a reader that fails.
    let read = read_with_rules(relay, project).await;
    if matches!(&read, Err(EffectError::Forge(error)) if may_last(error)) {
        for batch in open_batches(&relay.store, project).await? {
            crate::settle_one(relay, batch.id, stop_at).await;
        }
    }
    let (mut reader, mut is_done) = read?;

    // The settlement of a batch whose comparison does not end needs time to cancel its auto-merge.
    let comparing = relay.with_calls_until(Instant::now() + stop_at.saturating_duration_since(Instant::now()) / 2);
    for batch in outdated(&comparing, project, reader.head()).await? {
        is_done &= crate::settle_one(relay, batch, stop_at).await;
    }

    match reader.catch_up().await {
        // The rows stay, and the sweep goes on with them.
        Ok(()) | Err(EffectError::Forge(_)) => Ok(is_done),
        Err(error) => Err(error),
    }
}

/// Also returns whether the stored rules are those of the head.
async fn read_with_rules<'r>(relay: &'r Relay, project: &'r ProjectRef) -> Result<(Reader<'r>, bool), EffectError> {
    let mut attempts = 0;
    loop {
        let files = rules_files(&relay.store).await?;
        let reader = Reader::at_head(relay, project, Occasion::Other).await?;
        let refreshed = rules_file::refresh(&relay.store, project.at(&*relay.forge, reader.head()), &files).await?;

        attempts += 1;
        let is_stored = !refreshed.iter().any(|one| matches!(one, Refreshed::ReadIsOld));
        if is_stored || attempts == ATTEMPTS {
            return Ok((reader, is_stored));
        }
    }
}
