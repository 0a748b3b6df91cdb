//! Where the rules file of each partition is, and when Muster last confirmed it.

use model::ids::PartitionKey;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::store::Store;

/// Rules that are unconfirmed for longer raise an alarm, in seconds. This leaves 45 minutes until grants stop.
const UNCONFIRMED_S_MAX: u64 = 15 * 60;

/// The stored rules of an open partition, without their content.
#[derive(Debug, Clone, PartialEq, Eq, FromRow)]
pub struct RulesFile {
    #[mysql(rename = "partition_key")]
    pub partition: PartitionKey,
    pub partition_version: u64,
    pub project: String,
    pub project_id: Option<u64>,
    pub target_branch: String,
    pub commit_sha: String,
    pub blob_id: String,
    /// The file at this commit has the stored content, or the stored `problem`.
    pub checked_sha: Option<String>,
    /// Why the present file is not used. It may quote the file, so it does not belong in a log.
    pub problem: Option<String>,
    /// Seconds since the target branch last had the stored rules.
    pub unconfirmed_s: u64,
    pub version: u64,
}

impl RulesFile {
    /// The branch has had no valid file yet, so the partition accepts no request.
    pub fn is_awaited(&self) -> bool {
        self.commit_sha.is_empty()
    }

    pub fn is_overdue(&self) -> bool {
        self.unconfirmed_s > UNCONFIRMED_S_MAX
    }
}

const LIST_RULES_FILES: &str = "/* rules_files.list */ \
    SELECT p.partition_key, p.version AS partition_version, p.project, p.project_id, p.target_branch, \
        rules.commit_sha, rules.blob_id, rules.problem, rules.version, \
        IF(rules.checked_version = rules.version, rules.checked_sha, NULL) AS checked_sha, \
        GREATEST(0, TIMESTAMPDIFF(SECOND, rules.confirmed_at, CURRENT_TIMESTAMP(6))) AS unconfirmed_s \
    FROM merge_partition p STRAIGHT_JOIN rule_set rules FORCE INDEX (PRIMARY) ON rules.partition_key = p.partition_key \
    WHERE p.closed_at IS NULL ORDER BY p.partition_key";

/// One for each open partition with rules.
pub async fn rules_files(store: &Store) -> Result<Vec<RulesFile>, StoreError> {
    store.rows(LIST_RULES_FILES, ()).await
}
