//! Stores the commit up to which the target branch of a partition has no batch that the database lacks.
//!
//! Guard: the stored commit is the one from which the check began. Lock: gate.

use crate::ids::PartitionKey;
use crate::tx::{Guarded, Tx, TxResult, commit, refuse};

#[derive(Debug, Clone)]
pub struct NoteCheckedHead {
    pub partition: PartitionKey,
    pub read_head: Option<String>,
    pub head_sha: String,
}

/// The version stays, because no other guard rests on this column.
const REPLACE_READ_HEAD: &str = "/* note_checked_head.replace_read_head */ \
    UPDATE merge_partition SET checked_head = ? WHERE partition_key = ? AND checked_head <=> ?";

impl Guarded for NoteCheckedHead {
    const NAME: &'static str = "note_checked_head";
    type Outcome = ();

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<()> {
        let noted = tx.write(REPLACE_READ_HEAD, (&self.head_sha, &self.partition, &self.read_head)).await?;
        if noted == 0 { refuse(()) } else { commit(()) }
    }

    fn outcome_name((): &()) -> &'static str {
        "noted"
    }
}
