//! Carries the holds, the numbers and the history of moved files to their new paths. A change that has not landed keeps its path.
//!
//! Guards: the branch has the position read, the move is not recorded, and no admission has taken the positions of the marks.
//! Refusals: `PositionMoved`, `Preempted`. Locks, in house order: position, gates, marks, values.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::order::replacing::returns;
use model::decide::order::{Mark, Stage, complete_marks};
use model::ids::{BatchId, OperationId, PartitionKey, TargetKey};
use model::paths::is_allowed;
use serde_json::{Value, json};

use super::record_commits::LOCK_READ_POSITION;
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::marks::READ_MARKS_OF_PATHS;
use crate::read::partitions::Partition;
use crate::read::recorded::READ_RECORDED_COMMAND;
use crate::read::values::current::{CurrentRow, RowId};
use crate::sql::sql;
use crate::transactions::gates::lock_branch;
use crate::transactions::outdated_values::{DELETE_VALUES, listed, read_current};
use crate::tx::{Guarded, Inserted, Tx, TxResult, commit, outcomes, refuse, rerun};

/// Outdated rows of the history in one transaction.
const ROWS_MAX: usize = 2_000;

#[derive(Debug, Clone)]
pub struct MoveFiles {
    pub project: String,
    pub branch: String,
    pub read_head: Option<String>,
    /// Any partition of the branch.
    pub partition: PartitionKey,
    /// A target of the branch, for the history of a file that goes to another partition.
    pub target: TargetKey,
    /// The new paths, by the old ones. No new path is an old one.
    pub files: BTreeMap<String, String>,
    /// The batches that the branch has, although they are not settled.
    pub merged: BTreeSet<BatchId>,
    /// The id of an audit record. Once it exists, the rows of the old paths belong to other files, and stay.
    pub unless_recorded: Option<String>,
}

outcomes! {
    pub enum MoveFilesOutcome {
        Moved = "moved",
        /// Old rows of the history may be left for the next transaction.
        PartlyMoved = "partly_moved",
        PositionMoved = "position_moved",
        Preempted = "preempted",
    }
}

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

impl Guarded for MoveFiles {
    const NAME: &'static str = "move_files";
    type Outcome = MoveFilesOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<MoveFilesOutcome> {
        if !tx.exists(LOCK_READ_POSITION, (&self.project, &self.branch, &self.read_head)).await? {
            return refuse(MoveFilesOutcome::PositionMoved);
        }
        if let Some(audit_id) = &self.unless_recorded
            && tx.exists(READ_RECORDED_COMMAND, (audit_id,)).await?
        {
            return refuse(MoveFilesOutcome::Moved);
        }
        // Under the gates, no folder gets another owner.
        let branch = lock_branch(tx, &self.partition).await?;
        let partitions: Vec<PartitionKey> = branch.iter().map(|one| one.key.clone()).collect();
        let paths: BTreeSet<&str> = self.files.iter().flat_map(|(old, new)| [old.as_str(), new.as_str()]).collect();
        let mut marks = complete_marks(tx.rows(READ_MARKS_OF_PATHS, (json!(paths).to_string(),)).await?)?;
        marks.retain(|mark| mark.status.is_some() && partitions.contains(&mark.partition_key));
        let moving = self.moving_marks(&marks, &branch);
        for chunk in moving.chunks(CHUNK) {
            if let Inserted::Duplicate(_) = tx.insert_new(MOVE_MARKS, (json!(chunk).to_string(),)).await? {
                return rerun(MoveFilesOutcome::Preempted);
            }
        }
        let mut current = read_current(tx, &paths).await?;
        current.retain(|row| row.left_on.is_none() && partitions.contains(&row.partition_key));
        tx.write_list(DELETE_VALUES, &listed(self.replaced_first_values(&current))).await?;
        match self.move_values(tx, &branch, current).await? {
            0 if moving.is_empty() => refuse(MoveFilesOutcome::Moved),
            rows if rows < ROWS_MAX => commit(MoveFilesOutcome::Moved),
            _ => commit(MoveFilesOutcome::PartlyMoved),
        }
    }
}

/// `None`: the file stays in its partition, or no partition has the new path.
fn new_owner<'b>(branch: &'b [Partition], old: &str, new: &str) -> Option<&'b PartitionKey> {
    let owner = branch.iter().find(|one| !one.settings.closed && is_allowed(new, &one.settings.allowed_prefixes))?;
    (!is_allowed(old, &owner.settings.allowed_prefixes)).then_some(&owner.key)
}

impl MoveFiles {
    /// The marks follow those that the new path has. Their ages and their numbers still decide the order.
    fn moving_marks(&self, all: &[Mark], branch: &[Partition]) -> Vec<Value> {
        let replaced: Vec<OperationId> = all.iter().filter(|mark| mark.may_return).map(|mark| mark.operation_id.clone()).collect();
        // Without the mark of its landed successor, a replaced value would return.
        let ended: BTreeSet<&OperationId> = returns(&replaced, all).ended.into_iter().map(|(mark, _)| &mark.operation_id).collect();
        let has_landed = |mark: &Mark| match mark.stage() {
            Stage::InBatch => mark.batch_id.is_some_and(|batch| self.merged.contains(&batch)),
            stage => stage == Stage::Landed,
        };
        let mut taken: BTreeSet<(&OperationId, &String)> = all.iter().map(|mark| (&mark.operation_id, &mark.path)).collect();
        let mut next_positions = BTreeMap::new();
        let mut moving = BTreeMap::new();
        for mark in all.iter().filter(|mark| has_landed(mark) || ended.contains(&mark.operation_id)) {
            let Some(new) = self.files.get(&mark.path) else { continue };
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

    /// If a file was copied first, its copy has got first values. The history that arrives replaces them.
    fn replaced_first_values(&self, current: &[CurrentRow]) -> BTreeSet<RowId> {
        let arriving: BTreeSet<&String> = current.iter().filter_map(|row| self.files.get(&row.path)).collect();
        let first = current.iter().filter(|row| row.commit_sha.is_some() && row.new_value.is_known() && row.old_value == row.new_value);
        first.filter(|row| arriving.contains(&row.path)).map(CurrentRow::id).collect()
    }

    /// Returns the number of rows.
    async fn move_values(&self, tx: &mut Tx<'_>, branch: &[Partition], current: Vec<CurrentRow>) -> Result<usize, StoreError> {
        let partitions = branch.iter().map(|one| one.key.as_str()).collect::<Vec<_>>().join(",");
        let old_paths = json!(Vec::from_iter(self.files.keys())).to_string();
        let mut rows: Vec<(BatchId, String, u32, String)> = tx.rows(FIND_OUTDATED, (old_paths, partitions, ROWS_MAX)).await?;
        rows.extend(current.into_iter().map(|row| (row.batch_id, row.entry, row.number, row.path)));
        rows.sort_unstable();
        let item = |(batch, id, number, path): (BatchId, String, u32, String)| {
            let new = self.files.get(&path)?;
            let (partition, target) = new_owner(branch, &path, new).map_or(("", ""), |owner| (owner.as_str(), self.target.as_str()));
            Some(json!({ "batch": batch.0, "id": id, "number": number, "path": path, "to": new, "partition": partition, "target": target }))
        };
        let items: Vec<Value> = rows.into_iter().filter_map(item).collect();
        for chunk in items.chunks(CHUNK) {
            tx.write_list(MOVE_VALUES, chunk).await?;
        }
        Ok(items.len())
    }
}
