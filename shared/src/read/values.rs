//! The history of values. The row of a commit always counts. That of a request counts if the batch of the row has merged it.
//!
//! Each key has only a few rows that are not outdated. The keys and their present values are read from these.

pub mod apply;
mod asked;
pub mod current;
mod ended;
pub mod layouts;
pub mod promotions;
pub mod read_files;
pub mod rollbacks;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::changed::Landed;
use model::ids::{BatchId, OperationId, PartitionKey, TargetKey};
use model::moment::Moment;
use model::rows::FromRow;
use mysql_async::Params;
use serde_json::json;

use crate::error::StoreError;
use crate::read::secrets::AllPatterns;
use crate::sql::sql;
use crate::store::Store;
pub use asked::{AllValues, Asked, AskedValue, LISTED_MAX, all_values, of_requests};
pub use ended::purged_rollbacks;
pub(crate) use ended::{AskedKey, PurgedChange};

/// `muster history` and a rollback read this many changes of a file.
pub const HISTORY_MAX: u32 = 1_000;
/// One read finds the commits by hand of this many changed keys.
const BY_HAND_MAX: u32 = 5_000;
/// Rows that [`keys_after`] reads. A key has about two.
const SECTION_ROWS: usize = 12_000;
/// The history of so few keys is read key by key, because other keys of their file may change more often.
const SINGLE_KEYS_MAX: usize = 4;

/// A key that a batch has changed, or has tried to change. After a split of a partition, one key of a file has two of these.
#[derive(Debug, Clone, PartialEq, Eq, FromRow)]
pub struct KnownKey {
    pub path: String,
    pub partition_key: PartitionKey,
    pub target_key: TargetKey,
    pub key_name: String,
}

/// `$rows` chooses rows of `value_change changed`.
macro_rules! select_landed {
    ($name:literal, $rows:literal, $end:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT changed.batch_id, changed.operation_id AS entry, changed.number, request.operation_id, changed.path, \
                changed.partition_key, changed.target_key, changed.key_name, changed.place, changed.first_path, \
                COALESCE(changed.old_value, 'null') AS old_value, COALESCE(changed.new_value, 'null') AS new_value, \
                changed.is_hold, COALESCE(request.requester, request.requested_by, changed.author, '') AS asked_by, \
                COALESCE(request.reason, request.approval_ref) AS reason, request.sequence, \
                COALESCE(changed.seen_at, request.settled_at) AS merged_at, COALESCE(changed.commit_sha, batch.merge_sha) AS merge_sha, \
                COALESCE(changed.old_sha, batch.start_sha) AS old_sha, applied.status AS apply_status, \
                COALESCE(applied.had_failed, 0) AS had_failed \
            FROM ",
            $rows,
            " LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = changed.operation_id \
                AND request.batch_id = changed.batch_id AND request.status = {OperationStatus::Merged} \
            LEFT JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = request.batch_id \
            LEFT JOIN apply_state applied FORCE INDEX (PRIMARY) ON applied.operation_id = request.operation_id \
            WHERE (request.operation_id IS NOT NULL OR changed.commit_sha IS NOT NULL) AND changed.left_on IS NULL",
            $end
        )
    };
}

const LIST_KEYS: &str = "/* values.list_keys */ SELECT DISTINCT path, key_name, partition_key, target_key \
    FROM value_change FORCE INDEX (idx_value_current) WHERE is_outdated = 0 AND left_on IS NULL";

const LIST_KEYS_AFTER: &str = "/* values.list_keys_after */ SELECT path, key_name, partition_key, target_key \
    FROM value_change FORCE INDEX (idx_value_current) WHERE is_outdated = 0 AND path > ? AND left_on IS NULL ORDER BY path LIMIT ?";

const LIST_KEYS_OF_FILES: &str = sql!(
    "/* values.list_keys_of_files */ SELECT DISTINCT changed.path, changed.partition_key, changed.target_key, changed.key_name \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS asked \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_current) ON changed.is_outdated = 0 AND changed.path = asked.path \
    WHERE changed.left_on IS NULL"
);

const READ_NEWEST: &str = select_landed!(
    "values.read_newest",
    "JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$.path', key_name {FILE_PATH} PATH '$.key')) AS asked \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_current) \
        ON changed.is_outdated = 0 AND changed.path = asked.path AND changed.key_name = asked.key_name",
    ""
);

/// The changes of one key before a position.
const READ_HISTORY: &str = select_landed!(
    "values.read_history",
    "value_change changed FORCE INDEX (idx_value_key)",
    " AND changed.path = ? AND changed.partition_key = ? AND changed.target_key = ? AND changed.key_name = ? \
        AND changed.batch_id <= ? AND (changed.batch_id < ? OR changed.operation_id < ?) \
    ORDER BY changed.batch_id DESC, changed.operation_id DESC LIMIT ?"
);

const READ_HISTORY_OF_FILE: &str = select_landed!(
    "values.read_history_of_file",
    "value_change changed FORCE INDEX (idx_value_file)",
    " AND changed.path = ? AND FIND_IN_SET(CONCAT(changed.partition_key, ' ', HEX(changed.key_name)), ?) \
    ORDER BY changed.batch_id DESC, changed.operation_id DESC, changed.number LIMIT ?"
);

const READ_OF_REQUEST: &str = select_landed!(
    "values.read_of_request",
    "operation own FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN value_change changed FORCE INDEX (PRIMARY) ON changed.batch_id = own.batch_id AND changed.operation_id = own.operation_id",
    " AND own.operation_id = ? ORDER BY changed.number"
);

const READ_SINCE_REQUESTS: &str = select_landed!(
    "values.read_since_requests",
    "JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN operation own FORCE INDEX (PRIMARY) ON own.operation_id = listed.operation_id \
    STRAIGHT_JOIN value_change own_key FORCE INDEX (PRIMARY) ON own_key.batch_id = own.batch_id AND own_key.operation_id = own.operation_id \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_file) \
        ON changed.path = own_key.path AND changed.batch_id >= own_key.batch_id AND changed.key_name = own_key.key_name",
    ""
);

/// A first value has an author only if its commit has added the key.
const LIST_BY_HAND: &str = "/* values.list_by_hand */ SELECT seen_at, batch_id, operation_id, number, commit_sha \
    FROM value_change FORCE INDEX (idx_value_seen) \
    WHERE seen_at >= CAST(? AS DATETIME(6)) AND seen_at <= CAST(? AS DATETIME(6)) \
        AND (seen_at < CAST(? AS DATETIME(6)) OR (batch_id, operation_id, number) < (?, ?, ?)) \
        AND commit_sha IS NOT NULL AND left_on IS NULL AND (NOT (old_value <=> new_value) OR author IS NOT NULL) \
    ORDER BY seen_at DESC, batch_id DESC, operation_id DESC, number DESC LIMIT ?";

const READ_OF_COMMITS: &str = select_landed!(
    "values.read_of_commits",
    "JSON_TABLE(?, '$[*]' COLUMNS (sha {KEY} PATH '$')) AS listed \
    STRAIGHT_JOIN value_change changed FORCE INDEX (idx_value_commit) ON changed.commit_sha = listed.sha",
    " AND (NOT (changed.old_value <=> changed.new_value) OR changed.author IS NOT NULL)"
);

pub(crate) const READ_BRANCHES: &str =
    "/* values.read_branches */ SELECT partition_key, CONCAT(project, ' ', target_branch) FROM merge_partition";

/// The repository and the branch of each partition. The partitions of a branch share the history of its files.
#[derive(Debug, Default)]
pub struct Branches(pub(crate) BTreeMap<PartitionKey, String>);

impl Branches {
    pub async fn read(store: &Store) -> Result<Self, StoreError> {
        Ok(Self(store.rows::<(PartitionKey, String)>(READ_BRANCHES, ()).await?.into_iter().collect()))
    }

    pub fn of(&self, partition: &PartitionKey) -> &str {
        self.0.get(partition).map_or("", String::as_str)
    }
}

/// The newest change of some keys.
#[derive(Debug, Default)]
pub struct Present(BTreeMap<(String, String, String), Landed>);

impl Present {
    pub async fn read(store: &Store, branches: &Branches, keys: &[&KnownKey]) -> Result<Self, StoreError> {
        Self::of_keys(store, branches, &keys.iter().map(|key| (key.path.as_str(), key.key_name.as_str())).collect()).await
    }

    /// Reads pairs of a file and a key, on all branches.
    pub async fn of_keys(store: &Store, branches: &Branches, wanted: &BTreeSet<(&str, &str)>) -> Result<Self, StoreError> {
        if wanted.is_empty() {
            return Ok(Self::default());
        }
        let wanted: Vec<_> = wanted.iter().map(|(path, key)| json!({ "path": path, "key": key })).collect();
        let mut rows = landed(store, READ_NEWEST, (json!(wanted).to_string(),)).await?;
        rows.sort_by(|a, b| a.position().cmp(&b.position()));
        Ok(Self(
            rows.into_iter().map(|row| ((branches.of(&row.partition_key).to_owned(), row.path.clone(), row.key.clone()), row)).collect(),
        ))
    }

    /// The newest change of each key in these files, on the branch of this partition.
    pub async fn in_files(store: &Store, partition: &PartitionKey, paths: &BTreeSet<&str>) -> Result<Vec<Landed>, StoreError> {
        let keys = keys_of_files(store, paths).await?;
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let branches = Branches::read(store).await?;
        Ok(Self::read(store, &branches, &Vec::from_iter(&keys)).await?.on_branch(branches.of(partition)))
    }

    pub fn get(&self, branch: &str, path: &str, key: &str) -> Option<&Landed> {
        self.0.get(&(branch.to_owned(), path.to_owned(), key.to_owned()))
    }

    pub fn on_branch(self, wanted: &str) -> Vec<Landed> {
        self.0.into_iter().filter(|((branch, ..), _)| branch == wanted).map(|(_, landed)| landed).collect()
    }
}

pub async fn keys(store: &Store) -> Result<Vec<KnownKey>, StoreError> {
    store.rows(LIST_KEYS, ()).await
}

/// The keys of the next files after this path, and the last of these files if more may follow.
pub async fn keys_after(store: &Store, path: &str) -> Result<(Vec<KnownKey>, Option<String>), StoreError> {
    let mut keys: Vec<KnownKey> = store.rows(LIST_KEYS_AFTER, (path, SECTION_ROWS)).await?;
    let last = keys.get(SECTION_ROWS - 1).map(|key| key.path.clone());
    keys.dedup();
    if let Some(last) = &last {
        keys.retain(|key| key.path != *last);
        keys.extend(keys_of_files(store, &BTreeSet::from([last.as_str()])).await?);
    }
    Ok((keys, last))
}

pub async fn keys_of_files(store: &Store, paths: &BTreeSet<&str>) -> Result<Vec<KnownKey>, StoreError> {
    if paths.is_empty() { Ok(Vec::new()) } else { store.rows(LIST_KEYS_OF_FILES, (json!(paths).to_string(),)).await }
}

async fn landed(store: &Store, sql: &'static str, params: impl Into<Params> + Send) -> Result<Vec<Landed>, StoreError> {
    let mut rows: Vec<Landed> = store.rows(sql, params.into()).await?;
    let all = AllPatterns::for_rows(store, &rows).await?;
    for row in &mut rows {
        let patterns = all.of(row.partition_key.as_str());
        for path in row.first_path.iter().chain([&row.path]) {
            row.old.hide_secret(path, row.place.as_ref(), patterns);
            row.new.hide_secret(path, row.place.as_ref(), patterns);
        }
    }
    Ok(rows)
}

/// The newest changes of these keys of one file, the newest first.
pub async fn history(store: &Store, keys: &[KnownKey], limit: u32) -> Result<Vec<Landed>, StoreError> {
    if keys.len() <= SINGLE_KEYS_MAX {
        return before(store, &Vec::from_iter(keys), (BatchId(u64::MAX), ""), limit).await;
    }
    let names: Vec<String> = keys.iter().map(|key| format!("{} {}", key.partition_key, hex::encode_upper(&key.key_name))).collect();
    landed(store, READ_HISTORY_OF_FILE, (&keys[0].path, names.join(","), limit)).await
}

/// As [`history`], before a position.
pub async fn before(store: &Store, keys: &[&KnownKey], (batch, entry): (BatchId, &str), limit: u32) -> Result<Vec<Landed>, StoreError> {
    let mut rows = Vec::new();
    for key in keys {
        let params = (&key.path, &key.partition_key, &key.target_key, &key.key_name, batch, batch, entry, limit);
        rows.extend(landed(store, READ_HISTORY, params).await?);
    }
    rows.sort_by(|a, b| (Reverse(a.position()), a.number).cmp(&(Reverse(b.position()), b.number)));
    rows.truncate(limit as usize);
    Ok(rows)
}

/// Empty unless the request is merged.
pub async fn of_merged(store: &Store, operation: &OperationId) -> Result<Vec<Landed>, StoreError> {
    landed(store, READ_OF_REQUEST, (operation,)).await
}

/// A value that a request has merged, and the later changes of its key on that branch, the oldest first.
#[derive(Debug)]
pub struct Followed {
    pub own: Landed,
    pub later: Vec<Landed>,
}

/// By the id of each of these requests that is merged.
pub async fn since_requests(store: &Store, ids: &BTreeSet<&str>) -> Result<BTreeMap<String, Vec<Followed>>, StoreError> {
    let mut found: BTreeMap<String, Vec<Followed>> = BTreeMap::new();
    if ids.is_empty() {
        return Ok(found);
    }
    let branches = Branches::read(store).await?;
    let mut rows = landed(store, READ_SINCE_REQUESTS, (json!(ids).to_string(),)).await?;
    rows.sort_by(|a, b| (a.position(), a.number).cmp(&(b.position(), b.number)));
    rows.dedup_by(|a, b| a.position() == b.position() && a.number == b.number);

    let mut by_key: BTreeMap<(&str, &str, &str), Vec<&Landed>> = BTreeMap::new();
    for row in &rows {
        by_key.entry((branches.of(&row.partition_key), row.path.as_str(), row.key.as_str())).or_default().push(row);
    }
    for changes in by_key.values() {
        for &own in changes {
            let Some(id) = own.operation_id.as_ref().filter(|id| ids.contains(id.as_str())) else { continue };
            let later = changes.iter().copied().filter(|change| change.position() > own.position()).cloned().collect();
            found.entry(id.to_string()).or_default().push(Followed { own: own.clone(), later });
        }
    }
    Ok(found)
}

/// A row in the order of the commits by hand.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SeenRow {
    pub at: Moment,
    pub id: current::RowId,
}

impl SeenRow {
    pub fn of(change: &Landed) -> Self {
        Self { at: change.merged_at, id: (change.batch_id, change.entry.clone(), change.number) }
    }
}

/// All changes of the commits of others that have one of the next rows since a time and before a row. Also returns the last of those
/// rows if older ones may follow.
pub async fn by_hand(store: &Store, since: Moment, before: Option<&SeenRow>) -> Result<(Vec<Landed>, Option<SeenRow>), StoreError> {
    let at = before.map_or_else(|| "9999-12-31".to_owned(), |row| row.at.to_sql());
    let (batch, entry, number) = before.map_or((BatchId(0), String::new(), 0), |row| row.id.clone());
    let rows: Vec<SeenCommit> = store.rows(LIST_BY_HAND, (since, &at, &at, batch, entry, number, BY_HAND_MAX)).await?;

    let commits: BTreeSet<&str> = rows.iter().map(|row| row.commit_sha.as_str()).collect();
    let changes = landed(store, READ_OF_COMMITS, (json!(commits).to_string(),)).await?;
    let last = rows.get(BY_HAND_MAX as usize - 1);
    Ok((changes, last.map(|row| SeenRow { at: row.seen_at, id: (row.batch_id, row.operation_id.clone(), row.number) })))
}

#[derive(FromRow)]
struct SeenCommit {
    seen_at: Moment,
    batch_id: BatchId,
    operation_id: String,
    number: u32,
    commit_sha: String,
}
