//! Compares an open batch with the commits that its target branch has got since the batch's start commit.

mod paths;
mod untouched;

use std::collections::BTreeSet;

use model::decide::claim::render::Members;
use model::decide::settle::fit::{self, has_same_files};
use model::decide::settle::settlement::Start;
use model::files::BaseFiles;
use model::ids::BatchId;
use places::Places;
use shared::read::claim::changes::add_names_to_grants;
use shared::read::settle::batch::{self, Batch};
use shared::read::settle::corrections;
use shared::store::Store;
use shared::transactions::settle::note_look::{Found, NoteLook};
use shared::{BoxFuture, StoreError};

use crate::contents::{base, base_ids};
use crate::forge::trailer::carries;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};
use crate::history::History;
use crate::relay::{EffectError, Relay, project_of};
use crate::{branch, promotions};

/// Compares the batch with the present head of its target branch.
///
/// No more is read if the batch was compared with that head before. If not, the open batches of the branch share one comparison.
pub(crate) fn compare<'a>(relay: &'a Relay, batch: &'a Batch, head: &'a str) -> BoxFuture<'a, Result<Start, EffectError>> {
    Box::pin(async move {
        let project = project_of(batch);
        let mut head = head.to_owned();
        if !is_behind(batch, &head) {
            return Ok(Start::Fits);
        }

        let mut others = open_batches(&relay.store, &project).await?;
        others.retain(|other| other.id != batch.id && is_behind(other, &head));
        if !others.is_empty() {
            head = store_commits(relay, &project, head).await?;
        }

        let behind: Vec<&Batch> = std::iter::once(batch).chain(&others).collect();
        if Box::pin(note_untouched(relay, &project, &head, &behind)).await?.contains(&batch.id) {
            return Ok(Start::Fits);
        }
        compare_with(relay, batch, &head).await
    })
}

/// The open batches of a branch that must not be merged into the head that its reader has just stored, or that could not be compared
/// with it.
///
/// # Errors
/// If the database does not answer.
pub fn outdated<'a>(relay: &'a Relay, project: &'a ProjectRef, head: &'a str) -> BoxFuture<'a, Result<Vec<BatchId>, EffectError>> {
    Box::pin(async move {
        let open = open_batches(&relay.store, project).await?;
        let behind: Vec<&Batch> = open.iter().filter(|batch| is_behind(batch, head)).collect();
        if behind.is_empty() {
            return Ok(Vec::new());
        }

        let fitting = Box::pin(note_untouched(relay, project, head, &behind)).await?;
        let mut outdated = Vec::new();
        for batch in behind {
            if !fitting.contains(&batch.id) && !matches!(compare_with(relay, batch, head).await, Ok(Start::Fits)) {
                outdated.push(batch.id);
            }
        }
        Ok(outdated)
    })
}

/// Notes and returns the batches that fit the head at first sight. A promotion also depends on the files of its source.
async fn note_untouched(relay: &Relay, project: &ProjectRef, head: &str, batches: &[&Batch]) -> Result<BTreeSet<BatchId>, EffectError> {
    let mut with_good_sources = Vec::new();
    for &batch in batches {
        // An error concerns only this batch, and its own comparison meets it again.
        if matches!(promotions::is_outdated(relay, project, batch.id).await, Ok(false)) {
            with_good_sources.push(batch);
        }
    }
    untouched::note(relay, project, head, &with_good_sources).await
}

/// The batches of a branch whose merge requests can merge.
///
/// # Errors
/// The database did not answer.
pub async fn open_batches(store: &Store, project: &ProjectRef) -> Result<Vec<Batch>, StoreError> {
    let mut open = Vec::new();
    for partition in branch::partitions_of(store, project).await? {
        let Some(active) = corrections::active(store, &partition.key).await? else { continue };
        let Some(batch) = batch::find(store, active.id).await? else { continue };
        if batch.may_proceed() && batch.mr_iid.is_some() && !batch.state().is_merge_uncertain() {
            open.push(batch);
        }
    }
    Ok(open)
}

/// The newest head that the batch is known to fit. `None`: it has no commit yet.
fn compared_head(batch: &Batch) -> Option<&str> {
    let start = batch.start_sha.as_deref()?;
    Some(batch.fits_sha.as_deref().unwrap_or(start))
}

pub(super) fn is_behind(batch: &Batch, head: &str) -> bool {
    compared_head(batch).is_some_and(|compared| compared != head)
}

/// Lets the reader of the branch store the commits up to the head. Returns that head, or a newer one. No batch waits for a failing reader.
async fn store_commits(relay: &Relay, project: &ProjectRef, head: String) -> Result<String, StoreError> {
    let position = branch::position(&relay.store, project).await?;
    if position.head_sha.as_ref() == Some(&head) || position.failing_since.is_some() {
        return Ok(head);
    }
    match branch::head(relay, project).await {
        Ok(stored) => Ok(stored),
        Err(EffectError::Store(error)) => Err(error),
        Err(error) => {
            branch::tell_unread(project, &error);
            Ok(head)
        }
    }
}

async fn compare_with(relay: &Relay, batch: &Batch, head: &str) -> Result<Start, EffectError> {
    let (Some(start), Some(mut compared)) = (batch.start_sha.as_deref(), compared_head(batch)) else { return Ok(Start::Fits) };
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
    if Box::pin(promotions::is_outdated(relay, &project, batch.id)).await? {
        return Ok(Start::Outdated);
    }
    let mut members = batch::contents(&relay.store, batch.id).await?;
    add_names_to_grants(&relay.store, &mut members).await?;
    let mut history = History::new(relay, &project, head, &members, Vec::new());
    history.gives_up = batch.state().overdue.is_some();
    let Some(commits) = history.list(compared).await? else { return Ok(Start::Outdated) };
    // A replica of the forge can answer with an old head.
    if commits.is_empty() && head != compared {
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
    let is_unedited = has_same_files(&base_ids(at(compared), &places, &members).await?, &base_ids(at(head), &places, &members).await?);
    if !is_unedited {
        crate::rollback::prepare_again(relay, &batch.partition, &project, &mut members).await?;
        let at_start = base(at(start), &places, &members).await?;
        let at_head = base(at(head), &places, &members).await?;
        let found = fit::compare(&places, &members, &at_start, &at_head);
        if found != Start::Fits {
            return Ok(found);
        }
        if has_other_file(&places, &at_start, &at_head) {
            return Ok(Start::Outdated);
        }
    }
    if Box::pin(relay.has_new_doubt(batch, &mut members, is_unedited.then_some(compared), head)).await? {
        return Ok(Start::Outdated);
    }
    let found = Found::Fit { start_sha: start.to_owned(), target_sha: head.to_owned() };
    let _ = relay.store.run(&NoteLook { batch: batch.id, found }).await?;
    Ok(Start::Fits)
}

/// Git merges the lines of a batch into any file that has the path now. After a swap, that is the file of another team or service.
fn has_other_file(places: &Places, start: &BaseFiles, head: &BaseFiles) -> bool {
    start.iter().any(|(path, before)| match (&before.text, head.get(path).and_then(|now| now.text.as_ref())) {
        (Some(Ok(old)), Some(Ok(new))) => old != new && branch::moves::is_other_file(std::slice::from_ref(places), path, old, new),
        _ => false,
    })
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
