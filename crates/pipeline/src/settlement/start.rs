//! Compares an open batch with the commits that its target branch has got since the batch's start commit.

use model::decide::fit::{self, has_same_files};
use model::decide::render::Members;
use model::decide::settlement::Start;
use model::ids::BatchId;
use shared::BoxFuture;
use shared::read::settle::batch::{self, Batch};
use shared::read::settle::corrections;
use shared::transactions::settle::note_look::{Found, NoteLook};

use crate::branch;
use crate::contents::{base, base_ids};
use crate::forge::trailer::carries;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};
use crate::history::History;
use crate::relay::{EffectError, Relay, project_of};

/// For an hour after the reader of the branch has skipped commits, a comparison goes on without a list of commits that fails.
const GAP_US: i64 = 3_600_000_000;

/// Compares the batch with the present head. One call, if it was compared with that head before.
pub(crate) fn compare<'a>(relay: &'a Relay, batch: &'a Batch) -> BoxFuture<'a, Result<Start, EffectError>> {
    Box::pin(async move {
        let head = relay.forge.target_head(&project_of(batch)).await?;
        compare_with(relay, batch, &head).await
    })
}

/// The open batches of a branch that must not be merged into its present head, or that could not be compared with it.
///
/// # Errors
/// If the database does not answer.
pub fn outdated<'a>(relay: &'a Relay, project: &'a ProjectRef) -> BoxFuture<'a, Result<Vec<BatchId>, EffectError>> {
    Box::pin(async move {
        let mut outdated = Vec::new();
        for partition in branch::partitions_of(&relay.store, project).await? {
            let Some(active) = corrections::active(&relay.store, &partition.key).await? else { continue };
            let Some(batch) = batch::find(&relay.store, active.id).await? else { continue };
            let is_open = batch.may_proceed() && batch.mr_iid.is_some() && !batch.state().is_merge_uncertain();
            if is_open && !matches!(compare(relay, &batch).await, Ok(Start::Fits)) {
                outdated.push(batch.id);
            }
        }
        Ok(outdated)
    })
}

async fn compare_with(relay: &Relay, batch: &Batch, head: &str) -> Result<Start, EffectError> {
    let Some(start) = batch.start_sha.as_deref() else { return Ok(Start::Fits) };
    let mut compared = batch.fits_sha.as_deref().unwrap_or(start);
    if head == compared {
        return Ok(Start::Fits);
    }
    let forge = &*relay.forge;
    let project = project_of(batch);
    if !forge.is_on_target(&project, start).await? {
        return Ok(Start::Removed);
    }
    if compared != start && !forge.is_on_target(&project, compared).await? {
        compared = start;
    }
    let mut members = batch::contents(&relay.store, batch.id).await?;
    let mut history = History::new(relay, &project, head, &members, Vec::new());
    let position = branch::position(&relay.store, &project).await?;
    let has_gap = position.skipped_at >= Some(position.now.plus_us(-GAP_US));
    history.has_gap = has_gap;
    let commits = history.list(compared).await?;
    // A replica of the forge can answer with an old head.
    if commits.is_empty() && head != compared && !has_gap {
        return Err(ForgeError::Busy { detail: format!("it gave the old head {head}") }.into());
    }
    // The batch was merged or cherry-picked. The settlement finds that, because it asks Git before it gives a batch up.
    if commits.values().any(|commit| carries(&commit.message, &batch.token.hex())) {
        return Ok(Start::Outdated);
    }
    // A value needs two commits to go away and come back.
    if commits.len() > 1 {
        history.read_recorded().await?;
        if has_changed_value(&mut history, compared, &members).await? {
            return Ok(Start::Outdated);
        }
    }
    let places = batch.layout.places();
    let at = |commit| project.at(forge, commit);
    if !has_same_files(&base_ids(at(compared), &places, &members).await?, &base_ids(at(head), &places, &members).await?) {
        crate::rollback::prepare_again(relay, &batch.partition, &project, &mut members).await?;
        let found = fit::compare(&places, &members, &base(at(start), &places, &members).await?, &base(at(head), &places, &members).await?);
        if found != Start::Fits {
            return Ok(found);
        }
    }
    let found = Found::Fit { start_sha: start.to_owned(), target_sha: head.to_owned() };
    let _ = relay.store.run(&NoteLook { batch: batch.id, found }).await?;
    Ok(Start::Fits)
}

async fn has_changed_value(history: &mut History<'_>, since: &str, members: &Members) -> ForgeResult<bool> {
    for (_, change) in members {
        if !change.sets_values() {
            continue;
        }
        for path in change.writes().paths() {
            if history.changer(since, path, change).await?.is_some() {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
