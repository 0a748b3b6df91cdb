//! The relay's part of the outbox: leases the effects that are due. [`record`] stores their results.
//!
//! Guard of every write: the row is undelivered, and the lease is free or still ours.
//! Locks: outbox rows through PRIMARY; a row that another relay holds is skipped.

mod record;

use model::ids::{BatchId, OperationId, PartitionKey};
use model::rows::FromRow;
use mysql_async::{Params, Value};
use serde_json::json;

use crate::outbox::LEASE_S;
use crate::packet::EXPECT_KEPT;
use crate::sql::sql;
use crate::tx::{Begin, Guarded, Trip, Tx, TxResult, commit, refuse};
pub use model::ids::LeaseToken;

pub(crate) use record::DELIVER_LEASED_ROW;
pub use record::{DeliveryOutcome, RecordDeliveries, RecordDeliveriesOutcome};

/// The rows that one pass of the relay reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Scope {
    /// The effects of one batch, for the function that caused them.
    Batch(BatchId),
    /// All effects of one partition.
    Partition(PartitionKey),
    /// The events of all partitions.
    Events,
    /// The events that no relay has tried to publish.
    NewEvents,
}

/// An effect to be performed.
#[derive(Debug, Clone, PartialEq, FromRow)]
pub struct Delivery {
    #[mysql(rename = "dedup_key")]
    pub key: String,
    pub kind: String,
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
    #[mysql(rename = "batch_id")]
    pub batch: Option<BatchId>,
    #[mysql(rename = "operation_id")]
    pub operation: Option<OperationId>,
    #[mysql(json)]
    pub payload: serde_json::Value,
    /// RFC 3339: when the effect was caused.
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    pub created_at: String,
    /// Time since then.
    pub age_s: u64,
    /// Passes of the relay that have leased it, this one included. A pass raises the row's version twice.
    pub passes: u64,
    /// This attempt included. A pass that has not performed the effect does not count.
    pub attempts: u32,
    /// Of an event: one bit for each receiver that has accepted it.
    pub taken_by: u8,
    /// The pass before this one has stored no result, so its process has probably ended.
    pub was_abandoned: bool,
    /// At least so many earlier passes have stored no result. Each of them has raised the version only once.
    pub lost_passes: u64,
}

#[derive(Debug, Clone)]
pub struct LeaseDeliveries {
    pub scope: Scope,
    /// Rows to lease, at most.
    pub most: u32,
    pub token: LeaseToken,
}

/// Branches are deleted last, because requesters wait for the merge requests that are still to be opened.
///
/// MariaDB must copy the rows before it sorts them. When 10.11 sorts directly from an index of a virtual column, it omits rows
/// while the index keeps old entries for an open transaction.
const FIND_DUE_EFFECTS: &str = "/* deliveries.find_due_effects */ \
    SELECT /*M!100600 SQL_BUFFER_RESULT */ dedup_key FROM outbox FORCE INDEX (idx_undelivered) \
    WHERE delivered_at IS NULL AND given_up_at IS NULL AND effect_of = ? AND due_at <= CURRENT_TIMESTAMP(6) \
      AND (leased_until IS NULL OR leased_until <= CURRENT_TIMESTAMP(6)) ORDER BY kind = 'delete_branch', due_at, dedup_key LIMIT ?";

const FIND_DUE_EFFECTS_OF_BATCH: &str = "/* deliveries.find_due_effects_of_batch */ \
    SELECT dedup_key FROM outbox FORCE INDEX (idx_undelivered) \
    WHERE delivered_at IS NULL AND given_up_at IS NULL AND effect_of = (SELECT partition_key FROM merge_batch WHERE id = ?) \
      AND due_at <= CURRENT_TIMESTAMP(6) AND batch_id = ? \
      AND (leased_until IS NULL OR leased_until <= CURRENT_TIMESTAMP(6)) ORDER BY due_at, dedup_key LIMIT ?";

const FIND_DUE_EVENTS: &str = "/* deliveries.find_due_events */ \
    SELECT dedup_key FROM outbox FORCE INDEX (idx_undelivered) \
    WHERE delivered_at IS NULL AND given_up_at IS NULL AND effect_of IS NULL AND due_at <= CURRENT_TIMESTAMP(6) \
      AND (leased_until IS NULL OR leased_until <= CURRENT_TIMESTAMP(6)) ORDER BY due_at, dedup_key LIMIT ?";

const FIND_NEW_EVENTS: &str = "/* deliveries.find_new_events */ \
    SELECT dedup_key FROM outbox FORCE INDEX (idx_undelivered) \
    WHERE delivered_at IS NULL AND given_up_at IS NULL AND effect_of IS NULL AND due_at <= CURRENT_TIMESTAMP(6) \
      AND attempts = 0 AND last_error IS NULL ORDER BY due_at, dedup_key LIMIT ?";

/// Rows locked by one statement. The list has a fixed length, because a join with JSON_TABLE does not allow `SKIP LOCKED`.
const LOCKED_AT_ONCE: usize = 100;

const LOCK_FREE_DUE_ROWS: &str = "/* deliveries.lock_free_due_rows */ \
    SELECT dedup_key, kind, partition_key, batch_id, operation_id, payload, created_at, attempts + 1 AS attempts, taken_by, \
        GREATEST(0, TIMESTAMPDIFF(SECOND, created_at, CURRENT_TIMESTAMP(6))) AS age_s, (version + 1) DIV 2 AS passes, \
        lease_token IS NOT NULL AS was_abandoned, GREATEST(2 * attempts + 1, version) - version AS lost_passes \
    FROM outbox FORCE INDEX (PRIMARY) WHERE dedup_key IN (\
        ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, \
        ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, \
        ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, \
        ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?) \
      AND delivered_at IS NULL AND given_up_at IS NULL AND due_at <= CURRENT_TIMESTAMP(6) \
      AND (leased_until IS NULL OR leased_until <= CURRENT_TIMESTAMP(6)) FOR UPDATE SKIP LOCKED";

/// After an unanswered COMMIT: the rows that this pass has leased already. Their attempt is counted.
const READ_LEASED_ROWS: &str = "/* deliveries.read_leased_rows */ \
    SELECT dedup_key, kind, partition_key, batch_id, operation_id, payload, created_at, attempts, taken_by, \
        GREATEST(0, TIMESTAMPDIFF(SECOND, created_at, CURRENT_TIMESTAMP(6))) AS age_s, version DIV 2 AS passes, \
        FALSE AS was_abandoned, 0 AS lost_passes \
    FROM outbox FORCE INDEX (idx_due) WHERE delivered_at IS NULL AND given_up_at IS NULL AND lease_token = ? ORDER BY dedup_key";

const LEASE_LOCKED_ROWS: &str = sql!(
    "/* deliveries.lease_locked_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (dedup_key {DEDUP_KEY} PATH '$')) AS j \
    STRAIGHT_JOIN outbox o FORCE INDEX (PRIMARY) ON o.dedup_key = j.dedup_key \
    SET o.lease_token = ?, o.leased_until = CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND, o.attempts = o.attempts + 1, o.version = o.version + 1 \
    WHERE o.delivered_at IS NULL AND o.given_up_at IS NULL"
);

impl Guarded for LeaseDeliveries {
    const NAME: &'static str = "lease_deliveries";
    /// Most passes find no due effect. They end after one read, without BEGIN and ROLLBACK.
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = Vec<Delivery>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Vec<Delivery>> {
        if tx.is_resumed() {
            let mine = tx.rows(READ_LEASED_ROWS, (self.token,)).await?;
            if !mine.is_empty() {
                return refuse(mine);
            }
        }
        let (find, params): (_, Params) = match &self.scope {
            Scope::Batch(batch) => (FIND_DUE_EFFECTS_OF_BATCH, (*batch, *batch, self.most).into()),
            Scope::Partition(partition) => (FIND_DUE_EFFECTS, (partition, self.most).into()),
            Scope::Events => (FIND_DUE_EVENTS, (self.most,).into()),
            Scope::NewEvents => (FIND_NEW_EVENTS, (self.most,).into()),
        };
        let mut due: Vec<String> = tx.look_one(find, params).await?;
        if due.is_empty() {
            return refuse(Vec::new());
        }
        due.sort_unstable();

        let mut trip = Trip::default();
        let mut locks = Vec::new();
        for chunk in due.chunks(LOCKED_AT_ONCE) {
            let keys: Vec<Value> = (0..LOCKED_AT_ONCE).map(|at| chunk[at.min(chunk.len() - 1)].as_str().into()).collect();
            locks.push(trip.read::<Delivery>(LOCK_FREE_DUE_ROWS, keys));
        }
        let mut answers = tx.together(trip).await?;

        let mut leased = Vec::new();
        for locked in locks {
            leased.extend(answers.take(locked)?);
        }
        if leased.is_empty() {
            return refuse(leased);
        }
        let keys = json!(leased.iter().map(|one| &one.key).collect::<Vec<_>>()).to_string();
        tx.commit_with(vec![(LEASE_LOCKED_ROWS, (keys, self.token, LEASE_S).into()), (EXPECT_KEPT, (leased.len(),).into())]).await?;
        commit(leased)
    }

    fn outcome_name(outcome: &Vec<Delivery>) -> &'static str {
        if outcome.is_empty() { "nothing_due" } else { "leased" }
    }
}

/// Width of the message columns, in characters.
pub const MESSAGE_MAX: usize = 1024;

/// Shortens a text to the width of a message column.
pub fn clip(text: &str) -> String {
    text.chars().take(MESSAGE_MAX).collect()
}
