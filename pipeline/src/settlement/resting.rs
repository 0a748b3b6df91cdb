//! Spares the forge while a merge request waits for people: one call shows whether a full look is needed.

use std::time::{Duration, Instant};

use model::batch_step::BatchStep;
use model::ids::BatchId;
use model::request::blob_id;
use serde_json::json;
use shared::read::settle::batch::{self, Batch};
use shared::transactions::settle::note_look::{Found, NoteLook};
use shared::{BoxFuture, StoreError};

use super::{Progress, newer_values, settle};
use crate::branch;
use crate::relay::{Relay, project_of};

/// Most pipelines have ended after this time.
const RESTS_AFTER_S: i64 = 600;
/// The one call does not show everything, such as a failed check or a changed rule.
const FULL_LOOK_EVERY_S: i64 = 900;

/// As [`settle`], for a caller that has no hint of a change.
///
/// # Errors
/// Only if the database did not answer.
pub fn settle_if_changed(relay: &Relay, id: BatchId, deadline: Instant) -> BoxFuture<'_, Result<Progress, StoreError>> {
    Box::pin(async move {
        let Some(batch) = batch::find(&relay.store, id).await? else { return Ok(Progress::UnknownBatch) };
        // It is read before the look, so a review during the look changes the next digest.
        let Some(digest) = digest_if_resting(relay, &batch).await? else { return settle(relay, id, Duration::ZERO, deadline).await };
        if batch.look_digest.as_ref() == Some(&digest) && batch.look_age_s.is_some_and(|age_s| age_s < FULL_LOOK_EVERY_S) {
            return Ok(Progress::Waiting);
        }
        let progress = settle(relay, id, Duration::ZERO, deadline).await?;
        if progress == Progress::Waiting && Instant::now() < deadline {
            let _ = relay.store.run(&NoteLook { batch: id, found: Found::Digest(digest) }).await?;
        }
        Ok(progress)
    })
}

/// `None`: the batch needs a full look. That look also reports an error of the forge.
async fn digest_if_resting(relay: &Relay, batch: &Batch) -> Result<Option<String>, StoreError> {
    let Some(iid) = batch.mr_iid else { return Ok(None) };
    let waits_for_people = batch.step.waits_for_people();
    if !batch.may_proceed() || !waits_for_people || batch.step_age_s < RESTS_AFTER_S || batch.merge_attempt_age_s.is_some() {
        return Ok(None);
    }
    if batch.step == BatchStep::WaitsForApproval && newer_values::are_due(&relay.store, batch).await? {
        return Ok(None);
    }
    // Only a full look compares the batch with a new head of the target branch.
    if branch::position(&relay.store, &project_of(batch)).await?.head_sha.as_ref() != batch.fits_sha.as_ref().or(batch.start_sha.as_ref()) {
        return Ok(None);
    }
    let Ok(Some(activity)) = relay.forge.activity(&project_of(batch), iid).await else { return Ok(None) };
    Ok(Some(blob_id(&json!([activity, batch.step, batch.target_branch, batch.required_checks]).to_string())))
}
