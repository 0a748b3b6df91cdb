//! History, numbers and holds belong to a branch. A partition that moves leaves them there, and the next partition with these files on that
//! branch takes them. The gates of both branches are locked.
//!
//! Meanwhile the branch's name stands in `value_change.left_on`, and in the place of the partition of a mark.

use std::collections::BTreeSet;

use model::decide::values::order::replacing::returns;
use model::decide::values::order::{Mark, Stage};
use model::ids::{OperationId, PartitionKey};
use model::paths::is_allowed;
use model::settings::Settings;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::folders::{MOVE_MARKS, READ_MARKS};
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::marks::READ_MARKS_BESIDE;
use crate::read::partitions::Partition;
use crate::tx::Tx;

const LIST_FILES: &str = "/* left.list_files */ SELECT DISTINCT path, partition_key FROM value_change FORCE INDEX (idx_value_current) \
    WHERE is_outdated = 0 AND left_on <=> ?";

const MOVE_VALUES: &str = "/* left.move_values */ UPDATE value_change FORCE INDEX (idx_value_key) SET partition_key = ?, left_on = ? \
    WHERE path = ? AND partition_key = ? AND left_on <=> ?";

const RENAME_MOVES: &str = "/* left.rename_moves */ UPDATE file_move FORCE INDEX (idx_move_state) \
    SET project = ?, target_branch = ?, version = version + 1 WHERE project = ? AND target_branch = ?";

/// A request, its file, and the new position of its mark.
type MovingMark = (OperationId, String, u64);

/// The names of a branch: by the number of its project, if that is known, and by its path. New rows get the first one.
fn names(settings: &Settings) -> Vec<String> {
    let projects = settings.project_id.map(|id| format!("#{id}")).into_iter().chain([settings.project.to_lowercase()]);
    projects.map(|project| format!("left-{:.32}", hex::encode(Sha256::digest(format!("{project} {}", settings.target_branch))))).collect()
}

/// `branch`: all partitions of the branch that `own` leaves.
pub(super) async fn leave(tx: &mut Tx<'_>, own: &Partition, branch: &[Partition]) -> Result<(), StoreError> {
    let name = names(&own.settings).remove(0);
    let mut marks = tx.rows::<MovingMark>(READ_MARKS, (&name, "%", &own.key)).await?;
    let ids: Vec<OperationId> = marks.iter().map(|(id, ..)| id.clone()).collect();
    let all: Vec<Mark> = tx.rows(READ_MARKS_BESIDE, (json!(ids).to_string(),)).await?;
    let mut staying: BTreeSet<&OperationId> =
        all.iter().filter(|mark| mark.stage() == Stage::Landed).map(|mark| &mark.operation_id).collect();
    // Without the mark of its landed successor, a replaced value would return on the new branch.
    staying.extend(returns(&ids, &all).ended.into_iter().map(|(replaced, _)| &replaced.operation_id));
    // For the same reason, a FAILED hold that has ended would begin again there.
    staying.extend(all.iter().filter(|hold| hold.failed_hold_ended_by(&all).is_some()).map(|hold| &hold.operation_id));
    marks.retain(|(id, ..)| staying.contains(id));
    move_marks(tx, marks, &name).await?;

    // After a split, the rows of one file have several partitions.
    for (path, from) in tx.rows::<(String, PartitionKey)>(LIST_FILES, (None::<&str>,)).await? {
        let owner = branch.iter().find(|one| one.key != own.key && has_file(&one.settings, &path));
        let (to, left_on) = match owner {
            Some(owner) if from == own.key => (&owner.key, None),
            None if branch.iter().any(|one| one.key == from) => (&from, Some(&name)),
            _ => continue,
        };
        tx.write(MOVE_VALUES, (to, left_on, &path, &from, None::<&str>)).await?;
    }
    Ok(())
}

/// Gives a partition what was left on its branch in its folders.
pub(super) async fn take(tx: &mut Tx<'_>, key: &PartitionKey, settings: &Settings) -> Result<(), StoreError> {
    for name in names(settings) {
        let mut marks = tx.rows::<MovingMark>(READ_MARKS, (key, "%", &name)).await?;
        marks.retain(|(_, path, _)| has_file(settings, path));
        move_marks(tx, marks, key.as_str()).await?;
        for (path, from) in tx.rows::<(String, PartitionKey)>(LIST_FILES, (&name,)).await? {
            if has_file(settings, &path) {
                tx.write(MOVE_VALUES, (key, None::<&str>, &path, &from, &name)).await?;
            }
        }
    }
    Ok(())
}

/// The moves of files follow the new name of their branch with its last open partition, as its unread work does.
pub(super) async fn rename_moves(tx: &mut Tx<'_>, own: &Partition, branch: &[Partition], new: &Settings) -> Result<(), StoreError> {
    let old = &own.settings;
    if branch.iter().any(|other| other.key != own.key && !other.settings.closed && other.settings.project == old.project) {
        return Ok(());
    }
    tx.write(RENAME_MOVES, (&new.project, &new.target_branch, &old.project, &old.target_branch)).await.map(drop)
}

/// What other partitions have left on a branch follows its new name.
pub(super) async fn rename(tx: &mut Tx<'_>, old: &Settings, new: &Settings) -> Result<(), StoreError> {
    let new_name = names(new).remove(0);
    let mut old_names = names(old);
    old_names.retain(|name| *name != new_name);
    for name in old_names {
        let marks = tx.rows::<MovingMark>(READ_MARKS, (&new_name, "%", &name)).await?;
        move_marks(tx, marks, &new_name).await?;
        for (path, from) in tx.rows::<(String, PartitionKey)>(LIST_FILES, (&name,)).await? {
            tx.write(MOVE_VALUES, (&from, &new_name, &path, &from, &name)).await?;
        }
    }
    Ok(())
}

fn has_file(settings: &Settings, path: &str) -> bool {
    !settings.closed && is_allowed(path, &settings.allowed_prefixes)
}

async fn move_marks(tx: &mut Tx<'_>, mut marks: Vec<MovingMark>, to: &str) -> Result<(), StoreError> {
    marks.sort();
    for chunk in marks.chunks(CHUNK) {
        let items: Vec<_> =
            chunk.iter().map(|(id, path, position)| json!({ "operation": id, "path": path, "position": position })).collect();
        tx.write(MOVE_MARKS, (json!(items).to_string(), to)).await?;
    }
    Ok(())
}
