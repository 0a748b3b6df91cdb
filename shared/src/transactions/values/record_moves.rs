//! Stores the moves that one list of changed files shows, and deletes the halves that are complete or too old.
//!
//! Guards: no row of this comparison exists, and no other comparison has used one of the halves.
//! Refusals: `AlreadyRecorded`, `Preempted`. Locks, in house order: position, moves.

use model::decide::values::moves::Pair;
use model::state::{MoveEvidence, MoveState};
use serde_json::{Value, json};

use crate::packet::CHUNK;
use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, outcomes, refuse};

#[derive(Debug, Clone)]
pub struct RecordMoves {
    pub project: String,
    pub branch: String,
    /// At most 64 characters. It is the same if the reader repeats its step.
    pub comparison: String,
    pub commit_sha: String,
    pub author: Option<String>,
    pub moves: Vec<NewMove>,
    pub ended_halves: Vec<u64>,
}

#[derive(Debug, Clone)]
pub struct NewMove {
    pub pair: Pair,
    pub before_sha: String,
    pub blob_id: String,
}

outcomes! {
    pub enum RecordMovesOutcome {
        Recorded = "recorded",
        AlreadyRecorded = "already_recorded",
        Preempted = "preempted",
    }
}

pub(super) const LOCK_POSITION: &str =
    "/* record_moves.lock_position */ SELECT 1 FROM branch_position WHERE project = ? AND target_branch = ? FOR UPDATE";

const FIND_COMPARISON: &str =
    "/* record_moves.find_comparison */ SELECT 1 FROM file_move FORCE INDEX (idx_move_comparison) WHERE comparison = ? LIMIT 1";

const DELETE_HALVES: &str = sql!(
    "/* record_moves.delete_halves */ DELETE file_move FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS listed \
    STRAIGHT_JOIN file_move FORCE INDEX (PRIMARY) ON file_move.id = listed.id"
);

const INSERT_MOVES: &str = sql!(
    "/* record_moves.insert_moves */ \
    INSERT INTO file_move (project, target_branch, comparison, commit_sha, author, before_sha, old_path, new_path, blob_id, evidence, state) \
    SELECT ?, ?, ?, ?, LEFT(?, 255), listed.before_sha, listed.old_path, listed.new_path, listed.blob_id, listed.evidence, listed.state \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (before_sha {KEY} PATH '$.before', old_path {FILE_PATH} PATH '$.from', new_path {FILE_PATH} PATH '$.to', \
        blob_id {KEY} PATH '$.blob', evidence TINYINT PATH '$.evidence', state TINYINT PATH '$.state')) AS listed"
);

impl Guarded for RecordMoves {
    const NAME: &'static str = "record_moves";
    type Outcome = RecordMovesOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RecordMovesOutcome> {
        tx.exists(LOCK_POSITION, (&self.project, &self.branch)).await?;
        if tx.exists(FIND_COMPARISON, (&self.comparison,)).await? {
            return refuse(RecordMovesOutcome::AlreadyRecorded);
        }

        for ids in self.ended_halves.chunks(CHUNK) {
            if tx.write_list(DELETE_HALVES, ids).await? != ids.len() as u64 {
                return refuse(RecordMovesOutcome::Preempted);
            }
        }

        for some in self.moves.chunks(CHUNK) {
            let rows = some.iter().map(row_of).collect::<Value>().to_string();
            tx.write(INSERT_MOVES, (&self.project, &self.branch, &self.comparison, &self.commit_sha, &self.author, rows)).await?;
        }
        commit(RecordMovesOutcome::Recorded)
    }
}

fn row_of(NewMove { pair, before_sha, blob_id }: &NewMove) -> Value {
    let state = match pair.evidence {
        MoveEvidence::NoPartner => MoveState::Half,
        evidence if evidence.is_sure() => MoveState::Sure,
        _ => MoveState::Doubtful,
    };
    json!({ "before": before_sha, "from": pair.from, "to": pair.to, "blob": blob_id, "evidence": pair.evidence.code(), "state": state.code() })
}
