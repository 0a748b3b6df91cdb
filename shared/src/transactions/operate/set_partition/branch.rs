//! The partitions of one branch: their gates are locked together, their folders do not overlap, and all of them have rules or none.

use model::ids::PartitionKey;
use model::settings::Settings;
use serde_json::json;

use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::partitions::Partition;
use crate::transactions::gates::lock_branch;
use crate::transactions::operate::store_rules::DELETE_OWNERS;
use crate::tx::Tx;

const FIND_ON_BRANCH: &str = "/* set_partition.find_on_branch */ SELECT partition_key FROM merge_partition \
    WHERE target_branch = ? AND (LOWER(project) = LOWER(?) OR project_id = ?) AND partition_key <> ? LIMIT 1";

const COPY_RULES: &str = "/* set_partition.copy_rules */ \
    INSERT INTO rule_set (partition_key, commit_sha, blob_id, content, confirmed_at, problem) \
    SELECT ?, commit_sha, blob_id, content, confirmed_at, problem \
    FROM rule_set WHERE partition_key = ?";

const COPY_OWNERS: &str = "/* set_partition.copy_owners */ \
    INSERT INTO owner (partition_key, rule_name, person) SELECT ?, rule_name, person FROM owner WHERE partition_key = ?";

const DELETE_RULES: &str = "/* set_partition.delete_rules */ DELETE FROM rule_set WHERE partition_key = ?";

const STORE_FORMER_PROJECTS: &str = "/* set_partition.store_former_projects */ UPDATE merge_partition SET former_projects = ?, version = version + 1 WHERE partition_key = ?";

const READ_NUMBERED_BATCHES: &str =
    "/* set_partition.read_numbered_batches */ SELECT id FROM merge_batch WHERE partition_key = ? AND mr_iid IS NOT NULL ORDER BY id";

/// Removes the numbers of merge requests, because another project uses the same numbers. Their URLs stay.
const FORGET_NUMBERS: &str = "/* set_partition.forget_numbers */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) AS j \
    STRAIGHT_JOIN merge_batch b FORCE INDEX (PRIMARY) ON b.id = j.id SET b.mr_iid = NULL, b.version = b.version + 1";

/// Locks and returns the other partitions on the branch of these settings.
pub(super) async fn lock_siblings(tx: &mut Tx<'_>, key: &PartitionKey, settings: &Settings) -> Result<Vec<Partition>, StoreError> {
    let branch = (&settings.target_branch, &settings.project, settings.project_id, key);
    let mut locked = Vec::<Partition>::new();
    // The found partition may leave the branch before it is locked. So the search is repeated under the locks.
    while let Some((found,)) = tx.first::<(PartitionKey,)>(FIND_ON_BRANCH, branch).await? {
        if locked.iter().any(|one| one.key == found) {
            return Ok(locked.into_iter().filter(|one| one.key != *key).collect());
        }
        locked = lock_branch(tx, &found).await?;
    }
    Ok(Vec::new())
}

/// `to` has no rules yet. If `from` has none either, nothing is written.
pub(super) async fn copy_rules(tx: &mut Tx<'_>, from: &PartitionKey, to: &PartitionKey) -> Result<(), StoreError> {
    tx.write(COPY_RULES, (to, from)).await?;
    tx.write(COPY_OWNERS, (to, from)).await.map(drop)
}

pub(super) async fn delete_rules(tx: &mut Tx<'_>, key: &PartitionKey) -> Result<(), StoreError> {
    tx.write(DELETE_RULES, (key,)).await?;
    tx.write(DELETE_OWNERS, (key,)).await.map(drop)
}

/// Whether the project has only got another path.
pub fn is_renamed_project(now: &Settings, settings: &Settings) -> bool {
    now.project_id.is_some() && now.project_id == settings.project_id && now.project != settings.project
}

/// Jobs still name a renamed project by its old path. Another project does not inherit the old paths.
pub(super) async fn keep_former_projects(tx: &mut Tx<'_>, now: &Partition, settings: &Settings) -> Result<(), StoreError> {
    let mut former = now.former_projects.clone();
    if is_renamed_project(&now.settings, settings) {
        former.push(now.settings.project.clone());
        former.retain(|path| !path.eq_ignore_ascii_case(&settings.project));
    } else if now.settings.project != settings.project || is_another_project(&now.settings, settings) {
        former.clear();
    }
    if former != now.former_projects {
        tx.write_exactly(1, STORE_FORMER_PROJECTS, (json!(former).to_string(), &now.key)).await?;
    }
    Ok(())
}

/// Whether the partition gets another project or another branch.
pub fn moves(now: &Settings, settings: &Settings) -> bool {
    (&now.project, &now.target_branch) != (&settings.project, &settings.target_branch) || is_another_project(now, settings)
}

/// Compares the forge's ids: a transferred project keeps its id, and a new project at the same path has another one.
pub(super) fn is_another_project(now: &Settings, settings: &Settings) -> bool {
    now.project_id.zip(settings.project_id).is_some_and(|(was, is)| was != is)
}

/// Whether a move only follows a new name of the project or of the branch.
pub(super) fn is_same_branch(now: &Settings, settings: &Settings, renamed_from: Option<&String>) -> bool {
    let is_same_project = match now.project_id.zip(settings.project_id) {
        Some((was, is)) => was == is,
        None => now.project.eq_ignore_ascii_case(&settings.project),
    };
    is_same_project && (now.target_branch == settings.target_branch || renamed_from == Some(&now.target_branch))
}

/// There is no active batch, and none can start while the gate is locked.
pub(super) async fn forget_numbers(tx: &mut Tx<'_>, key: &PartitionKey) -> Result<(), StoreError> {
    let numbered = tx.rows::<u64>(READ_NUMBERED_BATCHES, (key,)).await?;
    for ids in numbered.chunks(CHUNK) {
        tx.write_exactly(ids.len(), FORGET_NUMBERS, (json!(ids).to_string(),)).await?;
    }
    Ok(())
}
