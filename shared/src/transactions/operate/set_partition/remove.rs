//! The first and the last step of the removal of a partition. Between them, other transactions end its requests and its accesses.
//!
//! Guard of the last step: the partition is still closed, and has no open request and no access.
//! Locks, in house order: gates, rules, marks, values, edits by hand, comparisons, states of applying, outbox, targets. The audit comes last.

use std::collections::BTreeSet;

use api::PauseCause;
use model::ids::{OperationId, PartitionKey};
use serde_json::Value;

use super::branch::delete_rules;
use super::{FIND_RULES, closing, left, lock_branch, unread};
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::operate::removal::LIST_OPEN_REQUESTS;
use crate::read::partitions::Partition;
use crate::sql::sql;
use crate::transactions::access::note_comparison::CONFIRM_OPEN_EDITS;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns};
use crate::transactions::operate::store_rules::await_rules;
use crate::tx::{Guarded, Tx, TxResult, refuse};

#[derive(Debug, Clone)]
pub struct RemovePartition {
    pub partition: PartitionKey,
    pub step: RemovalStep,
    pub command: Command,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RemovalStep {
    /// Closes and pauses the partition, so that it gets no new request and no new batch.
    Begin,
    Finish,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RemovalRefusal {
    UnknownPartition,
    /// An operator has opened the partition since the first step.
    Opened,
    StillInUse,
}

const PAUSE_REASON: &str = "its removal has begun; `muster partition remove` finishes it";

const CLOSE_LOCKED_PARTITION: &str = sql!(
    "/* remove_partition.close_locked_partition */ \
    UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6), pause_reason = ?, pause_by = ?, pause_until = NULL, \
        pause_cause = ?, pause_checksum = {PAUSE_CHECKSUM}, \
        pause_spares_revokes = 0, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE partition_key = ?"
);

const REMOVE_CLOSED_PARTITION: &str = "/* remove_partition.remove_closed_partition */ \
    UPDATE merge_partition SET removed_at = GREATEST(closed_at, CURRENT_TIMESTAMP(6)), pause_reason = NULL, pause_by = NULL, \
        pause_cause = NULL, pause_checksum = NULL, \
        pause_until = NULL, pause_spares_revokes = 0, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE partition_key = ? AND closed_at IS NOT NULL";

const LIST_REPLACED: &str = "/* remove_partition.list_replaced */ \
    SELECT DISTINCT operation_id FROM place_mark FORCE INDEX (idx_may_return) WHERE may_return = 1 AND partition_key = ?";

/// A replaced value must not return when the name of the partition is used again.
const END_RETURNS: &str = sql!(
    "/* remove_partition.end_returns */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = listed.operation_id \
    SET mark.may_return = 0, mark.version = mark.version + 1"
);

/// No `adopt` can confirm them after the removal.
const LIST_OPEN_EDITS: &str = "/* remove_partition.list_open_edits */ \
    SELECT edit.operation_id FROM hand_edit edit FORCE INDEX (idx_unconfirmed) \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = edit.target_key \
    WHERE edit.is_confirmed = 0 AND target.partition_key = ?";

const LIST_COMPARISONS: &str = "/* remove_partition.list_comparisons */ \
    SELECT operation_id FROM due_comparison FORCE INDEX (PRIMARY) WHERE partition_key = ?";

const DELETE_COMPARISONS: &str =
    "/* remove_partition.delete_comparisons */ DELETE FROM due_comparison WHERE operation_id = ? AND partition_key = ?";

/// The condition on `expected` is always true. Without it, MySQL can plan a scan of the whole index.
const LIST_UNAPPLIED: &str = sql!(
    "/* remove_partition.list_unapplied */ SELECT operation_id FROM apply_state FORCE INDEX (idx_apply_open) \
    WHERE status IN ({ApplyStatus::Pending}, {ApplyStatus::Failed}, {ApplyStatus::NotConfirmed}) AND partition_key = ? \
        AND expected IS NOT NULL"
);

const DELETE_UNAPPLIED: &str = "/* remove_partition.delete_unapplied */ DELETE FROM apply_state WHERE operation_id = ?";

const LIST_WATCHED: &str = "/* remove_partition.list_watched */ \
    SELECT operation_id FROM apply_state FORCE INDEX (idx_apply_watched) WHERE is_watched = 1 AND partition_key = ?";

const END_WATCHES: &str = sql!(
    "/* remove_partition.end_watches */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN apply_state state FORCE INDEX (PRIMARY) ON state.operation_id = listed.operation_id \
    SET state.watched = NULL, state.is_watched = 0, state.version = state.version + 1"
);

/// Events are still published.
const LIST_EFFECTS: &str = "/* remove_partition.list_effects */ \
    SELECT dedup_key FROM outbox FORCE INDEX (idx_due) WHERE delivered_at IS NULL AND partition_key = ? AND kind <> 'publish'";

const END_UNDELIVERED_EFFECTS: &str = sql!(
    "/* remove_partition.end_undelivered_effects */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (dedup_key {DEDUP_KEY} PATH '$')) AS listed \
    STRAIGHT_JOIN outbox effect FORCE INDEX (PRIMARY) ON effect.dedup_key = listed.dedup_key \
    SET effect.delivered_at = CURRENT_TIMESTAMP(6), effect.given_up_at = NULL, effect.lease_token = NULL, effect.leased_until = NULL, \
        effect.last_error = 'not performed: its partition was removed', effect.version = effect.version + 1 \
    WHERE effect.delivered_at IS NULL"
);

/// An admission that has passed its guards before the first step holds a target. That can be a new one, or that of a sibling.
/// A locking scan of the whole table waits for both.
const AWAIT_ADMISSIONS: &str =
    "/* remove_partition.await_admissions */ SELECT COUNT(*) FROM target FORCE INDEX (PRIMARY) WHERE partition_key = ? FOR UPDATE";

impl Guarded for RemovePartition {
    const NAME: &'static str = "remove_partition";
    type Outcome = CommandOutcome<RemovalRefusal>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Self::Outcome> {
        let key = &self.partition;
        let branch = lock_branch(tx, key).await?;
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        let Some(own) = branch.iter().find(|one| one.key == *key) else {
            return refuse(CommandOutcome::Refused(RemovalRefusal::UnknownPartition));
        };
        let has_begun = own.settings.closed && own.pause.as_ref().is_some_and(|pause| pause.cause == PauseCause::Removal);
        match self.step {
            RemovalStep::Begin if has_begun => return refuse(CommandOutcome::Already { state: Value::Null }),
            RemovalStep::Begin => {
                tx.write_exactly(1, CLOSE_LOCKED_PARTITION, (PAUSE_REASON, self.command.name(), PauseCause::Removal.name(), key)).await?;
            }
            RemovalStep::Finish if own.is_removed => return refuse(CommandOutcome::Already { state: Value::Null }),
            RemovalStep::Finish => {
                if tx.write(REMOVE_CLOSED_PARTITION, (key,)).await? == 0 {
                    return refuse(CommandOutcome::Refused(RemovalRefusal::Opened));
                }
                self.retire(tx, own, &branch).await?;
                tx.first::<u64>(AWAIT_ADMISSIONS, (key,)).await?;
                let open = tx.rows::<OperationId>(LIST_OPEN_REQUESTS, (key,)).await?;
                if !open.is_empty() || closing::still_in_use(tx, key).await?.is_some() {
                    return refuse(CommandOutcome::Refused(RemovalRefusal::StillInUse));
                }
            }
        }
        let concerns = Concerns { partition: Some(key.clone()), ..Concerns::default() };
        self.command.conclude(tx, &concerns, Change { before: own.to_json(), after: Value::Null }).await
    }
}

impl RemovePartition {
    async fn retire(&self, tx: &mut Tx<'_>, own: &Partition, branch: &[Partition]) -> Result<(), StoreError> {
        let key = &self.partition;
        // Without rules, each caller could read its records. With the last rules, no commit could take a reader's right away.
        if tx.exists(FIND_RULES, (key,)).await? {
            delete_rules(tx, key).await?;
            await_rules(tx, key, &self.command).await?;
        }
        self.update_listed(tx, LIST_REPLACED, END_RETURNS).await?;
        left::leave(tx, own, branch).await?;
        unread::leave(tx, own, branch).await?;
        self.update_listed(tx, LIST_OPEN_EDITS, CONFIRM_OPEN_EDITS).await?;
        for operation in BTreeSet::from_iter(tx.rows::<String>(LIST_COMPARISONS, (key,)).await?) {
            tx.write(DELETE_COMPARISONS, (operation, key)).await?;
        }
        for operation in self.sorted(tx, LIST_UNAPPLIED).await? {
            tx.write(DELETE_UNAPPLIED, (operation,)).await?;
        }
        self.update_listed(tx, LIST_WATCHED, END_WATCHES).await?;
        self.update_listed(tx, LIST_EFFECTS, END_UNDELIVERED_EFFECTS).await
    }

    async fn sorted(&self, tx: &mut Tx<'_>, list: &'static str) -> Result<Vec<String>, StoreError> {
        let mut keys = tx.rows::<String>(list, (&self.partition,)).await?;
        keys.sort();
        Ok(keys)
    }

    async fn update_listed(&self, tx: &mut Tx<'_>, list: &'static str, update: &'static str) -> Result<(), StoreError> {
        for keys in self.sorted(tx, list).await?.chunks(CHUNK) {
            tx.write_list(update, keys).await?;
        }
        Ok(())
    }
}
