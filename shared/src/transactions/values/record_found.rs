//! Begins the history of keys with the values that Git has for them. These rows come before all others.
//!
//! Guards: the branch has the position read, and the files have got no other row since the read.
//! Refusals: `PositionMoved`, `Preempted`. Locks, in house order: position, values.

use std::collections::BTreeSet;

use edits::Edit;
use model::decide::values::Kept;
use model::ids::{PartitionKey, TargetKey};
use model::moment::Moment;
use model::request::ChangedPlace;
use serde_json::{Value, json};

use super::record_commits::{LOCK_READ_POSITION, RecordCommitsOutcome};
use crate::packet::CHUNK;
use crate::read::values::current::RowId;
use crate::sql::sql;
use crate::transactions::outdated_values::{DELETE_VALUES, listed, read_current};
use crate::tx::{Guarded, Inserted, Tx, TxResult, commit, refuse, rerun};

#[derive(Debug, Clone)]
pub struct RecordFound {
    pub project: String,
    pub branch: String,
    pub read_head: Option<String>,
    /// The rows of these files that were not outdated at the read.
    pub read_rows: BTreeSet<RowId>,
    pub partition: PartitionKey,
    pub target: TargetKey,
    /// Rows of commits that are deleted.
    pub replaced: BTreeSet<RowId>,
    /// For each file, the oldest first.
    pub commits: Vec<FoundCommit>,
}

/// The values that one commit has in one file.
#[derive(Debug, Clone, Default)]
pub struct FoundCommit {
    pub path: String,
    /// Its path in this commit, if it has moved since.
    pub first_path: Option<String>,
    pub sha: String,
    /// A commit that has the old values.
    pub old_sha: String,
    pub author: Option<String>,
    /// `None`: now.
    pub at: Option<Moment>,
    /// Each key with its old and its new value. For a first value, both are equal.
    pub keys: Vec<(Edit, Kept, Kept)>,
}

const READ_LAST_ENTRY: &str = "/* record_found.read_last_entry */ \
    SELECT CAST(SUBSTRING_INDEX(operation_id, '-', -1) AS UNSIGNED) FROM value_change FORCE INDEX (PRIMARY) \
    WHERE batch_id = 0 AND operation_id < 'outside' ORDER BY operation_id DESC LIMIT 1";

/// An empty text stands for NULL. MySQL 9.6 reads the result of NULLIF as an integer if it needs a time.
const INSERT_VALUES: &str = sql!(
    "/* record_found.insert_values */ \
    INSERT INTO value_change (batch_id, operation_id, number, path, first_path, partition_key, target_key, key_name, place, old_value, \
        new_value, is_hold, old_sha, commit_sha, author, seen_at) \
    SELECT 0, listed.entry, listed.number, listed.path, NULLIF(listed.first_path, ''), ?, ?, listed.key_name, listed.place, listed.old_value, \
        listed.new_value, 0, listed.old_sha, listed.sha, NULLIF(listed.author, ''), \
        COALESCE(IF(listed.seen_at = '', NULL, CAST(listed.seen_at AS DATETIME(6))), CURRENT_TIMESTAMP(6)) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (entry {UUID} PATH '$.entry', number INT UNSIGNED PATH '$.number', path {FILE_PATH} PATH '$.path', \
        first_path {FILE_PATH} PATH '$.first_path', key_name {FILE_PATH} PATH '$.key', old_sha {KEY} PATH '$.old_sha', sha {KEY} PATH '$.sha', \
        seen_at {KEY} PATH '$.at', author TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.author', \
        place TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.place', \
        old_value TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.old', \
        new_value TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.new')) AS listed"
);

impl Guarded for RecordFound {
    const NAME: &'static str = "record_found";
    type Outcome = RecordCommitsOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<RecordCommitsOutcome> {
        if !tx.exists(LOCK_READ_POSITION, (&self.project, &self.branch, &self.read_head)).await? {
            return refuse(RecordCommitsOutcome::PositionMoved);
        }
        let paths = self.commits.iter().map(|one| one.path.as_str()).collect();
        let mut new = read_current(tx, &paths).await?;
        new.retain(|row| !self.read_rows.contains(&row.id()));
        if !new.is_empty() {
            // Our own COMMIT may have had no answer.
            let is_stored = |one: &FoundCommit| new.iter().any(|row| row.path == one.path && row.commit_sha.as_ref() == Some(&one.sha));
            let is_own = tx.is_resumed() && self.commits.iter().all(is_stored);
            return refuse(if is_own { RecordCommitsOutcome::Recorded } else { RecordCommitsOutcome::Preempted });
        }
        let last = tx.first::<u64>(READ_LAST_ENTRY, ()).await?.unwrap_or(0);
        tx.write_list(DELETE_VALUES, &listed(self.replaced.clone())).await?;
        let rows: Vec<Value> =
            self.commits.iter().zip(last + 1..).flat_map(|(one, count)| one.rows(&format!("found-{count:010}"))).collect();
        for chunk in rows.chunks(CHUNK) {
            // All branches share the counter of the batch 0.
            if let Inserted::Duplicate(_) = tx.insert_new(INSERT_VALUES, (&self.partition, &self.target, json!(chunk).to_string())).await? {
                return rerun(RecordCommitsOutcome::Preempted);
            }
        }
        commit(RecordCommitsOutcome::Recorded)
    }
}

impl FoundCommit {
    fn rows(&self, entry: &str) -> Vec<Value> {
        let author: String = self.author.iter().flat_map(|name| name.chars()).take(200).collect();
        let row = |(number, (place, old, new)): (usize, &(Edit, Kept, Kept))| {
            json!({
                "entry": entry, "number": number, "path": self.path, "first_path": self.first_path.as_deref().unwrap_or_default(),
                "key": ChangedPlace(Some(place)).key(), "place": json!(place).to_string(), "old": json!(old).to_string(),
                "new": json!(new).to_string(), "old_sha": self.old_sha, "sha": self.sha, "author": author,
                "at": self.at.map(Moment::to_sql).unwrap_or_default(),
            })
        };
        self.keys.iter().enumerate().map(row).collect()
    }
}
