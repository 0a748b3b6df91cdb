//! A request for changes outlives its merge request.
//!
//! Muster stores who objects to a batch. Each later batch with one of its requests waits until these reviewers approve it.

use shared::StoreError;
use shared::read::settle::batch::Batch;
use shared::transactions::settle::note_look::{Found, NoteLook};

use super::look::report;
use crate::forge::{Forge, ForgeResult, Hold, Mergeability, MrFacts, MrState, OBJECTION};
use crate::relay::{Relay, project_of};

/// The merge request of a batch. An objection to an earlier batch holds it as its own objection would.
///
/// # Errors
/// If the forge did not answer.
pub async fn observe(forge: &dyn Forge, batch: &Batch) -> ForgeResult<Option<MrFacts>> {
    let Some(mut facts) = forge.observe(&project_of(batch), &batch.branch(), batch.mr_iid).await? else { return Ok(None) };
    if facts.state != MrState::Opened || facts.mergeability.is_objection() {
        return Ok(Some(facts));
    }

    let awaited = match &unconvinced(forge, batch, facts.iid).await?[..] {
        [] => return Ok(Some(facts)),
        [one] => format!("{one} approves it, because {one} has requested changes"),
        several => format!("{} approve it, because they have requested changes", several.join(", ")),
    };
    let awaited = format!("{awaited} in an earlier {} with these requests", forge.words().merge_request);
    facts.mergeability = Mergeability::Held(Hold { word: OBJECTION.to_owned(), awaited: Some(awaited), lacks_approval: false });
    facts.approvals = None;
    facts.has_reviewers = true;
    Ok(Some(facts))
}

/// The reviewers who have objected to an earlier batch, and have not approved this merge request.
pub(crate) async fn unconvinced(forge: &dyn Forge, batch: &Batch, iid: u64) -> ForgeResult<Vec<String>> {
    let mut names = batch.earlier_objectors.clone();
    if !names.is_empty() {
        let approvers = forge.approvers(&project_of(batch), iid).await?;
        names.retain(|name| !approvers.contains(name));
    }
    Ok(names)
}

/// Who objects to this merge request now.
///
/// GitLab does not list a reviewer whom somebody has removed, but its objection stays. So a stored name goes only if that reviewer has
/// approved, or if an open merge request has no objection any more.
async fn objectors(forge: &dyn Forge, batch: &Batch, facts: &MrFacts) -> ForgeResult<Vec<String>> {
    let mut names = forge.objectors(&project_of(batch), facts.iid).await?;
    let is_free = facts.state == MrState::Opened && !facts.mergeability.is_objection();
    let unlisted: Vec<&String> = batch.objectors.iter().filter(|name| !names.contains(name)).collect();
    if !is_free && !unlisted.is_empty() {
        let approvers = forge.approvers(&project_of(batch), facts.iid).await?;
        names.extend(unlisted.into_iter().filter(|name| !approvers.contains(name)).cloned());
    }
    Ok(names)
}

/// Stores the [`objectors`]. `false`: the forge did not answer.
pub(super) async fn store(relay: &Relay, batch: &Batch, facts: &MrFacts) -> Result<bool, StoreError> {
    let names = match objectors(&*relay.forge, batch, facts).await {
        Ok(names) => names,
        Err(error) => {
            report(&error, batch);
            return Ok(false);
        }
    };
    if names != batch.objectors {
        let _ = relay.store.run(&NoteLook { batch: batch.id, found: Found::Objectors(names) }).await?;
    }
    Ok(true)
}
