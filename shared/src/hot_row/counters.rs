//! Numbers between two bounds that many callers change at once: balances, stocks, quotas.
//!
//! Guards: the row's lock, the value and sequence that were read with it, and the operation's id, which is new.
//! Locks: the counter's row, then only new rows of its log.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use model::ids::{CounterKey, OperationId};
use model::rows::FromRow;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::fold::{Counter, Verdict};
use super::groups::Unanswered;
use super::merge::{Applied, HotRow, Locked, Patience};
use super::merger::{Merger, Merging};
use crate::error::StoreError;
use crate::packet::{Statement, guarded, insert};
use crate::sql::{require, sql};
use crate::store::Store;
use crate::tx::{Ended, Guarded, Inserted, Tx, TxResult, commit, refuse};

const LOCK_COUNTER: &str = "/* counters.lock_counter */ \
    SELECT value, low, high, sequence FROM hot_counter FORCE INDEX (PRIMARY) WHERE counter_key = ? FOR UPDATE";

const READ_COUNTER: &str = "/* counters.read_counter */ SELECT value, low, high, sequence FROM hot_counter WHERE counter_key = ?";

const INSERT_ABSENT_COUNTER: &str = "/* counters.insert_absent_counter */ \
    INSERT INTO hot_counter (counter_key, value, low, high) VALUES (?, ?, ?, ?)";

const INSERT_NEW_OPERATIONS: &str = "/* counters.insert_new_operations */ \
    INSERT INTO hot_log (operation_id, counter_key, delta, verdict, sequence, after_value) VALUES (?, ?, ?, ?, ?, ?)";

/// Decides about a single operation by the row that this statement locks. The bounds are compared as DECIMAL, which can hold every sum of
/// two BIGINT. `LAST_INSERT_ID` puts the new value, as an unsigned number, into the server's answer, so no SELECT must read it.
const LOG_LONE_OPERATION: &str = "/* counters.log_lone_operation */ \
    INSERT INTO hot_log (operation_id, counter_key, delta, verdict, sequence, after_value) \
    SELECT ?, counter_key, ?, IF(CAST(value AS DECIMAL(20)) + ? BETWEEN low AND high, ?, ?), \
        IF(CAST(value AS DECIMAL(20)) + ? BETWEEN low AND high, sequence + 1, NULL), \
        IF(CAST(value AS DECIMAL(20)) + ? BETWEEN low AND high, CAST(LAST_INSERT_ID(value + ?) AS SIGNED), NULL) \
    FROM hot_counter WHERE counter_key = ? FOR UPDATE";

/// Fails unless the statement before it logged the operation: the counter may have been created after that statement. The server's answer
/// has the new sequence.
const ADD_WITHIN_BOUNDS: &str = sql!(
    "/* counters.add_within_bounds */ \
    UPDATE hot_counter SET value = value + ?, sequence = LAST_INSERT_ID(sequence + 1), \
        updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE counter_key = ? AND IF(CAST(value AS DECIMAL(20)) + ? BETWEEN low AND high, ",
    require!("ROW_COUNT() = 1"),
    ", FALSE)"
);

const READ_KNOWN_OPERATIONS: &str = sql!(
    "/* counters.read_known_operations */ \
    SELECT logged.operation_id, logged.counter_key, logged.delta, logged.verdict, logged.sequence, logged.after_value \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN hot_log logged FORCE INDEX (PRIMARY) ON logged.operation_id = asked.operation_id"
);

const SET_READ_COUNTER: &str = "/* counters.set_read_counter */ \
    UPDATE hot_counter SET value = ?, sequence = ?, updated_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE counter_key = ? AND value = ? AND sequence = ?";

/// One change of a counter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addition {
    pub operation: OperationId,
    pub delta: i64,
}

/// A counter as a hot row.
#[derive(Debug, Clone)]
pub struct CounterRow(CounterKey);

/// The counters of one database, for one process.
///
/// Each operation gets one verdict, even if several processes send it repeatedly. `hot_log` stores the verdict under
/// the operation's id, with a sequence without gaps and the value after it. The bounds hold at every moment.
#[derive(Clone)]
pub struct Counters {
    store: Store,
    merger: Merger<CounterRow>,
}

impl Counters {
    pub fn new(store: Store, merging: Merging) -> Self {
        Self { merger: Merger::new(store.clone(), merging), store }
    }

    /// `false`: a counter with this name already exists and is not changed.
    ///
    /// # Errors
    /// The errors of any transaction, and an error if the value is outside the bounds.
    pub async fn create(&self, counter: &CounterKey, from: Counter) -> Result<bool, StoreError> {
        self.store.run(&CreateCounter { counter, from }).await
    }

    /// `None`: there is no such counter.
    ///
    /// # Errors
    /// The errors of any read.
    pub async fn read(&self, counter: &CounterKey) -> Result<Option<Counter>, StoreError> {
        self.store.first(READ_COUNTER, (counter,)).await
    }

    /// Adds `delta` if the sum stays between the bounds. An operation that is sent again with the same id gets the same verdict.
    ///
    /// # Errors
    /// Why the operation has no verdict; see [`Merger::submit`].
    pub async fn add(
        &self,
        counter: &CounterKey,
        operation: OperationId,
        delta: i64,
        deadline: Instant,
    ) -> Result<Verdict, Unanswered<StoreError>> {
        self.merger.submit(CounterRow(counter.clone()), Addition { operation, delta }, deadline).await
    }
}

impl HotRow for CounterRow {
    type Operation = Addition;
    type Verdict = Verdict;
    type Ground = Counter;

    const UNIT: &'static str = "merge_additions";

    fn key(&self) -> String {
        format!("counter:{}", self.0)
    }

    async fn lock(&self, tx: &mut Tx<'_>, _: Patience) -> Result<Locked<Self>, StoreError> {
        let counter = tx.first::<Counter>(LOCK_COUNTER, (&self.0,)).await?;
        Ok(counter.map_or(Locked::Refused(Verdict::NoCounter), Locked::Held))
    }

    async fn apply(
        &self,
        tx: &mut Tx<'_>,
        counter: Counter,
        additions: &[Addition],
        looks_first: bool,
    ) -> Result<Applied<Verdict>, StoreError> {
        // Few operations are sent twice. So stored operations are read only after a duplicate key.
        let known = if looks_first { self.known(tx, additions).await? } else { BTreeMap::new() };
        let (after, verdicts) = decide(counter, additions, &known);
        let mut writes = Vec::new();
        if after.sequence != counter.sequence {
            let set = (after.value, after.sequence, &self.0, counter.value, counter.sequence);
            writes.extend(guarded(SET_READ_COUNTER, set));
        }
        writes.extend(self.log(additions, &verdicts, &known));
        Ok(if writes.is_empty() { Applied::Nothing(verdicts) } else { Applied::Written(verdicts, writes) })
    }

    async fn apply_alone(&self, tx: &mut Tx<'_>, Addition { operation, delta }: &Addition) -> Result<Option<Verdict>, StoreError> {
        let (refusal, refused) = if *delta < 0 { (Verdict::TooLow, TOO_LOW) } else { (Verdict::TooHigh, TOO_HIGH) };
        let writes = vec![
            (LOG_LONE_OPERATION, (operation, delta, delta, APPLIED, refused, delta, delta, delta, &self.0).into()),
            (ADD_WITHIN_BOUNDS, (delta, &self.0, delta).into()),
        ];
        let (Ended::Committed, answers) = tx.end_with_answers(writes).await? else { return Ok(None) };
        // The first answer is that of BEGIN.
        match &answers[..] {
            [_, logged, ..] if logged.changed == 0 => Ok(Some(Verdict::NoCounter)),
            [_, _, added, ..] if added.changed == 0 => Ok(Some(refusal)),
            [_, logged, added, ..] => Ok(Some(Verdict::Applied { sequence: added.insert_id, after: logged.insert_id.cast_signed() })),
            _ => Err(StoreError::corrupt("the packet of a counter's operation has too few answers")),
        }
    }
}

/// An operation of the log.
#[derive(Clone, Copy)]
struct Logged {
    delta: i64,
    verdict: Verdict,
}

/// The counter after the operations, and their verdicts in order. An operation that occurs twice, or is already stored, keeps its first
/// verdict.
fn decide(counter: Counter, additions: &[Addition], known: &BTreeMap<OperationId, Logged>) -> (Counter, Vec<Verdict>) {
    let mut after = counter;
    let mut decided: BTreeMap<&OperationId, Logged> = BTreeMap::new();
    let verdicts = additions
        .iter()
        .map(|Addition { operation, delta }| {
            if let Some(earlier) = known.get(operation).or_else(|| decided.get(operation)) {
                return if earlier.delta == *delta { earlier.verdict } else { Verdict::IdReused };
            }
            let verdict = after.decide(*delta);
            decided.insert(operation, Logged { delta: *delta, verdict });
            verdict
        })
        .collect();
    (after, verdicts)
}

/// Stored form of a verdict: its number, sequence and value.
type Logs = (i64, Option<u64>, Option<i64>);

const APPLIED: i64 = 1;
const TOO_LOW: i64 = 2;
const TOO_HIGH: i64 = 3;

/// `None`: the verdict is not stored.
fn logs(verdict: Verdict) -> Option<Logs> {
    match verdict {
        Verdict::Applied { sequence, after } => Some((APPLIED, Some(sequence), Some(after))),
        Verdict::TooLow => Some((TOO_LOW, None, None)),
        Verdict::TooHigh => Some((TOO_HIGH, None, None)),
        Verdict::IdReused | Verdict::NoCounter => None,
    }
}

fn verdict_of(logged: Logs) -> Result<Verdict, StoreError> {
    match logged {
        (APPLIED, Some(sequence), Some(after)) => Ok(Verdict::Applied { sequence, after }),
        (TOO_LOW, ..) => Ok(Verdict::TooLow),
        (TOO_HIGH, ..) => Ok(Verdict::TooHigh),
        (code, ..) => Err(StoreError::corrupt(format!("the log of a counter has the verdict {code}"))),
    }
}

impl CounterRow {
    /// The statements that insert the operations that the log does not contain yet.
    fn log(&self, additions: &[Addition], verdicts: &[Verdict], known: &BTreeMap<OperationId, Logged>) -> Vec<Statement> {
        let mut seen = BTreeSet::new();
        let mut is_new = |addition: &Addition| !known.contains_key(&addition.operation) && seen.insert(addition.operation.clone());
        let row = |(addition, verdict): (&Addition, &Verdict)| {
            let (code, sequence, after) = logs(*verdict)?;
            Some((&addition.operation, &self.0, addition.delta, code, sequence, after).into())
        };
        insert(INSERT_NEW_OPERATIONS, additions.iter().zip(verdicts).filter(|(addition, _)| is_new(addition)).filter_map(row))
    }

    async fn known(&self, tx: &mut Tx<'_>, additions: &[Addition]) -> Result<BTreeMap<OperationId, Logged>, StoreError> {
        let ids: Vec<&OperationId> = additions.iter().map(|addition| &addition.operation).collect();
        let mut known = BTreeMap::new();
        for row in tx.rows::<LogRow>(READ_KNOWN_OPERATIONS, (json!(ids).to_string(),)).await? {
            let is_ours = row.counter_key == self.0.as_str();
            let verdict = if is_ours { verdict_of((row.verdict, row.sequence, row.after_value))? } else { Verdict::IdReused };
            known.insert(row.operation_id, Logged { delta: row.delta, verdict });
        }
        Ok(known)
    }
}

#[derive(FromRow)]
struct LogRow {
    operation_id: OperationId,
    counter_key: String,
    delta: i64,
    verdict: i64,
    sequence: Option<u64>,
    after_value: Option<i64>,
}

struct CreateCounter<'c> {
    counter: &'c CounterKey,
    from: Counter,
}

impl Guarded for CreateCounter<'_> {
    const NAME: &'static str = "create_counter";
    type Outcome = bool;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<bool> {
        let Counter { value, low, high, .. } = self.from;
        match tx.insert_new(INSERT_ABSENT_COUNTER, (self.counter, value, low, high)).await? {
            Inserted::New(_) => commit(true),
            Inserted::Duplicate(_) => refuse(false),
        }
    }

    fn outcome_name(created: &bool) -> &'static str {
        if *created { "created" } else { "there_already" }
    }
}
