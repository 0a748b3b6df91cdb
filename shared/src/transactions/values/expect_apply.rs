//! Stores which files the members of a batch change, so that the sweep can find the checks that apply them.
//!
//! Guard: the request is in this batch. A later batch of the request replaces the row. Locks: apply states.

use model::decide::values::apply::Expected;
use model::ids::{BatchId, OperationId};
use serde_json::json;

use crate::sql::sql;
use crate::transactions::deliveries::clip;
use crate::tx::{Guarded, Tx, TxResult, commit};

/// Rows in one statement. Each can be as large as its request.
const ROWS_AT_ONCE: usize = 50;

#[derive(Debug, Clone)]
pub struct ExpectApply {
    pub batch: BatchId,
    pub members: Vec<ExpectedMember>,
}

#[derive(Debug, Clone)]
pub struct ExpectedMember {
    pub operation: OperationId,
    pub expected: Expected,
    pub digest: String,
    /// One of the checks that apply its files.
    pub check: String,
    /// Only if it has nothing to change: the commit by which an earlier request has made the same change.
    pub commit: Option<String>,
}

const STORE_BATCHED_MEMBERS: &str = sql!(
    "/* expect_apply.store_batched_members */ INSERT INTO apply_state (operation_id, partition_key, expected, digest, check_name, commit_sha) \
    SELECT request.operation_id, request.partition_key, asked.new_expected, asked.new_digest, asked.new_check, asked.new_commit \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (id {UUID} PATH '$.id', new_expected LONGTEXT CHARACTER SET utf8mb4 PATH '$.expected', \
        new_digest {KEY} PATH '$.digest', new_check {FILE_PATH} PATH '$.check', new_commit {KEY} PATH '$.commit')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.id \
    WHERE request.status = {OperationStatus::InBatch} AND request.batch_id = ? \
    ON DUPLICATE KEY UPDATE partition_key = request.partition_key, expected = asked.new_expected, digest = asked.new_digest, \
        check_name = asked.new_check, commit_sha = asked.new_commit"
);

impl Guarded for ExpectApply {
    const NAME: &'static str = "expect_apply";
    type Outcome = ();

    /// The version stays, because no guard rests on the row before its request is merged.
    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<()> {
        let mut members: Vec<&ExpectedMember> = self.members.iter().collect();
        members.sort_by_key(|member| &member.operation);
        for chunk in members.chunks(ROWS_AT_ONCE) {
            let row = |member: &&ExpectedMember| {
                json!({
                    "id": member.operation, "expected": json!(member.expected).to_string(), "digest": member.digest,
                    "check": clip(&member.check), "commit": member.commit,
                })
            };
            let rows: Vec<_> = chunk.iter().map(row).collect();
            tx.write(STORE_BATCHED_MEMBERS, (json!(rows).to_string(), self.batch)).await?;
        }
        commit(())
    }

    fn outcome_name((): &()) -> &'static str {
        "expected"
    }
}
