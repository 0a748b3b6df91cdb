//! Refuses a lower number of the same subject and target, also for other places. After build 6, build 5 must not set another key.
//!
//! It needs no guard. Two simultaneous changes of the same file meet in its marks, and the order of the others does not matter.

use std::collections::BTreeMap;

use model::decide::values::order::Mark;
use model::ids::{OperationId, SubjectId, TargetKey, pair_key};
use model::request::Request;
use model::request::subject::naming_keys;
use model::rows::FromRow;
use model::state::OperationStatus;
use serde_json::json;

use super::{AdmitOutcome, Member};
use crate::sql::sql;
use crate::tx::{RowsOf, Trip};

/// For each subject and target: the newest change with a number that waits, is in a batch or is merged. It does not count after a reset,
/// nor if its partition has left it on another branch. Nor does it count if the subject names a path that its file has left, because
/// the next file at that path has the same subject.
const READ_LAST_NUMBERS: &str = sql!(
    "/* admit.read_last_numbers */ \
    SELECT numbered.subject_id, numbered.target_key, numbered.operation_id, numbered.sequence, numbered.status, \
        EXISTS (SELECT 1 FROM place_mark mark FORCE INDEX (PRIMARY) WHERE mark.operation_id = numbered.operation_id) AS has_marks \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN operation numbered FORCE INDEX (PRIMARY) ON numbered.operation_id = ( \
        SELECT earlier.operation_id FROM operation earlier FORCE INDEX (idx_subject_target) \
        WHERE earlier.subject_id = asked.subject_id AND earlier.target_key = asked.target_key AND earlier.sequence IS NOT NULL \
            AND earlier.status IN ({OperationStatus::Waiting}, {OperationStatus::InBatch}, {OperationStatus::Merged}) \
        ORDER BY earlier.subject_id DESC, earlier.target_key DESC, earlier.operation_id DESC LIMIT 1) \
    WHERE numbered.is_sequence_reset = 0 \
        AND (SELECT changed.left_on FROM value_change changed FORCE INDEX (PRIMARY) \
            WHERE changed.batch_id = numbered.batch_id AND changed.operation_id = numbered.operation_id LIMIT 1) IS NULL \
        AND (SELECT 1 FROM value_change moved FORCE INDEX (PRIMARY) \
            WHERE moved.batch_id = numbered.batch_id AND moved.operation_id = numbered.operation_id AND moved.first_path <> moved.path \
                AND LOCATE(moved.first_path, CAST(numbered.subject_id AS BINARY)) > 0 LIMIT 1) IS NULL \
        AND (SELECT 1 FROM place_mark own FORCE INDEX (PRIMARY) \
            LEFT JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = own.partition_key \
            WHERE own.operation_id = numbered.operation_id AND settings.partition_key IS NULL LIMIT 1) IS NULL"
);

/// The last number of each pair, by the key of the pair.
#[derive(Debug, Default)]
pub(super) struct Numbers(BTreeMap<String, Numbered>);

#[derive(Debug, FromRow)]
pub(super) struct Numbered {
    subject_id: SubjectId,
    target_key: TargetKey,
    operation_id: OperationId,
    sequence: u64,
    status: OperationStatus,
    /// `false`: release a482c83 has merged it, and its places are not stored any more.
    has_marks: bool,
}

/// No statement if there is no pair.
pub(super) fn read(trip: &mut Trip, pairs: &[(&SubjectId, &TargetKey)]) -> Option<RowsOf<Numbered>> {
    let pairs: Vec<_> = pairs.iter().map(|(subject, target)| json!({ "subject": subject, "target": target })).collect();
    if pairs.is_empty() { None } else { Some(trip.read(READ_LAST_NUMBERS, (json!(pairs).to_string(),))) }
}

impl Numbers {
    pub fn of(rows: Vec<Numbered>) -> Self {
        let mut numbers = Self::default();
        for numbered in rows {
            numbers.raise(numbered);
        }
        numbers
    }

    fn raise(&mut self, numbered: Numbered) {
        let key = pair_key(numbered.subject_id.as_str(), numbered.target_key.as_str());
        if self.0.get(&key).is_none_or(|known| known.sequence <= numbered.sequence) {
            self.0.insert(key, numbered);
        }
    }

    /// Notes the number of a change that this transaction admits.
    pub fn add(&mut self, Member { operation, request, .. }: &Member) {
        let Some(sequence) = request.sequence else { return };
        self.raise(Numbered {
            subject_id: request.subject.clone(),
            target_key: request.target.clone(),
            operation_id: operation.clone(),
            sequence,
            status: OperationStatus::Waiting,
            has_marks: true,
        });
    }

    /// `without_value`: the places of the change that have no later value. `met`: the marks that share a place with it.
    pub fn check(&self, request: &Request, waits_in_turn: bool, without_value: Vec<String>, met: &[&Mark]) -> Result<(), AdmitOutcome> {
        let Some(last) = self.0.get(&pair_key(request.subject.as_str(), request.target.as_str())) else { return Ok(()) };
        let is_merged = last.status == OperationStatus::Merged;
        if request.sequence.is_none_or(|own| own >= last.sequence) || waits_in_turn && !is_merged {
            return Ok(());
        }

        // The keys `http_proxy` and `HTTP_PROXY` give one stored subject, but each has its own numbers.
        let has_other_keys = last.has_marks && met.iter().all(|mark| mark.operation_id != last.operation_id);
        if has_other_keys && naming_keys(request).is_some() {
            return Ok(());
        }

        let sequence = last.sequence;
        let operation = last.operation_id.clone();
        Err(if last.has_marks {
            AdmitOutcome::PartlyLate { sequence, operation, is_merged, without_value, doubt: None }
        } else {
            AdmitOutcome::StaleSequence { sequence, operation, is_merged }
        })
    }
}
