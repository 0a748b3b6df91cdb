//! Creates a target, or changes its capacity, its partition, or whether it accepts grants.
//!
//! Guard: the row is in the version read under its exclusive lock, or absent.
//! Refusals: `UnknownPartition`, `PartitionClosed`, `StillLive`. Locks: target, audit.

use model::decide::admit::route::first_home;
use model::ids::{PartitionKey, TargetKey};
use serde_json::Value;

use crate::error::StoreError;
use crate::read::spellings::READ_TARGET;
use crate::read::targets::{Target, select_target};
use crate::sql::sql;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns};
use crate::tx::{Guarded, Inserted, Tx, TxResult, refuse, rerun};

#[derive(Debug, Clone)]
pub struct SetTarget {
    pub target: TargetKey,
    /// `None`: unchanged; for a new target the default partition.
    pub partition: Option<PartitionKey>,
    /// `None`: unchanged. `Some(None)`: seats are not counted any more.
    pub capacity: Option<Option<u64>>,
    /// A closed target accepts no new grant. Its accesses can be revoked.
    pub closed: Option<bool>,
    /// The sender has read that the target does not exist. If it exists now, it stays as it is.
    pub only_if_absent: bool,
    pub command: Command,
}

pub type SetTargetOutcome = CommandOutcome<TargetRefusal>;

#[must_use]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TargetRefusal {
    #[error("there is no partition {partition}; create it with `muster partition set` first")]
    UnknownPartition { partition: PartitionKey },
    #[error(
        "the partition {partition} is closed; open it with `muster partition set {partition} --closed false`, or choose another partition"
    )]
    PartitionClosed { partition: PartitionKey },
    /// It cannot move to another partition while one of its accesses is in force, because the files are in the present one.
    #[error(
        "the target has {live} accesses with files in the partition {partition}; revoke them and wait until the revokes are merged, then \
         move the target"
    )]
    StillLive { partition: PartitionKey, live: u64 },
}

const LOCK_TARGET: &str = select_target!("set_target.lock", "FORCE INDEX (PRIMARY) WHERE target_key = ? FOR UPDATE");

const READ_WRITTEN_TARGET: &str = select_target!("set_target.read_written", "WHERE target_key = ?");

const READ_PARTITION: &str =
    "/* set_target.read_partition */ SELECT closed_at IS NOT NULL FROM merge_partition WHERE partition_key = ? AND is_removed = 0";

/// Each transaction that changes seats locks the target until it ends, so the count is exact under this lock.
const COUNT_SEATS: &str = sql!(
    "/* set_target.count_seats */ SELECT COUNT(*) FROM binding FORCE INDEX (idx_target_status) WHERE target_key = ? \
        AND status IN ({AccessStatus::Applying}, {AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed})"
);

/// The spelling is written before the target, as in an admission.
const INSERT_FIRST_SPELLING: &str =
    sql!("/* set_target.insert_first_spelling */ INSERT INTO spelling (kind, folded, spelled) VALUES ({Spelling::Target}, ?, ?)");

const INSERT_ABSENT_TARGET: &str = "/* set_target.insert_absent_target */ \
    INSERT INTO target (partition_key, capacity, used, closed_at, target_key) VALUES (?, ?, ?, IF(?, CURRENT_TIMESTAMP(6), NULL), ?)";

const UPDATE_READ_TARGET: &str = "/* set_target.update_read_target */ \
    UPDATE target SET partition_key = ?, capacity = ?, used = ?, \
        closed_at = IF(?, COALESCE(closed_at, CURRENT_TIMESTAMP(6)), NULL), updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE target_key = ? AND version = ?";

impl Guarded for SetTarget {
    const NAME: &'static str = "set_target";
    type Outcome = SetTargetOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<SetTargetOutcome> {
        let read = tx.first::<(TargetKey, bool)>(READ_TARGET, (&self.target, &self.target, self.target.folded())).await?;
        let (target, is_spelled) = read.ok_or_else(|| StoreError::corrupt("a target without a spelling"))?;
        let target = &target;
        let current = tx.first::<Target>(LOCK_TARGET, (target,)).await?;
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        let old = current.as_ref();
        if self.only_if_absent
            && let Some(now) = old
        {
            return refuse(CommandOutcome::Already { state: now.to_json() });
        }
        let partition = self.partition.clone().or_else(|| old.map(|now| now.partition.clone())).unwrap_or_else(|| first_home(&self.target));
        let seats = tx.first::<(u64,)>(COUNT_SEATS, (target,)).await?.map_or(0, |(seats,)| seats);
        if let Some(refusal) = self.in_the_way(tx, old, &partition, seats).await? {
            return refuse(CommandOutcome::Refused(refusal));
        }
        let capacity = self.capacity.unwrap_or_else(|| old.and_then(|now| now.capacity));
        let used = if capacity.is_some() { seats } else { 0 };
        let closed = self.closed.unwrap_or_else(|| old.is_some_and(|now| now.closed_at.is_some()));
        match old {
            Some(now) if (&now.partition, now.capacity, now.used, now.closed_at.is_some()) == (&partition, capacity, used, closed) => {
                return refuse(CommandOutcome::Already { state: now.to_json() });
            }
            Some(now) => {
                let columns = (&partition, capacity, used, closed, target, now.version);
                tx.write_exactly(1, UPDATE_READ_TARGET, columns).await?; // The row has been locked since it was read.
            }
            None if !is_spelled
                && matches!(tx.insert_new(INSERT_FIRST_SPELLING, (target.folded(), target)).await?, Inserted::Duplicate(_)) =>
            {
                return rerun(CommandOutcome::Preempted);
            }
            None => match tx.insert_new(INSERT_ABSENT_TARGET, (&partition, capacity, used, closed, target)).await? {
                Inserted::New(_) => {}
                Inserted::Duplicate(_) => return rerun(CommandOutcome::Preempted),
            },
        }
        let Some(written) = tx.first::<Target>(READ_WRITTEN_TARGET, (target,)).await? else {
            return Err(StoreError::corrupt(format!("the target {} just written could not be read", target)));
        };
        let change = Change { before: old.map_or(Value::Null, Target::to_json), after: written.to_json() };
        let concerns = Concerns { partition: Some(partition), ..Concerns::default() };
        self.command.conclude(tx, &concerns, change).await
    }
}

impl SetTarget {
    async fn in_the_way(
        &self,
        tx: &mut Tx<'_>,
        old: Option<&Target>,
        partition: &PartitionKey,
        live: u64,
    ) -> Result<Option<TargetRefusal>, StoreError> {
        if old.is_some_and(|now| now.partition == *partition) {
            return Ok(None);
        }
        match tx.first::<(i64,)>(READ_PARTITION, (partition,)).await? {
            None => return Ok(Some(TargetRefusal::UnknownPartition { partition: partition.clone() })),
            Some((0,)) => {}
            Some(_) => return Ok(Some(TargetRefusal::PartitionClosed { partition: partition.clone() })),
        }
        match old {
            Some(now) if live > 0 => Ok(Some(TargetRefusal::StillLive { partition: now.partition.clone(), live })),
            _ => Ok(None),
        }
    }
}
