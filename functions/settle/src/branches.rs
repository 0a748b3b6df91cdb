//! Reads a target branch after a push, or after the admission of a change.

use std::time::Instant;

use model::ids::PartitionKey;
use pipeline::branch::{follow, followed, tell_unread};
use pipeline::forge::ProjectRef;
use pipeline::relay::{EffectError, Relay};
use pipeline::rules_file::{self, Refreshed};
use pipeline::settlement::start::outdated;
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
    let mut is_done = read_with_rules(relay, project).await?;
    // The forge's auto-merge does not wait for the next sweep.
    for batch in outdated(relay, project).await? {
        is_done &= crate::settle_one(relay, batch, stop_at).await;
    }
    Ok(is_done)
}

async fn read_with_rules(relay: &Relay, project: &ProjectRef) -> Result<bool, EffectError> {
    for _ in 0..ATTEMPTS {
        let files = rules_files(&relay.store).await?;
        let head = follow(relay, project).await?;
        let refreshed = rules_file::refresh(&relay.store, project.at(&*relay.forge, &head), &files).await?;
        if !refreshed.iter().any(|one| matches!(one, Refreshed::ReadIsOld)) {
            return Ok(true);
        }
    }
    Ok(false)
}
