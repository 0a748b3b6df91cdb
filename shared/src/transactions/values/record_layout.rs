//! Stores what the reader has found at the position of a branch: its layout file, or the outlines of files that the layout names.
//!
//! Guard: the branch has the position and the layout read. So a slow reader never replaces what a later one has stored.
//! Outcome: whether the guard held. Locks, in house order: position, outlines.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::packet::CHUNK;
use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub struct RecordLayout {
    pub project: String,
    pub branch: String,
    pub read_head: Option<String>,
    /// The stored id of the layout file.
    pub read_blob_id: Option<String>,
    pub found: FoundLayout,
}

#[derive(Debug, Clone)]
pub enum FoundLayout {
    /// Without an id, the branch has no such file.
    File { blob_id: Option<String>, layout: Option<Value>, problem: Option<String> },
    /// By path. `None`: the branch or the layout does not have the file any more.
    Outlines(BTreeMap<String, Option<Value>>),
}

const LOCK_READ_LAYOUT: &str = "/* record_layout.lock_read_layout */ \
    SELECT 1 FROM branch_position WHERE project = ? AND target_branch = ? AND head_sha <=> ? AND layout_blob_id <=> ? FOR UPDATE";

const STORE_LAYOUT: &str = "/* record_layout.store_layout */ \
    UPDATE branch_position SET layout_blob_id = ?, layout = ?, layout_problem = LEFT(?, 1024), version = version + 1 \
    WHERE project = ? AND target_branch = ?";

const DELETE_OUTLINES: &str = sql!(
    "/* record_layout.delete_outlines */ DELETE stored_outline FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS listed \
    STRAIGHT_JOIN file_outline stored_outline FORCE INDEX (PRIMARY) \
        ON stored_outline.project = ? AND stored_outline.target_branch = ? AND stored_outline.path = listed.path"
);

const INSERT_OUTLINES: &str = sql!(
    "/* record_layout.insert_outlines */ INSERT INTO file_outline (project, target_branch, path, outline) \
    SELECT ?, ?, listed.path, listed.outline FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$.path', \
        outline MEDIUMTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.outline')) AS listed"
);

impl Guarded for RecordLayout {
    const NAME: &'static str = "record_layout";
    type Outcome = bool;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<bool> {
        let Self { project, branch, read_head, read_blob_id, found } = self;
        if !tx.exists(LOCK_READ_LAYOUT, (project, branch, read_head, read_blob_id)).await? {
            return refuse(false);
        }

        match found {
            FoundLayout::File { blob_id, layout, problem } => {
                let layout = layout.as_ref().map(Value::to_string);
                tx.write_exactly(1, STORE_LAYOUT, (blob_id, layout, problem, project, branch)).await?;
            }
            FoundLayout::Outlines(outlines) => {
                tx.write(DELETE_OUTLINES, (json!(Vec::from_iter(outlines.keys())).to_string(), project, branch)).await?;
                let row = |(path, outline): (&String, &Option<Value>)| {
                    outline.as_ref().map(|outline| json!({ "path": path, "outline": outline.to_string() }))
                };
                let rows: Vec<Value> = outlines.iter().filter_map(row).collect();
                for chunk in rows.chunks(CHUNK) {
                    tx.write_exactly(chunk.len(), INSERT_OUTLINES, (project, branch, json!(chunk).to_string())).await?;
                }
            }
        }
        commit(true)
    }

    fn outcome_name(is_recorded: &bool) -> &'static str {
        if *is_recorded { "recorded" } else { "read_is_old" }
    }
}
