//! A newer request replaces an earlier one that has not merged: a change of the same places, or the grant of the same access.
//!
//! Guard: each replaced request has the version read.

mod grants;

use std::collections::BTreeMap;

use model::decide::values::order::Mark;
use model::decide::values::order::replacing::{self, Marked};
use model::ids::{OperationId, Principal};
use model::state::{Action, OperationStatus};
use mysql_async::Params;
use serde_json::{Value, json};

use super::decide::Admitted;
use super::marks::write::keep_replaced;
use super::write::Beside;
use crate::outbox::{Effect, PublishedRequest};
use crate::packet::{CHUNK, Statement, guarded_list, insert};
use crate::read::marks::READ_MARKS_BESIDE;
use crate::sql::sql;
use crate::tx::{Begin, Guarded, Tx, TxResult, outcomes, refuse};

/// It needs no guard of its own: a transaction that changes such a row also raises the version of its operation.
const DELETE_SUPERSEDED_ROWS: &str = "/* admit.delete_superseded_rows */ \
    DELETE waiting FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS asked \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (PRIMARY) ON waiting.id = asked.id";

const CLOSE_READ_CHANGES: &str = sql!(
    "/* admit.close_read_changes */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.operation', \
        version BIGINT UNSIGNED PATH '$.version', successor VARCHAR(36) PATH '$.by')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    SET request.status = {OperationStatus::Closed}, request.code = 'superseded', request.superseded_by = asked.successor, \
        request.message = CONCAT('the newer request ', asked.successor, ' sets the same keys'), \
        request.settled_at = CURRENT_TIMESTAMP(6), request.updated_at = CURRENT_TIMESTAMP(6), request.version = request.version + 1 \
    WHERE request.version = asked.version"
);

const INSERT_SUPERSESSIONS: &str = "/* admit.insert_supersessions */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, operation_id, before_state, after_state) \
    VALUES (?, 'supersede', ?, ?, ?, ?, ?, ?)";

/// The replaced changes, by their ids: one mark of each, its successor, and the caller who sent that.
pub(super) type Replaced<'a> = BTreeMap<&'a OperationId, (&'a Mark, &'a OperationId, &'a Principal)>;

/// Adds the writes that end the requests which the admitted ones replace.
pub(super) fn earlier_requests<'a>(admitted: &'a [Admitted<'_>], writes: &mut Beside) -> Replaced<'a> {
    let mut changes = Replaced::new();
    for new in admitted {
        for old in new.position.iter().flat_map(|position| &position.superseded) {
            changes.insert(&old.operation_id, (old, &new.member.operation, &new.member.principal));
        }
    }
    close_changes(&changes, writes);
    grants::close_failed(admitted, writes);
    grants::withdraw_underway(admitted, writes);
    changes
}

fn close_changes(changes: &Replaced<'_>, writes: &mut Beside) {
    let mut rows: Vec<u64> = Vec::new();
    let mut operations = Vec::new();
    let mut records: Vec<Params> = Vec::new();
    for (&id, &(old, new, actor)) in changes {
        rows.extend(old.waiting_row);
        operations.push(json!({ "operation": id, "version": old.version, "by": new }));
        let before = json!({ "status": old.status }).to_string();
        let after = json!({ "status": OperationStatus::Closed }).to_string();
        records.push((format!("supersede:{id}"), actor, format!("superseded by {new}"), &old.partition_key, id, before, after).into());
        let closed = PublishedRequest {
            operation: id,
            version: old.version + 1,
            partition: &old.partition_key,
            batch: None,
            subject_id: old.subject_id.as_str(),
            target_key: old.target_key.as_str(),
            action: Action::Change,
            status: OperationStatus::Closed,
        };
        writes.effects.push(Effect::publish_superseded(&closed, new));
    }
    rows.sort_unstable();
    if !rows.is_empty() {
        writes.waiting_rows.push((DELETE_SUPERSEDED_ROWS, (json!(rows).to_string(),).into()));
    }
    writes.operations.extend(guarded_list(CLOSE_READ_CHANGES, &operations));
    writes.records.extend(insert(INSERT_SUPERSESSIONS, records));
}

/// If a change without a number replaces build 5, it inherits the number 5.
const INHERIT_NUMBERS: &str = sql!(
    "/* replace_waiting.inherit_numbers */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', path {FILE_PATH} PATH '$.path', \
        sequence BIGINT UNSIGNED PATH '$.sequence')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id AND mark.path = asked.path \
    SET mark.sequence = asked.sequence, mark.is_inherited = 1, mark.version = mark.version + 1"
);

/// Replaces the members of a failed batch that wait again. The admissions of the newer changes could not, because the members were in the
/// batch. Refusals: `Nothing`, `Preempted`. Locks, in house order: marks, waiting rows, operations, outbox.
#[derive(Debug, Clone)]
pub struct ReplaceWaiting {
    pub operations: Vec<OperationId>,
}

outcomes! {
    #[derive(Copy)]
    pub enum ReplaceWaitingOutcome {
        Replaced = "replaced",
        Nothing = "nothing",
        Preempted = "preempted",
    }
}

impl Guarded for ReplaceWaiting {
    const NAME: &'static str = "replace_waiting";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = ReplaceWaitingOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<ReplaceWaitingOutcome> {
        let all: Vec<Mark> = tx.look_one(READ_MARKS_BESIDE, (json!(self.operations).to_string(),)).await?;
        let mut pairs = replacing::waiting(&all);
        pairs.retain(|(old, _)| self.operations.contains(&old[0].operation_id));
        pairs.truncate(CHUNK);
        if pairs.is_empty() {
            return refuse(ReplaceWaitingOutcome::Nothing);
        }
        let mut writes = Beside::default();
        writes.marks.extend(keep_replaced(pairs.iter().flat_map(|(old, _)| old.iter().copied())));
        writes.marks.extend(inherit_numbers(&pairs));
        let changes: Replaced<'_> =
            pairs.iter().map(|(old, new)| (&old[0].operation_id, (old[0], &new[0].operation_id, &new[0].principal))).collect();
        close_changes(&changes, &mut writes);
        tx.end(writes.alone()).await?.commit_or_rerun(ReplaceWaitingOutcome::Replaced, ReplaceWaitingOutcome::Preempted)
    }
}

fn inherit_numbers(pairs: &[(Marked<'_>, Marked<'_>)]) -> Option<Statement> {
    let mut heirs: Vec<(&Mark, u64)> = Vec::new();
    for (old, new) in pairs {
        for mark in new.iter().copied().filter(|mark| mark.own_sequence().is_none()) {
            let number = old.iter().filter(|old| old.is_in_file_of(mark)).filter_map(|old| old.sequence).max();
            if number > mark.sequence {
                heirs.extend(number.map(|number| (mark, number)));
            }
        }
    }
    heirs.sort_by_key(|(mark, _)| (&mark.operation_id, &mark.path));
    let rows: Vec<Value> =
        heirs.iter().map(|(mark, number)| json!({ "id": mark.operation_id, "path": mark.path, "sequence": number })).collect();
    (!rows.is_empty()).then(|| (INHERIT_NUMBERS, (json!(rows).to_string(),).into()))
}
