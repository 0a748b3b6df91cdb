//! Records the results of leased effects: delivered, postponed, returned or given up.
//!
//! Guard: the row is undelivered, and its lease still ours. Refusal: `LeaseLost`.
//! Locks: outbox rows through PRIMARY.

use serde_json::json;

use super::{LeaseToken, clip};
use crate::error::StoreError;
use crate::sql::sql;
use crate::tx::{Begin, Guarded, Tx, TxResult, commit, outcomes, refuse};

pub(crate) const DELIVER_LEASED_ROW: &str = "/* deliveries.deliver_leased_row */ \
    UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6), lease_token = NULL, leased_until = NULL, last_error = NULL, version = version + 1 \
    WHERE dedup_key = ? AND delivered_at IS NULL AND given_up_at IS NULL AND lease_token = ?";

const DELIVER_LEASED_ROWS: &str = sql!(
    "/* deliveries.deliver_leased_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (dedup_key {DEDUP_KEY} PATH '$.key')) AS j \
    STRAIGHT_JOIN outbox o FORCE INDEX (PRIMARY) ON o.dedup_key = j.dedup_key \
    SET o.delivered_at = CURRENT_TIMESTAMP(6), o.lease_token = NULL, o.leased_until = NULL, o.last_error = NULL, o.version = o.version + 1 \
    WHERE o.delivered_at IS NULL AND o.given_up_at IS NULL AND o.lease_token = ?"
);

const POSTPONE_LEASED_ROWS: &str = sql!(
    "/* deliveries.postpone_leased_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (dedup_key {DEDUP_KEY} PATH '$.key', \
        delay_s INT UNSIGNED PATH '$.delay_s', error VARCHAR(1024) PATH '$.error', taken_by INT UNSIGNED PATH '$.taken_by', \
        unused_attempts INT UNSIGNED PATH '$.unused_attempts')) AS j \
    STRAIGHT_JOIN outbox o FORCE INDEX (PRIMARY) ON o.dedup_key = j.dedup_key \
    SET o.due_at = CURRENT_TIMESTAMP(6) + INTERVAL j.delay_s SECOND, o.last_error = j.error, o.lease_token = NULL, o.leased_until = NULL, \
        o.attempts = o.attempts - j.unused_attempts, o.taken_by = j.taken_by, o.version = o.version + 1 \
    WHERE o.delivered_at IS NULL AND o.given_up_at IS NULL AND o.lease_token = ?"
);

const RETURN_LEASED_ROWS: &str = sql!(
    "/* deliveries.return_leased_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (dedup_key {DEDUP_KEY} PATH '$.key')) AS j \
    STRAIGHT_JOIN outbox o FORCE INDEX (PRIMARY) ON o.dedup_key = j.dedup_key \
    SET o.attempts = o.attempts - 1, o.lease_token = NULL, o.leased_until = NULL, o.version = o.version + 1 \
    WHERE o.delivered_at IS NULL AND o.given_up_at IS NULL AND o.lease_token = ?"
);

const GIVE_UP_LEASED_ROWS: &str = sql!(
    "/* deliveries.give_up_leased_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (dedup_key {DEDUP_KEY} PATH '$.key', \
        error VARCHAR(1024) PATH '$.error')) AS j \
    STRAIGHT_JOIN outbox o FORCE INDEX (PRIMARY) ON o.dedup_key = j.dedup_key \
    SET o.given_up_at = CURRENT_TIMESTAMP(6), o.last_error = j.error, o.lease_token = NULL, o.leased_until = NULL, o.version = o.version + 1 \
    WHERE o.delivered_at IS NULL AND o.given_up_at IS NULL AND o.lease_token = ?"
);

/// Result of a leased effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DeliveryOutcome {
    Delivered,
    Postponed {
        delay_s: u32,
        error: String,
        /// As [`Delivery::taken_by`](super::Delivery::taken_by), after this attempt.
        taken_by: u8,
    },
    /// As `Postponed`, for an event that has not left Muster: the attempt does not count.
    NotSent {
        delay_s: u32,
        error: String,
        taken_by: u8,
    },
    /// The relay had no time to perform it: it stays due, and the attempt does not count.
    Returned,
    /// The caller logs an alarm.
    GivenUp {
        error: String,
    },
}

/// Records the results of the rows that one pass leased, with one statement for each kind of result.
#[derive(Debug, Clone)]
pub struct RecordDeliveries {
    pub token: LeaseToken,
    /// By dedup key.
    pub outcomes: Vec<(String, DeliveryOutcome)>,
}

outcomes! {
    #[derive(Copy)]
    pub enum RecordDeliveriesOutcome {
        Recorded {
            /// Rows that another process has leased or delivered meanwhile.
            lost: usize,
        } = "recorded",
        /// The lease of every row was lost.
        LeaseLost = "lease_lost",
    }
}

impl Guarded for RecordDeliveries {
    const NAME: &'static str = "record_deliveries";
    type Outcome = RecordDeliveriesOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RecordDeliveriesOutcome> {
        let mut changed = 0;
        for (sql, is_meant) in RECORDS {
            let mut rows: Vec<&(String, DeliveryOutcome)> = self.outcomes.iter().filter(|(_, outcome)| is_meant(outcome)).collect();
            if rows.is_empty() {
                continue;
            }
            rows.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
            let rows: Vec<_> = rows.into_iter().map(|(key, outcome)| outcome.row(key)).collect();
            changed += tx.write(sql, (json!(rows).to_string(), self.token)).await? as usize;
        }
        match self.outcomes.len().checked_sub(changed) {
            Some(_) if changed == 0 => refuse(RecordDeliveriesOutcome::LeaseLost),
            Some(lost) => commit(RecordDeliveriesOutcome::Recorded { lost }),
            None => Err(StoreError::corrupt("more outbox rows were recorded than were performed")),
        }
    }

    /// If all results are of one kind, one statement stores them. If a lost answer causes a repetition, the repeated statement finds no
    /// lease and changes nothing.
    fn begin(&self) -> Begin {
        let kinds = RECORDS.iter().filter(|(_, is_meant)| self.outcomes.iter().any(|(_, outcome)| is_meant(outcome))).count();
        if kinds == 1 { Begin::Never } else { Begin::Before }
    }
}

type Record = (&'static str, fn(&DeliveryOutcome) -> bool);

const RECORDS: [Record; 4] = [
    (DELIVER_LEASED_ROWS, |outcome| matches!(outcome, DeliveryOutcome::Delivered)),
    (POSTPONE_LEASED_ROWS, |outcome| matches!(outcome, DeliveryOutcome::Postponed { .. } | DeliveryOutcome::NotSent { .. })),
    (RETURN_LEASED_ROWS, |outcome| matches!(outcome, DeliveryOutcome::Returned)),
    (GIVE_UP_LEASED_ROWS, |outcome| matches!(outcome, DeliveryOutcome::GivenUp { .. })),
];

impl DeliveryOutcome {
    fn row(&self, key: &str) -> serde_json::Value {
        match self {
            Self::Delivered | Self::Returned => json!({ "key": key }),
            Self::Postponed { delay_s, error, taken_by } => {
                json!({ "key": key, "delay_s": delay_s, "error": clip(error), "taken_by": taken_by, "unused_attempts": 0 })
            }
            Self::NotSent { delay_s, error, taken_by } => {
                json!({ "key": key, "delay_s": delay_s, "error": clip(error), "taken_by": taken_by, "unused_attempts": 1 })
            }
            Self::GivenUp { error } => json!({ "key": key, "error": clip(error) }),
        }
    }
}
