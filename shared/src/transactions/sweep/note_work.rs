//! Takes rows of `unread_work`, and stores how the attempt has ended.
//!
//! Guard: each row has the version read; for `Done`, it still exists. Outcome: whether that is so. Lock: the rows.

use serde_json::{Value, json};

use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::sweep::unread::Work;
use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub enum WorkNote {
    /// Raises the versions by one. It counts the attempt and begins the pause at once, because the work may end the process.
    Taken {
        pause_s: u32,
    },
    Failed {
        pause_s: u32,
        error: String,
    },
    /// Deletes the rows, and adds the work that follows from them. It also counts if another process has taken them over meanwhile.
    /// Otherwise a slow step might never end.
    Done {
        next: Vec<Work>,
    },
}

#[derive(Debug, Clone)]
pub struct NoteWork {
    pub project: String,
    pub branch: String,
    /// The id and the version of each row.
    pub rows: Vec<(u64, u64)>,
    pub note: WorkNote,
}

const TAKE_READ_ROWS: &str = "/* note_work.take_read_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$.id', version BIGINT UNSIGNED PATH '$.version')) AS listed \
    STRAIGHT_JOIN unread_work unread FORCE INDEX (PRIMARY) ON unread.id = listed.id \
    SET unread.taken_at = CURRENT_TIMESTAMP(6), unread.due_at = CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND, \
        unread.attempts = unread.attempts + 1, unread.version = unread.version + 1 \
    WHERE unread.version = listed.version";

const RELEASE_TAKEN_ROWS: &str = "/* note_work.release_taken_rows */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$.id', version BIGINT UNSIGNED PATH '$.version')) AS listed \
    STRAIGHT_JOIN unread_work unread FORCE INDEX (PRIMARY) ON unread.id = listed.id \
    SET unread.taken_at = NULL, unread.due_at = CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND, unread.last_error = LEFT(?, 500), \
        unread.version = unread.version + 1 \
    WHERE unread.version = listed.version";

const DELETE_OPEN_ROWS: &str = "/* note_work.delete_open_rows */ \
    DELETE unread FROM JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$.id')) AS listed \
    STRAIGHT_JOIN unread_work unread FORCE INDEX (PRIMARY) ON unread.id = listed.id";

const INSERT_ROWS: &str = sql!(
    "/* note_work.insert_rows */ \
    INSERT INTO unread_work (project, target_branch, kind, number, step, since_sha, since_at, before_sha, after_sha, files, found_at) \
    SELECT ?, ?, listed.kind, listed.number, listed.step, listed.since_sha, CAST(listed.since_at AS DATETIME(6)), listed.before_sha, \
        listed.after_sha, listed.files, CAST(listed.found_at AS DATETIME(6)) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (kind {KEY} PATH '$.kind', number BIGINT UNSIGNED PATH '$.number', step INT UNSIGNED PATH '$.step', \
        since_sha {KEY} PATH '$.since', since_at {KEY} PATH '$.since_at', before_sha {KEY} PATH '$.before', after_sha {KEY} PATH '$.after', \
        files LONGTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.files', found_at {KEY} PATH '$.found_at')) AS listed"
);

impl Guarded for NoteWork {
    const NAME: &'static str = "note_work";
    type Outcome = bool;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<bool> {
        let rows = self.rows.iter().map(|(id, version)| json!({ "id": id, "version": version })).collect::<Value>().to_string();
        let written = match &self.note {
            WorkNote::Taken { pause_s } => tx.write(TAKE_READ_ROWS, (rows, *pause_s)).await?,
            WorkNote::Failed { pause_s, error } => tx.write(RELEASE_TAKEN_ROWS, (rows, *pause_s, error)).await?,
            WorkNote::Done { .. } => tx.write(DELETE_OPEN_ROWS, (rows,)).await?,
        };
        if written != self.rows.len() as u64 {
            return refuse(false);
        }

        if let WorkNote::Done { next } = &self.note {
            insert(tx, &self.project, &self.branch, next).await?;
        }
        commit(true)
    }

    fn outcome_name(is_noted: &bool) -> &'static str {
        if *is_noted { "noted" } else { "preempted" }
    }
}

pub(crate) async fn insert(tx: &mut Tx<'_>, project: &str, branch: &str, work: &[Work]) -> Result<(), StoreError> {
    for chunk in work.chunks(CHUNK) {
        let listed: Value = chunk.iter().map(row_of).collect();
        tx.write_exactly(chunk.len(), INSERT_ROWS, (project, branch, listed.to_string())).await?;
    }
    Ok(())
}

fn row_of(work: &Work) -> Value {
    json!({
        "kind": work.kind, "number": work.number, "step": work.step, "since": work.since_sha, "since_at": work.since_at.to_sql(),
        "before": work.before_sha, "after": work.after_sha, "files": json!(work.files).to_string(), "found_at": work.found_at.to_sql(),
    })
}
