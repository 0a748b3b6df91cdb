//! The last writes of a rename: the rows of both targets, with their seats. The row of the old name stays, for its changes of values.

use model::ids::TargetKey;
use model::moment::Moment;
use model::request::Rename;

use super::RenameTarget;
use super::plan::{Direction, Plan};
use super::read::{Settings, Stored, Target};
use crate::packet::{Statement, guarded};
use crate::sql::{require, sql};

const INSERT_ABSENT_TARGET: &str = "/* rename_target.insert_absent_target */ \
    INSERT INTO target (partition_key, capacity, closed_at, target_key) VALUES (?, ?, ?, ?)";

const UPDATE_READ_TARGET: &str = "/* rename_target.update_read_target */ \
    UPDATE target SET partition_key = ?, capacity = ?, closed_at = ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE target_key = ? AND partition_key = ? AND capacity <=> ? AND (closed_at IS NOT NULL) = ?";

/// Fails if an access has begun since the read. Its admission has locked the target, and so has committed by now.
const EXPECT_READ_ACCESSES: &str = sql!(
    "/* rename_target.expect_read_accesses */ SELECT ",
    require!("COUNT(*) = ?"),
    " FROM binding FORCE INDEX (idx_target_subject) WHERE target_key = ?"
);

/// Each transaction that changes seats locks the target until it ends, so the count is exact.
const COUNT_SEATS: &str = sql!(
    "/* rename_target.count_seats */ UPDATE target SET version = version + 1, \
        used = IF(capacity IS NULL, 0, (SELECT COUNT(*) FROM binding FORCE INDEX (idx_target_status) WHERE binding.target_key = ? \
            AND binding.status IN ({AccessStatus::Applying}, {AccessStatus::Active}, {AccessStatus::Revoking}, {AccessStatus::Failed}))) \
    WHERE target_key = ?"
);

/// A target as it was read, and as it will be.
struct Written<'w> {
    key: &'w TargetKey,
    read: &'w Target,
    settings: Settings,
    accesses: usize,
}

pub(super) fn writes(order: &RenameTarget, stored: &Stored, plan: &Plan<'_>) -> Vec<Statement> {
    let Rename { from, to } = &order.rename;
    let Some(old) = &stored.old.settings else { return Vec::new() };

    let unknown = Settings { capacity: None, closed_at: None, ..old.clone() };
    let mut new = Settings { partition_key: order.partition.clone(), ..stored.new.settings.clone().unwrap_or(unknown) };
    let mut left = old.clone();
    if plan.takes_target {
        new.capacity = left.capacity.take().or(new.capacity);
        new.closed_at = old.closed_at;
    }

    let arriving = if from.target == to.target { 0 } else { plan.moved() - plan.count(Direction::ToOldName) };
    let mut targets = vec![Written { key: &to.target, read: &stored.new, settings: new, accesses: stored.new.accesses.len() + arriving }];
    if from.target != to.target {
        targets.push(Written { key: &from.target, read: &stored.old, settings: left, accesses: stored.old.accesses.len() - arriving });
    }
    targets.sort_by_key(|target| target.key);
    targets.iter().flat_map(Written::writes).collect()
}

impl Written<'_> {
    fn writes(&self) -> Vec<Statement> {
        let Settings { partition_key, capacity, closed_at, .. } = &self.settings;
        let closed_at = closed_at.map(Moment::to_sql);

        let mut rows: Vec<Statement> = match &self.read.settings {
            None => vec![(INSERT_ABSENT_TARGET, (partition_key, capacity, closed_at, self.key).into())],
            Some(read) => {
                let columns = (partition_key, capacity, closed_at, self.key, &read.partition_key, read.capacity, read.closed_at.is_some());
                guarded(UPDATE_READ_TARGET, columns).into()
            }
        };
        rows.push((EXPECT_READ_ACCESSES, (self.accesses, self.key).into()));
        rows.push((COUNT_SEATS, (self.key, self.key).into()));
        rows
    }
}
