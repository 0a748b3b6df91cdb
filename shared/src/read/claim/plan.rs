//! The requests that the next round of a partition would claim, whether or not it may run now.

use model::decide::claim_set::{ClaimLimits, Turn, choose};
use model::decide::words;
use model::freeze::Frozen;
use model::ids::{BatchId, OperationId, PartitionKey};

use crate::error::StoreError;
use crate::read::claim::changes::changes;
use crate::read::claim::freeze::frozen;
use crate::read::claim::waiting::{Claimable, Seen, look};
use crate::read::partitions::{Partition, partition};
use crate::read::secrets::AllPatterns;
use crate::store::Store;

/// The waiting set as the next round would read it, without any lock.
#[derive(Debug, Clone)]
pub struct Plan {
    pub partition: Partition,
    /// The batch that holds the slot.
    pub holder: Option<BatchId>,
    pub frozen: Option<Frozen>,
    /// During a freeze, or a pause that excepts revokes: the requests that pass it if any wait, else those for the first round after it.
    pub seen: Seen,
    /// `false`: a freeze, or a pause that excepts revokes, stops the requests in `seen`.
    pub passes: bool,
}

impl Plan {
    /// Whether a scheduled round does not claim these requests yet, because they are few and none has waited for long.
    pub fn is_held_back(&self) -> bool {
        let limits = &self.partition.settings.limits;
        let members = &self.seen.chosen.members;
        self.seen.may_gather()
            && (members.len() as u64) < limits.min_requests
            && members.iter().all(|one| one.waited_s < limits.max_wait_s as i64)
    }
}

const PROBE_SLOT: &str = "/* plan.probe_slot */ SELECT id FROM merge_batch WHERE partition_key = ? AND active_slot = 1";

/// `None` if there is no such partition.
pub async fn plan(store: &Store, key: &PartitionKey) -> Result<Option<Plan>, StoreError> {
    let Some(partition) = partition(store, key).await? else { return Ok(None) };
    let own = &partition.settings.limits;
    let limits = ClaimLimits { max_requests: own.max_requests as usize, max_bytes: own.max_bytes };
    let holder = store.first(PROBE_SLOT, (key,)).await?;
    let frozen = frozen(store, key.as_str()).await?;
    let claimable = if partition.pause.as_ref().is_some_and(|pause| pause.holds && pause.spares_revokes) {
        Claimable::Revokes
    } else if frozen.is_some() {
        Claimable::DuringFreeze
    } else {
        Claimable::All
    };
    let mut seen = look(&mut &*store, key, BatchId(0), limits, claimable).await?;
    let passes = claimable == Claimable::All || !seen.candidates.is_empty();
    if !passes {
        seen = look(&mut &*store, key, BatchId(0), limits, Claimable::All).await?;
    }
    let mut plan = Plan { partition, holder, frozen, seen, passes };
    if plan.is_held_back() {
        // As in the claim: a bisection does not wait for fresh requests that are held back.
        plan.seen.chosen = choose(&plan.seen.candidates, &plan.seen.touched, limits, Turn::Suspects);
    }
    Ok(Some(plan))
}

/// The changes of a request in words, one line for each file. Empty after the content was purged.
pub async fn asked(store: &Store, operation: &OperationId, partition: &str) -> Result<Vec<String>, StoreError> {
    let patterns = AllPatterns::read(store).await?;
    Ok(words::asked(changes(store, &[operation]).await?.iter().map(|(_, change)| change), patterns.of(partition)))
}
