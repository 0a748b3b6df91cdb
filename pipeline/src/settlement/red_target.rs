//! A batch that failed on a red target branch keeps its slot only while there is nothing else to try: any other request may be the repair.

use model::batch_step::BatchStep;
use model::decide::settle::job_output::Findings;
use model::decide::values::order::Stage;
use model::decide::values::order::replacing::{self, Marked, by_change, would_replace};
use model::ids::{OperationId, Principal};
use shared::StoreError;
use shared::read::claim::waiting::put_untried_first;
use shared::read::marks;
use shared::read::settle::batch::Batch;
use shared::read::settle::red_target::{self, Queued};
use shared::store::Store;
use shared::transactions::admit::withdraw::{WaitingEnd, Withdraw};

use super::job_output;
use super::look::Observed;
use crate::relay::Relay;

/// `Some`: the batch gives up its slot, with these findings. Each reason needs a request that has not failed on the red branch yet, so
/// the batches end when no more requests arrive.
pub(super) async fn gives_way(relay: &Relay, batch: &Batch, observed: &Observed) -> Result<Option<Findings>, StoreError> {
    let members = red_target::members(&relay.store, batch).await?;
    let waiting = red_target::waiting(&relay.store, batch).await?;
    let has_withdrawn = withdraw_replaced(&relay.store, &waiting).await?;
    let untried: Vec<&Queued> = members.iter().filter(|one| !one.failed_on_red).collect();
    if members.len() > 1 && !untried.is_empty() && batch.step != BatchStep::WaitsForTarget {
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

/// A newer change of the same places cannot be claimed before the member has ended, and the member cannot pass before the repair. A member
/// of the same subject is replaced after the batch has ended. Muster withdraws one of another subject here. Returns whether there was such a member.
async fn withdraw_replaced(store: &Store, waiting: &[Queued]) -> Result<bool, StoreError> {
    let untried: Vec<&OperationId> = waiting.iter().filter(|one| !one.failed_on_red).map(|one| &one.operation_id).collect();
    let all = marks::beside(store, &untried).await?;
    let changes = by_change(&all);
    let newer: Vec<&Marked<'_>> = changes.iter().filter(|change| untried.contains(&&change[0].operation_id)).collect();
    let replaced = replacing::members(&all);
    let mut has_withdrawn = !replaced.is_empty();
    for member in changes.iter().filter(|change| change[0].stage() == Stage::InBatch && !replaced.contains(&change[0].operation_id)) {
        let old = member[0];
        if newer.iter().any(|new| would_replace(new, member, &all)) {
            let transaction = Withdraw { operation: old.operation_id.clone(), actor: Principal::muster(), ending: WaitingEnd::Withdrawn };
            let outcome = store.run(&transaction).await?;
            tracing::info!(event = "replaced_on_red_target", operation = %old.operation_id, ?outcome);
            has_withdrawn = true;
        }
    }
    Ok(has_withdrawn)
}
