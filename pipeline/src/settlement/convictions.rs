//! Notices that the pipeline fails for everybody, and that it works again.
//!
//! It counts as broken when it has failed several requests in a row, each alone. The convicted grants and revokes then wait again.
//! A convicted change stays FAILED, because its job has reported the failure.

use model::ids::Principal;
use model::state::Action;
use shared::StoreError;
use shared::read::claim::failures::{Convicted, since_last_pass};
use shared::read::settle::batch::Batch;
use shared::store::Store;
use shared::transactions::command::CommandOutcome;
use shared::transactions::operate::note_outage::{NoteOutage, PipelineResult};
use shared::transactions::settle::recover::{Recover, RecoverTo};

/// Consecutive convictions before this batch.
pub async fn before(store: &Store, batch: &Batch) -> Result<u64, StoreError> {
    Ok(since_last_pass(store, &batch.partition, batch.convictions).await?.convicted.len() as u64)
}

/// Begins or prolongs the outage. If the runner dies halfway, the batch is a trial, so the next runner comes here again.
pub async fn hold(store: &Store, batch: &Batch, url: Option<String>) -> Result<(), StoreError> {
    let failures = since_last_pass(store, &batch.partition, batch.convictions).await?;
    if note(store, batch, PipelineResult::Failed { url: url.clone(), since: failures.since }).await? {
        tracing::error!(event = "alarm", alarm = "pipeline_fails_everybody", batch = %batch.id, partition = %batch.partition, url);
    }

    for Convicted { operation_id: operation, version, action } in failures.convicted {
        if action == Action::Change {
            continue;
        }
        let transaction = Recover { operation: operation.clone(), version, to: RecoverTo::WaitingInOutage, actor: Principal::muster() };
        let outcome = store.run(&transaction).await?;
        tracing::info!(event = "conviction_taken_back", %operation, ?outcome);
    }
    Ok(())
}

/// Ends the outage, if there is one, after the pipeline has passed this batch.
pub async fn end_outage(store: &Store, batch: &Batch) -> Result<(), StoreError> {
    if batch.is_trial && note(store, batch, PipelineResult::Passed).await? {
        tracing::info!(event = "pipeline_works_again", batch = %batch.id, partition = %batch.partition);
    }
    Ok(())
}

/// Returns whether this call has stored the result.
async fn note(store: &Store, batch: &Batch, pipeline: PipelineResult) -> Result<bool, StoreError> {
    let transaction = NoteOutage { partition: batch.partition.clone(), batch: batch.id, token: batch.token, pipeline };
    Ok(matches!(store.run(&transaction).await?, CommandOutcome::Done { .. }))
}
