//! Carries the holds, the numbers and the history of moved files to their new paths. A change that has not landed keeps its path.
//!
//! Guards: each move is still sure, and no admission has taken the positions of the marks.
//! Refusals: `NotSure`, `Preempted`. Locks, in house order: position, gates, moves, marks, values. The audit comes last.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::order::replacing::returns;
use model::decide::values::order::{Mark, Stage};
use model::ids::{BatchId, OperationId, PartitionKey, Principal, TargetKey};
use model::paths::is_allowed;
use model::state::{MoveEvidence, MoveState};
use serde_json::{Value, json};

use super::record_moves::LOCK_POSITION;
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::marks::READ_MARKS_OF_PATHS;
use crate::read::moves::FileMove;
use crate::read::partitions::Partition;
use crate::read::values::current::{CurrentRow, RowId};
use crate::sql::sql;
use crate::transactions::command::Command;
use crate::transactions::gates::lock_branch;
use crate::transactions::outdated_values::{DELETE_VALUES, listed, read_current};
use crate::tx::{Guarded, Inserted, Tx, TxResult, commit, outcomes, refuse, rerun};

/// Outdated rows of the history in one transaction.
const ROWS_MAX: usize = 2_000;

#[derive(Debug, Clone)]
pub struct MoveFiles {
    pub project: String,
    pub branch: String,
    /// Any partition of the branch.
    pub partition: PartitionKey,
    /// A target of the branch, for the history of a file that goes to another partition.
    pub target: TargetKey,
    /// No two of them share a path.
    pub moves: Vec<FileMove>,
    pub carrying: Carrying,
}

#[derive(Debug, Clone)]
pub enum Carrying {
    /// All that has landed, and the FAILED holds. The moves are carried after that.
    All {
        /// The batches that the branch has, although they are not settled.
        merged: BTreeSet<BatchId>,
        /// Further moves. They become doubtful, because their new targets exist already.
        name_taken: Vec<u64>,
    },
    /// Only the changes of a batch that Git has merged into the moved files. The moves may have been carried before that merge.
    Batch {
        batch: BatchId,
        /// The id of the last move that the merge has followed.
        last_before_merge: u64,
    },
    /// Only this hold, if it is still FAILED. The moves were carried without it.
    FailedHold { operation: OperationId },
}

outcomes! {
    pub enum MoveFilesOutcome {
        Moved = "moved",
        /// Old rows of the history may be left for the next transaction.
        PartlyMoved = "partly_moved",
        NotSure = "not_sure",
        Preempted = "preempted",
    }
}

pub const FILE_MOVED: &str = "file_moved";

const UPDATE_SURE_MOVES: &str = sql!(
    "/* move_files.update_sure_moves */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$.id', state TINYINT PATH '$.state', evidence TINYINT PATH '$.evidence')) AS listed \
    STRAIGHT_JOIN file_move moved FORCE INDEX (PRIMARY) ON moved.id = listed.id \
    SET moved.state = listed.state, moved.evidence = listed.evidence, moved.version = moved.version + 1 \
    WHERE moved.state = {MoveState::Sure}"
);

const RECORD_MOVES: &str = sql!(
    "/* move_files.record_moves */ INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, before_state, after_state) \
    SELECT listed.dedup_key, ?, ?, listed.reason, listed.partition_key, listed.before_state, listed.after_state \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (dedup_key {DEDUP_KEY} PATH '$.key', partition_key {KEY} PATH '$.partition', \
        reason {FILE_PATH} PATH '$.reason', before_state TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.before', \
        after_state TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.after')) AS listed"
);

const MOVE_MARKS: &str = sql!(
    "/* move_files.move_marks */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', path {FILE_PATH} PATH '$.path', \
        new_path {FILE_PATH} PATH '$.to', partition_key {KEY} PATH '$.partition', position BIGINT UNSIGNED PATH '$.position')) AS listed \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = listed.operation_id AND mark.path = listed.path \
    SET mark.path = listed.new_path, mark.partition_key = listed.partition_key, mark.position = listed.position, mark.version = mark.version + 1"
);

const FIND_OUTDATED: &str = sql!(
    "/* move_files.find_outdated */ SELECT changed.batch_id, changed.operation_id, changed.number, changed.path \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS asked \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_current) ON changed.is_outdated = 1 AND changed.path = asked.path \
    WHERE changed.left_on IS NULL AND FIND_IN_SET(changed.partition_key, ?) LIMIT ?"
);

/// An empty partition or target stays as it is.
const MOVE_VALUES: &str = sql!(
    "/* move_files.move_values */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (batch_id BIGINT UNSIGNED PATH '$.batch', operation_id {UUID} PATH '$.id', \
        number INT UNSIGNED PATH '$.number', path {FILE_PATH} PATH '$.path', new_path {FILE_PATH} PATH '$.to', \
        partition_key {KEY} PATH '$.partition', target_key {NAME} PATH '$.target')) AS listed \
    STRAIGHT_JOIN value_change changed FORCE INDEX (PRIMARY) \
        ON changed.batch_id = listed.batch_id AND changed.operation_id = listed.operation_id AND changed.number = listed.number \
    SET changed.first_path = COALESCE(changed.first_path, listed.path), changed.path = listed.new_path, \
        changed.partition_key = COALESCE(NULLIF(listed.partition_key, ''), changed.partition_key), \
        changed.target_key = COALESCE(NULLIF(listed.target_key, ''), changed.target_key)"
);

/// A rollback reads the file before and after a change, and both commits must have it at the same path.
const START_AT_MOVE: &str = "/* move_files.start_at_move */ UPDATE value_change FORCE INDEX (PRIMARY) SET first_path = ?, old_sha = ? \
    WHERE batch_id = ? AND operation_id < 'outside' AND first_path = ?";

impl Guarded for MoveFiles {
    const NAME: &'static str = "move_files";
    type Outcome = MoveFilesOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<MoveFilesOutcome> {
        tx.exists(LOCK_POSITION, (&self.project, &self.branch)).await?;
        // Under the gates, no folder gets another owner.
        let branch = lock_branch(tx, &self.partition).await?;
        if !self.set_states(tx, MoveState::Sure).await? {
            return refuse(MoveFilesOutcome::NotSure);
        }

        let files: Files<'_> = self.moves.iter().map(|moved| (&moved.from, &moved.to)).collect();
        let partitions: Vec<PartitionKey> = branch.iter().map(|one| one.key.clone()).collect();
        let paths: BTreeSet<&str> = files.iter().flat_map(|(old, new)| [old.as_str(), new.as_str()]).collect();
        let mut marks: Vec<Mark> = tx.rows(READ_MARKS_OF_PATHS, (json!(paths).to_string(),)).await?;
        marks.retain(|mark| mark.status.is_some() && partitions.contains(&mark.partition_key));
        for chunk in self.moving_marks(&files, &marks, &branch).chunks(CHUNK) {
            if let Inserted::Duplicate(_) = tx.insert_new(MOVE_MARKS, (json!(chunk).to_string(),)).await? {
                return rerun(MoveFilesOutcome::Preempted);
            }
        }
        if matches!(self.carrying, Carrying::FailedHold { .. }) {
            return commit(MoveFilesOutcome::Moved);
        }

        let mut current = read_current(tx, &paths).await?;
        current.retain(|row| row.left_on.is_none() && partitions.contains(&row.partition_key));
        if let Carrying::Batch { batch, last_before_merge } = self.carrying {
            let rows = current.into_iter().filter(|row| row.batch_id == batch && row.commit_sha.is_none());
            self.move_values(tx, &files, &branch, rows.map(row_of).collect()).await?;
            for moved in self.moves.iter().filter(|moved| moved.id <= last_before_merge) {
                tx.write(START_AT_MOVE, (&moved.to, &moved.commit_sha, batch, &moved.from)).await?;
            }
            return commit(MoveFilesOutcome::Moved);
        }

        tx.write_list(DELETE_VALUES, &listed(replaced_first_values(&files, &current))).await?;
        let of_branch = partitions.iter().map(PartitionKey::as_str).collect::<Vec<_>>().join(",");
        let old_paths = json!(Vec::from_iter(files.keys())).to_string();
        let mut rows: Vec<ValueRow> = tx.rows(FIND_OUTDATED, (old_paths, of_branch, ROWS_MAX)).await?;
        let has_more = rows.len() == ROWS_MAX;
        rows.extend(current.into_iter().map(row_of));
        self.move_values(tx, &files, &branch, rows).await?;
        if has_more {
            return commit(MoveFilesOutcome::PartlyMoved);
        }

        self.set_states(tx, MoveState::Carried).await?;
        for some in self.moves.chunks(CHUNK) {
            let records: Value = some.iter().map(|moved| self.audit_record(moved, &branch)).collect();
            tx.write(RECORD_MOVES, (FILE_MOVED, &Principal::muster(), records.to_string())).await?;
        }
        commit(MoveFilesOutcome::Moved)
    }
}

/// The new paths, by the old ones.
type Files<'f> = BTreeMap<&'f String, &'f String>;
/// The key of a row of the history, and its path.
type ValueRow = (BatchId, String, u32, String);

fn row_of(row: CurrentRow) -> ValueRow {
    (row.batch_id, row.entry, row.number, row.path)
}

fn owner<'b>(branch: &'b [Partition], path: &str) -> Option<&'b Partition> {
    branch.iter().find(|one| !one.settings.closed && is_allowed(path, &one.settings.allowed_prefixes))
}

/// If a file was copied first, its copy has got first values. The history that arrives replaces them.
fn replaced_first_values(files: &Files<'_>, current: &[CurrentRow]) -> BTreeSet<RowId> {
    let arriving: BTreeSet<&String> = current.iter().filter_map(|row| files.get(&row.path).copied()).collect();
    let first = current.iter().filter(|row| row.commit_sha.is_some() && row.new_value.is_known() && row.old_value == row.new_value);
    first.filter(|row| arriving.contains(&row.path)).map(CurrentRow::id).collect()
}

/// `None`: the file stays in its partition, or no partition has the new path.
fn new_owner<'b>(branch: &'b [Partition], old: &str, new: &str) -> Option<&'b PartitionKey> {
    let owner = owner(branch, new)?;
    (!is_allowed(old, &owner.settings.allowed_prefixes)).then_some(&owner.key)
}

impl MoveFiles {
    /// Returns whether all moves were sure. Setting `Sure` only locks them.
    async fn set_states(&self, tx: &mut Tx<'_>, state: MoveState) -> Result<bool, StoreError> {
        let Carrying::All { name_taken, .. } = &self.carrying else { return Ok(true) };
        let item =
            |id: u64, state: MoveState, evidence: MoveEvidence| json!({ "id": id, "state": state.code(), "evidence": evidence.code() });
        let mut items: Vec<Value> = self.moves.iter().map(|moved| item(moved.id, state, moved.evidence)).collect();
        if state == MoveState::Carried {
            items.extend(name_taken.iter().map(|id| item(*id, MoveState::Doubtful, MoveEvidence::NameTaken)));
        }
        Ok(tx.write_list(UPDATE_SURE_MOVES, &items).await? == items.len() as u64)
    }

    fn audit_record(&self, moved: &FileMove, branch: &[Partition]) -> Value {
        let FileMove { from, to, commit_sha, author, evidence, .. } = moved;
        let key = Command::new(FILE_MOVED, Principal::muster(), "").once_for(&format!("{} {commit_sha}", moved.id)).audit_id();
        let partition = owner(branch, to).or_else(|| owner(branch, from)).map_or(&self.partition, |owner| &owner.key);
        let before = json!({ "path": from }).to_string();
        let after = json!({ "path": to, "commit": commit_sha, "author": author, "evidence": evidence }).to_string();
        let reason = moved.in_words(from);
        json!({ "key": key, "partition": partition, "reason": reason, "before": before, "after": after })
    }

    /// The marks follow those that the new path has. Their ages and their numbers still decide the order.
    fn moving_marks(&self, files: &Files<'_>, all: &[Mark], branch: &[Partition]) -> Vec<Value> {
        let replaced: Vec<OperationId> = all.iter().filter(|mark| mark.may_return).map(|mark| mark.operation_id.clone()).collect();
        // Without the mark of its landed successor, a replaced value would return.
        let ended: BTreeSet<&OperationId> = returns(&replaced, all).ended.into_iter().map(|(mark, _)| &mark.operation_id).collect();
        let follows = |mark: &Mark| match (&self.carrying, mark.stage()) {
            (Carrying::FailedHold { operation }, stage) => stage == Stage::Failed && mark.operation_id == *operation,
            (Carrying::Batch { batch, .. }, Stage::InBatch | Stage::Landed) => mark.batch_id == Some(*batch),
            (Carrying::All { merged, .. }, Stage::InBatch) => mark.batch_id.is_some_and(|batch| merged.contains(&batch)),
            (_, stage) => stage == Stage::Landed || mark.is_failed_hold() || ended.contains(&mark.operation_id),
        };
        let mut taken: BTreeSet<(&OperationId, &String)> = all.iter().map(|mark| (&mark.operation_id, &mark.path)).collect();
        let mut next_positions = BTreeMap::new();
        let mut moving = BTreeMap::new();
        for mark in all.iter().filter(|mark| follows(mark)) {
            let Some(&new) = files.get(&mark.path) else { continue };
            // One request can have changed both paths.
            if !taken.insert((&mark.operation_id, new)) {
                continue;
            }
            let last = || all.iter().filter(|other| other.path == *new).map(|other| other.position + 1).max().unwrap_or(0);
            let position = next_positions.entry(new).or_insert_with(last);
            let partition = new_owner(branch, &mark.path, new).unwrap_or(&mark.partition_key);
            let item = json!({ "id": mark.operation_id, "path": mark.path, "to": new, "partition": partition, "position": *position });
            moving.insert((&mark.operation_id, &mark.path), item);
            *position += 1;
        }
        moving.into_values().collect()
    }

    async fn move_values(
        &self,
        tx: &mut Tx<'_>,
        files: &Files<'_>,
        branch: &[Partition],
        mut rows: Vec<ValueRow>,
    ) -> Result<(), StoreError> {
        rows.sort_unstable();
        let item = |(batch, id, number, path): ValueRow| {
            let new = *files.get(&path)?;
            let (partition, target) = new_owner(branch, &path, new).map_or(("", ""), |owner| (owner.as_str(), self.target.as_str()));
            Some(json!({ "batch": batch.0, "id": id, "number": number, "path": path, "to": new, "partition": partition, "target": target }))
        };
        let items: Vec<Value> = rows.into_iter().filter_map(item).collect();
        for chunk in items.chunks(CHUNK) {
            tx.write_list(MOVE_VALUES, chunk).await?;
        }
        Ok(())
    }
}
