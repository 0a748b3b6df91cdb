//! What happens to the unread work of a branch when a partition gets folders there, or leaves it. The rows stay while another partition is
//! open there.

use model::ids::PartitionKey;
use model::moment::Moment;
use model::settings::Settings;
use serde_json::json;

use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::partitions::Partition;
use crate::read::sweep::unread::{NEW_FOLDERS, Work, WorkKind};
use crate::transactions::sweep::note_work;
use crate::tx::Tx;

const LIST_ROWS: &str =
    "/* set_partition.list_unread */ SELECT id FROM unread_work FORCE INDEX (idx_unread_branch) WHERE project = ? AND target_branch = ?";

/// The new name has its own position, which counts from 0. So the old order of the rows goes into `step`. An UPDATE of several tables
/// assigns in no fixed order, so `number` has its own statement.
const RENAME_ROWS: &str = "/* set_partition.rename_unread */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS listed \
    STRAIGHT_JOIN unread_work unread FORCE INDEX (PRIMARY) ON unread.id = listed.id \
    SET unread.project = ?, unread.target_branch = ?, unread.step = LEAST(unread.number * 1024 + unread.step, 4294967295), \
        unread.version = unread.version + 1";

const RESET_NUMBERS: &str = "/* set_partition.reset_unread_numbers */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS listed \
    STRAIGHT_JOIN unread_work unread FORCE INDEX (PRIMARY) ON unread.id = listed.id \
    SET unread.number = 0, unread.taken_at = NULL, unread.version = unread.version + 1";

const DELETE_ROWS: &str = "/* set_partition.delete_unread */ \
    DELETE unread FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS listed \
    STRAIGHT_JOIN unread_work unread FORCE INDEX (PRIMARY) ON unread.id = listed.id";

const ASK_FOR_ALL_FILES: &str = "/* set_partition.ask_for_all_files */ \
    UPDATE unread_work SET kind = 'all_files', files = 'null', last_error = NULL, attempts = 0, version = version + 1 WHERE id = ?";

const LIST_POSTPONED_REQUESTS: &str = "/* set_partition.list_postponed_requests */ \
    SELECT id FROM merge_batch_request FORCE INDEX (idx_waiting_rank) \
    WHERE partition_key = ? AND batch_id IS NULL AND unread_work_id IS NOT NULL";

const END_WAITS: &str = "/* set_partition.end_waits_for_unread */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS listed \
    STRAIGHT_JOIN merge_batch_request waiting FORCE INDEX (PRIMARY) ON waiting.id = listed.id \
    SET waiting.unread_work_id = NULL, waiting.version = waiting.version + 1";

const READ_POSITION_WITH_LAYOUT: &str = "/* set_partition.read_position_with_layout */ \
    SELECT head_sha, last_number, read_at, CURRENT_TIMESTAMP(6) FROM branch_position \
    WHERE project = ? AND target_branch = ? AND head_sha IS NOT NULL AND layout_blob_id IS NOT NULL";

/// A round checks a declared service only with the files that Muster has read. With this row, it waits for those of the new folders.
pub(super) async fn ask_for_declared_files(tx: &mut Tx<'_>, settings: &Settings) -> Result<(), StoreError> {
    let Settings { project, target_branch, .. } = settings;
    let position = tx.first::<(String, u64, Moment, Moment)>(READ_POSITION_WITH_LAYOUT, (project, target_branch)).await?;
    let Some((head, number, read_at, now)) = position else { return Ok(()) };

    let work = Work {
        kind: WorkKind::AllFiles,
        number,
        step: NEW_FOLDERS,
        since_sha: head.clone(),
        since_at: read_at,
        before_sha: head.clone(),
        after_sha: head,
        files: None,
        found_at: now,
    };
    note_work::insert(tx, project, target_branch, &[work]).await
}

/// A row can stay on the old branch for ever, so no request of a partition that has moved waits for one.
pub(super) async fn end_waits(tx: &mut Tx<'_>, partition: &PartitionKey) -> Result<(), StoreError> {
    let mut ids: Vec<u64> = tx.rows(LIST_POSTPONED_REQUESTS, (partition,)).await?;
    ids.sort_unstable();
    for ids in ids.chunks(CHUNK) {
        tx.write_list(END_WAITS, ids).await?;
    }
    Ok(())
}

/// The rows follow the new name of their project or their branch. `branch`: all partitions that have the old name.
pub(super) async fn rename(tx: &mut Tx<'_>, own: &Partition, branch: &[Partition], new: &Settings) -> Result<(), StoreError> {
    for ids in rows_left_by(tx, own, branch).await?.chunks(CHUNK) {
        tx.write(RENAME_ROWS, (json!(ids).to_string(), &new.project, &new.target_branch)).await?;
        tx.write_list(RESET_NUMBERS, ids).await?;
    }
    Ok(())
}

/// A path can contain the name of a person, so no path stays. One row makes a later partition of the branch read all files.
pub(super) async fn leave(tx: &mut Tx<'_>, own: &Partition, branch: &[Partition]) -> Result<(), StoreError> {
    let ids = rows_left_by(tx, own, branch).await?;
    let Some((first, others)) = ids.split_first() else { return Ok(()) };
    tx.write(ASK_FOR_ALL_FILES, (*first,)).await?;
    for ids in others.chunks(CHUNK) {
        tx.write_list(DELETE_ROWS, ids).await?;
    }
    Ok(())
}

async fn rows_left_by(tx: &mut Tx<'_>, own: &Partition, branch: &[Partition]) -> Result<Vec<u64>, StoreError> {
    let Settings { project, target_branch, .. } = &own.settings;
    let is_open_there = |other: &Partition| !other.settings.closed && other.settings.project == *project;
    if branch.iter().any(|other| other.key != own.key && is_open_there(other)) {
        return Ok(Vec::new());
    }

    let mut ids: Vec<u64> = tx.rows(LIST_ROWS, (project, target_branch)).await?;
    ids.sort_unstable();
    Ok(ids)
}
