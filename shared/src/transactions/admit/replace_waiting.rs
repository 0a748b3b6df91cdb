//! Closes the members of a failed batch that wait again, if newer changes replace them. The admissions of those changes could not, because
//! the members were in the batch.
//!
//! Guard: each closed request has the version read. Refusals: `Nothing`, `Preempted`.
//! Locks, in house order: marks, waiting rows, operations, outbox.

use serde_json::{Value, json};

use super::marks::write::keep_replaced;
use super::supersede::Superseded;
use crate::decide::order::replacing::{self, Marked};
use crate::decide::order::{Mark, complete_marks};
use crate::ids::OperationId;
use crate::outbox;
use crate::packet::{CHUNK, Statement};
use crate::read::marks::READ_MARKS_BESIDE;
use crate::sql::sql;
use crate::tx::{Begin, Guarded, Tx, TxResult, outcomes, refuse};

/// If a change without a number replaces build 5, it inherits the number 5.
const INHERIT_NUMBERS: &str = sql!(
    "/* replace_waiting.inherit_numbers */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', path {FILE_PATH} PATH '$.path', \
        sequence BIGINT UNSIGNED PATH '$.sequence')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id AND mark.path = asked.path \
    SET mark.sequence = asked.sequence, mark.is_inherited = 1, mark.version = mark.version + 1"
);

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
        let all = complete_marks(tx.look_one(READ_MARKS_BESIDE, (json!(self.operations).to_string(),)).await?)?;
        let mut pairs = replacing::waiting(&all);
        pairs.retain(|(old, _)| self.operations.contains(&old[0].operation_id));
        pairs.truncate(CHUNK);
        if pairs.is_empty() {
            return refuse(ReplaceWaitingOutcome::Nothing);
        }
        let superseded = Superseded::of(pairs.iter().map(|(old, new)| (old[0], new[0])));
        let mut writes = Vec::from_iter(keep_replaced(pairs.iter().flat_map(|(old, _)| old.iter().copied())));
        writes.extend(inherit_numbers(&pairs));
        writes.extend(superseded.waiting_rows());
        writes.extend(superseded.operations());
        writes.extend(superseded.records());
        writes.extend(outbox::insert(&superseded.effects()));
        tx.end(writes).await?.commit_or_rerun(ReplaceWaitingOutcome::Replaced, ReplaceWaitingOutcome::Preempted)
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
