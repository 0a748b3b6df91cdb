//! The reads of a rename. The accesses come first: each new request, review or history row raises their versions.

use model::ids::{BatchId, OperationId, PartitionKey, ProposalId, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::Rename;
use model::rows::FromRow;
use model::state::{AccessStatus, Action};
use serde_json::{Value, json};

use super::RenameTarget;
use super::plan::Plan;
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::partitions::Partition;
use crate::read::spellings::{READ_STORED, SUBJECT, SpellingRow, TARGET};
use crate::sql::sql;
use crate::transactions::admit::spelled;
use crate::tx::Tx;

const READ_TARGET: &str = "/* rename_target.read_target */ \
    SELECT target.partition_key, target.capacity, target.closed_at, settings.is_removed = 1 AS is_left FROM target \
    STRAIGHT_JOIN merge_partition settings FORCE INDEX (PRIMARY) ON settings.partition_key = target.partition_key \
    WHERE target.target_key = ?";

const READ_ACCESSES: &str = sql!(
    "/* rename_target.read_accesses */ \
    SELECT binding.subject_id, binding.status, binding.version, binding.expires_at, \
        newest.code <=> 'adopted' AS is_adopted, newest.code <=> 'absent' AS is_absent, \
        newest.status = {OperationStatus::Merged} AS is_settled, newest.first_target IS NOT NULL AS was_renamed, \
        COALESCE(LOCATE(?, asked.content), 0) + COALESCE(LOCATE(?, granted.content), 0) > 0 AS has_old_path \
    FROM binding FORCE INDEX (idx_target_subject) \
    STRAIGHT_JOIN operation newest FORCE INDEX (PRIMARY) ON newest.operation_id = binding.operation_id \
    LEFT JOIN operation_content asked FORCE INDEX (PRIMARY) ON asked.operation_id = binding.operation_id \
    LEFT JOIN operation_content granted FORCE INDEX (PRIMARY) ON granted.operation_id = binding.granted_by_operation_id \
    WHERE binding.target_key = ?"
);

const READ_OPEN_PROPOSALS: &str = sql!(
    "/* rename_target.read_open_proposals */ SELECT proposal_id, subject_id, version FROM proposal FORCE INDEX (idx_proposal_deadline) \
    WHERE status = {ProposalStatus::Open} AND action = {Action::Grant} AND target_key = ?"
);

/// A change of values keeps its target.
const READ_REQUESTS: &str = sql!(
    "/* rename_target.read_requests */ SELECT asked.step, request.operation_id, request.action, content.content, \
        waiting.id AS waiting_row, membership.batch_id AS open_batch, membership.renames, \
        proposal.proposal_id, proposal.version AS proposal_version \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (step INT UNSIGNED PATH '$.step', subject_id {NAME} PATH '$.subject', \
        target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (idx_subject_target) \
        ON request.subject_id = asked.subject_id AND request.target_key = asked.target_key \
    LEFT JOIN operation_content content FORCE INDEX (PRIMARY) ON content.operation_id = request.operation_id \
    LEFT JOIN merge_batch_request waiting FORCE INDEX (uk_operation_id) ON waiting.operation_id = request.operation_id \
    LEFT JOIN merge_batch_member membership FORCE INDEX (PRIMARY) \
        ON membership.batch_id = request.batch_id AND membership.operation_id = request.operation_id AND membership.outcome IS NULL \
    LEFT JOIN proposal FORCE INDEX (uk_proposal_operation) ON proposal.operation_id = request.operation_id \
    WHERE request.action <> {Action::Change}"
);

const READ_HISTORY: &str = sql!(
    "/* rename_target.read_history */ SELECT history.id, asked.step \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (step INT UNSIGNED PATH '$.step', subject_id {NAME} PATH '$.subject', \
        target_key {NAME} PATH '$.target')) AS asked \
    STRAIGHT_JOIN binding_history history FORCE INDEX (idx_relationship) \
        ON history.subject_id = asked.subject_id AND history.target_key = asked.target_key"
);

const READ_REVIEWS: &str = "/* rename_target.read_reviews */ \
    SELECT review_id, granted_by FROM review FORCE INDEX (idx_review_target) WHERE target_key = ?";

#[derive(Debug, Clone, FromRow)]
pub(super) struct Settings {
    pub partition_key: PartitionKey,
    pub capacity: Option<u64>,
    pub closed_at: Option<Moment>,
    /// Its partition was removed, so the name is free.
    pub is_left: bool,
}

#[allow(clippy::struct_excessive_bools)]
#[derive(Debug, Clone, FromRow)]
pub(super) struct Access {
    pub subject_id: SubjectId,
    pub status: AccessStatus,
    pub version: u64,
    pub expires_at: Option<Moment>,
    /// Its last request stands for an entry that Muster has found.
    pub is_adopted: bool,
    /// It has ended, because the branch did not have its entry.
    pub is_absent: bool,
    /// Its last request has merged.
    pub is_settled: bool,
    /// That request was made for another name of the target.
    pub was_renamed: bool,
    /// Its grant or its last request names the old path.
    pub has_old_path: bool,
}

#[derive(Debug, Clone, FromRow)]
pub(super) struct Proposal {
    pub proposal_id: ProposalId,
    pub subject_id: SubjectId,
    pub version: u64,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Target {
    /// `None`: the target is not stored.
    pub settings: Option<Settings>,
    pub accesses: Vec<Access>,
    /// The open ones.
    pub proposals: Vec<Proposal>,
}

/// Both are the same if the name stays.
pub(super) struct Stored {
    pub old: Target,
    pub new: Target,
    pub is_new_on_other_branch: bool,
}

#[derive(Debug, FromRow)]
pub(super) struct Request {
    /// The position of its access in the plan.
    pub step: usize,
    pub operation_id: OperationId,
    pub action: Action,
    pub content: Option<String>,
    pub waiting_row: Option<u64>,
    pub open_batch: Option<BatchId>,
    /// Of its membership in that batch.
    pub renames: Option<String>,
    pub proposal_id: Option<ProposalId>,
    pub proposal_version: Option<u64>,
}

/// The rows that belong to the accesses of a plan, each in the order of its key.
#[derive(Default)]
pub(super) struct Dependents {
    pub requests: Vec<Request>,
    /// Each with its step.
    pub history: Vec<(u64, usize)>,
    pub reviews: Vec<(String, usize)>,
    /// Of the persons and of the new target.
    pub spellings: spelled::Stored,
}

/// `None`: the branch has no such old target, or the partition of the new path is closed.
pub(super) async fn both_targets(tx: &mut Tx<'_>, order: &RenameTarget, branch: &[Partition]) -> Result<Option<Stored>, StoreError> {
    let Rename { from, to } = &order.rename;
    let is_on_branch = |settings: &Settings| branch.iter().any(|partition| partition.key == settings.partition_key);
    let is_open = branch.iter().any(|partition| partition.key == order.partition && !partition.settings.closed);

    let old = target(tx, &from.target, &from.path).await?;
    if !is_open || !old.settings.as_ref().is_some_and(is_on_branch) {
        return Ok(None);
    }

    let new = if from.target == to.target { old.clone() } else { target(tx, &to.target, &from.path).await? };
    let is_new_on_other_branch = new.settings.as_ref().is_some_and(|settings| !settings.is_left && !is_on_branch(settings));
    Ok(Some(Stored { old, new, is_new_on_other_branch }))
}

async fn target(tx: &mut Tx<'_>, key: &TargetKey, old_path: &str) -> Result<Target, StoreError> {
    let quoted = json!(old_path).to_string();
    let settings = tx.first(READ_TARGET, (key,)).await?;
    let accesses = tx.rows(READ_ACCESSES, (&quoted, &quoted, key)).await?;
    let proposals = tx.rows(READ_OPEN_PROPOSALS, (key,)).await?;
    Ok(Target { settings, accesses, proposals })
}

pub(super) async fn dependents(tx: &mut Tx<'_>, new_target: &TargetKey, plan: &Plan<'_>) -> Result<Dependents, StoreError> {
    let mut asked: Vec<Value> = Vec::new();
    for (number, step) in plan.steps.iter().enumerate() {
        asked.push(json!({ "step": number, "subject": step.access.subject_id, "target": step.rename.from.target }));
    }

    let mut names = vec![json!({ "kind": TARGET, "folded": new_target.folded() })];
    names.extend(plan.steps.iter().map(|step| json!({ "kind": SUBJECT, "folded": step.access.subject_id.folded() })));
    let spellings: Vec<SpellingRow> = tx.rows(READ_STORED, (json!(names).to_string(),)).await?;

    let mut found = Dependents { spellings: spelled::first_of(&spellings), ..Dependents::default() };
    for chunk in asked.chunks(CHUNK) {
        let list = json!(chunk).to_string();
        found.requests.extend(tx.rows::<Request>(READ_REQUESTS, (&list,)).await?);
        found.history.extend(tx.rows::<(u64, usize)>(READ_HISTORY, (&list,)).await?);
    }
    found.requests.sort_by(|a, b| a.operation_id.cmp(&b.operation_id));
    found.history.sort_unstable();

    let mut targets: Vec<&TargetKey> = plan.steps.iter().map(|step| &step.rename.from.target).collect();
    targets.sort();
    targets.dedup();
    for target in targets {
        for (review, grant) in tx.rows::<(String, OperationId)>(READ_REVIEWS, (target,)).await? {
            if let Ok(at) = found.requests.binary_search_by(|request| request.operation_id.cmp(&grant)) {
                found.reviews.push((review, found.requests[at].step));
            }
        }
    }
    found.reviews.sort_unstable();
    Ok(found)
}
