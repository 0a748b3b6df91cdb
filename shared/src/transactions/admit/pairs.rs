//! Orders the changes of one subject and target: refuses a late `sequence`, and finds the changes that a new one replaces.
//!
//! Guard: the row of the pair is new, or has the version read.

use std::collections::{BTreeMap, BTreeSet};

use mysql_async::prelude::FromRow;
use mysql_async::{Params, Row};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::decide::Admitted;
use super::{AdmitOutcome, Member};
use crate::decide::supersede::{Footprint, superseded};
use crate::error::StoreError;
use crate::ids::{OperationId, PartitionKey, pair_key};
use crate::moment::Moment;
use crate::packet::{Statement, guarded_list, insert};
use crate::request::Request;
use crate::sql::sql;
use crate::state::{Action, OperationStatus};
use crate::tx::typed;

/// A pair lists its newest open changes up to this number of places. An older change is not replaced, and lands in order.
const LISTED_PLACES_MAX: usize = 500;
const MINUTE_US: i64 = 60_000_000;

const READ_PAIRS: &str = sql!(
    "/* admit.read_pairs */ \
    SELECT pair.pair_key, pair.version, pair.sequence, pair.sequence_operation_id, numbered.status AS sequence_status, pair.open_changes, \
        DATE_FORMAT(pair.last_admitted_at, '%Y-%m-%d %H:%i:%s.%f') AS last_admitted_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (pair_key {KEY} PATH '$')) AS asked \
    STRAIGHT_JOIN change_pair pair FORCE INDEX (PRIMARY) ON pair.pair_key = asked.pair_key \
    LEFT JOIN operation numbered FORCE INDEX (PRIMARY) ON numbered.operation_id = pair.sequence_operation_id"
);

/// The present state of the changes that these pairs list.
const READ_LISTED_CHANGES: &str = sql!(
    "/* admit.read_listed_changes */ \
    SELECT request.operation_id, request.status, request.version, waiting.id AS row_id, \
        DATE_FORMAT(waiting.created_at, '%Y-%m-%d %H:%i:%s.%f') AS waits_since, DATE_FORMAT(waiting.rank_at, '%Y-%m-%d %H:%i:%s.%f') AS rank_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (pair_key {KEY} PATH '$')) AS asked \
    STRAIGHT_JOIN change_pair pair FORCE INDEX (PRIMARY) ON pair.pair_key = asked.pair_key \
    STRAIGHT_JOIN JSON_TABLE(CONVERT(pair.open_changes USING utf8mb4), '$[*]' COLUMNS ( \
        operation_id {UUID} PATH '$.operation')) AS listed \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = request.operation_id"
);

const INSERT_ABSENT_PAIRS: &str = "/* admit.insert_absent_pairs */ \
    INSERT INTO change_pair (pair_key, last_admitted_at, sequence, sequence_operation_id, open_changes) VALUES (?, ?, ?, ?, ?)";

const ADVANCE_READ_PAIRS: &str = sql!(
    "/* admit.advance_read_pairs */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (pair_key {KEY} PATH '$.pair', \
        version BIGINT UNSIGNED PATH '$.version', last_admitted_at VARCHAR(26) PATH '$.at', sequence BIGINT UNSIGNED PATH '$.sequence', \
        sequence_operation_id VARCHAR(36) PATH '$.sequence_of', open_changes LONGTEXT PATH '$.open')) AS asked \
    STRAIGHT_JOIN change_pair pair FORCE INDEX (PRIMARY) ON pair.pair_key = asked.pair_key \
    SET pair.last_admitted_at = CAST(asked.last_admitted_at AS DATETIME(6)), pair.sequence = asked.sequence, \
        pair.sequence_operation_id = asked.sequence_operation_id, pair.open_changes = asked.open_changes, pair.version = pair.version + 1 \
    WHERE pair.version = asked.version"
);

/// The pairs of the members, by their keys.
#[derive(Debug, Default)]
pub(super) struct Pairs {
    all: BTreeMap<String, Pair>,
    /// Time of the last change that this transaction admits.
    last_admitted_at: Option<Moment>,
}

#[derive(Debug, Default)]
struct Pair {
    /// `None`: the pair has no row yet.
    version: Option<u64>,
    last_admitted_at: Option<Moment>,
    /// The last sequence, with its request and the status of that request.
    sequence: Option<(u64, OperationId)>,
    sequence_status: Option<OperationStatus>,
    /// Oldest first.
    open: Vec<OpenChange>,
    /// This transaction admits a change of the pair.
    is_changed: bool,
}

/// An entry of `change_pair.open_changes`.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Listed {
    pub operation: OperationId,
    places: Footprint,
}

/// A change that waits, is in a batch or is FAILED.
#[derive(Debug)]
pub(super) struct OpenChange {
    pub listed: Listed,
    pub status: OperationStatus,
    pub version: u64,
    /// Its row in the waiting set. `None`: this transaction admits it.
    pub row: Option<u64>,
    waits_since: Moment,
    rank_at: Moment,
}

/// The position of an admitted change.
#[derive(Debug)]
pub(super) struct Position {
    /// Later than that of each earlier change of its pair.
    pub admitted_at: Moment,
    /// These two are taken over from the waiting changes that it replaces.
    pub waits_since: Moment,
    pub rank_at: Moment,
    pub superseded: Vec<OpenChange>,
}

#[derive(FromRow)]
struct PairRow {
    pair_key: String,
    version: u64,
    sequence: Option<u64>,
    sequence_operation_id: Option<OperationId>,
    sequence_status: Option<OperationStatus>,
    open_changes: String,
    last_admitted_at: String,
}

#[derive(FromRow)]
struct ChangeRow {
    operation_id: OperationId,
    status: OperationStatus,
    version: u64,
    row_id: u64,
    waits_since: String,
    rank_at: String,
}

fn key_of(request: &Request) -> String {
    pair_key(request.subject.as_str(), request.target.as_str())
}

pub(super) fn moment(text: &str) -> Result<Moment, StoreError> {
    Moment::from_sql(text).ok_or_else(|| StoreError::corrupt(format!("a stored time reads {text:?}")))
}

/// No statement if no member is a change.
pub(super) fn reads(members: &[Member]) -> Vec<Statement> {
    let mut keys: Vec<String> = members.iter().filter(|one| one.request.action == Action::Change).map(|one| key_of(&one.request)).collect();
    keys.sort_unstable();
    keys.dedup();
    let statements = [READ_PAIRS, READ_LISTED_CHANGES].into_iter().filter(|_| !keys.is_empty());
    statements.map(|sql| (sql, (json!(keys).to_string(),).into())).collect()
}

impl Pairs {
    /// From the answers to [`reads`].
    pub fn read(answers: Vec<Vec<Row>>) -> Result<Self, StoreError> {
        let (mut answers, mut pairs) = (answers.into_iter(), Self::default());
        let rows = typed::<PairRow>(READ_PAIRS, answers.next().unwrap_or_default())?;
        let changes = typed::<ChangeRow>(READ_LISTED_CHANGES, answers.next().unwrap_or_default())?;
        let changes: BTreeMap<&OperationId, &ChangeRow> = changes.iter().map(|row| (&row.operation_id, row)).collect();
        for row in rows {
            let corrupt = |why| StoreError::corrupt(format!("the open changes of pair {}: {why}", row.pair_key));
            let mut open = Vec::new();
            for listed in serde_json::from_str::<Vec<Listed>>(&row.open_changes).map_err(corrupt)? {
                let Some(now) = changes.get(&listed.operation).filter(|now| !now.status.is_terminal()) else { continue };
                let (waits_since, rank_at) = (moment(&now.waits_since)?, moment(&now.rank_at)?);
                open.push(OpenChange { listed, status: now.status, version: now.version, row: Some(now.row_id), waits_since, rank_at });
            }
            let (last_admitted_at, sequence) = (Some(moment(&row.last_admitted_at)?), row.sequence.zip(row.sequence_operation_id));
            pairs.all.insert(
                row.pair_key,
                Pair {
                    version: Some(row.version),
                    last_admitted_at,
                    sequence,
                    sequence_status: row.sequence_status,
                    open,
                    is_changed: false,
                },
            );
        }
        Ok(pairs)
    }

    /// Refuses a change with a lower sequence than the last one of its pair, whatever places the two have. If that request has given its
    /// number back, the marks of the places decide.
    pub fn check_sequence(&self, request: &Request) -> Result<(), AdmitOutcome> {
        use OperationStatus::{InBatch, Merged, Waiting};
        match (request.sequence, self.all.get(&key_of(request)).map(|pair| (&pair.sequence, pair.sequence_status))) {
            (Some(own), Some((Some((highest, of)), Some(status @ (Waiting | InBatch | Merged))))) if own < *highest => {
                Err(AdmitOutcome::StaleSequence { sequence: *highest, operation: of.clone(), is_merged: status == Merged })
            }
            _ => Ok(()),
        }
    }

    /// Adds an admitted change to its pair. `origin` is its partition before all splits, so it also replaces a change from before a split.
    /// With `only`, it replaces no other requests than these.
    pub fn append(
        &mut self,
        Admitted { member, change, .. }: &Admitted<'_>,
        origin: &PartitionKey,
        only: Option<&BTreeSet<OperationId>>,
        now: Moment,
    ) -> Position {
        let pair = self.all.entry(key_of(&member.request)).or_default();
        let admitted_at = pair.last_admitted_at.max(self.last_admitted_at).map_or(now, |last| now.max(last.plus_us(1)));
        let places = Footprint::of(origin.as_str(), change);
        let may_go =
            |one: &OpenChange| one.status != OperationStatus::InBatch && only.is_none_or(|only| only.contains(&one.listed.operation));
        let open: Vec<_> = pair.open.iter().map(|one| (&one.listed.places, may_go(one))).collect();
        let mut answers = superseded(&places, &open).into_iter();
        let superseded: Vec<OpenChange> = pair.open.extract_if(.., |_| answers.next().unwrap_or_default()).collect();
        let waiting = || superseded.iter().filter(|one| one.status == OperationStatus::Waiting);
        let waits_since = waiting().map(|one| one.waits_since).fold(now, Moment::min);
        let rank_at = waiting().map(|one| one.rank_at).fold(now.plus_us(-5 * MINUTE_US * i64::from(member.request.priority)), Moment::min);
        let listed = Listed { operation: member.operation.clone(), places };
        pair.open.push(OpenChange { listed, status: OperationStatus::Waiting, version: 1, row: None, waits_since, rank_at });
        while pair.open.iter().map(|one| one.listed.places.places()).sum::<usize>() > LISTED_PLACES_MAX {
            pair.open.remove(0);
        }
        if let Some(sequence) = member.request.sequence {
            (pair.sequence, pair.sequence_status) = (Some((sequence, member.operation.clone())), Some(OperationStatus::Waiting));
        }
        (pair.last_admitted_at, pair.is_changed, self.last_admitted_at) = (Some(admitted_at), true, Some(admitted_at));
        Position { admitted_at, waits_since, rank_at, superseded }
    }

    /// The guarded writes of the pairs, in ascending order.
    pub fn writes(&self) -> Vec<Statement> {
        let (mut absent, mut read): (Vec<Params>, Vec<Value>) = (Vec::new(), Vec::new());
        for (key, pair) in self.all.iter().filter(|(_, pair)| pair.is_changed) {
            let open = json!(pair.open.iter().map(|one| &one.listed).collect::<Vec<_>>()).to_string();
            let (at, (sequence, of)) = (pair.last_admitted_at.map(Moment::to_sql), pair.sequence.clone().unzip());
            let Some(version) = pair.version else {
                absent.push((key, at, sequence, of.as_ref(), open).into());
                continue;
            };
            let mut row = json!({ "pair": key, "version": version, "at": at, "open": open });
            if sequence.is_some() {
                (row["sequence"], row["sequence_of"]) = (json!(sequence), json!(of));
            }
            read.push(row);
        }
        [insert(INSERT_ABSENT_PAIRS, absent), guarded_list(ADVANCE_READ_PAIRS, &read)].concat()
    }
}
