//! A revoke may be for an entry that a person has pushed a moment ago. This function cannot ask the forge, so it asks the reader of the
//! branch, and waits for it.

use std::time::{Duration, Instant};

use model::ids::{OperationId, TargetKey};
use model::state::AccessStatus;
use shared::StoreError;
use shared::read::access::comparisons::{self, Comparison};
use shared::read::partitions::partitions;
use shared::read::{spellings, targets};
use shared::transactions::access::note_comparison::NoteComparison;
use shared::transactions::admit::AdmitOutcome;

use crate::AdmitState;

const PAUSE: Duration = Duration::from_millis(50);

/// Whether a revoke has this outcome because Muster knows no such access.
pub(crate) fn may_explain(outcome: &AdmitOutcome) -> bool {
    match outcome {
        AdmitOutcome::BindingHeld { status, .. } => status.is_none_or(AccessStatus::is_reappliable),
        AdmitOutcome::UnknownTarget | AdmitOutcome::PartitionNotConfigured => true,
        _ => false,
    }
}

/// Returns when the entries of the target are recorded, or at `until`. An unknown target may be in any partition.
pub(crate) async fn look_for(state: &AdmitState, target: &TargetKey, until: Instant) -> Result<(), StoreError> {
    let Some(rounds) = &state.rounds else { return Ok(()) };
    let store = &state.store;
    let home = targets::partitions_of(store, &[&spellings::target(store, target).await?]).await?.pop();
    let mut searched = partitions(store).await?;
    searched.retain(|one| one.closed_at.is_none() && home.as_ref().is_none_or(|(_, home)| *home == one.key));
    let id = OperationId::new();
    let comparisons = searched.iter().map(|one| Comparison::of(id.clone(), one.key.clone(), target.clone())).collect();
    store.run(&NoteComparison::Due { comparisons, delay_s: 0 }).await?;
    for partition in &searched {
        if Instant::now() < until {
            rounds.ask(&partition.key).await;
        }
    }
    while Instant::now() < until && comparisons::is_open(store, &id).await? {
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}
