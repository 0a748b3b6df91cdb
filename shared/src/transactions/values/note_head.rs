//! Stores the head that the target branch had after the admission of changes. A round compares their places with it.
//!
//! Guard: no head is stored yet, so the earliest one stays. Locks: marks.

use std::collections::BTreeSet;

use model::decide::values::order::Mark;
use model::ids::OperationId;
use serde_json::json;

use crate::sql::sql;
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub struct NoteHead {
    /// They were admitted before the forge was asked for the head.
    pub operations: BTreeSet<OperationId>,
    pub head_sha: String,
    /// The marks of the proposals among them, with their values at this head.
    pub proposed: Vec<Mark>,
}

const NOTE_FIRST_HEAD: &str = sql!(
    "/* note_head.note_first_head */ UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id \
    SET mark.head_sha = ?, mark.version = mark.version + 1 WHERE mark.head_sha IS NULL"
);

/// The admission has stored the new values, except those that might have been the data of a Secret.
const NOTE_OLD_VALUES: &str = sql!(
    "/* note_head.note_old_values */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$.id', path {FILE_PATH} PATH '$.path', \
        old_values LONGTEXT CHARACTER SET utf8mb4 PATH '$.old', new_values LONGTEXT CHARACTER SET utf8mb4 PATH '$.new')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = asked.operation_id AND mark.path = asked.path \
    SET mark.old_values = asked.old_values, mark.new_values = COALESCE(asked.new_values, mark.new_values), \
        mark.version = mark.version + 1"
);

impl Guarded for NoteHead {
    const NAME: &'static str = "note_head";
    type Outcome = ();

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<()> {
        let noted = tx.write(NOTE_FIRST_HEAD, (json!(self.operations).to_string(), &self.head_sha)).await?;
        if noted == 0 {
            return refuse(());
        }
        let mut proposed: Vec<&Mark> = self.proposed.iter().collect();
        proposed.sort_by_key(|mark| (&mark.operation_id, &mark.path));
        let values = |mark: &Mark| {
            let new = (!mark.new_values.is_empty()).then(|| json!(mark.new_values).to_string());
            json!({ "id": mark.operation_id, "path": mark.path, "old": json!(mark.old_values).to_string(), "new": new })
        };
        tx.write_list(NOTE_OLD_VALUES, &proposed.into_iter().map(values).collect::<Vec<_>>()).await?;
        commit(())
    }

    fn outcome_name((): &()) -> &'static str {
        "noted"
    }
}
