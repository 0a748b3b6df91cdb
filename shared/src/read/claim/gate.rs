//! Decides whether a round of a partition may run, and with which requests.
//!
//! The claim asks under the lock of the partition's row. The first look of a round, `plan` and `status` ask without a lock.

use api::Paused;
use model::decide::claim::outage::Trials;
use model::decide::values::order::Mark;
use model::freeze::Frozen;
use model::state::Trigger;

use crate::error::StoreError;
use crate::read::partitions::Partition;

/// Which requests a round may claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Claimable {
    All,
    /// Revokes, and the holds that pass a freeze.
    DuringFreeze,
    /// Only revokes, because a pause excepts them.
    Revokes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Takes {
    pub claimable: Claimable,
    /// The pipeline fails for everybody, so the round takes one request.
    pub trials: Option<Trials>,
}

#[derive(Debug, Clone)]
pub struct Gate {
    /// `None`: a pause stops all requests.
    pub(crate) takes: Option<Takes>,
    /// Why a round may leave requests that wait. `None`: the gate is open for all.
    pub reason: Option<String>,
    /// The pause that holds, or else the outage.
    pub paused: Option<Paused>,
    pub frozen: Option<Frozen>,
}

impl Gate {
    /// Whether a round may take the request of this hold.
    pub fn is_open_for(&self, hold: &Mark) -> bool {
        match self.takes.map(|takes| takes.claimable) {
            Some(Claimable::All) => true,
            Some(Claimable::DuringFreeze) => hold.passes_freeze,
            Some(Claimable::Revokes) | None => false,
        }
    }
}

/// # Errors
/// Corruption if the freeze settings cannot be read.
pub fn gate(partition: &Partition, trigger: Trigger) -> Result<Gate, StoreError> {
    let pause = partition.pause_in_force();
    let frozen = partition.frozen()?;
    let trials = partition.outage.as_ref().map(|outage| outage.trials(trigger));

    let (claimable, reason) = match (pause, &frozen, &partition.outage) {
        (Some(pause), _, _) if pause.spares_revokes => (Some(Claimable::Revokes), Some(pause.reason.clone())),
        (Some(pause), _, _) => (None, Some(pause.reason.clone())),
        (None, Some(frozen), _) => (Some(Claimable::DuringFreeze), Some(frozen.reason())),
        (None, None, Some(outage)) if !outage.trials(trigger).may_repeat => (Some(Claimable::All), Some(outage.reason.clone())),
        (None, None, _) => (Some(Claimable::All), None),
    };

    let takes = claimable.map(|claimable| Takes { claimable, trials });
    Ok(Gate { takes, reason, paused: partition.paused(), frozen })
}
