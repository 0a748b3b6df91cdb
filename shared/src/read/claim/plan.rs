//! The requests that the next round of a partition would claim, whether or not it may run now.

use model::decide::claim::words;
use model::freeze::Frozen;
use model::ids::{BatchId, OperationId, PartitionKey};
use model::state::Trigger;

use crate::error::StoreError;
use crate::read::claim::changes::changes;
use crate::read::claim::gate::{Claimable, Takes, gate};
use crate::read::claim::waiting::{Seen, claim_limits, look};
use crate::read::partitions::{Partition, partition};
use crate::read::secrets::AllPatterns;
use crate::store::Store;

/// The waiting set as the next scheduled round would read it, without any lock.
#[derive(Debug, Clone)]
pub struct Plan {
    pub partition: Partition,
    /// The batch that holds the slot.
    pub holder: Option<BatchId>,
    pub frozen: Option<Frozen>,
    /// The requests that pass the gate if any wait, else those for the first round after it has opened.
    pub seen: Seen,
    /// `false`: a pause, a freeze or the pause of an outage stops the requests in `seen`.
    pub passes: bool,
    /// A scheduled round does not claim these requests yet, because they are few and none has waited for long.
    pub is_held_back: bool,
}

const PROBE_SLOT: &str = "/* plan.probe_slot */ SELECT id FROM merge_batch WHERE partition_key = ? AND active_slot = 1";

/// `None` if there is no such partition.
pub async fn plan(store: &Store, key: &PartitionKey) -> Result<Option<Plan>, StoreError> {
    let Some(partition) = partition(store, key).await? else { return Ok(None) };
    let limits = claim_limits(&partition, None);
    let holder = store.first(PROBE_SLOT, (key,)).await?;
    let gate = gate(&partition, Trigger::Scheduled)?;

    let mut passing = None;
    if let Some(takes) = gate.takes {
        let seen = look(&mut &*store, key, BatchId(0), limits, takes).await?;
        if gate.reason.is_none() || !seen.chosen.members.is_empty() {
            passing = Some(seen);
        }
    }
    let passes = passing.is_some();
    let mut seen = match passing {
        Some(seen) => seen,
        None => {
            let trials = partition.outage.as_ref().map(|outage| outage.trials(Trigger::Manual));
            look(&mut &*store, key, BatchId(0), limits, Takes { claimable: Claimable::All, trials }).await?
        }
    };

    let is_held_back = seen.hold_back(&partition.settings.limits);
    Ok(Some(Plan { partition, holder, frozen: gate.frozen, seen, passes, is_held_back }))
}

/// The changes of a request in words, one line for each file. Empty after the content was purged.
pub async fn asked(store: &Store, operation: &OperationId, partition: &str) -> Result<Vec<String>, StoreError> {
    let patterns = AllPatterns::read(store).await?;
    Ok(words::asked(changes(store, &[operation]).await?.iter().map(|(_, change)| change), patterns.of(partition)))
}
