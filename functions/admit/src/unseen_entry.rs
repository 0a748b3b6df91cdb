//! A revoke may be for an entry that a person has pushed a moment ago. This function cannot ask the forge, so it asks the reader of the
//! branch, and waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use adapters::problem::Problem;
use model::ids::{OperationId, TargetKey};
use model::state::{AccessStatus, Action};
use shared::StoreError;
use shared::read::access::comparisons::{self, Comparison};
use shared::read::partitions::partitions;
use shared::read::{spellings, targets};
use shared::transactions::access::note_comparison::NoteComparison;
use shared::transactions::admit::{AdmitOutcome, Member};

use crate::{AdmitState, problems};

const PAUSE: Duration = Duration::from_millis(50);

/// Whether this is a revoke that is refused because Muster knows no such access.
pub(crate) fn may_explain(state: &AdmitState, member: &Member, outcome: &AdmitOutcome) -> bool {
    let is_unknown = match outcome {
        AdmitOutcome::BindingHeld { status, .. } => status.is_none_or(AccessStatus::is_reappliable),
        AdmitOutcome::UnknownTarget | AdmitOutcome::PartitionNotConfigured => true,
        _ => false,
    };
    is_unknown && member.request.action == Action::Revoke && state.rounds.is_some()
}

pub(crate) fn unread() -> Problem {
    problems::try_again("Muster knows no such access, and could not read the target branch in time to look for its entry")
}

/// Returns whether the entries of the members' targets were recorded, with time left for an admission before `deadline`. An unknown target
/// may be in any partition.
pub(crate) async fn look_for(state: &AdmitState, members: &[Member], deadline: Instant) -> Result<bool, StoreError> {
    let store = &state.store;
    let has_time = || Instant::now() + state.call_limit / 4 < deadline;
    let mut open = partitions(store).await?;
    open.retain(|one| one.closed_at.is_none());
    let named = members.iter().map(|one| ((one.request.subject.clone(), one.request.target.clone()), ())).collect();
    let wanted: BTreeSet<TargetKey> = spellings::as_stored(store, named).await?.into_keys().map(|(_, target)| target).collect();
    let homes = BTreeMap::from_iter(targets::partitions_of(store, &Vec::from_iter(&wanted)).await?);
    let id = OperationId::new();
    let mut comparisons = Vec::new();
    for target in &wanted {
        let searched = open.iter().filter(|one| homes.get(target).is_none_or(|home| *home == one.key));
        comparisons.extend(searched.map(|one| Comparison::of(id.clone(), one.key.clone(), target.clone())));
    }
    open.retain(|one| comparisons.iter().any(|comparison| comparison.partition_key == one.key));
    store.run(&NoteComparison::Due { comparisons: comparisons.clone(), delay_s: 0 }).await?;
    for partition in &open {
        if let Some(rounds) = &state.rounds
            && has_time()
        {
            rounds.ask(&partition.key).await;
        }
    }
    while comparisons::is_open(store, &id).await? {
        if !has_time() {
            store.run(&NoteComparison::Made { comparisons, read_at: None }).await?;
            return Ok(false);
        }
        tokio::time::sleep(PAUSE).await;
    }
    Ok(true)
}
