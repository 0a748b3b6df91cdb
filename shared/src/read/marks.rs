//! The marks of changes, and the commits that Muster made.

use std::collections::{BTreeMap, BTreeSet};

use edits::Step;
use model::decide::values::order::Mark;
use model::ids::{BatchId, ClaimToken, OperationId, PartitionKey};
use model::moment::Moment;
use model::rows::FromRow;
use serde_json::json;

use crate::error::StoreError;
use crate::read::secrets::AllPatterns;
use crate::sql::sql;
use crate::store::Store;

/// `$rows` chooses rows of `place_mark mark`. Each mark belongs to a request or to a proposal.
macro_rules! select_marks {
    ($name:literal, $rows:literal, $filter:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT mark.operation_id, mark.path, COALESCE(mark.partition_key, proposal.partition_key) AS partition_key, mark.position, \
                mark.places, mark.terms, mark.sequence, mark.is_inherited, \
                mark.is_of_place, mark.holds, mark.passes_freeze, mark.overwrites, mark.may_return, mark.base, mark.blob_id, mark.head_sha, \
                mark.began_as_hold OR mark.holds AS began_as_hold, \
                COALESCE(mark.old_values, '[]') AS old_values, COALESCE(mark.new_values, '[]') AS new_values, \
                COALESCE(mark.asked_at, request.created_at, proposal.created_at) AS asked_at, \
                COALESCE(request.created_at, proposal.created_at) AS created_at, request.status, request.code, request.batch_id, \
                COALESCE(proposal.status = {ProposalStatus::Open} AND proposal.deadline > CURRENT_TIMESTAMP(6), 0) AS is_open_proposal, \
                request.withdraw_requested_at IS NOT NULL AS is_withdrawn, COALESCE(request.version, proposal.version) AS version, \
                COALESCE(request.requested_by, proposal.principal) AS principal, \
                COALESCE(request.subject_id, proposal.subject_id) AS subject_id, COALESCE(request.target_key, proposal.target_key) AS target_key, \
                COALESCE(request.requester, request.requested_by, '') AS asked_by, COALESCE(request.reason, request.approval_ref) AS reason, \
                COALESCE(batch.merge_sha, batch.head_sha, batch.start_sha, IF(request.code = 'adopted', mark.head_sha, NULL)) AS landed_sha, \
                COALESCE(request.updated_at < CURRENT_TIMESTAMP(6) - INTERVAL 30 DAY, 0) AS is_old, \
                waiting.id AS waiting_row, waiting.created_at AS waits_since, waiting.rank_at \
            FROM ",
            $rows,
            " LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = mark.operation_id \
            LEFT JOIN proposal FORCE INDEX (PRIMARY) ON mark.partition_key IS NULL AND proposal.proposal_id = mark.operation_id \
            LEFT JOIN merge_batch batch FORCE INDEX (PRIMARY) ON batch.id = request.batch_id \
            LEFT JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = request.operation_id \
            WHERE (request.operation_id IS NOT NULL OR proposal.proposal_id IS NOT NULL)",
            $filter
        )
    };
}

/// The marks of these paths, in all partitions, and those of proposals.
pub(crate) const READ_MARKS_OF_PATHS: &str = select_marks!(
    "admit.read_marks",
    "JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (uk_mark_position) ON mark.path = asked.path",
    ""
);

/// The marks of all requests in the files that these requests change.
pub(crate) const READ_MARKS_BESIDE: &str = select_marks!(
    "marks.read_beside",
    "(SELECT DISTINCT own.path, own.partition_key FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
        STRAIGHT_JOIN place_mark own FORCE INDEX (PRIMARY) ON own.operation_id = listed.operation_id) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (uk_mark_position) ON mark.path = asked.path AND mark.partition_key = asked.partition_key",
    ""
);

/// As [`READ_MARKS_BESIDE`] for one request, without the marks that surely have other places. [`names_of_steps`] gives the second
/// parameter. A mark is left out if all its places have a name at one of these steps, and none has a name of the request.
pub(crate) const READ_MARKS_NEAR: &str = select_marks!(
    "marks.read_near",
    "place_mark own FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (uk_mark_position) ON mark.path = own.path AND mark.partition_key = own.partition_key",
    " AND own.operation_id = ? \
        AND (SELECT COUNT(*) FROM JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$.path', names JSON PATH '$.names')) AS asked \
            WHERE NOT JSON_OVERLAPS(JSON_EXTRACT(mark.places, asked.path), asked.names) \
                AND JSON_LENGTH(JSON_EXTRACT(mark.places, asked.path)) = JSON_LENGTH(mark.places) \
                AND LOCATE('{', JSON_EXTRACT(mark.places, asked.path)) = 0) = 0"
);

const READ_MARKS_OF_BATCH: &str = select_marks!(
    "marks.read_of_batch",
    "(SELECT DISTINCT own.path, own.partition_key FROM merge_batch_request claimed FORCE INDEX (idx_batch) \
        STRAIGHT_JOIN place_mark own FORCE INDEX (PRIMARY) ON own.operation_id = claimed.operation_id WHERE claimed.batch_id = ?) AS asked \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (uk_mark_position) ON mark.path = asked.path AND mark.partition_key = asked.partition_key",
    ""
);

pub(crate) const READ_MARKS_OF_IDS: &str = select_marks!(
    "marks.read_of_ids",
    "JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = listed.operation_id",
    ""
);

/// A hold on a branch that its partition has left has no partition.
const READ_HOLDS: &str = select_marks!(
    "marks.read_holds",
    "place_mark mark FORCE INDEX (idx_holds) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = mark.partition_key",
    " AND mark.holds = 1"
);

const READ_HOLDS_OF_REQUEST: &str = select_marks!(
    "marks.read_holds_of_request",
    "place_mark mark FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = mark.partition_key",
    " AND mark.operation_id = ? AND mark.holds = 1"
);

const LIST_REPLACED: &str = "/* marks.list_replaced */ \
    SELECT DISTINCT operation_id FROM place_mark FORCE INDEX (idx_may_return) WHERE may_return = 1 AND partition_key = ?";

const READ_ADMITTED_AT: &str = "/* marks.read_admitted_at */ SELECT created_at FROM operation WHERE operation_id = ?";

const READ_OWN_COMMITS: &str = sql!(
    "/* marks.read_own_commits */ SELECT batch.id, batch.start_sha, batch.merge_sha, batch.head_sha, batch.claim_token AS token, \
        settings.target_branch, COALESCE(batch.late_merged_at, batch.settled_at) AS ended_at \
    FROM merge_batch batch FORCE INDEX (idx_status_updated) \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = batch.partition_key \
    WHERE batch.status IN ({BatchStatus::Running}, {BatchStatus::Succeeded}, {BatchStatus::Failed}, {BatchStatus::Blocked}) \
        AND batch.updated_at >= CAST(? AS DATETIME(6)) AND settings.project = ?"
);

/// The marks of all requests in the files that the members of an active batch change.
pub async fn of_batch(store: &Store, batch: BatchId) -> Result<Vec<Mark>, StoreError> {
    store.rows(READ_MARKS_OF_BATCH, (batch,)).await
}

/// The marks of all requests in the files that these requests change.
pub async fn beside(store: &Store, operations: &[&OperationId]) -> Result<Vec<Mark>, StoreError> {
    store.rows(READ_MARKS_BESIDE, (json!(operations).to_string(),)).await
}

/// The steps at which each place of these marks has a name: a key, or a text that selects an item. Each step has its path in the column
/// `places`, and these names.
pub(crate) fn names_of_steps(marks: &[Mark]) -> String {
    let places: Vec<_> = marks.iter().flat_map(Mark::each_place).collect();
    let mut steps: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (number, step) in places.iter().filter_map(|place| place.0).flat_map(|edit| edit.at.iter().enumerate()) {
        match step {
            Step::Key(key) => steps.entry(format!("$[*].at[{number}]")).or_default().push(key),
            Step::Item(pairs) => {
                for (key, value) in pairs.iter().filter(|(key, _)| is_word(key)) {
                    steps.entry(format!("$[*].at[{number}].{key}")).or_default().extend(value.as_str());
                }
            }
        }
    }

    // Servers may compare a text with escapes in different ways.
    let is_plain = |name: &&str| name.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"\\".contains(&byte));
    steps.retain(|_, names| names.len() == places.len() && names.iter().all(is_plain));
    let steps = steps.into_iter().map(|(path, names)| json!({ "path": path, "names": BTreeSet::from_iter(names) }));
    json!(Vec::from_iter(steps)).to_string()
}

/// Whether a path of JSON can name this key without quotes.
fn is_word(key: &str) -> bool {
    (1..=64).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_alphabetic())
}

/// The marks of these requests and proposals.
pub async fn of_ids(store: &Store, ids: &[&str]) -> Result<Vec<Mark>, StoreError> {
    Ok(of_ids_with_patterns(store, ids).await?.0)
}

pub(crate) async fn of_ids_with_patterns(store: &Store, ids: &[&str]) -> Result<(Vec<Mark>, AllPatterns), StoreError> {
    without_secrets(store, store.rows(READ_MARKS_OF_IDS, (json!(ids).to_string(),)).await?).await
}

/// The marks in these files, on all branches.
pub async fn of_paths(store: &Store, paths: &BTreeSet<&str>) -> Result<Vec<Mark>, StoreError> {
    Ok(without_secrets(store, store.rows(READ_MARKS_OF_PATHS, (json!(paths).to_string(),)).await?).await?.0)
}

async fn without_secrets(store: &Store, mut marks: Vec<Mark>) -> Result<(Vec<Mark>, AllPatterns), StoreError> {
    let all = AllPatterns::for_rows(store, &marks).await?;
    for Mark { path, partition_key, places, old_values, new_values, .. } in &mut marks {
        let patterns = all.of(partition_key.as_str());
        for values in [old_values, new_values] {
            values.iter_mut().zip(places.iter().flatten()).for_each(|(value, place)| value.hide_secret(path, Some(place), patterns));
        }
    }
    Ok((marks, all))
}

/// The holds in force, the oldest first.
pub async fn holds(store: &Store) -> Result<Vec<Mark>, StoreError> {
    in_force(store, store.rows(READ_HOLDS, ()).await?).await
}

/// The holds in force of one request, by their files.
pub async fn holds_of(store: &Store, operation: &OperationId) -> Result<Vec<Mark>, StoreError> {
    in_force(store, store.rows(READ_HOLDS_OF_REQUEST, (operation,)).await?).await
}

async fn in_force(store: &Store, mut holds: Vec<Mark>) -> Result<Vec<Mark>, StoreError> {
    // Only a FAILED hold depends on the other marks of its file.
    let failed: Vec<&OperationId> = holds.iter().filter(|hold| hold.is_failed_hold()).map(|hold| &hold.operation_id).collect();
    let others = if failed.is_empty() { Vec::new() } else { beside(store, &failed).await? };
    holds.retain(|hold| hold.is_hold_in_force(&others));

    holds.sort_by(|a, b| (a.created_at, &a.path).cmp(&(b.created_at, &b.path)));
    Ok(holds)
}

/// The replaced requests whose values may return.
pub async fn replaced(store: &Store, partition: &PartitionKey) -> Result<Vec<OperationId>, StoreError> {
    store.rows(LIST_REPLACED, (partition,)).await
}

/// When a request was admitted. Its marks may be deleted already.
pub async fn admitted_at(store: &Store, operation: &OperationId) -> Result<Option<Moment>, StoreError> {
    Ok(store.rows(READ_ADMITTED_AT, (operation,)).await?.pop())
}

/// The commits of one batch.
#[derive(Debug, FromRow)]
pub struct OwnCommits {
    pub id: BatchId,
    pub start_sha: Option<String>,
    pub merge_sha: Option<String>,
    pub head_sha: Option<String>,
    pub token: ClaimToken,
    pub target_branch: String,
    /// `None` while the batch is active.
    pub ended_at: Option<Moment>,
}

/// The commits of the batches that all partitions of a project have had since this time.
pub async fn own_commits(store: &Store, project: &str, since: Moment) -> Result<Vec<OwnCommits>, StoreError> {
    store.rows(READ_OWN_COMMITS, (since, project)).await
}
