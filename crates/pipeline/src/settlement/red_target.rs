//! A batch that failed on a red target branch keeps its slot only while there is nothing else to try: any other request may be the repair.

use shared::StoreError;
use shared::decide::job_output::Findings;
use shared::decide::marks::Mark;
use shared::decide::supersede::{Footprint, superseded};
use shared::ids::Principal;
use shared::read::batch::Batch;
use shared::read::changes::changes;
use shared::read::marks;
use shared::read::red_target::{self, Queued};
use shared::read::waiting::put_untried_first;
use shared::store::Store;
use shared::transactions::withdraw::{WaitingEnd, Withdraw};

use super::look::Observed;
use super::{WAITS_FOR_TARGET, job_output};
use crate::relay::Relay;

/// `Some`: the batch gives up its slot, with these findings. Each reason needs a request that has not failed on the red branch yet, so
/// the batches end when no more requests arrive.
pub(super) async fn gives_way(relay: &Relay, batch: &Batch, observed: &Observed) -> Result<Option<Findings>, StoreError> {
    let (members, waiting) = (red_target::members(&relay.store, batch).await?, red_target::waiting(&relay.store, batch).await?);
    let has_withdrawn = withdraw_replaced(&relay.store, batch, &members, &waiting).await?;
    let untried: Vec<&Queued> = members.iter().filter(|one| !one.failed_on_red).collect();
    if members.len() > 1 && !untried.is_empty() && batch.step != WAITS_FOR_TARGET {
        // The repair may have shared the batch with a bad request.
        let findings = job_output::read(relay, batch, observed).await?;
        if !findings.named.is_empty() && untried.iter().any(|one| !findings.named.contains(&one.operation_id)) {
            return Ok(Some(findings));
        }
    }
    // After a merge the claim takes the usual order, although the branch may still be red. The next claim puts untried requests first.
    let has_other_work = waiting.iter().any(|one| one.is_new || !untried.is_empty())
        || (waiting.iter().any(|one| !one.failed_on_red) && !put_untried_first(&relay.store, &batch.partition, batch.id).await?);
    Ok((has_withdrawn || has_other_work).then(Findings::default))
}

/// A newer change of the same places cannot be claimed before the member has ended, and the member cannot pass before the repair. An
/// admission replaces no change that is in a batch, so Muster withdraws the member here. Returns whether there was such a member.
async fn withdraw_replaced(store: &Store, batch: &Batch, members: &[Queued], waiting: &[Queued]) -> Result<bool, StoreError> {
    let newer = footprints(store, batch, waiting.iter().filter(|one| !one.failed_on_red).collect()).await?;
    if newer.is_empty() {
        return Ok(false);
    }
    let all_marks = marks::of_batch(store, batch.id).await?;
    let mut has_withdrawn = false;
    for (old, old_places) in footprints(store, batch, members.iter().collect()).await? {
        if newer.iter().any(|(new, places)| superseded(places, &[(&old_places, true)])[0] && may_replace(new, old, &all_marks)) {
            let transaction = Withdraw { operation: old.operation_id.clone(), actor: Principal::muster(), ending: WaitingEnd::Withdrawn };
            let outcome = store.run(&transaction).await?;
            tracing::info!(event = "replaced_on_red_target", operation = %old.operation_id, ?outcome);
            has_withdrawn = true;
        }
    }
    Ok(has_withdrawn)
}

/// As in an admission, a job that runs again replaces only its earlier runs. It must not replace a rollback.
fn may_replace(new: &Queued, old: &Queued, all: &[Mark]) -> bool {
    let runs: Vec<&Mark> = all.iter().filter(|mark| mark.operation_id == new.operation_id).flat_map(|mark| mark.repeats(all)).collect();
    new.changes_since_us > old.changes_since_us && (runs.is_empty() || runs.iter().any(|run| run.operation_id == old.operation_id))
}

/// The changes among the requests, with their places.
async fn footprints<'q>(store: &Store, batch: &Batch, mut requests: Vec<&'q Queued>) -> Result<Vec<(&'q Queued, Footprint)>, StoreError> {
    requests.retain(|one| one.changes_since_us.is_some());
    let ids: Vec<_> = requests.iter().map(|one| &one.operation_id).collect();
    let mut found = Vec::new();
    for (id, change) in changes(store, &ids).await? {
        found
            .extend(requests.iter().find(|one| one.operation_id == id).map(|one| (*one, Footprint::of(batch.partition.as_str(), &change))));
    }
    Ok(found)
}
