//! Forgets the numbers of some places, so that the next build lands with any number. The history still shows them.
//!
//! Guard: no change of these places with a number is underway, because it would bring its number back.
//! Locks, in house order: marks, operations, audit.

use std::collections::BTreeSet;

use api::holds::{Sequence, meets_keys};
use model::decide::values::order::{Mark, Stage};
use model::ids::{OperationId, PartitionKey};
use serde_json::json;

use crate::read::marks::READ_MARKS_OF_PATHS;
use crate::read::moves::FileMove;
use crate::read::siblings::READ_KEYS;
use crate::sql::sql;
use crate::transactions::command::{Change, Command, CommandOutcome, Concerns};
use crate::tx::{Guarded, Tx, TxResult, refuse};

#[derive(Debug, Clone)]
pub struct ResetSequence {
    pub partition: PartitionKey,
    pub path: String,
    /// The moves that have brought the file to this path. The builds that they have left behind also count for the order.
    pub moves: Vec<FileMove>,
    pub document: Option<String>,
    /// As people write them. Empty: all keys of the file.
    pub keys: Vec<String>,
    pub command: Command,
}

/// The merged requests with a number in the history of a file. A subject's number also counts after its mark is deleted.
const READ_NUMBERED: &str = sql!(
    "/* reset_sequence.read_numbered */ SELECT MAX(request.operation_id), changed.key_name \
    FROM value_change changed FORCE INDEX (idx_value_key) \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = changed.operation_id \
    WHERE changed.path = ? AND changed.partition_key = ? AND changed.left_on IS NULL AND request.sequence IS NOT NULL \
        AND request.status = {OperationStatus::Merged} \
    GROUP BY request.subject_id, request.target_key, changed.key_name"
);

const CLEAR_NUMBERED_MARKS: &str = sql!(
    "/* reset_sequence.clear_numbered_marks */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = listed.operation_id \
    SET mark.sequence = NULL, mark.is_inherited = 0, mark.version = mark.version + 1 WHERE mark.sequence IS NOT NULL"
);

const RESET_NUMBERED_REQUESTS: &str = sql!(
    "/* reset_sequence.reset_numbered_requests */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = listed.operation_id \
    SET request.is_sequence_reset = 1, request.version = request.version + 1 WHERE request.is_sequence_reset = 0"
);

impl Guarded for ResetSequence {
    const NAME: &'static str = "reset_sequence";
    /// A refusal names the request or the proposal that is underway.
    type Outcome = CommandOutcome<OperationId>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Self::Outcome> {
        if let Some(done) = self.command.done_before(tx).await? {
            return refuse(done);
        }
        let branch: Vec<PartitionKey> = tx.rows(READ_KEYS, (&self.partition,)).await?;
        let paths: BTreeSet<&String> = self.moves.iter().map(|moved| &moved.from).chain([&self.path]).collect();
        let mut marks: Vec<Mark> = tx.rows(READ_MARKS_OF_PATHS, (json!(paths).to_string(),)).await?;
        marks.retain(|mark| self.is_of_file(mark, &branch) && mark.sequence.is_some() && self.names(&mark.keys()));
        if let Some(open) = marks.iter().find(|mark| matches!(mark.stage(), Stage::Proposed | Stage::Waiting | Stage::InBatch)) {
            return refuse(CommandOutcome::Refused(open.operation_id.clone()));
        }
        let marked: BTreeSet<&OperationId> = marks.iter().map(|mark| &mark.operation_id).collect();
        let mut numbered = Vec::new();
        for partition in branch {
            numbered.extend(tx.rows::<(OperationId, String)>(READ_NUMBERED, (&self.path, partition)).await?);
        }
        let mut requests = marked.clone();
        requests.extend(numbered.iter().filter(|(_, key)| key.is_empty() || self.names(std::slice::from_ref(key))).map(|(id, _)| id));
        let cleared = tx.write_list(CLEAR_NUMBERED_MARKS, &Vec::from_iter(marked)).await?;
        if cleared + tx.write_list(RESET_NUMBERED_REQUESTS, &Vec::from_iter(requests)).await? == 0 {
            return refuse(CommandOutcome::Already { state: self.state(None) });
        }
        let highest = marks.iter().max_by_key(|mark| (mark.stage() == Stage::Landed, mark.sequence));
        let operation = highest.filter(|mark| mark.status.is_some()).map(|mark| mark.operation_id.clone());
        let change = Change { before: self.state(highest.and_then(|mark| mark.sequence)), after: self.state(None) };
        self.command.conclude(tx, &Concerns { partition: Some(self.partition.clone()), operation, batch: None }, change).await
    }
}

impl ResetSequence {
    fn is_of_file(&self, mark: &Mark, branch: &[PartitionKey]) -> bool {
        if mark.path == self.path {
            return mark.partition_key == self.partition;
        }
        branch.contains(&mark.partition_key) && self.moves.iter().any(|moved| moved.has_left_behind(mark))
    }

    fn names(&self, keys: &[String]) -> bool {
        meets_keys(keys, self.document.as_deref(), &self.keys)
    }

    fn state(&self, sequence: Option<u64>) -> serde_json::Value {
        json!(Sequence { path: self.path.clone(), keys: self.keys.clone(), sequence })
    }
}
