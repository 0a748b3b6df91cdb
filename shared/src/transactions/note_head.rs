//! Stores the head that the target branch had after the admission of changes. A round compares their places with it.
//!
//! Guard: no head is stored yet, so the earliest one stays. Locks: marks.

use std::collections::BTreeSet;

use serde_json::json;

use crate::ids::OperationId;
use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub struct NoteHead {
    /// They were admitted before the forge was asked for the head.
    pub operations: BTreeSet<OperationId>,
    pub head_sha: String,
}

const NOTE_FIRST_HEAD: &str = sql!(
    "/* note_head.note_first_head */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id \
    SET mark.head_sha = ?, mark.version = mark.version + 1 WHERE mark.head_sha IS NULL"
);

impl Guarded for NoteHead {
    const NAME: &'static str = "note_head";
    type Outcome = ();

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<()> {
        let noted = tx.write(NOTE_FIRST_HEAD, (json!(self.operations).to_string(), &self.head_sha)).await?;
        if noted == 0 { refuse(()) } else { commit(()) }
    }

    fn outcome_name((): &()) -> &'static str {
        "noted"
    }
}
